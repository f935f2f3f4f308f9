"""Load and generation of buses over time, from a CSV file, some snapshots at a time.

Columns `start` (with a time zone), `bus` and `load_mw`, and if wanted `load_mvar` and
`generated_mw`. Rows of one start stand together, starts are in order and equally far apart. A bus
without a row in a snapshot has no load there; an empty load is a missing value and refused. The
file is read twice: once to check all of it and to find the buses that generate, then for the
snapshots, so that memory is that of one part.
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
from gridpact.energy.tables.problems import Complaints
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
    """T snapshots of B buses."""

    start_s: IntArray
    load_mw: FloatArray
    """Shape (T, B), >= 0."""
    load_mvar: FloatArray
    """Shape (T, B), + = inductive."""
    generated_mw: FloatArray
    """Shape (T, B), >= 0."""


@dataclass(frozen=True, slots=True)
class Injections:
    """A checked file."""

    path: Path
    bus_place: Mapping[str, int]
    snapshots: int
    step_s: int | None
    """From one start to the next; None when there is one alone."""
    generates: NDArray[np.bool_]
    """Shape (B,): buses that generate in some snapshot."""
    loaded: NDArray[np.bool_]
    """Shape (B,): buses with any power in some snapshot."""

    def parts(self) -> Iterator[InjectedPart]:
        """All snapshots, some at a time."""
        at_once = max(1, VALUES_AT_ONCE // len(self.bus_place))
        starts: list[int] = []
        tables: list[FloatArray] = []
        text_before, before = "", None
        for _, cells in named_cells(self.path, REQUIRED, POWERS[1:]):
            if cells[0] != text_before:
                text_before = cells[0]
                start = instant_s(text_before)
                if start is not None and start != before:
                    if len(starts) == at_once:
                        yield _part(starts, tables)
                        starts, tables = [], []
                    starts.append(start)
                    before = start
                    tables.append(np.zeros((len(POWERS), len(self.bus_place))))
            tables[-1][:, self.bus_place[cells[1]]] = [float(cell or 0.0) for cell in cells[2:]]
        yield _part(starts, tables)


def read_injections(path: Path, bus_ids: Sequence[str]) -> Injections:
    """Check a file against the buses of a network.

    Raises:
        InputError: everything that is wrong with it, by line and column: missing columns, times
            without a zone, out of order or missing, unknown buses, buses twice in a snapshot,
            powers that are missing, no numbers, below 0 or beyond a terawatt; no row at all.
    """
    place = {bus: i for i, bus in enumerate(bus_ids)}
    complaints = Complaints(path.name)
    has_power = np.zeros((len(POWERS), len(place)), dtype=np.bool_)
    empty: dict[tuple[int, int], int] = {}
    """First line in which a bus has no value in a column that may be left out."""
    starts: list[int] = []
    step: int | None = None
    text_before, seen = "", set[str]()
    count = 0
    for line, cells in named_cells(path, REQUIRED, POWERS[1:]):
        if cells[0] != text_before:
            text_before = cells[0]
            start = instant_s(text_before)
            if start is None:
                message = f"start {shown(text_before)} is no time with a zone; {INSTANT_RULE}"
                complaints.note(line, message)
            elif not starts or start != starts[-1]:
                step = _next_step(starts, start, step, line, complaints)
                starts, seen = [start], set()
                count += 1
        bus, powers = cells[1], [_power(cell) for cell in cells[2:]]
        if bus not in place:
            message = f"bus {shown(bus)} is not in the network{closest(bus, place)}; correct it"
            complaints.note(line, message)
        elif bus in seen:
            complaints.note(line, f"bus {bus} is there twice at {text_before}; give one row")
        seen.add(bus)
        for column, (name, value, cell) in enumerate(zip(POWERS, powers, cells[2:], strict=True)):
            if not cell and name in REQUIRED:
                message = (
                    f"{name} of bus {bus} is empty; give the load in MW, 0 where there is none"
                )
                complaints.note(line, message)
            elif not cell and bus in place:
                empty.setdefault((column, place[bus]), line)
            elif not abs(value) <= POWER_MAX_MW or (name != "load_mvar" and value < 0.0):
                low = -POWER_MAX_MW if name == "load_mvar" else 0.0
                message = f"{name} {shown(cell)} of bus {bus} is not allowed; allowed: {low:g} to"
                complaints.note(line, f"{message} {POWER_MAX_MW:g}; correct it, or its unit")
            elif value != 0.0 and bus in place:
                has_power[column, place[bus]] = True
    for (column, at), line in empty.items():
        if has_power[column, at]:
            message = (
                f"{POWERS[column]} of bus {bus_ids[at]} is empty, but given in other rows; give"
            )
            complaints.note(line, f"{message} it in every row, 0 where there is none")
    if not count and not complaints.count:
        complaints.note_file("has no rows; add one for each start and bus")
    if complaints.count:
        raise InputError(complaints.problems())
    generates = has_power[POWERS.index("generated_mw")]
    return Injections(path, place, count, step, generates, np.logical_or.reduce(has_power))


def _next_step(
    before: list[int], start: int, step: int | None, line: int, complaints: Complaints
) -> int | None:
    """Return the step between starts, which the first two of them give."""
    if not before:
        return None
    found = start - before[0]
    if found <= 0:
        message = f"start {start_text(start)} is not after {start_text(before[0])}; sort the rows"
        complaints.note(line, f"{message} by start")
    elif step is not None and found != step:
        message = f"start {start_text(start)} is {found} s after the one before, in a file of"
        complaints.note(line, f"{message} {step} s snapshots; add the missing rows")
    return step if step is not None or found <= 0 else found


def _power(cell: str) -> float:
    """MW of a cell; 0 when it is empty, NaN when it is no number."""
    try:
        return float(cell) if cell else 0.0
    except ValueError:
        return math.nan


def _part(starts: list[int], tables: list[FloatArray]) -> InjectedPart:
    load, reactive, generated = np.stack(tables, axis=1)
    return InjectedPart(np.array(starts, dtype=np.int64), load, reactive, generated)
