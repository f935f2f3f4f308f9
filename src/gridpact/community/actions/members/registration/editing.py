"""Adding or changing one member, with the checks and the registration of a member table."""

from dataclasses import replace
from datetime import date, timedelta
from typing import NamedTuple

import msgspec

from gridpact.community.actions.members.registration.field_reader import read_fields
from gridpact.community.actions.members.registration.update import (
    Update,
    identify_entries,
    list_obstacles,
    plan_update,
)
from gridpact.community.member_types import Member, Person, key_of, normalize_number
from gridpact.community.members.directory import read_people
from gridpact.community.members.fields import Fields
from gridpact.community.members.table import TableEntry
from gridpact.community.modes.lookup import get_mode
from gridpact.community.office import Office
from gridpact.community.trading.technologies import ask_for_technology, find_missing_technologies
from gridpact.core.errors import InputError, Problem
from gridpact.core.text.translation import Message


class Edit(NamedTuple):
    """The planned change of one member; `apply_update` carries out its update."""

    person: Person
    """The member after the change."""
    update: Update


def plan_edit(office: Office, fields: Fields, member_id: str = "") -> Edit:
    """Plan the member table in which only this member differs, without writing anything.

    Args:
        member_id: the member to change; empty to add one.
    Raises:
        InputError: a problem's `where` is the name of a field, if it concerns only that one.
    """
    known = read_people(office.folder)
    members = [person for person in known if not person.is_forgotten]
    ids = [person.id for person in members]
    if member_id and member_id not in ids:
        raise InputError([Problem(member_id, Message("This member no longer exists."))])
    others = [person.member for person in members if person.id != member_id]
    old = members[ids.index(member_id)].member if member_id else None
    entry = read_fields(office.settings, fields, others, old)
    if not member_id:
        _require_new(entry.member, others)
    _require_free_number(entry.member, others)
    _require_bus(office, entry)
    entries = _list_entries(office, members)
    position = ids.index(member_id) if member_id else len(ids)
    if member_id and entry.site.plant_w == (shown := entries[position].site).plant_w > 0:
        # The form may show a member's own figure for forecasts, which must not become its limit.
        entry = entry._replace(site=entry.site._replace(is_plant_stated=shown.is_plant_stated))
    entries[position : position + 1] = [entry._replace(place="id")]
    people = identify_entries(office, known, entries)
    person = people[position]
    if member_id and person.id != member_id:
        text = Message("Change the name and the metering points in two separate steps.")
        raise InputError([Problem("name", text)])
    if find_missing_technologies(office, [(person, entry.site)]):
        raise InputError([Problem("technology", ask_for_technology(person))])
    # A table's plain status keeps the stored dates, but a form shows them and can remove them.
    member = person.member.with_vat_timeline(entry.member.vat_timeline)
    member = replace(member, group_steps=entry.member.group_steps)
    person = people[position] = msgspec.structs.replace(person, member=member)
    if old and any(holding.point == old.name for holding in old.points):
        person = people[position] = _keep_point_name(person, old.name)
    # Saving a member unchanged checks every day, and so completes an interrupted update.
    affected = {} if old == person.member else {person.id: _find_first_change(old, person.member)}
    update = plan_update(office, known, people, entries, affected)
    update = update._replace(
        obstacles=list_obstacles(office, [person]),
        instructions=[pair for pair in update.instructions if pair[0].id == person.id],
        # Plain texts are standing remarks about the plants and readings of single members.
        remarks=[
            remark
            for remark in update.remarks
            if not isinstance(remark, str) or person.member.name in remark
        ],
    )
    return Edit(person, update)


def plan_refresh(office: Office, people: list[Person] | None = None) -> Update:
    """Plan a re-import of the stored members, so that changed settings reach the ledger.

    Args:
        people: the stored members with changes of their own, if there are any.
    """
    known = read_people(office.folder)
    members = [person for person in people or known if not person.is_forgotten]
    entries = _list_entries(office, members)
    return plan_update(office, known, identify_entries(office, known, entries), entries)


def end_membership(person: Person, last_day: date) -> Person:
    """Return the member with all metering points ending on `last_day` at the latest.

    Points that would not have started by then get the state `refused`.
    """
    member = person.member
    started = tuple(
        replace(holding, last_day=min(holding.last_day, last_day))
        for holding in member.holdings
        if holding.first_day <= last_day
    )
    refused = tuple(
        replace(holding, state="refused")
        for holding in member.points
        if holding.first_day > last_day or not holding.takes_part
    )
    return msgspec.structs.replace(
        person, member=replace(member, holdings=started, outside=refused)
    )


def _keep_point_name(person: Person, name: str) -> Person:
    """Undo the renaming of metering points that have no id and are named after their member.

    Their readings are stored under `name`, the member's former name.
    """
    member = person.member
    holdings, outside = (
        tuple(replace(h, point=name) if h.point == member.name else h for h in group)
        for group in (member.holdings, member.outside)
    )
    return msgspec.structs.replace(
        person, member=replace(member, holdings=holdings, outside=outside)
    )


def _find_first_change(old: Member | None, new: Member) -> date:
    """Return the earliest day that the change of a member can affect; `date.max` if none."""
    before, after = set(old.holdings if old else ()), set(new.holdings)
    days = []
    for side, other_side in ((before, after), (after, before)):
        for holding in side - other_side:
            # If only the last day moves, the days up to the earlier one stay as they are.
            ends = [
                h.last_day for h in other_side if replace(h, last_day=holding.last_day) == holding
            ]
            days.append(
                min(holding.last_day, *ends) + timedelta(days=1) if ends else holding.first_day
            )
    return min(days, default=date.max)


def _list_entries(office: Office, members: list[Person]) -> list[TableEntry]:
    sites = get_mode(office).read_sites(members)
    return [
        TableEntry(person.member, 0, person.member.name, sites[person.id]) for person in members
    ]


def _require_new(member: Member, others: list[Member]) -> None:
    """Reject a new member who has the name and a metering point of an existing one.

    This catches a form that is submitted twice.
    """
    points = {key_of(holding.point) for holding in member.points}
    for other in others:
        if other.name == member.name and points & {key_of(old.point) for old in other.points}:
            text = Message(
                "{name} is already member {number} with this metering point. Edit that member.",
                name=other.name,
                number=other.party.id,
            )
            raise InputError([Problem("name", text)])


def _require_free_number(member: Member, others: list[Member]) -> None:
    for other in others:
        if normalize_number(other.party.id) == normalize_number(member.party.id):
            text = Message("{name} has this member number.", name=other.name)
            raise InputError([Problem("id", text)])


def _require_bus(office: Office, entry: TableEntry) -> None:
    if entry.member.holdings and (buses := list_buses(office)) and entry.site.bus not in buses:
        raise InputError([Problem("bus", Message("Choose one of the options."))])


def list_buses(office: Office) -> list[str]:
    """Return the buses at which a member can be connected; none without a grid model."""
    if not office.genesis.network:
        return []
    from gridpact.energy.grid.reference import load_network  # slow to import, and rarely needed

    return [bus.bus_id for bus in load_network(office.genesis.network, office.folder).buses]
