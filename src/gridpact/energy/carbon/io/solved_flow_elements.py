"""Buses, sources and branches of solved-flow files, and their conversion to traceable flows.

A single-snapshot file stores the powers with the elements. A time-series file lists the elements
first, then the powers of each snapshot in the same order. `docs/reference/carbon.md` describes the
keys.
"""

import json
import math
from dataclasses import dataclass
from typing import TYPE_CHECKING

import numpy as np

from gridpact.core.errors import InputError, Problem, closest, shown
from gridpact.core.files import DATA_BYTES_MAX, read_bytes, read_lines
from gridpact.core.model.carbon import FlowNetwork, FlowToTrace, LoadKind, SolvedFlow, SourceKind
from gridpact.energy.carbon import FACTORS, CoalCurve, MeterPolicy, Store, metered
from gridpact.energy.carbon.checks import T_PER_MWH_MAX
from gridpact.energy.tables.toml_table import Findings, TableReader

if TYPE_CHECKING:
    from collections.abc import Callable
    from pathlib import Path

    from gridpact.core.model.carbon import FloatArray, IntArray

POWER_MAX_MW = 1e6
"""One terawatt; a larger value indicates a wrong unit."""
ENERGY_MAX_MWH = 1e9
KINDS = {
    "generation": SourceKind.GENERATION,
    "import": SourceKind.IMPORT,
    "store": SourceKind.STORE,
}
REVERSE_LOAD_KIND = {SourceKind.IMPORT: LoadKind.EXPORT, SourceKind.STORE: LoadKind.CHARGING}
"""Load kind of a source with negative power: export to the upstream grid, or charging."""
POLICIES = {"gross": MeterPolicy.GROSS, "net": MeterPolicy.NET}
INTENSITY_KEYS = ("t_per_mwh", "technology", "curve")


@dataclass(frozen=True, slots=True)
class SourceRow:
    """A source's attributes other than its power."""

    source_id: str
    bus: str
    kind: SourceKind
    low: float
    """Lower intensity bound in t/MWh; NaN if absent or determined by a curve or a store."""
    high: float
    curve: CoalCurve | None
    behind_meter: bool
    store: Store | None


@dataclass(frozen=True, slots=True)
class Elements:
    """The static elements shared by all snapshots of a file."""

    buses: tuple[str, ...]
    sources: tuple[SourceRow, ...]
    branches: tuple[tuple[str, str, str], ...]
    """Id, from-bus and to-bus of each branch."""
    policy: MeterPolicy
    network: FlowNetwork

    @property
    def stores(self) -> tuple[Store, ...]:
        """The storage units whose carbon content is tracked."""
        return tuple(source.store for source in self.sources if source.store is not None)


@dataclass(frozen=True, slots=True)
class Powers:
    """Element powers of T snapshots in MW, as given in the file."""

    load_mw: FloatArray
    """Load at each bus, shape (T, buses)."""
    source_mw: FloatArray
    """Power of each source, shape (T, sources); negative for export and for charging."""
    from_mw: FloatArray
    """Power into each branch at its from-end, shape (T, branches)."""
    to_mw: FloatArray
    """Power into each branch at its to-end, shape (T, branches)."""
    start_s: IntArray | None = None


def read_object(path: Path, *, first_line: bool = False) -> dict[str, object]:
    """Read a JSON object from a file, or from only its first line.

    Raises:
        InputError: the file cannot be read or does not contain a JSON object.
    """
    where = f"{path.name}:1" if first_line else path.name
    try:
        text = next(read_lines(path), b"") if first_line else read_bytes(path, DATA_BYTES_MAX)
        values = json.loads(text.decode("utf-8-sig"))
    except OSError as error:
        message = f"cannot be read: {error.strerror or error}; check the path"
        raise InputError([Problem(str(path), message)]) from error
    except (ValueError, RecursionError) as error:
        message = f"is not JSON: {error}; save it as UTF-8 JSON, see docs/reference/carbon.md"
        raise InputError([Problem(where, message)]) from error
    if not isinstance(values, dict):
        message = f"{shown(values)} is not an object; see docs/reference/carbon.md"
        raise InputError([Problem(where, message)])
    return values


def read_unique_id(reader: TableReader, known: set[str]) -> str:
    """Read an element's `id`, which must be unique among elements of its kind."""
    name = reader.text("id", "text that names it")
    if name in known:
        reader.problem("id", f"{shown(name)} occurs twice; make the ids unique")
    known.add(name)
    return name


def read_bus_id(reader: TableReader, key: str, buses: dict[str, float]) -> str:
    """Read a bus id, which must be defined in the file."""
    bus = reader.text(key, "the id of a bus")
    if bus and bus not in buses:
        reader.problem(
            key,
            f"{shown(bus)} is not a bus of this file{closest(bus, buses) or '; add it to buses'}",
        )
    return bus


def read_source(row: TableReader, known: set[str], buses: dict[str, float]) -> SourceRow:
    """Read a source's id, bus, kind and intensity; the caller must read its power from `row`."""
    name, bus = read_unique_id(row, known), read_bus_id(row, "bus", buses)
    kind = row.choice("kind", KINDS, default="generation")
    store = _read_store(row, name, kind)
    keys = [key for key in INTENSITY_KEYS if row.has(key)]
    if store is not None and keys:
        row.problem(
            keys[0], "cannot be combined with a store, which has its own intensity; remove one"
        )
    elif len(keys) > 1:
        message = f"{len(keys)} of {', '.join(INTENSITY_KEYS)} are given; allowed: exactly one"
        row.problem(keys[1], message)
    low, high, curve = math.nan, math.nan, None
    if keys == ["technology"]:
        low = high = row.choice("technology", FACTORS).direct_t_per_mwh
    elif keys == ["curve"]:
        curve = _read_curve(row)
    elif keys == ["t_per_mwh"]:
        low, high = _read_interval(row)
    behind = row.boolean("behind_meter", default=False)
    if behind and kind != SourceKind.GENERATION:
        row.problem("behind_meter", 'applies only to the kind "generation"')
    return SourceRow(name, bus, kind, low, high, curve, behind, store)


def _read_interval(row: TableReader) -> tuple[float, float]:
    given = row.get_raw("t_per_mwh")
    if not isinstance(given, list):
        value = row.real("t_per_mwh", 0.0, T_PER_MWH_MAX, default=0.0)
        return value, value
    numbers = [
        float(value)
        for value in given
        if isinstance(value, int | float) and not isinstance(value, bool)
    ]
    if len(given) == len(numbers) == 2 and 0.0 <= numbers[0] <= numbers[1] <= T_PER_MWH_MAX:
        return numbers[0], numbers[1]
    row.problem(
        "t_per_mwh",
        f"{shown(given)} is not allowed; allowed: a number or [low, high] from 0 to "
        f"{T_PER_MWH_MAX:g}; 400 g/kWh is 0.4",
    )
    return 0.0, 0.0


def _read_curve(row: TableReader) -> CoalCurve | None:
    table = row.table("curve")
    values = {key: table.real(key, 0.0, POWER_MAX_MW) for key in ("a", "b", "c")}
    values["zeta"] = table.real("zeta", 0.0, 100.0, default=1.0)
    for key, default in (("eta", 1.0), ("xi", 1.0), ("mu", 0.0)):
        values[key] = table.real(key, 0.0, 1.0, default=default)
    table.finish()
    return CoalCurve(**values) if table.is_valid else None


def _read_store(row: TableReader, name: str, kind: SourceKind) -> Store | None:
    if not row.has("store"):
        return None
    if kind != SourceKind.STORE:
        row.problem("store", 'applies only to the kind "store"; remove it')
    table = row.table("store")
    capacity = table.real("capacity_mwh", 0.0, ENERGY_MAX_MWH)
    energy = table.real("energy_mwh", 0.0, ENERGY_MAX_MWH)
    carbon = table.real("carbon_t", 0.0, ENERGY_MAX_MWH * T_PER_MWH_MAX)
    efficiency = [
        table.real(f"{direction}_efficiency", 0.0, 1.0) for direction in ("charge", "discharge")
    ]
    for direction, value in zip(("charge", "discharge"), efficiency, strict=True):
        if value == 0.0 and not table.faulty(f"{direction}_efficiency"):
            table.problem(
                f"{direction}_efficiency", "0 is not allowed; allowed: above 0 and up to 1"
            )
    if energy > capacity and table.is_valid:
        message = f"{energy:g} is not allowed; allowed: 0 to capacity_mwh, {capacity:g}"
        table.problem("energy_mwh", f"{message}; correct one of them")
    if capacity == 0.0 and table.is_valid:
        table.problem("capacity_mwh", "must be above 0; give the capacity, or remove the store")
    table.finish()
    return Store(name, energy, carbon, efficiency[0], efficiency[1], capacity)


def read_elements(
    findings: Findings, reader: TableReader, power: Callable[..., float]
) -> tuple[Elements, Powers]:
    """Read the buses, sources and branches of a file's object, with their powers.

    Args:
        power: reads one power of an element, like `TableReader.real`. The header of a time-series
            file has no powers; keys that this function does not read are rejected.

    Raises:
        InputError: all problems in the object, by key.
    """
    policy = reader.choice("meter_policy", POLICIES, default="gross")
    loads: dict[str, float] = {}
    known: set[str] = set()
    for row in reader.tables("buses"):
        loads[read_unique_id(row, known)] = power(row, "load_mw", 0.0, POWER_MAX_MW, default=0.0)
        row.finish()
    if not loads and not reader.faulty("buses"):
        reader.problem("buses", "has no bus; add one object per bus")
    sources, source_mw = [], []
    known = set()
    for row in reader.tables("sources"):
        sources.append(read_source(row, known, loads))
        source_mw.append(power(row, "p_mw", -POWER_MAX_MW, POWER_MAX_MW))
        _check_power(row, sources[-1], source_mw[-1])
        row.finish()
    branches, ends = [], []
    known = set()
    for row in reader.tables("branches"):
        end_buses = read_bus_id(row, "from_bus", loads), read_bus_id(row, "to_bus", loads)
        keys = ("p_from_mw", "p_to_mw")
        ends.append([power(row, key, -POWER_MAX_MW, POWER_MAX_MW) for key in keys])
        branches.append((read_unique_id(row, known), *end_buses))
        row.finish()
    reader.finish()
    if findings.problems:
        raise InputError(findings.problems)
    parts = tuple(loads), tuple(sources), tuple(branches)
    from_mw, to_mw = np.array(ends, dtype=np.float64).reshape(-1, 2).T
    powers = Powers(
        np.array([[*loads.values()]]), np.array([source_mw]), from_mw[None], to_mw[None]
    )
    return Elements(*parts, policy, build_network(*parts)), powers


def _check_power(row: TableReader, source: SourceRow, p_mw: float) -> None:
    """Reject a power that is invalid for the source, or for which it has no valid intensity."""
    if p_mw < 0 and source.kind not in REVERSE_LOAD_KIND:
        row.problem(
            "p_mw",
            f"{p_mw:g} is not allowed; allowed: >= 0, because only an import or a store can absorb "
            'power; make it a load, or set its kind to "import" or "store"',
        )
    if source.store is None and p_mw > 0.0 and not any(row.has(key) for key in INTENSITY_KEYS):
        message = f"none of {', '.join(INTENSITY_KEYS)} is given; add exactly one of them"
        row.problem("t_per_mwh", message)
    if source.curve is not None and p_mw > 0.0:
        value = float(source.curve.t_per_mwh(np.array(p_mw)))
        if not 0.0 <= value <= T_PER_MWH_MAX:
            message = f"gives {value:g} t/MWh at {p_mw:g} MW; allowed: 0 to {T_PER_MWH_MAX:g}"
            row.problem("curve", f"{message}; correct its units: a in t/MWh per MW, b t/MWh, c t/h")


def build_network(
    buses: tuple[str, ...],
    sources: tuple[SourceRow, ...],
    branches: tuple[tuple[str, str, str], ...],
) -> FlowNetwork:
    """Build the network from valid elements, with a load per bus and per bidirectional source."""
    bus_index = {bus: index for index, bus in enumerate(buses)}
    bidirectional = [source for source in sources if source.kind in REVERSE_LOAD_KIND]
    load_bus = [*bus_index.values(), *(bus_index[source.bus] for source in bidirectional)]
    load_kind = [LoadKind.CONSUMPTION] * len(bus_index) + [
        REVERSE_LOAD_KIND[source.kind] for source in bidirectional
    ]
    return FlowNetwork(
        bus_ids=buses,
        branch_ids=tuple(branch_id for branch_id, *_ in branches),
        from_bus=np.array([bus_index[branch[1]] for branch in branches], dtype=np.int64),
        to_bus=np.array([bus_index[branch[2]] for branch in branches], dtype=np.int64),
        source_ids=tuple(source.source_id for source in sources),
        source_bus=np.array([bus_index[source.bus] for source in sources], dtype=np.int64),
        source_kind=np.array([source.kind for source in sources], dtype=np.int64),
        load_ids=(*bus_index, *(source.source_id for source in bidirectional)),
        load_bus=np.array(load_bus, dtype=np.int64),
        load_kind=np.array(load_kind, dtype=np.int64),
    )


def build_flow(elements: Elements, powers: Powers) -> FlowToTrace:
    """Build the traceable flow: apply the meter policy and turn negative sources into loads."""
    load, source_mw = powers.load_mw.copy(), powers.source_mw.copy()
    bus_index = {bus: i for i, bus in enumerate(elements.buses)}
    for bus in {source.bus for source in elements.sources if source.behind_meter}:
        behind = [
            i
            for i, source in enumerate(elements.sources)
            if source.bus == bus and source.behind_meter
        ]
        generated_mw = source_mw[:, behind].sum(axis=1)
        metered_load_mw, metered_generation_mw = metered(
            load[:, bus_index[bus]], generated_mw, elements.policy
        )
        load[:, bus_index[bus]] = metered_load_mw
        # Several generators behind one bus's meter are scaled in proportion to their power.
        remaining_share = np.divide(
            metered_generation_mw,
            generated_mw,
            out=np.ones_like(metered_generation_mw),
            where=generated_mw > 0.0,
        )
        source_mw[:, behind] *= remaining_share[:, None]
    bidirectional = [
        i for i, source in enumerate(elements.sources) if source.kind in REVERSE_LOAD_KIND
    ]
    flow = SolvedFlow(
        elements.network,
        np.maximum(source_mw, 0.0),
        np.hstack([load, np.maximum(-source_mw[:, bidirectional], 0.0)]),
        powers.from_mw,
        powers.to_mw,
    )
    low = np.tile(np.array([source.low for source in elements.sources]), (len(load), 1))
    high = np.tile(np.array([source.high for source in elements.sources]), (len(load), 1))
    for i, source in enumerate(elements.sources):
        if source.curve is not None:
            # Evaluate the curve at the unit's gross output, before any netting behind the meter.
            low[:, i] = high[:, i] = source.curve.t_per_mwh(powers.source_mw[:, i])
    return FlowToTrace(flow, low, high, powers.start_s)
