"""The move of modelled plants, whose downloads end with an earlier year, to the readings' days."""

from dataclasses import replace
from typing import TYPE_CHECKING

import numpy as np

from gridpact.core.errors import InputError, Problem
from gridpact.core.units import SECONDS_PER_DAY
from gridpact.energy.metering.detection.grouping import base_name_of

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence
    from pathlib import Path

    from gridpact.core.quantize import IntArray
    from gridpact.energy.metering.series_merger import Part

PLANT_MODELS = ("PVGIS", "Renewables.ninja")
"""Senders whose files are computed from a year's weather, and not measured."""


class PlantMover:
    """Mapper of modelled energy to the slots with the same calendar day and time in UTC.

    Args:
        edges_s: the start of each slot of the readings and the end of the last, in Unix seconds.
        spans_s: the start and the end of each download.
    """

    def __init__(self, edges_s: IntArray, spans_s: Mapping[Path, tuple[int, int]]) -> None:
        self._edges_s, self._spans_s = edges_s, spans_s
        # Every slot consists of whole steps, also after a clock change and in any other year.
        self._step_s = int(np.gcd.reduce([SECONDS_PER_DAY, *np.diff(edges_s)]))
        self.notes: list[str] = []

    def list_edges(self, path: Path) -> IntArray:
        """Return the edges of the steps in which a download must be summed before it is moved."""
        start_s, end_s = self._spans_s[path]
        start_s -= (start_s - int(self._edges_s[0])) % self._step_s
        return np.arange(start_s, end_s + self._step_s, self._step_s)

    def move(self, part: Part) -> list[Part]:
        """Return a download's energy in the slots, or nothing if the plant's other files serve.

        Raises:
            InputError: the plant has none of the readings' calendar days.
        """
        starts_s = np.arange(self._edges_s[0], self._edges_s[-1], self._step_s)
        name = base_name_of(part.path)
        # A plant may have a file for each year, of which only one must serve each step.
        spans_s = [span for path, span in self._spans_s.items() if base_name_of(path) == name]
        sources_s = _find_sources(starts_s, spans_s)
        if (sources_s < 0).all():
            message = "has none of the calendar days of the readings; download a whole year"
            raise InputError([Problem(part.file, message)])
        energy = part.energy
        steps = (sources_s - self.list_edges(part.path)[energy.first]) // self._step_s
        is_own = (sources_s >= 0) & (steps >= 0) & (steps < len(energy.wh))
        if not is_own.any():
            self.notes.append(f"{part.file} is not used, because another year of the plant is")
            return []
        if years := _list_years(sources_s[is_own & (sources_s != starts_s)]):
            targets = _list_years(starts_s[is_own & (sources_s != starts_s)])
            self.notes.append(
                f"{part.file}: modelled days of {years} are moved to the same dates of {targets}"
            )
        steps[~is_own] = 0
        firsts = np.searchsorted(starts_s, self._edges_s[:-1])
        moved = replace(
            energy,
            wh=np.add.reduceat(energy.wh[steps] * is_own, firsts),
            covered_s=np.add.reduceat(energy.covered_s[steps] * is_own, firsts),
            flags=np.maximum.reduceat(energy.flags[steps] * is_own, firsts),
            first=0,
        )
        return [replace(part, energy=moved)]


def _find_sources(starts_s: IntArray, spans_s: Sequence[tuple[int, int]]) -> IntArray:
    """Return each time itself if a span has it, or else the same in the latest year, or else -1."""
    months = starts_s.astype("datetime64[s]").astype("datetime64[M]")
    days, seconds = np.divmod(starts_s - _to_seconds(months), SECONDS_PER_DAY)
    first_year, last_year = np.array(spans_s).astype("datetime64[s]").astype("datetime64[Y]").T
    candidates_s = []
    one_year = np.timedelta64(1, "Y")
    for year in np.arange(first_year.min(), last_year.max() + one_year, one_year):
        moved = year + (months - months.astype("datetime64[Y]"))
        # 29 February repeats the 28th in a year that lacks it.
        last_day_s = _to_seconds(moved + np.timedelta64(1, "M")) - SECONDS_PER_DAY
        day_s = np.minimum(_to_seconds(moved) + days * SECONDS_PER_DAY, last_day_s)
        candidates_s.append(day_s + seconds)
    sources_s = np.full_like(starts_s, -1)
    for times_s in [*candidates_s, starts_s]:
        for start_s, end_s in spans_s:
            np.copyto(sources_s, times_s, where=(start_s <= times_s) & (times_s < end_s))
    return sources_s


def _to_seconds(months: np.typing.NDArray[np.datetime64]) -> IntArray:
    return months.astype("datetime64[s]").astype(np.int64)


def _list_years(times_s: IntArray) -> str:
    return " and ".join(
        map(str, np.unique(times_s.astype("datetime64[s]").astype("datetime64[Y]")))
    )
