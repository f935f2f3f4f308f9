"""Conversion of one file's layout to energy per series and slot."""

from collections import defaultdict
from dataclasses import replace
from typing import TYPE_CHECKING

import numpy as np

from gridpact.core.errors import InputError, Problem
from gridpact.core.model import IntervalLabel
from gridpact.core.model.profiles import SettingNames
from gridpact.core.text.translation import Message, Plain, join_messages
from gridpact.core.units import QUANTITY_MAX, SECONDS_PER_DAY
from gridpact.energy.metering.channels import ALWAYS, ChannelReader
from gridpact.energy.metering.double_counts import counts_twice, describe_double_count
from gridpact.energy.metering.import_warnings import list_file_warnings
from gridpact.energy.metering.omitted_intervals import list_midnights
from gridpact.energy.metering.register_ends import add_ends
from gridpact.energy.metering.slots import (
    SlotEnergy,
    add_terms,
    choose_bins,
    split_into_slots,
    sum_intervals,
)
from gridpact.energy.metering.timeline import Timeline
from gridpact.energy.tables.calendar import local_text

if TYPE_CHECKING:
    from collections.abc import Mapping

    from gridpact.core.model import DataPolicy
    from gridpact.core.quantize import IntArray
    from gridpact.energy.metering.layout import Channel, Layout
    from gridpact.energy.tables.problems import ProblemLog

INTERVAL_MIN_S = 1
INTERVAL_MAX_S = 3600


class MeterFile:
    """A meter file with each row assigned to a time interval; errors are recorded in `problems`.

    Args:
        slot_s: the slot length, or None if the slots will be chosen to suit the file.

    Raises:
        InputError: the order of day and month is ambiguous, or the interval does not suit the
            slots.
    """

    def __init__(
        self,
        layout: Layout,
        policy: DataPolicy,
        slot_s: int | None,
        problems: ProblemLog,
        *,
        divides_rises: bool = False,
    ) -> None:
        self._divides_rises = divides_rises
        self.layout, self.problems = layout, problems
        self._timeline = Timeline(layout, policy, slot_s or 900, problems)
        self.interval_s = self._timeline.interval_s
        if fault := _check_interval(
            self.interval_s, slot_s, problems.names, split=policy.split_evenly
        ):
            raise InputError([*problems.problems(), Problem(problems.file, fault)])
        self.tracks = self._timeline.place_rows()
        starts = [track.starts_s for track in self.tracks.values() if len(track.rows)]
        self.is_empty = not starts
        self.only_registers = all(channel.total for channel in layout.channels)
        self.start_s = min((int(starts_s[0]) for starts_s in starts), default=0)
        """Start of the first interval, in Unix seconds."""
        self.end_s = max((int(starts_s[-1]) + self.interval_s for starts_s in starts), default=0)
        if layout.time.irregular:  # The intervals begin on the clock, and not with the first row.
            self.start_s -= self.start_s % self.interval_s
        if self.only_registers and layout.time.label is IntervalLabel.END:
            self.start_s += self.interval_s  # the first reading only starts an interval
        if layout.time.omits_zeros and starts:
            midnights_s = list_midnights(self.start_s, self.end_s - 1, layout.time.zone)
            self.start_s -= (
                (self.start_s - int(midnights_s[0])) // self.interval_s * self.interval_s
            )
            self.end_s = max(self.end_s, int(midnights_s[-1]))
        self.notes: list[str | Message] = []
        """Sentences on what was inferred or skipped, once the file has been summed."""
        self.warnings: list[Message] = []
        """Warnings about energy that seems to count twice, once the file has been summed."""

    def sum_slots(
        self, edges_s: IntArray, periods: Mapping[str, tuple[int, int]] | None = None
    ) -> dict[str, SlotEnergy]:
        """Return the energy of each series in those slots that the file overlaps.

        Args:
            edges_s: the start of each slot and the end of the last, in Unix seconds.
            periods: for each series, the time outside which its cells may be empty.

        Raises:
            InputError: the decimal mark or the unit cannot be inferred.
        """
        layout = self.layout
        reader = ChannelReader(self._timeline, self.tracks, divides_rises=self._divides_rises)
        first, last = np.searchsorted(edges_s, [self.start_s + 1, self.end_s]).tolist()
        first = min(max(first - 1, 0), len(edges_s) - 2)
        edges_s = edges_s[first : max(last, first + 1) + 1]
        bins_s = choose_bins(edges_s, self.interval_s, self.start_s)
        lengths_s = np.diff(bins_s)
        uses: dict[Channel, dict[int, tuple[int, int]]] = defaultdict(dict)
        for name, terms in layout.series.items():
            for term in terms:
                uses[term.channel][term.sign] = periods[name] if periods else ALWAYS
        position = {name: index for index, name in enumerate(layout.rows.columns)}
        sums: dict[tuple[Channel, int], SlotEnergy] = {}
        for channel in sorted(uses, key=lambda channel: position[channel.column]):
            since, until = zip(*uses[channel].values(), strict=True)
            signed = any(uses[channel])
            intervals = reader.read(channel, (min(since), max(until)), signed=signed)
            for sign in uses[channel]:
                wh, covered_s, flags = sum_intervals(intervals, sign, bins_s, self.interval_s)
                if np.array_equal(covered_s, lengths_s):
                    covered_s = lengths_s  # complete series share one array, to save memory
                sums[channel, sign] = SlotEnergy(str(channel.name), wh, covered_s, flags)
        series = {}
        for name, terms in layout.series.items():
            parts = [sums[term.channel, term.sign] for term in terms]
            label = " + ".join(dict.fromkeys(part.name for part in parts))
            if counts_twice(terms, [part.wh for part in parts]):
                self.warnings.append(describe_double_count(label))
            energy = add_terms(label, parts, may_alternate=layout.tariffs_alternate)
            if bins_s is not edges_s:
                energy = split_into_slots(energy, bins_s, edges_s)
            self._check_sums(energy, edges_s)
            # Another file's readings supersede the provisional values in a register's gap.
            has_codes = any(
                term.channel.quality or (term.channel.total and self._divides_rises)
                for term in terms
            )
            ends = add_ends(
                [reader.ends.get(term.channel) if not term.sign else None for term in terms]
            )
            series[name] = replace(energy, first=first, has_codes=has_codes, ends=ends)
        # Tariff registers leave gaps for each other, so only whole series show what is missing.
        counts_gaps = not layout.tariffs_alternate
        self.notes = [
            *reader.notes,
            *(
                Message(
                    "{file}: the hour from {time} occurs twice, and the rows are not sorted by "
                    "time, so the readings of its two passes may be swapped. The day's total is "
                    "right. To be sure of each interval, export the rows in time order or with "
                    "UTC offsets",
                    file=self.problems.file,
                    time=hour,
                )
                for hour in sorted(self._timeline.guessed_hours)
            ),
            *list_file_warnings(
                self.problems.file,
                missing=self._timeline.gaps * counts_gaps,
                empty=reader.skipped["empty"] * counts_gaps,
                absurd=reader.skipped["absurd"],
                repeated=self._timeline.repeats,
                repeats=self._timeline.policy.repeats,
            ),
        ]
        if self._timeline.strays:
            note = Message(
                "{count} empty row between the intervals was skipped",
                "{count} empty rows between the intervals were skipped",
                count=self._timeline.strays,
            )
            self.notes.append(join_messages(": ", self.problems.file, note))
        return series

    def _check_sums(self, energy: SlotEnergy, edges_s: IntArray) -> None:
        for slot in np.flatnonzero(energy.wh > QUANTITY_MAX).tolist():
            start = local_text(int(edges_s[slot]), self.layout.time.zone)
            self.problems.note_file(
                f"{energy.name}: {int(energy.wh[slot])} Wh from {start} on are absurd; "
                f"allowed: 0 to {QUANTITY_MAX} Wh in one slot; correct the values or "
                + self.problems.names.spell("unit")
            )


def _check_interval(
    interval_s: int, slot_s: int | None, names: SettingNames, *, split: bool
) -> str | Message:
    """Return why intervals of this length cannot be converted to slots, or "" if they can."""
    if slot_s is None:
        if INTERVAL_MIN_S <= interval_s <= SECONDS_PER_DAY:
            return ""
        return Message(
            "its rows are {seconds} s apart; export intervals of a minute to a day",
            seconds=Plain(interval_s),
        )
    fault = f"its rows are {interval_s} s apart, but slot_length_s is {slot_s}; allowed: "
    if interval_s == slot_s:
        return ""
    if not INTERVAL_MIN_S <= interval_s <= INTERVAL_MAX_S:
        return (
            f"{fault}the same, or {INTERVAL_MIN_S} to {INTERVAL_MAX_S} s; set slot_length_s = "
            f"{interval_s}, or give the file in another interval"
        )
    if slot_s % interval_s == 0 or split:
        return ""
    shorter = "shorter" if interval_s > slot_s else "a length that divides it"
    return (
        f"{fault}the same or {shorter}; set slot_length_s = {interval_s}, give the file in "
        f"intervals of {slot_s} s, or {names.advise('split', 'even')} to divide them evenly"
    )
