"""Curtailment of one slot's trades to the grid's limits; see `docs/reference/grid.md`.

Power flows use floats, but all energies that this module returns are integer Wh.
"""

from collections import Counter
from collections.abc import Callable, Sequence
from dataclasses import dataclass
from typing import TYPE_CHECKING

import numpy as np

from gridpact.core.errors import InputError, Problem, invariant
from gridpact.core.model.grid import (
    BusTrade,
    Curtailment,
    CurtailmentRule,
    DeliverableTrade,
    GridLimits,
    LimitKind,
    Violation,
)
from gridpact.core.units import PERMILLE, QUANTITY_MAX, SECONDS_PER_HOUR
from gridpact.energy.grid.collapse import explain_collapse
from gridpact.energy.grid.limits import (
    Bounds,
    check_limits,
    excess,
    find_violations,
    uniform_bounds,
)

if TYPE_CHECKING:
    from gridpact.core.model.grid import BoolArray, FloatArray, IntArray, PowerFlow
    from gridpact.energy.grid.newton_raphson import GridModel

    FeasibilityCheck = Callable[[PowerFlow], BoolArray]

SLACK_PERCENT = 0.1
SLACK_PU = 1e-4
"""Voltage by which trades may worsen a pre-existing violation, in per unit.

It is below the resolution of grid meters and above the effect that distant trades have through
losses.
"""
PROBE_SHARE = 1e-3
"""Finite-difference step for the sensitivity of a violation to each trade.

It is a share of all traded power: small enough to approximate the derivative, and large enough to
exceed the solver's rounding error.
"""
SENSITIVITY_MIN_SHARE = 0.01
"""Minimum sensitivity, relative to the largest, at which a trade contributes to a violation.

Trades below this threshold act only through losses.
"""
ROUNDS_MAX = 100
"""Number of rounds after which all trades are curtailed together; a typical slot needs a few."""
LEVELS = 65
"""Number of curtailment levels tried in one batch if full curtailment does not clear a
violation."""


@dataclass(slots=True)
class _Slot:
    """Curtailment state of one slot: its trades and their remaining energy."""

    model: GridModel
    rule: CurtailmentRule
    seller: IntArray
    """Bus index of each seller, shape (T,)."""
    buyer: IntArray | None
    """Bus index of each buyer, shape (T,); None if the buyers' draw is part of the baseline."""
    order: IntArray
    """Trade indices in chronological order, shape (T,)."""
    baseline_w: FloatArray
    """Active load of each bus without the trades, shape (1, B)."""
    baseline_q_var: FloatArray
    """Reactive load of each bus, shape (1, B)."""
    w_per_wh: float
    energy_wh: IntArray
    """Traded energy, shape (T,)."""
    kept_wh: IntArray
    """Energy remaining after curtailment, shape (T,); updated by `clear`."""
    bound_by: list[list[str]]
    """Ids of the buses and branches that curtailed each trade; updated by `clear`."""

    def flow(self, kept_wh: FloatArray | IntArray) -> PowerFlow:
        """Solve the power flow for the given trade energies, shape (S, T)."""
        power_w = np.asarray(kept_wh, dtype=np.float64) * self.w_per_wh
        load_w = np.repeat(self.baseline_w, len(power_w), axis=0)
        # Sum in chronological order, so that rounding does not depend on the input order.
        ordered_w = power_w[:, self.order].T
        if self.buyer is None:
            np.add.at(load_w.T, self.seller[self.order], -ordered_w)
        else:
            ends = np.stack([self.seller[self.order], self.buyer[self.order]], axis=1)
            np.add.at(load_w.T, ends, np.stack([-ordered_w, ordered_w], axis=1))
        return self.model.flow(load_w, np.repeat(self.baseline_q_var, len(power_w), axis=0))

    def drop_unsupplied(self) -> None:
        """Fully curtail trades whose seller or buyer is at a de-energised bus."""
        for buses in [self.seller] if self.buyer is None else [self.seller, self.buyer]:
            for trade in np.flatnonzero(~self.model.topology.supplied[buses]):
                self.kept_wh[trade] = 0
                self.bound_by[trade].append(self.model.network.buses[buses[trade]].bus_id)

    def clear(self, bounds: Bounds, flow: PowerFlow) -> list[Violation]:
        """Curtail `kept_wh` until no bound is violated; `bounds` must hold without any trade.

        Args:
            flow: the power flow at the current `kept_wh`.

        Returns:
            the violations, in the order in which they were cleared.
        """
        cleared: list[Violation] = []
        curtailed_groups: list[IntArray] = []
        while violations := find_violations(flow, bounds):
            worst = violations[0]
            if worst.kind == LimitKind.COLLAPSE:
                worst = _locate_collapse(self.model, flow)
            flowing = self._flowing_trades()
            invariant(len(flowing) > 0, f"a limit is violated although no trade flows: {worst}")
            before = self.kept_wh
            if len(cleared) < ROUNDS_MAX:
                self.kept_wh = self._curtail_group(
                    self._contributing_trades(worst, flowing), _limit_check(worst)
                )
            else:
                self.kept_wh = self._curtail_group(flowing, _bounds_check(bounds))
            curtailed_groups.append(np.flatnonzero(self.kept_wh < before))
            for trade in curtailed_groups[-1]:
                self.bound_by[trade].append(worst.element)
            cleared.append(worst)
            flow = self.flow(self.kept_wh[np.newaxis])
        # A later round can relieve an earlier violation, so some energy may fit again.
        if len(curtailed_groups) > 1:
            for group in curtailed_groups:
                self._restore(group, _bounds_check(bounds))
        return cleared

    def _flowing_trades(self) -> IntArray:
        """Return the indices of the trades that still transfer power between different busbars."""
        if self.buyer is None:
            return np.flatnonzero(self.kept_wh)
        busbar = self.model.topology.busbar
        return np.flatnonzero((self.kept_wh > 0) & (busbar[self.seller] != busbar[self.buyer]))

    def _contributing_trades(self, worst: Violation, flowing: IntArray) -> IntArray:
        """Return the trades among `flowing` whose reduction would relieve the violation."""
        if worst.kind == LimitKind.COLLAPSE:
            return flowing
        probe_wh = PROBE_SHARE * float(self.kept_wh.sum())
        probes_wh = np.repeat(self.kept_wh[np.newaxis].astype(np.float64), len(flowing) + 1, axis=0)
        probes_wh[np.arange(len(flowing)), flowing] -= probe_wh
        overshoot = excess(self.flow(probes_wh), worst)
        relief = overshoot[-1] - overshoot[:-1]
        relief_max = relief.max()
        return flowing[relief >= SENSITIVITY_MIN_SHARE * relief_max] if relief_max > 0 else flowing

    def _curtail_group(self, group: IntArray, is_feasible: FeasibilityCheck) -> IntArray:
        """Curtail the trades in `group` just enough to be feasible; return every trade's energy."""
        pro_rata = self.rule == CurtailmentRule.PRO_RATA
        top = PERMILLE if pro_rata else int(self.kept_wh[group].sum())

        def check_levels(levels: Sequence[int]) -> BoolArray:
            return is_feasible(
                self.flow(np.array([self._at_level(group, level) for level in levels]))
            )

        low, high = 0, top
        if not check_levels([0])[0]:
            # Full curtailment overshoots and reverses the violation, so scan for a feasible level.
            levels = sorted({top * step // LEVELS for step in range(LEVELS)})
            feasible_at = np.flatnonzero(check_levels(levels))
            if not len(feasible_at):
                return self._at_level(group, 0)
            low = levels[feasible_at[-1]]
            high = [*levels, top][feasible_at[-1] + 1]
        return self._at_level(
            group, _bisect_level(low, high, lambda level: bool(check_levels([level])[0]))
        )

    def _restore(self, group: IntArray, is_feasible: FeasibilityCheck) -> None:
        """Give energy back to the trades in `group` where later curtailments freed capacity."""
        curtailed_wh = self.energy_wh[group] - self.kept_wh[group]
        pro_rata = self.rule == CurtailmentRule.PRO_RATA
        top = PERMILLE if pro_rata else int(curtailed_wh.sum())

        def restore_level(level: int) -> IntArray:
            kept_wh = self.kept_wh.copy()
            if pro_rata:
                kept_wh[group] += curtailed_wh * level // PERMILLE
            else:
                kept_wh += self._keep_earliest(self.energy_wh - self.kept_wh, group, level)
            return kept_wh

        def check_level(level: int) -> bool:
            return bool(is_feasible(self.flow(restore_level(level)[np.newaxis]))[0])

        level = top if check_level(top) else _bisect_level(0, top, check_level)
        self.kept_wh = restore_level(level)

    def _at_level(self, group: IntArray, level: int) -> IntArray:
        """Return the trade energies with `group` curtailed to a level.

        Pro rata, each trade keeps `level` per mille. Otherwise the group keeps its earliest `level`
        Wh.
        """
        kept_wh = self.kept_wh.copy()
        if self.rule == CurtailmentRule.PRO_RATA:
            kept_wh[group] = kept_wh[group] * level // PERMILLE
            return kept_wh
        kept_wh[group] = self._keep_earliest(kept_wh, group, level)[group]
        return kept_wh

    def _keep_earliest(self, energy_wh: IntArray, group: IntArray, level: int) -> IntArray:
        """Return the energy per trade when `group` keeps only `level` Wh, oldest trades first."""
        by_time = self.order[np.isin(self.order, group)]
        end_wh = np.cumsum(energy_wh[by_time])
        start_wh = end_wh - energy_wh[by_time]
        first_wh = np.zeros_like(energy_wh)
        first_wh[by_time] = np.clip(level - start_wh, 0, energy_wh[by_time])
        return first_wh


def curtail(
    model: GridModel,
    trades: Sequence[BusTrade],
    baseline_w: FloatArray | IntArray,
    rule: CurtailmentRule,
    limits: GridLimits,
    *,
    slot_length_s: int,
    baseline_q_var: FloatArray | IntArray | None = None,
    fixed_demand: bool = False,
) -> Curtailment:
    """Curtail trades under the given rule until the grid is within its limits.

    Args:
        model: the network, with B buses.
        trades: the trades of one slot; each transfers active power at a constant rate.
        baseline_w: shape (B,), net load of each bus without the trades, in W; positive =
            consumption.
        rule: how curtailment is shared among the trades.
        limits: the limits for all buses and branches.
        slot_length_s: slot length, > 0.
        baseline_q_var: shape (B,), reactive load of each bus; positive = inductive. Defaults to
            zero.
        fixed_demand: buyers draw the traded energy whatever is curtailed, so that a cut only lowers
            the seller's feed-in. Violations that their draw causes count as pre-existing.

    Returns:
        the delivered and curtailed energy of each trade, the binding constraints, and the
        violations that exist without any trade. Trades are only prevented from worsening these
        pre-existing violations.

    Raises:
        InputError: unknown buses, negative energies, duplicate trade ids, invalid limits, or a
            baseline of the wrong shape.
    """
    check_limits(limits)
    _validate_trades(model, trades, slot_length_s)
    energy_wh = np.array([trade.energy_wh for trade in trades], dtype=np.int64)
    by_time = sorted(range(len(trades)), key=lambda i: (trades[i].made, trades[i].trade_id))
    seller, buyer = _bus_indices(model, trades)
    w_per_wh = SECONDS_PER_HOUR / slot_length_s
    load_w = _as_snapshot(model, baseline_w, "baseline_w")
    if fixed_demand:
        load_w = load_w + np.bincount(buyer, energy_wh, load_w.shape[1]) * w_per_wh
    slot = _Slot(
        model,
        rule,
        seller,
        None if fixed_demand else buyer,
        np.array(by_time, dtype=np.int64),
        load_w,
        _as_snapshot(model, 0.0 if baseline_q_var is None else baseline_q_var, "baseline_q_var"),
        w_per_wh,
        energy_wh,
        energy_wh.copy(),
        [[] for _ in trades],
    )
    slot.drop_unsupplied()
    flows = slot.flow(np.stack([np.zeros_like(energy_wh), slot.kept_wh]))
    base_case = flows.snapshot(0)
    if base_case.converged[0]:
        pre_existing = find_violations(base_case, uniform_bounds(base_case, limits))
        binding = slot.clear(_relax_limits(base_case, limits), flows.snapshot(1))
    else:
        pre_existing, binding = (_locate_collapse(model, base_case),), []
    return Curtailment(
        tuple(
            DeliverableTrade(
                trade.trade_id,
                kept_wh,
                trade.energy_wh - kept_wh,
                tuple(dict.fromkeys(filter(None, bound_by))) if kept_wh < trade.energy_wh else (),
            )
            for trade, kept_wh, bound_by in zip(
                trades, slot.kept_wh.tolist(), slot.bound_by, strict=True
            )
        ),
        tuple(binding),
        pre_existing,
    )


def _bisect_level(low: int, high: int, is_feasible: Callable[[int], bool]) -> int:
    """Bisect between feasible `low` and infeasible `high`; return the feasible boundary level."""
    while high - low > 1:
        middle = (low + high) // 2
        if is_feasible(middle):
            low = middle
        else:
            high = middle
    return low


def _validate_trades(model: GridModel, trades: Sequence[BusTrade], slot_length_s: int) -> None:
    problems = []
    if slot_length_s <= 0:
        problems.append(Problem("slot_length_s", f"must be above 0, but is {slot_length_s}"))
    for name, count in Counter(trade.trade_id for trade in trades).items():
        if count > 1:
            problems.append(Problem(f"trade {name}", f"occurs {count} times; make ids unique"))
    for trade in trades:
        for side, bus in (("seller", trade.seller_bus), ("buyer", trade.buyer_bus)):
            if bus not in model.position:
                message = f"{side}'s bus {bus!r} does not exist in the network; correct it"
                problems.append(Problem(f"trade {trade.trade_id}", message))
        if not 0 <= trade.energy_wh <= QUANTITY_MAX:
            message = f"energy_wh = {trade.energy_wh}; allowed: 0 to {QUANTITY_MAX}; correct it"
            problems.append(Problem(f"trade {trade.trade_id}", message))
    if problems:
        raise InputError(problems)


def _bus_indices(model: GridModel, trades: Sequence[BusTrade]) -> tuple[IntArray, IntArray]:
    sellers = [model.position[trade.seller_bus] for trade in trades]
    buyers = [model.position[trade.buyer_bus] for trade in trades]
    return np.array(sellers, dtype=np.int64), np.array(buyers, dtype=np.int64)


def _as_snapshot(model: GridModel, values: FloatArray | IntArray | float, name: str) -> FloatArray:
    """Convert per-bus values to a single snapshot of shape (1, B)."""
    buses = len(model.network.buses)
    row = np.asarray(values, dtype=np.float64)
    if row.ndim and row.shape != (buses,):
        message = f"has shape {row.shape}; allowed: ({buses},), one value per bus; correct it"
        raise InputError([Problem(name, message)])
    return np.broadcast_to(row, (1, buses))


def _relax_limits(base_case: PowerFlow, limits: GridLimits) -> Bounds:
    """Relax each limit that the base case violates to the base-case value plus a slack."""
    bounds = uniform_bounds(base_case, limits)
    voltage, loading = base_case.vm_pu[0], base_case.loading_percent[0]
    with np.errstate(invalid="ignore"):  # Where the value is NaN, the limit stays unchanged.
        return Bounds(
            np.where(voltage < bounds.vm_min_pu, voltage - SLACK_PU, bounds.vm_min_pu),
            np.where(voltage > bounds.vm_max_pu, voltage + SLACK_PU, bounds.vm_max_pu),
            np.where(
                loading > bounds.loading_max_percent,
                loading + SLACK_PERCENT,
                bounds.loading_max_percent,
            ),
        )


def _limit_check(violation: Violation) -> FeasibilityCheck:
    return lambda flow: excess(flow, violation) <= 0


def _bounds_check(bounds: Bounds) -> FeasibilityCheck:
    def is_feasible(flow: PowerFlow) -> BoolArray:
        feasible = np.ones(len(flow.converged), dtype=np.bool_)
        feasible[[violation.snapshot for violation in find_violations(flow, bounds)]] = False
        return feasible

    return is_feasible


def _locate_collapse(model: GridModel, flow: PowerFlow) -> Violation:
    """Return the collapse of the first snapshot as a violation at the weakest bus."""
    bus = explain_collapse(model, flow, 0).bus
    return Violation(LimitKind.COLLAPSE, 0, bus, np.nan, np.nan, np.inf)
