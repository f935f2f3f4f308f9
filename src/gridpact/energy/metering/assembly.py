"""One meter file to energies of slots: exact sums, faults found, refused or left out."""

from __future__ import annotations

from dataclasses import dataclass
from datetime import UTC
from fractions import Fraction
from typing import TYPE_CHECKING

import numpy as np
import polars as pl

from gridpact.core.errors import InputError, Problem, shown
from gridpact.core.model import IntervalLabel, ProfileUnit, Quality
from gridpact.core.units import QUANTITY_MAX, WH_PER_KWH
from gridpact.energy.metering import plausibility
from gridpact.energy.metering.file_format import (
    NO_VALUE,
    label_of,
    tells_power,
    unit_by_size,
    unit_in,
)
from gridpact.energy.metering.import_warnings import UNITS, file_remarks, taken_as
from gridpact.energy.metering.meter_order import MeterOrder, common_step_s, in_order
from gridpact.energy.metering.public_datasets import LOCAL_DAYS
from gridpact.energy.metering.slot_sums import Cells, Sums, cells_of, divide_evenly, worst_of
from gridpact.energy.tables import fixed_point
from gridpact.energy.tables.calendar import SECONDS_PER_DAY, local_text
from gridpact.energy.tables.fixed_point import ONE, above, decimal_point
from gridpact.energy.tables.timestamps import Clock, month_first

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence
    from datetime import tzinfo

    from numpy.typing import NDArray

    from gridpact.core.model import ProfileSource
    from gridpact.core.quantize import IntArray
    from gridpact.energy.metering.readings import ByteArray, Readings
    from gridpact.energy.tables.calendar import Window
    from gridpact.energy.tables.problems import Complaints

INTERVAL_MIN_S = 60
INTERVAL_MAX_S = 3600


@dataclass(slots=True)
class Energies:
    """One series in the slots of a window, as far as a file has it."""

    name: str
    """What messages call it."""
    wh: IntArray
    covered_s: IntArray
    """For each slot, how much of it has readings."""
    quality: ByteArray
    length_s: IntArray
    """Of the slots."""

    def leave_out(self, slots: NDArray[np.bool_]) -> None:
        """Count nothing in some slots."""
        self.wh[slots], self.quality[slots] = 0, Quality.MEASURED


@dataclass(frozen=True, slots=True)
class FileEnergies:
    """What one file says."""

    start_s: int
    """Start of its first interval, seconds UTC."""
    end_s: int
    """End of its last one."""
    interval_s: int
    series: dict[str, Energies]
    remarks: tuple[str, ...]


class Assembler:
    """Adds up one file.

    Args:
        zone: of its labels.
        periods: for each series when it counts; values may be missing outside.
        window: the slots wanted.
        complaints: takes what is wrong.
    Raises:
        InputError: nothing can be made of the file, or its interval does not fit the slots.
    """

    def __init__(
        self,
        readings: Readings,
        source: ProfileSource,
        zone: tzinfo,
        periods: Mapping[str, tuple[int, int]],
        window: Window,
        complaints: Complaints,
    ) -> None:
        self._source, self._zone, self._window = source, zone, window
        self._complaints = complaints
        self._local = LOCAL_DAYS.get(source.layout)
        # A register's reading belongs to an instant, and what it counted lies before it.
        self._label = (
            IntervalLabel.END if source.total else (source.label or label_of(readings.labels, zone))
        )
        point = source.decimal or decimal_point(readings.values.values())
        if point is None:
            message = '1,234 can be 1.234 or 1234; set profiles.decimal = "," or "."'
            raise InputError([Problem(complaints.file, message)])
        self._absurd = self._empty = 0
        self._taken = ""
        self._replaced: list[tuple[str, str]] = []
        self._point = point
        by_month = source.month_first
        if by_month is None:
            by_month = month_first(readings.labels.unique().drop_nulls())
        if by_month is None:
            raise InputError([Problem(complaints.file, _both_dates(readings.labels[0]))])
        clock = Clock(
            zone if self._local is None else UTC,
            self._label,
            max(INTERVAL_MAX_S, window.slot_s),
            month_first=by_month,
        )
        self._readings, times = readings, clock.times(readings.labels)
        self._times, self._periods = times, periods
        places = in_order(readings.meters, times)
        meters, times = readings.meters[places], times[places]
        numbers = _numbers(meters, readings.lines[places], readings.unread)
        step_s = common_step_s(meters, times, numbers)
        self._interval_s = window.slot_s if step_s is None else step_s
        problem = _interval_problem(self._interval_s, window.slot_s, source.policy.split_evenly)
        if problem:
            raise InputError([*complaints.problems(), Problem(complaints.file, problem)])
        self._order = MeterOrder(
            readings,
            places,
            meters,
            times,
            numbers,
            interval_s=self._interval_s,
            clock=clock,
            zone=zone,
            start_of=self._start_of,
            policy=source.policy,
            complaints=complaints,
        )
        per_unit = {
            ProfileUnit.WH: Fraction(1),
            ProfileUnit.KWH: Fraction(WH_PER_KWH),
            ProfileUnit.W: Fraction(self._interval_s, 3600),
            ProfileUnit.KW: Fraction(WH_PER_KWH * self._interval_s, 3600),
        }
        self._unit = source.unit or self._unit_by_size()
        self._factor = per_unit[self._unit]

    def _unit_by_size(self) -> ProfileUnit:
        """Find the unit in which the first column has the energy of a home.

        Raises:
            InputError: it has not in any; the readings of its numbers are shown.
        """
        name, texts = next(iter(self._readings.values.items()))
        numbers, _ = fixed_point.parse(texts, self._point)
        if self._source.total:
            steps = numbers - numbers.shift(1)
            numbers = steps.filter(above(steps, -1))
        mean = numbers.cast(pl.Float64).mean()
        held = float(mean or 0) / ONE  # type: ignore[arg-type]
        has_power = tells_power(name) and not self._source.total
        a_day = held * SECONDS_PER_DAY / (3600 if has_power else self._interval_s)
        large, small = ("kW", "W") if has_power else ("kWh", "Wh")
        unit = unit_by_size(a_day)
        if unit is None:
            message = (
                f"what is the unit of its numbers? As {large} column {name} has {a_day:.4g} kWh a "
                f"day, as {small} {a_day / 1000:.4g} kWh; "
                f'set profiles.unit = "{large.lower()}" or "{small.lower()}"'
            )
            raise InputError([Problem(self._complaints.file, message)])
        if has_power:
            unit = ProfileUnit.KW if unit is ProfileUnit.KWH else ProfileUnit.W
        self._taken = taken_as(self._complaints.file, unit)
        return unit

    def run(self) -> FileEnergies | None:
        """Add up the readings; None when there is none that could be placed in time."""
        order, source = self._order, self._source
        order.resolve()
        rows = order.follow()
        if len(rows) == 0:
            return None
        times, rows = order.times[rows], order.places[rows]
        first, last = self._start_of(int(times.min())), self._start_of(int(times.max()))
        again = np.full(len(rows), -1, dtype=np.int64)
        if self._local is None:
            starts = times - self._interval_s * (self._label is IntervalLabel.END)
        else:
            starts, again = self._local.starts(times, self._zone)
            self._must_be_nothing(rows[starts < 0])
            rows, again, starts = rows[starts >= 0], again[starts >= 0], starts[starts >= 0]
        edges = cells_of(self._window.edges_s, self._interval_s, first)
        quality = self._readings.quality
        cells = Cells(
            edges,
            starts,
            again,
            self._readings.meters[rows],
            None if quality is None else quality[rows],
        )
        series = {}
        values = {name: self._numbers_of(name, rows, starts) for name in self._readings.values}
        for name, places in self._readings.places.items():
            parts = [
                cells.sums(meter, part.of(values[part.column]), self._factor)
                for meter, part in places
            ]
            series[name] = self._together(name, parts, edges)
        return FileEnergies(
            start_s=first + self._interval_s * source.total,
            # What a register counted after its last reading is a gap like any other.
            end_s=last + self._interval_s * (1 + (source.total and source.policy.substitute_gaps)),
            interval_s=self._interval_s,
            series=series,
            remarks=self._remarks(),
        )

    def _start_of(self, time: int) -> int:
        """Start of the interval with a label, seconds UTC."""
        if self._local is not None:
            start = int(self._local.starts(np.array([time]), self._zone)[0][0])
            return start if start >= 0 else time
        return time - self._interval_s if self._label is IntervalLabel.END else time

    def _must_be_nothing(self, rows: IntArray) -> None:
        """Complain of values in the hour that clocks jump over."""
        for row in rows.tolist():
            for texts in self._readings.values.values():
                text = texts[row] or ""
                if fixed_point.parse_odd(text or "0", self._point) != 0:
                    self._complaints.note(
                        int(self._readings.lines[row]),
                        f"{self._readings.labels[row]} does not exist in the time zone "
                        f"{self._zone}, but has the value {shown(text)}; allowed: 0 in the hour "
                        "that clocks jump over; set profiles.time_zone to the clock that the file "
                        "follows",
                    )

    def _numbers_of(self, column: str, rows: IntArray, starts: IntArray) -> pl.Series:
        """Return the numbers of a column in the order of `rows`, null where none counts."""
        parts = [part for places in self._readings.places.values() for _, part in places]
        signed = any(part.sign for part in parts if part.column == column)
        numbers = self._parsed(column)
        if self._source.total:
            return self._differences(column, numbers.gather(rows), rows, starts)
        if not signed and self._unit in {ProfileUnit.WH, ProfileUnit.KWH}:
            meters = self._readings.meters[rows]
            rising = plausibility.running_total(
                numbers.gather(rows), meters, self._factor, self._interval_s
            )
            if rising:
                row = int(rows[rising[0]])
                time = self._readings.labels[row].strip()
                self._note(column, row, rising[1].format(time=time))
                return numbers.gather(rows)
        limit, allowed = self._limit()
        lowest = -limit if signed else 0
        extremes = [each for each in (numbers.min(), numbers.max()) if each is not None]
        if all(lowest <= each <= limit for each in extremes):  # type: ignore[operator]
            return numbers.gather(rows)
        wrong = above(numbers, limit) | ~above(numbers, lowest - 1)
        if self._source.policy.highest_w is None:
            message = plausibility.thousandfold(numbers, limit, self._unit, self._interval_s)
            if message:
                self._note(column, int(above(numbers, limit).arg_true()[0]), message)
                return numbers.gather(rows)
        found = (wrong & numbers.is_not_null()).arg_true().to_list()
        for index in found:
            text = self._readings.values[column][index].strip()
            self._refuse(column, index, self._out_of_range(text, numbers[index], allowed))
        return (numbers.scatter(found, None) if found else numbers).gather(rows)

    def _parsed(self, column: str) -> pl.Series:
        """Parse the numbers of a column; report or drop other cells, as the policy says."""
        texts = self._readings.values[column]
        numbers, odd = fixed_point.parse(texts, self._point)
        counted = {
            meter: self._periods[name]
            for name, places in self._readings.places.items()
            for meter, part in places
            if part.column == column
        }
        second: dict[int, int] = {}
        for index in odd.tolist():
            text = (texts[index] or "").strip()
            # Somebody may have absurd values estimated, words too, and not gaps.
            estimated = text and self._source.policy.substitute_absurd
            if text.casefold() in NO_VALUE and not estimated:
                since, until = counted[int(self._readings.meters[index])]
                if not 0 <= self._times[index] < since and self._times[index] < until:
                    self._note_empty(column, index)
                continue
            number = fixed_point.parse_odd(text, self._point)
            if number is None and unit_in([text]) is self._unit:
                number = fixed_point.parse_odd(text.rstrip("kKwWhH \u00a0"), self._point)
            if number is None:
                sign = "comma" if self._point == "," else "point"
                message = f"{shown(text)} is not a number; write digits with a decimal {sign}"
                self._refuse(column, index, message)
            else:
                second[index] = number
        return numbers.scatter(list(second), list(second.values())) if second else numbers

    def _limit(self) -> tuple[int, str]:
        """Return the highest plausible value, and how messages name it."""
        highest_w = self._source.policy.highest_w
        usual = plausibility.HIGHEST_W if highest_w is None else highest_w
        wh = Fraction(usual * self._interval_s, 3600)
        if usual and wh < QUANTITY_MAX:
            return int(
                wh / self._factor * ONE
            ), f"{usual} W on average, which is profiles.highest_w"
        return int(QUANTITY_MAX / self._factor * ONE), f"{QUANTITY_MAX} Wh in one interval"

    def _out_of_range(self, text: str, number: int, allowed: str) -> str:
        unit = UNITS[self._unit]
        if number < 0:
            return (
                f"{text} {unit} is negative; load and generation are gross and never below "
                "0; correct the value, or name the two halves of a column with a sign: "
                "COLUMN/import and COLUMN/export"
            )
        return (
            f"{text} {unit} is absurd; allowed: 0 to {allowed}; correct the value or profiles.unit"
        )

    def _differences(
        self, column: str, numbers: pl.Series, rows: IntArray, starts: IntArray
    ) -> pl.Series:
        """Compute what a rising register counted in each interval; its first reading has none."""
        same = np.diff(self._readings.meters[rows], prepend=-1) == 0
        follows = same & (np.diff(starts, prepend=0) == self._interval_s)
        steps = numbers - numbers.shift(1)
        steps = steps.scatter(np.flatnonzero(~follows), None)
        limit, _ = self._limit()
        fell = ~above(steps, -1) & steps.is_not_null()
        for index in fell.arg_true().to_list():
            if int(numbers[index]) <= limit:
                # A replaced register starts at 0, so all that it shows belongs to this interval.
                steps[index] = numbers[index]
                self._replaced.append((column, self._readings.labels[int(rows[index])].strip()))
        wrong = (above(steps, limit) | ~above(steps, -1)) & steps.is_not_null()
        for index in wrong.arg_true().to_list():
            message = "the register falls or leaps here; was the meter replaced? give the readings "
            self._refuse(
                column, int(rows[index]), f"{message}before and after as files of their own"
            )
            steps[index] = None
        return steps

    def _together(self, name: str, parts: list[Sums], edges: IntArray) -> Energies:
        """Add up the parts of a series and divide intervals in which slots begin."""
        places = self._readings.places[name]
        called = " + ".join(
            dict.fromkeys(self._readings.name(meter, part.column) for meter, part in places)
        )
        wh = np.sum([part.wh for part in parts], axis=0)
        quality = np.max([part.quality for part in parts], axis=0)
        covered_s = np.min([part.count for part in parts], axis=0) * self._interval_s
        slots_s = self._window.edges_s
        if edges is not slots_s:
            missing = covered_s < np.diff(edges)
            wh = divide_evenly(wh, edges, slots_s)
            missing = worst_of(missing, edges, slots_s)
            covered_s = np.where(missing, 0, np.diff(slots_s))
            quality = worst_of(quality, edges, slots_s)
            inside = (slots_s - edges[0]) % self._interval_s > 0
            divided = inside[:-1] | inside[1:]
            quality[divided] = np.maximum(quality[divided], np.uint8(Quality.ESTIMATED))
        for slot in np.flatnonzero(wh > QUANTITY_MAX).tolist():
            since = local_text(int(slots_s[slot]), self._zone)
            self._complaints.note_file(
                f"{called}: {int(wh[slot])} Wh from {since} on are absurd; "
                f"allowed: 0 to {QUANTITY_MAX} Wh in one slot; correct the values or profiles.unit"
            )
        return Energies(called, wh, covered_s, quality, np.diff(slots_s))

    def _note_empty(self, column: str, index: int) -> None:
        if self._source.policy.substitute_gaps:
            self._empty += 1
        else:
            message = "has no value; fill it in, 0 is not assumed; or set profiles.gaps = "
            self._note(column, index, f'{message}"substitute"')

    def _refuse(self, column: str, index: int, message: str) -> None:
        """Report an absurd value, or leave it out by policy."""
        if self._source.policy.substitute_absurd:
            self._absurd += 1
        else:
            self._note(column, index, message)

    def _note(self, column: str, index: int, message: str) -> None:
        name = self._readings.name(int(self._readings.meters[index]), column)
        self._complaints.note(int(self._readings.lines[index]), f"{name}: {message}")

    def _remarks(self) -> tuple[str, ...]:
        mended = file_remarks(
            self._complaints.file,
            missing=self._order.gaps,
            empty=self._empty,
            absurd=self._absurd,
            repeated=self._order.repeats,
            repeats=self._source.policy.repeats,
        )
        replaced = [
            f"{self._complaints.file}: the register {column} begins anew at {label} (meter "
            "replaced?); what the old one counted after its last reading is missing"
            for column, label in self._replaced
        ]
        return (*([self._taken] if self._taken else []), *replaced, *mended)


def _numbers(meters: IntArray, lines: IntArray, unread: Sequence[int]) -> IntArray:
    """Which reading of its meter each is, rows that could not be read counted in."""
    firsts = np.flatnonzero(np.diff(meters, prepend=-1))
    position = np.arange(len(meters)) - np.repeat(firsts, np.diff(np.append(firsts, len(meters))))
    before = np.searchsorted(np.array(unread, dtype=np.int64), lines)
    if len(lines) and lines[0] > lines[-1]:  # newest first
        before = len(unread) - before
    numbers: IntArray = position + before
    return numbers


def _both_dates(label: str) -> str:
    """Why a file is refused whose dates can be read in two ways."""
    first, second = label.strip().replace("-", "/").split("/")[:2]
    return (
        f"{shown(label)} can be day {first} of month {second} or day {second} of month {first}, "
        'and no other row tells; set profiles.dates = "day_first" or "month_first"'
    )


def _interval_problem(interval_s: int, slot_s: int, split_evenly: bool) -> str:
    """Why readings of this interval cannot become slots; empty when they can."""
    found = f"its rows are {interval_s} s apart, but slot_length_s is {slot_s}; allowed: "
    if interval_s == slot_s:
        return ""
    if not INTERVAL_MIN_S <= interval_s <= INTERVAL_MAX_S:
        return (
            f"{found}the same, or {INTERVAL_MIN_S} to {INTERVAL_MAX_S} s; set slot_length_s = "
            f"{interval_s}, or give the file in another interval"
        )
    if slot_s % interval_s == 0 or split_evenly:
        return ""
    shorter = "shorter" if interval_s > slot_s else "a length that divides it"
    return (
        f"{found}the same or {shorter}; set slot_length_s = {interval_s}, give the file in "
        f"intervals of {slot_s} s, or have each interval divided evenly with "
        'profiles.split = "even"'
    )
