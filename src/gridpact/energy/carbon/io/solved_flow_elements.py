"""Buses, sources and branches of solved-flow files, and the flow that their powers make.

A file of one snapshot has the powers beside the elements; a file of many has the elements first,
and then the powers of each snapshot in the same order. `docs/carbon.md` describes the keys.
"""

from __future__ import annotations

import json
import math
from dataclasses import dataclass
from typing import TYPE_CHECKING

import numpy as np

from gridpact.core.errors import InputError, Problem, closest, shown
from gridpact.core.model.carbon import FlowNetwork, FlowToTrace, LoadKind, SolvedFlow, SourceKind
from gridpact.energy.carbon import FACTORS, CoalCurve, MeterPolicy, Store, metered
from gridpact.energy.tables.toml_table import Findings, TableReader

if TYPE_CHECKING:
    from collections.abc import Callable
    from pathlib import Path

    from gridpact.core.model.carbon import FloatArray, IntArray

POWER_MAX_MW = 1e6
"""A terawatt: more is a wrong unit."""
ENERGY_MAX_MWH = 1e9
T_PER_MWH_MAX = 3.0
KINDS = {
    "generation": SourceKind.GENERATION,
    "import": SourceKind.IMPORT,
    "store": SourceKind.STORE,
}
TAKEN_AS = {SourceKind.IMPORT: LoadKind.EXPORT, SourceKind.STORE: LoadKind.CHARGING}
"""What a source of negative power is: back to the grid beyond, or into the store."""
POLICIES = {"gross": MeterPolicy.GROSS, "net": MeterPolicy.NET}
GIVES = ("t_per_mwh", "technology", "curve")


@dataclass(frozen=True, slots=True)
class SourceRow:
    """A source without its power."""

    source_id: str
    bus: str
    kind: SourceKind
    low: float
    """t/MWh; NaN when the file gives none, or a curve or a store does."""
    high: float
    curve: CoalCurve | None
    behind_meter: bool
    store: Store | None


@dataclass(frozen=True, slots=True)
class Elements:
    """What all snapshots of a file have in common."""

    buses: tuple[str, ...]
    sources: tuple[SourceRow, ...]
    branches: tuple[tuple[str, str, str], ...]
    """Id, from-bus, to-bus."""
    policy: MeterPolicy
    network: FlowNetwork

    @property
    def stores(self) -> tuple[Store, ...]:
        """Those whose carbon is followed."""
        return tuple(source.store for source in self.sources if source.store is not None)


@dataclass(frozen=True, slots=True)
class Powers:
    """T snapshots of the elements, in MW, as the file has them."""

    load_mw: FloatArray
    """Shape (T, buses)."""
    source_mw: FloatArray
    """Shape (T, sources); negative for what goes back to the grid beyond or into a store."""
    from_mw: FloatArray
    """Shape (T, branches)."""
    to_mw: FloatArray
    """Shape (T, branches)."""
    start_s: IntArray | None = None


def read_object(path: Path, *, first_line: bool = False) -> dict[str, object]:
    """Read the JSON object of a file, or of its first line alone.

    Raises:
        InputError: the file cannot be read, or has something else.
    """
    where = f"{path.name}:1" if first_line else path.name
    try:
        with path.open("rb") as file:
            text = file.readline() if first_line else file.read()
        values = json.loads(text.decode("utf-8-sig"))
    except OSError as error:
        message = f"cannot be read: {error.strerror or error}; check the path"
        raise InputError([Problem(str(path), message)]) from error
    except (ValueError, RecursionError) as error:
        message = f"is not JSON: {error}; save it as UTF-8 JSON, see docs/carbon.md"
        raise InputError([Problem(where, message)]) from error
    if not isinstance(values, dict):
        message = f"{shown(values)} is not an object; see docs/carbon.md"
        raise InputError([Problem(where, message)])
    return values


def new_id(reader: TableReader, known: set[str]) -> str:
    """Read the `id` of an element, which no other of its kind may have."""
    name = reader.text("id", "text that names it")
    if name in known:
        reader.problem("id", f"{shown(name)} is there twice; give each its own")
    known.add(name)
    return name


def known_bus(reader: TableReader, key: str, buses: dict[str, float]) -> str:
    """Read the id of a bus that the file has."""
    bus = reader.text(key, "the id of a bus")
    if bus and bus not in buses:
        reader.problem(key, f"{shown(bus)} is not a bus{closest(bus, buses)}; allowed: a bus's id")
    return bus


def source_row(row: TableReader, known: set[str], buses: dict[str, float]) -> SourceRow:
    """Read a source without its power; the caller reads that, and finishes the row."""
    name, bus = new_id(row, known), known_bus(row, "bus", buses)
    kind = row.choice("kind", KINDS, default="generation")
    store = _store(row, name, kind)
    keys = [key for key in GIVES if row.has(key)]
    if store is not None and keys:
        row.problem(keys[0], "has no meaning beside a store, which has its own; remove one")
    elif len(keys) > 1:
        message = f"{len(keys)} of {', '.join(GIVES)} are given; allowed: exactly one"
        row.problem(keys[1], message)
    low, high, curve = math.nan, math.nan, None
    if keys == ["technology"]:
        low = high = row.choice("technology", FACTORS).direct_t_per_mwh
    elif keys == ["curve"]:
        curve = _curve(row)
    elif keys == ["t_per_mwh"]:
        low, high = _interval(row)
    behind = row.boolean("behind_meter", default=False)
    if behind and kind != SourceKind.GENERATION:
        row.problem("behind_meter", 'has no meaning here; allowed: for kind "generation" only')
    return SourceRow(name, bus, kind, low, high, curve, behind, store)


def _interval(row: TableReader) -> tuple[float, float]:
    given = row.given("t_per_mwh")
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
    message = f"{shown(given)} is not allowed; allowed: a number or [low, high]"
    row.problem("t_per_mwh", f"{message} from 0 to {T_PER_MWH_MAX:g}; 400 g/kWh is 0.4")
    return 0.0, 0.0


def _curve(row: TableReader) -> CoalCurve | None:
    table = row.table("curve")
    values = {key: table.real(key, 0.0, POWER_MAX_MW) for key in ("a", "b", "c")}
    values["zeta"] = table.real("zeta", 0.0, 100.0, default=1.0)
    for key, default in (("eta", 1.0), ("xi", 1.0), ("mu", 0.0)):
        values[key] = table.real(key, 0.0, 1.0, default=default)
    table.finish()
    return CoalCurve(**values) if table.sound else None


def _store(row: TableReader, name: str, kind: SourceKind) -> Store | None:
    if not row.has("store"):
        return None
    if kind != SourceKind.STORE:
        row.problem("store", 'has no meaning here; allowed: for kind "store" only; remove it')
    table = row.table("store")
    capacity = table.real("capacity_mwh", 0.0, ENERGY_MAX_MWH)
    energy = table.real("energy_mwh", 0.0, ENERGY_MAX_MWH)
    carbon = table.real("carbon_t", 0.0, ENERGY_MAX_MWH * T_PER_MWH_MAX)
    efficiency = [table.real(f"{way}_efficiency", 0.0, 1.0) for way in ("charge", "discharge")]
    for way, value in zip(("charge", "discharge"), efficiency, strict=True):
        if value == 0.0 and not table.faulty(f"{way}_efficiency"):
            table.problem(f"{way}_efficiency", "0 is not allowed; allowed: above 0 and up to 1")
    if energy > capacity and table.sound:
        message = f"{energy:g} is not allowed; allowed: 0 to capacity_mwh, {capacity:g}"
        table.problem("energy_mwh", f"{message}; correct one of them")
    if capacity == 0.0 and table.sound:
        table.problem("capacity_mwh", "0 is not allowed; allowed: above 0; leave the store out")
    table.finish()
    return Store(name, energy, carbon, efficiency[0], efficiency[1], capacity)


def read_elements(
    findings: Findings, reader: TableReader, power: Callable[..., float]
) -> tuple[Elements, Powers]:
    """Read what is left of a file's object: buses, sources, branches, and their powers.

    Args:
        power: reads a power of an element, as `TableReader.real`. A file of many snapshots has none
            there, and refuses their keys if nobody asks for them.
    Raises:
        InputError: everything that is wrong with the object, by key.
    """
    policy = reader.choice("meter_policy", POLICIES, default="gross")
    loads: dict[str, float] = {}
    known: set[str] = set()
    for row in reader.tables("buses"):
        loads[new_id(row, known)] = power(row, "load_mw", 0.0, POWER_MAX_MW, default=0.0)
        row.finish()
    if not loads and not reader.faulty("buses"):
        reader.problem("buses", "has no bus; add one object per bus")
    sources, given = [], []
    known = set()
    for row in reader.tables("sources"):
        sources.append(source_row(row, known, loads))
        given.append(power(row, "p_mw", -POWER_MAX_MW, POWER_MAX_MW))
        _check_power(row, sources[-1], given[-1])
        row.finish()
    branches, ends = [], []
    known = set()
    for row in reader.tables("branches"):
        between = known_bus(row, "from_bus", loads), known_bus(row, "to_bus", loads)
        keys = ("p_from_mw", "p_to_mw")
        ends.append([power(row, key, -POWER_MAX_MW, POWER_MAX_MW) for key in keys])
        branches.append((new_id(row, known), *between))
        row.finish()
    reader.finish()
    if findings.problems:
        raise InputError(findings.problems)
    parts = tuple(loads), tuple(sources), tuple(branches)
    from_mw, to_mw = np.array(ends, dtype=np.float64).reshape(-1, 2).T
    powers = Powers(np.array([[*loads.values()]]), np.array([given]), from_mw[None], to_mw[None])
    return Elements(*parts, policy, network_of(*parts)), powers


def _check_power(row: TableReader, source: SourceRow, p_mw: float) -> None:
    """Refuse a power that the source cannot have, or for which it lacks an intensity."""
    if p_mw < 0 and source.kind not in TAKEN_AS:
        message = f"{p_mw:g} is not allowed; allowed: >= 0, as only an import or a store takes"
        row.problem("p_mw", f"{message} power; make it a load, or name its kind")
    if source.store is None and p_mw > 0.0 and not any(row.has(key) for key in GIVES):
        message = f"0 of {', '.join(GIVES)} are given; allowed: exactly one"
        row.problem("t_per_mwh", message)
    if source.curve is not None and p_mw > 0.0:
        value = float(source.curve.t_per_mwh(np.array(p_mw)))
        if not 0.0 <= value <= T_PER_MWH_MAX:
            message = f"comes to {value:g} t/MWh at {p_mw:g} MW; allowed: 0 to {T_PER_MWH_MAX:g}"
            row.problem("curve", f"{message}; correct its units: a in t/MWh per MW, b t/MWh, c t/h")


def network_of(
    buses: tuple[str, ...],
    sources: tuple[SourceRow, ...],
    branches: tuple[tuple[str, str, str], ...],
) -> FlowNetwork:
    """Build a network of sound elements: a load at each bus, one for each source that takes."""
    at = {bus: place for place, bus in enumerate(buses)}
    drains = [source for source in sources if source.kind in TAKEN_AS]
    load_bus = [*at.values(), *(at[source.bus] for source in drains)]
    load_kind = [LoadKind.CONSUMPTION] * len(at) + [TAKEN_AS[source.kind] for source in drains]
    return FlowNetwork(
        bus_ids=buses,
        branch_ids=tuple(branch_id for branch_id, *_ in branches),
        from_bus=np.array([at[branch[1]] for branch in branches], dtype=np.int64),
        to_bus=np.array([at[branch[2]] for branch in branches], dtype=np.int64),
        source_ids=tuple(source.source_id for source in sources),
        source_bus=np.array([at[source.bus] for source in sources], dtype=np.int64),
        source_kind=np.array([source.kind for source in sources], dtype=np.int64),
        load_ids=(*at, *(source.source_id for source in drains)),
        load_bus=np.array(load_bus, dtype=np.int64),
        load_kind=np.array(load_kind, dtype=np.int64),
    )


def flow_of(elements: Elements, powers: Powers) -> FlowToTrace:
    """Snapshots as they are traced: metered by policy, what sources take as loads."""
    load, given = powers.load_mw.copy(), powers.source_mw.copy()
    place = {bus: i for i, bus in enumerate(elements.buses)}
    for bus in {source.bus for source in elements.sources if source.behind_meter}:
        behind = [
            i
            for i, source in enumerate(elements.sources)
            if source.bus == bus and source.behind_meter
        ]
        all_mw = given[:, behind].sum(axis=1)
        own, left = metered(load[:, place[bus]], all_mw, elements.policy)
        load[:, place[bus]] = own
        # By power where a bus has several plants behind meters.
        kept = np.divide(left, all_mw, out=np.ones_like(left), where=all_mw > 0.0)
        given[:, behind] *= kept[:, None]
    drains = [i for i, source in enumerate(elements.sources) if source.kind in TAKEN_AS]
    flow = SolvedFlow(
        elements.network,
        np.maximum(given, 0.0),
        np.hstack([load, np.maximum(-given[:, drains], 0.0)]),
        powers.from_mw,
        powers.to_mw,
    )
    low = np.tile(np.array([source.low for source in elements.sources]), (len(load), 1))
    high = np.tile(np.array([source.high for source in elements.sources]), (len(load), 1))
    for i, source in enumerate(elements.sources):
        if source.curve is not None:
            # At the power of the unit, whatever of it is behind a meter.
            low[:, i] = high[:, i] = source.curve.t_per_mwh(powers.source_mw[:, i])
    return FlowToTrace(flow, low, high, powers.start_s)
