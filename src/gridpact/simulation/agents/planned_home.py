"""A simulated home with its current plan. `Fleet` executes the plan, and asks for revisions."""

from copy import copy
from dataclasses import replace
from functools import cache
from operator import add
from typing import TYPE_CHECKING, NamedTuple

from gridpact.core.errors import InputError
from gridpact.core.model.asset_checks import home_problems
from gridpact.core.model.assets import HomePlan, Planning, PlanOutcome
from gridpact.core.quantize import QuantizeError
from gridpact.operations.agents.controller import Mode
from gridpact.simulation.agents.commands import Commands
from gridpact.simulation.agents.forecast_risk import assign_modes
from gridpact.simulation.agents.home_state import home_state
from gridpact.simulation.agents.horizon import Horizon
from gridpact.simulation.agents.horizon_builder import (
    Expectations,
    build_horizon,
    build_markets,
    build_vehicle,
)
from gridpact.simulation.agents.import_limits import build_limiter
from gridpact.simulation.agents.local_planner import plan_for_market
from gridpact.simulation.agents.lp_planner import LinearSolver, PlanSolveError
from gridpact.simulation.agents.peak_pricing import find_peak_w, search_cap_w
from gridpact.simulation.agents.strategies import (
    arbitrage,
    optimise_schedule,
    place_at_once,
    place_by_price,
    self_consumption,
)

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence

    from gridpact.core.model import Slot, SlotRow
    from gridpact.core.model.assets import Home, PlanPrices, Shortfall
    from gridpact.core.model.grid_terms import LimitSchedule
    from gridpact.core.quantize import IntArray
    from gridpact.operations.agents.slot_costs import SlotOutlook
    from gridpact.simulation.agents.horizon import Key, ScheduleOutcome
    from gridpact.simulation.agents.horizon_builder import Foresight
    from gridpact.simulation.agents.peak_pricing import PeakPrice


class _Decision(NamedTuple):
    """The chosen schedule for a horizon, beside that of self-consumption."""

    foresight: Foresight
    chosen: ScheduleOutcome
    rule: ScheduleOutcome
    modes: Sequence[Mode]
    status: PlanOutcome = PlanOutcome.AS_ASKED
    reason: str = ""


class PlannedHome:
    """A home's state and plan; the arguments and errors are those of `HomePlanner`."""

    plan: HomePlan
    _expected: Expectations

    def __init__(
        self, home: Home, row: SlotRow, solver: LinearSolver | None, limits: LimitSchedule | None
    ) -> None:
        if problems := home_problems(home, row):
            raise InputError(problems)
        self.home, self.state = home, home_state(home, row)
        self.limiter = build_limiter(self.state, limits)
        self._solver = (solver or LinearSolver()) if home.planning is Planning.OPTIMISED else None
        self._place = place_at_once if home.planning is Planning.PLAIN else place_by_price
        self.plans_battery = home.battery is not None and home.planning.plans_storage
        self.outlooks: Mapping[int, SlotOutlook] = {}
        """Expectations of the local market by slot start: for all slots of a plan, or none."""
        self.errors_wh: IntArray | None = None
        """Possible errors of the forecast, with the shape (cases, slots)."""
        self.peak: PeakPrice | None = None
        self.import_max_w = 0
        """Under a capacity charge, the highest import that is paid for or planned."""
        self.first = 0
        """Index among `slots` of the first slot of the plan's latest revision."""
        self.vehicle_wh: dict[Key, Sequence[int]] = {}
        """The cars' energies from `first` on, which `admit_cars` may change without the plan."""
        self.vehicle_floor_uwh: dict[Key, list[int]] = {}
        self.shortfalls: list[Shortfall] = []
        self._day_ends_s: list[int] = []

    @property
    def slots(self) -> Sequence[Slot]:
        """The slots for which the plan was first made."""
        return self._expected.slots

    @property
    def forecast_wh(self) -> Sequence[int]:
        """Expected generation minus base load in `slots`."""
        return self._expected.net_wh

    def make_plan(
        self, start_s: int, net_wh: Sequence[int], prices: PlanPrices, day_ends: Sequence[int]
    ) -> HomePlan:
        """Plan for a new forecast, with the validated arguments of `HomePlanner.plan`."""
        slots = self.state.row.following(start_s, len(net_wh))
        markets = build_markets(self.state, slots, net_wh, prices, self.outlooks)
        leftover = prices.leftover_micro_per_kwh
        self._expected = Expectations(slots, net_wh, markets, leftover, day_ends)
        self._day_ends_s = [slots[end - 1].end_s for end in day_ends]
        self.revise(0)
        return self.plan

    def fork(self) -> PlannedHome:
        """Return a copy that can plan far ahead, without activating this home's later stays."""
        twin, state = copy(self), self.state
        twin.state = replace(
            state,
            runs=list(state.runs),
            parked=list(state.parked),
            later_runs=list(state.later_runs),
            later_parked=list(state.later_parked),
        )
        twin.limiter = self.limiter and replace(self.limiter, state=twin.state)
        twin.errors_wh = None
        return twin

    def revise(self, first: int) -> None:
        """Plan again from one of `slots`, for the current state and the same forecast."""
        expected = self._expected.skip(first)
        foresight, chosen, rule, modes, status, reason = self._decide_with_peak(expected)
        self.first = first
        self.vehicle_floor_uwh = {car.key: car.floor_uwh for car in foresight.horizon.vehicles}
        if self.peak is not None:
            self.import_max_w = max(self.peak.paid_w, find_peak_w(chosen.net_wh, expected.slots))
        heating = chosen.heating or foresight.heating
        self.plan = HomePlan(
            start_s=expected.slots[0].start_s,
            slot_length_s=self.state.row.length_s,
            outcome=status,
            reason=reason,
            cost_pico=chosen.cost_pico,
            rule_cost_pico=rule.cost_pico,
            surplus_wh=tuple(chosen.surplus_wh),
            net_wh=tuple(chosen.net_wh),
            wanted_wh=tuple(chosen.wanted_wh),
            battery_wh=tuple(chosen.battery.battery_wh),
            stored_uwh=tuple(chosen.battery.stored_uwh),
            floor_uwh=tuple(chosen.floor_uwh),
            flexible_wh=tuple(foresight.flexible_wh),
            deferrable_wh={k: tuple(wh) for k, wh in (foresight.runs_wh | chosen.loads_wh).items()},
            vehicle_wh={key: tuple(path.battery_wh) for key, path in chosen.vehicles.items()},
            heat_pump_wh=heating.energy_wh,
            preheat_wh=heating.preheat_wh,
            modes=tuple(modes),
        )
        self.vehicle_wh = dict(self.plan.vehicle_wh)

    def admit_cars(self, number: int) -> bool:
        """Schedule only the car that has arrived in a slot; return False if that is not enough.

        It is enough where nothing else in the plan depends on the car, and takes far less time.
        """
        home, state, past = self.home, self.state, number - self.first
        is_coupled = home.battery or self._solver or self.peak or self.limiter
        has_new_weather = home.weather.series_mc and home.planning is not Planning.PLAIN
        if is_coupled or has_new_weather or len(home.vehicles) > 1 or home.vehicles[0].discharge_w:
            return False
        end_s = self.slots[number].end_s
        if stays := [parked for parked in state.parked if parked.stay.arrival_s < end_s]:
            slots, _, markets, leftover, _ = self._expected.skip(number)
            base_wh = list(self.plan.surplus_wh[past:])
            for planned_wh in self.plan.vehicle_wh.values():
                base_wh = list(map(add, base_wh, planned_wh[past:], strict=True))
            cars = [build_vehicle(state, parked, slots) for parked in stays]
            choice = self._place(Horizon(base_wh, markets, leftover, None, [], cars, 0))
            for key, energies_wh in choice.vehicles_wh.items():
                self.vehicle_wh[key] = [0] * past + energies_wh
        return True

    def _decide_with_peak(self, expected: Expectations) -> _Decision:
        """Decide under the cap on the import at which energy and peak together cost least."""
        free = self._decide(expected, None)
        has_fixed_loads = free.foresight.runs_wh or self.home.flexible
        # The linear program prices the peak itself, but does not move these loads.
        if self.peak is None or (self._solver is not None and not has_fixed_loads):
            return free
        peak_w = find_peak_w(free.chosen.net_wh, expected.slots)
        if peak_w <= self.peak.paid_w:
            return free

        @cache
        def decide(cap_w: int) -> _Decision:
            return free if cap_w >= peak_w else self._decide(expected, cap_w)

        return decide(search_cap_w(lambda w: decide(w).chosen.cost_pico, self.peak.paid_w, peak_w))

    def _decide(self, expected: Expectations, cap_w: int | None) -> _Decision:
        """Apply the home's strategy, and keep self-consumption unless that costs more."""
        foresight = build_horizon(self.state, expected, self.limiter, self.peak, cap_w)
        horizon, planning = foresight.horizon, self.home.planning
        rule = self_consumption(horizon, self._place(horizon))
        fallback = _Decision(foresight, rule, rule, [Mode.FOLLOW] * len(expected.slots))
        best = rule
        has_choice = horizon.battery or horizon.loads or horizon.vehicles or horizon.heating
        if planning is Planning.ARBITRAGE:
            best = arbitrage(horizon, rule)
        elif planning is Planning.LOCAL_MARKET:
            best = plan_for_market(horizon, rule)
        elif self._solver is not None and has_choice:
            try:
                best = optimise_schedule(horizon, self._solver)
            except (PlanSolveError, QuantizeError) as error:
                return fallback._replace(status=PlanOutcome.SOLVER_FAILED, reason=str(error))
        if best is rule:
            return fallback
        errors_wh = None if self.errors_wh is None else self.errors_wh[:, -len(expected.slots) :]
        best, modes = assign_modes(horizon, best, errors_wh)
        if best.cost_pico < rule.cost_pico:
            return _Decision(foresight, best, rule, modes)
        if self._solver is not None and best.cost_pico > rule.cost_pico:
            return fallback._replace(status=PlanOutcome.RULE_CHEAPER)
        return fallback

    def find_deadline_s(self) -> int:
        """Return the next time at which energy is due."""
        state = self.state
        times_s = [end_s for end_s in self._day_ends_s if end_s > state.next_s]
        times_s += [run.window.end_s for run in state.runs]
        times_s += [parked.stay.departure_s for parked in state.parked]
        return min(times_s, default=self.slots[-1].end_s)

    def pass_deadlines(self) -> None:
        """Record the shortfalls of the slot that has just ended."""
        self.shortfalls += self.state.pass_deadlines(ends_day=self.state.next_s in self._day_ends_s)

    def list_planned_wh(self, number: int) -> tuple[dict[Key, int], dict[Key, int]]:
        """Return the planned energy of each deferrable load and of each car in the next slot."""
        state, plan, index = self.state, self.plan, number - self.first
        runs_wh = {
            run.key: min(run.remaining_wh, plan.deferrable_wh[run.key][index])
            for run in state.runs
            if run.key in plan.deferrable_wh
        }
        keys = (p.key for p in state.parked if p.stay.arrival_s < self.slots[number].end_s)
        return runs_wh, {key: self.vehicle_wh[key][index] for key in keys}

    def get_commands(self, number: int) -> Commands:
        """Return the commands for cars, loads and heat pump that repeat the next slot's plan."""
        runs_wh, cars_wh = self.list_planned_wh(number)
        preheat_wh = self.plan.preheat_wh[number - self.first] if self.plan.preheat_wh else 0
        return Commands(sum(cars_wh.values()), sum(runs_wh.values()), preheat_wh)

    def get_setpoint_wh(self, number: int) -> int:
        """Return the energy that the plan requests of the battery in a slot, within its power."""
        storage = self.state.storage_in(self.slots[number])
        if storage is None:
            return 0
        wanted_wh = self.plan.wanted_wh[number - self.first]
        return max(-storage.discharge_max_wh, min(wanted_wh, storage.charge_max_wh))
