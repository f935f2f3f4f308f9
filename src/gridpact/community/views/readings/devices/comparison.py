"""The rule by which a member's own device differs from the billed readings."""

from datetime import date, timedelta
from enum import IntEnum
from math import lcm
from typing import TYPE_CHECKING, NamedTuple

from gridpact.community.modes.lookup import get_mode
from gridpact.community.office import INTERVAL_S, MARKET
from gridpact.community.views.readings.devices.readings import (
    KEPT_DAYS,
    Measured,
    list_device_owners,
    read_measured,
)
from gridpact.core.model import Quality
from gridpact.core.units import SECONDS_PER_HOUR
from gridpact.energy.tables.calendar import day_bounds
from gridpact.ledger.days.day_files import read_day_file, sum_points
from gridpact.ledger.days.types import WHOLE_PERCENT, Membership, membership_key, midnight_s

if TYPE_CHECKING:
    from collections.abc import Collection, Mapping, Sequence

    from gridpact.community.office import Office
    from gridpact.ledger.days.types import MarkedPoint

TOLERANCE_PERCENT, TOLERANCE_WH = 5, 1000
"""A day differs if it exceeds both. Meters err by up to 2 %, and some show only whole kWh."""
DIFFERING_DAYS, WINDOW_DAYS = 3, 7
"""A difference lasts if it occurs on three of seven consecutive compared days."""
COMPARED_MIN_S = 12 * SECONDS_PER_HOUR
"""A day counts only if both sides have measured this much of it."""
CLOCK_ERROR_MAX_S = 2 * SECONDS_PER_HOUR
"""The largest error of a clock that is allowed for, such as summer time mistaken for UTC."""


class Direction(IntEnum):
    """A meter's register, as an index into a device's reading."""

    IMPORT = 0
    EXPORT = 1


class ComparedDay(NamedTuple):
    """One direction's energy in those intervals of a day that both sides have measured."""

    day: date
    direction: Direction
    billed_wh: int
    device_wh: int
    length_s: int
    """The total length of those intervals."""
    differs: bool


class DeviceComparison(NamedTuple):
    """The result for one member."""

    days: list[ComparedDay]
    lasting: list[ComparedDay]
    """The days that belong to a lasting difference, by direction and then in order."""


def exceeds_tolerance(file_wh: int, device_wh: int) -> bool:
    """Return whether two sums of a day are further apart than those of two accurate meters."""
    return abs(file_wh - device_wh) > max(TOLERANCE_WH, device_wh * TOLERANCE_PERCENT // 100)


def compare_devices(office: Office, members: Collection[str]) -> dict[str, DeviceComparison]:
    """Compare the latest days with imported readings, for those members who have a device."""
    if not (owners := list_device_owners(office, members)) or not (days := _list_days(office)):
        return {}
    length_s = office.market.slot_length_s if get_mode(office).has_devices_on_ledger else INTERVAL_S
    spans = {day: range(*day_bounds(day, 1, office.settings.zone)[0]) for day in days}
    comparisons = {}
    for member, measured in read_measured(office, owners, spans[days[0]].start):
        points = {day: _read_points(office, member, day) for day in days}
        comparisons[member] = compare_device(points, spans, measured, length_s)
    return comparisons


def _list_days(office: Office) -> list[date]:
    """Return the latest days whose imported readings are billed."""
    days, mode = office.entries.list_days("energy"), get_mode(office)
    return [day for day in days if days[-1] - day < timedelta(KEPT_DAYS) and mode.bills_files(day)]


def _read_points(office: Office, member: str, day: date) -> list[MarkedPoint]:
    """Return a member's billed readings of a day; none if they may be only a part of its energy."""
    file = read_day_file(office.view, MARKET, member, day.isoformat())
    membership = office.value(membership_key(member, MARKET), Membership)
    if file is None or file.missing or membership is None:
        return []
    # The grid operator's reports with an allocation are scaled by the participation factor.
    at_s = midnight_s(day.isoformat())
    is_scaled = any(point.allocated_wh or point.sold_wh for point in file.points) and any(
        term.percent < WHOLE_PERCENT and term.since_s <= at_s < term.until_s
        for term in membership.participations
    )
    return [] if is_scaled else file.points


def compare_device(
    points: Mapping[date, Sequence[MarkedPoint]],
    spans: Mapping[date, range],
    measured: Measured,
    length_s: int,
) -> DeviceComparison:
    """Compare a device's readings with those of its owner's metering points.

    Args:
        points: the billed readings of each day, in order.
        spans: the Unix seconds of each day.
        length_s: the length of the device's intervals.
    """
    result = DeviceComparison([], [])
    for direction in Direction:
        device_wh = {start_s: wh[direction] for start_s, wh in measured.items()}
        # A device that does not read a register reports zero for it.
        if not any(device_wh.values()):
            continue
        days = []
        for day, day_points in points.items():
            candidates = []
            for group in _list_groups(day_points, direction):
                billed = _sum_intervals(group, direction, spans[day], length_s)
                if compared := _compare_day(day, direction, billed, device_wh, length_s):
                    candidates.append(compared)
            if candidates:
                days.append(min(candidates, key=_measure_distance))
        result.days.extend(days)
        result.lasting.extend(_select_lasting(days))
    return result


def _list_groups(points: Sequence[MarkedPoint], direction: Direction) -> list[list[MarkedPoint]]:
    """Return the sets of metering points that a device may read: all, or any one of them."""
    held = [point for point in points if (point.taken_wh, point.given_wh)[direction]]
    return [held, *([point] for point in held)] if held[1:] else [[point] for point in held]


def _sum_intervals(
    points: list[MarkedPoint], direction: Direction, day: range, length_s: int
) -> dict[range, int]:
    """Return the measured energy in the shortest intervals that both sides can add up to."""
    counts = (len(point.taken_wh or point.given_wh) for point in points)
    step_s = lcm(length_s, *(len(day) // count for count in counts))
    starts = range(day.start, day.stop, step_s)
    return {
        range(start_s, start_s + step_s): (reading.import_wh, reading.export_wh)[direction]
        for start_s, reading in zip(starts, sum_points(points, day, starts), strict=True)
        if reading.quality == Quality.MEASURED and start_s + step_s <= day.stop
    }


def _compare_day(
    day: date,
    direction: Direction,
    billed: Mapping[range, int],
    device_wh: Mapping[int, int],
    length_s: int,
) -> ComparedDay | None:
    """Compare a day's intervals, or return None if too few of them were measured."""

    def compare(shift_s: int) -> ComparedDay:
        billed_sum = device_sum = compared_s = 0
        for interval, billed_wh in billed.items():
            starts = range(interval.start + shift_s, interval.stop + shift_s, length_s)
            if all(start_s in device_wh for start_s in starts):
                billed_sum += billed_wh
                device_sum += sum(device_wh[start_s] for start_s in starts)
                compared_s += len(interval)
        differs = exceeds_tolerance(billed_sum, device_sum)
        return ComparedDay(day, direction, billed_sum, device_sum, compared_s, differs)

    if (unshifted := compare(0)).length_s < COMPARED_MIN_S:
        return None
    if not unshifted.differs:
        return unshifted
    # A wrong clock moves energy across midnight or into a gap, such as that of a charging car.
    steps = CLOCK_ERROR_MAX_S // length_s
    for shifted in (compare(step * length_s) for step in range(-steps, steps + 1)):
        if not shifted.differs and 2 * shifted.length_s >= unshifted.length_s:
            return shifted
    return unshifted


def _measure_distance(day: ComparedDay) -> tuple[bool, int]:
    return day.differs, abs(day.billed_wh - day.device_wh)


def _select_lasting(days: Sequence[ComparedDay]) -> list[ComparedDay]:
    # Every window counts and not only the last, since a monthly file brings many days at once.
    lasting: set[ComparedDay] = set()
    for first in range(len(days)):
        differing = [day for day in days[first : first + WINDOW_DAYS] if day.differs]
        if len(differing) >= DIFFERING_DAYS:
            lasting.update(differing)
    return sorted(lasting)
