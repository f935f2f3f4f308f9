"""The results table of a sweep: one row per finished run, in an atomically written Parquet file."""

from __future__ import annotations

import io
import json
import os
from collections.abc import Collection, Iterator, Sequence
from contextlib import contextmanager
from itertools import takewhile
from pathlib import Path

import polars as pl

from gridpact.core.errors import InputError, Problem
from gridpact.core.files import OWNER_ONLY, make_folder, take_lock, write_atomically
from gridpact.simulation.scenario.variants import Variant
from gridpact.simulation.study import Study

FILE = "runs.parquet"
INPUTS, REASON = "inputs_sha256", "engine_reason"
FIRST_TOTAL = "orders"
"""Name of the first result column; all columns before it hold the varied parameters."""


def row_of(variant: Variant, study: Study) -> pl.DataFrame:
    """Return a run's row: parameter values, totals, the hash of its inputs and its engine."""
    cells = dict(zip(variant.changes, cells_of(variant), strict=True))
    rest = {
        INPUTS: variant.inputs_sha256,
        "engine": study.engine,
        REASON: "; ".join(study.reasons),
    }
    parts = [pl.DataFrame([cells]), study.sum_tables(), pl.DataFrame([rest])]
    return pl.concat(parts, how="horizontal")


def cells_of(variant: Variant) -> tuple[object, ...]:
    """Return a variant's parameter values as cells, with tables and lists encoded as JSON."""
    return tuple(
        json.dumps(value, default=str) if isinstance(value, dict | list) else value
        for value in variant.changes.values()
    )


class SweepTable:
    """Rows of finished runs, keyed by their parameter values."""

    def __init__(self, path: Path | None, fields: Sequence[str]) -> None:
        """Load the existing rows from the file; without a path the table is kept in memory.

        Raises:
            InputError: the file varies different fields or cannot be read.
        """
        self._path, self._fields = path, list(fields)
        self.frame = pl.DataFrame()
        if path is None or not path.exists():
            return
        try:
            kept = pl.read_parquet(path)
        except (OSError, pl.exceptions.PolarsError) as error:
            raise _build_folder_error(path, f"cannot be read: {error}; name") from error
        known = list(takewhile(lambda column: column != FIRST_TOTAL, kept.columns))
        if set(known) != set(fields):
            raise _build_folder_error(
                path, f"its existing runs vary {', '.join(known)}; vary the same fields, or name"
            )
        self.frame = kept.select(*fields, pl.exclude(fields))

    def missing(self, variants: Collection[Variant]) -> list[Variant]:
        """Return the variants that have no row yet.

        Raises:
            InputError: the rows come from a different scenario, or none matches these variants,
                so that their origin cannot be checked.
        """
        if self._path is None or self.frame.is_empty():
            return list(variants)
        rows = self.frame.select(*self._fields, INPUTS).rows()
        hashes = {row[:-1]: row[-1] for row in rows}
        stored = [hashes.get(cells_of(variant)) for variant in variants]
        pairs = list(zip(stored, variants, strict=True))
        if any(known not in {None, variant.inputs_sha256} for known, variant in pairs):
            reason = (
                "the scenario, its data, gridpact or a plug-in have changed since its runs; name"
            )
            raise _build_folder_error(self._path, reason)
        if not any(stored):
            raise _build_folder_error(
                self._path,
                "contains only runs with other values; include some of those values, or name",
            )
        return [variant for known, variant in pairs if known is None]

    def add(self, row: pl.DataFrame) -> None:
        """Add a row and write the table durably.

        Raises:
            StoreError: writing failed; the earlier rows are intact.
        """
        # Rows are sorted, since runs end in any order.
        joined = pl.concat([self.frame, row], how="diagonal_relaxed") if len(self.frame) else row
        self.frame = joined.sort(self._fields)
        if self._path is not None:
            content = io.BytesIO()
            self.frame.write_parquet(content)
            write_atomically(self._path, content.getvalue())


@contextmanager
def lock_folder(folder: Path) -> Iterator[None]:
    """Create the folder if necessary and lock it against other sweeps.

    Raises:
        InputError: another sweep holds the lock.
        StoreError: the folder could not be created.
    """
    make_folder(folder)
    descriptor = os.open(folder / ".lock", os.O_RDWR | os.O_CREAT, OWNER_ONLY)
    try:
        if not take_lock(descriptor):
            raise _build_folder_error(
                folder, "another sweep is writing to this folder; wait for it, or name"
            )
        yield
    finally:
        os.close(descriptor)


def _build_folder_error(path: Path, reason: str) -> InputError:
    return InputError([Problem(str(path), f"{reason} another folder")])
