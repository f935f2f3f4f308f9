"""The numbered documents of each billing period, stored before they go on the ledger.

A command that was killed goes on from there, so that nothing is issued twice and no number is left
out.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, NamedTuple

from gridpact.community.database.connection import read_database, write_database
from gridpact.community.database.invoices import ClosedBill, insert_bill, select_bills
from gridpact.community.invoicing.types import Document
from gridpact.community.json_lists import write_list
from gridpact.community.office import MARKET, command_line
from gridpact.core.errors import InputError, Problem
from gridpact.ledger.rules.keys import closure_key
from gridpact.markets.sharing.days.types import DocumentCount, count_key

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence

    from gridpact.community.office import Office

DOCUMENTS, PLAN = "documents", "issued.json"


def read_bills(office: Office, period: str) -> list[ClosedBill]:
    """Return what was written down to be issued, nothing before that."""
    with read_database(office.folder) as db:
        return select_bills(db, period).get(period, [])


def plans(office: Office) -> dict[str, list[ClosedBill]]:
    """Return all that was written down to be issued, by period."""
    with read_database(office.folder) as db:
        return select_bills(db)


class MemberDocument(NamedTuple):
    """A document with its billing period and its member's number on the ledger."""

    period: str
    member: str
    document: Document


def issued_documents(office: Office) -> list[MemberDocument]:
    """Return all documents that were written down to be issued, by period."""
    return [
        MemberDocument(period, papers.member, document)
        for period, issued in plans(office).items()
        for papers in issued
        for document in papers.documents
    ]


def list_unreplaced(
    known: Mapping[str, Sequence[ClosedBill]], period: str
) -> list[tuple[ClosedBill, Document]]:
    """Return the cancelled documents of a period that have none in their place yet."""
    bills = {one.bill for one in known[period]}
    return [
        (papers, old)
        for papers in known[period]
        for old in papers.documents
        if f"{period}.cancelled-{old.number}" in bills
        and f"{period}.replaced-{old.number}" not in bills
    ]


def exclude_forgotten(office: Office, papers: Sequence[ClosedBill]) -> list[ClosedBill]:
    """Leave out members who were forgotten: what the ledger lacks of them is gone on purpose."""
    return [one for one in papers if closure_key(one.member) not in office.entries]


def require_issued(office: Office, period: str = "") -> bool:
    """Tell whether all documents of a period are on the ledger.

    Raises:
        InputError: those of another period are not.
    """
    for name, papers in plans(office).items():
        if any(
            one.issued_as(name) not in office.entries for one in exclude_forgotten(office, papers)
        ):
            if name == period:
                return False
            text = f"run `{command_line('close', office.folder, name)}`"
            raise InputError([Problem(name, f"closing it was interrupted; {text}")])
    return True


def save_bills(office: Office, period: str, papers: Sequence[ClosedBill]) -> None:
    """Save the documents of a period before they are issued, so that `issue` can be run again."""
    with write_database(office.folder) as db:
        known = select_bills(db, period).get(period, [])
        for bill in papers[len(known) :]:
            insert_bill(db, period, bill)
    # Other programs read this file; gridpact itself reads only the database.
    write_list(office.folder / DOCUMENTS / period / PLAN, papers)


def document_count(office: Office) -> int:
    """Return the last number that was given."""
    count = office.value(count_key(MARKET), DocumentCount)
    return count.issued if count is not None else 0
