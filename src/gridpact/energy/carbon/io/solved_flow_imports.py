"""Reader for the time series of the upstream grid's carbon intensity, from a CSV file.

The columns are `start` (with a time zone) and `mg_per_kwh`, which equals g/MWh. Rows are
chronological and evenly spaced. Gaps are reported and never interpolated.
"""

from __future__ import annotations

from dataclasses import dataclass
from itertools import pairwise
from typing import TYPE_CHECKING

import numpy as np

from gridpact.core.errors import InputError, Problem, shown
from gridpact.core.units import MG_PER_KWH_MAX
from gridpact.energy.carbon.checks import start_text
from gridpact.energy.tables.instants import INSTANT_RULE, instant_s
from gridpact.energy.tables.problems import ProblemLog
from gridpact.energy.tables.row_tables import named_cells

if TYPE_CHECKING:
    from collections.abc import Sequence
    from pathlib import Path

    from gridpact.core.model.carbon import FloatArray, IntArray

COLUMNS = ("start", "mg_per_kwh")
MG_PER_KWH_PER_T_PER_MWH = 1e6


@dataclass(frozen=True, slots=True)
class ImportIntensity:
    """Carbon intensity of imports for each slot of a gapless period."""

    file: str
    start_s: IntArray
    """Evenly spaced slot starts, in Unix seconds."""
    step_s: int
    mg_per_kwh: IntArray

    def t_per_mwh(self, times_s: Sequence[int], length_s: int = 1) -> FloatArray:
        """Return the mean intensity of the intervals that start at these times, in t/MWh."""
        intensities: FloatArray = self.average(times_s, length_s) / MG_PER_KWH_PER_T_PER_MWH
        return intensities

    def average(self, starts_s: Sequence[int], lengths_s: Sequence[int] | int) -> IntArray:
        """Return each interval's time-weighted mean intensity in mg/kWh, rounded half up.

        Raises:
            InputError: the file does not cover all of an interval.
        """
        starts, lengths = np.asarray(starts_s, np.int64), np.asarray(lengths_s, np.int64)
        self.at([*starts_s, *(starts + lengths - 1).tolist()])  # Rejects times outside the file.
        row, rest_s = np.divmod(np.stack([starts, starts + lengths]) - self.start_s[0], self.step_s)
        values = np.append(self.mg_per_kwh, 0)  # An interval may end where the file ends.
        integral = (values.cumsum() - values)[row] * self.step_s + values[row] * rest_s
        means: IntArray = (integral[1] - integral[0] + lengths // 2) // lengths
        return means

    def at(self, times_s: Sequence[int]) -> IntArray:
        """Return the intensity, in mg/kWh, of the slot that contains each time.

        Raises:
            InputError: a time is outside the period that the file covers.
        """
        times = np.asarray(times_s, dtype=np.int64)
        slot = (times - self.start_s[0]) // self.step_s
        outside = (slot < 0) | (slot >= len(self.start_s))
        if outside.any():
            end = int(self.start_s[-1]) + self.step_s
            message = (
                f"has no value at {start_text(int(times[outside][0]))}; it goes from "
                f"{start_text(int(self.start_s[0]))} to {start_text(end)}; add the missing rows"
            )
            raise InputError([Problem(self.file, message)])
        intensities: IntArray = self.mg_per_kwh[slot]
        return intensities


def read_import_intensity(path: Path) -> ImportIntensity:
    """Read and validate an import intensity file.

    Raises:
        InputError: all problems, by line: missing columns; times that lack a zone or are out of
            order, duplicated or missing; values that are not integers in 0..3,000,000.
    """
    problem_log = ProblemLog(path.name)
    starts: list[int] = []
    values: list[int] = []
    lines: list[int] = []
    for line, row in named_cells(path, COLUMNS):
        start, value = (
            _parse_start(row[0], line, problem_log),
            _parse_intensity(row[1], line, problem_log),
        )
        if start is not None and value is not None:
            starts.append(start)
            values.append(value)
            lines.append(line)
    if not problem_log.count:
        _note_gaps(starts, lines, problem_log)
    if problem_log.count:
        raise InputError(problem_log.problems())
    step = starts[1] - starts[0]
    return ImportIntensity(path.name, np.array(starts), step, np.array(values))


def _parse_start(text: str, line: int, problem_log: ProblemLog) -> int | None:
    start = instant_s(text)
    if start is None:
        problem_log.note(
            line, f"start {shown(text)} is not a time with a UTC offset; {INSTANT_RULE}"
        )
    return start


def _parse_intensity(text: str, line: int, problem_log: ProblemLog) -> int | None:
    if text.isascii() and text.isdigit() and len(text) < 20 and int(text) <= MG_PER_KWH_MAX:
        return int(text)
    message = f"mg_per_kwh {shown(text)} is not allowed; allowed: a whole number from 0 to"
    problem_log.note(line, f"{message} {MG_PER_KWH_MAX}, in digits only; 400 g/kWh is 400000")
    return None


def _note_gaps(starts: list[int], lines: list[int], problem_log: ProblemLog) -> None:
    if len(starts) < 2:
        problem_log.note_file("has fewer than two rows, so the length of a slot is not known")
        return
    step = min(later - earlier for earlier, later in pairwise(starts))
    for line, (earlier, later) in zip(lines[1:], pairwise(starts), strict=True):
        if later <= earlier:
            message = f"start {start_text(later)} is not after the row before; sort the rows"
            problem_log.note(line, f"{message}, each time once")
        elif 0 < step != later - earlier:
            gap = f"no rows from {start_text(earlier + step)} to {start_text(later)}"
            is_uneven = (later - earlier) % step
            remedy = "space the rows evenly in UTC" if is_uneven else "add the missing rows"
            problem_log.note(line, f"{gap}, in a file of {step} s slots; {remedy}")
