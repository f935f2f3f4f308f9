"""Home energy management: planning a horizon, forecasting the net energy and dispatching slots.

For each slot, the caller gets the order quantity from `expected_net_wh`, and passes the actual load
and generation to `deliver` after clearing. It calls `plan` with a fresh forecast at least once a
day. The planner sees no other home and no market, only the prices that it is given.

Source: [CESDT23], section 3 (the home energy management system). Ours: everything between the
forecast and the meter that the paper leaves open.
"""

from __future__ import annotations

from bisect import bisect_left
from dataclasses import replace
from typing import TYPE_CHECKING, cast

from gridpact.core.errors import InputError, InvariantError, Problem, invariant
from gridpact.core.model.asset_checks import home_problems
from gridpact.core.model.assets import (
    HomePlan,
    HomeSlot,
    Planning,
    PlanOutcome,
    PlanPrices,
    utc_text,
)
from gridpact.core.model.slots import row_of
from gridpact.core.quantize import QuantizeError
from gridpact.core.units import QUANTITY_MAX
from gridpact.simulation.agents.battery_control import BatteryControl
from gridpact.simulation.agents.commands import Commands
from gridpact.simulation.agents.delivery import (
    Dispatch,
    dispatch,
    find_shortfalls,
    list_planned_wh,
    settle,
)
from gridpact.simulation.agents.home_state import home_state
from gridpact.simulation.agents.horizon_builder import build_horizon
from gridpact.simulation.agents.import_limits import build_limiter
from gridpact.simulation.agents.local_planner import plan_for_market
from gridpact.simulation.agents.lp_planner import LinearSolver, PlanSolveError
from gridpact.simulation.agents.strategies import arbitrage, optimise_schedule, self_consumption

if TYPE_CHECKING:
    from collections.abc import Sequence

    from gridpact.core.model import Slot, SlotRow
    from gridpact.core.model.assets import Home, Shortfall
    from gridpact.core.model.grid_terms import LimitSchedule
    from gridpact.operations.agents.slot_costs import SlotOutlook
    from gridpact.operations.agents.storage import Step
    from gridpact.simulation.agents.home_state import HomeState, Run
    from gridpact.simulation.agents.horizon import Horizon, ScheduleOutcome


class HomePlanner:
    """The energy management system of one home.

    Args:
        home: the home and its devices.
        slots: the slots of the run, or only the first if all have the same length.
        solver: LP solver for optimised planning, which homes may share; created if None.
        limits: the grid operator's limits on the import of controllable devices.

    Raises:
        InputError: the home is invalid (all problems are listed), or HiGHS is needed and missing.
    """

    def __init__(
        self,
        home: Home,
        slots: Slot | SlotRow,
        solver: LinearSolver | None = None,
        limits: LimitSchedule | None = None,
    ) -> None:
        row = row_of(slots)
        problems = home_problems(home, row)
        if problems:
            raise InputError(problems)
        if solver is None and home.planning is Planning.OPTIMISED:
            solver = LinearSolver()
        self.home = home
        self.outlooks: dict[int, SlotOutlook] = {}
        """Expectations of the local market by slot start: for all slots of a plan, or none."""
        self._solver = solver
        self._state = home_state(home, row)
        self._limiter = build_limiter(self._state, limits)
        self._plan: HomePlan | None = None
        self._slots: Sequence[Slot] = ()
        """Slots of the current plan."""
        self._starts_s: list[int] = []
        self._forecast_wh: list[int] = []
        self._due_uwh: list[int] = []
        self._prices = PlanPrices((), (), 0)
        self._day_ends: Sequence[int] = ()
        others = home.flexible, home.deferrable, home.vehicles, home.heat_pump, self._limiter
        self.has_only_battery = not any(others)
        """Whether the home has no other device, so that `deliver_battery` applies."""
        self._control: tuple[int, BatteryControl] | None = None
        """Index and control of the next slot in such a home, once its order is known."""

    @property
    def state(self) -> HomeState:
        """The state of the home's devices before the next slot."""
        return self._state

    @property
    def stored_uwh(self) -> int:
        """Drawable energy in the battery now; 0 without one."""
        return self._state.stored_uwh

    def plan(
        self,
        start_s: int,
        slots: int,
        net_wh: Sequence[int],
        prices: PlanPrices,
        day_ends: Sequence[int] = (),
    ) -> HomePlan:
        """Plan the next slots from the home's current state.

        Args:
            start_s: start of the first slot, which is the next to be delivered.
            slots: number of slots T; a day has 92 to 100 quarter hours, and more look beyond it.
            net_wh: T forecasts of generation minus base load, positive for a surplus.
            prices: expected prices of the T slots.
            day_ends: slot counts after which a day ends and the battery's final level is due.

        Returns:
            The plan, which stays in force until the next call.

        Raises:
            InputError: the forecast or prices have the wrong length or are out of range, or the
                start is in the past. The previous plan stays in force.
        """
        problems = self._problems(start_s, slots, net_wh, prices, day_ends)
        if problems:
            raise InputError(problems)
        forecast = [int(value) for value in net_wh]
        row = self._state.row
        ahead = row.following(start_s, slots)
        foresight = build_horizon(
            self._state, ahead, forecast, prices, day_ends, self.outlooks, limiter=self._limiter
        )
        horizon = foresight.horizon
        outcome, rule, status, reason = self._decide(horizon)
        self._forecast_wh, self._slots, self._control = forecast, ahead, None
        self._prices, self._day_ends = prices, day_ends
        self._starts_s = [slot.start_s for slot in ahead]
        self._due_uwh = [0] * slots if horizon.battery is None else horizon.battery.due_uwh
        self._plan = HomePlan(
            start_s=start_s,
            slot_length_s=row.length_s,
            outcome=status,
            reason=reason,
            cost_pico=outcome.cost_pico,
            rule_cost_pico=rule.cost_pico,
            surplus_wh=tuple(outcome.surplus_wh),
            net_wh=tuple(outcome.net_wh),
            wanted_wh=tuple(outcome.wanted_wh),
            battery_wh=tuple(outcome.battery.battery_wh),
            stored_uwh=tuple(outcome.battery.stored_uwh),
            floor_uwh=tuple(outcome.floor_uwh),
            flexible_wh=tuple(foresight.flexible_wh),
            deferrable_wh={
                key: tuple(used)
                for key, used in (*foresight.runs_wh.items(), *outcome.loads_wh.items())
            },
            vehicle_wh={key: tuple(path.battery_wh) for key, path in outcome.vehicles.items()},
            heat_pump_wh=foresight.heating.energy_wh,
            preheat_wh=foresight.heating.preheat_wh,
        )
        return self._plan

    def _problems(
        self,
        start_s: int,
        slots: int,
        net_wh: Sequence[int],
        prices: PlanPrices,
        day_ends: Sequence[int],
    ) -> list[Problem]:
        """Return all problems with the arguments of `plan`."""
        where, row = self.home.participant_id, self._state.row
        problems: list[Problem] = []

        def problem(field: str, message: str) -> None:
            problems.append(Problem(f"{where}: {field}", message))

        start, next_s = utc_text(start_s), self._state.next_s
        if start_s < next_s or row.at(start_s).start_s != start_s:
            problem(
                "start_s",
                f"{start} is not the start of an undelivered slot; start the plan at "
                f"{utc_text(next_s)} or at a later slot boundary",
            )
        if slots < 1:
            problem("slots", f"a plan from {start} cannot have {slots} slots; allowed: 1 or more")
        buy, sell = prices.buy_micro_per_kwh, prices.sell_micro_per_kwh
        for name, values in (
            ("net_wh", net_wh),
            ("prices.buy_micro_per_kwh", buy),
            ("prices.sell_micro_per_kwh", sell),
        ):
            if len(values) != slots:
                problem(
                    name,
                    f"{len(values)} values from {start} on; expected {slots}, one for each slot "
                    f"of {row.length_s} s",
                )
        for number, value in enumerate(net_wh):
            if not -QUANTITY_MAX <= value <= QUANTITY_MAX:
                message = (
                    f"{value} Wh is out of range; allowed: up to {QUANTITY_MAX} in either direction"
                )
                problem(f"net_wh[{number}]", message)
        for number, (buying, selling) in enumerate(zip(buy, sell, strict=False)):
            if not -QUANTITY_MAX <= selling <= buying <= QUANTITY_MAX:
                problem(
                    f"prices[{number}]",
                    f"buying at {buying} and selling at {selling} micro-currency per kWh; allowed: "
                    f"selling <= buying, or trading with oneself would pay, both within "
                    f"{QUANTITY_MAX} of zero",
                )
        if prices.leftover_micro_per_kwh < 0:
            message = f"{prices.leftover_micro_per_kwh} micro-currency per kWh; allowed: 0 or more"
            problem("prices.leftover_micro_per_kwh", message)
        for end in day_ends:
            if not 1 <= end <= slots:
                problem("day_ends", f"{end} is not one of the {slots} slots of the plan")
        return problems

    def _decide(
        self, horizon: Horizon
    ) -> tuple[ScheduleOutcome, ScheduleOutcome, PlanOutcome, str]:
        """Apply the home's strategy; return (plan, self-consumption plan, outcome, reason)."""
        rule = self_consumption(horizon)
        if self.home.planning is Planning.ARBITRAGE:
            return arbitrage(horizon, rule), rule, PlanOutcome.AS_ASKED, ""
        if self.home.planning is Planning.LOCAL_MARKET:
            return plan_for_market(horizon, rule), rule, PlanOutcome.AS_ASKED, ""
        open_to_choice = horizon.battery or horizon.loads or horizon.vehicles
        if self.home.planning is not Planning.OPTIMISED or not open_to_choice:
            return rule, rule, PlanOutcome.AS_ASKED, ""
        invariant(self._solver is not None, "a household with LP planning has no solver")
        try:
            best = optimise_schedule(horizon, self._solver)  # type: ignore[arg-type]
        except (PlanSolveError, QuantizeError) as error:
            return rule, rule, PlanOutcome.SOLVER_FAILED, str(error)
        if best.cost_pico > rule.cost_pico:
            return rule, rule, PlanOutcome.RULE_CHEAPER, ""
        return best, rule, PlanOutcome.AS_ASKED, ""

    def movable_runs(self) -> list[tuple[Run, Sequence[int]]]:
        """Return the non-interruptible loads that have not started, with their planned energies.

        To move such a load, narrow its `window`; the next plan respects it.
        """
        invariant(self._plan is not None, "a household's loads were shifted before it planned")
        planned_wh = self._plan.deferrable_wh  # type: ignore[union-attr]
        return [
            (run, planned_wh.get(run.key, ()))
            for run in self._state.runs
            if not run.load.interruptible and not run.started
        ]

    def get_setpoint_wh(self, start_s: int) -> int:
        """Return the battery's planned energy in the next slot; positive for charging."""
        return self._plan.wanted_wh[self._number(start_s)] if self._plan is not None else 0

    def replace_setpoint(self, start_s: int, battery_wh: int) -> None:
        """Override the battery's planned energy in the next slot; its limits still apply."""
        invariant(self._plan is not None, "a battery setpoint was replaced before the first plan")
        if self._plan is not None and battery_wh != self.get_setpoint_wh(start_s):
            wanted_wh = list(self._plan.wanted_wh)
            wanted_wh[self._number(start_s)] = battery_wh
            self._plan, self._control = replace(self._plan, wanted_wh=tuple(wanted_wh)), None

    def get_commands(self, start_s: int) -> Commands:
        """Return the commands for cars, loads and heat pump that repeat the next slot's plan."""
        if self._plan is None:
            return Commands(0, 0, 0)
        runs, vehicles, preheat_wh = list_planned_wh(self._state, self._plan, self._number(start_s))
        return Commands(sum(vehicles.values()), sum(runs.values()), preheat_wh)

    def expected_net_wh(self, start_s: int) -> int:
        """Return the energy to order for a slot: the meter's reading if the forecast is exact.

        It uses the battery's actual state of charge, so it may differ from the planned value.

        Args:
            start_s: start of the next slot to deliver, which must be within the plan.

        Returns:
            Net energy in Wh, positive for export.
        """
        if self.has_only_battery:
            _, control = self._prepare_battery(start_s)
            return control.compute_net_wh(control.forecast_wh, control.expected)
        number = self._number(start_s)
        devices = self._dispatch(number, self._forecast_wh[number], 0, forecast=True)
        if self._limiter is not None:
            self._limiter.cut(devices, self._slots[number])
        return devices.net_wh

    def deliver(self, start_s: int, load_wh: int, pv_wh: int, *, unmatched_wh: int = 0) -> HomeSlot:
        """Dispatch a slot with the actual load and generation.

        Loads and vehicles run as planned. The battery follows the plan and absorbs the forecast
        error as far as it can, so that the metered energy matches the order.

        Args:
            start_s: start of the next slot to deliver, which must be within the plan.
            load_wh: base load from the profile, >= 0.
            pv_wh: generation, >= 0.
            unmatched_wh: part of the order that neither the market nor the grid fills, such as a
                cut. The battery stores that of an offer (positive), and does not charge that of a
                bid (negative). Leave it at 0 if the grid fills the order at the planned price.

        Returns:
            All flows of the slot. `net_wh` is the metered energy, and `shortfalls` lists the energy
            that was due but is missing.
        """
        if load_wh < 0 or pv_wh < 0:
            raise InvariantError(f"load ({load_wh} Wh) or generation ({pv_wh} Wh) is negative")
        number = self._number(start_s)
        devices = self._dispatch(number, pv_wh - load_wh, unmatched_wh)
        slot, due_uwh, self._control = self._slots[number], self._due_uwh[number], None
        must_catch_up = self._limiter is not None and self._limiter.cut(devices, slot)
        flows = settle(self._state, devices, slot, load_wh=load_wh, pv_wh=pv_wh, due_uwh=due_uwh)
        if (self._state.admit_arrivals() or must_catch_up) and number + 1 < len(self._slots):
            self._plan_rest(number + 1)
        return flows

    def deliver_battery(
        self, start_s: int, surplus_wh: int, unmatched_wh: int
    ) -> tuple[int, Step, tuple[Shortfall, ...]]:
        """Dispatch a slot like `deliver`, in a third of the time, if `has_only_battery` is true.

        Returns:
            The metered energy, the battery's step, and its shortfall if it has one.
        """
        number, control = self._prepare_battery(start_s)
        battery, state = control.correct(surplus_wh, unmatched_wh), self._state
        state.next_s, state.stored_uwh = self._slots[number].end_s, battery.stored_uwh
        self._control, due_uwh = None, self._due_uwh[number]
        shortfalls = find_shortfalls(state, due_uwh) if due_uwh else ()
        return control.compute_net_wh(surplus_wh, battery), battery, shortfalls

    def _prepare_battery(self, start_s: int) -> tuple[int, BatteryControl]:
        if self._control is None or start_s != self._state.next_s:
            number, plan = self._number(start_s), cast("HomePlan", self._plan)
            slot, forecast_wh = self._slots[number], self._forecast_wh[number]
            self._control = number, BatteryControl(self._state, plan, number, slot, forecast_wh)
        return self._control

    def _plan_rest(self, first: int) -> None:
        """Plan again from a slot of the current plan, with the same forecast and prices."""
        prices = replace(
            self._prices,
            buy_micro_per_kwh=self._prices.buy_micro_per_kwh[first:],
            sell_micro_per_kwh=self._prices.sell_micro_per_kwh[first:],
        )
        ends = [end - first for end in self._day_ends if end > first]
        forecast_wh = self._forecast_wh[first:]
        self.plan(self._starts_s[first], len(forecast_wh), forecast_wh, prices, ends)

    def _dispatch(
        self, number: int, base_wh: int, unmatched_wh: int, *, forecast: bool = False
    ) -> Dispatch:
        if self._plan is None:
            raise InvariantError("a slot was dispatched before the first plan")
        return dispatch(
            self._state,
            self._plan,
            number,
            self._slots[number],
            base_wh,
            unmatched_wh,
            forecast=forecast,
        )

    def _number(self, start_s: int) -> int:
        """Return the plan index of the slot at `start_s`, which must be the next to deliver."""
        number = bisect_left(self._starts_s, start_s)
        if start_s != self._state.next_s or number >= len(self._slots):
            raise InvariantError(f"the slot at {utc_text(start_s)} is not the next planned slot")
        return number
