"""Queries on the numbered documents in the office's database, and the next numbers to issue."""

from typing import TYPE_CHECKING, NamedTuple

from gridpact.community.database.cache import cache_accounts, read_member_numbers
from gridpact.community.database.closed_bills import ClosedBills
from gridpact.community.database.connection import read_database
from gridpact.community.database.invoices import (
    ClosedBill,
    select_bills,
    select_by_references,
    select_last_serial,
    select_skipped_serials,
)
from gridpact.community.database.ledger_bills import LedgerBills
from gridpact.community.database.repairs import with_member_number
from gridpact.community.findings import build_stop
from gridpact.community.invoicing.references import format_number, parse_issuer
from gridpact.community.invoicing.types import Document
from gridpact.community.office import MARKET, command_line
from gridpact.core.errors import Problem
from gridpact.core.text.translation import Message
from gridpact.ledger.days.types import DocumentCount, count_key
from gridpact.ledger.rules.keys import closure_key
from gridpact.ledger.supply.bills import seller_bill

if TYPE_CHECKING:
    from collections.abc import Collection, Iterable, Mapping, Sequence
    from datetime import date

    from gridpact.community.office import Office

DOCUMENTS, PLAN = "documents", "issued.json"
_CONTINUE_BILLING = Message("Billing this period was interrupted. Continue it on the Billing page.")


def read_bills(office: Office, period: str) -> list[ClosedBill]:
    """Return the closed bills of a period, which are none until it is closed."""
    with read_database(office.folder) as db:
        return select_bills(db, period).get(period, [])


def read_closed_bills(office: Office) -> ClosedBills:
    """Return all closed bills by period, even those that are not on the ledger yet.

    They lack their proofs, which `read_bills` and `read_member_bills` have.
    """
    return ClosedBills(office.folder)


def read_member_bills(office: Office, member: str) -> list[tuple[str, ClosedBill]]:
    """Return a member's closed bills with their periods, the latest period first."""
    with read_database(office.folder) as db:
        periods = sorted(select_bills(db, member=member).items(), reverse=True)
    return [(period, bill) for period, bills in periods for bill in bills]


class MemberDocument(NamedTuple):
    """A document with its billing period and its member's id on the ledger."""

    period: str
    member: str
    document: Document


@cache_accounts
def issued_documents(office: Office) -> list[MemberDocument]:
    """Return all documents, ordered by period, each with its member's permanent number.

    Version 0.1 printed row numbers, which changed with the table; the closed bills have
    the printed ones.
    """
    closed = read_closed_bills(office)
    numbers = read_member_numbers(office.folder)
    return [
        MemberDocument(period, bill.member, with_member_number(document, numbers[bill.member]))
        for period, bills in closed.items()
        for bill in bills
        for document in bill.documents
    ]


def read_documents(office: Office, references: Collection[str]) -> list[Document]:
    """Return those of `issued_documents` that have one of some payment references."""
    with read_database(office.folder) as db:
        rows = select_by_references(db, references)
    numbers = read_member_numbers(office.folder)
    return [with_member_number(document, numbers[member]) for _, member, document in rows]


def name_bill(period: str, seller: str) -> str:
    """Return the name of a member's bill from a seller, or from the community if that is empty."""
    return seller_bill(period, seller) if seller else period


def list_unreplaced(
    closed: Mapping[str, Sequence[ClosedBill]], period: str
) -> list[tuple[ClosedBill, Document]]:
    """Return the cancelled documents of a period that have no replacement yet."""
    if isinstance(closed, ClosedBills) and not closed.may_have_unreplaced(period):
        return []
    names = {bill.bill for bill in closed[period]}
    return [
        (bill, document)
        for bill in closed[period]
        for document in bill.documents
        if f"{name_bill(period, bill.seller)}.cancelled-{document.number}" in names
        and f"{name_bill(period, bill.seller)}.replaced-{document.number}" not in names
    ]


def exclude_forgotten(office: Office, bills: Sequence[ClosedBill]) -> list[ClosedBill]:
    """Exclude the bills of erased members, whose ledger entries were removed on purpose."""
    erased = set(office.view.list_names(closure_key("")))
    return [bill for bill in bills if bill.member not in erased]


def is_on_ledger(office: Office, period: str, bills: Sequence[ClosedBill]) -> bool:
    """Return whether the ledger has the numbers of all these bills of a period."""
    ledger = LedgerBills(office.folder, office.entries)
    missing = [bill for bill in bills if not ledger.is_closed(bill.member, bill.bill or period)]
    return not exclude_forgotten(office, missing)


def require_issued(office: Office, period: str = "") -> bool:
    """Return whether all documents of a period are on the ledger.

    Raises:
        InputError: those of another period are not.
    """
    unclosed = LedgerBills(office.folder, office.entries).list_unclosed()
    if all(closure_key(key.member) in office.entries for key in unclosed):
        return True
    for name, bills in read_closed_bills(office).items():
        if not is_on_ledger(office, name, bills):
            if name == period:
                return False
            # Nothing is stored after an unfinished bill, so the last one tells the command.
            if number := bills[-1].bill.partition(".cancelled-")[2]:
                text = Message(
                    "Cancelling {number} was interrupted. Cancel it again: `{command}`",
                    number=number,
                    command=command_line("cancel", office.folder, number),
                )
            else:
                text = Message(
                    "Closing this period was interrupted. Close it again: `{command}`",
                    command=command_line("close", office.folder, name),
                )
            text = text.in_browser(_CONTINUE_BILLING)
            raise build_stop("close_interrupted", [Problem(name, text)])
    return True


def require_payable(office: Office, names: Iterable[str]) -> None:
    """Stop a payment or a reminder for documents whose issue is unfinished.

    The PDFs are the last step of an issue, and they announce the direct debits.

    Args:
        names: the documents' numbers or payment references.
    Raises:
        InputError: the ledger lacks any document, or one of these has no PDF.
    """
    require_issued(office)
    wanted = set(names)
    for period, bills in read_closed_bills(office).items():
        folder = office.folder / DOCUMENTS / period
        for item in (item for bill in exclude_forgotten(office, bills) for item in bill.documents):
            is_wanted = item.number in wanted or item.reference in wanted
            if is_wanted and not (folder / f"{item.number}.pdf").exists():
                text = Message(
                    "{number} has no PDF. Close its period again: `{command}`",
                    number=item.number,
                    command=command_line("close", office.folder, period),
                ).in_browser(_CONTINUE_BILLING)
                raise build_stop("close_interrupted", [Problem(period, text)])


class Numbering:
    """Source of the next document numbers; nothing is stored until the documents are issued.

    Args:
        seller: the member whose sequence it is; empty for the community's.
    """

    def __init__(self, office: Office, issue_date: date, seller: str = "") -> None:
        count = office.value(count_key(MARKET, seller), DocumentCount)
        self.next_sequence = (count.issued if count else 0) + 1
        """Position of the next document on the ledger, which counts without gaps."""
        with read_database(office.folder) as db:
            # Printed numbers are ahead of the ledger's if some were skipped after a restore.
            self._skipped = max(
                select_skipped_serials(db, seller),
                select_last_serial(db, seller) + 1 - self.next_sequence,
            )
        self._year, self._seller = issue_date.year, seller

    def take_number(self) -> str:
        """Return the next number, such as `2026-0017`."""
        self.next_sequence += 1
        return format_number(self._year, self._seller, self.next_sequence - 1 + self._skipped)


def list_own_documents(office: Office, member_id: str) -> list[MemberDocument]:
    """Return the documents that are addressed to a member, or issued in its name as a seller."""
    return [
        row
        for row in issued_documents(office)
        if member_id in (row.member, parse_issuer(row.document.number))
    ]
