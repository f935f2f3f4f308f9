"""Readings that the grid operator has cancelled, and that no newer message has replaced.

The ledger cannot lose a reading, so cancelled ones stay on it, and billing asks about them.
"""

from __future__ import annotations

from collections import defaultdict
from datetime import datetime
from typing import TYPE_CHECKING

from gridpact.community.readings.deliveries import CANCELLATIONS, list_archived
from gridpact.core.text.translation import DayRange, Message
from gridpact.energy.metering.messages.files import read_cancellations, read_message_file
from gridpact.energy.metering.types import Flag
from gridpact.energy.tables.calendar import days_between

if TYPE_CHECKING:
    from collections.abc import Iterator, Sequence
    from datetime import date

    from gridpact.community.office import Office
    from gridpact.energy.metering.messages.types import Cancellation, LoadCurve
    from gridpact.energy.metering.profile import Role


def describe_cancelled(office: Office, first_day: date, last_day: date) -> Iterator[Message]:
    """Name each metering point that has cancelled readings in a range of days."""
    folder, zone = office.folder, office.settings.zone
    by_point: defaultdict[str, list[Cancellation]] = defaultdict(list)
    for path in (folder / CANCELLATIONS).glob("[!.]*"):
        for item in read_cancellations(path):
            first, last = (
                datetime.fromtimestamp(time_s, zone).date() for time_s in (item.start_s, item.end_s)
            )
            if first <= last_day and first_day <= last:
                by_point[item.point].append(item)
    for point, cancellations in sorted(by_point.items()):
        paths = list_archived(folder, [point], days_between(first_day, last_day))
        curves = [item for path in paths for item in read_message_file(path) if item.point == point]
        starts_s = {start_s for item in cancellations for start_s in _list_cancelled(item, curves)}
        days = {datetime.fromtimestamp(start_s, zone).date() for start_s in starts_s}
        if days := {day for day in days if first_day <= day <= last_day}:
            yield Message(
                "The grid operator has cancelled readings of {point} ({days}) and has not replaced "
                "them. Ask for new values, or the cancelled ones are billed.",
                point=point,
                days=DayRange(min(days), max(days)),
            )


def _list_cancelled(cancellation: Cancellation, curves: Sequence[LoadCurve]) -> set[int]:
    """Return the starts of the cancelled intervals that have no newer, final value."""
    older: set[tuple[Role, int]] = set()
    newer: set[tuple[Role, int]] = set()
    for curve in curves:
        if cancellation.role in {None, curve.role}:
            is_newer = curve.created_s > cancellation.created_s
            starts_s = curve.starts_s[
                curve.flags < (Flag.PROVISIONAL if is_newer else Flag.MISSING)
            ]
            (newer if is_newer else older).update((curve.role, item) for item in starts_s.tolist())
    return {item for _, item in older - newer if cancellation.start_s <= item < cancellation.end_s}
