"""A file of metered energies split by a key, written, and compared with somebody else's split."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from dataclasses import dataclass, replace
from datetime import tzinfo
from pathlib import Path
from typing import TYPE_CHECKING, NamedTuple

import numpy as np

from gridpact.core.errors import InputError, Problem
from gridpact.core.files import write_atomically
from gridpact.core.spreadsheets import cell_text
from gridpact.markets.sharing.allocation import Community
from gridpact.markets.sharing.io.energies import (
    METER,
    START,
    Energies,
    energy,
    read_energies,
)
from gridpact.markets.sharing.io.terms import PPM_PER_PERCENT
from gridpact.markets.sharing.rules import ALWAYS_S, Share, SharingRules

if TYPE_CHECKING:
    from gridpact.core.quantize import IntArray

IMPORT, EXPORT, SHARE = "import", "export", "share"
ALLOCATED, SURPLUS = "allocated", "surplus"
HOUR_S = 3600


@dataclass(frozen=True, slots=True, eq=False)
class Allocations:
    """What became of metered energies; arrays have the shape (intervals, meters)."""

    metered: Energies
    allocated_wh: IntArray
    """Of what each meter took, the part that came from the community."""
    surplus_wh: IntArray
    """Of what each meter fed in, the part that nobody in the community got."""

    @property
    def import_wh(self) -> IntArray:
        """What each meter took."""
        return self.metered.amounts[IMPORT]

    @property
    def export_wh(self) -> IntArray:
        """What each meter fed in."""
        return self.metered.amounts[EXPORT]


class Difference(NamedTuple):
    """Two splits that do not agree about a meter in an interval."""

    start: str
    """As the file with the difference writes it."""
    meter: str
    what: str
    """`allocated` or `surplus`."""
    ours_wh: int | None
    """None where there is no row."""
    theirs_wh: int | None


def read_metered(path: Path, zone: tzinfo) -> Energies:
    """Read what meters took and fed in.

    Raises:
        InputError: all that is wrong with the file; a meter that lacks a row between two others
            is, since everybody's part would be wrong.
    """
    found = read_energies(
        path,
        {IMPORT: energy("import"), EXPORT: energy("export")},
        {SHARE: {"share_percent": PPM_PER_PERCENT}},
        zone,
    )
    problems = []
    for name, present in zip(found.meters, found.present.T, strict=True):
        rows = np.flatnonzero(present)
        missing = np.flatnonzero(~present[rows[0] : rows[-1] + 1])
        if len(missing):
            label = found.labels[int(rows[0] + missing[0])]
            message = f"{name} has no row for {label}, and {len(missing)} are missing in all"
            problems.append(Problem(path.name, f"{message}; add them"))
    if problems:
        raise InputError(problems)
    return found


def shares_over_time(metered: Energies) -> list[Share]:
    """Return the shares that the file of energies gives interval by interval."""
    shares_ppm = metered.amounts.get(SHARE)
    if shares_ppm is None:
        return []
    starts_s = metered.starts_s.tolist()
    ends_s = [*starts_s[1:], ALWAYS_S]
    rows, columns = (places.tolist() for places in np.nonzero(shares_ppm))
    return [
        Share(metered.meters[column], "", starts_s[row], ends_s[row], int(shares_ppm[row, column]))
        for row, column in zip(rows, columns, strict=True)
    ]


def by_hour(metered: Energies) -> Energies:
    """Return sums of whole hours, named by their first interval."""
    hours = metered.starts_s // HOUR_S
    _, first = np.unique(hours, return_index=True)
    return replace(
        metered,
        starts_s=metered.starts_s[first],
        labels=[metered.labels[row] for row in first.tolist()],
        amounts={
            name: np.add.reduceat(metered.amounts[name], first, axis=0) for name in (IMPORT, EXPORT)
        },
        present=np.logical_or.reduceat(metered.present, first, axis=0),
    )


def allocate(rules: SharingRules, metered: Energies) -> Allocations:
    """Split every interval of a file."""
    community = Community(rules, metered.meters)
    allocated, shared = (np.zeros_like(metered.amounts[IMPORT]) for _ in range(2))
    rows = zip(
        metered.starts_s.tolist(),
        metered.amounts[EXPORT].tolist(),
        metered.amounts[IMPORT].tolist(),
        strict=True,
    )
    for row, energies in enumerate(rows):
        found = community.split(*energies)
        allocated[row], shared[row] = found.allocated_wh, found.shared_wh
    return Allocations(metered, allocated, metered.amounts[EXPORT] - shared)


def write_allocations(path: Path, found: Allocations) -> None:
    """Write a row for each row of the metered file, by time and meter.

    Raises:
        StoreError: the disk refused.
    """
    import polars as pl

    metered = found.metered
    rows, columns = np.nonzero(metered.present)
    table = pl.DataFrame(
        {
            START: pl.Series(metered.labels).gather(rows),
            METER: pl.Series(list(map(cell_text, metered.meters))).gather(columns),
            "import_wh": found.import_wh[rows, columns],
            "allocated_wh": found.allocated_wh[rows, columns],
            "export_wh": found.export_wh[rows, columns],
            "surplus_wh": found.surplus_wh[rows, columns],
        }
    )
    write_atomically(path, table.write_csv().encode())


def differences(
    found: Allocations, path: Path, zone: tzinfo, tolerance_wh: int = 0
) -> Iterator[Difference]:
    """Compare with a file that somebody else split, such as the grid operator.

    Args:
        path: with `allocated_wh` or `surplus_wh`, or both; in kWh as well.
        tolerance_wh: differences up to this much are left out, as those of other roundings are.
    Yields:
        Every disagreement, by time and meter. No row means nothing was allocated.
    Raises:
        InputError: all that is wrong with the file.
    """
    quantities = {ALLOCATED: energy(ALLOCATED), SURPLUS: energy(SURPLUS)}
    theirs = read_energies(path, {}, quantities, zone)
    if not theirs.amounts:
        names = " or ".join(repr(name) for forms in quantities.values() for name in forms)
        raise InputError([Problem(path.name, f"has no column {names}; name one so in line 1")])
    ours = {ALLOCATED: found.allocated_wh, SURPLUS: found.surplus_wh}
    starts_s = np.union1d(found.metered.starts_s, theirs.starts_s)
    meters = sorted({*found.metered.meters, *theirs.meters})
    labels = dict(zip(theirs.starts_s.tolist(), theirs.labels, strict=True))
    labels |= dict(zip(found.metered.starts_s.tolist(), found.metered.labels, strict=True))
    pairs = {
        what: (
            _laid_out(found.metered, ours[what], starts_s, meters),
            _laid_out(theirs, amounts, starts_s, meters),
        )
        for what, amounts in theirs.amounts.items()
    }
    apart = {
        what: np.abs(mine.clip(0) - other.clip(0)) > tolerance_wh
        for what, (mine, other) in pairs.items()
    }
    places = np.nonzero(np.logical_or.reduce(list(apart.values())))
    for row, column in zip(*(place.tolist() for place in places), strict=True):
        for what, tables in pairs.items():
            if apart[what][row, column]:
                known = (int(table[row, column]) for table in tables)
                sides = (None if wh < 0 else wh for wh in known)
                yield Difference(labels[int(starts_s[row])], meters[column], what, *sides)


def _laid_out(
    table: Energies, amounts: IntArray, starts_s: IntArray, meters: Sequence[str]
) -> IntArray:
    """Return amounts by other intervals and meters; -1 where there is no row."""
    wide = np.full((len(starts_s), len(meters)), -1, dtype=np.int64)
    places = {name: place for place, name in enumerate(meters)}
    columns = np.array([places[name] for name in table.meters], dtype=np.int64)
    rows = np.searchsorted(starts_s, table.starts_s)
    wide[np.ix_(rows, columns)] = np.where(table.present, amounts, -1)
    return wide
