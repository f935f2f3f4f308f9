"""Validation of a meter file's value cells, and their conversion to energy per interval."""

from collections import Counter
from dataclasses import replace
from fractions import Fraction
from typing import TYPE_CHECKING, Any

import numpy as np

from gridpact.core.errors import InputError, Problem, shown
from gridpact.core.model import IntervalLabel
from gridpact.core.text.translation import Message, Plain, join_messages, verbatim
from gridpact.core.units import QUANTITY_MAX, SECONDS_PER_DAY, SECONDS_PER_HOUR
from gridpact.energy.metering.detection.channels import NIGHT_HOURS, local_hours
from gridpact.energy.metering.detection.vocabulary import UNIT_NAMES
from gridpact.energy.metering.file_format import holds_power, unit_by_size
from gridpact.energy.metering.irregular import resample
from gridpact.energy.metering.numbers import NumberReader
from gridpact.energy.metering.omitted_intervals import GAP_MINUTES_MAX, add_zeros, divide_rises
from gridpact.energy.metering.plausibility import (
    HIGHEST_W,
    RISING_W,
    find_dropouts,
    may_be_morning,
    register_in,
)
from gridpact.energy.metering.register_ends import describe_rise
from gridpact.energy.metering.slots import Intervals
from gridpact.energy.metering.types import Flag, RegisterEnds
from gridpact.energy.tables.fixed_point import confirm_decimal_point, decimal_point

if TYPE_CHECKING:
    from collections.abc import Mapping

    from numpy.typing import NDArray

    from gridpact.core.quantize import IntArray
    from gridpact.energy.metering.layout import Channel, RowGroup
    from gridpact.energy.metering.numbers import Numbers
    from gridpact.energy.metering.rows import TextColumn
    from gridpact.energy.metering.timeline import Timeline, Track

_PREFIXES = {"w": 1, "k": 10**3, "m": 10**6}
_UNKNOWN_CODE = 255
PEAK_PER_STANDBY = 100
"""Least ratio of a plant's highest output to the power that its idle inverter draws."""
ALWAYS = (0, 2**62)
"""An unbounded period, for a series that must have readings at all times."""


class ChannelReader:
    """Reader of a file's channels, which reports faulty cells or skips them by the policy.

    Raises:
        InputError: the decimal mark is ambiguous.
    """

    def __init__(
        self, timeline: Timeline, tracks: Mapping[RowGroup, Track], *, divides_rises: bool
    ) -> None:
        self._divides_rises = divides_rises
        self._tracks = tracks
        layout = self._layout = timeline.layout
        self._policy, self._problems = timeline.policy, timeline.problems
        self._names = timeline.problems.names
        self._interval_s = timeline.interval_s
        self._drop_hint = timeline.drop_hint
        columns = {ch.column: layout.rows.columns[ch.column] for ch in layout.channels}
        decimal = (
            confirm_decimal_point(columns.values(), layout.decimal)
            if layout.decimal
            else decimal_point(columns.values())
        )
        if decimal is None:
            message = join_messages(
                "; ",
                Message("1,234 can be 1.234 or 1234"),
                verbatim(self._names.advise("decimal", ",", ".")).in_browser(
                    Message("choose the decimal mark under “Reading options”")
                ),
            )
            raise InputError([Problem(self._problems.file, message)])
        self._decimal = decimal
        self._numbers = NumberReader(columns, decimal, layout.blanks)
        self._codes: dict[str, tuple[TextColumn, NDArray[np.uint8]]] = {}
        self._inferred_unit = ""
        self.skipped: Counter[str] = Counter()
        """Numbers of `empty` and `absurd` cells that the policy tolerates."""
        self.notes: list[Message] = []
        self.ends: dict[Channel, RegisterEnds] = {}

    def read(self, channel: Channel, period: tuple[int, int], *, signed: bool) -> Intervals:
        """Return the intervals of a channel.

        Args:
            period: the time in which empty cells are gaps, in Unix seconds.
            signed: whether values may be negative.
        """
        track = self._tracks[channel.group]
        unit = channel.unit or self._inferred_unit or self._infer_unit(channel)
        numbers = self._numbers.read(channel.column, track.rows, unit)
        if channel.quality and self._layout.means_zero:
            codes = self._layout.rows.text(channel.quality)
            zero = numbers.blank & codes.test(self._layout.means_zero)[track.rows]
            numbers = replace(numbers, valid=numbers.valid | zero, blank=numbers.blank & ~zero)
        hours = 1 if unit.endswith("h") else Fraction(self._interval_s, SECONDS_PER_HOUR)
        factor = Fraction(_PREFIXES[unit[0]] * hours, numbers.scale)
        if not numbers.valid.all():
            self._check_texts(channel, track, numbers, period)
        if self._layout.time.irregular:
            is_end = self._layout.time.label is IntervalLabel.END
            track, numbers = resample(channel, track, numbers, self._interval_s, is_end=is_end)
        amounts, valid = -numbers.scaled if channel.negate else numbers.scaled, numbers.valid
        if track.skipped is not None and len(track.skipped):
            self._check_skipped_hour(channel, track.skipped, unit)
        flags = self._read_flags(channel, track.rows, valid) if channel.quality else None
        if flags is not None:
            valid = valid & (flags < Flag.MISSING)
        if channel.total:
            return self._read_register(channel, track, amounts, valid, factor, flags)
        if not signed and amounts.min(initial=0) < 0:
            # Noise such as -2e-24 kW rounds to 0 Wh. In one second, so would -1 kW.
            noise = int(Fraction(min(self._interval_s, 900), 900) / factor / 2)
            amounts = self._drop_standby(channel, track, amounts, valid, factor, noise)
            amounts = np.where((amounts < 0) & (amounts >= -noise), 0, amounts)
        if (
            not signed
            and unit.endswith("h")
            and (fault := self._as_register(track.rows, amounts, valid, factor))
        ):
            self._report(channel, *fault)
        else:
            valid = self._check_range(channel, track.rows, amounts, valid, unit, factor, signed)
        if not valid.all():
            amounts = np.where(valid, amounts, 0)
        intervals = Intervals(track.starts_s, track.repeats_s, amounts, factor, valid, flags)
        if self._layout.time.omits_zeros:
            return add_zeros(intervals, numbers.blank, self._layout.time.zone, self._interval_s)
        return intervals

    def _drop_standby(
        self,
        channel: Channel,
        track: Track,
        amounts: NDArray[Any],
        valid: NDArray[np.bool_],
        factor: Fraction,
        noise: int,
    ) -> NDArray[Any]:
        """Return the amounts with zeros for the little that an idle inverter draws."""
        is_small = amounts >= -(amounts[valid].max(initial=0) // PEAK_PER_STANDBY)
        is_standby = valid & (amounts < 0) & is_small
        if not (is_standby & (amounts < -noise)).any():
            return amounts
        # A marker of missing values, such as -1, does not return every night.
        is_night = np.isin(local_hours(track.starts_s, self._layout.time.zone), NIGHT_HOURS) & valid
        if 2 * is_standby[is_night].sum() <= is_night.sum():
            return amounts
        note = Message(
            "{name}: its negative values, {energy} Wh in all, are read as an inverter's standby "
            "power and count as zero",
            name=channel.name,
            energy=Plain(round(-sum(amounts[is_standby].tolist()) * factor)),
        )
        self.notes.append(join_messages(": ", self._problems.file, note))
        return np.where(is_standby, 0, amounts)

    def _infer_unit(self, channel: Channel) -> str:
        """Infer the file's unit as the one that gives a column a typical household's daily energy.

        Raises:
            InputError: there is no such unit.
        """
        by_group = []
        for track in self._tracks.values():
            numbers = self._numbers.read(channel.column, track.rows, "")
            values = numbers.scaled[numbers.valid].astype(np.float64) / numbers.scale
            by_group.append(np.diff(values)[np.diff(values) >= 0] if channel.total else values)
        values = np.concatenate(by_group)
        is_power = holds_power(channel.column) and not channel.total
        mean = float(values.mean()) if len(values) else 0.0
        per_day = mean * SECONDS_PER_DAY / (SECONDS_PER_HOUR if is_power else self._interval_s)
        large, small = ("kW", "W") if is_power else ("kWh", "Wh")
        unit = unit_by_size(per_day)
        if unit is None:
            remedy = verbatim(self._names.advise("unit", large.lower(), small.lower()))
            message = Message(
                "the unit of its numbers is unknown: read as {large}, column {column} has "
                "{large_kwh} kWh a day, as {small} {small_kwh} kWh; {remedy}",
                large=large,
                column=channel.column,
                large_kwh=Plain(float(f"{per_day:.4g}")),
                small=small,
                small_kwh=Plain(float(f"{per_day / 1000:.4g}")),
                remedy=remedy.in_browser(Message("choose the unit under “Reading options”")),
            )
            raise InputError([Problem(self._problems.file, message)])
        name = large if unit.name == "KWH" else small
        self.notes.append(
            Message("{file}: its numbers are taken as {unit}", file=self._problems.file, unit=name)
        )
        self._inferred_unit = name.lower()
        return self._inferred_unit

    def _check_texts(
        self, channel: Channel, track: Track, numbers: Numbers, period: tuple[int, int]
    ) -> None:
        """Report empty and non-numeric cells, or only count them if the data policy allows them."""
        empty = numbers.blank
        if self._policy.substitute_absurd and not self._policy.substitute_gaps:
            # Placeholders such as n/a then count as absurd, so that they are substituted.
            empty = self._layout.rows.text(channel.column).test(lambda text: not text)[track.rows]
        remedy = (
            Message("write digits with a decimal comma")
            if self._decimal == ","
            else Message("write digits with a decimal point")
        )
        for row in self._list_rejected_rows(track.rows[~numbers.valid & ~empty]):
            text = shown(self._text(channel, row))
            fault = Message("{text} is not a number; {remedy}", text=text, remedy=remedy)
            self._report(channel, row, self._offer_gap(fault))
        gaps = track.rows[empty & (track.starts_s >= period[0]) & (track.starts_s < period[1])]
        if self._policy.substitute_gaps:
            self.skipped["empty"] += len(gaps)
            return
        fault = Message("has no value; fill it in, 0 is not assumed")
        message = join_messages(
            "; ", fault, f"or {self._names.advise('gaps', 'substitute')}"
        ).in_browser(fault)
        for row in gaps.tolist():
            self._report(channel, row, message)

    def _check_skipped_hour(self, channel: Channel, rows: IntArray, unit: str) -> None:
        """Report energy in the hour that the clocks skip, or name the rows that are dropped."""
        if self._layout.time.drops_skipped_hour:
            note = Message(
                "{file}: dropped in the hour that the clocks skip: {times}",
                file=self._problems.file,
                times=", ".join(self._layout.labels[row] for row in rows.tolist()),
            )
            if str(note) not in map(str, self.notes):
                self.notes.append(note)
            return
        numbers = self._numbers.read(channel.column, rows, unit)
        has_energy = (numbers.scaled != 0) & (not channel.total)
        remedy = verbatim(
            f"{self._names.advise('time_zone')} the clock that the file follows{self._drop_hint}"
        ).in_browser(Message("choose the file's time zone under “Reading options”"))
        for row in rows[has_energy | ~(numbers.valid | numbers.blank)].tolist():
            self._problems.note(
                int(self._layout.rows.lines[row]),
                Message(
                    "{time} does not exist in the time zone {zone}, but has the value {value}; "
                    "allowed: 0 in the hour that clocks jump over; {remedy}",
                    time=self._layout.labels[row],
                    zone=str(self._layout.time.zone),
                    value=shown(self._text(channel, row)),
                    remedy=remedy,
                ),
            )

    def _read_flags(
        self, channel: Channel, rows: IntArray, valid: NDArray[np.bool_]
    ) -> NDArray[np.uint8]:
        """Return each row's quality flag, and report unknown quality codes in rows with a value."""
        if channel.quality not in self._codes:
            column = self._layout.rows.text(channel.quality)
            known = map(self._layout.flag_of, column.texts)
            by_code = [_UNKNOWN_CODE if flag is None else flag for flag in known]
            # Only the last column is cached, as a wide file has one for each meter.
            self._codes = {channel.quality: (column, np.array(by_code, dtype=np.uint8))}
        column, flag_by_code = self._codes[channel.quality]
        flags = flag_by_code[column.codes[rows]]
        unknown = flags == _UNKNOWN_CODE
        for row in rows[unknown & valid].tolist():
            message = Message(
                "column {column}: {code} is not a known quality code; {remedy}",
                column=channel.quality,
                code=shown(column[row]),
                remedy=self._layout.quality_hint,
            )
            self._problems.note(int(self._layout.rows.lines[row]), message)
        flags[unknown] = Flag.MEASURED
        return flags

    def _limit(self, factor: Fraction) -> tuple[int, Message]:
        """Return the highest plausible value of one interval, and that limit as message text."""
        highest_w = HIGHEST_W if self._policy.highest_w is None else self._policy.highest_w
        wh = Fraction(highest_w * self._interval_s, SECONDS_PER_HOUR)
        if 0 < wh < QUANTITY_MAX:
            allowed = verbatim(
                f"{highest_w} W on average, which is {self._names.spell('highest_w')}"
            )
            return int(wh / factor), allowed.in_browser(
                Message("{power} W on average", power=highest_w)
            )
        return int(QUANTITY_MAX / factor), Message(
            "{energy} Wh in one interval", energy=Plain(QUANTITY_MAX)
        )

    def _check_range(
        self,
        channel: Channel,
        rows: IntArray,
        amounts: NDArray[Any],
        valid: NDArray[np.bool_],
        unit: str,
        factor: Fraction,
        signed: bool,
    ) -> NDArray[np.bool_]:
        """Report implausible values, or count them if skipped; return a mask of usable values."""
        limit, allowed = self._limit(factor)
        high = valid & (amounts > limit)
        wrong = high | (valid & (amounts < (-limit if signed else 0)))
        if not wrong.any():
            return valid
        name, count, nonzero = UNIT_NAMES[unit], int(high.sum()), np.count_nonzero(amounts)
        if self._policy.highest_w is None and unit[0] == "k" and count >= max(3, nonzero / 20):
            first = int(high.argmax())
            kw = float(int(amounts[first]) * factor) * 3.6 / self._interval_s
            value = kw * self._interval_s / SECONDS_PER_HOUR if unit == "kwh" else kw
            remedy = verbatim(
                f"{self._names.advise('unit', unit[1:])}, or {self._names.spell('highest_w')} "
                "if the meter is that large"
            ).in_browser(
                Message(
                    "choose the unit under “Reading options”, or enter the highest possible power "
                    "there"
                )
            )
            message = Message(
                "{value} {unit} is {power} kW on average, and {high} of {total} values are above "
                "{limit} kW; they look like {smaller}: {remedy}",
                value=Plain(value),
                unit=name,
                power=Plain(kw),
                high=Plain(count),
                total=Plain(int(nonzero)),
                limit=Plain(HIGHEST_W // 1000),
                smaller=name[1:],
                remedy=remedy,
            )
            self._report(channel, int(rows[first]), message)
            return valid & ~wrong
        remedy = verbatim(f"correct the value or {self._names.spell('unit')}").in_browser(
            Message("correct the value, or choose its unit under “Reading options”")
        )
        for row in self._list_rejected_rows(rows[wrong]):
            text = self._text(channel, row)
            amount = f"{text} {name}"
            if channel.negate and not signed and not text.startswith("-"):
                message = Message(
                    "{amount} is positive, but the profile expects negative values in this column",
                    amount=amount,
                )
            elif not channel.negate and not signed and text.startswith("-"):
                message = Message(
                    "{amount} is negative; load and generation are gross and never below 0; "
                    "correct the value, or name the two halves of a column with a sign: "
                    "COLUMN/import and COLUMN/export",
                    amount=amount,
                )
            else:
                message = Message(
                    "{amount} is absurd; allowed: 0 to {limit}; {remedy}",
                    amount=amount,
                    limit=allowed,
                    remedy=remedy,
                )
            self._report(channel, row, self._offer_gap(message))
        return valid & ~wrong

    def _as_register(
        self, rows: IntArray, amounts: NDArray[Any], valid: NDArray[np.bool_], factor: Fraction
    ) -> tuple[int, Message] | None:
        """Detect a cumulative register in a column that should hold the energy of each interval.

        Returns:
            The index of the row to report and the message, with `{time}` for the row's time.
        """
        wh = amounts[valid].astype(np.float64) * float(factor)
        reset = register_in(wh)
        if reset is None or (not reset and may_be_morning(wh, self._interval_s)):
            return None
        counted_wh = float(np.diff(wh).clip(0).sum())
        if counted_wh * SECONDS_PER_HOUR / ((len(wh) - 1) * self._interval_s) < RISING_W:
            return None
        counted_kwh = counted_wh / 1000
        remedy = verbatim(
            f"{self._names.advise('values', 'total')}, which counts {counted_kwh:g} kWh in all"
        ).in_browser(
            Message(
                "choose “Cumulative meter totals” under “Reading options”, which counts {energy} "
                "kWh in all",
                energy=Plain(counted_kwh),
            )
        )
        if reset:
            row = int(rows[valid][reset])
            return row, Message(
                "this is a register that was reset at {time} (meter replaced?): {remedy}",
                time=self._layout.labels[row],
                remedy=remedy,
            )
        last_reading = verbatim(
            "if the reading at the end of the last day is missing, "
            f"{self._names.advise('gaps', 'substitute')} too"
        ).in_browser(Message("the reading at the end of the last day is needed too"))
        fault = Message(
            "never falls, from {first} to {last} kWh: this is a register, not the energy of each "
            "interval",
            first=Plain(wh[0] / 1000),
            last=Plain(wh[-1] / 1000),
        )
        return int(rows[0]), join_messages("; ", fault, remedy, last_reading)

    def _read_register(
        self,
        channel: Channel,
        track: Track,
        readings: NDArray[Any],
        valid: NDArray[np.bool_],
        factor: Fraction,
        flags: NDArray[np.uint8] | None,
    ) -> Intervals:
        """Return a register's increase in each interval."""
        # A fall that rounds to 0 Wh, as from 95.3 to 95.29999999999997 kWh, is none.
        highest = np.maximum.accumulate(np.where(valid, readings, 0))
        readings = np.where(highest - readings <= int(1 / factor / 2), highest, readings)
        usable = self._check_dropouts(channel, track, readings, valid)
        follows = np.diff(track.starts_s, prepend=0) == self._interval_s
        valid = usable & np.roll(usable, 1) & follows
        steps = readings - np.roll(readings, 1)
        limit, _ = self._limit(factor)
        # A replaced register starts at 0, so its whole reading belongs to this interval.
        restarts = valid & (steps < 0) & (readings <= limit)
        steps[restarts] = readings[restarts]
        self.notes += [
            Message(
                "{file}: the register {column} begins anew at {time} (meter replaced?); what the "
                "old one counted after its last reading is missing",
                file=self._problems.file,
                column=channel.column,
                time=self._layout.labels[row],
            )
            for row in track.rows[restarts].tolist()
        ]
        wrong = valid & ((steps < 0) | (steps > limit))
        for row in self._list_rejected_rows(track.rows[wrong]):
            self._report(
                channel,
                row,
                Message(
                    "the register falls or leaps here; was the meter replaced? give the readings "
                    "before and after as separate files"
                ),
            )
        valid &= ~wrong
        starts_s = track.starts_s
        if self._layout.time.label is IntervalLabel.START:
            starts_s = starts_s - self._interval_s  # a register counts up to its timestamp
        if flags is not None:
            flags = np.maximum(flags, np.roll(flags, 1))
        steps = np.where(valid, steps, 0)
        intervals = Intervals(starts_s, track.repeats_s, steps, factor, valid, flags)
        usable &= ~(wrong & np.roll(wrong, -1))  # a spike
        intervals = self._close_gaps(channel, intervals, readings, usable, track)
        if not self._divides_rises or not usable.any():
            return intervals
        first_s, last_s = (starts_s[usable][[0, -1]] + self._interval_s).tolist()
        first_wh, last_wh = ((int(value) * factor,) for value in readings[usable][[0, -1]])
        self.ends[channel] = RegisterEnds(
            first_s, last_s, first_wh, last_wh, self._interval_s, limit * factor
        )
        if self._layout.time.omits_zeros:
            return add_zeros(intervals, ~intervals.valid, self._layout.time.zone, self._interval_s)
        return intervals

    def _close_gaps(
        self,
        channel: Channel,
        intervals: Intervals,
        readings: NDArray[Any],
        usable: NDArray[np.bool_],
        track: Track,
    ) -> Intervals:
        """Give each gap in a register its rise, which a copy of an earlier week would not match."""
        lasts, rises = np.flatnonzero(usable)[1:], np.diff(readings[usable])
        counts = np.diff(track.starts_s[usable]) // self._interval_s
        limit, _ = self._limit(intervals.wh_per_amount)
        closes = (counts > 1) & (rises >= 0) & (rises // counts.clip(1) <= limit)
        closes &= counts * max(self._interval_s, 60) <= GAP_MINUTES_MAX * 60
        has_rise = (rises > 0) & ~intervals.valid[lasts]
        for gaps in filter(np.any, (has_rise & closes, has_rise & ~closes)):
            wh = round(sum(rises[gaps].tolist()) * intervals.wh_per_amount)
            time = self._layout.labels[int(track.rows[lasts[gaps][0]])]
            note = describe_rise(
                self._problems.file,
                channel.column,
                wh,
                time,
                is_plausible=bool(closes[gaps].any()),
                divides=self._divides_rises,
            )
            self.notes.append(note)
        if not (self._divides_rises and closes.any()):
            return intervals
        return divide_rises(
            intervals, lasts[closes], counts[closes], rises[closes], self._interval_s
        )

    def _check_dropouts(
        self, channel: Channel, track: Track, readings: NDArray[Any], valid: NDArray[np.bool_]
    ) -> NDArray[np.bool_]:
        """Report where a register drops and returns; return a mask of its usable readings."""
        dropouts = np.zeros_like(valid)
        dropouts[valid] = find_dropouts(readings[valid])
        remedy = verbatim(
            f"correct the reading, or {self._names.advise('absurd', 'substitute')}"
        ).in_browser(Message("correct the reading, or delete it to leave a gap"))
        for row in self._list_rejected_rows(track.rows[dropouts]):
            message = Message(
                "the register drops to {value} and then returns, which is no energy; {remedy}",
                value=shown(self._text(channel, row)),
                remedy=remedy,
            )
            self._report(channel, row, message)
        return valid & ~dropouts

    def _list_rejected_rows(self, absurd_rows: IntArray) -> list[int]:
        """Return the implausible rows to report; if the data policy skips them, only count them."""
        if self._policy.substitute_absurd:
            self.skipped["absurd"] += len(absurd_rows)
            return []
        return list(absurd_rows.tolist())

    def _text(self, channel: Channel, row: int) -> str:
        return str(self._layout.rows.columns[channel.column][row] or "").strip()

    def _offer_gap(self, fault: Message) -> Message:
        remedy = f"to treat such values as gaps, {self._names.advise('absurd', 'substitute')}"
        return join_messages("; ", fault, remedy).in_browser(fault)

    def _report(self, channel: Channel, row: int, message: Message) -> None:
        self._problems.note(
            int(self._layout.rows.lines[row]), join_messages(": ", channel.name, message)
        )
