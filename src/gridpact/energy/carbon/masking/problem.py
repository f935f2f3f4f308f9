"""The outsourced linear system of one snapshot, and the carbon flow rates from its solution.

These are the (n + m) equations of [SUN23], with a virtual node in every branch. The sweeps in
`carbon` solve the same system with n unknowns. The full form is kept here because branch flows are
audited too.
"""

from dataclasses import dataclass
from typing import TYPE_CHECKING

import numpy as np
from scipy.sparse import csc_array, csr_array, eye_array
from scipy.sparse.csgraph import breadth_first_order

from gridpact.energy.carbon.checks import TracingError, check_flow
from gridpact.energy.carbon.kernels import DEAD_MW

if TYPE_CHECKING:
    from gridpact.core.model.carbon import FloatArray, IntArray, SolvedFlow


@dataclass(frozen=True, slots=True)
class Problem:
    """The system A_u X = B of one snapshot, with N = buses + branches nodes and g sources."""

    matrix: csc_array
    """Upstream distribution matrix A_u, shape (N, N).

    It is the identity minus the shares of throughflow that each node sends to the others. A node
    without flow has only its diagonal entry.
    """
    right: FloatArray
    """Right-hand side B: the power of each source at its bus, in MW; shape (N, g)."""
    through_mw: FloatArray
    """Throughflow P of each node, shape (N,)."""
    demand_mw: FloatArray
    """Demand P_L, shape (N,): the load at each bus and the signed loss of each branch."""
    buses: int
    """Number of buses; they are the first nodes, followed by the branches."""

    @property
    def source_mw(self) -> FloatArray:
        """Power of each source, shape (g,)."""
        total: FloatArray = self.right.sum(axis=0)
        return total


@dataclass(frozen=True, slots=True)
class Rates:
    """Carbon flow rates of one snapshot, in t/h."""

    load: FloatArray
    """Rate of all loads at each bus, shape (buses,). Source: [SUN23], 4.2.4."""
    branch: FloatArray
    """Rate entering each branch, shape (branches,). Source: [SUN23], 4.2.4."""
    loss: FloatArray
    """Rate of each branch's loss, shape (branches,). Source: [SUN23], 4.2.4."""


def problem_of(flow: SolvedFlow, snapshot: int = 0) -> Problem:
    """Build the linear system of one snapshot.

    Raises:
        InputError: the flow is not a valid power flow solution; all snapshots are checked.
        TracingError: power circulates in a loop that no source feeds.

    Source: [SUN23], 4.1.1. Ours: the deviations documented at `carbon.trace`.
    """
    check_flow(flow)
    network = flow.network
    buses, branches = len(network.bus_ids), len(network.branch_ids)
    nodes = buses + branches
    virtual = buses + np.arange(branches)
    p_source = flow.p_source_mw[snapshot]
    right = np.zeros((nodes, len(p_source)))
    right[network.source_bus, np.arange(len(p_source))] = p_source
    through = right.sum(axis=1)
    demand = np.zeros(nodes)
    np.add.at(demand, network.load_bus, flow.p_load_mw[snapshot])
    into, out_of, power = [], [], []
    for ends, p in (
        (network.from_bus, flow.p_from_mw[snapshot]),
        (network.to_bus, flow.p_to_mw[snapshot]),
    ):
        enters, leaves = p > DEAD_MW, p < -DEAD_MW
        into += [virtual[enters], ends[leaves]]
        out_of += [ends[enters], virtual[leaves]]
        power += [p[enters], -p[leaves]]
        demand[virtual] += np.where(enters | leaves, p, 0.0)
    rows, columns, mw = np.concatenate(into), np.concatenate(out_of), np.concatenate(power)
    np.add.at(through, rows, mw)
    _reject_unfed_loops(flow, snapshot, rows, columns, right, through)
    share = np.divide(mw, through[columns], out=np.zeros_like(mw), where=through[columns] > 0.0)
    inflow = csc_array((share, (rows, columns)), shape=(nodes, nodes))
    return Problem(csc_array(eye_array(nodes) - inflow), right, through, demand, buses)


def carbon_rates(problem: Problem, x_mw: FloatArray, t_per_mwh: FloatArray) -> Rates:
    """Compute the carbon flow rates of loads, branches and losses.

    Args:
        x_mw: X, shape (N, g), the power from each source through each node, in MW.
        t_per_mwh: source intensities, shape (g,); those of offline units are ignored.
    """
    carbon = x_mw @ np.where(problem.source_mw > 0.0, t_per_mwh, 0.0)
    live = problem.through_mw > DEAD_MW
    demand_share = np.divide(
        problem.demand_mw, problem.through_mw, where=live, out=np.zeros_like(carbon)
    )
    consumed, buses = demand_share * carbon, problem.buses
    return Rates(consumed[:buses], carbon[buses:], consumed[buses:])


def _reject_unfed_loops(
    flow: SolvedFlow,
    snapshot: int,
    rows: IntArray,
    columns: IntArray,
    right: FloatArray,
    through: FloatArray,
) -> None:
    """Reject circulating power that no source reaches, because it makes the matrix singular."""
    nodes = len(through)
    start = np.flatnonzero(right.any(axis=1))
    super_source = np.full(len(start), nodes)  # An extra node that feeds all sources.
    edges = np.concatenate([columns, super_source]), np.concatenate([rows, start])
    shape = (nodes + 1, nodes + 1)
    graph = csr_array((np.ones(len(edges[0])), edges), shape=shape)
    reached = np.zeros(nodes + 1, dtype=np.bool_)
    reached[breadth_first_order(graph, nodes, return_predecessors=False)] = True
    unreachable = np.flatnonzero(~reached[:nodes] & (through > DEAD_MW))
    if len(unreachable):
        names = (*flow.network.bus_ids, *flow.network.branch_ids)
        raise TracingError(
            f"snapshot {snapshot}: power through {names[int(unreachable[0])]} comes from no "
            "source, so it has no origin; correct the flows of its branches"
        )
