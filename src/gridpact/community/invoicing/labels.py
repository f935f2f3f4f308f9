"""Titles, headings and summary sentences that depend on the kind and state of a document.

Each variant is a whole message, because other languages inflect the words around a noun.
"""

from fractions import Fraction
from typing import TYPE_CHECKING, Literal

from msgspec import UNSET

from gridpact.community.invoicing.references import is_share_reference
from gridpact.core.text.formatting import get_price_unit
from gridpact.core.text.translation import Energy, Message, Translator
from gridpact.core.units import MICRO_PER_CENT

if TYPE_CHECKING:
    from collections.abc import Iterator

    from gridpact.community.invoicing.types import Document, Party

Payment = Literal[
    "pay", "collect", "receive", "expect_pay", "expect_receive", "cancel", "nothing", "carry"
]

COLUMNS = (Message("Description"), Message("Quantity"), Message("Price"), Message("Amount"))
REHEARSAL = Message("This is a rehearsal. Nothing is owed: do not pay or book any amount.")
SIDE_PAYMENT_ROW = Message("Side payment from the bargain")
EARLIER_SIDE_PAYMENT_ROW = Message("Transfer from the bargain")
"""The same row on documents of earlier releases."""


def mark_rehearsal(title: str, translator: Translator, *, is_rehearsal: bool) -> str:
    """Return a title or subject, which in a rehearsal begins by saying so."""
    return translator.gettext("Rehearsal: {title}", title=title) if is_rehearsal else title


def name_kind(document: Document) -> Message:
    """Name a document as an invoice, a credit note or a cancellation."""
    if document.cancels:
        return Message("Cancellation", context="document")
    if document.purpose == "penalties":
        return Message("Statement of penalties")
    if document.is_gift:
        return Message("Gift statement")
    if document.kind == "invoice":
        return Message("Invoice")
    return Message("Credit note (self-billing)")


def format_title(document: Document, translator: Translator) -> str:
    """Return the kind and number of a document, or mark it as a preview."""
    kind = name_kind(document)
    title = translator.gettext("Preview: {kind}", kind=kind)
    if document.number:
        title = f"{translator.render(kind)} {document.number}"
    return mark_rehearsal(title, translator, is_rehearsal=bool(document.rehearsal))


def name_amount_due(document: Document, payment: Payment) -> Message:
    """Return the heading above the amount that is due."""
    if document.rehearsal and payment in {"pay", "collect", "receive"}:
        return Message("You would receive") if payment == "receive" else Message("You would pay")
    if document.purpose == "penalties" and payment == "receive":
        return Message("You receive by {day}", day=document.due)
    own_cents = document.total_cents + document.withheld_cents
    if payment == "receive" and own_cents * document.due_cents < 0:
        return Message("You get back")
    if payment == "nothing" and (document.earlier_cents or 0) > 0:
        return Message("Nothing to pay for this invoice")
    return {
        "pay": Message("To pay by {day}", day=document.due),
        "collect": Message("We collect on {day}", day=document.due),
        "receive": Message("You receive by {day}", day=document.due),
        "expect_pay": Message("Expected amount to pay"),
        "expect_receive": Message("Expected amount that you receive"),
        "cancel": Message("Amount cancelled"),
        "nothing": Message("Nothing to pay"),
        "carry": Message("Carried forward to your next document"),
    }[payment]


def name_balance(cents: int) -> Message:
    """Name the sum of a member's open amounts, which is positive if the member owes it."""
    return Message("In your favour") if cents < 0 else Message("Open in total")


def describe_earlier_amount(document: Document, translator: Translator) -> str:
    """Return the sentence on the member's arrears or credit; its only number is their amount."""
    amount = translator.format_cents(abs(document.earlier_cents or 0))
    if (document.earlier_cents or 0) < 0:
        return translator.gettext(
            "Besides this invoice, you have a credit of {amount}.", amount=amount
        )
    return translator.gettext("Besides this invoice, {amount} is still unpaid.", amount=amount)


def name_chart(document: Document, shared: Energy, other: Energy) -> tuple[Message, ...]:
    """Return the title of the energy chart and the entries of its legend."""
    if document.organiser:
        seller = Message("from {seller} {energy}", seller=document.seller.name, energy=shared)
        return Message("Energy per day"), seller
    if document.kind == "invoice":
        return (
            Message("Your consumption"),
            Message("from the community {energy}", energy=shared),
            Message("from the grid {energy}", energy=other)
            if document.has_grid_energy
            else Message("from your own supplier {energy}", energy=other),
        )
    return (
        Message("Your feed-in"),
        Message("to the community {energy}", energy=shared),
        Message("to the grid {energy}", energy=other),
    )


def describe_readings(document: Document, translator: Translator) -> list[str]:
    """Return the sentence on who confirmed a document's readings, if it has one."""
    if not document.readings:
        return []
    return [translator.render(document.readings.describe(of_organiser=bool(document.organiser)))]


def describe_organiser(document: Document, translator: Translator) -> list[str]:
    """Return the sentence that names the organiser, if it issued a document for a seller."""
    if not (organiser := document.organiser):
        return []
    town = f"{organiser.post_code} {organiser.town}".strip()
    details = filter(None, (organiser.name, organiser.street, town, organiser.email))
    return [
        translator.gettext(
            "Issued in the name and for the account of {seller} by the organiser: {organiser}",
            seller=document.seller.name,
            organiser=", ".join(details),
        )
    ]


def list_tax_numbers(party: Party, translator: Translator) -> dict[str, str]:
    """Return the labelled register and tax numbers that a party has, by field name."""
    labels = {
        "register_id": Message("Register number {number}", number=party.register_id),
        "tax_number": Message("Tax number {number}", number=party.tax_number),
        "vat_id": Message("VAT ID {number}", number=party.vat_id),
    }
    return {key: translator.render(label) for key, label in labels.items() if getattr(party, key)}


def name_set_off(document: Document) -> Message | None:
    """Name the document that this one is set off against, if there is one."""
    if not document.set_off:
        return None
    if document.kind == "invoice":
        return Message("Set off against credit note {number}", number=document.set_off.number)
    return Message("Set off against invoice {number}", number=document.set_off.number)


def list_prepayments(document: Document, translator: Translator) -> list[tuple[str, int]]:
    """List the labelled deductions from the total: a set-off, and payments made or under way."""
    amounts = (
        (document.paid_cents, Message("Already paid"), Message("Already transferred to you")),
        (
            document.sent_cents,
            Message("Direct debit under way"),
            Message("Transfer to you under way"),
        ),
    )
    is_invoice = document.kind == "invoice"
    label = name_set_off(document)
    set_off = [(translator.render(label), document.set_off_cents)] if label else []
    if not document.cancels:
        set_off += (
            (translator.gettext("Set off against unpaid {number}", number=item.number), -item.cents)
            for item in document.write_off_reductions or ()
        )
    brought = document.brought_forward or ()
    if share_cents := sum(item.cents for item in brought if is_share_reference(item.reference)):
        set_off.append((translator.gettext("Cooperative share (no VAT)"), -share_cents))
    if account_cents := (document.account_cents or 0) + share_cents:
        label = Message("Set off against other amounts")
        if account_cents * (document.total_cents + document.withheld_cents) < 0:
            label = Message("Brought forward")
        set_off.append((translator.render(label), account_cents))
    return set_off + [
        (translator.render(by_member if is_invoice == (cents > 0) else to_member), cents)
        for cents, by_member, to_member in amounts
        if cents
    ]


def summarize(document: Document, translator: Translator) -> list[str]:
    """Return the sentences beside the amount due; asterisks surround bold text."""
    summary = _summarize_invoice if document.kind == "invoice" else _summarize_credit_note
    shared_wh = sum(day.community_wh for day in document.days)
    total_wh = shared_wh + sum(day.grid_wh for day in document.days)
    share = round(Fraction(100 * shared_wh, total_wh)) if shared_wh else None
    if share == 100 and shared_wh < total_wh:
        share = 99
    elsewhere_cents, compared_cents = document.elsewhere_cents, document.compared_cents
    extra_cents = 0
    # A document that was issued with a comparison before fees is always drawn with it.
    if elsewhere_cents is not None and document.network_fee_micro_per_kwh is UNSET:
        extra_cents = elsewhere_cents - compared_cents
    amount = translator.format_cents(abs(extra_cents))
    # Beside grid energy, the usual sentence on "this energy" would seem to cover all of it.
    sentences = list(summary(document, 0 if document.has_grid_energy else extra_cents, amount))
    if document.has_grid_energy and extra_cents and not document.cancels:
        sentences.append(
            Message("Sharing energy has gained you *{amount}*.", amount=amount)
            if extra_cents * document.sign > 0
            else Message("Sharing energy has cost you *{amount}*.", amount=amount)
        )
    fee_cents = document.total_cents - compared_cents
    if extra_cents and fee_cents and not document.cancels:
        fees = translator.format_cents(fee_cents)
        sentences.append(
            Message("This comparison leaves out the other items of {amount}.", amount=fees)
            if compared_cents != document.energy_cents
            or any(not (line.is_energy or line.is_fee) for line in document.lines)
            else Message("This comparison leaves out the fees of {amount}.", amount=fees)
        )
    sentences += _state_figures(document, translator)
    if document.rehearsal:
        sentences.insert(0, REHEARSAL)
    if share is not None and not document.cancels and not document.organiser:
        sentences.append(
            Message("{share}% of your consumption came from the community.", share=share)
            if document.kind == "invoice"
            else Message("{share}% of your feed-in went to the community.", share=share)
        )
    return list(map(translator.render, sentences))


def _state_figures(document: Document, translator: Translator) -> Iterator[Message]:
    """State the saving after fees and the price with all charges, as the member's pages do."""
    fee = document.network_fee_micro_per_kwh
    if fee is UNSET or document.cancels or document.elsewhere_cents is None:
        return
    if (saved_cents := document.saved_cents) is not None:
        # A refund takes back an earlier saving, which is no loss.
        if document.has_corrections and saved_cents < 0:
            yield Message(
                "With its corrections, this document lowers your savings so far by *{amount}*.",
                amount=translator.format_cents(-saved_cents),
            )
        else:
            yield _state_saving(document, saved_cents, translator)
            if document.has_corrections:
                yield Message("This includes the corrections.")
        if document.other_saved_cents:
            total_cents = saved_cents + document.other_saved_cents
            total = translator.format_cents(abs(total_cents))
            if total_cents < 0 and document.has_corrections:
                yield Message(
                    "All documents of this period lower your savings by *{amount}*.", amount=total
                )
            elif total_cents < 0:
                yield Message("Loss on all documents of this period: *{amount}*.", amount=total)
            else:
                yield Message("Saved on all documents of this period: *{amount}*.", amount=total)
    energy_wh, cost_nano = document.sum_purchases(fee)
    if document.kind == "invoice" and energy_wh > 0:
        yield Message(
            "Neighbours' energy averaged {price} {unit} with any network fee and VAT.",
            price=translator.format_fraction(cost_nano // energy_wh, MICRO_PER_CENT, 1),
            unit=get_price_unit(document.currency),
        )


def _state_saving(document: Document, saved_cents: int, translator: Translator) -> Message:
    """State a document's own saving, or its loss if that is negative."""
    amount = translator.format_cents(abs(saved_cents))
    rows = [translator.render(row) for row in (SIDE_PAYMENT_ROW, EARLIER_SIDE_PAYMENT_ROW)]
    # The organiser's fees are on an invoice of their own, and so are those of a member who sells.
    if document.organiser:
        gain = Message("With this seller, you saved *{amount}*.", amount=amount)
        loss = Message("With this seller, you lost *{amount}*.", amount=amount)
    elif any(row in line.what for row in rows for line in document.lines):
        gain = Message("Including the side payment, you gained *{amount}*.", amount=amount)
        loss = Message("Including the side payment, you lost *{amount}*.", amount=amount)
    elif document.kind == "self_billed":
        gain = Message("By selling to neighbours, you gained *{amount}*.", amount=amount)
        loss = Message("By selling to neighbours, you lost *{amount}*.", amount=amount)
    else:
        gain = Message("You saved *{amount}* after fees.", amount=amount)
        loss = Message("You lost *{amount}* after fees.", amount=amount)
    return loss if saved_cents < 0 else gain


def _summarize_invoice(document: Document, extra_cents: int, amount: str) -> Iterator[Message]:
    if document.purpose == "penalties":
        yield from _summarize_penalties(document)
        return
    if document.cancels:
        yield Message(
            "This cancels invoice {number} in full. "
            "Any amount already paid is refunded or set off.",
            number=document.cancels,
        )
        return
    if document.replaces and document.is_direct and not document.paid_cents:
        # The organiser does not see the seller's account.
        yield Message(
            "Replaces invoice {number}. *Deduct anything that you have paid for it.*",
            number=document.replaces,
        )
    elif document.replaces:
        yield Message(
            "Replaces invoice {number}. *Payments made for it are credited here.*",
            number=document.replaces,
        )
    if extra_cents > 0:
        yield Message(
            "From your own supplier, this energy would have cost *{amount} more*.", amount=amount
        )
    elif extra_cents < 0:
        yield Message(
            "From your own supplier, this energy would have cost *{amount} less*.", amount=amount
        )


def _summarize_penalties(document: Document) -> Iterator[Message]:
    if document.cancels:
        yield Message(
            "This cancels statement {number} in full. "
            "Any amount already paid is refunded or set off.",
            number=document.cancels,
        )
    elif document.replaces:
        yield Message(
            "Replaces statement {number}. *Payments made for it are credited here.*",
            number=document.replaces,
        )


def _summarize_credit_note(document: Document, extra_cents: int, amount: str) -> Iterator[Message]:
    if document.cancels:
        yield Message(
            "This cancels credit note {number} in full. "
            "Any amount already paid is refunded or set off.",
            number=document.cancels,
        )
        return
    if document.replaces:
        yield Message(
            "Replaces credit note {number}. *Payments made for it are credited here.*",
            number=document.replaces,
        )
    if extra_cents > 0:
        yield Message(
            "Without the community, you would have earned *{amount} more* for this energy.",
            amount=amount,
        )
    elif extra_cents < 0:
        yield Message(
            "Without the community, you would have earned *{amount} less* for this energy.",
            amount=amount,
        )
