"""Homes that are stepped together through the slots of their plans.

A step works on arrays. A single home is visited only when something happens to it: a car comes or
goes, a deadline passes, or its plan needs a revision. Its `HomeState` is updated on such a visit.
"""

from typing import TYPE_CHECKING, NamedTuple

import numpy as np

from gridpact.core.units import SECONDS_PER_HOUR, UWH_PER_WH
from gridpact.operations.agents.controller import Mode
from gridpact.simulation.agents.command_limits import steer_runs, steer_vehicles
from gridpact.simulation.agents.delivery import Dispatcher
from gridpact.simulation.agents.device_arrays import UNLIMITED, Chargers

if TYPE_CHECKING:
    from collections.abc import Sequence

    from numpy.typing import NDArray

    from gridpact.core.model import Slot
    from gridpact.core.quantize import IntArray
    from gridpact.simulation.agents.delivery import Dispatch
    from gridpact.simulation.agents.home_state import HomeState
    from gridpact.simulation.agents.horizon import Key
    from gridpact.simulation.agents.planned_home import PlannedHome

REVIEW_INTERVAL_S = 3 * SECONDS_PER_HOUR
"""Time after which homes compare their batteries with their plans."""
DEVIATION_PERCENT = 10
"""Share of the usable capacity by which a battery may deviate before its plan is revised."""


class DeviceFlows(NamedTuple):
    """A delivered slot, with one value per home; see `HomeSlot` and `DeviceSeries`."""

    net_wh: IntArray
    spilled_wh: IntArray
    flexible_wh: IntArray
    deferrable_wh: IntArray
    heat_pump_wh: IntArray
    indoor_mc: IntArray
    battery_mode: IntArray
    charged_wh: IntArray
    discharged_wh: IntArray
    stored_uwh: IntArray
    conversion_loss_uwh: IntArray
    self_discharge_uwh: IntArray
    vehicle_charged_wh: IntArray
    vehicle_discharged_wh: IntArray
    vehicle_change_uwh: IntArray
    vehicle_stored_wh: IntArray
    vehicle_capacity_wh: IntArray


class Fleet:
    """One or more homes whose plans begin with the first of `slots`, and cover all of them."""

    def __init__(self, homes: Sequence[PlannedHome], slots: Sequence[Slot]) -> None:
        self.homes, self.slots = homes, slots
        self.number = 0
        """Index of the next slot."""
        self.devices = Dispatcher(homes, slots)
        self._updated = [0] * len(homes)
        """For each home, the slot before which its state was last updated."""
        self._exposed: set[int] = set()
        """Rows whose states were handed out since the last step, and may have got commands."""
        self._steered_runs_wh: dict[int, dict[Key, int]] = {}
        self._deadline_s, self._arrival_s, self._peak_w = np.zeros((3, len(homes)), np.int64)
        self._review_s = slots[0].start_s + REVIEW_INTERVAL_S
        self._plans_battery = np.array([home.plans_battery for home in homes])
        for row in range(len(homes)):
            self._load_plan(row)
            self._load_events(row)

    def get_state(self, row: int) -> HomeState:
        """Return a home's state before the next slot."""
        self._exposed.add(row)
        return self._update_state(row)

    def anticipate_wh(self) -> IntArray:
        """Return the net energies of the next slot if the forecasts are exact."""
        self._apply_commands()
        return self.devices.anticipate(self.number).net_wh

    def deliver(self, base_wh: IntArray, unmatched_wh: IntArray, firm_wh: IntArray) -> DeviceFlows:
        """Execute the next slot; the arguments are those of `Dispatcher.dispatch`."""
        self._apply_commands()
        slot = self.slots[self.number]
        dispatch = self.devices.dispatch(self.number, base_wh, unmatched_wh, firm_wh)
        flows = self._advance(slot, dispatch)
        is_outdated = self._find_outdated_plans(slot, dispatch)
        if np.count_nonzero(unmatched_wh):
            # Energy that a battery could not sell must be offered again while the price is high.
            is_selling = self.devices.modes[self.number] == Mode.DISCHARGE
            has_kept = dispatch.battery_wh > self.devices.battery_wh[self.number]
            is_outdated |= is_selling & has_kept & (unmatched_wh > 0)
        self.number += 1
        is_over = self.number == len(self.slots)
        # After the last slot, all states must be ready for the next plans.
        next_end_s = UNLIMITED if is_over else self.slots[self.number].end_s
        has_event = is_outdated | (self._deadline_s <= slot.end_s) | (self._arrival_s < next_end_s)
        for row in sorted({*has_event.nonzero()[0].tolist(), *self._steered_runs_wh}):
            home, state = self.homes[row], self._update_state(row)
            if self._deadline_s.item(row) <= slot.end_s:
                home.pass_deadlines()
            if is_over:
                continue
            has_news = state.admit_arrivals(next_end_s)
            if is_outdated[row] or (has_news and not home.admit_cars(self.number)):
                home.revise(self.number)
                self._load_plan(row)
            self._load_events(row)
        self._exposed.clear()
        self.devices.setpoints_wh.clear()
        return flows

    def _advance(self, slot: Slot, dispatch: Dispatch) -> DeviceFlows:
        """Move all devices to the end of a dispatched slot."""
        devices, number, batteries = self.devices, self.number, self.devices.batteries
        indoor_mc = in_wh = out_wh = loss_uwh = leaked_uwh = devices.zeros
        if devices.buildings.exist:
            indoor_mc = devices.buildings.advance(number, slot, dispatch.heat_pump_wh)
        if batteries.exist:
            kept_uwh = batteries.stored_uwh + dispatch.battery_wh * UWH_PER_WH
            batteries.advance(slot, dispatch.battery_wh)
            in_wh = np.maximum(dispatch.battery_wh, 0)
            out_wh = in_wh - dispatch.battery_wh
            loss_uwh = in_wh * (UWH_PER_WH - batteries.gain_uwh)
            leaked_uwh = kept_uwh - loss_uwh - batteries.stored_uwh
        cars = np.zeros((5, len(self.homes)), np.int64)
        for chargers, energy_wh in zip(devices.chargers, dispatch.vehicles_wh, strict=True):
            charged_wh, change_uwh = np.maximum(energy_wh, 0), chargers.advance(energy_wh)
            cells_wh = chargers.stored_uwh // chargers.cell_uwh
            cars += (charged_wh, charged_wh - energy_wh, change_uwh, cells_wh, chargers.capacity_wh)
        return DeviceFlows(
            *(dispatch.net_wh, dispatch.spilled_wh),
            *(devices.flexible_wh[number], devices.deferrable_wh[number]),
            *(dispatch.heat_pump_wh, indoor_mc),
            *(devices.modes[number], in_wh, out_wh, batteries.stored_uwh, loss_uwh, leaked_uwh),
            *cars,
        )

    def _find_outdated_plans(self, slot: Slot, dispatch: Dispatch) -> NDArray[np.bool_]:
        """Return a mask of the homes with a car that was cut, a new peak or a deviating battery."""
        devices, batteries = self.devices, self.devices.batteries
        is_outdated = dispatch.postponed_wh > 0
        if devices.prices_peaks:
            import_w = -dispatch.net_wh * SECONDS_PER_HOUR // slot.length_s
            self._peak_w = np.maximum(self._peak_w, import_w)
            is_outdated |= import_w > devices.import_max_w[self.number]
        if slot.end_s >= self._review_s:
            self._review_s = slot.end_s + REVIEW_INTERVAL_S
            deviation_uwh = abs(batteries.stored_uwh - devices.stored_uwh[self.number])
            tolerance_uwh = (batteries.max_uwh - batteries.min_uwh) * DEVIATION_PERCENT // 100
            is_outdated |= self._plans_battery & (deviation_uwh > tolerance_uwh)
        return is_outdated

    def _update_state(self, row: int) -> HomeState:
        """Copy a home's progress from the arrays to its state."""
        home, since, devices = self.homes[row], self._updated[row], self.devices
        state = home.state
        if since == self.number:
            return state
        self._updated[row] = self.number
        state.next_s, state.commands = self.slots[self.number - 1].end_s, None
        state.stored_uwh = devices.batteries.stored_uwh.item(row)
        steered_wh = self._steered_runs_wh.pop(row, None)
        past = slice(since - home.first, self.number - home.first)
        for run in state.runs:
            planned_wh = sum(home.plan.deferrable_wh.get(run.key, ())[past])
            used_wh = planned_wh if steered_wh is None else steered_wh[run.key]
            run.remaining_wh = max(0, run.remaining_wh - used_wh)
        if state.runs:
            state.runs = [run for run in state.runs if run.remaining_wh]
        if steered_wh is not None:
            self._load_runs(row)
        for chargers in devices.chargers:
            if (parked := chargers.stays[row]) is not None:
                parked.stored_uwh = chargers.stored_uwh.item(row)
        if state.building is not None:
            devices.buildings.update(row, state.building)
        if home.peak is not None:
            home.peak = home.peak.raise_to(self._peak_w.item(row))
        return state

    def _load_plan(self, row: int) -> None:
        """Copy a plan that begins with the next slot to the arrays."""
        home, devices = self.homes[row], self.devices
        plan, state = home.plan, home.state
        rest, count = (slice(self.number, None), row), len(self.slots) - self.number
        if state.storage is not None:
            devices.modes[rest] = plan.modes[:count]
            devices.battery_wh[rest] = plan.battery_wh[:count]
            devices.surplus_wh[rest] = plan.surplus_wh[:count]
            devices.stored_uwh[rest] = plan.stored_uwh[:count]
            devices.floor_uwh[rest] = plan.floor_uwh[:count]
        if state.home.flexible:
            devices.flexible_wh[rest] = plan.flexible_wh[:count]
        if state.home.deferrable:
            self._load_runs(row)
        if state.building is not None:
            steps = state.building.describe_all(state.row, home.slots[home.first :], forecast=True)
            devices.buildings.expected[self.number :, :, row] = steps.table[:count]
            devices.preheat_wh[rest] = plan.preheat_wh[:count]
        if home.peak is not None:
            devices.import_max_w[rest] = home.import_max_w

    def _load_runs(self, row: int) -> None:
        home, total_wh = self.homes[row], self.devices.deferrable_wh[self.number :, row]
        total_wh[:] = 0
        for run in home.state.runs:
            if planned_wh := home.plan.deferrable_wh.get(run.key, ())[self._get_rest(home)]:
                # After a command, less energy may remain than was planned.
                done_wh = np.minimum(np.cumsum((0, *planned_wh)), run.remaining_wh)
                total_wh += done_wh[1:] - done_wh[:-1]

    def _load_events(self, row: int) -> None:
        """Connect the cars that are at home in the next slot, and note when to visit again."""
        home, all_chargers = self.homes[row], self.devices.chargers
        stays, end_s = home.state.parked, self.slots[self.number].end_s
        connected = [parked for parked in stays if parked.stay.arrival_s < end_s]
        while len(all_chargers) < len(connected):
            all_chargers.append(Chargers(len(self.homes), len(self.slots)))
        rest = self._get_rest(home)
        for chargers, parked in zip(all_chargers, connected, strict=False):
            chargers.connect(row, parked)
            chargers.planned_wh[self.number :, row] = home.vehicle_wh[parked.key][rest]
            if home.peak is not None:
                chargers.floor_uwh[self.number :, row] = home.vehicle_floor_uwh[parked.key][rest]
        for chargers in all_chargers[len(connected) :]:
            if chargers.stays[row] is not None:
                chargers.connect(row, None)
        arrivals_s = [parked.earliest_s for parked in stays if parked.stay.arrival_s >= end_s]
        self._arrival_s[row] = min(arrivals_s, default=self.slots[-1].end_s)
        self._deadline_s[row] = home.find_deadline_s()

    def _apply_commands(self) -> None:
        """Replace the plans of the next slot by the commands in the homes' states."""
        devices, number, slot = self.devices, self.number, self.slots[self.number]
        for row in self._exposed:
            home = self.homes[row]
            if (commands := home.state.commands) is None:
                continue
            runs_wh, cars_wh = home.list_planned_wh(number)
            runs_wh = steer_runs(home.state, slot, commands.deferrable_wh, runs_wh)
            cars_wh = steer_vehicles(home.state, slot, commands.vehicles_wh, cars_wh)
            self._steered_runs_wh[row] = runs_wh
            devices.deferrable_wh[number, row] = sum(runs_wh.values())
            devices.preheat_wh[number, row] = commands.heat_pump_wh
            for chargers in devices.chargers:
                if (parked := chargers.stays[row]) is not None:
                    chargers.planned_wh[number, row] = cars_wh[parked.key]
            if commands != home.get_commands(number):
                # A command is no forecast error, so the controller must not work against it.
                devices.import_max_w[number, row] = UNLIMITED
                devices.setpoints_wh.setdefault(row, home.get_setpoint_wh(number))

    def _get_rest(self, home: PlannedHome) -> slice:
        """Return the part of a home's plan that covers the remaining slots."""
        return slice(self.number - home.first, len(self.slots) - home.first)
