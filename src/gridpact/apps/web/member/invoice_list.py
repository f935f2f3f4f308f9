"""List of a member's invoices and credit notes with their payment status."""

from __future__ import annotations

from typing import TYPE_CHECKING

from gridpact.community.invoicing.labels import name_kind
from gridpact.core.text.markup import Html, tag

if TYPE_CHECKING:
    from collections.abc import Iterator

    from gridpact.apps.web.data.snapshot import Snapshot
    from gridpact.apps.web.words import Words
    from gridpact.community.invoicing import Document
    from gridpact.community.payments.balances import Due


def paper_list(words: Words, snapshot: Snapshot, member: str) -> Html:
    """Render the invoices, newest first, and the date up to which payments are booked."""
    papers = [paper for _, bill in snapshot.documents.get(member, []) for paper in bill.documents]
    cancelled = {paper.cancels for paper in papers}
    rows = (_render_row(words, snapshot, paper, cancelled) for paper in papers)
    until = snapshot.booked_until
    return tag(
        "section",
        tag("h2", words("papers.title")),
        tag("ul", *rows, class_="documents") if papers else tag("p", words("papers.none")),
        tag("p", words("papers.booked", words.writing.day(until)), class_="note")
        if papers and until
        else Html(),
    )


def _render_row(words: Words, snapshot: Snapshot, paper: Document, cancelled: set[str]) -> Html:
    writing = words.writing
    kind = words.translator.render(name_kind(paper))
    if paper.number in cancelled:
        state = words("papers.cancelled")
    else:
        state = ", ".join(_describe_payments(words, snapshot, paper))
    return tag(
        "li",
        tag("a", f"{kind} {paper.number}", href=f"/documents/{paper.number}.pdf"),
        tag("b", writing.money(paper.owed_cents)),
        tag("span", writing.period(paper.first_day, paper.last_day)),
        tag("a", words("papers.check"), href=f"/check?document={paper.number}"),
        tag("span", state, class_="state") if state else Html(),
    )


def _describe_payments(words: Words, snapshot: Snapshot, paper: Document) -> Iterator[str]:
    """Yield the payment status of an invoice: paid, or its open amount and due date."""
    # The open amount of a cancelled invoice and its replacements is shown on the last one.
    dues = [
        candidate for candidate in snapshot.dues if candidate.item.documents[-1] == paper.number
    ]
    if not dues and paper.owed_cents > 0:
        yield words("papers.paid")
    for due in dues:
        if due.waits_for:
            yield words("papers.set_off", words.writing.money(abs(due.cents)))
        else:
            say = _describe_credit if due.cents < 0 else _describe_debt
            yield say(words, snapshot, paper, due)


def _describe_credit(words: Words, snapshot: Snapshot, paper: Document, due: Due) -> str:
    """Describe an amount owed to the member; for delivered energy, with the PDF's due date."""
    writing, item = words.writing, due.item
    money = writing.money(-due.cents)
    if due.sent is not None:
        return words("papers.payout", money, writing.day(due.sent))
    # Payouts go to the current account, which may differ from the one on the document.
    ibans = {person.member.party.id: person.member.party.iban for person in snapshot.members}
    if snapshot.booked_until is not None and not ibans.get(item.member.id, item.member.iban):
        return words("papers.no_iban", money)
    if paper.kind == "invoice":
        return words("papers.back", money)
    late = snapshot.booked_until is not None and item.due < snapshot.booked_until
    return words("papers.gets_late" if late else "papers.gets", money, writing.day(item.due))


def _describe_debt(words: Words, snapshot: Snapshot, paper: Document, due: Due) -> str:
    """Describe the amount that the member still owes, and its due date."""
    day, until = due.sent or due.item.due, snapshot.booked_until
    if due.sent is not None:
        key = "collection"
    elif until is not None and due.item.due < until and not due.item.mandate:
        key = "late"  # a payment may have come since the bank's last file
    elif paper.kind == "self_billed":
        key = "to_pay"
    else:  # the community may follow payments elsewhere
        key = "due" if until is None else "open"
    text = words(f"papers.{key}", words.writing.day(day))
    is_whole = paper.kind == "invoice" and due.cents == paper.owed_cents
    return text if is_whole else f"{words.writing.money(due.cents)} {text}"
