"""The sums, gaps and notes with which an import describes its readings."""

from collections import defaultdict
from datetime import date, datetime
from typing import TYPE_CHECKING

from gridpact.community.ledger_days import energy_of, settled_day
from gridpact.community.readings.allocation_balance import describe_imbalance
from gridpact.community.readings.estimates import is_placeholder
from gridpact.core.text.translation import Message, Plain

if TYPE_CHECKING:
    from collections.abc import Iterator, Mapping, Sequence

    from gridpact.community.member_types import Person
    from gridpact.community.office import Office
    from gridpact.community.readings.series import Readings
    from gridpact.energy.metering.types import FileFormat
    from gridpact.ledger.days.types import MarkedEnergy


def describe_files(
    office: Office, readings: Readings, formats: Sequence[FileFormat], cancellation_count: int
) -> Iterator[Message]:
    """Yield the notes on what happens to the files, apart from billing them."""
    if (first := office.settings.first_billed_day) and readings.days[0] < first:
        yield Message("Readings before {day} are stored, but never billed.", day=first)
    if cancellation_count:
        yield Message(
            "{count} file with cancellations is copied too.",
            "{count} files with cancellations are copied too.",
            count=cancellation_count,
        )
    if any(file_format.overrides_unit for file_format in formats):
        yield Message("The unit contradicts the file, so it applies to this import only.")


def describe_invoiced_imbalance(
    office: Office, people: Sequence[Person], energies: Mapping[tuple[str, date], MarkedEnergy]
) -> list[Message]:
    """Warn of one-sided corrections. Open days arrive in pieces, so only `close` checks them."""
    issued = office.issued_periods()
    days = [
        day
        for day in {day for _, day in energies}
        if office.settings.period(day) in issued
        and (settled := settled_day(office, day))
        and settled.stated
    ]
    return list(describe_imbalance(office, people, days, energies))


def describe_split_intervals(names: Mapping[datetime, list[str]]) -> Iterator[Message]:
    """Describe each stored interval of which the files have only a part for some members."""
    for start, members in sorted(names.items()):
        yield Message(
            "The files have only a part of the interval from {time} on {day} for {members}. That "
            "day is stored in longer intervals, so these rows are not imported. Import a file "
            "that has the whole interval.",
            time=f"{start:%H:%M}",
            day=Plain(start.date()),
            members=", ".join(members),
        )


def find_skipped_days(
    office: Office,
    people: Sequence[Person],
    measured: Mapping[tuple[str, date], MarkedEnergy],
    filled: Mapping[tuple[str, date], MarkedEnergy],
) -> dict[date, list[str]]:
    """Return, by billed day, the members with a measured part that no estimate has completed."""
    names = {item.id: item.member.name for item in people}
    by_day = defaultdict(list)
    for (member, day), energy in measured.items():
        latest = filled.get((member, day)) or energy_of(office, member, day)
        kept = {item.point for item in latest.points if not is_placeholder(item)} if latest else ()
        parts = (item for item in energy.points if not is_placeholder(item))
        if office.settings.bills_day(day) and any(item.point not in kept for item in parts):
            by_day[day].append(names[member])
    return dict(by_day)


def replaces_readings(office: Office, energies: Mapping[tuple[str, date], MarkedEnergy]) -> bool:
    """Return whether any stored readings change."""
    stored = ((energy_of(office, *key), energy) for key, energy in energies.items())
    return any(point not in new.points for old, new in stored if old for point in old.points)


def sum_new_wh(
    office: Office, energies: Mapping[tuple[str, date], MarkedEnergy]
) -> tuple[int, int]:
    """Return the total consumption and feed-in of the new or changed readings."""
    taken_wh = given_wh = 0
    for (member, day), energy in energies.items():
        stored = energy_of(office, member, day)
        for point in energy.points:
            if stored is None or point not in stored.points:
                taken_wh += sum(point.taken_wh)
                given_wh += sum(point.given_wh)
    return taken_wh, given_wh


def find_estimated_days(
    office: Office, people: Sequence[Person], energies: Mapping[tuple[str, date], MarkedEnergy]
) -> dict[date, list[str]]:
    """Return, by day, the members with a metering point whose new readings have estimates."""
    names, by_day = {item.id: item.member.name for item in people}, defaultdict(list)
    for (member, day), energy in energies.items():
        stored = energy_of(office, member, day)
        new = (item for item in energy.points if stored is None or item not in stored.points)
        if any(item.estimated for item in new):
            by_day[day].append(names[member])
    return dict(by_day)
