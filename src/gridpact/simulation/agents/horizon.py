"""A home's planning horizon of T slots, and the exact evaluation of a schedule on it.

Every planning strategy passes its schedule to `Horizon.outcome`, which applies the same integer
steps and cost function, so that plans can be compared exactly. This module makes no decisions.
"""

from __future__ import annotations

from dataclasses import dataclass, field
from typing import TYPE_CHECKING

from gridpact.core.units import PICO_PER_NANO, UWH_PER_WH, floor_divide
from gridpact.operations.agents.storage import Path, floors_uwh, path

if TYPE_CHECKING:
    from collections.abc import Callable, Sequence

    from gridpact.operations.agents.slot_costs import SlotMarket
    from gridpact.operations.agents.storage import Storage

Key = tuple[str, int]
"""Name of a load or vehicle, and the start time of its window or stay."""


@dataclass(frozen=True, slots=True)
class DeferrableLoad:
    """An interruptible load within the horizon."""

    key: Key
    limits_wh: list[int]
    """Maximum energy in each slot."""
    due_wh: int
    """Energy that must be consumed within the horizon."""
    most_wh: int
    """Total remaining energy; it exceeds `due_wh` if the window outlasts the horizon."""


@dataclass(frozen=True, slots=True)
class ParkedVehicle:
    """A vehicle's stay within the horizon."""

    key: Key
    storage: Storage
    stored_uwh: int
    """Drawable energy at the start of the horizon, or on arrival."""
    charge_limit_wh: list[int]
    """Charging limit in each slot; 0 while the vehicle is away."""
    discharge_limit_wh: list[int]
    floor_uwh: list[int]
    """Lowest stored energy after each slot that still lets the vehicle reach `needed_uwh`."""
    needed_uwh: int
    """Drawable energy required at departure."""
    stays_on: bool
    """Whether the vehicle leaves after the horizon, so that early charging has terminal value."""


@dataclass(frozen=True, slots=True)
class HomeBattery:
    """The battery at the start of the horizon."""

    storages: list[Storage]
    """Battery limits in each slot."""
    stored_uwh: int
    due_uwh: list[int]
    """Drawable energy required after each slot; 0 if there is no target."""
    wear_micro_per_kwh: int
    from_grid: bool
    """Whether the battery may charge from the grid as well as from the home's surplus."""


@dataclass(frozen=True, slots=True)
class Choice:
    """The schedule that a strategy chooses for loads and vehicles."""

    loads_wh: dict[Key, list[int]] = field(default_factory=dict)
    vehicles_wh: dict[Key, list[int]] = field(default_factory=dict)
    """Requested energy per slot; positive to charge, negative to discharge."""


@dataclass(frozen=True, slots=True)
class ScheduleOutcome:
    """Cost and energy flows of a schedule if the forecast is exact."""

    cost_pico: int
    surplus_wh: list[int]
    """Net energy after loads and vehicles, before the battery; positive for a surplus."""
    net_wh: list[int]
    """Net energy at the meter; positive for export."""
    wanted_wh: list[int]
    """Requested battery energy before limits; positive to charge."""
    battery: Path
    floor_uwh: list[int]
    loads_wh: dict[Key, list[int]]
    vehicles: dict[Key, Path]


@dataclass(frozen=True, slots=True)
class Horizon:
    """The forecasts, prices and devices of a home over T slots."""

    base_wh: list[int]
    """Generation minus the loads that are already fixed; positive for a surplus."""
    markets: list[SlotMarket]
    leftover_micro_per_kwh: int
    """Terminal value of energy that is stored or consumed early at the end of the horizon."""
    battery: HomeBattery | None
    loads: list[DeferrableLoad]
    vehicles: list[ParkedVehicle]
    fixed_pico: int
    """Discomfort cost of the flexible loads that are already scheduled, in pico-currency."""

    def outcome(
        self, choice: Choice, decide: Callable[[Sequence[int]], Sequence[int]] | None
    ) -> ScheduleOutcome:
        """Simulate a schedule over the horizon.

        Args:
            choice: load energies, which are applied as given, and requested vehicle energies.
            decide: maps each slot's surplus after loads and vehicles to the requested battery
                energy, positive to charge; None requests nothing.
        """
        surplus = list(self.base_wh)
        for energies in choice.loads_wh.values():
            surplus = [left - used for left, used in zip(surplus, energies, strict=True)]
        vehicles = {}
        for vehicle in self.vehicles:
            limits = zip(vehicle.discharge_limit_wh, surplus, strict=True)
            trajectory = path(
                [vehicle.storage] * len(surplus),
                vehicle.stored_uwh,
                choice.vehicles_wh[vehicle.key],
                charge_limit_wh=vehicle.charge_limit_wh,
                discharge_limit_wh=[max(0, min(limit_wh, -left)) for limit_wh, left in limits],
                floor_uwh=vehicle.floor_uwh,
            )
            vehicles[vehicle.key] = trajectory
            surplus = [
                left - flow for left, flow in zip(surplus, trajectory.battery_wh, strict=True)
            ]
        wanted = [0] * len(surplus) if decide is None else list(decide(surplus))
        battery, floors = self._battery(surplus, wanted)
        net = [left - flow for left, flow in zip(surplus, battery.battery_wh, strict=True)]
        cost = self.fixed_pico + PICO_PER_NANO * (
            sum(m.exchange_nano(energy) for m, energy in zip(self.markets, net, strict=True))
            + self._wear_nano(battery)
            - self._leftover_nano(choice, battery, vehicles)
        )
        for number, market in enumerate(self.markets):
            if market.export_max_wh is not None:
                net[number] = min(net[number], market.export_max_wh)
        return ScheduleOutcome(
            cost, surplus, net, wanted, battery, floors, choice.loads_wh, vehicles
        )

    def _battery(self, surplus: list[int], wanted: list[int]) -> tuple[Path, list[int]]:
        """Return the battery's trajectory and its minimum level after each slot."""
        if self.battery is None:
            return Path([0] * len(surplus), [0] * len(surplus)), [0] * len(surplus)
        storages = self.battery.storages
        charge = [
            storage.charge_max_wh if self.battery.from_grid else max(0, left)
            for storage, left in zip(storages, surplus, strict=True)
        ]
        floors = floors_uwh(storages, charge, self.battery.due_uwh)
        discharge = [
            storage.discharge_max_wh
            if market.export_max_wh is None
            else max(0, market.export_max_wh - left)
            for storage, market, left in zip(storages, self.markets, surplus, strict=True)
        ]
        trajectory = path(
            storages,
            self.battery.stored_uwh,
            wanted,
            charge_limit_wh=charge,
            discharge_limit_wh=discharge,
            floor_uwh=floors,
        )
        return trajectory, floors

    def _wear_nano(self, battery: Path) -> int:
        if self.battery is None or not self.battery.wear_micro_per_kwh:
            return 0
        return self.battery.wear_micro_per_kwh * sum(max(0, -flow) for flow in battery.battery_wh)

    def _leftover_nano(self, choice: Choice, battery: Path, vehicles: dict[Key, Path]) -> int:
        """Return the value, at the horizon's end, of energy stored or consumed before it is due."""
        early_wh = 0
        if self.battery is not None:
            usable_uwh = battery.stored_uwh[-1] - self.battery.storages[-1].min_uwh
            early_wh += floor_divide(usable_uwh, UWH_PER_WH)
        for vehicle in self.vehicles:
            if vehicle.stays_on:
                stored_uwh = min(vehicles[vehicle.key].stored_uwh[-1], vehicle.needed_uwh)
                early_wh += floor_divide(stored_uwh, vehicle.storage.gain_uwh)
        for load in self.loads:
            if load.due_wh < load.most_wh:
                early_wh += sum(choice.loads_wh[load.key])
        return early_wh * self.leftover_micro_per_kwh
