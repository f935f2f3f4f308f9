"""State of a home between two slots: stored energy and the remaining demand of its loads."""

from __future__ import annotations

from dataclasses import dataclass
from typing import TYPE_CHECKING

from gridpact.core.units import SECONDS_PER_HOUR
from gridpact.simulation.agents.storage import storage_of, storage_of_vehicle

if TYPE_CHECKING:
    from gridpact.core.model import Slot, SlotRow
    from gridpact.core.model.assets import DeferrableLoad, ElectricVehicle, Home, Stay, Window
    from gridpact.simulation.agents.horizon import Key
    from gridpact.simulation.agents.storage import Storage


@dataclass(slots=True)
class Run:
    """A deferrable load in one of its windows."""

    key: Key
    load: DeferrableLoad
    window: Window
    remaining_wh: int

    @property
    def started(self) -> bool:
        """Whether the load has already consumed part of its energy."""
        return self.remaining_wh < self.load.energy_wh


@dataclass(slots=True)
class VehicleStay:
    """A vehicle during one of its stays at home, current or future."""

    key: Key
    vehicle: ElectricVehicle
    stay: Stay
    storage: Storage
    stored_uwh: int
    """Current drawable energy; before arrival, the energy on arrival."""

    @property
    def needed_uwh(self) -> int:
        """Drawable energy required at departure."""
        return self.storage.level_uwh(self.stay.needed_wh)


@dataclass(slots=True)
class HomeState:
    """State of a home between two slots."""

    home: Home
    row: SlotRow
    """The slots of the run."""
    next_s: int
    """Start of the first slot that has not been delivered."""
    storage: Storage | None
    """The battery's limits for the run's usual slot length; None without a battery."""
    stored_uwh: int
    """Drawable energy in the battery; 0 without one."""
    runs: list[Run]
    """Deferrable loads that still need energy, in windows that planning has reached."""
    parked: list[VehicleStay]
    """Current and upcoming stays of vehicles at home that planning has reached."""
    later_runs: list[Run]
    """Load windows beyond the planning horizon, latest first. Planning need not scan them."""
    later_parked: list[VehicleStay]
    """Vehicle stays beyond the planning horizon, latest first."""

    def storage_in(self, slot: Slot) -> Storage | None:
        """Return the battery's limits in a slot."""
        if self.home.battery is None or slot.length_s == self.row.length_s:
            return self.storage
        return storage_of(self.home.battery, slot.length_s)

    def export_max_wh(self, slot: Slot) -> int | None:
        """Return the home's export limit in a slot, or None if it has none."""
        limit_w = self.home.export_max_w
        return None if limit_w is None else limit_w * slot.length_s // SECONDS_PER_HOUR

    def look_ahead(self, until_s: int) -> None:
        """Activate the load windows and vehicle stays that begin before `until_s`."""
        while self.later_runs and self.later_runs[-1].window.start_s < until_s:
            self.runs.append(self.later_runs.pop())
        while self.later_parked and self.later_parked[-1].stay.arrival_s < until_s:
            self.parked.append(self.later_parked.pop())


def home_state(home: Home, row: SlotRow) -> HomeState:
    """Return a home's initial state, omitting windows and stays that have already ended."""
    storage, stored_uwh = None, 0
    if home.battery is not None:
        storage = storage_of(home.battery, row.length_s)
        stored_uwh = storage.level_uwh(home.battery.stored_initial_wh)
    parked = []
    for vehicle in home.vehicles:
        # Size for the longest slot; per-slot limits follow from the stay, in shorter slots too.
        cells = storage_of_vehicle(vehicle, row.longest_s)
        parked += [
            VehicleStay(
                (vehicle.name, stay.arrival_s),
                vehicle,
                stay,
                cells,
                cells.level_uwh(stay.arrival_wh),
            )
            for stay in vehicle.stays
            if stay.departure_s > row.start_s
        ]
    runs = [
        Run((load.name, window.start_s), load, window, load.energy_wh)
        for load in home.deferrable
        for window in load.windows
        if window.end_s > row.start_s
    ]
    return HomeState(
        home=home,
        row=row,
        next_s=row.start_s,
        storage=storage,
        stored_uwh=stored_uwh,
        runs=[],
        parked=[],
        later_runs=sorted(runs, key=lambda run: run.window.start_s, reverse=True),
        later_parked=sorted(parked, key=lambda entry: entry.stay.arrival_s, reverse=True),
    )
