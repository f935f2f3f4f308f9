"""A home's planning horizon of T slots, and the exact evaluation of a schedule on it.

Every planning strategy passes its schedule to `Horizon.outcome`, which applies the same integer
steps and cost function, so that plans can be compared exactly. This module makes no decisions.
"""

from dataclasses import dataclass, field
from operator import add, sub
from typing import TYPE_CHECKING, NamedTuple

from gridpact.core.units import PICO_PER_NANO, UWH_PER_WH, floor_divide
from gridpact.operations.agents.storage import Path, floors_uwh, path
from gridpact.simulation.agents.peak_pricing import find_peak_w

if TYPE_CHECKING:
    from collections.abc import Callable, Sequence

    from gridpact.core.model import Slot
    from gridpact.operations.agents.slot_costs import SlotMarket
    from gridpact.operations.agents.storage import Storage
    from gridpact.simulation.agents.building import HeatStep
    from gridpact.simulation.agents.heating import HeatPlan
    from gridpact.simulation.agents.peak_pricing import CappedMarket, PeakPrice

Key = tuple[str, int]
"""Name of a load or vehicle, and the start time of its window or stay."""


@dataclass(slots=True)
class DeferrableLoad:
    """An interruptible load within the horizon."""

    key: Key
    limits_wh: list[int]
    """Maximum energy in each slot."""
    due_wh: int
    """Energy that must be consumed within the horizon."""
    most_wh: int
    """Total remaining energy; it exceeds `due_wh` if the window outlasts the horizon."""


@dataclass(slots=True)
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
    span: slice = field(default_factory=lambda: slice(0, None))
    """The slots in which the vehicle is at home."""

    def simulate(self, wanted_wh: Sequence[int], surplus_wh: Sequence[int]) -> Path:
        """Return the vehicle's trajectory; it discharges no more than the home's demand."""
        span, out_wh = self.span, self.discharge_limit_wh[self.span]
        if any(out_wh):
            limits = zip(out_wh, surplus_wh[span], strict=True)
            out_wh = [max(0, min(limit_wh, -left)) for limit_wh, left in limits]
        flows_wh, levels_uwh = path(
            [self.storage] * len(out_wh),
            self.stored_uwh,
            wanted_wh[span],
            charge_limit_wh=self.charge_limit_wh[span],
            discharge_limit_wh=out_wh,
            floor_uwh=self.floor_uwh[span],
        )
        before, after = span.start, len(wanted_wh) - span.start - len(out_wh)
        return Path(
            [0] * before + flows_wh + [0] * after,
            [self.stored_uwh] * before + levels_uwh + levels_uwh[-1:] * after,
        )


class HomeHeating(NamedTuple):
    """A heat pump that a strategy may schedule anew."""

    heat_uwh: int
    steps: Sequence[HeatStep]
    plan: HeatPlan
    """The schedule that `Horizon.base_wh` includes."""


@dataclass(slots=True)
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


@dataclass(slots=True)
class Choice:
    """The schedule that a strategy chooses for loads and vehicles."""

    loads_wh: dict[Key, list[int]] = field(default_factory=dict)
    vehicles_wh: dict[Key, list[int]] = field(default_factory=dict)
    """Requested energy per slot; positive to charge, negative to discharge."""
    heating: HeatPlan | None = None
    """A replacement for the plan in `Horizon.heating`."""


@dataclass(slots=True)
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
    heating: HeatPlan | None


@dataclass(slots=True)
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
    slots: Sequence[Slot] = ()
    peak: PeakPrice | None = None
    capped: Sequence[CappedMarket] = ()
    """The markets under a cap on the import. Strategies schedule by them, if there are any."""
    heating: HomeHeating | None = None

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
        if self.heating is not None and choice.heating is not None:
            unheated = map(add, surplus, self.heating.plan.energy_wh, strict=True)
            surplus = list(map(sub, unheated, choice.heating.energy_wh, strict=True))
        for energies in choice.loads_wh.values():
            surplus = list(map(sub, surplus, energies, strict=True))
        vehicles = {}
        for vehicle in self.vehicles:
            vehicles[vehicle.key] = vehicle.simulate(choice.vehicles_wh[vehicle.key], surplus)
            surplus = list(map(sub, surplus, vehicles[vehicle.key].battery_wh, strict=True))
        wanted = [0] * len(surplus) if decide is None else list(decide(surplus))
        cost_nano, battery, floors = self.run_battery(surplus, wanted)
        net = list(map(sub, surplus, battery.battery_wh, strict=True))
        cost = self.fixed_pico + PICO_PER_NANO * (cost_nano - self._leftover_nano(choice, vehicles))
        if self.peak is not None and self.battery is not None:
            usable_uwh = battery.stored_uwh[-1] - self.battery.storages[-1].min_uwh
            # A kWh that the reserve lacks counts as one more kW in a later peak of one hour.
            missing_wh = max(0, self.peak.reserve_uwh - usable_uwh) // UWH_PER_WH
            cost += PICO_PER_NANO * self.peak.micro_per_kw * missing_wh
        for number, market in enumerate(self.markets):
            if market.export_max_wh is not None:
                net[number] = min(net[number], market.export_max_wh)
        return ScheduleOutcome(
            cost, surplus, net, wanted, battery, floors, choice.loads_wh, vehicles, choice.heating
        )

    def run_battery(self, surplus: list[int], wanted: list[int]) -> tuple[int, Path, list[int]]:
        """Return the cost of the exchange and the battery in nano, its trajectory and floors."""
        battery, floors = self._battery(surplus, wanted)
        net = list(map(sub, surplus, battery.battery_wh, strict=True))
        cost_nano = sum([m.exchange_nano(wh) for m, wh in zip(self.markets, net, strict=True)])
        if self.peak is not None:
            cost_nano += self.peak.charge_nano(find_peak_w(net, self.slots))
        if self.battery is not None:
            usable_uwh = battery.stored_uwh[-1] - self.battery.storages[-1].min_uwh
            cost_nano -= floor_divide(usable_uwh, UWH_PER_WH) * self.leftover_micro_per_kwh
        return cost_nano + self._wear_nano(battery), battery, floors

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

    def _leftover_nano(self, choice: Choice, vehicles: dict[Key, Path]) -> int:
        """Return the value, at the horizon's end, of energy that loads and cars drew early."""
        early_wh = 0
        for vehicle in self.vehicles:
            if vehicle.stays_on:
                stored_uwh = min(vehicles[vehicle.key].stored_uwh[-1], vehicle.needed_uwh)
                early_wh += floor_divide(stored_uwh, vehicle.storage.gain_uwh)
        for load in self.loads:
            if load.due_wh < load.most_wh:
                early_wh += sum(choice.loads_wh[load.key])
        return early_wh * self.leftover_micro_per_kwh
