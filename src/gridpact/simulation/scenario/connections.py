"""The [network] table of a scenario file, and the buses at which members can be connected."""

import re
from dataclasses import dataclass
from typing import TYPE_CHECKING

from gridpact.core.errors import InputError, closest, shown
from gridpact.core.model import NetworkPolicy
from gridpact.core.model.grid import CurtailmentRule, GridLimits
from gridpact.core.model.routes import RoutingMethod
from gridpact.energy.metering.import_warnings import list_network_warnings
from gridpact.simulation.scenario import simbench

if TYPE_CHECKING:
    from collections.abc import Sequence
    from pathlib import Path

    from gridpact.energy.tables.table import Table
    from gridpact.energy.tables.toml_table import TableReader

FORMS = "simbench:CODE | pandapower:FILE | pgm:FILE | csv:FOLDER | none"
RULES = {
    "none": None,
    "pro_rata": CurtailmentRule.PRO_RATA,
    "last_in_first_out": CurtailmentRule.LAST_IN_FIRST_OUT,
}
METHODS = {"none": None, "greedy": RoutingMethod.GREEDY, "optimal": RoutingMethod.OPTIMAL}
POLICY_KEYS = (
    "curtailment",
    "vm_min_pu",
    "vm_max_pu",
    "loading_max_percent",
    "power_factor_permille",
    "routing",
)
"""Keys that apply only if the scenario has a network."""
VM_MIN_PU = (0.5, 0.99)
VM_MAX_PU = (1.01, 1.5)
"""Ranges of the voltage limits. Both stay 0.01 pu from nominal, because the severity of a violation
is relative to that distance.
"""
LOADING_MAX_PERCENT = (1.0, 1000.0)
POWER_FACTOR_PERMILLE = (500, 1000)
LEDGER_ID = re.compile(r"[ -~]{1,100}")
"""Pattern of the bus and branch IDs that the ledger can record as the site of a curtailment."""


@dataclass(frozen=True, slots=True)
class Connections:
    """The buses of a network."""

    reference: str
    buses: frozenset[str]
    supplied: frozenset[str]
    """Buses with a path to an external grid."""
    home_buses: frozenset[str] = frozenset()
    """Supplied buses of the lowest voltage level; only those with a load, if any has one."""


@dataclass(frozen=True, slots=True)
class DataSources:
    """The data that participants can refer to: file columns, or loads and plants of the grid."""

    of_grid: bool | None
    """Whether the profiles are SimBench's, so that `load` and `pv` name grid units rather than
    columns. None if the source is unknown and names cannot be checked."""
    tables: Sequence[Table] | None
    """The files whose columns participants name; None if the columns are unknown."""
    has_network: bool
    """Whether members are connected to buses."""
    connections: Connections | None
    """Buses of the network; None if there is no network or it could not be read."""


def read_network(
    table: TableReader, folder: Path, version: int, *, of_grid: bool | None
) -> tuple[NetworkPolicy | None, Connections | None]:
    """Read the network policy and the network's buses.

    Args:
        table: the [network] table; its `region` key is read with the tariff.
        folder: base of relative paths.
        version: the scenario's version.
        of_grid: whether the profiles are those of the built-in grid, which is then the default
            network; None if that is unknown.

    Returns:
        The policy, which is None without a network, and the buses, which are None if the network
        cannot be read.
    """
    reference = table.text("reference", FORMS, default=simbench.REFERENCE if of_grid else "")
    defaults = GridLimits()
    policy = NetworkPolicy(
        reference=reference,
        folder=folder,
        # Real communities never curtail a trade, and neither do all markets or the paired run.
        rule=table.choice("curtailment", RULES, default="none" if version > 1 else "pro_rata"),
        limits=GridLimits(
            vm_min_pu=table.real("vm_min_pu", *VM_MIN_PU, default=defaults.vm_min_pu),
            vm_max_pu=table.real("vm_max_pu", *VM_MAX_PU, default=defaults.vm_max_pu),
            loading_max_percent=table.real(
                "loading_max_percent", *LOADING_MAX_PERCENT, default=defaults.loading_max_percent
            ),
        ),
        power_factor_permille=table.integer(
            "power_factor_permille", *POWER_FACTOR_PERMILLE, default=930
        ),
        routing=table.choice("routing", METHODS, default="none"),
    )
    if table.faulty("reference"):
        return policy, None
    if reference in {"", "none"}:
        if of_grid is not None:
            table.refuse(POLICY_KEYS, "the scenario has no network.reference")
        return None, None
    return policy, _load_connections(table, policy)


def _load_connections(table: TableReader, policy: NetworkPolicy) -> Connections | None:
    from gridpact.energy.grid import load_network, supplied_buses, unsupplied

    try:
        network = load_network(policy.reference, policy.folder)
    except InputError as error:
        for problem in error.problems:
            is_key = problem.where == table.where("reference")
            table.problem("reference", problem.message if is_key else str(problem))
        return None
    buses = frozenset(bus.bus_id for bus in network.buses)
    branches = [line.line_id for line in network.lines]
    branches += [transformer.transformer_id for transformer in network.transformers]
    bad_ids = [name for name in (*sorted(buses), *branches) if not LEDGER_ID.fullmatch(name)]
    if bad_ids:
        table.problem(
            "reference",
            f"{policy.reference}: {shown(bad_ids[0])} and {len(bad_ids) - 1} more ids cannot be "
            "named in the ledger; allowed: 1 to 100 printable ASCII characters; rename them",
        )
    supplied = supplied_buses(network)
    islands = [] if supplied == buses else [str(problem) for problem in unsupplied(network)]
    table.warn(*list_network_warnings(network.reference, network.unsupported, islands))
    levels_kv = {bus.bus_id: bus.nominal_kv for bus in network.buses if bus.bus_id in supplied}
    lowest_kv = min(levels_kv.values(), default=0.0)
    lowest = frozenset(bus for bus, level_kv in levels_kv.items() if level_kv == lowest_kv)
    loaded = lowest.intersection(load.bus for load in network.loads if load.p_w > 0)
    return Connections(policy.reference, buses, supplied, loaded or lowest)


def read_bus(row: TableReader, places: Connections, usual: str = "") -> str:
    """Read a member's bus from its row, defaulting to `usual` if that is not empty."""
    allowed = f"a bus of {places.reference}, such as {min(places.buses)!r}"
    bus = row.text("bus", allowed, default=usual or None)
    if not bus or row.faulty("bus"):
        return ""
    if bus not in places.buses:
        hint = closest(bus, places.buses) or "; correct it"
        origin = "" if row.get_raw("bus") else ", where the load is in SimBench's grid,"
        row.problem("bus", f"{shown(bus)}{origin} is not known; allowed: {allowed}{hint}")
    elif bus not in places.supplied:
        row.problem("bus", no_supply(bus, places))
    return bus


def no_supply(bus: str, places: Connections) -> str:
    """Return the error message, with a remedy, for a bus without supply."""
    example = f", such as {min(places.supplied)!r}" if places.supplied else ""
    return (
        f"{bus} has no path to an external grid of {places.reference}; allowed: the "
        f"{len(places.supplied)} buses with supply{example}; connect the member to one of them, or "
        "close a switch, add a line or an external grid"
    )
