"""The grid operator in a trading day: curtailment of trades and power flow of metered energy."""

import dataclasses
import time
from functools import cached_property
from typing import TYPE_CHECKING, NamedTuple

import numpy as np

from gridpact.core.model import BranchPeak, BusBand, GridResult, SlotGrid, SlotPaths, TradeCut
from gridpact.core.model.grid import BusTrade, LimitKind, Violation
from gridpact.core.units import SECONDS_PER_HOUR
from gridpact.energy.grid import (
    GridModel,
    explain_collapse,
    lagging_q_var,
    load_at_buses,
    load_network,
    unsupplied,
    violations,
)
from gridpact.energy.grid.feed_in import SlotCheck
from gridpact.energy.grid.headroom import Headroom
from gridpact.operations.carbon_tracing import Connections
from gridpact.simulation.runner.paths import DeliverableFlows, Router, plan_delivery

if TYPE_CHECKING:
    from collections.abc import Sequence

    from gridpact.core.model import Member, NetworkPolicy, Slot
    from gridpact.core.model.grid import CurtailmentRule, PowerFlow
    from gridpact.core.quantize import FloatArray, IntArray
    from gridpact.ledger.rules.paths import RoutesPayload
    from gridpact.simulation.runner.market_agents import PhysicalFlows, Trade

    Energies = Sequence[Sequence[int]]
    """Energy in Wh, indexed by slot and then by member."""

PLACE_MAX = 100
"""Maximum length of a branch or bus name in a transaction."""
WHOLE_NETWORK = "network"
"""Location reported when a voltage collapse cannot be attributed to a branch or bus."""
HEADROOM_BUSES_MAX = 500
"""Largest network for which `Headroom` is used; its cost grows with the square of the buses."""


class DeliverableTrades(NamedTuple):
    """Curtailment and routing result for the trades of a slot."""

    cuts: tuple[TradeCut, ...]
    """Curtailments of the trades that the network cannot carry in full."""
    paths: SlotPaths | None
    """Paths of the delivered energy; None without routing, or if some of it has no path."""


def list_connections(policy: NetworkPolicy, members: Sequence[Member]) -> Connections:
    """Return where a scenario's members are connected."""
    names, buses = [member.participant_id for member in members], [member.bus for member in members]
    return Connections(policy.reference, policy.power_factor_permille, names, buses)


class GridOperator:
    """The scenario's network model, evaluated slot by slot."""

    def __init__(self, policy: NetworkPolicy, members: Sequence[Member]) -> None:
        self.policy = policy
        self._members = members
        self._buses = [member.bus for member in members]
        self.connections = list_connections(policy, members)
        self.network = load_network(policy.reference, policy.folder)
        self.model = GridModel(self.network)
        self._vm_min_pu: FloatArray = np.full(len(self.network.buses), np.inf)
        self._vm_max_pu: FloatArray = np.full(len(self.network.buses), -np.inf)
        branches = len(self.network.lines) + len(self.network.transformers)
        self._loading_max: FloatArray = np.full(branches, -np.inf)
        self._has_collapsed = False
        self._router: Router | None = None
        if policy.routing is not None:
            self._router = Router(self.network, policy.limits, policy.routing)
        self.spent_s = 0.0
        """Total time spent on power flows, in seconds."""

    def routes(self) -> RoutesPayload | None:
        """Return the data from which replicas recompute the paths; None without routing."""
        return None if self._router is None else self._router.routes(self._members)

    def can_carry_all(self, slot: Slot, expected_wh: Sequence[int] | IntArray) -> bool:
        """Return True only if `carry` would neither curtail nor route anything in this slot.

        Trades only divide the expected exchange, so the flow with all of them is the same for any.
        """
        if self.policy.rule is None:
            return self._router is None
        if self._router is not None or len(self.network.buses) > HEADROOM_BUSES_MAX:
            return False
        export_w = np.array(expected_wh, np.float64) * (SECONDS_PER_HOUR / slot.length_s)
        # Feed-in has no reactive power, as in `lagging_q_var`.
        load_va = np.maximum(export_w, export_w * (-1000 / self.policy.power_factor_permille))
        return self._headroom.is_sufficient(load_va)

    @cached_property
    def _headroom(self) -> Headroom:
        return Headroom(self.model, self._buses, self.policy.limits)

    def carry(
        self, slot: Slot, expected_wh: Sequence[int], trades: Sequence[Trade], *, is_shared: bool
    ) -> tuple[DeliverableTrades, list[int]]:
        """Curtail a cleared slot's trades to the network limits and route the remainder.

        Trades are in matching order; `expected_wh` is positive for export. `is_shared` says
        whether settlement shares all metered feed-in, with or without a contract.

        Returns:
            The result, and each member's curtailed sales in Wh that it may still feed in, because
            withholding them would relieve no limit; empty if there are none.
        """
        started = time.perf_counter()
        if self.can_carry_all(slot, expected_wh):
            self.spent_s += time.perf_counter() - started
            return DeliverableTrades((), None), []
        requested = [
            BusTrade(
                str(trade.number),
                self._buses[trade.seller],
                self._buses[trade.buyer],
                trade.energy_wh,
                trade.number,
            )
            for trade in trades
        ]
        ends = {
            trade.number: (
                self._members[trade.seller].participant_id,
                self._members[trade.buyer].participant_id,
            )
            for trade in trades
        }
        exempt: dict[int, int] = {}
        if self.policy.rule is None:
            queue = self._router.route_all(requested, slot.length_s) if self._router else None
            flows = DeliverableFlows((), queue)
        else:
            check = self._build_check(slot, expected_wh, trades, self.policy.rule)
            flows, exempt = plan_delivery(requested, check, self._router, is_shared=is_shared)
        paths = None
        if self._router is not None and flows.queue is not None:
            paths = self._router.paths(requested, ends, flows.queue, slot.length_s)
        missing = {shortfall.trade: shortfall for shortfall in flows.undelivered}
        cuts = tuple(
            TradeCut(
                trade.number,
                *ends[trade.number],
                trade.energy_wh,
                missing[trade.number].energy_wh,
                _sanitize_location(missing[trade.number].bound_by),
            )
            for trade in trades
            if trade.number in missing
        )
        exempt_wh = [0] * len(self._members) if exempt else []
        for trade in trades:
            if trade.number in exempt:
                exempt_wh[trade.seller] += exempt[trade.number]
        self.spent_s += time.perf_counter() - started
        return DeliverableTrades(cuts, paths), exempt_wh

    def _build_check(
        self, slot: Slot, expected_wh: Sequence[int], trades: Sequence[Trade], rule: CurtailmentRule
    ) -> SlotCheck:
        """Return the check of a slot, whose baseline is the expected exchange outside trades."""
        baseline_wh = list(expected_wh)
        for trade in trades:
            baseline_wh[trade.seller] -= trade.energy_wh
            baseline_wh[trade.buyer] += trade.energy_wh
        w_per_wh = SECONDS_PER_HOUR / slot.length_s
        expected_w, member_baseline_w = (
            -np.array([expected_wh, baseline_wh], dtype=np.float64) * w_per_wh
        )
        baseline_w, q_var = self._at_buses(
            np.stack([member_baseline_w, self._q_var(expected_w)], axis=1)
        )
        return SlotCheck(self.model, baseline_w, q_var, rule, self.policy.limits, slot.length_s)

    def observe(
        self,
        first: int,
        slots: Sequence[Slot],
        delivered: Sequence[PhysicalFlows],
        cuts: Sequence[tuple[TradeCut, ...]],
    ) -> tuple[PowerFlow, list[SlotGrid]]:
        """Solve the power flows of the metered energies and list the limit violations.

        Args:
            first: index of the first slot in the run.
            slots, delivered, cuts: one entry for each of the consecutive slots.
        """
        started = time.perf_counter()
        net_wh, load_wh = zip(
            *((delivery.net_wh, delivery.load_wh) for delivery in delivered), strict=True
        )
        flow = self.solve(slots, net_wh, load_wh)
        np.fmin(self._vm_min_pu, np.fmin.reduce(flow.vm_pu), out=self._vm_min_pu)
        np.fmax(self._vm_max_pu, np.fmax.reduce(flow.vm_pu), out=self._vm_max_pu)
        np.fmax(self._loading_max, np.fmax.reduce(flow.loading_percent), out=self._loading_max)
        self._has_collapsed |= not flow.converged.all()
        by_slot: list[list[Violation]] = [[] for _ in slots]
        for violation in violations(flow, self.policy.limits):
            by_slot[violation.snapshot].append(
                dataclasses.replace(violation, snapshot=first + violation.snapshot)
            )
        extremes = _locate_extremes(flow)
        summaries = [
            self._summarize_flow(
                slot.length_s / SECONDS_PER_HOUR,
                flow,
                row,
                extremes[row],
                tuple(by_slot[row]),
                cuts[row],
            )
            if flow.converged[row]
            else self._summarize_collapse(first + row, flow, row, cuts[row])
            for row, slot in enumerate(slots)
        ]
        self.spent_s += time.perf_counter() - started
        return flow, summaries

    def solve(self, slots: Sequence[Slot], net_wh: Energies, load_wh: Energies) -> PowerFlow:
        """Solve the power flows of slots, given net export and gross load.

        The gross load draws the reactive power.
        """
        return self.connections.solve(self.model, [s.length_s for s in slots], net_wh, load_wh)

    def _summarize_flow(
        self,
        hours: float,
        flow: PowerFlow,
        row: int,
        extremes: Sequence[int],
        found: tuple[Violation, ...],
        cuts: tuple[TradeCut, ...],
    ) -> SlotGrid:
        voltage, loading = flow.vm_pu[row], flow.loading_percent[row]
        low, high, peak = extremes
        rated = peak >= 0
        return SlotGrid(
            vm_min_pu=float(voltage[low]),
            vm_min_bus=flow.bus_ids[low],
            vm_max_pu=float(voltage[high]),
            vm_max_bus=flow.bus_ids[high],
            loading_max_percent=float(loading[peak]) if rated else None,
            loading_max_branch=flow.branch_ids[peak] if rated else "",
            losses_wh=float(flow.losses_w[row]) * hours,
            from_outside_wh=float(flow.p_external_mw[row].sum()) * 1e6 * hours,
            cuts=cuts,
            violations=found,
        )

    def _summarize_collapse(
        self, index: int, flow: PowerFlow, row: int, cuts: tuple[TradeCut, ...]
    ) -> SlotGrid:
        """Summarize a slot whose power flow has no solution; the simulation continues."""
        bus = explain_collapse(self.model, flow, row).bus
        nan = float("nan")
        collapse = Violation(LimitKind.COLLAPSE, index, bus, nan, nan, float("inf"))
        return SlotGrid(None, "", None, "", None, "", None, None, cuts, (collapse,))

    def _at_buses(self, load_w: FloatArray) -> FloatArray:
        return load_at_buses(self.network, self._buses, load_w)

    def _q_var(self, load_w: FloatArray) -> FloatArray:
        return lagging_q_var(load_w, self.policy.power_factor_permille / 1000)

    def result(self) -> GridResult:
        """Return the voltage ranges and peak loadings over all slots; None after a collapse."""
        network = self.network

        def get_known(extreme: float) -> float | None:
            return None if self._has_collapsed else _finite_or_none(extreme)

        return GridResult(
            reference=network.reference,
            buses=tuple(
                BusBand(bus.bus_id, get_known(low), get_known(high))
                for bus, low, high in zip(
                    network.buses, self._vm_min_pu, self._vm_max_pu, strict=True
                )
            ),
            branches=tuple(
                BranchPeak(branch, get_known(loading))
                for branch, loading in zip(self.model.branch_ids, self._loading_max, strict=True)
            ),
            unsupported=network.unsupported,
            unsupplied=tuple(str(problem) for problem in unsupplied(network)),
        )


def _locate_extremes(flow: PowerFlow) -> list[list[int]]:
    """Return each snapshot's buses of lowest and highest voltage, and its most loaded branch.

    The branch is -1 if none has a rating.
    """
    low = np.fmin(flow.vm_pu, np.inf).argmin(axis=1)
    high = np.fmax(flow.vm_pu, -np.inf).argmax(axis=1)
    loading = np.pad(flow.loading_percent, ((0, 0), (1, 0)), constant_values=np.nan)
    peak = np.fmax(loading, -np.inf).argmax(axis=1) - 1
    extremes: list[list[int]] = np.stack([low, high, peak], axis=1).tolist()
    return extremes


def _finite_or_none(value: float) -> float | None:
    return float(value) if np.isfinite(value) else None


def _sanitize_location(bound_by: str) -> str:
    """Restrict a location name to printable ASCII and `PLACE_MAX` characters."""
    name = bound_by or WHOLE_NETWORK
    return "".join(c if " " <= c <= "~" else "?" for c in name)[:PLACE_MAX]
