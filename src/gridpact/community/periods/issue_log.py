"""`issued.json` of each billing period: documents with their numbers, written down before all else.

A command that was killed goes on from there, so that nothing is issued twice and no number is left
out.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, NamedTuple

import msgspec

from gridpact.community.invoicing.types import Document
from gridpact.community.json_lists import read_list, write_list
from gridpact.community.office import MARKET, command_line
from gridpact.core.errors import InputError, Problem
from gridpact.core.model import BillLine
from gridpact.ledger.rules.keys import closure_key
from gridpact.markets.sharing.days.types import DocumentCount, count_key, issued_key

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence

    from gridpact.community.office import Office

DOCUMENTS, PLAN = "documents", "issued.json"


class Papers(msgspec.Struct, frozen=True):
    """What one member gets of a period."""

    member: str
    first_number: int
    documents: list[Document]
    proof: bytes
    """Of its bill, as `gridpact verify` reads it."""
    bill: str = ""
    """Name on the ledger of what comes after the period's: `2026-11.cancelled-2026-0001`."""
    moved: list[BillLine] = []
    """Lines on bills of later periods that these documents have instead."""

    def issued_as(self, period: str) -> str:
        """Name the entry of the ledger that holds the numbers."""
        return issued_key(self.member, self.bill or period)


def plan_of(office: Office, period: str) -> list[Papers]:
    """Return what was written down to be issued, nothing before that."""
    return read_list(office.folder / DOCUMENTS / period / PLAN, Papers)


def plans(office: Office) -> dict[str, list[Papers]]:
    """Return all that was written down to be issued, by period."""
    names = (path.parent.name for path in (office.folder / DOCUMENTS).glob(f"*/{PLAN}"))
    return {period: plan_of(office, period) for period in sorted(names)}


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


def awaiting(known: Mapping[str, Sequence[Papers]], period: str) -> list[tuple[Papers, Document]]:
    """Return the cancelled documents of a period that have none in their place yet."""
    bills = {one.bill for one in known[period]}
    return [
        (papers, old)
        for papers in known[period]
        for old in papers.documents
        if f"{period}.cancelled-{old.number}" in bills
        and f"{period}.replaced-{old.number}" not in bills
    ]


def of_known(office: Office, papers: Sequence[Papers]) -> list[Papers]:
    """Leave out members who were forgotten: what the ledger lacks of them is gone on purpose."""
    return [one for one in papers if closure_key(one.member) not in office.entries]


def require_issued(office: Office, period: str = "") -> bool:
    """Tell whether all documents of a period are on the ledger.

    Raises:
        InputError: those of another period are not.
    """
    for name, papers in plans(office).items():
        if any(one.issued_as(name) not in office.entries for one in of_known(office, papers)):
            if name == period:
                return False
            text = f"run `{command_line('close', office.folder, name)}`"
            raise InputError([Problem(name, f"closing it was interrupted; {text}")])
    return True


def save_plan(office: Office, period: str, papers: Sequence[Papers]) -> None:
    """Save the documents of a period before they are issued, so that `issue` can be run again."""
    write_list(office.folder / DOCUMENTS / period / PLAN, papers)


def document_count(office: Office) -> int:
    """Return the last number that was given."""
    count = office.value(count_key(MARKET), DocumentCount)
    return count.issued if count is not None else 0
