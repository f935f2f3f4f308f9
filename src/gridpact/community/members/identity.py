"""Matching of a member table with the known members, so that ids and numbers stay permanent.

A member has two identifiers: the pseudonym on the ledger, such as `m1`, and the member number on
invoices. Neither is ever given to another member. A match that is not certain is rejected.
"""

from collections import defaultdict
from dataclasses import replace
from datetime import date
from itertools import count
from typing import TYPE_CHECKING

import msgspec

from gridpact.community.member_types import (
    Member,
    Person,
    count_unused_numbers,
    key_of,
    normalize_number,
)
from gridpact.community.members.directory import with_new_key
from gridpact.community.members.mandates import renew_reference
from gridpact.core.errors import InputError, Problem
from gridpact.core.text.translation import Message

if TYPE_CHECKING:
    from collections.abc import (
        Callable,
        Collection,
        Hashable,
        Iterable,
        Iterator,
        Mapping,
        Sequence,
    )

    from gridpact.community.invoicing.types import Mandate
    from gridpact.community.member_types import Holding
    from gridpact.community.members.table import TableEntry

    Evidence = Callable[[Member], Iterable[Hashable]]


def identify_members(
    known: Sequence[Person],
    entries: Sequence[TableEntry],
    office_key: bytes,
    is_number_fixed: Callable[[Person], bool],
    debited: Mapping[str, Collection[Mandate]],
) -> list[Person]:
    """Return all members after reading a table: those of the table in its order, then the rest.

    Args:
        office_key: the office's public key, for which the keys of new members are sealed.
        is_number_fixed: tells whether a member's number has appeared on one of its invoices.
        debited: the mandates that banks know, by member id.
    Raises:
        InputError: the table is ambiguous, lacks a member, or changes or reuses a fixed number.
    """
    matches = _match_entries([person for person in known if not person.is_forgotten], entries)
    matched_ids = {person.id for person in matches.values()}
    absent = [person for person in known if person.id not in matched_ids]
    problems = [*_check_numbers(known, entries, matches, is_number_fixed)]
    problems += _check_absent(absent, entries)
    if problems:
        raise InputError(problems)
    ids = count(max((int(person.id[1:]) for person in known), default=0) + 1)
    members = (*(person.member for person in known), *(entry.member for entry in entries))
    numbers = count_unused_numbers(member.party.id for member in members)
    people = []
    for index, (member, *_) in enumerate(entries):
        if person := matches.get(index):
            filled = _fill_omitted(person.member, member, debited.get(person.id, ()))
            people.append(msgspec.structs.replace(person, member=filled))
        else:
            numbered = member.with_number(member.party.id or next(numbers))
            people.append(with_new_key(Person(f"m{next(ids)}", "", "", numbered), office_key))
    return people + [
        msgspec.structs.replace(person, member=replace(person.member, holdings=(), outside=()))
        for person in absent
    ]


def _fill_omitted(old: Member, new: Member, debited: Collection[Mandate]) -> Member:
    """Fill in the number, mandate reference and earlier statuses or groups that a table omits."""
    if new.vat_timeline == old.vat:
        new = new.with_vat_timeline(old.vat_timeline)
    if new.group_timeline == old.get_group(date.max):
        new = replace(new, group_steps=old.group_steps)
    number = old.party.id if _get_number(new) in {"", _get_number(old)} else new.party.id
    if new.mandate and new.mandate.reference:
        return new.with_number(number)
    has_own_reference = old.mandate and old.mandate.reference != old.party.id
    if old.mandate and has_own_reference and new.mandate == replace(old.mandate, reference=""):
        new = replace(new, mandate=old.mandate)
    return renew_reference(new.with_number(number), debited)


def _match_entries(known: Sequence[Person], entries: Sequence[TableEntry]) -> dict[int, Person]:
    """Match member table entries, by index, to known members by number, name and meters."""
    matches: dict[int, Person] = {}
    unmatched = {person.id: person for person in known}

    def match(of_entry: Evidence, of_person: Evidence) -> None:
        index = defaultdict(list)
        for person in unmatched.values():
            for key in of_person(person.member):
                index[key].append(person.id)
        candidates = {
            position: {member_id for key in of_entry(entry.member) for member_id in index[key]}
            for position, entry in enumerate(entries)
            if position not in matches
        }
        if problems := list(_check_candidates(candidates, entries, unmatched)):
            raise InputError(problems)
        matches.update({at: unmatched.pop(ids.pop()) for at, ids in candidates.items() if ids})

    # Two of number, name and metering point agree.
    for evidence in (_number_and_name, _name_and_points, _number_and_terms):
        match(evidence, evidence)
    # A known name decides alone. An unknown name on a known metering point is a rename.
    names = {person.member.name for person in unmatched.values()}
    match(
        lambda member: [member.name] if member.name in names else _list_terms(member),
        lambda member: [member.name, *_list_terms(member)],
    )
    return matches


def _get_number(member: Member) -> str:
    return normalize_number(member.party.id)


def _list_terms(member: Member) -> list[Hashable]:
    """Return each metering point with its first day, to distinguish renames from handovers."""
    points = (holding for holding in member.points if holding.point != member.name)
    return [(key_of(holding.point), holding.first_day) for holding in points]


def _number_and_name(member: Member) -> list[Hashable]:
    return [(_get_number(member), member.name)]


def _name_and_points(member: Member) -> list[Hashable]:
    return [(member.name, key_of(holding.point)) for holding in member.points]


def _number_and_terms(member: Member) -> list[Hashable]:
    # In a table without metering points, the number is all that a renamed member keeps.
    return [(_get_number(member), term) for term in _list_terms(member) or [None]]


def _check_candidates(
    candidates: Mapping[int, set[str]], entries: Sequence[TableEntry], people: Mapping[str, Person]
) -> Iterator[Problem]:
    claims = defaultdict(list)
    for position, ids in candidates.items():
        entry = entries[position]
        for member_id in sorted(ids):
            claims[member_id].append(entry)
        if len(ids) > 1:
            members = (people[member_id].member for member_id in sorted(ids))
            text = Message(
                "This row could belong to several members: {members}. Enter the right number "
                "in a column 'Mitgliedsnummer' or 'member number'.",
                members=", ".join(f"{member.name} ({member.party.id})" for member in members),
            )
            yield Problem(entry.place, text)
    for member_id, rivals in claims.items():
        if len(rivals) > 1:
            text = Message(
                "Several rows could belong to {name}: {rows}. Enter {number} in a column "
                "'Mitgliedsnummer' or 'member number' of the row that continues this member. "
                "The others become new members.",
                name=people[member_id].member.name,
                rows=", ".join(f"{entry.line} ({entry.member.name})" for entry in rivals),
                number=people[member_id].member.party.id,
            )
            yield Problem(rivals[0].place, text)


def _check_numbers(
    known: Sequence[Person],
    entries: Sequence[TableEntry],
    matches: Mapping[int, Person],
    is_fixed: Callable[[Person], bool],
) -> Iterator[Problem]:
    changed = {
        position: entry
        for position, entry in enumerate(entries)
        if _get_number(entry.member)
        and (
            position not in matches
            or _get_number(matches[position].member) != _get_number(entry.member)
        )
    }
    renumbered = {matches[position].id for position in changed if position in matches}
    owners = {_get_number(person.member): person for person in known if person.id not in renumbered}
    for position, (member, _, place, _) in changed.items():
        person, owner = matches.get(position), owners.get(_get_number(member))
        if person and is_fixed(person):
            text = Message(
                "{name} has the permanent member number {number}, which is on invoices. "
                "Enter it instead of {other}, or leave the cell empty.",
                name=person.member.name,
                number=person.member.party.id,
                other=member.party.id,
            )
        elif owner and owner.is_forgotten:
            text = Message(
                "Member number {number} belonged to a member who was erased. "
                "Remove the row, or use a new number.",
                number=member.party.id,
            )
        elif owner:
            text = Message(
                "Member number {number} belongs to {name}. Give a new member a new number. "
                "To rename {name}, change only the name first.",
                number=member.party.id,
                name=owner.member.name,
            )
        else:
            continue
        yield Problem(place, text)


def _check_absent(absent: Sequence[Person], entries: Sequence[TableEntry]) -> Iterator[Problem]:
    """Report known members that the table omits, unless other rows cover all their days."""
    holdings = defaultdict(list)
    for entry in entries:
        for holding in entry.member.holdings:
            holdings[key_of(holding.point)].append(holding)
    for person in absent:
        if not all(_is_covered(old, holdings[key_of(old.point)]) for old in person.member.points):
            text = Message(
                "{name} is not in the table. Keep the row and enter the last day, or the state "
                "'refused' if the member never took part. After a rename, enter {number} in a "
                "column 'Mitgliedsnummer' or 'member number'.",
                name=person.member.name,
                number=person.member.party.id,
            )
            yield Problem("members", text)


def _is_covered(old: Holding, holdings: Sequence[Holding]) -> bool:
    return any(new.first_day <= old.first_day and old.last_day <= new.last_day for new in holdings)
