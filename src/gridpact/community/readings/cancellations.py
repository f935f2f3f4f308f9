"""Readings that the grid operator has cancelled, and that no newer message has replaced.

The ledger cannot lose a reading, so cancelled ones stay on it, and billing asks about them.
"""

from collections import defaultdict
from datetime import datetime
from typing import TYPE_CHECKING

from gridpact.community.readings.deliveries import (
    CANCELLATIONS,
    is_foreign,
    list_archived,
    list_lost,
    read_own_ids,
)
from gridpact.community.readings.message_log import read_logged_cancellations
from gridpact.core.text.translation import DayRange, Message
from gridpact.energy.metering.messages.files import read_message_file, scan_file
from gridpact.energy.metering.messages.types import INTERVALS_S
from gridpact.energy.metering.types import Flag
from gridpact.energy.tables.calendar import days_between, edges_s, slots_of_days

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
    named_days: defaultdict[str, set[date]] = defaultdict(set)
    files = list(map(scan_file, (folder / CANCELLATIONS).glob("[!.]*")))
    # Earlier releases logged the withdrawal of a total (13006) as a cancellation of readings.
    withdrawals = {
        (i.subject, i.version[0]) for f in files for i in f.totals if i.kind == "withdrawal"
    }
    logged = {
        i for i in read_logged_cancellations(folder) if (i.point, i.created_s) not in withdrawals
    }
    for item in logged.union(*(file.cancellations for file in files)):
        first, last = (
            datetime.fromtimestamp(time_s, zone).date() for time_s in (item.start_s, item.end_s)
        )
        if first <= last_day and first_day <= last:
            by_point[item.point].append(item)
            named_days[item.point].update(days_between(max(first, first_day), min(last, last_day)))
    lost, own_ids = list_lost(folder) if by_point else [], read_own_ids(office)
    for point, cancellations in sorted(by_point.items()):
        paths = list_archived(folder, [point], named_days[point])
        curves = [item for path in paths for item in read_message_file(path) if item.point == point]
        lost_starts_s = [
            int(start_s)
            for day in named_days[point]
            if any(item.covers(point, day) for item in lost)
            for start_s in edges_s(slots_of_days(day, 1, zone, min(INTERVALS_S)))[:-1]
        ]
        imported_ids = {curve.community for curve in curves}
        starts_s: set[int] = set()
        for item in cancellations:
            # Another community's messages replace nothing, and cancel only its own values.
            if item.community in imported_ids or not is_foreign(item.community, own_ids):
                relevant = [
                    curve
                    for curve in curves
                    if curve.version <= item.version or not is_foreign(curve.community, own_ids)
                ]
                starts_s |= _list_cancelled(item, relevant, lost_starts_s)
        days = {datetime.fromtimestamp(start_s, zone).date() for start_s in starts_s}
        if days := {day for day in days if first_day <= day <= last_day}:
            yield Message(
                "The grid operator has cancelled readings of {point} ({days}) and has not replaced "
                "them. Ask for new values, or the cancelled ones are billed.",
                point=point,
                days=DayRange(min(days), max(days)),
            )


def _list_cancelled(
    cancellation: Cancellation, curves: Sequence[LoadCurve], lost_starts_s: Sequence[int]
) -> set[int]:
    """Return the starts of the cancelled intervals that have no newer, final value.

    Args:
        lost_starts_s: starts of the quarter-hours that deleted messages may have had.
    """
    replaced_s: set[int] = set()
    older: set[tuple[Role, int]] = set()
    newer: set[tuple[Role, int]] = set()
    for curve in curves:
        if cancellation.role in {None, curve.role}:
            is_newer = curve.version > cancellation.version
            starts_s = curve.starts_s[
                curve.flags < (Flag.PROVISIONAL if is_newer else Flag.MISSING)
            ]
            (newer if is_newer else older).update((curve.role, item) for item in starts_s.tolist())
            if is_newer:
                for offset_s in range(0, curve.interval_s, min(INTERVALS_S)):
                    replaced_s.update((starts_s + offset_s).tolist())
    pending_s = {item for _, item in older - newer} | (set(lost_starts_s) - replaced_s)
    return {item for item in pending_s if cancellation.start_s <= item < cancellation.end_s}
