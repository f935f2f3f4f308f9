"""Recovery of members who joined after the backup from which the office was restored.

Validators bring a restored ledger up to date, but names and sealed keys were only in the office's
database. The member table supplies the names again, and the metering points on the ledger say
which id belongs to whom.
"""

import re
from itertools import count
from typing import TYPE_CHECKING

from msgspec.structs import replace

from gridpact.community.database.consistency import list_unknown_members
from gridpact.community.members.directory import with_own_key
from gridpact.community.members.terms import terms_of
from gridpact.community.office import MARKET, command_line
from gridpact.core.errors import InputError, Problem
from gridpact.core.text.translation import Message, join_messages
from gridpact.ledger.days.types import MemberKey, Membership, member_key_key
from gridpact.ledger.rules.keys import party_key

if TYPE_CHECKING:
    from collections.abc import Collection, Sequence

    from gridpact.community.member_types import Person
    from gridpact.community.office import Office

_ID = re.compile(r"m[1-9][0-9]{0,5}")
"""The ids that the office gives."""


def recover_members(
    office: Office, known: Collection[str], people: Sequence[Person]
) -> list[Person]:
    """Return all members, giving those that the restored database lacks their ledger ids back.

    Args:
        known: the ids in the database.
        people: the result of `identify_members`, which takes lost members for new ones.
    Raises:
        InputError: a lost member has no row, or several.
    """
    memberships = office.entries.memberships
    lost = {name: memberships[name] for name in list_unknown_members(office.folder, office.entries)}
    is_taken = any(p.id not in known and party_key(p.id) in office.entries for p in people)
    if not (lost or is_taken):
        return list(people)
    new = {p.id: _list_starts(terms_of(p, office)) for p in people if p.id not in known}
    ids, problems = {}, []
    for member_id, membership in sorted(lost.items()):
        starts = _list_starts(membership)
        # Members who have no metering point yet differ in nothing that the ledger stores.
        matches = [key for key, own in new.items() if own & starts or own == starts]
        if _ID.fullmatch(member_id) and (len(matches) == 1 or (matches and not starts)):
            ids[matches[0]] = member_id
            del new[matches[0]]
        else:
            text = Message(
                "The ledger has this member with the metering points {points}, but no single new "
                "member of the table has them from the same day. Use the table that was imported "
                "last.",
                points=", ".join(sorted(point for point, _ in starts)) or "-",
            )
            remedy = Message(
                "If the office never added it, reverse it: `{command}`",
                command=command_line("reverse", office.folder, member_id),
            ).in_browser(Message("If the office never added it, reverse it from the to-do list."))
            problems.append(Problem(member_id, join_messages(" ", text, remedy)))
    if problems:
        raise InputError(problems)
    # Others may have registered any id, and the ledger never frees one.
    first = max((int(member_id[1:]) for member_id in known), default=0) + 1
    unused = (f"m{n}" for n in count(first) if party_key(f"m{n}") not in office.entries)
    ids |= {key: next(unused) for key in new}
    return [_assign_id(office, p, ids[p.id]) if p.id in ids else p for p in people]


def _list_starts(membership: Membership) -> set[tuple[str, int]]:
    """Return each metering point with its start time, which identifies one of its holders."""
    return {(term.meter, term.since_s) for term in membership.participations}


def _assign_id(office: Office, person: Person, member_id: str) -> Person:
    person = replace(person, id=member_id)
    key = office.value(member_key_key(member_id, MARKET), MemberKey)
    # A key in the office's custody is lost, so the person's new one will replace it.
    return with_own_key(person, key.public_key) if key is not None and key.own else person
