"""Pages that book bank statements, assign unmatched entries, undo bookings and confirm refunds."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any

from litestar import Request, Response, get, post
from litestar.concurrency import sync_to_thread
from litestar.params import FromPath
from litestar.response import Redirect

from gridpact.apps.web.data.uploads import REQUEST_BYTES_MAX
from gridpact.apps.web.layout import form, page
from gridpact.apps.web.office.components import button, way_back
from gridpact.apps.web.office.context import today_of
from gridpact.apps.web.office.payments.balances import ENTRIES, PATH
from gridpact.apps.web.office.payments.statement_form import read_answers
from gridpact.apps.web.office.progress import to_job
from gridpact.apps.web.request_context import get_context
from gridpact.community.database.bank import PENDING, State
from gridpact.community.payments.balances import account_items, entries_of
from gridpact.community.payments.bookings import (
    Outcome,
    book,
    confirm_refunds,
    list_unmatched,
    undo,
)
from gridpact.core.text.markup import Html, joined, tag

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator, Mapping, Sequence

    from litestar.handlers import HTTPRouteHandler

    from gridpact.apps.web.data.community import Community
    from gridpact.apps.web.words import Words
    from gridpact.community.banking import OpenItem
    from gridpact.community.database.bank import Entry
    from gridpact.community.office import Office
    from gridpact.community.payments.bookings import Question, Report
    from gridpact.node.signer.keyfile import SigningKey

IGNORE, DUPLICATE = "-", "="
"""Choices for an entry that is for no invoice, and for one whose money was read before."""
ENTRIES_SHOWN = 50


def statement_pages(community: Community) -> list[HTTPRouteHandler]:
    """Return the handlers for bank statements and their entries."""
    source, uploads = community.source, community.uploads

    def start(words: Words, work: Callable[[Office, SigningKey], Html]) -> Redirect:
        title = words.translator.gettext("Book payments")
        community.jobs.begin(title, PATH, lambda office, key, _: work(office, key))
        return to_job()

    @post("/payments/statements", request_max_body_size=REQUEST_BYTES_MAX)
    async def send_statement(request: Request[Any, Any, Any]) -> Redirect:
        """Book uploaded statements."""
        context, upload = get_context(request), await uploads.receive(request)
        words, today = context.words, today_of(context, await sync_to_thread(source.read))
        answers: dict[str, Any] = read_answers(await request.form())

        def work(office: Office, key: SigningKey) -> Html:
            report = book(office, uploads.paths(upload), key, today, **answers)
            uploads.remove(upload)
            return joined(
                _summarise(words, report), _render_questions(words, office, report.unmatched)
            )

        return start(words, work)

    # Earlier versions had an upload's key in these two addresses; any value is accepted.
    @get("/payments/statements/{key:str}")
    async def show_entries(request: Request[Any, Any, Any]) -> Response[Any]:
        """Show the unmatched entries and the latest bookings."""
        context, office = get_context(request), (await sync_to_thread(source.read)).office
        words = context.words
        body = await sync_to_thread(
            lambda: joined(
                _render_questions(words, office, list_unmatched(office)),
                _list_booked(words, office),
            )
        )
        back = way_back(words("office.payments.link"), PATH)
        return page(context, words.translator.gettext("Bank entries"), body, back)

    @post("/payments/statements/{key:str}")
    async def decide_entries(request: Request[Any, Any, Any]) -> Redirect:
        """Apply a person's choices to unmatched entries."""
        context = get_context(request)
        words, today = context.words, today_of(context, await sync_to_thread(source.read))
        sent = {label: str(choice) for label, choice in (await request.form()).items() if choice}
        ignored = [label for label, choice in sent.items() if choice == IGNORE]
        duplicates = [label for label, choice in sent.items() if choice == DUPLICATE]
        paid = {
            label: choice for label, choice in sent.items() if choice not in {IGNORE, DUPLICATE}
        }

        def work(office: Office, key: SigningKey) -> Html:
            report = book(office, [], key, today, (), ignored, paid, duplicates=duplicates)
            text = words.translator.gettext(
                "{count} entry was assigned.",
                "{count} entries were assigned.",
                count=len(report.changes),
            )
            return joined(tag("p", text), _render_questions(words, office, report.unmatched))

        return start(words, work)

    @post("/payments/entries/{label:str}/undo")
    async def undo_entry(request: Request[Any, Any, Any], label: FromPath[str]) -> Redirect:
        """Reverse a booking or a write-off."""
        words = get_context(request).words

        def work(office: Office, key: SigningKey) -> Html:
            undo(office, [label], key)
            text = words.translator.gettext("Entry {entry} was undone.", entry=label)
            return joined(tag("p", text), _render_questions(words, office, list_unmatched(office)))

        return start(words, work)

    @post("/payments/items/{reference:str}/refund")
    async def confirm_refund(request: Request[Any, Any, Any], reference: FromPath[str]) -> Redirect:
        """Release an overpayment for the next payout."""
        words = get_context(request).words

        def work(office: Office, _: SigningKey) -> Html:
            (item,) = confirm_refunds(office, [reference])
            text = words.translator.gettext(
                "The next payout refunds {amount} to {member}.",
                amount=words.writing.money(-item.open_cents),
                member=item.member.name,
            )
            return tag("p", text)

        return start(words, work)

    return [send_statement, show_entries, decide_entries, undo_entry, confirm_refund]


def _summarise(words: Words, report: Report) -> Html:
    text = words.translator.gettext(
        "Rows read: {rows}. Booked: {booked}, already known: {known}, "
        "not executed: {not_executed}, unmatched: {unmatched}, "
        "without a transaction: {no_transaction}.",
        rows=report.counts.total(),
        booked=report.counts[Outcome.BOOKED],
        known=report.counts[Outcome.KNOWN],
        not_executed=report.counts[Outcome.NOT_EXECUTED],
        unmatched=report.counts[Outcome.UNMATCHED],
        no_transaction=report.counts[Outcome.NO_TRANSACTION],
    )
    return tag("p", text)


def _render_questions(words: Words, office: Office, questions: Sequence[Question]) -> Html:
    """Return the form for the first unmatched entries; the others follow when these are decided."""
    if not questions:
        return Html()
    items = [item for item in account_items(office) if item.open_cents]
    fields = (
        tag(
            "label",
            _describe(words, question.entry),
            _warn_of_duplicate(words, question.similar) if question.similar else Html(),
            tag("select", *_list_options(words, question, items), name_=question.entry.label),
        )
        for question in questions[:ENTRIES_SHOWN]
    )
    heading = tag("h2", words("office.payments.which"))
    return joined(heading, form(ENTRIES, words("office.payments.book"), *fields))


def _list_options(words: Words, question: Question, items: Sequence[OpenItem]) -> Iterator[Html]:
    translator = words.translator
    yield tag("option", words("office.payments.later"), value="")
    if question.similar:
        yield tag("option", translator.gettext("The same money; do not book it"), value=DUPLICATE)
    for batch in question.batches:
        yield tag(
            "option", translator.gettext("SEPA batch of {day}", day=batch.day), value=batch.id
        )
    for item in {item.reference: item for item in (*question.candidates, *items)}.values():
        text = f"{item.member.name}, {item.documents[0]}: {words.writing.money(item.open_cents)}"
        yield tag("option", text, value=item.reference)
    yield tag("option", words("office.payments.for_none"), value=IGNORE)


def _warn_of_duplicate(words: Words, similar: Entry) -> Html:
    text = words.translator.gettext("This money may have been read before:")
    return tag("span", text, " ", _describe(words, similar), class_="note")


def _describe(words: Words, entry: Entry) -> Html:
    row = entry.row
    heading = f" · {words.writing.day(row.day)} · {entry.label}"
    amount = tag("b", words.writing.money(row.cents))
    return joined(amount, heading, tag("span", _quote(entry), class_="note"))


def _quote(entry: Entry) -> str:
    """Return the bank's text without control characters; a write-off has none."""
    text = "" if entry.state is State.WRITE_OFF else entry.row.text
    return "".join(character if character.isprintable() else " " for character in text)


def _list_booked(words: Words, office: Office) -> Html:
    items = {item.reference: item for item in account_items(office)}
    decided = [e for e in entries_of(office).values() if e.state not in {*PENDING, State.VOID}]
    rows = [
        tag(
            "li",
            tag("span", _name_booking(words, entry, items)),
            tag("b", words.writing.money(entry.row.cents)),
            tag("span", f"{words.writing.day(entry.row.day)} · {entry.label} {_quote(entry)}"),
            button(
                words.translator.gettext("Undo"), f"{PATH}/entries/{entry.label}/undo", quiet=True
            ),
        )
        for entry in reversed(decided[-ENTRIES_SHOWN:])
    ]
    if not rows:
        return tag("p", words.translator.gettext("Nothing is booked yet."))
    heading = tag("h2", words.translator.gettext("Latest bookings"))
    return joined(heading, tag("ul", *rows, class_="documents"))


def _name_booking(words: Words, entry: Entry, items: Mapping[str, OpenItem]) -> str:
    translator, parts = words.translator, entry.payment.parts
    names = ", ".join(f"{items[name].member.name} {items[name].documents[0]}" for name, _ in parts)
    if entry.state is State.DUPLICATE:
        return translator.gettext("Duplicate")
    if entry.state is State.WRITE_OFF:
        return translator.gettext("Written off: {invoice}", invoice=names)
    if entry.payment.batch and len(parts) > 1:
        return translator.gettext("SEPA batch of {day}", day=entry.row.day)
    return names or words("office.payments.for_none")
