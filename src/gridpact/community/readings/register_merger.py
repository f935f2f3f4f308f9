"""Merging of an import's registers with those of earlier imports, in whatever order they come.

Invariant: between a point's earliest and latest reading, all energy is either stored as measured
or part of exactly one sum. The exception is a gap across which the register falls or leaps.
"""

from typing import TYPE_CHECKING

import numpy as np

from gridpact.community.member_types import key_of
from gridpact.community.readings.register_ends import measure_rise, read_ends
from gridpact.community.readings.register_sums import group_by_point, read_sums, replace_sums
from gridpact.community.readings.series import FED_IN, TAKEN, RegisterSum
from gridpact.core.text.translation import Energy, Message
from gridpact.energy.metering.omitted_intervals import GAP_MINUTES_MAX
from gridpact.energy.tables.calendar import day_bounds, local_text

if TYPE_CHECKING:
    from collections.abc import Sequence

    from gridpact.community.office import Office
    from gridpact.community.readings.register_ends import Ends
    from gridpact.community.readings.series import Readings, RegisterReading


class RegisterMerger:
    """The sums and register readings that an import stores, and the sentences on them."""

    def __init__(self, office: Office, readings: Readings) -> None:
        self.ends: list[RegisterReading] = []
        self.notes: list[Message] = []
        self.warnings: list[Message] = []
        self._folder = office.folder
        self._zone = office.settings.zone
        self._readings = readings
        self._sums = read_sums(office.folder)
        self._new: set[RegisterSum] = set()
        for divided, sums in readings.divided:
            self._add_files(divided, sums)

    def list_sums(self) -> list[RegisterSum]:
        """Return the new sums, and the stored ones that overlap the days of the files' points."""
        readings = self._readings
        start_s = int(readings.starts_s[0])
        ((_, end_s),) = day_bounds(readings.days[-1], 1, self._zone)
        rows = np.flatnonzero(~readings.unread.all(axis=1)).tolist()
        keys = {key_of(readings.points[row]) for row in rows}
        # Files of interval values count too, since they may fill a part of a register's gap.
        return [
            item
            for key, sums in self._sums.items()
            for item in sums
            if item in self._new or (key in keys and item.start_s < end_s and start_s < item.end_s)
        ]

    def _add_files(self, divided: Readings, sums: Sequence[RegisterSum]) -> None:
        by_point = group_by_point(sums)
        stored_ends = read_ends(self._folder, self.ends)
        for first, last in divided.register_ends:
            key = key_of(first.point)
            self._check_gaps(divided, (first, last))
            if outer := stored_ends.get(key):
                earliest, latest = outer
                own = self._trim(by_point.get(key, []), divided, (first, last), outer)
                by_point[key] = own + self._bridge(latest, first) + self._bridge(last, earliest)
            self.ends += [first, last]
        for key, own in by_point.items():
            self._sums[key] = replace_sums(self._sums.get(key, []), own)
            self._new.update(own)

    def _check_gaps(self, divided: Readings, ends: Ends) -> None:
        """Warn of each gap within the files that the register's rise could not be divided over."""
        first, last = ends
        unread = divided.unread[divided.points.index(first.point)]
        # Without the start of the first readings and the end of the last, these bound the gaps.
        changes = np.flatnonzero(np.diff(~unread, prepend=False, append=False))[1:-1]
        for start_s, end_s in divided.starts_s[changes].reshape(-1, 2).tolist():
            if first.time_s <= start_s and end_s <= last.time_s:
                self._warn(first.point, start_s, end_s)

    def _bridge(self, before: RegisterReading, after: RegisterReading) -> list[RegisterSum]:
        """Return the sum of the time between two imports, if there is such a time."""
        start_s = before.time_s
        end_s = after.time_s
        known = self._sums.get(key_of(before.point), [])
        # An erasure may have removed an outer reading, and left another holder's sums beyond it.
        is_known = any(item.start_s < end_s and start_s < item.end_s for item in known)
        if is_known or not 0 < end_s - start_s <= GAP_MINUTES_MAX * 60:
            return []
        rise = measure_rise(before, after)
        if rise is None:
            self._warn(before.point, start_s, end_s)
            return []
        if wh := rise.taken_wh + rise.given_wh:
            note = Message(
                "{point}: the registers rose by {energy} between the imported readings of {start} "
                "and {end}; estimates of that time add up to this energy",
                point=rise.point,
                energy=Energy(wh),
                start=local_text(start_s, self._zone),
                end=local_text(end_s, self._zone),
            )
            self.notes.append(note)
        return [rise]

    def _trim(
        self, own: list[RegisterSum], divided: Readings, ends: Ends, outer: Ends
    ) -> list[RegisterSum]:
        """Remove the files' sums where the files begin or end inside a stored one.

        Such files know only a part of that time, so their sums would lose the energy of the rest.

        Args:
            ends: the readings at the ends of the files.
            outer: the earliest and the latest reading of earlier imports.
        """
        first, last = ends
        earliest, latest = outer
        known = self._sums.get(key_of(first.point), [])
        for cut in known:
            if not any(cut.start_s < end.time_s < cut.end_s for end in ends):
                continue
            start_s, end_s = _find_overlapping_span(cut, [*known, *own])
            own = [item for item in own if not start_s <= item.start_s < end_s]
            # A removed sum may reach beyond the earlier imports. That part needs a sum of its own.
            if first.time_s < latest.time_s < end_s <= last.time_s:
                total = _add_energy(divided, first.point, first.time_s, end_s)
                own += self._subtract(total, (first, latest), latest.time_s, end_s)
            if first.time_s <= start_s < earliest.time_s < last.time_s:
                total = _add_energy(divided, first.point, start_s, last.time_s)
                own += self._subtract(total, (earliest, last), start_s, earliest.time_s)
        return own

    def _subtract(
        self, total: RegisterSum, ends: Ends, start_s: int, end_s: int
    ) -> list[RegisterSum]:
        """Return the sum of the time that remains of `total` without that between two readings."""
        if rise := measure_rise(*ends):
            rest_wh = total.taken_wh - rise.taken_wh, total.given_wh - rise.given_wh
            if min(rest_wh) >= 0:
                return [RegisterSum(total.point, start_s, end_s, *rest_wh)]
        self._warn(total.point, start_s, end_s)
        return []

    def _warn(self, point: str, start_s: int, end_s: int) -> None:
        warning = Message(
            "{point}: the register falls or leaps between {start} and {end}, so estimates of that "
            "time cannot follow it. If the meter was replaced, ask the grid operator for the "
            "readings of that time.",
            point=point,
            start=local_text(start_s, self._zone),
            end=local_text(end_s, self._zone),
        )
        self.warnings.append(warning)


def _add_energy(divided: Readings, point: str, start_s: int, end_s: int) -> RegisterSum:
    first, end = np.searchsorted(divided.starts_s, [start_s, end_s]).tolist()
    wh = divided.wh[[TAKEN, FED_IN], divided.points.index(point), first:end].sum(axis=1)
    return RegisterSum(point, start_s, end_s, *wh.tolist())


def _find_overlapping_span(first: RegisterSum, sums: Sequence[RegisterSum]) -> tuple[int, int]:
    """Return the start and end of a sum together with all that overlap it, also through others."""
    start_s = end_s = 0
    for item in sorted(sums, key=lambda item: item.start_s):
        if item.start_s >= end_s:
            if end_s > first.start_s:
                break
            start_s = item.start_s
        end_s = max(end_s, item.end_s)
    return start_s, end_s
