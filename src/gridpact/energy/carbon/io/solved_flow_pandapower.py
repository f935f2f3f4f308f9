"""Conversion of a pandapower network's saved results to the input of carbon tracing.

Sources, loads and busbars are named as in `solved_flow_grid`. pandapower keeps its results when a
network is edited, so they are checked against its present set points, switches and branches.

Source: pandapower's documentation of its elements' result tables, release 3.5.
"""

import math
from typing import TYPE_CHECKING, NamedTuple

import numpy as np

from gridpact.core.errors import InputError, Problem, shown
from gridpact.core.model.carbon import FlowNetwork, LoadKind, SolvedFlow, SourceKind
from gridpact.core.model.grid import Bus
from gridpact.energy.carbon import MeterPolicy, check_flow
from gridpact.energy.carbon.io.solved_flow_units import Unit, attach_units
from gridpact.energy.grid.pandapower_equations import compute_powers, fits_branch
from gridpact.energy.grid.pandapower_json import DEFAULT_HZ, PandapowerNet
from gridpact.energy.grid.rows import Row, Source
from gridpact.energy.grid.topology import UnionFind, format_ids

if TYPE_CHECKING:
    from collections.abc import Iterator

_QUESTION = (
    "the network has changed since its results were saved. Which do you mean? For the network as "
    "it is, solve it again with pandapower, or call pandapower.toolbox.clear_result_tables so that "
    "gridpact solves it. For the saved results, undo the change"
)
_CHANGES_SHOWN = 10
_EQUAL_MW = 1e-7
"""Difference below which two powers are equal; older files have only ten decimals."""
_OPEN_END_MW = 1e-4
"""Power that a solver's residual may leave at the open end of a branch."""
_EQUAL_DEGREE = 1e-3
_RESIDUAL_SHARE = 1e-5
"""Mismatch that an optimal power flow may leave at a bus, as a share of all sources' power."""
_CONSUMERS = ("load", "asymmetric_load", "motor", "storage", "ward", "xward")
"""Tables in whose results a positive power is consumption."""
_GENERATORS = ("gen", "sgen", "asymmetric_sgen")
_BRANCHES = {
    "line": ("line", "from", "to"),
    "trafo": ("transformer", "hv", "lv"),
    "impedance": ("impedance", "from", "to"),
    "dcline": ("dcline", "from", "to"),
    "tcsc": ("tcsc", "from", "to"),
}
"""Prefix of the ids and names of the two ends, by table."""
_SWITCH_TYPES = {"line": "l", "trafo": "t"}
_WINDINGS = ("hv", "mv", "lv")


class _Branch(NamedTuple):
    branch_id: str
    from_bus: int
    to_bus: int
    p_from_mw: float
    p_to_mw: float


class _Terminal(NamedTuple):
    """A source or a load."""

    name: str
    bus: int
    kind: int
    p_mw: float


class SavedFlow(NamedTuple):
    """The saved results of a network."""

    flow: SolvedFlow
    buses: tuple[Bus, ...]
    unit_buses: list[tuple[str, str]]
    """The id of each unit, and that of its bus."""
    left_out: tuple[str, ...]


def read_results(net: PandapowerNet, policy: MeterPolicy) -> SavedFlow | None:
    """Return a solved network's flow, or None if voltage-dependent loads leave it unbalanced.

    Raises:
        InputError: the results are invalid, or the network has changed since they were saved.
    """
    reader = _ResultReader(net)
    flow = _spread_residuals(reader.build_flow(policy))
    reader.source.raise_if_invalid()
    changes = list(dict.fromkeys(reader.changes))[:_CHANGES_SHOWN]
    try:
        check_flow(flow, locate=lambda _: net.reference)
    except InputError as error:
        # pandapower solves with the mean ZIP shares of a bus, but reports each load with its own.
        if not changes and reader.has_zip_loads and not net.values.get("OPF_converged"):
            return None
        message = (
            "the results do not balance here. An element was moved, removed or switched, or it "
            "cannot be traced, as DC buses and branches with a negative resistance cannot"
        )
        changes = changes or [Problem(error.problems[0].where, message)]
    if changes:
        raise InputError([*changes, Problem(net.reference, _QUESTION, "results_outdated")])
    left_out = ["no new power flow was solved: the network's saved pandapower results are traced"]
    if reader.unsupplied:
        left_out.append(f"{format_ids(reader.unsupplied)}: no supply in the saved results")
    unit_buses = [(unit.unit_id, reader.buses[unit.bus].bus_id) for unit in reader.units]
    return SavedFlow(flow, reader.buses, unit_buses, tuple(left_out))


def _spread_residuals(flow: SolvedFlow) -> SolvedFlow:
    """Divide the solver's small mismatch at each bus among its branches, by their power."""
    network = flow.network
    count = len(network.bus_ids)
    ends = np.append(network.from_bus, network.to_bus)
    end_mw = np.append(flow.p_from_mw, flow.p_to_mw)
    surplus_mw = (
        np.bincount(network.source_bus, flow.p_source_mw[0], count)
        - np.bincount(network.load_bus, flow.p_load_mw[0], count)
        - np.bincount(ends, end_mw, count)
    )
    gross_mw = np.bincount(ends, np.abs(end_mw), count)
    is_residual = (np.abs(surplus_mw) <= _RESIDUAL_SHARE * flow.p_source_mw.sum()) & (gross_mw > 0)
    share = np.divide(surplus_mw, gross_mw, out=np.zeros(count), where=is_residual)
    from_mw, to_mw = (end_mw + share[ends] * np.abs(end_mw)).reshape(2, 1, -1)
    return SolvedFlow(network, flow.p_source_mw, flow.p_load_mw, from_mw, to_mw)


class _ResultReader:
    """Joins each element with its result; collects faults in `source`, and edits in `changes`."""

    def __init__(self, net: PandapowerNet) -> None:
        self._net = net
        self.source = Source(net.reference)
        self.changes: list[Problem] = []
        self.units: list[Unit] = []
        self.unsupplied: list[str] = []
        self.has_zip_loads = False
        self._slack_mw: float | None = None
        """Power that a distributed slack adds for each unit of `slack_weight`."""
        self._bus_rows = list(self._list_rows("bus"))
        # A DC power flow has no losses, but keeps the voltage magnitudes of an earlier AC one.
        results = (row for name in ("res_line", "res_trafo") for row in net.frames.get(name, []))
        self._is_ac = any(row.get("pl_mw") or row.get("ql_mvar") for row in results)
        # A bus without supply has no angle.
        self._va_degree = [
            row.number("res_va_degree") if row.has_value("res_va_degree") else math.inf
            for row in self._bus_rows
        ]
        self.buses = tuple(
            Bus(
                f"bus-{row.integer('index', low=0)}",
                row.text("name", ""),
                row.number("vn_kv"),
                row.flag("in_service", default=True),
            )
            for row in self._bus_rows
        )
        self._bus_index = {bus.bus_id: index for index, bus in enumerate(self.buses)}
        self._bus_ids = list(self._bus_index)
        """The network's buses, then the star points of transformers with three windings."""

    def build_flow(self, policy: MeterPolicy) -> SolvedFlow:
        """Build the single snapshot, with one node for each busbar."""
        sources, loads = self._read_terminals()
        switches = list(self._list_rows("switch"))
        open_ends = {
            (row.text("et", ""), row.integer("element", low=0), self._find_bus(row, "bus"))
            for row in switches
            if not row.flag("closed", default=True)
        }
        branches = [*self._read_branches(open_ends), *self._read_windings(open_ends)]
        busbars = UnionFind(len(self._bus_ids))
        for row in switches:
            if row.text("et", "") != "b" or not row.flag("closed", default=True):
                continue
            ends = self._find_bus(row, "bus"), self._find_bus(row, "element")
            if row.number("z_ohm", 0) > 0.0:
                powers_mw = (row.number(f"res_p_{end}_mw", 0) for end in ("from", "to"))
                branches.append(_Branch(_name(row, "switch"), *ends, *powers_mw))
            elif all(self.buses[end].in_service for end in ends):
                if not math.isclose(*(self._va_degree[end] for end in ends), abs_tol=_EQUAL_DEGREE):
                    self._note_change(row, "connects buses that it did not connect in the results")
                busbars.join(*ends)
        first_buses, node = np.unique(busbars.roots(), return_inverse=True)
        network = FlowNetwork(
            bus_ids=tuple(self._bus_ids[bus] for bus in first_buses.tolist()),
            branch_ids=tuple(branch.branch_id for branch in branches),
            from_bus=node[[branch.from_bus for branch in branches]],
            to_bus=node[[branch.to_bus for branch in branches]],
            source_ids=tuple(source.name for source in sources),
            source_bus=node[[source.bus for source in sources]],
            source_kind=np.array([source.kind for source in sources], np.int64),
            load_ids=tuple(load.name for load in loads),
            load_bus=node[[load.bus for load in loads]],
            load_kind=np.array([load.kind for load in loads], np.int64),
        )
        flow = SolvedFlow(
            network,
            np.array([[source.p_mw for source in sources]]),
            np.array([[load.p_mw for load in loads]]),
            np.array([[branch.p_from_mw for branch in branches]]),
            np.array([[branch.p_to_mw for branch in branches]]),
        )
        return attach_units(flow, self.units, policy)

    def _read_terminals(self) -> tuple[list[_Terminal], list[_Terminal]]:
        """Collect `units`, and return the imports and the loads, with the buses still at 0 MW."""
        imports, exports, shunts = [], [], []
        for table in ("ext_grid", *_GENERATORS, *_CONSUMERS, "shunt"):
            for row in self._list_rows(table):
                bus = self._find_bus(row, "bus")
                name = _name(row, "external-grid" if table == "ext_grid" else table)
                sign = 1 if table in {"ext_grid", *_GENERATORS} else -1
                injected_mw = sign * row.number("res_p_mw", 0)
                in_service = row.flag("in_service", default=True)
                if not (in_service and self.buses[bus].in_service) and injected_mw:
                    self._note_change(row, "is out of service, but has a result")
                fed_in_mw, drawn_mw = max(0.0, injected_mw), max(0.0, -injected_mw)
                if table == "ext_grid":
                    imports.append(_Terminal(name, bus, SourceKind.IMPORT, fed_in_mw))
                    exports.append(_Terminal(f"export:{name}", bus, LoadKind.EXPORT, drawn_mw))
                elif table == "shunt" and drawn_mw:
                    shunts.append(_Terminal(f"shunt:{name}", bus, LoadKind.SHUNT, drawn_mw))
                else:
                    self.units.append(Unit(name, bus, injected_mw))
                    if in_service and self._va_degree[bus] == math.inf:
                        self.unsupplied.append(name)
                if in_service and self._va_degree[bus] != math.inf and row.has_value("res_p_mw"):
                    self._check_set_points(table, row, self._bus_rows[bus])
        consumers = [
            _Terminal(bus.bus_id, index, LoadKind.CONSUMPTION, 0.0)
            for index, bus in enumerate(self.buses)
        ]
        return imports, consumers + exports + shunts

    def _check_set_points(self, table: str, row: Row, bus: Row) -> None:
        """Note a unit whose results differ from its set points, unless the solver chose them."""
        if table == "xward" or row.flag("step_dependency_table", default=False):
            return
        is_optimal = self._net.values.get("OPF_converged")
        is_slack = table == "ext_grid" or row.flag("slack", default=False)
        is_dispatched = is_optimal and row.flag("controllable", default=table == "gen")
        power, at_voltage = compute_powers(table, row, bus)
        self.has_zip_loads |= table == "load" and power != at_voltage
        if not is_optimal and (weight := row.number("slack_weight", 0)):
            if self._slack_mw is None:
                self._slack_mw = (row.number("res_p_mw") - power.real) / weight
            at_voltage += weight * self._slack_mw
        targets = {} if is_slack else {"p_mw": (power.real, at_voltage.real)}
        if self._is_ac:
            targets["q_mvar"] = power.imag, at_voltage.imag
        for column, values in targets.items():
            result = row.number(f"res_{column}", values[0])
            low, high = (
                row.number(f"min_{column}", -math.inf),
                row.number(f"max_{column}", math.inf),
            )
            # The solver's options, which a file lacks, decide whether limits and ZIP shares count.
            limited = min(max(result if is_dispatched else values[0], low), high)
            if not any(_is_equal(result, x) for x in (limited, *(() if is_dispatched else values))):
                wanted = f"{low:.7g} to {high:.7g}" if is_dispatched else f"{values[0]:.7g}"
                unit = "MW" if column == "p_mw" else "Mvar"
                self._note_change(row, f"has {wanted} {unit}, but its result is {result:.7g}")
        # A generator at its reactive limit cannot hold its voltage.
        limits = (row.number(f"{end}_q_mvar", math.inf) for end in ("min", "max"))
        is_free = is_optimal or not self._is_ac or any(_is_equal(power.imag, q) for q in limits)
        if row.has_value("vm_pu") and not is_free:
            vm_pu = row.number("vm_pu")
            if not _is_equal(vm_pu, result := bus.number("res_vm_pu", vm_pu)):
                self._note_change(row, f"has vm_pu = {vm_pu:.7g}, but its result is {result:.7g}")

    def _read_branches(self, open_ends: set[tuple[str, int, int]]) -> Iterator[_Branch]:
        for table, (prefix, *sides) in _BRANCHES.items():
            for row in self._list_rows(table):
                index = row.integer("index", low=0)
                ends = [self._find_bus(row, f"{side}_bus") for side in sides]
                powers_mw = [row.number(f"res_p_{side}_mw", 0) for side in sides]
                is_connected = row.flag("in_service", default=True) and all(
                    self.buses[end].in_service
                    and (_SWITCH_TYPES.get(table), index, end) not in open_ends
                    for end in ends
                )
                # A branch that is open at one end still draws its own losses at the other.
                if not is_connected and min(powers_mw) < -_OPEN_END_MW:
                    self._note_change(row, "is switched off, but its result carries power")
                elif is_connected and not self._fits_branch(table, row, ends):
                    self._note_change(row, "has another impedance, tap or switch than its result")
                yield _Branch(f"{prefix}-{index}", ends[0], ends[1], powers_mw[0], powers_mw[1])

    def _fits_branch(self, table: str, row: Row, ends: list[int]) -> bool:
        supplied = [self._va_degree[end] != math.inf for end in ends]
        if not all(supplied):
            return table == "dcline" or not any(supplied)
        buses = (self._bus_rows[end] for end in ends)
        hertz = self._net.values.get("f_hz", DEFAULT_HZ)
        return fits_branch(table, row.values, hertz, *buses, is_ac=self._is_ac)

    def _note_change(self, row: Row, message: str) -> None:
        self.changes.append(Problem(row.where, message))

    def _read_windings(self, open_ends: set[tuple[str, int, int]]) -> Iterator[_Branch]:
        """Add a star point for each transformer with three windings, and yield its branches."""
        for row in self._list_rows("trafo3w"):
            name, star = _name(row, "transformer3w"), len(self._bus_ids)
            self._bus_ids.append(name)
            powers_mw = [row.number(f"res_p_{side}_mw", 0) for side in _WINDINGS]
            inflow_mw = sum(p_mw for p_mw in powers_mw if p_mw > 0.0)
            for side, p_mw in zip(_WINDINGS, powers_mw, strict=True):
                # Only the total loss is known. The feeding windings share it by their power.
                loss_mw = sum(powers_mw) * p_mw / inflow_mw if p_mw > 0.0 else 0.0
                bus = self._find_bus(row, f"{side}_bus")
                is_open = ("t3", row.integer("index", low=0), bus) in open_ends
                is_off = is_open or not row.flag("in_service", default=True)
                if is_off and abs(p_mw) > _OPEN_END_MW:
                    self._note_change(row, "is switched off, but its result carries power")
                yield _Branch(f"{name}-{side}", bus, star, p_mw, loss_mw - p_mw)

    def _list_rows(self, table: str) -> Iterator[Row]:
        """Yield a table's rows, with the columns of their results under the prefix `res_`."""
        results = {str(row["index"]): row for row in self._net.frames.get(f"res_{table}", [])}
        for cells in self._net.frames.get(table, []):
            result = results.get(str(cells["index"]), {})
            values = cells | {f"res_{column}": value for column, value in result.items()}
            where = f"{self._net.reference}: {table} {shown(cells['index'])}"
            row = Row(self.source, where, values)
            # Release 2 has no results for switches.
            if not result and table != "switch" and row.flag("in_service", default=True):
                self._note_change(row, "has no result")
            yield row

    def _find_bus(self, row: Row, column: str) -> int:
        bus_id = f"bus-{row.integer(column, low=0)}"
        if bus_id not in self._bus_index:
            row.problem(f"{column} names {bus_id}, which does not exist; correct it")
            self.source.raise_if_invalid()
        return self._bus_index[bus_id]


def _is_equal(first: float, second: float) -> bool:
    return math.isclose(first, second, rel_tol=1e-6, abs_tol=_EQUAL_MW)


def _name(row: Row, prefix: str) -> str:
    return f"{prefix.replace('_', '-')}-{row.integer('index', low=0)}"
