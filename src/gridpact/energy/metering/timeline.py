"""Placement of a file's rows in time: clock changes, order, gaps and repeated timestamps."""

import re
from collections import Counter
from dataclasses import dataclass
from datetime import UTC, datetime
from functools import partial
from typing import TYPE_CHECKING

import numpy as np
import polars as pl

from gridpact.core.errors import InputError, Problem, shown
from gridpact.core.model import IntervalLabel, Repeats
from gridpact.core.text.translation import Message, Plain, join_messages, verbatim
from gridpact.core.units import SECONDS_PER_HOUR
from gridpact.energy.metering.clock_changes import (
    list_guessed_pairs,
    place_fixed_days,
    resolve_marks,
)
from gridpact.energy.metering.detection.vocabulary import NO_VALUE
from gridpact.energy.tables.calendar import local_text
from gridpact.energy.tables.row_order import (
    describe_mixed_dates,
    find_mixed_dates,
    rewrite_closing_midnights,
)
from gridpact.energy.tables.timestamps import NOT_A_TIME, Clock, require_month_first

if TYPE_CHECKING:
    from numpy.typing import NDArray

    from gridpact.core.model import DataPolicy
    from gridpact.core.quantize import IntArray
    from gridpact.energy.metering.layout import Layout, RowGroup
    from gridpact.energy.metering.rows import TextColumn
    from gridpact.energy.tables.problems import ProblemLog

NEW_INTERVAL_ROWS = 8
"""Number of consecutive equal steps that indicate a change of interval length rather than gaps."""
_DROP_HINT = (
    '; for local times with 24 hours every day, write time.fixed_day = "drop" in its profile'
)


@dataclass(frozen=True, slots=True, eq=False)
class Track:
    """The N usable rows of a row group, in chronological order."""

    rows: IntArray
    starts_s: IntArray
    """Shape (N,): start of each row's interval, in Unix seconds."""
    repeats_s: IntArray | None = None
    """Shape (N,), for files whose days always have 24 hours: the start of the second interval of a
    row in the hour that the clocks repeat, and -1 for other rows."""
    skipped: IntArray | None = None
    """Rows in the hour that the clocks skip, for files whose days always have 24 hours."""


def has_month_first(labels: TextColumn, stated: bool | None, problems: ProblemLog) -> bool:
    """Return whether the file's dates have the month first.

    Raises:
        InputError: the order is not stated, and the dates allow both.
    """
    if stated is not None:
        return stated
    remedy = verbatim(problems.names.advise("dates", "day_first", "month_first")).in_browser(
        Message("choose the order of dates under “Reading options”")
    )
    # The first row comes first, so that the message shows it as its example.
    texts = [labels[0], *labels.texts] if len(labels.codes) else []
    return require_month_first(texts, problems.file, remedy)


class Timeline:
    """The intervals of a file's rows. Faulty rows are recorded in `problems`.

    Args:
        slot_s: the slot length, which is assumed as the interval if no two rows show one.
    """

    def __init__(
        self, layout: Layout, policy: DataPolicy, slot_s: int, problems: ProblemLog
    ) -> None:
        self.layout, self.policy, self.problems = layout, policy, problems
        self.gaps = 0
        """Number of missing intervals that the policy tolerates."""
        self.strays = 0
        """Number of empty rows between the intervals, which were skipped."""
        self.repeats = 0
        """Number of rows that were dropped for another row with the same time."""
        self.guessed_hours: set[str] = set()
        """Local start of each repeated hour whose two passes may have been swapped."""
        rules, labels = layout.time, layout.labels
        self.drop_hint = _DROP_HINT if rules.any_order else ""
        """A remedy for rows in the skipped hour, which only a format profile can state."""
        create_clock = partial(
            Clock,
            label=rules.label,
            reach_s=max(3600, slot_s),
            month_first=has_month_first(labels, rules.month_first, problems),
        )
        self._clock = create_clock(UTC if rules.fixed_day else rules.zone)
        texts = pl.Series(labels.texts, dtype=pl.String)
        self._times = self._clock.times(texts)
        if rules.label is IntervalLabel.END:
            codes = labels.codes.astype(np.int64)
            ends = rewrite_closing_midnights(texts, self._clock.guesses(self._times), codes)
            if ends is not texts:
                self._times = self._clock.times(ends)
        groups = dict.fromkeys(channel.group for channel in layout.channels)
        if rules.any_order:  # Sorting would hide the jumps between swapped dates.
            self._check_date_order()
        self._rows = {group: self._oldest_first(group.rows) for group in groups}
        self.interval_s = (
            rules.interval_s
            or self._find_interval_s(self._times)
            # No time is resolved yet if the file has only the day on which the clocks change.
            or self._find_interval_s(create_clock(UTC).times(texts))
            or slot_s
        )

    def place_rows(self) -> dict[RowGroup, Track]:
        """Return each row group's usable rows in chronological order, with their start times."""
        return {group: self._place(rows) for group, rows in self._rows.items()}

    def _check_date_order(self) -> None:
        labels, rules = self.layout.labels, self.layout.time
        times_s = self._clock.guesses(self._times)[labels.codes]
        if (row := find_mixed_dates(times_s, UTC if rules.fixed_day else rules.zone)) is not None:
            message = describe_mixed_dates(labels[row], labels[row + 1])
            raise InputError([Problem(self.problems.file, message)])

    def _times_of(self, rows: IntArray) -> IntArray:
        return self._times[self.layout.labels.codes[rows]]

    def _oldest_first(self, rows: IntArray) -> IntArray:
        times = self._clock.guesses(self._times_of(rows))
        steps = np.diff(times)[(times[1:] >= 0) & (times[:-1] >= 0)]
        return rows[::-1] if (steps < 0).sum() > (steps > 0).sum() else rows

    def _count_unread(self, rows: IntArray) -> IntArray:
        """Return the number of unreadable lines between each row and the next."""
        lines, unread = self.layout.rows.lines, self.layout.rows.unread
        if not unread:
            return np.zeros(max(len(rows) - 1, 0), dtype=np.int64)
        return np.abs(np.diff(np.searchsorted(unread, lines[rows])))

    def _find_interval_s(self, label_times: IntArray) -> int | None:
        """Return the most common step between the rows of a group, the shorter one on a tie."""
        counts: Counter[int] = Counter()
        for rows in self._rows.values():
            times = label_times[self.layout.labels.codes[rows]]
            if self.layout.time.any_order and (np.diff(times[times >= 0]) < 0).any():
                times = np.sort(times)
            steps = np.diff(times)
            usable = (steps > 0) & (times[:-1] >= 0) & (self._count_unread(rows) == 0)
            lengths, numbers = np.unique(steps[usable], return_counts=True)
            counts.update(dict(zip(lengths.tolist(), numbers.tolist(), strict=True)))
        return max(sorted(counts), key=counts.__getitem__, default=None)

    def _place(self, rows: IntArray) -> Track:
        rules, times = self.layout.time, self._times_of(rows)
        valid = times >= 0
        if not valid.all():
            rows, times = self._resolve(rows, times)
            valid = times >= 0
        # A row that has been reported must not be reported again as a gap.
        positions = np.arange(len(rows))
        positions[1:] += np.cumsum(self._count_unread(rows))
        if not valid.all():
            rows, times, positions = rows[valid], times[valid], positions[valid]
        if rules.any_order and (np.diff(times) < 0).any():
            order = np.argsort(times, kind="stable")
            rows, times = rows[order], times[order]
        if rules.irregular:
            kept = self._check_repeats(rows, times)
            rows, times = rows[kept], times[kept]
        elif (np.diff(times) != self.interval_s).any():
            kept = ~self._find_empty_strays(rows, times)
            rows, times, positions = rows[kept], times[kept], (positions - np.cumsum(~kept))[kept]
            kept = self._check_steps(rows, times, np.diff(positions) * self.interval_s)
            rows, times = rows[kept], times[kept]
        starts_s = times - self.interval_s if rules.label is IntervalLabel.END else times
        if not rules.fixed_day:
            return Track(rows, starts_s)
        starts_s, repeats_s = place_fixed_days(starts_s, self.interval_s, rules)
        exists = starts_s >= 0
        is_skipped = ~exists
        if rules.label is IntervalLabel.END and self.interval_s < SECONDS_PER_HOUR:
            # 02:00 and 03:00 are the same end, so some senders write that interval at both.
            for index in np.flatnonzero(is_skipped & (times % SECONDS_PER_HOUR == 0)).tolist():
                pair = rows[np.isin(times, [times[index] - SECONDS_PER_HOUR, times[index]])]
                is_skipped[index] = len(pair) < 2 or self._values_differ(pair)
        return Track(rows[exists], starts_s[exists], repeats_s[exists], rows[is_skipped])

    def _find_empty_strays(self, rows: IntArray, times: IntArray) -> NDArray[np.bool_]:
        """Return a mask of the rows that lie between the intervals and have no value."""
        offsets_s, counts = np.unique(times % self.interval_s, return_counts=True)
        strays: NDArray[np.bool_] = times % self.interval_s != offsets_s[counts.argmax()]
        for name in {channel.column for channel in self.layout.channels} if strays.any() else ():
            cells = self.layout.rows.columns[name].gather(rows[strays])
            strays[np.flatnonzero(strays)] = [(c or "").strip().lower() in NO_VALUE for c in cells]
        self.strays += int(strays.sum())
        return strays

    def _resolve(self, rows: IntArray, times: IntArray) -> tuple[IntArray, IntArray]:
        """Resolve the timestamps near clock changes, and report those that denote no instant."""
        for row in rows[times == NOT_A_TIME].tolist():
            self._report(
                row,
                Message(
                    "{text} is not a time; write 2016-06-09 14:15, optionally with seconds and "
                    "with Z or an offset such as +01:00",
                    text=shown(self.layout.labels[row]),
                ),
            )
        order, times, nonexistent = resolve_marks(times, self._clock, self.interval_s)
        rows = rows[order]
        if nonexistent and (is_padding := self._find_padding(rows, times, nonexistent)).any():
            rows = rows[~is_padding]
            order, times, nonexistent = resolve_marks(
                self._times_of(rows), self._clock, self.interval_s
            )
            rows = rows[order]
        for pair in list_guessed_pairs(self._times_of(rows), times):
            self._note_guess(rows[pair], int(times[pair].min()))
        for row in rows[nonexistent].tolist():
            remedy = verbatim(
                f"write times with an offset, or {self.problems.names.advise('time_zone')} "
                f"the fixed offset that the file uses{self.drop_hint}"
            ).in_browser(
                Message("choose the file's fixed offset as the time zone under “Reading options”")
            )
            message = Message(
                "{time} does not exist in the time zone {zone}: clocks jump over it; {remedy}",
                time=self.layout.labels[row],
                zone=str(self.layout.time.zone),
                remedy=remedy,
            )
            self._report(row, message)
        return rows, times

    def _find_padding(
        self, rows: IntArray, times: IntArray, nonexistent: list[int]
    ) -> NDArray[np.bool_]:
        """Return a mask of the rows without energy that fill the hour which the clocks skip.

        They are padding only if the repeated hour occurs twice, which proves local time.
        """
        labels = self._times_of(rows)
        is_mark = (labels < 0) & (times >= 0)
        is_padding = np.zeros(len(rows), dtype=np.bool_)
        if len(np.unique(labels[is_mark])) == len(np.unique(times[is_mark])):
            return is_padding
        columns = {channel.column for channel in self.layout.channels}
        cells = [self.layout.rows.columns[name] for name in columns]

        def is_empty(index: int) -> bool:
            return not any(re.search("[1-9]", column[int(rows[index])] or "") for column in cells)

        is_padding[list(filter(is_empty, nonexistent))] = True
        if self.layout.time.label is IntervalLabel.END:
            # If 02:00 ends the last interval before the change, the padding runs up to 03:00.
            for index in (index for index in nonexistent if not is_padding[index]):
                end = next((i for i in range(index + 1, len(rows)) if i not in nonexistent), index)
                is_padding[end] = is_empty(end)
        return is_padding

    def _values_differ(self, rows: IntArray) -> bool:
        columns = dict.fromkeys(channel.column for channel in self.layout.channels)
        return any(self.layout.rows.columns[name].gather(rows).n_unique() > 1 for name in columns)

    def _note_guess(self, rows: IntArray, time_s: int) -> None:
        """Record the repeated hour at `time_s`, unless its two rows have the same values."""
        if self._values_differ(rows):
            start_s = time_s - self.interval_s * (self.layout.time.label is IntervalLabel.END)
            start = datetime.fromtimestamp(start_s, self.layout.time.zone)
            self.guessed_hours.add(f"{start:%Y-%m-%d %H}:00")

    def _check_steps(
        self, rows: IntArray, times: IntArray, allowed_s: IntArray
    ) -> NDArray[np.bool_]:
        """Check the time steps between rows for gaps and repeats; return a mask of the usable rows.

        Args:
            allowed_s: shape (N - 1,), the longest step to each later row that is not a gap.
        """
        steps = times[1:] - np.maximum.accumulate(times)[:-1]
        regular = (steps > 0) & (steps % self.interval_s == 0)
        unreported = ~self._report_other_intervals(rows[1:], steps)
        gaps = regular & (steps > allowed_s) & unreported
        faulty = ~regular & unreported
        if self.policy.substitute_gaps:
            self.gaps += int((steps - allowed_s)[gaps].sum()) // self.interval_s
        else:
            faulty |= gaps
        kept = np.insert(steps > 0, 0, values=True)
        latest = np.maximum.accumulate(np.where(kept, np.arange(len(rows)), 0))
        replacements: dict[int, int] = {}
        for index in (np.flatnonzero(faulty) + 1).tolist():
            previous, step_s = int(latest[index - 1]), int(steps[index - 1])
            if step_s == 0 and self.policy.repeats is not Repeats.REFUSE:
                self.repeats += 1
                if self.policy.repeats is Repeats.LAST:
                    kept[replacements.get(previous, previous)], kept[index] = False, True
                    replacements[previous] = index
                continue
            row, time_s = int(rows[index]), int(times[index])
            if gaps[index - 1]:
                fault = self._describe_gap(row, time_s, step_s - int(allowed_s[index - 1]))
            else:
                fault = self._describe_step(row, int(rows[previous]), time_s, step_s)
            self._report(row, fault)
        return kept

    def _check_repeats(self, rows: IntArray, times: IntArray) -> NDArray[np.bool_]:
        """Report repeated times among irregular rows; return a mask of the usable rows."""
        repeats = np.flatnonzero(np.diff(times) == 0) + 1
        if self.policy.repeats is Repeats.REFUSE:
            for index in repeats.tolist():
                row, previous = int(rows[index]), int(rows[index - 1])
                self._report(row, self._describe_step(row, previous, int(times[index]), 0))
        self.repeats += len(repeats)
        kept = np.ones(len(rows), dtype=np.bool_)
        kept[repeats - 1 if self.policy.repeats is Repeats.LAST else repeats] = False
        return kept

    def _report_other_intervals(self, rows: IntArray, steps: IntArray) -> NDArray[np.bool_]:
        """Report each run of rows with another interval length, and return a mask of its rows."""
        run = np.cumsum(np.diff(steps, prepend=0) != 0)
        other: NDArray[np.bool_] = (
            (np.bincount(run)[run] >= NEW_INTERVAL_ROWS) & (steps != self.interval_s) & (steps > 0)
        )
        for index in np.flatnonzero(other & np.insert(~other[:-1], 0, values=True)).tolist():
            self._report(
                int(rows[index]),
                Message(
                    "from here on rows are {seconds} s apart, elsewhere {usual} s; allowed: one "
                    "interval per file; save the two parts as separate files, and give both",
                    seconds=Plain(int(steps[index])),
                    usual=Plain(self.interval_s),
                ),
            )
        return other

    def _describe_step(self, row: int, previous: int, time_s: int, step_s: int) -> Message:
        time, earlier = self.layout.labels[row], self.layout.labels[previous]
        place = self.problems.name_row(int(self.layout.rows.lines[previous]))
        if step_s == 0:
            remedy = verbatim(
                "remove one of them, or "
                + self.problems.names.advise("duplicates", "first", "last")
            ).in_browser(Message("remove one of them, or choose one under “Reading options”"))
            return Message(
                "{time} is the time of {row} again; {remedy}", time=time, row=place, remedy=remedy
            )
        if step_s < 0:
            return Message(
                "{time} is before {row} ({earlier}); times must increase: sort the rows, and "
                "write offsets if clocks were set back",
                time=time,
                row=place,
                earlier=earlier,
            )
        remedy = Message("correct the time, or resample irregular readings to fixed intervals")
        if self._offset_s(time_s - step_s) != self._offset_s(time_s):
            remedy = Message("clocks change in between: give the file in shorter intervals")
        return Message(
            "{time} is {seconds} s after {row} ({earlier}); allowed: steps of {step} s; {remedy}",
            time=time,
            seconds=Plain(step_s),
            row=place,
            earlier=earlier,
            step=Plain(self.interval_s),
            remedy=remedy,
        )

    def _describe_gap(self, row: int, time_s: int, length_s: int) -> Message:
        rules = self.layout.time
        start_s = time_s - length_s - self.interval_s * (rules.label is IntervalLabel.END)
        hint: str | Message = ""
        if not rules.fixed_day and self._offset_s(start_s - 1) > self._offset_s(start_s + length_s):
            hint = verbatim(
                "clocks are set back here: if the file does not follow them, "
                f"{self.problems.names.advise('time_zone')} its fixed offset"
            ).in_browser(
                Message(
                    "clocks are set back here: if the file does not follow them, choose its fixed "
                    "offset as the time zone under “Reading options”"
                )
            )
        start = local_text(start_s, UTC if rules.fixed_day else rules.zone)
        fault = Message(
            "{number} intervals are missing before {time}, from {start} on",
            number=Plain(length_s // self.interval_s),
            time=self.layout.labels[row],
            start=start,
        )
        remedy = verbatim(
            f"add them, or {self.problems.names.advise('gaps', 'substitute')}"
        ).in_browser(Message("add them"))
        return join_messages("; ", fault, hint, remedy)

    def _report(self, row: int, message: Message) -> None:
        self.problems.note(int(self.layout.rows.lines[row]), message)

    def _offset_s(self, instant_s: int) -> float:
        offset = datetime.fromtimestamp(instant_s, self.layout.time.zone).utcoffset()
        return offset.total_seconds() if offset else 0.0
