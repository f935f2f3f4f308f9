"""Reader for time series of bus load and generation, from a table with rows in any order.

The columns are `start`, `bus` and `load_mw`, and optionally `load_mvar` and `generated_mw`. A bus
without a row in a snapshot has no load. A snapshot with a faulty power is skipped.
"""

import re
from collections import defaultdict
from dataclasses import dataclass
from typing import TYPE_CHECKING, Any
from unicodedata import normalize

import numpy as np
import polars as pl

from gridpact.core.errors import InputError, Problem, closest, shown
from gridpact.energy.carbon.checks import start_text
from gridpact.energy.carbon.io.solved_flow_elements import POWER_MAX_MW
from gridpact.energy.series.columns import Columns as TextColumns
from gridpact.energy.series.times import find_usual_step_s, read_starts
from gridpact.energy.tables.columns import Columns
from gridpact.energy.tables.dictionary_text import split_distinct
from gridpact.energy.tables.instants import instant_s

if TYPE_CHECKING:
    from collections.abc import Iterator, Sequence

    from numpy.typing import NDArray

    from gridpact.core.model.carbon import FloatArray, IntArray
    from gridpact.core.model.grid import Bus

    BoolArray = NDArray[np.bool_]

POWERS = ("load_mw", "load_mvar", "generated_mw")
VALUES_AT_ONCE = 2**18
BUSES_SHOWN = 10


@dataclass(frozen=True, slots=True)
class InjectedPart:
    """A batch of T snapshots for B buses."""

    start_s: IntArray
    load_mw: FloatArray
    """Load, shape (T, B), >= 0."""
    load_mvar: FloatArray
    """Reactive load, shape (T, B); positive = inductive."""
    generated_mw: FloatArray
    """Generation, shape (T, B), >= 0."""

    def select(self, mask: BoolArray) -> InjectedPart:
        """Return the snapshots that a mask of shape (T,) marks."""
        return InjectedPart(
            self.start_s[mask], self.load_mw[mask], self.load_mvar[mask], self.generated_mw[mask]
        )


@dataclass(frozen=True, slots=True)
class Injections:
    """The valid snapshots of an injections file, as N rows in order of time."""

    file: str
    step_s: int | None
    """Interval between starts; None if the file has only one snapshot."""
    start_s: IntArray
    """Start of each row, shape (N,)."""
    bus: IntArray
    """Bus index of each row, shape (N,)."""
    powers: FloatArray
    """The `POWERS` of each row, shape (3, N); load and generation are >= 0."""
    generates: BoolArray
    """Mask of the buses that generate in any snapshot, shape (B,)."""
    loaded: BoolArray
    """Mask of the buses with nonzero load or generation in any snapshot, shape (B,)."""
    remarks: tuple[str, ...]
    """Descriptions of the skipped snapshots and of missing rows."""
    snapshots: int
    """Number of steps from the file's first start to its last, including the skipped ones."""

    def parts(self) -> Iterator[InjectedPart]:
        """Yield the snapshots in batches."""
        batch_size = max(1, VALUES_AT_ONCE // len(self.loaded))
        all_starts = np.unique(self.start_s)
        for first in range(0, len(all_starts), batch_size):
            starts = all_starts[first : first + batch_size]
            rows = slice(*np.searchsorted(self.start_s, [starts[0], starts[-1] + 1]))
            tables = np.zeros((len(POWERS), len(starts), len(self.loaded)))
            snapshot = np.searchsorted(starts, self.start_s[rows])
            tables[:, snapshot, self.bus[rows]] = self.powers[:, rows]
            yield InjectedPart(starts, *tables)


def read_injections(data: Any, buses: Sequence[Bus]) -> Injections:
    """Read a file or frame of injections for a network's buses, which it names by id or by name.

    Raises:
        InputError: a column is missing, a row has an unknown bus or no valid time, the times are
            unevenly spaced, or no snapshot is valid.
    """
    table = _select_columns(data)
    bus = _find_buses(table, buses)
    start_s = _read_starts(table, bus)
    table.check()
    step_s = _find_step_s(table.name, np.unique(start_s))
    snapshots = int(np.ptp(start_s)) // step_s + 1 if step_s else 1
    powers, faults = _read_powers(table, bus, start_s)
    remarks = []
    for cause, rows in faults.items():
        row = int(rows[start_s[rows].argmin()])
        example = f"{table.locate(row)}, bus {table['bus'][row]}"
        remarks.append(f"{describe_slots(np.unique(start_s[rows]))}: {cause}; see {example}")
    is_valid = ~np.isin(start_s, start_s[np.concatenate([np.empty(0, int), *faults.values()])])
    if not is_valid.any():
        raise InputError([Problem(table.name, f"cannot trace {remark}") for remark in remarks])
    remarks += _list_missing_rows(table.name, start_s, bus, buses, step_s)
    rows = np.flatnonzero(is_valid)
    rows = rows[np.argsort(start_s[rows], kind="stable")]
    start_s, bus, powers = start_s[rows], bus[rows], powers[:, rows]
    _move_negative_powers(table.name, powers)
    generates, loaded = (
        np.bincount(bus[mask], minlength=len(buses)) > 0
        for mask in (powers[POWERS.index("generated_mw")] > 0.0, powers.any(axis=0))
    )
    return Injections(
        table.name, step_s, start_s, bus, powers, generates, loaded, tuple(remarks), snapshots
    )


def index_buses(buses: Sequence[Bus]) -> dict[str, list[int]]:
    """Return the indices of the buses by id, by name and by the number in an id such as `bus-7`.

    An id wins over another bus's name. A text that is the name of one bus and the number of another
    has both: pandapower's IEEE cases name their buses from 1, but number them from 0.
    """
    known = defaultdict(list)
    for index, bus in enumerate(buses):
        keys = [_normalise(bus.name)] if bus.name else []
        if number := re.fullmatch(r"bus-(\d+)", bus.bus_id):
            keys += [number[1], f"{number[1]}.0"]  # pandas writes 7.0 in a column with a gap.
        for key in dict.fromkeys(keys):
            known[key].append(index)
    return {**known, **{bus.bus_id: [index] for index, bus in enumerate(buses)}}


def explain_ambiguous_bus(text: str, buses: Sequence[Bus]) -> str:
    """Return the message for a text that is the name or number of several buses."""
    ids = ", ".join(
        f"{bus.bus_id} (named {shown(bus.name)})" if bus.name else bus.bus_id
        for bus in buses[:BUSES_SHOWN]
    )
    return f"several buses have the name or number {shown(text)}; give one of the ids {ids}"


def describe_slots(starts_s: IntArray) -> str:
    """Name a few snapshots by their ascending starts, or many by their number and range."""
    if len(starts_s) <= 3:
        return ", ".join(map(start_text, starts_s.tolist()))
    first, last = start_text(int(starts_s[0])), start_text(int(starts_s[-1]))
    return f"{len(starts_s)} snapshots between {first} and {last}"


def _normalise(name: str) -> str:
    return normalize("NFC", " ".join(name.split()))


def _select_columns(data: Any) -> Columns:
    """Load `start`, whose name may go on with a zone, `bus` and the table's columns of powers."""
    table = Columns(data, "injections", ("start", "bus", *POWERS))
    with_zone = (name for name in table.header if name.lower().startswith(("start (", "start [")))
    required = {"start": ["start", *with_zone], "bus": ["bus"], "load_mw": ["load_mw"]}
    if table.file:
        last = max(table.file.column_index(name) for names in required.values() for name in names)
        table.file.fields_min = last + 1
    else:
        required["start"].append("index")  # pandas' times need no name.
    table.select(required, {name: [name] for name in POWERS[1:]})
    if not len(table):
        table.check()
        raise InputError([Problem(table.name, "has no rows; add one for each start and bus")])
    return table


def _find_buses(table: Columns, buses: Sequence[Bus]) -> IntArray:
    """Return each row's bus index, and report each unknown name at its first row."""
    known = index_buses(buses)
    names, codes = split_distinct(table["bus"])
    first_rows = np.unique(codes, return_index=True)[1].tolist()
    indices = []
    faults = {}
    for name, row in zip(names.str.strip_chars(), first_rows, strict=True):
        matches = known.get(name) or known.get(_normalise(name), [])
        indices.append(matches[0] if matches else -1)
        if not matches:
            hint = closest(name, known) or "; give its id or its name"
            faults[row] = f"bus {shown(name)} is not in the network{hint}"
        elif len(matches) > 1:
            faults[row] = explain_ambiguous_bus(name, [buses[index] for index in matches])
    _report_faults(table, "bus", faults)
    bus: IntArray = np.array(indices)[codes]
    return bus


def _report_faults(table: Columns, key: str, faults: dict[int, str]) -> None:
    table.report(key, np.isin(np.arange(len(table)), list(faults)), faults.__getitem__)


def _read_starts(table: Columns, bus: IntArray) -> IntArray:
    """Return each row's start in Unix seconds, and report the rows without one."""
    if "start" in table.zones and not table["start"].has_nulls():
        return table["start"].dt.epoch("s").to_numpy()
    labels, codes = split_distinct(table["start"])
    labels = labels.str.strip_chars()
    instants_s = list(map(instant_s, labels))
    if None not in instants_s:
        start_s: IntArray = np.array(instants_s)[codes]
        return start_s
    table.check()  # The rows of unknown buses cannot be told apart.
    # Only the order of one bus's rows tells the two passes of a repeated hour apart.
    start_s = np.zeros(len(bus), np.int64)
    starts_by_labels: dict[bytes, list[int]] = {}
    units = table.file.units if table.file else {}
    title = "\n".join(filter(None, table.file.preamble if table.file else ()))
    faults: dict[int, str] = {}
    for rows in _group_rows(bus):
        key = codes[rows].tobytes()
        if key not in starts_by_labels:
            texts = labels.gather(codes[rows]).to_list()
            cells = {table.names["start"]: texts, "power": ["1"] * len(rows)}
            columns = TextColumns(table.name, cells, rows.tolist(), units, title)
            times_s, _ = read_starts(columns, "power")
            faults |= columns.faults
            starts_by_labels[key] = [times_s.get(row, 0) for row in range(len(rows))]
        start_s[rows] = starts_by_labels[key]
    _report_faults(table, "start", faults)
    return start_s


def _group_rows(bus: IntArray) -> list[IntArray]:
    """Return the rows of each bus, in the file's order."""
    order = np.argsort(bus, kind="stable")
    return np.split(order, np.flatnonzero(np.diff(bus[order])) + 1)


def _find_step_s(file: str, starts_s: IntArray) -> int | None:
    """Return the length of a snapshot; every distance between starts must be a multiple of it."""
    step_s = find_usual_step_s(starts_s - starts_s[0])
    if not step_s:
        return None
    distances_s = np.diff(starts_s)
    if (distances_s % step_s).any():
        index = int(np.flatnonzero(distances_s % step_s)[0])
        message = (
            f"start {start_text(int(starts_s[index + 1]))} is {distances_s[index]} s after the one "
            f"before, in a file of {step_s} s snapshots; export all buses in equal steps"
        )
        raise InputError([Problem(file, message)])
    return step_s


def _read_powers(
    table: Columns, bus: IntArray, start_s: IntArray
) -> tuple[FloatArray, dict[str, IntArray]]:
    """Return the signed powers, shape (3, N), and the faulty rows by cause."""
    powers = np.zeros((len(POWERS), len(bus)))
    faults = {}
    for column, name in zip(powers, POWERS, strict=True):
        if name not in table:
            continue
        cells = table[name]
        if not cells.dtype.is_numeric():
            # No bus has thousands of MW written with a separator, so a comma marks decimals.
            cells = cells.cast(pl.String).str.replace_many([",", "\u2212"], [".", "-"])
        numbers = cells.cast(pl.Float64, strict=False).to_numpy()
        is_valid = np.abs(numbers) <= POWER_MAX_MW
        is_empty = cells.is_null().to_numpy()
        column[is_valid] = numbers[is_valid]
        cause = f"{name} is not a number from {-POWER_MAX_MW:,.0f} to {POWER_MAX_MW:,.0f}"
        faults[cause] = np.flatnonzero(~is_valid & ~is_empty)
        if name != "load_mw":  # A bus without a plant may leave all its cells empty.
            is_empty = is_empty & np.isin(bus, bus[column != 0.0])
        faults[f"{name} is empty"] = np.flatnonzero(is_empty)
    order = np.lexsort((bus, start_s))
    repeats = np.flatnonzero((np.diff(start_s[order]) == 0) & (np.diff(bus[order]) == 0))
    # Equal rows may be an export's overlap, or two stations at one bus, so they are faulty too.
    faults["a bus has several rows"] = order[repeats + 1]
    return powers, {cause: rows for cause, rows in faults.items() if len(rows)}


def _move_negative_powers(file: str, powers: FloatArray) -> None:
    """Turn a negative load into generation, and a plant's own consumption into load, in place."""
    load, _, generated = powers
    if generated.max() <= 0.0 and generated.min() < 0.0:
        message = (
            "has only negative values of generated_mw; give feed-in as a positive generated_mw, or "
            "as a negative load_mw"
        )
        raise InputError([Problem(file, message)])
    fed_in, consumed = np.maximum(-load, 0.0), np.maximum(-generated, 0.0)
    load[:] = np.maximum(load, 0.0) + consumed
    generated[:] = np.maximum(generated, 0.0) + fed_in


def _list_missing_rows(
    file: str, start_s: IntArray, bus: IntArray, buses: Sequence[Bus], step_s: int | None
) -> Iterator[str]:
    """Describe the snapshots without any row, and the buses that have rows in only some."""
    starts_s = np.unique(start_s)
    if step_s and len(gaps := np.flatnonzero(np.diff(starts_s) > step_s)):
        count = (starts_s[-1] - starts_s[0]) // step_s + 1 - len(starts_s)
        first = start_text(int(starts_s[gaps[0]]) + step_s)
        slots = first if count == 1 else f"{count} snapshots, the first at {first}"
        yield f"{slots}: {file} has no rows"
    incomplete = [rows for rows in _group_rows(bus) if len(rows) < len(starts_s)]
    for rows in incomplete[:BUSES_SHOWN]:
        element = buses[bus[rows[0]]]
        is_named = element.name and element.name != element.bus_id
        name = f"{element.bus_id} ({element.name})" if is_named else element.bus_id
        slots = describe_slots(np.setdiff1d(starts_s, start_s[rows]))
        yield f"bus {name} has no row in {file}, and counts as 0 MW: {slots}"
    if len(incomplete) > BUSES_SHOWN:
        yield f"{len(incomplete) - BUSES_SHOWN} more buses lack rows in {file}, and count as 0 MW"
