"""Recognition of an erased member's row in a member table that has no number for it.

Erasure keeps nothing for this purpose, so the only evidence is in the retained invoices.
"""

from datetime import date
from typing import TYPE_CHECKING

from gridpact.community.billing.issue_log import list_own_documents
from gridpact.community.findings import build_stop
from gridpact.core.errors import Problem
from gridpact.core.text.translation import Message

if TYPE_CHECKING:
    from collections.abc import Sequence

    from gridpact.community.member_types import Member, Person
    from gridpact.community.members.table import TableEntry
    from gridpact.community.office import Office


def reject_erased_rows(office: Office, known: Sequence[Person], new: Sequence[TableEntry]) -> None:
    """Raise InputError if an entry that would become a new member may be an erased one."""
    erased = [person for person in known if person.is_forgotten]
    unnumbered = [entry for entry in new if not entry.member.party.id]
    if not (erased and unnumbered):
        return
    documents = {person.id: list_own_documents(office, person.id) for person in erased}
    invoiced = {
        (party.name.casefold(), row.document.last_day)
        for person in erased
        for row in documents[person.id]
        for party in (row.document.buyer, row.document.seller)
        if party.id == person.member.party.id
    }
    first_open_day = min(office.open_days(), default=office.settings.first_billed_day or date.min)

    def may_be_erased(member: Member) -> bool:
        # Somebody who returns after the last invoice is a new member.
        first_day = min(holding.first_day for holding in member.points)
        if any(name == member.name.casefold() and first_day <= day for name, day in invoiced):
            return True
        # A member without invoices has left no name, but its row has no day left to bill.
        is_over = all(h.state == "refused" or h.last_day < first_open_day for h in member.points)
        return is_over and not all(documents.values())

    problems = [
        Problem(
            entry.place,
            Message(
                "{name} may be a member who was erased. Remove the row. If this is somebody "
                "else, enter a new member number.",
                name=entry.member.name,
            ),
        )
        for entry in unnumbered
        if may_be_erased(entry.member)
    ]
    if problems:
        raise build_stop("member_erased", problems)
