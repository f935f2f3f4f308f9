"""Limits on the grid import of a home's controllable devices, as in § 14a EnWG.

Source: Bundesnetzagentur, BK6-22-300, annex 1, 2.3 and 4.5.2. Ours: own generation supplies the
other loads first, so the devices' import is the smaller of their draw and the home's import.
"""

from bisect import bisect_left
from dataclasses import dataclass, replace
from operator import attrgetter
from typing import TYPE_CHECKING

from gridpact.core.model.grid_terms import DEVICE_MIN_W, list_controllable_w
from gridpact.core.units import PERMILLE, SECONDS_PER_HOUR
from gridpact.operations.agents.storage import floors_uwh
from gridpact.simulation.agents.loads import slot_limits_wh

if TYPE_CHECKING:
    from collections.abc import Sequence

    from gridpact.core.model import Slot
    from gridpact.core.model.assets import Home
    from gridpact.core.model.grid_terms import LimitSchedule
    from gridpact.simulation.agents.building import HeatStep
    from gridpact.simulation.agents.home_state import HomeState
    from gridpact.simulation.agents.horizon import Horizon, ParkedVehicle

SIMULTANEITY_PERMILLE = (800, 750, 700, 650, 600, 550, 500, 450)
"""Simultaneity factor for two, three, ... and for nine or more devices."""
LARGE_HEAT_PUMP_W = 11_000
LARGE_HEAT_PUMP_PERMILLE = 400
"""Share of its power that a heat pump above `LARGE_HEAT_PUMP_W` keeps."""


def compute_limit_w(home: Home) -> int:
    """Return the power that the decision guarantees to a home's devices together; 0 for none."""
    devices = len(list_controllable_w(home))
    if not devices:
        return 0
    first_w = DEVICE_MIN_W
    if home.heat_pump is not None and home.heat_pump.power_w > LARGE_HEAT_PUMP_W:
        first_w = home.heat_pump.power_w * LARGE_HEAT_PUMP_PERMILLE // PERMILLE
    factor_permille = SIMULTANEITY_PERMILLE[min(devices - 2, len(SIMULTANEITY_PERMILLE) - 1)]
    return first_w + (devices - 1) * factor_permille * DEVICE_MIN_W // PERMILLE


@dataclass(frozen=True, slots=True)
class ImportLimiter:
    """Applies the grid operator's limits to the plans of one home."""

    state: HomeState
    schedule: LimitSchedule
    limit_w: int
    """The home's limit if that of a single device is `DEVICE_MIN_W`."""

    def limit_heating(
        self, slots: Sequence[Slot], steps: Sequence[HeatStep], net_wh: Sequence[int]
    ) -> Sequence[HeatStep]:
        """Lower the heat pump's planned power to the announced limit plus the forecast surplus."""
        if not self.has_heat_pump:
            return steps
        return [
            heat if room_wh is None else heat._replace(max_wh=min(heat.max_wh, room_wh))
            for heat, room_wh in zip(steps, self._list_room_wh(slots, net_wh), strict=True)
        ]

    def limit_horizon(
        self, slots: Sequence[Slot], horizon: Horizon, heat_pump_wh: Sequence[int]
    ) -> Horizon:
        """Give the room that the heat pump leaves to the cars, and their rest to the battery."""
        pump_wh = heat_pump_wh if self.has_heat_pump else [0] * len(slots)
        others_wh = [net + used for net, used in zip(horizon.base_wh, pump_wh, strict=True)]
        room_wh = [
            None if room is None else max(0, room - used)
            for room, used in zip(self._list_room_wh(slots, others_wh), pump_wh, strict=True)
        ]
        cars = self._share_among_cars(slots, horizon.vehicles, room_wh)
        limited = {car.key: car for car in cars}
        horizon = replace(horizon, vehicles=[limited.get(car.key, car) for car in horizon.vehicles])
        if horizon.battery is None or not self._has_battery:
            return horizon
        storages = list(horizon.battery.storages)
        for number, room in enumerate(room_wh):
            if room is not None:
                rest_wh = room - sum(car.charge_limit_wh[number] for car in cars)
                # Storing a surplus that the cars leave unused causes no import.
                max_wh = min(storages[number].charge_max_wh, max(rest_wh, horizon.base_wh[number]))
                storages[number] = replace(storages[number], charge_max_wh=max_wh)
        return replace(horizon, battery=replace(horizon.battery, storages=storages))

    def _share_among_cars(
        self, slots: Sequence[Slot], vehicles: list[ParkedVehicle], room_wh: list[int | None]
    ) -> list[ParkedVehicle]:
        """Return the controllable cars, limited to shares in proportion to their missing energy."""
        stays = {parked.key: parked for parked in self.state.parked}
        cars = [car for car in vehicles if stays[car.key].vehicle.charge_w > DEVICE_MIN_W]
        if not cars:
            return []
        # Limits after the horizon decide how much a car must charge within it.
        last_s = max(stays[car.key].stay.departure_s for car in cars)
        later = self.state.row.until(slots[-1].end_s, last_s)
        ahead = [*slots, *later]
        room_wh = room_wh + self._list_room_wh(later, [0] * len(later))
        limits_wh = [
            slot_limits_wh(stays[car.key].stay.window, stays[car.key].vehicle.charge_w, ahead)
            for car in cars
        ]
        needs = [max(1, (car.needed_uwh - car.stored_uwh) // car.storage.gain_uwh) for car in cars]
        for number, room in enumerate(room_wh):
            if room is None:
                continue
            present = [row for row, limits in enumerate(limits_wh) if limits[number]]
            need = sum(needs[row] for row in present)
            # Cars with little power for their need come first, and pass on what they cannot use.
            for row in sorted(present, key=lambda row: limits_wh[row][number] / needs[row]):
                limits_wh[row][number] = min(limits_wh[row][number], room * needs[row] // need)
                room, need = room - limits_wh[row][number], need - needs[row]  # noqa: PLW2901
        limited = []
        for car, charge_wh in zip(cars, limits_wh, strict=True):
            due_uwh = [0] * len(ahead)
            departure_s = stays[car.key].stay.departure_s
            due_uwh[bisect_left(ahead, departure_s, key=attrgetter("end_s"))] = car.needed_uwh
            floor_uwh = floors_uwh([car.storage] * len(ahead), charge_wh, due_uwh)[: len(slots)]
            limited.append(
                replace(car, charge_limit_wh=charge_wh[: len(slots)], floor_uwh=floor_uwh)
            )
        return limited

    def _list_room_wh(self, slots: Sequence[Slot], net_wh: Sequence[int]) -> list[int | None]:
        """Return each slot's announced limit plus the surplus, or None where there is no limit."""
        limits_wh = (self.find_limit_wh(self.schedule.announced_w, slot) for slot in slots)
        return [
            None if limit_wh is None else limit_wh + max(0, net)
            for limit_wh, net in zip(limits_wh, net_wh, strict=True)
        ]

    def find_limit_wh(self, powers_w: dict[int, int], slot: Slot) -> int | None:
        """Return the home's limit in a slot of a schedule, or None if the slot has none."""
        power_w = powers_w.get(slot.start_s)
        if power_w is None:
            return None
        return self.limit_w * power_w * slot.length_s // (DEVICE_MIN_W * SECONDS_PER_HOUR)

    @property
    def has_heat_pump(self) -> bool:
        """Whether the limits apply to the home's heat pump."""
        pump = self.state.home.heat_pump
        return pump is not None and pump.power_w > DEVICE_MIN_W

    @property
    def _has_battery(self) -> bool:
        battery = self.state.home.battery
        return battery is not None and battery.charge_w > DEVICE_MIN_W


def build_limiter(state: HomeState, schedule: LimitSchedule | None) -> ImportLimiter | None:
    """Return a home's limiter; None without limits or without controllable devices."""
    if schedule is None or not (limit_w := compute_limit_w(state.home)):
        return None
    return ImportLimiter(state, schedule, limit_w)
