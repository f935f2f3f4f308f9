"""Merging of a series whose readings are spread over several files."""

from dataclasses import dataclass, replace
from typing import TYPE_CHECKING

import numpy as np

from gridpact.core.errors import InputError, Problem
from gridpact.core.model import Repeats
from gridpact.core.model.profiles import SettingNames
from gridpact.core.text.translation import Message, Plain, join_messages, verbatim
from gridpact.energy.metering.detection.grouping import Curve, group_files
from gridpact.energy.metering.register_ends import join_registers, matches_rises, merge_ends
from gridpact.energy.metering.slots import SlotEnergy
from gridpact.energy.metering.terms import ROLE_NAMES
from gridpact.energy.metering.types import Flag, MeterSeries
from gridpact.energy.tables.calendar import local_text

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence
    from datetime import tzinfo
    from pathlib import Path

    from gridpact.core.quantize import IntArray
    from gridpact.energy.metering.profile import Role
    from gridpact.energy.metering.profile_layout import SeriesInfo


def merge_parts(
    parts: Sequence[SlotEnergy], lengths_s: IntArray, repeats: Repeats
) -> tuple[SlotEnergy, dict[int, list[int]]]:
    """Merge the pieces of one series from several files; readings that overlap count once.

    Of two readings with quality codes, a final one supersedes a provisional one.

    Args:
        lengths_s: the length of each slot.
        repeats: `LAST` lets a later part replace different values; otherwise the first one stays.

    Returns:
        The series, and for the index of each part the slots in which it contradicts earlier ones.
    """
    if len(parts) == 1 and len(parts[0].wh) == len(lengths_s):
        return parts[0], {}
    all_wh, all_covered_s = np.zeros_like(lengths_s), np.zeros_like(lengths_s)
    all_flags = np.zeros(len(lengths_s), dtype=np.uint8)
    has_codes = np.zeros(len(lengths_s), dtype=np.bool_)
    conflicts = {}
    for index, part in enumerate(parts):
        wh, covered_s, flags = all_wh[part.slots], all_covered_s[part.slots], all_flags[part.slots]
        both = (covered_s > 0) & (part.covered_s > 0)
        replaces = (part.covered_s > 0) & ~both
        if both.any():
            # Two files may each hold some minutes of the slot in which one ends and one begins.
            adds = both & (covered_s + part.covered_s <= lengths_s[part.slots])
            same = both & (wh == part.wh) & (covered_s == part.covered_s)
            differs = both & ~same & ~adds
            adds &= ~same
            if part.has_codes:
                is_final, was_final = part.flags != Flag.PROVISIONAL, flags != Flag.PROVISIONAL
                superseded = both & ~adds & has_codes[part.slots] & (is_final != was_final)
                replaces |= superseded & is_final
                same, differs = same & ~superseded, differs & ~superseded
            if differs.any():
                conflicts[index] = (np.flatnonzero(differs) + part.first).tolist()
            if repeats is Repeats.LAST:
                replaces |= differs
            wh[adds] += part.wh[adds]
            covered_s[adds] += part.covered_s[adds]
            np.maximum(flags, part.flags, out=flags, where=adds | same)
            has_codes[part.slots] |= same & part.has_codes
        has_codes[part.slots][replaces] = part.has_codes
        np.copyto(wh, part.wh, where=replaces)
        np.copyto(covered_s, part.covered_s, where=replaces)
        np.copyto(flags, part.flags, where=replaces)
    if np.array_equal(all_covered_s, lengths_s):
        all_covered_s = lengths_s
    coded = any(part.has_codes for part in parts)
    return SlotEnergy(parts[0].name, all_wh, all_covered_s, all_flags, 0, coded), conflicts


@dataclass(frozen=True, slots=True)
class Part:
    """The energy that one table holds of one series."""

    path: Path
    file: str
    """Name of the table in messages."""
    info: SeriesInfo
    energy: SlotEnergy

    @property
    def source(self) -> Path:
        """The file's path, extended by the sheet's title if the table does not name its meter."""
        if self.info.meter:
            return self.path
        sheet = self.file.removeprefix(self.path.name)
        return self.path.with_name(f"{self.path.stem}{sheet.replace('/', ' ')}{self.path.suffix}")


class SeriesMerger:
    """Merger of the parts that have the same meter and role.

    Args:
        edges_s: the start of each slot and the end of the last, in Unix seconds.
    """

    def __init__(
        self, edges_s: IntArray, repeats: Repeats, zone: tzinfo, names: SettingNames
    ) -> None:
        self._names = names
        self._edges_s, self._lengths_s = edges_s, np.diff(edges_s)
        self._repeats, self._zone = repeats, zone
        self._problems: list[Problem] = []
        self.notes: list[Message] = []

    def merge(self, parts: list[Part]) -> list[MeterSeries]:
        """Return one series per meter and role. `parts` is emptied to release its memory.

        Raises:
            InputError: files contradict each other, and the policy does not say which counts.
        """
        by_series: dict[tuple[str, Role], dict[Path, list[Part]]] = {}
        curves: dict[Path, list[Curve]] = {}
        for part in parts:
            curves.setdefault(part.source, []).append(self._make_curve(part))
        meters, self.notes = group_files(curves)
        del curves
        for part in (part for part in parts if part.source in meters):
            key = meters[part.source][part.info.meter], part.info.role
            by_series.setdefault(key, {}).setdefault(part.path, []).append(part)
        parts.clear()
        series = [self._build_series(key[0], by_series.pop(key)) for key in list(by_series)]
        if self._problems:
            raise InputError(self._problems)
        return series

    def _make_curve(self, part: Part) -> Curve:
        slots = part.energy.slots
        is_covered = part.energy.covered_s == self._lengths_s[slots]
        kept = slice(None) if is_covered.all() else is_covered  # a slice avoids a copy
        starts_s = self._edges_s[slots][kept]
        return Curve(part.info.meter, part.info.role, starts_s, part.energy.wh[kept])

    def _build_series(self, meter: str, by_file: Mapping[Path, Sequence[Part]]) -> MeterSeries:
        # The sheets of a workbook come first, because one may have the codes of another's values.
        parts = [
            sheets[0] if len(sheets) == 1 else replace(sheets[0], energy=self._merge(meter, sheets))
            for sheets in by_file.values()
        ]
        energy = self._merge(meter, parts)
        files = parts[0].file + (f" and {len(parts) - 1} more" if len(parts) > 1 else "")
        tables = [sheet.energy for sheets in by_file.values() for sheet in sheets]
        energy, notes = join_registers(energy, tables, self._edges_s, files, self._zone)
        self.notes += notes
        missing = energy.covered_s < self._lengths_s
        energy.wh[missing], energy.flags[missing] = 0, Flag.MISSING
        return MeterSeries(
            meter,
            parts[0].info.role,
            any(part.info.role_is_stated for part in parts),
            f"{files}, {energy.name}",
            tuple(dict.fromkeys(label for part in parts for label in part.info.labels)),
            energy.wh,
            energy.flags,
            merge_ends([table.ends for table in tables]),
            matches_rises(energy, tables),
            frozenset(time_s for table in tables for time_s in self._find_span_s(table)),
        )

    def _find_span_s(self, energy: SlotEnergy) -> list[int]:
        """Return the start of a table's first reading and the end of its last, if it has any."""
        covered = np.flatnonzero(energy.covered_s) + energy.first
        return self._edges_s[[covered[0], covered[-1] + 1]].tolist() if len(covered) else []

    def _merge(self, meter: str, parts: Sequence[Part]) -> SlotEnergy:
        energy, conflicts = merge_parts([p.energy for p in parts], self._lengths_s, self._repeats)
        for index, slots in conflicts.items():
            part = parts[index]
            other = next(p for p in parts if p.energy.first <= slots[0] < p.energy.slots.stop)
            fault = Message(
                "the {role} of {meter} differs from {file} in {number} slots, first at {time}",
                role=ROLE_NAMES[part.info.role],
                meter=meter,
                file=other.file,
                number=Plain(len(slots)),
                time=local_text(int(self._edges_s[slots[0]]), self._zone),
            )
            if part.path == other.path and part.file != other.file and not part.info.meter:
                # The sheets may belong to different meters, so none of them may be dropped.
                remedy = Message("if the sheets are different meters, save each as a separate file")
                self._problems.append(Problem(part.file, join_messages("; ", fault, remedy)))
            elif self._repeats is Repeats.REFUSE:
                is_column = part.info.meter and not part.info.meter[-3:].isdecimal()
                apart = "if each file is a household, add --set households=one; otherwise "
                remedy = verbatim(
                    f"{apart if is_column else ''}give only the right file, or "
                    + self._names.advise("duplicates", "first", "last")
                ).in_browser(
                    Message(
                        "upload only the right file, or choose which one counts under “Reading "
                        "options”"
                    )
                )
                self._problems.append(Problem(part.file, join_messages("; ", fault, remedy)))
            else:
                winner = (
                    Message("the first file counts")
                    if self._repeats is Repeats.FIRST
                    else Message("the last file counts")
                )
                self.notes.append(
                    join_messages(": ", part.file, join_messages("; ", fault, winner))
                )
        return energy
