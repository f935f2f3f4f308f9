"""Allocating a file of readings, writing the result, and comparing it with a third party's."""

from collections.abc import Iterator, Sequence
from dataclasses import dataclass, replace
from datetime import tzinfo
from pathlib import Path
from typing import TYPE_CHECKING, NamedTuple

import numpy as np

from gridpact.core.errors import InputError, Problem
from gridpact.core.units import SECONDS_PER_HOUR
from gridpact.energy.tables.columns import Columns
from gridpact.energy.tables.writer import write_table
from gridpact.ledger.days.types import Share
from gridpact.markets.sharing.allocation import Community
from gridpact.markets.sharing.io.energies import (
    METER,
    START,
    Energies,
    energy,
    open_energies,
    read_energies,
)
from gridpact.markets.sharing.io.terms import PPM_PER_PERCENT
from gridpact.markets.sharing.rules import ALWAYS_S, SharingRules

if TYPE_CHECKING:
    from gridpact.core.quantize import IntArray

IMPORT, EXPORT, SHARE = "import", "export", "share"
ALLOCATED, SURPLUS = "allocated", "surplus"


@dataclass(frozen=True, slots=True, eq=False)
class Allocations:
    """Allocation of metered energies; arrays have the shape (intervals, meters)."""

    metered: Energies
    allocated_wh: IntArray
    """Part of each meter's consumption that the community supplied."""
    surplus_wh: IntArray
    """Part of each meter's feed-in that was not allocated within the community."""

    @property
    def import_wh(self) -> IntArray:
        """Consumption of each meter."""
        return self.metered.amounts[IMPORT]

    @property
    def export_wh(self) -> IntArray:
        """Feed-in of each meter."""
        return self.metered.amounts[EXPORT]


class Difference(NamedTuple):
    """A mismatch between two allocations for one meter and interval."""

    start: str
    """Start of the interval, as written in the file."""
    meter: str
    what: str
    """`allocated` or `surplus`."""
    ours_wh: int | None
    """Energy in our allocation; None if our file has no row for this meter and interval."""
    theirs_wh: int | None


def open_metered(data: object) -> Columns:
    """Open a file or frame of the meters' consumption and feed-in."""
    required = {IMPORT: energy("import"), EXPORT: energy("export")}
    return open_energies(data, "readings", required, {SHARE: {"share_percent": PPM_PER_PERCENT}})


def read_metered(source: Path | Columns, zone: tzinfo) -> Energies:
    """Read the meters' consumption and feed-in, from a file or the result of `open_metered`.

    Raises:
        InputError: all problems of the table. A gap in a meter's rows is a problem, because it
            would distort every member's allocation.
    """
    energies = read_energies(source if isinstance(source, Columns) else open_metered(source), zone)
    problems = []
    for name, present in zip(energies.meters, energies.present.T, strict=True):
        rows = np.flatnonzero(present)
        missing = np.flatnonzero(~present[rows[0] : rows[-1] + 1])
        if len(missing):
            label = energies.labels[int(rows[0] + missing[0])]
            message = f"{name} has no row for {label} (missing rows: {len(missing)})"
            problems.append(Problem(energies.file, f"{message}; add them"))
    if problems:
        raise InputError(problems)
    return energies


def shares_over_time(metered: Energies) -> list[Share]:
    """Return the time-dependent shares from the optional share column of a meter file."""
    shares_ppm = metered.amounts.get(SHARE)
    if shares_ppm is None:
        return []
    starts_s = metered.starts_s.tolist()
    ends_s = [*starts_s[1:], ALWAYS_S]
    rows, columns = (indexes.tolist() for indexes in np.nonzero(shares_ppm))
    return [
        Share(metered.meters[column], "", starts_s[row], ends_s[row], int(shares_ppm[row, column]))
        for row, column in zip(rows, columns, strict=True)
    ]


def by_hour(metered: Energies) -> Energies:
    """Sum the readings by hour; each hour keeps the label of its first interval."""
    hours = metered.starts_s // SECONDS_PER_HOUR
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
        allocation = community.split(*energies)
        allocated[row], shared[row] = allocation.allocated_wh, allocation.shared_wh
    return Allocations(metered, allocated, metered.amounts[EXPORT] - shared)


def write_allocations(path: Path, allocations: Allocations) -> None:
    """Write one row per row of the metered file, sorted by time and meter.

    Raises:
        StoreError: the file cannot be written.
    """
    import polars as pl

    metered = allocations.metered
    rows, columns = np.nonzero(metered.present)
    table = pl.DataFrame(
        {
            START: pl.Series(metered.labels).gather(rows),
            METER: pl.Series(metered.meters).gather(columns),
            "import_wh": allocations.import_wh[rows, columns],
            "allocated_wh": allocations.allocated_wh[rows, columns],
            "export_wh": allocations.export_wh[rows, columns],
            "surplus_wh": allocations.surplus_wh[rows, columns],
        }
    )
    write_table(path, table)


def read_allocation(path: Path, zone: tzinfo) -> Energies:
    """Read a file with `allocated_wh`, `surplus_wh` or both, or their kWh forms.

    Raises:
        InputError: all problems of the file.
    """
    quantities = {ALLOCATED: energy(ALLOCATED), SURPLUS: energy(SURPLUS)}
    theirs = read_energies(open_energies(path, "allocation", {}, quantities), zone)
    if not theirs.amounts:
        names = " or ".join(repr(name) for forms in quantities.values() for name in forms)
        raise InputError(
            [Problem(path.name, f"has no column {names}; add it to the header in line 1")]
        )
    return theirs


def differences(
    allocations: Allocations, theirs: Energies, tolerance_wh: int = 0
) -> Iterator[Difference]:
    """Compare an allocation with that of a third party, such as the grid operator.

    Args:
        tolerance_wh: differences up to this size are ignored, to allow for other rounding.

    Yields:
        Every difference, by time and meter. A missing row counts as no allocation.
    """
    ours = {ALLOCATED: allocations.allocated_wh, SURPLUS: allocations.surplus_wh}
    starts_s = np.union1d(allocations.metered.starts_s, theirs.starts_s)
    meters = sorted({*allocations.metered.meters, *theirs.meters})
    labels = dict(zip(theirs.starts_s.tolist(), theirs.labels, strict=True))
    labels |= dict(
        zip(allocations.metered.starts_s.tolist(), allocations.metered.labels, strict=True)
    )
    pairs = {
        quantity: (
            _reindex(allocations.metered, ours[quantity], starts_s, meters),
            _reindex(theirs, amounts, starts_s, meters),
        )
        for quantity, amounts in theirs.amounts.items()
    }
    differs = {
        quantity: np.abs(own.clip(0) - other.clip(0)) > tolerance_wh
        for quantity, (own, other) in pairs.items()
    }
    cells = np.nonzero(np.logical_or.reduce(list(differs.values())))
    for row, column in zip(*(indexes.tolist() for indexes in cells), strict=True):
        for quantity, tables in pairs.items():
            if differs[quantity][row, column]:
                known = (int(table[row, column]) for table in tables)
                sides = (None if wh < 0 else wh for wh in known)
                yield Difference(labels[int(starts_s[row])], meters[column], quantity, *sides)


def _reindex(
    table: Energies, amounts: IntArray, starts_s: IntArray, meters: Sequence[str]
) -> IntArray:
    """Reindex amounts to the given intervals and meters, with -1 where there is no row."""
    wide = np.full((len(starts_s), len(meters)), -1, dtype=np.int64)
    indexes = {name: index for index, name in enumerate(meters)}
    columns = np.array([indexes[name] for name in table.meters], dtype=np.int64)
    rows = np.searchsorted(starts_s, table.starts_s)
    wide[np.ix_(rows, columns)] = np.where(table.present, amounts, -1)
    return wide
