"""Batch reader for time series of bus load and generation from a CSV file.

The columns are `start` (with a time zone), `bus` and `load_mw`, and optionally `load_mvar` and
`generated_mw`. Rows are grouped by start, and starts are ascending and evenly spaced. A bus without
a row in a snapshot has no load; an empty load cell is a missing value and is rejected.

The file is read twice, so that only one batch is in memory. The first pass validates it and finds
the generating buses, and the second yields the snapshots.
"""

from __future__ import annotations

import math
from collections.abc import Iterator
from dataclasses import dataclass
from typing import TYPE_CHECKING

import numpy as np

from gridpact.core.errors import InputError, closest, shown
from gridpact.energy.carbon.checks import start_text
from gridpact.energy.carbon.io.solved_flow_elements import POWER_MAX_MW
from gridpact.energy.tables.instants import INSTANT_RULE, instant_s
from gridpact.energy.tables.problems import ProblemLog
from gridpact.energy.tables.row_tables import named_cells

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence
    from pathlib import Path

    from numpy.typing import NDArray

    from gridpact.core.model.carbon import FloatArray, IntArray

REQUIRED = ("start", "bus", "load_mw")
POWERS = ("load_mw", "load_mvar", "generated_mw")
VALUES_AT_ONCE = 2**18


@dataclass(frozen=True, slots=True)
class InjectedPart:
    """A batch of T snapshots for B buses."""

    start_s: IntArray
    load_mw: FloatArray
    """Active load, shape (T, B), >= 0."""
    load_mvar: FloatArray
    """Reactive load, shape (T, B); positive = inductive."""
    generated_mw: FloatArray
    """Generation, shape (T, B), >= 0."""


@dataclass(frozen=True, slots=True)
class Injections:
    """A validated injections file."""

    path: Path
    bus_index: Mapping[str, int]
    snapshots: int
    step_s: int | None
    """Interval between starts; None if there is only one snapshot."""
    generates: NDArray[np.bool_]
    """Mask of the buses that generate in any snapshot, shape (B,)."""
    loaded: NDArray[np.bool_]
    """Mask of the buses with nonzero load or generation in any snapshot, shape (B,)."""

    def parts(self) -> Iterator[InjectedPart]:
        """Yield all snapshots in batches."""
        batch_size = max(1, VALUES_AT_ONCE // len(self.bus_index))
        starts: list[int] = []
        tables: list[FloatArray] = []
        previous_text, previous_start = "", None
        for _, cells in named_cells(self.path, REQUIRED, POWERS[1:]):
            if cells[0] != previous_text:
                previous_text = cells[0]
                start = instant_s(previous_text)
                if start is not None and start != previous_start:
                    if len(starts) == batch_size:
                        yield _build_batch(starts, tables)
                        starts, tables = [], []
                    starts.append(start)
                    previous_start = start
                    tables.append(np.zeros((len(POWERS), len(self.bus_index))))
            tables[-1][:, self.bus_index[cells[1]]] = [float(cell or 0.0) for cell in cells[2:]]
        yield _build_batch(starts, tables)


def read_injections(path: Path, bus_ids: Sequence[str]) -> Injections:
    """Validate an injections file against the buses of a network.

    Raises:
        InputError: all problems, by line and column: missing columns; times that lack a zone, are
            out of order or are missing; unknown or duplicate buses; powers that are missing, not
            numeric, negative or above a terawatt; or a file without rows.
    """
    bus_index = {bus: i for i, bus in enumerate(bus_ids)}
    problem_log = ProblemLog(path.name)
    has_power = np.zeros((len(POWERS), len(bus_index)), dtype=np.bool_)
    empty: dict[tuple[int, int], int] = {}
    """First line with an empty optional cell, keyed by column and bus index."""
    starts: list[int] = []
    step: int | None = None
    previous_text, seen = "", set[str]()
    count = 0
    for line, cells in named_cells(path, REQUIRED, POWERS[1:]):
        if cells[0] != previous_text:
            previous_text = cells[0]
            start = instant_s(previous_text)
            if start is None:
                message = (
                    f"start {shown(previous_text)} is not a time with a UTC offset; {INSTANT_RULE}"
                )
                problem_log.note(line, message)
            elif not starts or start != starts[-1]:
                step = _next_step(starts, start, step, line, problem_log)
                starts, seen = [start], set()
                count += 1
        bus, powers = cells[1], [_parse_power(cell) for cell in cells[2:]]
        if bus not in bus_index:
            message = f"bus {shown(bus)} is not in the network{closest(bus, bus_index)}; correct it"
            problem_log.note(line, message)
        elif bus in seen:
            problem_log.note(line, f"bus {bus} occurs twice at {previous_text}; give one row")
        seen.add(bus)
        for column, (name, value, cell) in enumerate(zip(POWERS, powers, cells[2:], strict=True)):
            if not cell and name in REQUIRED:
                message = (
                    f"{name} of bus {bus} is empty; give the load in MW, 0 where there is none"
                )
                problem_log.note(line, message)
            elif not cell and bus in bus_index:
                empty.setdefault((column, bus_index[bus]), line)
            elif not abs(value) <= POWER_MAX_MW or (name != "load_mvar" and value < 0.0):
                low = -POWER_MAX_MW if name == "load_mvar" else 0.0
                message = f"{name} {shown(cell)} of bus {bus} is not allowed; allowed: {low:g} to"
                problem_log.note(line, f"{message} {POWER_MAX_MW:g}; correct it, or its unit")
            elif value != 0.0 and bus in bus_index:
                has_power[column, bus_index[bus]] = True
    for (column, index), line in empty.items():
        if has_power[column, index]:
            message = (
                f"{POWERS[column]} of bus {bus_ids[index]} is empty, but given in other rows; give"
            )
            problem_log.note(line, f"{message} it in every row, 0 where there is none")
    if not count and not problem_log.count:
        problem_log.note_file("has no rows; add one for each start and bus")
    if problem_log.count:
        raise InputError(problem_log.problems())
    generates = has_power[POWERS.index("generated_mw")]
    return Injections(path, bus_index, count, step, generates, np.logical_or.reduce(has_power))


def _next_step(
    previous: list[int], start: int, step: int | None, line: int, problem_log: ProblemLog
) -> int | None:
    """Check that snapshot start times are evenly spaced, and return the time step in seconds."""
    if not previous:
        return None
    interval_s = start - previous[0]
    if interval_s <= 0:
        message = f"start {start_text(start)} is not after {start_text(previous[0])}; sort the rows"
        problem_log.note(line, f"{message} by start")
    elif step is not None and interval_s != step:
        message = f"start {start_text(start)} is {interval_s} s after the one before, in a file of"
        problem_log.note(line, f"{message} {step} s snapshots; add the missing rows")
    return step if step is not None or interval_s <= 0 else interval_s


def _parse_power(cell: str) -> float:
    """Parse a cell in MW; return 0 if it is empty and NaN if it is not a number."""
    try:
        return float(cell) if cell else 0.0
    except ValueError:
        return math.nan


def _build_batch(starts: list[int], tables: list[FloatArray]) -> InjectedPart:
    load, reactive, generated = np.stack(tables, axis=1)
    return InjectedPart(np.array(starts, dtype=np.int64), load, reactive, generated)
