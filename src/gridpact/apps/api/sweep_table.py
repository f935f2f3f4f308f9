"""The finished runs of a sweep: a Parquet file with a row for each, and a file of its members.

A run's members are written before its row, so that a crash leaves no row without them.
"""

import io
import json
import os
from collections.abc import Collection, Iterator, Sequence
from contextlib import contextmanager, suppress
from itertools import takewhile
from pathlib import Path
from typing import NamedTuple

import polars as pl

from gridpact.core.errors import InputError, Problem
from gridpact.core.files import OWNER_ONLY, make_folder, take_lock, write_atomically
from gridpact.core.text.times import scenario_days_text
from gridpact.simulation.comparison.statistics import describe_gains
from gridpact.simulation.comparison.sweep_summary import PERIOD
from gridpact.simulation.scenario.variants import SweptFunction, Variant, select_functions
from gridpact.simulation.study import Study
from gridpact.simulation.study.results import ACCOUNT_SUMS

FILE, LOCK = "runs.parquet", ".lock"
MEMBERS = "members-by-run"
"""Folder with a file for each run, named by the hash of its inputs."""
EQUIPMENT = {
    "has_pv": "PV",
    "has_battery": "battery",
    "has_vehicle": "vehicle",
    "has_heat_pump": "heat pump",
}
"""Columns that say what a member has, with the equipment's name in the names of groups."""
INPUTS, REASON = "inputs_sha256", "engine_reason"
NO_BAND, WARNINGS = "slots_without_band", "warnings"
OFF_BILL = "off_bill_nano"
ENERGY_CHANGE = "energy_change_nano"
OFF_BILL_WARNING = (
    "the gains exclude allowance fines and trades of allowances and certificates; see "
    f"{OFF_BILL} in the table of members"
)
FIRST_TOTAL = "orders"
"""Name of the first result column; all columns before it hold the varied parameters."""


class FinishedRun(NamedTuple):
    """The results of one run."""

    row: pl.DataFrame
    """Parameter values, totals, the hash of the inputs, the engine and the spread of gains."""
    members: pl.DataFrame


def tabulate_run(variant: Variant, study: Study) -> FinishedRun:
    """Reduce a study to the rows that a sweep keeps."""
    members = _tabulate_members(study)
    spread = describe_gains(members["difference_nano"].to_list())
    cells = dict(zip(variant.changes, cells_of(variant), strict=True))
    highest = pl.col("retail_micro_per_kwh") - pl.col("network_fee_micro_per_kwh")
    off_bill = [OFF_BILL_WARNING] if any(members[OFF_BILL]) else []
    rest = {
        INPUTS: variant.inputs_sha256,
        "engine": study.engine,
        REASON: "; ".join(study.reasons),
        PERIOD: scenario_days_text(study.scenario),
        **spread,
        NO_BAND: len(study.slots.filter(highest <= pl.col("feed_in_micro_per_kwh"))),
        WARNINGS: "\n".join([*study.warnings, *off_bill]),
    }
    last = pl.DataFrame([rest], schema_overrides={"gini": pl.Float64})
    row = pl.concat([pl.DataFrame([cells]), study.sum_tables(), last], how="horizontal")
    return FinishedRun(row, members)


def _tabulate_members(study: Study) -> pl.DataFrame:
    """Return each member's group, equipment and amounts; without any energy these are zero."""
    accounts = {account.participant_id: account for account in study.accounts}
    energies = ("bought_wh", "sold_wh", "grid_import_wh", "grid_export_wh", "spilled_wh")
    sums = {name: name for name in energies} | ACCOUNT_SUMS
    rows = []
    for member in study.scenario.members:
        home, account = member.home, accounts[member.participant_id]
        equipment = (
            member.pv_column,
            home and home.battery and home.battery.capacity_wh,
            home and home.vehicles,
            home and home.heat_pump,
        )
        amounts = [getattr(account, name) for name in sums.values()]
        amounts.append(-study.off_bill_costs_nano.get(member.participant_id, 0))
        change = study.energy_changes.get(member.participant_id)
        amounts.append(change.value_nano if change else 0)
        rows.append((member.participant_id, member.group or None, *map(bool, equipment), *amounts))
    schema = {
        **dict.fromkeys(("participant", "group"), pl.String),
        **dict.fromkeys(EQUIPMENT, pl.Boolean),
        **dict.fromkeys((*sums, OFF_BILL, ENERGY_CHANGE), pl.Int64),
    }
    return pl.DataFrame(rows, schema, orient="row")


def cells_of(variant: Variant) -> tuple[object, ...]:
    """Return a variant's parameter values as cells, with tables and lists encoded as JSON."""
    return tuple(map(_format_cell, variant.changes.values()))


def _format_cell(value: object) -> object:
    if isinstance(value, SweptFunction):
        return value.label
    return json.dumps(value, default=str) if isinstance(value, dict | list) else value


def _parse_cell(cell: object) -> object:
    """Return the parameter value that `_format_cell` has stored as this cell."""
    if isinstance(cell, str) and cell.startswith(("[", "{")):
        with suppress(ValueError):
            return json.loads(cell)
    # A column with both kinds of number holds only floats.
    return int(cell) if isinstance(cell, float) and cell.is_integer() else cell


class SweepTable:
    """Rows of finished runs, keyed by their parameter values."""

    def __init__(self, path: Path | None, fields: Sequence[str]) -> None:
        """Load the existing rows from the file; without a path the table is kept in memory.

        Raises:
            InputError: the file varies different fields or cannot be read.
        """
        self._path, self.fields = path, list(fields)
        self._members: dict[str, pl.DataFrame] = {}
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
        """Return the variants that have no row yet, or a row without its members.

        Raises:
            InputError: the rows come from a different scenario, or none matches these variants,
                so that their origin cannot be checked.
        """
        if self._path is None or self.frame.is_empty():
            return list(variants)
        rows = self.frame.select(*self.fields, INPUTS).rows()
        hashes = {row[:-1]: row[-1] for row in rows}
        stored = [hashes.get(cells_of(variant)) for variant in variants]
        pairs = list(zip(stored, variants, strict=True))
        if any(known not in {None, variant.inputs_sha256} for known, variant in pairs):
            reason = (
                "the scenario, its data, gridpact, a plug-in or a function have changed since its "
                "runs; name"
            )
            raise _build_folder_error(self._path, reason)
        if not any(stored):
            raise _build_folder_error(
                self._path,
                "contains only runs with other values; include some of those values, or name",
            )
        return [
            variant
            for known, variant in pairs
            if known is None or not _locate_members(self._path, known).exists()
        ]

    def list_other_runs(self, variants: Collection[Variant]) -> list[Variant]:
        """Return one stored run for each combination of texts that these variants do not use.

        A text may name a data file, whose changes the variants' own hashes would then miss. The
        label of a function always counts as such a text, because the function may have been edited.
        """
        if self.frame.is_empty():
            return []
        used = {pair for variant in variants for pair in enumerate(cells_of(variant))}
        functions = {
            (self.fields.index(field), function.label): function
            for variant in variants
            for field, function in select_functions(variant.changes).items()
        }
        used -= functions.keys()
        runs = {}
        for *cells, inputs in self.frame.select(*self.fields, INPUTS).rows():
            if texts := frozenset(p for p in enumerate(cells) if isinstance(p[1], str)) - used:
                values = (functions.get(pair) or _parse_cell(pair[1]) for pair in enumerate(cells))
                changes = dict(zip(self.fields, values, strict=True))
                runs[texts] = Variant(changes, inputs)
        return list(runs.values())

    def add(self, run: FinishedRun) -> None:
        """Add a run and write it durably.

        Raises:
            StoreError: writing failed; the earlier rows are intact.
        """
        row, inputs = run.row, run.row[INPUTS].item()
        self._members[inputs] = run.members
        joined = pl.concat([row, self.frame], how="diagonal_relaxed") if len(self.frame) else row
        # A repeated run replaces its row. Rows are sorted, since runs end in any order.
        self.frame = joined.unique([*self.fields, INPUTS], keep="first").sort(self.fields)
        if self._path is not None:
            make_folder(self._path.with_name(MEMBERS))
            write_table(_locate_members(self._path, inputs), run.members)
            write_table(self._path, self.frame)

    def read_members(self) -> dict[str, pl.DataFrame]:
        """Return the members of each run that has them, by the hash of its inputs.

        Raises:
            InputError: a file is damaged.
        """
        frames = {}
        for inputs in self.frame[INPUTS]:
            if inputs in self._members:
                frames[inputs] = self._members[inputs]
            elif self._path and (file := _locate_members(self._path, inputs)).exists():
                try:
                    frames[inputs] = pl.read_parquet(file)
                except (OSError, pl.exceptions.PolarsError) as error:
                    message = f"cannot be read: {error}; delete it to repeat its run"
                    raise InputError([Problem(str(file), message)]) from error
        return frames


def write_table(path: Path, frame: pl.DataFrame) -> None:
    """Write a Parquet file atomically."""
    content = io.BytesIO()
    frame.write_parquet(content)
    write_atomically(path, content.getvalue())


def _locate_members(runs: Path, inputs_sha256: str) -> Path:
    return runs.with_name(MEMBERS) / f"{inputs_sha256}.parquet"


@contextmanager
def lock_folder(folder: Path) -> Iterator[None]:
    """Create the folder if necessary and lock it against other sweeps.

    Raises:
        InputError: another sweep holds the lock.
        StoreError: the folder could not be created.
    """
    make_folder(folder)
    descriptor = os.open(folder / LOCK, os.O_RDWR | os.O_CREAT, OWNER_ONLY)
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
