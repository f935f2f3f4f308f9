"""The mark of the community's own metering points, which has no first day."""

from dataclasses import replace
from datetime import date
from typing import TYPE_CHECKING

import msgspec

from gridpact.community.billing.issue_log import read_closed_bills
from gridpact.community.database.manual_rows import read_manual_rows
from gridpact.community.findings import build_stop
from gridpact.community.payments.balances import read_owners
from gridpact.core.errors import Problem
from gridpact.core.text.translation import Message

if TYPE_CHECKING:
    from collections.abc import Sequence

    from gridpact.community.member_types import Person
    from gridpact.community.office import Office


def keep_ownership(known: Sequence[Person], people: Sequence[Person]) -> list[Person]:
    """Return the members of a table that lacks the column, with their stored marks."""
    own = {person.id for person in known if person.member.is_own}
    return [
        msgspec.structs.replace(person, member=replace(person.member, is_own=person.id in own))
        for person in people
    ]


def require_same_ownership(
    office: Office, known: Sequence[Person], people: Sequence[Person]
) -> None:
    """Raise InputError if a member with a past would become community-owned, or stop being so."""
    was_own = {person.id: person.member.is_own for person in known}
    changed = [p for p in people if was_own.get(p.id, p.member.is_own) != p.member.is_own]
    if not changed:
        return
    closed = read_closed_bills(office)
    billed = {
        *(bill.member for bills in closed.values() for bill in bills),
        *(row.member for row in read_manual_rows(office.folder)),
        *read_owners(office).values(),
    }
    # A point without energy has no bill, but would get the fees of closed periods.
    last_day = max((office.settings.days_of(name)[1] for name in closed), default=date.min)
    billed.update(
        person.id
        for person in known
        if person.member.is_own and any(h.first_day <= last_day for h in person.member.holdings)
    )
    text = Message(
        "This member has billed periods or amounts on its account, so “Community-owned” cannot "
        "change. Enter a last day for it instead. Then add its metering points from the next day "
        "on as a new member, with another name and number."
    )
    if problems := [Problem(person.member.name, text) for person in changed if person.id in billed]:
        raise build_stop("ownership_fixed", problems)
