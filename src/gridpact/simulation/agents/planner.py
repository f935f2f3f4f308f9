"""Home energy management: planning a horizon, forecasting the net energy and dispatching slots.

For each slot, the caller gets the order quantity from `expected_net_wh`, and passes the actual load
and generation to `deliver` after clearing. It calls `plan` with a fresh forecast at least once a
day. The planner sees no other home and no market, only the prices that it is given.

Source: [CESDT23], sections 2 and 3 (the home energy management system). Ours: everything between
the forecast and the meter that the paper leaves open.
"""

# For `inspect.signature` of public names, since importing `LinearSolver` would form a cycle.
from __future__ import annotations  # noqa: TID251

from typing import TYPE_CHECKING

import numpy as np

from gridpact.core.errors import InputError, InvariantError, Problem, invariant
from gridpact.core.model.assets import HomePlan, HomeSlot, PlanPrices, utc_text
from gridpact.core.model.slots import row_of
from gridpact.core.units import QUANTITY_MAX, UWH_PER_WH
from gridpact.simulation.agents.commands import Commands
from gridpact.simulation.agents.fleet import Fleet
from gridpact.simulation.agents.planned_home import PlannedHome

if TYPE_CHECKING:
    from collections.abc import Sequence

    from gridpact.core.model import Slot, SlotRow
    from gridpact.core.model.assets import Home, Shortfall
    from gridpact.core.model.grid_terms import LimitSchedule
    from gridpact.simulation.agents.fleet import DeviceFlows
    from gridpact.simulation.agents.home_state import HomeState, Run
    from gridpact.simulation.agents.lp_planner import LinearSolver


class HomeControls:
    """The state and the setpoints of one home, which may share its fleet with others."""

    def __init__(self, planned: PlannedHome, fleet: Fleet | None = None, row: int = 0) -> None:
        self.home, self._planned, self._fleet, self._row = planned.home, planned, fleet, row
        self.outlooks = planned.outlooks
        """Expectations of the local market by slot start: for all slots of a plan, or none."""

    @property
    def state(self) -> HomeState:
        """The state of the home's devices before the next slot."""
        return self._planned.state if self._fleet is None else self._fleet.get_state(self._row)

    @property
    def stored_uwh(self) -> int:
        """Drawable energy in the battery now; 0 without one."""
        return self.state.stored_uwh

    def movable_runs(self) -> list[tuple[Run, Sequence[int]]]:
        """Return the non-interruptible loads that have not started, with their planned energies.

        To move such a load, narrow its `window`; the next plan respects it.
        """
        invariant(self._fleet is not None, "a household's loads were shifted before it planned")
        return [
            (run, self._planned.plan.deferrable_wh.get(run.key, ()))
            for run in self.state.runs
            if not run.load.interruptible and not run.started
        ]

    def get_setpoint_wh(self, start_s: int) -> int:
        """Return the battery's planned energy in the next slot; positive for charging."""
        if self._fleet is None:
            return 0
        planned_wh = self._planned.get_setpoint_wh(self._get_fleet(start_s).number)
        return self._fleet.devices.setpoints_wh.get(self._row, planned_wh)

    def replace_setpoint(self, start_s: int, battery_wh: int) -> None:
        """Override the battery's planned energy in the next slot; its limits still apply.

        The battery then leaves its mode, and absorbs the forecast error as far as it can.
        """
        fleet = self._get_fleet(start_s)
        if battery_wh != self.get_setpoint_wh(start_s):
            fleet.devices.setpoints_wh[self._row] = battery_wh

    def get_commands(self, start_s: int) -> Commands:
        """Return the commands for cars, loads and heat pump that repeat the next slot's plan."""
        if self._fleet is None:
            return Commands(0, 0, 0)
        return self._planned.get_commands(self._get_fleet(start_s).number)

    def _get_fleet(self, start_s: int) -> Fleet:
        """Return the fleet, whose next slot must start at `start_s`."""
        fleet = self._fleet
        if fleet is None or start_s != self.state.next_s or fleet.number == len(fleet.slots):
            raise InvariantError(f"the slot at {utc_text(start_s)} is not the next planned slot")
        return fleet


class HomePlanner(HomeControls):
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
        super().__init__(PlannedHome(home, row_of(slots), solver, limits))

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
            The plan. Until the next call, it is revised only if the devices deviate from it.

        Raises:
            InputError: the forecast or prices have the wrong length or are out of range, or the
                start is in the past. The previous plan stays in force.
        """
        problems = self._problems(start_s, slots, net_wh, prices, day_ends)
        if problems:
            raise InputError(problems)
        planned, forecast_wh = self._planned, [int(value) for value in net_wh]
        planned.outlooks = self.outlooks
        # Callers may pass lists, which cannot be the key of a cache.
        buy, sell = tuple(prices.buy_micro_per_kwh), tuple(prices.sell_micro_per_kwh)
        prices = PlanPrices(buy, sell, prices.leftover_micro_per_kwh)
        plan = planned.make_plan(start_s, forecast_wh, prices, day_ends)
        self._fleet = Fleet([planned], planned.slots)
        return plan

    def _problems(
        self,
        start_s: int,
        slots: int,
        net_wh: Sequence[int],
        prices: PlanPrices,
        day_ends: Sequence[int],
    ) -> list[Problem]:
        """Return all problems with the arguments of `plan`."""
        where, row = self.home.participant_id, self.state.row
        problems: list[Problem] = []

        def problem(field: str, message: str) -> None:
            problems.append(Problem(f"{where}: {field}", message))

        start, next_s = utc_text(start_s), self.state.next_s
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

    def expected_net_wh(self, start_s: int) -> int:
        """Return the energy to order for a slot: the meter's reading if the forecast is exact.

        It uses the battery's actual state of charge, so it may differ from the planned value.

        Args:
            start_s: start of the next slot to deliver, which must be within the plan.

        Returns:
            Net energy in Wh, positive for export.
        """
        return int(self._get_fleet(start_s).anticipate_wh()[0])

    def deliver(self, start_s: int, load_wh: int, pv_wh: int, *, unmatched_wh: int = 0) -> HomeSlot:
        """Dispatch a slot with the actual load and generation.

        Loads and vehicles run as planned, and the battery reacts to the meter in its planned mode.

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
        fleet, known = self._get_fleet(start_s), len(self._planned.shortfalls)
        flows = fleet.deliver(*np.array([[pv_wh - load_wh], [unmatched_wh], [0]], np.int64))
        fleet.get_state(0)  # The caller may have kept the state, and expects it to advance.
        return _split_flows(flows, start_s, load_wh, pv_wh, self._planned.shortfalls[known:])


def _split_flows(
    flows: DeviceFlows, start_s: int, load_wh: int, pv_wh: int, shortfalls: Sequence[Shortfall]
) -> HomeSlot:
    """Attribute the flows of a fleet of one home to their sources."""
    values: dict[str, int] = {name: array.item() for name, array in flows._asdict().items()}
    car_in_wh, car_out_wh = values["vehicle_charged_wh"], values["vehicle_discharged_wh"]
    used_wh = load_wh + values["flexible_wh"] + values["deferrable_wh"] + values["heat_pump_wh"]
    # PV output supplies loads and vehicles first, then the battery, then the grid.
    self_used_wh = min(pv_wh, used_wh + car_in_wh)
    stored_wh = min(pv_wh - self_used_wh, values["charged_wh"])
    needed_wh = used_wh + car_in_wh - self_used_wh - car_out_wh
    drawn_wh = min(needed_wh, values["discharged_wh"])
    return HomeSlot(
        start_s=start_s,
        pv_wh=pv_wh,
        load_wh=load_wh,
        self_used_wh=self_used_wh,
        stored_wh=stored_wh,
        exported_pv_wh=pv_wh - self_used_wh - stored_wh - values["spilled_wh"],
        exported_battery_wh=values["discharged_wh"] - drawn_wh,
        imported_wh=needed_wh - drawn_wh + values["charged_wh"] - stored_wh,
        vehicle_loss_uwh=(car_in_wh - car_out_wh) * UWH_PER_WH - values["vehicle_change_uwh"],
        shortfalls=tuple(shortfalls),
        **{name: value for name, value in values.items() if name in HomeSlot.__dataclass_fields__},
    )
