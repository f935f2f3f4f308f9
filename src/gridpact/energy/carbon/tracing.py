"""Carbon flow tracing from sources through solved power flows to loads and losses.

It uses the proportional sharing principle: every outflow of a bus has the mix of its inflows.
"""

from collections.abc import Iterable, Iterator
from typing import TYPE_CHECKING

import numpy as np

from gridpact.core.errors import InputError, Problem, invariant
from gridpact.core.model.carbon import (
    FloatArray,
    FlowNetwork,
    IntArray,
    SolvedFlow,
    SourceShares,
    Trace,
)
from gridpact.energy.carbon.checks import TracingError, check_flow, check_intensity, locate_snapshot
from gridpact.energy.carbon.kernels import branch_mix, sweep_radial
from gridpact.energy.carbon.layout import build_incidence, order_radial
from gridpact.energy.carbon.meshed_kernels import (
    prepare_distribution,
    share_columns,
    sort_buses,
    sweep_ordered,
)

if TYPE_CHECKING:
    from gridpact.energy.carbon.checks import Locate

SOURCES_AT_ONCE = 256
"""Number of share columns computed per block, which bounds memory for many sources."""


def trace(flow: SolvedFlow, t_per_mwh: FloatArray) -> Trace:
    """Compute the carbon intensity of every bus and branch, and thus of loads and losses.

    Args:
        flow: T solved snapshots with B buses, L branches and G sources.
        t_per_mwh: shape (G,) or (T, G), the carbon intensity of each source.

    Returns:
        T snapshots; intensities are NaN where no power flows.

    Raises:
        InputError: the flow does not balance or values are out of range, by snapshot and element.
        TracingError: power circulates in a loop that no source feeds.

    Source: [SUN23], section 4.1, with the equations of [WANG22]: A_u P = P_G with a virtual node in
    every branch. Ours: signed losses, branches fed from both ends, and exact solution of loop
    flows.
    """
    return Tracer(flow.network).trace(flow, t_per_mwh)


def trace_many(parts: Iterable[tuple[SolvedFlow, FloatArray]]) -> Iterator[Trace]:
    """Trace a stream of flows of one network, keeping only one batch in memory.

    Raises:
        InputError, TracingError: as for `trace`; also if the network changes between batches.
    """
    tracer: Tracer | None = None
    for flow, t_per_mwh in parts:
        tracer = Tracer(flow.network) if tracer is None else tracer
        yield tracer.trace(flow, t_per_mwh)


def trace_bounds(
    flow: SolvedFlow, low_t_per_mwh: FloatArray, high_t_per_mwh: FloatArray
) -> tuple[Trace, Trace]:
    """Return lower and upper bounds of the trace for source intensities given as intervals.

    All shares are non-negative, so every intensity is monotonic in every source's intensity.

    Raises:
        InputError, TracingError: as for `trace`; also if a lower bound exceeds its upper bound.
    """
    # NaN marks an offline unit and compares false.
    if (np.asarray(low_t_per_mwh) > np.asarray(high_t_per_mwh)).any():
        message = "exceeds the upper bound for some source; swap the bounds"
        raise InputError([Problem("low_t_per_mwh", message)])
    tracer = Tracer(flow.network)
    return tracer.trace(flow, low_t_per_mwh), tracer.trace(flow, high_t_per_mwh)


class Tracer:
    """A network prepared for repeated tracing."""

    def __init__(self, network: FlowNetwork) -> None:
        self.network = network
        self._incidence = build_incidence(network)
        self._radial = order_radial(self._incidence)
        self._source_position = (
            network.source_bus if self._radial is None else self._radial.place[network.source_bus]
        )

    def trace(
        self, flow: SolvedFlow, t_per_mwh: FloatArray, locate: Locate = locate_snapshot
    ) -> Trace:
        """Trace a flow of this network; arguments and errors are those of the function `trace`.

        `locate` returns the name of a row's snapshot in messages.
        """
        self._check_network(flow)
        check_flow(flow, locate=locate)
        return self.trace_valid_flow(flow, t_per_mwh, locate)

    def trace_valid_flow(
        self, flow: SolvedFlow, t_per_mwh: FloatArray, locate: Locate = locate_snapshot
    ) -> Trace:
        """Trace a flow of this network that has passed `check_flow`."""
        intensity = check_intensity(flow, t_per_mwh, locate)
        bus = self.bus_intensity(flow, intensity, locate)
        branch = np.empty_like(flow.p_from_mw)
        ends = self.network.from_bus, self.network.to_bus
        branch_mix(bus, flow.p_from_mw, flow.p_to_mw, *ends, branch)
        return Trace(flow, intensity, bus, branch)

    def bus_intensity(
        self, flow: SolvedFlow, t_per_mwh: FloatArray, locate: Locate = locate_snapshot
    ) -> FloatArray:
        """Compute only the bus intensities of a flow that has already been validated.

        Args:
            t_per_mwh: shape (T, G), contiguous.

        Returns:
            shape (T, B), in t/MWh; NaN where no power flows.

        Raises:
            TracingError: power circulates in a loop that no source feeds.
        """
        result = np.empty((len(flow.p_source_mw), len(self.network.bus_ids)))
        incidence, radial = self._incidence, self._radial
        p_from, p_to = incidence.columns(flow.p_from_mw), incidence.columns(flow.p_to_mw)
        if radial is not None:
            sweep_radial(
                flow.p_source_mw,
                t_per_mwh,
                self._source_position,
                p_from,
                p_to,
                radial.bus,
                radial.parent,
                radial.branch,
                radial.child_is_from,
                radial.roots,
                result,
            )
            return result
        snapshot, bus = sweep_ordered(
            flow.p_source_mw,
            t_per_mwh,
            self.network.source_bus,
            p_from,
            p_to,
            incidence.from_bus,
            incidence.to_bus,
            incidence.start,
            incidence.incident,
            result,
        )
        if snapshot >= 0:
            raise self._unfed_loop_error(locate(snapshot), bus)
        return result

    def shares(self, flow: SolvedFlow, snapshot: int = 0) -> Iterator[SourceShares]:
        """Yield each source's contribution to the throughflow of each bus, in blocks of sources.

        Dividing a source's column by the bus throughflows gives its shares. The load at a bus draws
        from each source in that proportion.

        Raises:
            InputError, TracingError: as for `trace`.
        """
        self._check_network(flow)
        check_flow(flow)
        incidence = self._incidence
        p_from = incidence.columns(flow.p_from_mw[snapshot : snapshot + 1])[0]
        p_to = incidence.columns(flow.p_to_mw[snapshot : snapshot + 1])[0]
        p_source, source_bus = flow.p_source_mw[snapshot], self.network.source_bus
        ends = incidence.from_bus, incidence.to_bus
        by_bus = incidence.start, incidence.incident
        order, blocks = sort_buses(p_from, p_to, *ends, *by_bus)
        prepared = prepare_distribution(
            p_source, source_bus, p_from, p_to, *ends, *by_bus, order, blocks
        )
        through, out_start, out_bus, out_mw, factors, pivots, unfed_bus = prepared
        if unfed_bus >= 0:
            raise self._unfed_loop_error(locate_snapshot(snapshot), unfed_bus)
        for first in range(0, len(p_source), SOURCES_AT_ONCE):
            sources = np.arange(first, min(first + SOURCES_AT_ONCE, len(p_source)))
            start, bus, p_mw = share_columns(
                sources,
                p_source,
                source_bus,
                order,
                blocks,
                through,
                out_start,
                out_bus,
                out_mw,
                factors,
                pivots,
            )
            yield SourceShares(sources, start, bus, p_mw)

    def _check_network(self, flow: SolvedFlow) -> None:
        ours, theirs = self.network, flow.network
        if ours is not theirs and (
            ours.bus_ids != theirs.bus_ids
            or ours.source_ids != theirs.source_ids
            or not np.array_equal(ours.from_bus, theirs.from_bus)
            or not np.array_equal(ours.to_bus, theirs.to_bus)
            or not np.array_equal(ours.source_bus, theirs.source_bus)
        ):
            message = (
                "belongs to a different network than the tracer; create a Tracer for its network"
            )
            raise InputError([Problem("flow", message)])

    def _unfed_loop_error(self, where: str, bus: int) -> TracingError:
        return TracingError(
            f"{where}: power circulates through bus {self.network.bus_ids[bus]} in a "
            "loop that no source feeds, so it has no origin; correct the flows of its branches"
        )


def dense_shares(shares: Iterable[SourceShares], sources: int, buses: int) -> FloatArray:
    """Assemble the power from each source through each bus as a dense matrix, for small networks.

    Returns:
        shape (B, G), MW: the matrix X of `docs/reference/carbon.md`.
    """
    table = np.zeros((buses, sources))
    for part in shares:
        invariant(
            len(part.start) == len(part.sources) + 1,
            "the shares need one offset per column and a final one",
        )
        column: IntArray = np.repeat(part.sources, np.diff(part.start))
        table[part.bus, column] = part.p_mw
    return table
