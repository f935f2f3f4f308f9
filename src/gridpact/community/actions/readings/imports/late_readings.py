"""Readings of days that have ended, which an import leaves out."""

from datetime import date, timedelta
from typing import TYPE_CHECKING

from gridpact.community.ledger_days import settled_day
from gridpact.core.text.translation import Message, Plain
from gridpact.ledger.days.intervals import slot_wh

if TYPE_CHECKING:
    from collections.abc import Collection, Mapping, Sequence

    from gridpact.community.office import Office
    from gridpact.ledger.days.types import MarkedEnergy


def remove_late_readings(
    office: Office, energies: Mapping[tuple[str, date], MarkedEnergy], incomplete: Collection[date]
) -> tuple[dict[tuple[str, date], MarkedEnergy], list[Message]]:
    """Return the readings of open days, and a warning unless the others equal the ledger's.

    Args:
        incomplete: days of which the files have only a part, which cannot be compared with sums.
    """
    ended = {
        day for day in {day for _, day in energies}.union(incomplete) if has_ended(office, day)
    }
    late = sorted(
        day
        for day in ended
        if day in incomplete or not _matches_settled_sums(office, day, energies)
    )
    kept = {key: energy for key, energy in energies.items() if key[1] not in ended}
    return kept, [_describe_late_days(late)] if late else []


def _describe_late_days(days: Sequence[date]) -> Message:
    if len(days) == 1:
        return Message(
            "readings of {day} come too late: those days can no longer be corrected",
            day=Plain(days[0]),
        )
    return Message(
        "readings from {first} to {last} come too late: those days can no longer be corrected",
        first=Plain(days[0]),
        last=Plain(days[-1]),
    )


def _matches_settled_sums(
    office: Office, day: date, energies: Mapping[tuple[str, date], MarkedEnergy]
) -> bool:
    """Return whether these readings match the ledger's sums for a day that has ended."""
    settled = settled_day(office, day)
    points = [point for (_, at), energy in energies.items() if at == day for point in energy.points]
    # The ledger's sums are by slot, and the files may have another interval.
    return settled is not None and all(
        total_wh == sum(slot_wh(column, len(sums), slot, slot + 1) for column in columns)
        for sums, columns in (
            (settled.taken_wh, [point.taken_wh for point in points]),
            (settled.given_wh, [point.given_wh for point in points]),
        )
        for slot, total_wh in enumerate(sums)
    )


def has_ended(office: Office, day: date) -> bool:
    """Return whether a day can no longer be corrected."""
    settled = settled_day(office, day)
    if settled is not None:
        return bool(settled.ended)
    firsts = [office.settings.days_of(period)[0] for period in office.issued_periods()]
    return bool(firsts) and day < min(firsts) - timedelta(office.settings.correction_days)
