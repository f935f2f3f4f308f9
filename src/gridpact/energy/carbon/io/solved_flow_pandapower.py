"""Conversion of the results in a pandapower file to the input of carbon tracing.

This serves networks with elements that gridpact's own power flow does not model. Sources, loads and
busbars are named as in `solved_flow_grid`.

Source: pandapower's documentation of its elements' result tables, release 3.5.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, NamedTuple

import numpy as np

from gridpact.core.errors import InputError, Problem, shown
from gridpact.core.model.carbon import FlowNetwork, LoadKind, SolvedFlow, SourceKind
from gridpact.core.model.grid import Bus
from gridpact.energy.carbon import MeterPolicy, check_flow, metered
from gridpact.energy.grid.pandapower_json import read_frames
from gridpact.energy.grid.rows import Row, Source
from gridpact.energy.grid.topology import UnionFind

if TYPE_CHECKING:
    from collections.abc import Iterator

    from gridpact.energy.grid.pandapower_tables import Frames

REMEDY = "solve the network with pandapower.runpp, and save it again"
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


def read_results(
    text: str, reference: str, policy: MeterPolicy
) -> tuple[SolvedFlow, tuple[Bus, ...]] | None:
    """Return the flow in a pandapower file and its buses, or None if the file is not solved.

    Raises:
        InputError: the results are incomplete or do not balance, as after an edit of the network.
    """
    frames, values = read_frames(text, reference)
    if not frames.get("res_bus") or not (values.get("converged") or values.get("OPF_converged")):
        return None
    reader = _ResultReader(frames, reference)
    flow = reader.build_flow(policy)
    reader.source.raise_if_invalid()
    try:
        check_flow(flow)
    except InputError as error:
        place = error.problems[0].where.partition(": ")[2]
        message = (
            "the results do not balance here. If the network has changed since it was solved, "
            f"{REMEDY}. DC buses and branches with a negative resistance cannot be traced"
        )
        raise InputError([Problem(f"{reference}: {place}", message)]) from error
    return flow, reader.buses


class _ResultReader:
    """Joins each element with its result, and collects the problems in `source`."""

    def __init__(self, frames: Frames, reference: str) -> None:
        self._frames = frames
        self._reference = reference
        self.source = Source(reference)
        self.buses = tuple(
            Bus(
                f"bus-{row.integer('index', low=0)}",
                row.text("name", ""),
                row.number("vn_kv"),
                row.flag("in_service", default=True),
            )
            for row in self._list_rows("bus")
        )
        self._bus_index = {bus.bus_id: index for index, bus in enumerate(self.buses)}
        self._bus_ids = list(self._bus_index)
        """The network's buses, then the star points of transformers with three windings."""

    def build_flow(self, policy: MeterPolicy) -> SolvedFlow:
        """Build the single snapshot, with one node for each busbar."""
        sources, loads = self._read_terminals(policy)
        branches = [*self._read_branches(), *self._read_windings()]
        busbars = UnionFind(len(self._bus_ids))
        for row in self._list_rows("switch"):
            if row.text("et", "") != "b" or not row.flag("closed", default=True):
                continue
            ends = self._find_bus(row, "bus"), self._find_bus(row, "element")
            if row.number("z_ohm", 0) > 0.0:
                powers_mw = (row.number(f"res_p_{end}_mw", 0) for end in ("from", "to"))
                branches.append(_Branch(_name(row, "switch"), *ends, *powers_mw))
            elif all(self.buses[end].in_service for end in ends):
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
        return SolvedFlow(
            network,
            np.array([[source.p_mw for source in sources]]),
            np.array([[load.p_mw for load in loads]]),
            np.array([[branch.p_from_mw for branch in branches]]),
            np.array([[branch.p_to_mw for branch in branches]]),
        )

    def _read_terminals(self, policy: MeterPolicy) -> tuple[list[_Terminal], list[_Terminal]]:
        """Return the sources and the loads."""
        load_mw, generated_mw = np.zeros((2, len(self.buses)))
        imports, exports, shunts = [], [], []
        for table in ("ext_grid", *_GENERATORS, *_CONSUMERS, "shunt"):
            for row in self._list_rows(table):
                bus = self._find_bus(row, "bus")
                sign = 1 if table in {"ext_grid", *_GENERATORS} else -1
                injected_mw = sign * row.number("res_p_mw", 0)
                in_service = row.flag("in_service", default=True)
                if injected_mw and not in_service:
                    row.problem(f"is out of service, but has a result; {REMEDY}")
                fed_in_mw, drawn_mw = max(0.0, injected_mw), max(0.0, -injected_mw)
                if table == "ext_grid" or (in_service and row.flag("slack", default=False)):
                    name = _name(row, "gen" if table == "gen" else "external-grid")
                    imports.append(_Terminal(name, bus, SourceKind.IMPORT, fed_in_mw))
                    exports.append(_Terminal(f"export:{name}", bus, LoadKind.EXPORT, drawn_mw))
                elif table == "shunt" and drawn_mw:
                    name = f"shunt:{_name(row, table)}"
                    shunts.append(_Terminal(name, bus, LoadKind.SHUNT, drawn_mw))
                else:
                    load_mw[bus] += drawn_mw
                    generated_mw[bus] += fed_in_mw
        load_mw, generated_mw = metered(load_mw, generated_mw, policy)
        plants = [
            _Terminal(f"generation:{self._bus_ids[bus]}", bus, SourceKind.GENERATION, p_mw)
            for bus, p_mw in enumerate(generated_mw.tolist())
            if p_mw
        ]
        consumers = [
            _Terminal(self._bus_ids[bus], bus, LoadKind.CONSUMPTION, p_mw)
            for bus, p_mw in enumerate(load_mw.tolist())
        ]
        return imports + plants, consumers + exports + shunts

    def _read_branches(self) -> Iterator[_Branch]:
        for table, (prefix, first, second) in _BRANCHES.items():
            for row in self._list_rows(table):
                yield _Branch(
                    _name(row, prefix),
                    self._find_bus(row, f"{first}_bus"),
                    self._find_bus(row, f"{second}_bus"),
                    row.number(f"res_p_{first}_mw", 0),
                    row.number(f"res_p_{second}_mw", 0),
                )

    def _read_windings(self) -> Iterator[_Branch]:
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
                yield _Branch(f"{name}-{side}", bus, star, p_mw, loss_mw - p_mw)

    def _list_rows(self, table: str) -> Iterator[Row]:
        """Yield a table's rows, with the columns of their results under the prefix `res_`."""
        results = {str(row["index"]): row for row in self._frames.get(f"res_{table}", [])}
        for cells in self._frames.get(table, []):
            result = results.get(str(cells["index"]), {})
            values = cells | {f"res_{column}": value for column, value in result.items()}
            row = Row(self.source, f"{self._reference}: {table} {shown(cells['index'])}", values)
            # Release 2 has no results for switches.
            if not result and table != "switch" and row.flag("in_service", default=True):
                row.problem(f"has no result; {REMEDY}")
            yield row

    def _find_bus(self, row: Row, column: str) -> int:
        bus_id = f"bus-{row.integer(column, low=0)}"
        if bus_id not in self._bus_index:
            row.problem(f"{column} names {bus_id}, which does not exist; correct it")
            self.source.raise_if_invalid()
        return self._bus_index[bus_id]


def _name(row: Row, prefix: str) -> str:
    return f"{prefix}-{row.integer('index', low=0)}"
