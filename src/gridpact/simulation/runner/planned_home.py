"""A simulated home with its planner, and the totals of its devices."""

from __future__ import annotations

from operator import add, attrgetter
from typing import TYPE_CHECKING

from gridpact.core.model import HomeResult
from gridpact.core.units import UWH_PER_WH
from gridpact.operations.agents.storage import Step

if TYPE_CHECKING:
    from collections.abc import Sequence

    from gridpact.core.model.assets import Home, Shortfall
    from gridpact.simulation.agents import HomePlanner

_DEVICES = (
    "deferrable_wh",
    "flexible_wh",
    "vehicle_charged_wh",
    "vehicle_discharged_wh",
    "heat_pump_wh",
)
"""Fields of `HomeSlot`, apart from the battery's, that are summed into `HomeResult`."""
_get_devices_wh, _get_step = attrgetter(*_DEVICES), attrgetter(*Step._fields)


class PlannedHome:
    """A home with its planner and running totals."""

    def __init__(self, home: Home, planner: HomePlanner) -> None:
        self.home, self.planner = home, planner
        self.fallback_plans = 0
        self.planned_wh: Sequence[int] = ()
        """Planned net energy for each slot of the current day."""
        self.spilled_wh = 0
        self._charged_wh = self._discharged_wh = 0
        self._conversion_loss_uwh = self._self_discharge_uwh = 0
        self._devices_wh = [0] * len(_DEVICES)
        self._shortfalls: list[Shortfall] = []

    def deliver(
        self, start_s: int, load_wh: int, pv_wh: int, unmatched_wh: int
    ) -> tuple[int, int, Step, int]:
        """Dispatch a slot as `HomePlanner.deliver` does, and add it to the totals.

        Returns:
            The metered energy, the gross load, the battery's step and the spilled energy.
        """
        if self.planner.has_only_battery:
            surplus_wh = pv_wh - load_wh
            net_wh, battery, shortfalls = self.planner.deliver_battery(
                start_s, surplus_wh, unmatched_wh
            )
            spilled_wh = surplus_wh - battery.charged_wh + battery.discharged_wh - net_wh
        else:
            slot = self.planner.deliver(start_s, load_wh, pv_wh, unmatched_wh=unmatched_wh)
            net_wh, spilled_wh, shortfalls = slot.net_wh, slot.spilled_wh, slot.shortfalls
            battery = Step(*_get_step(slot))
            load_wh += slot.flexible_wh + slot.deferrable_wh + slot.heat_pump_wh
            load_wh += slot.vehicle_charged_wh - slot.vehicle_discharged_wh
            self._devices_wh = list(map(add, self._devices_wh, _get_devices_wh(slot)))
        self._charged_wh += battery.charged_wh
        self._discharged_wh += battery.discharged_wh
        self._conversion_loss_uwh += battery.conversion_loss_uwh
        self._self_discharge_uwh += battery.self_discharge_uwh
        self.spilled_wh += spilled_wh
        self._shortfalls += shortfalls
        return net_wh, load_wh, battery, spilled_wh

    def result(self) -> HomeResult:
        """Return the home's energy totals and shortfalls over the slots delivered so far."""
        building = self.planner.state.building
        return HomeResult(
            participant_id=self.home.participant_id,
            planning=self.home.planning,
            spilled_wh=self.spilled_wh,
            fallback_plans=self.fallback_plans,
            shortfalls=tuple(self._shortfalls),
            heat_wh=building.supplied_uwh // UWH_PER_WH if building else 0,
            cold_mkh=building.cold_mkh if building else 0,
            heat_left_wh=building.heat_uwh // UWH_PER_WH if building else 0,
            unfinished_wh=sum(self.planner.state.sum_unfinished_wh()),
            stored_left_wh=self.planner.state.sum_stored_uwh() // UWH_PER_WH,
            charged_wh=self._charged_wh,
            discharged_wh=self._discharged_wh,
            conversion_loss_uwh=self._conversion_loss_uwh,
            self_discharge_uwh=self._self_discharge_uwh,
            **dict(zip(_DEVICES, self._devices_wh, strict=True)),
        )
