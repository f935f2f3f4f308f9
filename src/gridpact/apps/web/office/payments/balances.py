"""The list of open amounts, and the page that settles one by cash, write-off or refund."""

from collections.abc import Callable
from typing import Any

from litestar import Response, get, post
from litestar.exceptions import NotFoundException
from litestar.params import FromPath

from gridpact.apps.web.framework.actions import perform
from gridpact.apps.web.framework.forms import Form, get_form
from gridpact.apps.web.framework.rendering import redirect, render
from gridpact.apps.web.framework.request_context import WebRequest, get_context, get_finances
from gridpact.apps.web.office.payments import amount_links
from gridpact.apps.web.office.payments.amount_links import PATH
from gridpact.apps.web.office.payments.entry_rows import describe_entry
from gridpact.apps.web.office.payments.listing import build_listing, spell_amount
from gridpact.apps.web.office.payments.other_entries import read_cents, read_past_day
from gridpact.apps.web.office.payments.tasks import list_tasks
from gridpact.community.actions.payments.bank import (
    ConfirmRefunds,
    RecordCashPayment,
    WriteOff,
    compute_item_digest,
)
from gridpact.community.payments.bad_debts import describe_late_payment
from gridpact.community.payments.write_offs import describe_unpaid_share
from gridpact.community.views.payments.open_amounts import OpenAmount, sum_by_reference
from gridpact.core.text.translation import Message

_FILTERS: dict[str, tuple[Message, Callable[[OpenAmount], bool]]] = {
    "overdue": (Message("Overdue"), lambda amount: amount.state == "overdue"),
    "owed": (Message("Members owe"), lambda amount: amount.due.item.open_cents > 0),
    "payouts": (Message("Members receive"), lambda amount: amount.due.item.open_cents < 0),
    "bank": (Message("In a bank file"), lambda amount: amount.state == "at_bank"),
}


@get("/payments", sync_to_thread=True)
def show_payments(request: WebRequest) -> Response[str]:
    """Show the key figures, the tasks and the open amounts."""
    context, finances = get_context(request), get_finances(request)
    amounts = finances.open_amounts
    listing = build_listing(request, amounts, _list_texts, _FILTERS)
    return render(
        request,
        "office/payments/open.html",
        amount_links=amount_links,
        finances=finances,
        listing=listing,
        listed_cents=sum_by_reference(amount.due for amount in listing.matches),
        cents={
            name: sum_by_reference(amount.due for amount in amounts if accepts(amount))
            for name, (_, accepts) in _FILTERS.items()
        },
        balance_cents=finances.summarize_month(context.today).closing_cents,
        tasks=list_tasks(context.community.read(), context.now),
    )


@get("/payments/items/{reference:str}", sync_to_thread=True)
def show_item(request: WebRequest, reference: FromPath[str]) -> Response[str]:
    """Show an invoice's payments, and the ways to settle the rest."""
    return _render_item(request, reference)


@post("/payments/items/{reference:str}/cash", sync_to_thread=True)
def record_cash(request: WebRequest, reference: FromPath[str]) -> Response[Any]:
    """Book a cash payment."""
    context, form = get_context(request), get_form(request)
    cents, day = read_cents(form, "amount"), read_past_day(form, "day", context.today)
    action = RecordCashPayment(reference, cents, day, form.read_text("text"))
    seen = form.values.get("preview") or "none"
    if form.is_valid:
        with form.catch_problems({"amount": "amount"}):
            outcome = perform(request, action, seen, back=PATH, strict=True)
            undo = f"{PATH}/entries/{outcome.result.label}/undo"
            return redirect(request, PATH, outcome.summary, undo)
    return _render_item(request, reference, form)


@post("/payments/items/{reference:str}/write-off", sync_to_thread=True)
def write_off_item(request: WebRequest, reference: FromPath[str]) -> Response[Any]:
    """Write off the remainder of an invoice."""
    outcome = perform(request, WriteOff([reference]), get_form(request).values.get("preview", ""))
    undo = f"{PATH}/entries/{outcome.result[0].label}/undo" if outcome.result else ""
    return redirect(request, PATH, outcome.summary, undo)


@post("/payments/items/{reference:str}/refund", sync_to_thread=True)
def confirm_refund(request: WebRequest, reference: FromPath[str]) -> Response[Any]:
    """Release an overpayment for the next payout."""
    seen = get_form(request).values.get("preview", "")
    outcome = perform(request, ConfirmRefunds([reference]), seen)
    return redirect(request, PATH, outcome.summary)


def _list_texts(amount: OpenAmount) -> tuple[str, ...]:
    party, item = amount.party, amount.due.item
    return party.name, party.street, item.reference, *item.documents, spell_amount(amount.due.cents)


def _render_item(request: WebRequest, reference: str, form: Form | None = None) -> Response[str]:
    finances = get_finances(request)
    if (item := finances.books.matcher.items.get(reference)) is None:
        raise NotFoundException
    amounts = [amount for amount in finances.open_amounts if amount.due.item.reference == reference]
    payments = [
        (describe_entry(finances, entry), cents)
        for entry in finances.entries.values()
        for name, cents in entry.payment.parts
        if name == reference
    ]
    whole, rest = divmod(abs(item.open_cents), 100)
    point = get_context(request).translator.decimal_symbol
    is_free = amounts and not any(amount.due.sent or amount.due.waits_for for amount in amounts)
    office, write_off_plan = finances.books.office, None
    unpaid_share = describe_unpaid_share(office, item)
    # Only with partners can the ledger give a reason for a warning.
    if is_free and office.has_partners and not unpaid_share:
        write_off_plan = WriteOff([reference]).plan(office, finances.today)
    return render(
        request,
        "office/payments/item.html",
        amount_links=amount_links,
        status=422 if form else 200,
        item=item,
        member=finances.subjects[reference].member,
        issued=finances.records.documents,
        amounts=amounts,
        payable=amounts[0] if is_free else None,
        payments=payments,
        late_payment=describe_late_payment(office, reference),
        write_off_plan=write_off_plan,
        unpaid_share=unpaid_share,
        set_off_cents=item.paid_cents - sum(cents for _, cents in payments),
        preview=compute_item_digest(item),
        form=form or Form({"amount": f"{whole}{point}{rest:02}", "day": str(finances.today)}),
    )
