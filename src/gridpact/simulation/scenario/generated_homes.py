"""The [population] table: homes whose profiles, buses and equipment are drawn from the seed.

Each draw is a hash of the seed, its purpose and the name of a home, series or bus. Equipment goes
to the first homes of a fixed random order, so raising a share adds devices and moves none.
"""

from dataclasses import dataclass, replace
from hashlib import sha256
from typing import TYPE_CHECKING, Any

from gridpact.core.errors import closest, shown
from gridpact.energy.metering.series import series_problem
from gridpact.energy.tables.toml_table import Findings, TableReader
from gridpact.simulation.scenario import simbench
from gridpact.simulation.scenario.connections import no_supply
from gridpact.simulation.scenario.implausible_values import (
    IMPLAUSIBLE,
    SIZE_MIN,
    describe_small_size,
)

if TYPE_CHECKING:
    from collections.abc import Callable, Collection, Iterable, Mapping, Sequence

    from gridpact.core.model import Member
    from gridpact.simulation.scenario.connections import Connections, DataSources

HOMES_MAX = 10_000
LOAD_PERCENT_MAX = 10_000
PV_MAX_W = 1_000_000
DEFAULT_PV_W = (4_000, 10_000)
"""Range of the plants' nominal power. It is an assumption for the roofs of detached houses."""
PV, BATTERY, VEHICLE, HEAT_PUMP = "pv", "battery", "vehicle", "heat_pump"
DEVICE_TABLES = {
    BATTERY: "[battery]",
    VEHICLE: "[[population.vehicle]]",
    HEAT_PUMP: "[population.heat_pump]",
}
OWN_KEYS = (
    *("homes", "load", "pv", "bus", "load_percent", "pv_min_w", "pv_max_w"),
    *(f"{kind}_percent" for kind in (PV, *DEVICE_TABLES)),
)
"""Keys that steer the draws. All others are those of a [[participant]]."""
PLANT_KEYS = ("technology", "commissioned", "generation_mg_per_kwh", "export_max_w")
"""Participant keys that only the homes with PV receive."""
_PLANNED_KEYS = (VEHICLE, HEAT_PUMP, "deferrable", "flexible", "export_max_w")
"""Participant keys that, like a battery, give a home something to plan."""
_SEPARATOR = "\n"
"""Joins the entries of a list of names; no series or bus has it in its name."""


@dataclass(frozen=True, slots=True)
class Site:
    """The profiles and the connection of a generated home."""

    load: str
    pv: str = ""
    bus: str = ""
    load_nominal_w: int = 0
    pv_nominal_w: int = 0


def generate_homes(
    top: TableReader,
    rows: Sequence[TableReader],
    offered: DataSources,
    seed: int,
    read_member: Callable[[TableReader, Site], Member],
) -> tuple[Member, ...]:
    """Draw the homes of [population], recording problems in the reader.

    Args:
        top: the scenario file.
        rows: its [[participant]] tables, which exist beside the homes.
        offered: the series and buses that exist.
        seed: the scenario's seed.
        read_member: reads the keys of a [[participant]] at a site.
    """
    table = top.table("population")
    names = [f"home-{n}" for n in range(1, table.integer("homes", 1, HOMES_MAX) + 1)]
    for row in rows:
        if row.get_raw("id") in names:
            row.problem("id", f"{row.get_raw('id')!r} is a home of [population]; rename it")
    percents = _read_shares(top, table)
    if offered.of_grid:
        listed = [row.get_raw("load") for row in rows]
        sites = _draw_grid_sites(table, names, seed, listed)
    else:
        sites = _draw_file_sites(table, names, seed, offered, needs_pv=percents[PV] > 0)
    sites = _connect(table, sites, seed, offered)
    table.refuse(("id",), "the homes are named home-1, home-2 and so on")
    table.refuse((BATTERY, "own_battery"), "[battery] and battery_percent give the batteries")
    template = {key: table.get_raw(key) for key in table.unknown()}
    # A fully equipped home comes first, so that mistakes show whatever the shares and the seed.
    sample_keys = _select_keys(template, names[0], {PV, VEHICLE, HEAT_PUMP})
    sample = _read_home(table, sample_keys, replace(sites[0], pv="pv"), read_member)
    equipment = _draw_equipment(names, percents, seed)
    # As in the bundled village, a home that prefers nearby sellers has its feeder as its area.
    has_feeders = _is_simbench(offered) or (offered.of_grid and not offered.has_network)
    areas = simbench.feeder_of_bus() if sample.preference.near and has_feeders else {}
    # Checking devices against the run's days is slow, and homes differ in few of their keys.
    models: dict[tuple[frozenset[str], str | None, bool], Member] = {}
    members = []
    for name, site in zip(names, sites, strict=True):
        if not table.is_valid:
            return (sample,)
        own_site = site if PV in equipment[name] else replace(site, pv="", pv_nominal_w=0)
        area = areas.get(site.bus)
        kind = (frozenset(equipment[name]), area, bool(own_site.pv))
        if kind not in models:
            keys = _select_keys(template, name, equipment[name])
            if area:
                keys.setdefault("area", area)
            models[kind] = _read_home(table, keys, own_site, read_member)
        members.append(_copy_to_site(models[kind], name, own_site))
    return tuple(members)


def _copy_to_site(model: Member, name: str, site: Site) -> Member:
    return replace(
        model,
        participant_id=name,
        bus=site.bus,
        load_column=site.load,
        pv_column=site.pv,
        load_nominal_w=site.load_nominal_w,
        pv_nominal_w=site.pv_nominal_w,
    )


def _read_shares(top: TableReader, table: TableReader) -> dict[str, int]:
    """Read the percentage of all homes that have each kind of equipment."""
    percents = {PV: table.integer("pv_percent", 0, 100, default=0)}
    for kind, header in DEVICE_TABLES.items():
        key = f"{kind}_percent"
        is_described = top.has(kind) if kind == BATTERY else table.get_raw(kind) is not None
        usual = percents[PV] if kind == BATTERY else 100
        percents[kind] = table.integer(key, 0, 100, default=usual if is_described else 0)
        if percents[kind] and not is_described:
            table.problem(key, f"is {percents[kind]}, but there is no {header}; add that table")
    return percents


def _draw_equipment(
    names: Sequence[str], percents: Mapping[str, int], seed: int
) -> dict[str, set[str]]:
    """Give each kind of equipment to its share of the homes, rounded half up."""
    equipment: dict[str, set[str]] = {name: set() for name in names}
    for kind, percent in percents.items():
        # Batteries follow the order of the plants, so that the homes with PV get them first.
        order = _shuffle(names, seed, PV if kind == BATTERY else kind)
        for name in order[: (len(names) * percent + 50) // 100]:
            equipment[name].add(kind)
    return equipment


def _draw_grid_sites(
    table: TableReader, names: Sequence[str], seed: int, listed: Collection[object]
) -> list[Site]:
    """Give each home one of SimBench's households that no [[participant]] has, and a plant."""
    table.refuse(("load", "pv"), "the homes are drawn from SimBench's households and plants")
    table.refuse(("from", "to"), "members can join and leave only with profiles from files")
    percent = table.integer("load_percent", 1, LOAD_PERCENT_MAX, default=100)
    min_w = table.integer("pv_min_w", 1, PV_MAX_W, default=DEFAULT_PV_W[0])
    max_w = table.integer("pv_max_w", 1, PV_MAX_W, default=DEFAULT_PV_W[1])
    if min_w > max_w and not table.faulty("pv_min_w", "pv_max_w"):
        table.problem("pv_min_w", f"{min_w} is above pv_max_w = {max_w}; change one of the two")
    if min_w < SIZE_MIN <= max_w:  # the drawn plants, which are checked later, rarely reveal this
        table.warn(f"population.pv_min_w{IMPLAUSIBLE}{describe_small_size(min_w, 'W')}")
    loads = simbench.grid_loads()
    households = [name for name, load in loads.items() if load.profile.startswith("H0")]
    free = [name for name in households if name not in listed] or households
    plants = sorted({plant.profile for plant in simbench.grid_generators().values()})
    return [
        Site(
            load=loads[household].profile,
            pv=plants[_draw(seed, "pv profile", name) % len(plants)],
            bus=loads[household].bus,
            load_nominal_w=loads[household].nominal_w * percent // 100,
            pv_nominal_w=min_w + _draw(seed, "pv power", name) % (max(0, max_w - min_w) + 1),
        )
        for name, household in zip(names, _deal(free, len(names), seed, "load"), strict=True)
    ]


def _draw_file_sites(
    table: TableReader, names: Sequence[str], seed: int, offered: DataSources, *, needs_pv: bool
) -> list[Site]:
    """Give each home one of the listed series of load, and one of generation."""
    reason = "series from files are not scaled"
    table.refuse(("load_percent", "pv_min_w", "pv_max_w"), reason)
    dealt = []
    for key, is_required in (("load", True), ("pv", needs_pv)):
        allowed = "a list of series, from which each home gets one"
        text = table.text(key, allowed, default=None if is_required else "", joined=_SEPARATOR)
        series = text.split(_SEPARATOR)
        for name in filter(None, series):
            if offered.tables and (message := series_problem(offered.tables, name)):
                table.problem(key, message)
        dealt.append(_deal(series, len(names), seed, key))
    return [Site(load, pv) for load, pv in zip(*dealt, strict=True)]


def _connect(table: TableReader, sites: list[Site], seed: int, offered: DataSources) -> list[Site]:
    """Spread the homes evenly over the listed buses, or else over the network's usual ones."""
    text = table.text("bus", "a list of buses", default="", joined=_SEPARATOR)
    connections = offered.connections
    if connections is None:
        if not offered.has_network and offered.of_grid is not None:
            table.refuse(("bus",), "the scenario has no network.reference")
        return sites
    if not text and offered.of_grid and _is_simbench(offered):
        return sites
    buses = text.split(_SEPARATOR) if text else sorted(connections.home_buses)
    _check_buses(table, buses, connections)
    dealt = _deal(buses or [""], len(sites), seed, "bus")
    return [replace(site, bus=bus) for site, bus in zip(sites, dealt, strict=True)]


def _check_buses(table: TableReader, buses: Sequence[str], connections: Connections) -> None:
    if not buses:
        table.problem("bus", f"{connections.reference} supplies no bus; add an external grid")
    for bus in buses:
        if bus not in connections.buses:
            hint = closest(bus, connections.buses) or "; correct it"
            table.problem("bus", f"{shown(bus)} is not a bus of {connections.reference}{hint}")
        elif bus not in connections.supplied:
            table.problem("bus", no_supply(bus, connections))


def _is_simbench(offered: DataSources) -> bool:
    return offered.connections is not None and offered.connections.reference == simbench.REFERENCE


def _select_keys(
    template: Mapping[str, Any], name: str, equipment: Collection[str]
) -> dict[str, Any]:
    """Return the keys of the [[participant]] that a home with this equipment would have."""
    absent = {VEHICLE, HEAT_PUMP}.difference(equipment).union(() if PV in equipment else PLANT_KEYS)
    keys = {key: value for key, value in template.items() if key not in absent}
    if BATTERY not in equipment and keys.keys().isdisjoint(_PLANNED_KEYS):
        keys.pop("planning", None)  # A participant with nothing to plan would reject it.
    return keys | {"id": name, "own_battery": BATTERY in equipment}


def _read_home(
    table: TableReader,
    keys: Mapping[str, Any],
    site: Site,
    read_member: Callable[[TableReader, Site], Member],
) -> Member:
    """Read one home, and report its problems as those of [population]."""
    findings = Findings("")
    row = TableReader(keys, findings, "population")
    for key in OWN_KEYS:
        row.has(key)  # The message about an unknown key then suggests these too.
    member = read_member(row, site)
    for problem in findings.problems:
        table.problem(problem.where.removeprefix(": population."), problem.message)
    return member


def _draw(seed: int, purpose: str, name: str) -> int:
    """Return a 256-bit random number that depends on nothing but the arguments."""
    digest = sha256(f"population\n{purpose}\n{seed}\n{name}".encode()).digest()
    return int.from_bytes(digest, "big")


def _shuffle(names: Iterable[str], seed: int, purpose: str) -> list[str]:
    return sorted(names, key=lambda name: _draw(seed, f"order of {purpose}", name))


def _deal(choices: Sequence[str], count: int, seed: int, purpose: str) -> list[str]:
    """Draw `count` choices without replacement, and start over when all have been used."""
    order = _shuffle(dict.fromkeys(choices), seed, f"{purpose} choices")
    return [order[index % len(order)] for index in range(count)]
