"""Decisions that keep a member's transfer from the member's open invoices.

Such a decision gets a warning, and is stored as a question. The question is open while an invoice
of that time is unpaid, until the entry is matched with it or a person leaves it as it is.
"""

from typing import TYPE_CHECKING, NamedTuple

from gridpact.community.banking.mentions import split_names
from gridpact.community.database.answers import ASKED, LEAVE, Answer, insert_answers, read_answers
from gridpact.community.database.bank import PENDING, State
from gridpact.community.database.connection import write_database
from gridpact.community.findings import Finding, Level
from gridpact.community.payments.balances import find_due_references, read_owners
from gridpact.community.payments.reconciliation import Reconciliation
from gridpact.community.question_types import Question
from gridpact.core.text.translation import Message, Money
from gridpact.core.units import NANO_PER_CENT

if TYPE_CHECKING:
    from collections.abc import Container, Iterable
    from datetime import date

    from gridpact.community.banking.items import BankRow, OpenItem
    from gridpact.community.database.bank import Entry
    from gridpact.community.office import Office

_PREFIX = "transfer:"


class DivertedTransfer(NamedTuple):
    """A bank entry that pays somebody else or nobody, although its payer owes money."""

    label: str
    references: tuple[str, ...]
    """The payment references of the payer's unpaid invoices."""
    question: Question


def find_diverted_transfers(
    books: Reconciliation, decided: Iterable[Entry]
) -> list[DivertedTransfer]:
    """Return those of some decided entries that keep a transfer from its payer's invoices."""
    return [
        _describe(books, entry, unpaid)
        for entry in decided
        if (unpaid := _list_unpaid(books, entry))
    ]


def store_questions(office: Office, transfers: Iterable[DivertedTransfer], today: date) -> None:
    """Store each transfer's question with the invoices that are open now, unless it is answered."""
    answered = {key for key, item in read_answers(office.folder).items() if item.answer == LEAVE}
    asked = [
        Answer(question.id, question.member, " ".join(references), ASKED, "", today)
        for _, references, question in transfers
        if question.id not in answered
    ]
    if asked:
        with write_database(office.folder) as db:
            insert_answers(db, asked)


def list_doubtful_transfers(office: Office) -> list[DivertedTransfer]:
    """Return the diverted transfers whose question is open."""
    asked = {
        subject.removeprefix(_PREFIX): set(item.value.split())
        for subject, item in read_answers(office.folder).items()
        if subject.startswith(_PREFIX) and item.answer == ASKED
    }
    # The books are slow to load, and most of these invoices have long been paid.
    if not asked or find_due_references(office).isdisjoint(set().union(*asked.values())):
        return []
    books = Reconciliation(office)
    transfers = []
    for label, references in asked.items():
        entry = books.find_entry(label)
        if entry and entry.is_from_bank and entry.state not in PENDING:
            unpaid = [item for item in _list_unpaid(books, entry) if item.reference in references]
            transfers += [_describe(books, entry, unpaid)] if unpaid else []
    return transfers


def find_diverted_payers(office: Office) -> dict[str, str]:
    """Return the members whom an open question about a transfer concerns, with the entry's id."""
    return {
        read_owners(office)[reference]: transfer.label
        for transfer in list_doubtful_transfers(office)
        for reference in transfer.references
    }


def ask_about_transfers(office: Office, references: Container[str] | None = None) -> list[Question]:
    """Return the open questions about transfers, or only those that concern some invoices."""
    return [
        transfer.question
        for transfer in list_doubtful_transfers(office)
        if references is None or any(name in references for name in transfer.references)
    ]


def _describe(books: Reconciliation, entry: Entry, unpaid: list[OpenItem]) -> DivertedTransfer:
    item = max(unpaid, key=lambda item: books.matcher.score(entry.row, item))
    currency = books.office.settings.currency
    text = Message(
        "Entry {entry} of {amount} seems to be a payment of {name}, who still owes {open} "
        "on {number} and may be debited or reminded. If the money is meant for that, "
        "match the entry with it instead.",
        entry=entry.label,
        amount=Money(entry.row.cents * NANO_PER_CENT, currency),
        name=item.member.name,
        open=Money(item.open_cents * NANO_PER_CENT, currency),
        number=item.valid_number,
    )
    question = Question(
        _PREFIX + entry.label,
        Finding("transfer_diverted", Level.CONFIRM, text),
        member=read_owners(books.office).get(item.reference, ""),
        changes_documents=False,
    )
    return DivertedTransfer(entry.label, tuple(item.reference for item in unpaid), question)


def _list_unpaid(books: Reconciliation, entry: Entry) -> list[OpenItem]:
    """Return the unpaid invoices of an entry's payer, if the entry pays somebody else or nobody."""
    row, items = entry.row, books.matcher.items
    # A returned payout is no transfer, and money for a seller is rightly for no invoice here.
    if row.net_cents <= 0 or row.reason or books.explain_direct(row.text):
        return []
    if entry.state is State.DUPLICATE and _has_original(books, entry):
        return []
    payers = _find_payers(books, row)
    paid = [items[reference] for reference, _ in entry.payment.parts]
    receivers = {item.member.id for item in paid}
    unpaid = [item for item in items.values() if item.member.id in payers and item.open_cents > 0]
    if not (receivers and receivers <= payers):
        return unpaid
    # Members who share an IBAN differ only in their references and names.
    named = _find_by_reference(books, row) & payers or _find_by_name(books, row.text) & payers
    if named & receivers:
        return []
    unpaid = [item for item in unpaid if item.member.id in named]
    # The bank gives the holder's name also when a mother pays exactly her son's invoice.
    likenesses = (books.matcher.compare(row, item) for item in unpaid)
    fits_payer = any(same.reference or same.amount for same in likenesses)
    return unpaid if fits_payer or any(item.open_cents for item in paid) else []


def _find_payers(books: Reconciliation, row: BankRow) -> set[str]:
    """Return the numbers of the members with a row's IBAN, or else its references, or its name."""
    holders = set(books.matcher.scanner.scan(row).members)
    return holders or _find_by_reference(books, row) or _find_by_name(books, row.name or row.text)


def _find_by_reference(books: Reconciliation, row: BankRow) -> set[str]:
    references = books.matcher.scanner.scan(row).references
    return {books.matcher.items[reference].member.id for reference in references}


def _find_by_name(books: Reconciliation, text: str) -> set[str]:
    words = split_names(text)
    names = {item.member.id: item.member.name for item in books.matcher.items.values()}
    return {number for number, name in names.items() if set() < split_names(name) <= words}


def _has_original(books: Reconciliation, duplicate: Entry) -> bool:
    """Return whether another entry has the money of a duplicate."""
    row = duplicate.row
    return duplicate.similar_id is not None or any(
        (other.row.day, other.row.cents) == (row.day, row.cents)
        for other in books.entries.values()
        if other.is_from_bank and other.state is not State.DUPLICATE
    )
