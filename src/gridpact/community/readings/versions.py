"""Detection of files that would replace readings of an unknown age.

The ledger does not know when a reading was created. Only the archived messages do, so a stored
value that they do not reproduce may be newer than the message that replaces it. So may a
value that they do reproduce, if a newer message has been deleted from the archive. A table has no
time of creation, but the import log shows whether it is a repeat.
"""

from collections import defaultdict
from contextlib import suppress
from typing import TYPE_CHECKING

import numpy as np

from gridpact.community.ledger_days import energy_of
from gridpact.community.members.terms import ledger_point_id
from gridpact.community.readings.deliveries import (
    is_foreign,
    list_archived,
    list_lost,
    read_own_ids,
)
from gridpact.community.readings.gaps import spans_of
from gridpact.community.readings.import_log import hash_file, read_imported
from gridpact.community.readings.message_log import DIGEST_LENGTH
from gridpact.community.readings.meter_files import PointFinder, read_member_readings
from gridpact.community.readings.updates import find_updates
from gridpact.core.errors import InputError
from gridpact.core.text.translation import DayRange, Energy, Message, join_names
from gridpact.energy.metering.messages.assembly import read_messages
from gridpact.energy.metering.messages.files import read_message_file
from gridpact.energy.metering.profile import Role
from gridpact.energy.metering.types import ReadOptions

if TYPE_CHECKING:
    from collections.abc import Collection, Iterator, Mapping, Sequence
    from datetime import date
    from pathlib import Path

    from gridpact.community.member_types import Member, Person
    from gridpact.community.office import Office
    from gridpact.energy.metering.types import FileFormat
    from gridpact.ledger.days.types import MarkedEnergy, MarkedPoint

ZEROED_HOURS_MIN = 2
"""Hours of a day from which zeros are unlikely to be the correction of single values."""


def describe_replacements(
    office: Office,
    people: Sequence[Person],
    energies: Mapping[tuple[str, date], MarkedEnergy],
    replaced_parts: Mapping[date, list[str]],
) -> Iterator[Message]:
    """Name the members and days whose stored readings are replaced, apart from estimates.

    Args:
        replaced_parts: the names of members whose part of an incomplete day is replaced, by day.
    """
    replaced = dict(_list_replaced(office, energies))
    for first, last, names in _group_by_span(people, energies, replaced, replaced_parts):
        yield Message(
            "The readings of {names} ({days}) differ from the stored ones, and replace them.",
            names=join_names(names),
            days=DayRange(first, last),
        )


def describe_zeroed_days(
    office: Office, energies: Mapping[tuple[str, date], MarkedEnergy]
) -> Iterator[Message]:
    """Name the days on which zeros replace hours of several meters' measured energy.

    A portal exports zeros for the hours that it does not have yet.
    """
    lost_wh: dict[date, list[int]] = defaultdict(list)
    for (member, day), energy in energies.items():
        stored = energy_of(office, member, day)
        new = {point.point: point for point in energy.points}
        for old in stored.points if stored else ():
            now = new.get(old.point, old)
            for was_wh, now_wh in (old.taken_wh, now.taken_wh), (old.given_wh, now.given_wh):
                # Only additional zeros count, because a corrected clock moves a plant's nights.
                added = now_wh.count(0) - was_wh.count(0) if len(now_wh) == len(was_wh) else 0
                if added and added * 24 >= ZEROED_HOURS_MIN * len(was_wh) and not old.estimated:
                    pairs = zip(was_wh, now_wh, strict=True)
                    lost_wh[day].append(sum(was for was, wh in pairs if not wh))
    if days := [day for day, meters in lost_wh.items() if len(meters) > 1]:
        yield Message(
            "Zeros would replace {energy} of measured energy at several meters ({days}); "
            "check whether the file was exported before these readings had arrived",
            energy=Energy(sum(sum(lost_wh[day]) for day in days)),
            days=DayRange(min(days), max(days)),
        )


def describe_repeated_tables(
    office: Office,
    people: Sequence[Person],
    files: Sequence[Path],
    options: ReadOptions,
    energies: Mapping[tuple[str, date], MarkedEnergy],
    replaced_parts: Mapping[date, list[str]],
) -> Iterator[Message]:
    """Name the members and days whose readings are replaced by tables that were imported before."""
    tables = [path for path in files if path not in options.parsed]
    replaced = set(dict(_list_replaced(office, energies))) if tables else set()
    if not (replaced or replaced_parts):
        return
    imported = read_imported(office.folder)
    if not (repeated := [path for path in tables if hash_file(path) in imported]):
        return
    if len(repeated) < len(tables):
        # A new correction in a folder of old files is no reason to warn. If the old files cannot
        # be read on their own, any change may be theirs.
        with suppress(InputError):
            old = read_member_readings(repeated, [item.member for item in people], options)
            updates = find_updates(office, people, old.readings, estimates=True)
            replaced &= set(dict(_list_replaced(office, updates.energies)))
            replaced_parts = updates.replaced_parts
    for first, last, own in _group_by_span(people, energies, replaced, replaced_parts):
        # The log has no order, so this must also be true when the correction is repeated.
        yield Message(
            "A file that was imported before replaces the stored readings of {names} ({days}), "
            "which may undo a correction. Unless this file has the right values, import the "
            "latest correction again afterwards.",
            names=", ".join(own),
            days=DayRange(first, last),
        )


def describe_unknown_age(
    office: Office,
    members: Sequence[Member],
    formats: Sequence[FileFormat],
    energies: Mapping[tuple[str, date], MarkedEnergy],
) -> Iterator[Message]:
    """Name the metering points of which messages change readings that the archive does not have."""
    points = {point for item in formats if item.delivery for point in item.delivery.points}
    replaced = dict(_list_replaced(office, energies)) if points else {}
    if not replaced:
        return
    archived_wh = _sum_archived(office, members, points, {day for _, day in replaced})
    names = {
        ledger_point_id(office, held.point): held.point
        for member in members
        for held in member.holdings
    }
    days = defaultdict(list)
    for point, day in _list_outdated(office, formats, names, replaced):
        days[point].append(day)
    for (point, day), stored in replaced.items():
        for role, values in _list_registers(stored).items():
            stored_wh = sum(values) - sum(values[index] for index in stored.estimated)
            if archived_wh.get((point, day, role)) != stored_wh:
                days[point].append(day)
    for point, own in days.items():
        yield Message(
            "The messages change readings of {point} ({days}) that come from no archived message, "
            "so those may be newer. Import the messages only if they are the latest version.",
            point=names.get(point, point),
            days=DayRange(min(own), max(own)),
        )


def _group_by_span(
    people: Sequence[Person],
    energies: Mapping[tuple[str, date], MarkedEnergy],
    replaced: Collection[tuple[str, date]],
    replaced_parts: Mapping[date, list[str]],
) -> Iterator[tuple[date, date, list[str]]]:
    """Return the spans of days with replaced metering points, and the names of their members."""
    names, by_day = {item.id: item.member.name for item in people}, defaultdict(list)
    for (member, day), energy in energies.items():
        if any((item.point, day) in replaced for item in energy.points):
            by_day[day].append(names[member])
    for day, own in replaced_parts.items():
        by_day[day] += [name for name in own if name not in by_day[day]]
    return spans_of(by_day)


def _list_outdated(
    office: Office,
    formats: Sequence[FileFormat],
    names: Mapping[str, str],
    replaced: Collection[tuple[str, date]],
) -> Iterator[tuple[str, date]]:
    """Yield the replaced points and days of which a deleted message is not older than a new one."""
    if not (lost := list_lost(office.folder)):
        return
    digests = {hash_file(item.path)[:DIGEST_LENGTH] for item in formats}
    deliveries = [item.delivery for item in formats if item.delivery]
    for point, day in replaced:
        oldest_s = min(
            (item.created_s[0] for item in deliveries if item.first_day <= day <= item.last_day),
            default=0,
        )
        if any(
            item.created_s >= oldest_s
            and item.digest not in digests
            and item.covers(names.get(point, point), day)
            for item in lost
        ):
            yield point, day


def _list_replaced(
    office: Office, energies: Mapping[tuple[str, date], MarkedEnergy]
) -> Iterator[tuple[tuple[str, date], MarkedPoint]]:
    """Yield the stored readings that lose a value, by metering point and day."""
    for (member, day), energy in energies.items():
        if stored := energy_of(office, member, day):
            new = {point.point: point for point in energy.points}
            for old in stored.points:
                if _loses_values(old, new.get(old.point, old)):
                    yield (old.point, day), old


def _loses_values(old: MarkedPoint, new: MarkedPoint) -> bool:
    # Any value outranks an estimate, and a final value outranks a provisional one.
    outranked = {*old.estimated, *set(old.provisional).difference(new.provisional)}
    registers = _list_registers(new)
    for role, old_wh in _list_registers(old).items():
        kept, new_wh = set(range(len(old_wh))) - outranked, registers.get(role, [])
        if len(old_wh) != len(new_wh):
            if kept and sum(old_wh) != sum(new_wh):
                return True
        elif any(old_wh[index] != new_wh[index] for index in kept):
            return True
    return False


def _list_registers(point: MarkedPoint) -> dict[Role, list[int]]:
    """Return a point's values as the series that messages have."""
    registers = {
        Role.IMPORT: point.taken_wh,
        Role.EXPORT: point.given_wh,
        Role.ALLOCATED: point.allocated_wh,
        Role.SURPLUS: [a - b for a, b in zip(point.given_wh, point.sold_wh, strict=False)],
    }
    return {role: values for role, values in registers.items() if values}


def _sum_archived(
    office: Office, members: Sequence[Member], points: Collection[str], days: Collection[date]
) -> dict[tuple[str, date, Role], int]:
    """Return the archive's daily energy in Wh, by the ledger's name of the metering point."""
    own_ids = read_own_ids(office)
    parsed = {
        path: curves
        for path in list_archived(office.folder, points, days)
        if (
            curves := [
                curve
                for curve in read_message_file(path)
                if curve.point in points and not is_foreign(curve.community, own_ids)
            ]
        )
    }
    if not parsed:
        return {}
    try:
        data = read_messages(list(parsed), ReadOptions(office.settings.time_zone, parsed=parsed))
    except InputError:  # They may disagree on other days, which must not prevent this import.
        return {}
    finder = PointFinder(members)
    return {
        (ledger_point_id(office, holding.point), day, series.role): wh
        for series in data.series
        for holding in finder.find_holdings(series)
        for day, wh in zip(
            data.days, np.add.reduceat(series.energy_wh, data.first_slots).tolist(), strict=True
        )
    }
