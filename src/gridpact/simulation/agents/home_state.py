"""State of a home between two slots: stored energy and the remaining demand of its loads."""

from dataclasses import dataclass, field, replace
from typing import TYPE_CHECKING

from gridpact.core.model.assets import Shortfall
from gridpact.core.units import PERMILLE, SECONDS_PER_HOUR, ceil_divide
from gridpact.operations.agents.storage import missing_cell_wh, storage_of, storage_of_vehicle
from gridpact.simulation.agents.building import Building

if TYPE_CHECKING:
    from gridpact.core.model import Slot, SlotRow
    from gridpact.core.model.assets import DeferrableLoad, ElectricVehicle, Home, Stay, Window
    from gridpact.operations.agents.storage import Storage
    from gridpact.simulation.agents.commands import Commands
    from gridpact.simulation.agents.horizon import Key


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
    actual: Stay | None = None
    """A drawn stay that is still unknown to the home; until the car arrives, `stay` is a guess."""

    @property
    def needed_uwh(self) -> int:
        """Drawable energy required at departure."""
        return self.storage.level_uwh(self.stay.needed_wh)

    @property
    def earliest_s(self) -> int:
        """The earlier of the expected and the actual arrival."""
        return min(self.stay.arrival_s, (self.actual or self.stay).arrival_s)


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
    building: Building | None = None
    """The heated building; None without a heat pump."""
    carried_uwh: dict[str, int] = field(default_factory=dict)
    """Drawable energy above `needed_wh` with which each car left; negative after a shortfall."""
    commands: Commands | None = None
    """Commands that replace the plan in the next slot."""
    missed_wh: int = 0
    """Electricity that cars and deferrable loads lacked at their deadlines so far."""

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
        while self.later_parked and self.later_parked[-1].earliest_s < until_s:
            self.parked.append(self.later_parked.pop())
        if self.parked:
            self.admit_arrivals(self.row.at(self.next_s).end_s)

    def admit_arrivals(self, end_s: int) -> bool:
        """Reveal the drawn stays that begin before `end_s`; return whether a guess has changed.

        A car that is overdue is expected an hour later.
        """
        changed = False
        for parked in self.parked:
            if parked.actual is None:
                continue
            if parked.actual.arrival_s < end_s:
                parked.stay, parked.actual, changed = parked.actual, None, True
                stored_uwh = parked.storage.level_uwh(parked.stay.arrival_wh)
                stored_uwh += self.carried_uwh.pop(parked.vehicle.name, 0)
                parked.stored_uwh = max(0, min(parked.storage.max_uwh, stored_uwh))
            elif parked.stay.arrival_s < end_s:
                arrival_s, changed = end_s + SECONDS_PER_HOUR, True
                departure_s = max(parked.stay.departure_s, arrival_s + SECONDS_PER_HOUR)
                parked.stay = replace(parked.stay, arrival_s=arrival_s, departure_s=departure_s)
        return changed

    def pass_deadlines(self, *, ends_day: bool) -> list[Shortfall]:
        """Remove the windows and stays that have ended; return the energy that was missing."""
        now_s, battery, missing = self.next_s, self.home.battery, []
        for run in self.runs:
            if run.window.end_s <= now_s:
                missing.append((run.load.name, run.window.end_s, run.remaining_wh))
                self.missed_wh += run.remaining_wh
        for parked in self.parked:
            if parked.stay.departure_s <= now_s:
                vehicle, needed_uwh = parked.vehicle, parked.needed_uwh
                missing_wh = missing_cell_wh(parked.storage, parked.stored_uwh, needed_uwh)
                missing.append((vehicle.name, parked.stay.departure_s, missing_wh))
                self.missed_wh += ceil_divide(missing_wh * PERMILLE, vehicle.charge_permille)
                if parked.stay.usual is not None:
                    self.carried_uwh[vehicle.name] = parked.stored_uwh - needed_uwh
        if ends_day and battery is not None and self.storage is not None:
            due_uwh = self.storage.level_uwh(battery.stored_final_wh)
            missing_wh = missing_cell_wh(self.storage, self.stored_uwh, due_uwh)
            missing.append(("battery", now_s, missing_wh))
        self.runs = [run for run in self.runs if run.window.end_s > now_s]
        self.parked = [parked for parked in self.parked if parked.stay.departure_s > now_s]
        name = self.home.participant_id
        return [Shortfall(name, asset, due_s, wh) for asset, due_s, wh in missing if wh]

    def sum_unfinished_wh(self, until_s: int | None = None) -> tuple[int, int, int]:
        """Return the electricity still owed to cars, deferrable loads and a cold building.

        Stays and load windows count if they begin before `until_s`, by default before now.
        """
        until_s = self.next_s if until_s is None else until_s
        vehicles_wh = sum(
            max(0, ceil_divide(parked.needed_uwh - parked.stored_uwh, parked.storage.gain_uwh))
            for parked in self.parked
            if parked.stay.arrival_s < until_s
        )
        runs_wh = sum(run.remaining_wh for run in self.runs if run.window.start_s < until_s)
        return vehicles_wh, runs_wh, 0 if self.building is None else self.building.missing_wh

    def sum_stored_uwh(self) -> int:
        """Return the drawable energy in the battery, and that which cars hold beyond their need."""
        at_home_uwh = (
            parked.stored_uwh - parked.needed_uwh
            for parked in self.parked
            if parked.stay.arrival_s < self.next_s
        )
        spare_uwh = (*at_home_uwh, *self.carried_uwh.values())
        return self.stored_uwh + sum(max(0, uwh) for uwh in spare_uwh)


def home_state(home: Home, row: SlotRow) -> HomeState:
    """Return a home's initial state, omitting windows and stays that have already ended."""
    storage, stored_uwh = None, 0
    if home.battery is not None:
        storage = storage_of(home.battery, row.length_s)
        stored_uwh = storage.level_uwh(home.battery.start_wh)
    parked = []
    for vehicle in home.vehicles:
        # Size for the longest slot; per-slot limits follow from the stay, in shorter slots too.
        cells = storage_of_vehicle(vehicle, row.longest_s)
        parked += [
            VehicleStay(
                (vehicle.name, stay.arrival_s),
                vehicle,
                stay.usual or stay,
                cells,
                cells.level_uwh((stay.usual or stay).arrival_wh),
                stay if stay.usual else None,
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
        later_parked=sorted(parked, key=lambda entry: entry.earliest_s, reverse=True),
        building=None if home.heat_pump is None else Building(home.heat_pump, home.weather),
    )
