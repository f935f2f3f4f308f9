"""Read reports of the Austrian data exchange, with the energy that the grid operator allocated.

Members pay for what the operator allocated. The community's own split serves only to compare.
"""

from __future__ import annotations

from datetime import datetime
from typing import TYPE_CHECKING, NamedTuple

import msgspec
import numpy as np

from gridpact.community.membership.types import key_of
from gridpact.community.readings.series import ALLOCATED, FED_IN, SHARED, TAKEN, Readings, split
from gridpact.core.errors import InputError, Problem
from gridpact.core.model import DataPolicy, IntervalLabel, ProfileSource, ProfileUnit
from gridpact.core.units import QUANTITY_MAX
from gridpact.energy.metering.assembly import Assembler
from gridpact.energy.metering.readings import wide_readings
from gridpact.energy.metering.types import Flag
from gridpact.energy.tables.calendar import (
    Window,
    days_between,
    edges_s,
    local_text,
    slots_of_days,
    wall_clock,
)
from gridpact.energy.tables.problems import Complaints
from gridpact.energy.tables.timestamps import Clock

if TYPE_CHECKING:
    from collections.abc import Iterator, Sequence
    from datetime import tzinfo

    from gridpact.energy.tables.reader import MeterTable
    from gridpact.markets.sharing.rules import SharingRules

SURPLUS = SHARED
"""Reports have the surplus in place of the shared energy."""
CODES = {
    TAKEN: ("verbrauch lt. messung entsprechend", "gesamtverbrauch lt. messung"),
    ALLOCATED: ("eigendeckung gemeinschaftliche erzeugung",),
    FED_IN: ("erzeugung lt. messung entsprechend", "gesamte gemeinschaftliche erzeugung"),
    SURPLUS: ("restüberschuss bei eg", "gesamt/überschusserzeugung"),
}
"""Names of each energy in reports: that of the part that the factor lets count, then of all."""
FORM = ProfileSource(
    files=(),
    time_column="",
    time_zone="",
    unit=ProfileUnit.KWH,
    label=IntervalLabel.START,
    policy=DataPolicy(substitute_gaps=True),
)
"""Form of all reports."""
DIFFERENCES = "differences.csv"
ROUNDING_WH = 1
"""Difference between two splits in an interval that rounding to whole Wh explains."""


def is_report(table: MeterTable) -> bool:
    """Tell whether a file is a report with an allocation."""
    return any(value == ALLOCATED for _, value in _columns(table))


def _columns(table: MeterTable) -> dict[tuple[str, int], str]:
    """Find the column of each metering point and energy."""
    return {
        (point, value): name
        for value, codes in CODES.items()
        for code in reversed(codes)  # the first that there is counts
        for point, name in zip(table.points, table.header, strict=False)
        if code in name.lower() and point != "TOTAL"
    }


def read_reports(tables: Sequence[MeterTable], known: Sequence[str], zone: tzinfo) -> Readings:
    """Read reports with an allocation, such as those of several months.

    Args:
        known: metering points as the member table writes them.
    Raises:
        InputError: all that is wrong with a file, or two have other energies of a day.
    """
    found = []
    for table in tables:
        complaints, columns = Complaints(table.path.name, table.place), _columns(table)
        rows = wide_readings(table, table.header[0], list(columns.values()), complaints)
        found.append((complaints, columns, rows))
    clock = Clock(zone, IntervalLabel.START, 0)
    times = np.unique(np.concatenate([clock.times(rows.labels) for _, _, rows in found]))
    times = times[times >= 0]
    if len(times) < 2:
        message = "has fewer than two intervals; export it again"
        raise InputError([Problem(tables[0].path.name, message)])
    first, last = (datetime.fromtimestamp(int(times[end]), zone).date() for end in (0, -1))
    days = days_between(first, last)
    interval_s = int(np.diff(times).min())
    slots = slots_of_days(first, len(days), zone, interval_s)
    window = Window(edges_s(slots), wall_clock(slots, zone), interval_s, 0)
    points = sorted({point for _, columns, _ in found for point, _ in columns})
    wh = np.zeros((len(CODES), len(points), len(window.edges_s) - 1), dtype=np.int64)
    held, wanted = np.zeros(wh.shape, dtype=np.bool_), np.zeros(wh.shape, dtype=np.bool_)
    for complaints, columns, rows in found:
        periods = dict.fromkeys(columns.values(), (0, QUANTITY_MAX))
        energies = Assembler(rows, FORM, zone, periods, window, complaints).run()
        if energies is None or complaints.count:
            raise InputError(complaints.problems())
        for (point, value), name in columns.items():
            place, series = (value, points.index(point)), energies.series[name]
            has = series.covered_s == interval_s
            differ = has & held[place] & (wh[place] != series.wh)
            if differ.any():
                when = local_text(int(window.edges_s[differ.argmax()]), zone)
                message = f"has other energy of {point} at {when} than another report"
                raise InputError([Problem(complaints.file, f"{message}; leave one of them out")])
            wh[place] = np.where(has, series.wh, wh[place])
            held[place] |= has
            wanted[place] = True
    wh[SHARED] = np.where(held[FED_IN] & held[SURPLUS], wh[FED_IN] - wh[SURPLUS], 0)
    names = {key_of(point): point for point in known}
    return Readings(
        points=[names.get(key_of(point), point) for point in points],
        days=days,
        firsts=np.cumsum([0, *map(len, slots[:-1])]).tolist(),
        starts_s=window.edges_s[:-1],
        wh=wh,
        flags=np.where((wanted & ~held).any(axis=0), Flag.MISSING, Flag.MEASURED).astype(np.uint8),
        stated=True,
    )


class Difference(NamedTuple):
    """An interval in which the operator allocated other energy than the community's key does."""

    start: str
    point: str
    operator_wh: int
    computed_wh: int


def differences(readings: Readings, rules: SharingRules, zone: tzinfo) -> Iterator[Difference]:
    """Split the energy of a report by the community's rules, and yield the differences."""
    # The operator knows who takes part when and how far.
    rules = msgspec.structs.replace(rules, participations=[])
    taken, allocated, fed_in, _ = readings.wh
    computed, _ = split(rules, readings.points, readings.starts_s, taken, fed_in)
    apart = np.abs(computed - allocated) > ROUNDING_WH
    for slot, row in zip(*(each.tolist() for each in np.nonzero(apart.T)), strict=True):
        start = local_text(int(readings.starts_s[slot]), zone)
        theirs, ours = int(allocated[row, slot]), int(computed[row, slot])
        yield Difference(start, readings.points[row], theirs, ours)
