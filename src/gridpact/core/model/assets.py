"""Household assets (batteries, deferrable and flexible loads, vehicles) and their schedules.

Times are UTC and energies are integer Wh. Stored energy is counted in integer micro-Wh of *usable*
energy, that is, net of discharge losses. Charging one Wh therefore adds the product of both
efficiencies in micro-Wh, discharging one Wh removes 10^6, and nothing is rounded. This module does
no scheduling; validation is in `asset_checks`.
"""

from dataclasses import dataclass
from datetime import UTC, date, datetime, timedelta
from enum import IntEnum
from functools import lru_cache
from typing import TYPE_CHECKING

from gridpact.core.model.devices import DEFAULT_YEAR, HeatPump, Weather
from gridpact.core.model.slots import row_of
from gridpact.core.units import (
    MINUTES_PER_DAY,
    PERMILLE,
    SECONDS_PER_HOUR,
    SECONDS_PER_MINUTE,
    ceil_divide,
)

if TYPE_CHECKING:
    from datetime import tzinfo

    from gridpact.core.model.slots import Slot, SlotRow


@dataclass(frozen=True, slots=True)
class Window:
    """Half-open interval of UTC time in which a load may run."""

    start_s: int
    end_s: int
    """Exclusive end, in Unix seconds."""

    def overlap_s(self, start_s: int, end_s: int) -> int:
        """Return the seconds of overlap with [start_s, end_s), or 0 if there is none.

        >>> Window(600, 2400).overlap_s(0, 900)
        300
        """
        return max(0, min(self.end_s, end_s) - max(self.start_s, start_s))

    def __str__(self) -> str:
        return f"{utc_text(self.start_s)} to {utc_text(self.end_s)}"


@dataclass(frozen=True, slots=True)
class DailyWindow:
    """Recurring time window in local wall-clock time."""

    weekdays: frozenset[int]
    """Weekdays on which the window starts, Monday 0 to Sunday 6."""
    from_minute: int
    """First minute of the day, 0..1439."""
    to_minute: int
    """Exclusive end minute, 0..1440; if not above from_minute, the window ends the next day."""

    def windows(self, first_day: date, days: int, zone: tzinfo) -> tuple[Window, ...]:
        """Return the windows that begin on `days` local days from `first_day` on, in UTC.

        On the day of 23 hours a window is an hour shorter when it spans the change, and absent
        when all of it is skipped; on the day of 25 hours it is an hour longer.

        >>> from datetime import date, timezone
        >>> night = DailyWindow(frozenset(range(7)), 22 * 60, 6 * 60)
        >>> [str(w) for w in night.windows(date(2024, 5, 1), 1, timezone.utc)]
        ['2024-05-01 22:00Z to 2024-05-02 06:00Z']
        """
        occurrences = []
        for number in range(days):
            day = first_day + timedelta(days=number)
            if day.weekday() in self.weekdays:
                overnight = 0 if self.to_minute > self.from_minute else MINUTES_PER_DAY
                start_s = _local_time_to_unix_s(day, self.from_minute, zone)
                end_s = _local_time_to_unix_s(day, self.to_minute + overnight, zone)
                if start_s < end_s:
                    occurrences.append(Window(start_s, end_s))
        return tuple(occurrences)


@dataclass(frozen=True, slots=True, kw_only=True)
class Battery:
    """Stationary battery behind a member's meter.

    Source: [CESDT23], eq. (7)-(11). Ours: self-discharge applies only to the energy above
    `stored_min_wh`, so that (10) is always feasible.
    """

    capacity_wh: int
    """Energy capacity of the cells."""
    charge_w: int
    """Maximum charging power at the AC side, >= 0."""
    discharge_w: int
    """Maximum discharging power at the AC side, >= 0."""
    charge_permille: int
    """Charging efficiency, 1..1000."""
    discharge_permille: int
    """Discharging efficiency, 1..1000."""
    stored_initial_wh: int | None
    """Energy in the cells before the first slot; None derives it from the days before the run."""
    stored_min_wh: int = 0
    """Minimum state of charge."""
    stored_max_wh: int
    """Maximum state of charge; at most the capacity."""
    stored_final_wh: int = 0
    """Target state of charge at the end of each day, met as far as it is reachable."""
    self_discharge_ppm_per_hour: int = 0
    """Share of the stored energy that is lost per hour, in millionths."""
    wear_micro_per_kwh: int = 0
    """Degradation cost per discharged kWh."""
    allow_grid_charging: bool = False
    """Whether the battery may charge beyond the household's own surplus."""

    @property
    def start_wh(self) -> int:
        """`stored_initial_wh`, or the minimum if nothing is known of the days before."""
        return self.stored_min_wh if self.stored_initial_wh is None else self.stored_initial_wh


@dataclass(frozen=True, slots=True, kw_only=True)
class PvPlant:
    """Photovoltaic plant whose generation is computed from weather data."""

    latitude_deg: float
    """Latitude, positive north, -90..90."""
    longitude_deg: float
    """Longitude, positive east, -180..180."""
    tilt_deg: float
    """Tilt of the panels, from 0 (horizontal) to 90 (vertical)."""
    azimuth_deg: float
    """Orientation of the panels, 0..360: 0 is north, 90 east and 180 south."""
    peak_kw: float
    """Rated power under standard test conditions, >= 0."""
    altitude_m: float = 0.0
    """Altitude above sea level, -500..9000; clear-sky irradiance rises with it."""


@dataclass(frozen=True, slots=True)
class DeferrableLoad:
    """Load that needs a fixed energy once in each window, such as a dishwasher cycle.

    Source: [CESDT23], section 3.1, energy "that must be completed in a specific time range".
    """

    name: str
    energy_wh: int
    """Energy required in each window, > 0."""
    power_w: int
    """Maximum power; an uninterruptible load draws exactly this until it finishes."""
    interruptible: bool
    windows: tuple[Window, ...]
    """Windows in chronological order, without overlap."""


@dataclass(frozen=True, slots=True)
class FlexibleLoad:
    """Continuous load that responds to the price at the cost of discomfort.

    Source: [CESDT23], section 3.1, power within limits and a disutility for leaving the nominal
    operating point. Ours: the disutility is a (P - P_nominal)^2 per hour; the paper gives none.
    """

    name: str
    power_min_w: int
    power_nominal_w: int
    """Power drawn at a price of zero."""
    power_max_w: int
    disutility_micro_per_kw2h: int
    """Coefficient a > 0: disutility of a deviation of 1 kW for one hour, in micro-currency."""


@dataclass(frozen=True, slots=True)
class Stay:
    """Period that a vehicle spends at its charging point."""

    arrival_s: int
    departure_s: int
    """Exclusive end of the stay, in Unix seconds."""
    arrival_wh: int
    """Energy in the vehicle's battery on arrival."""
    needed_wh: int
    """Minimum energy in the vehicle's battery on departure."""
    usual: Stay | None = None
    """If this stay was drawn, the stay that the household expects until the vehicle arrives."""

    @property
    def window(self) -> Window:
        """The interval in which the vehicle can charge."""
        return Window(self.arrival_s, self.departure_s)


@dataclass(frozen=True, slots=True, kw_only=True)
class ElectricVehicle:
    """Vehicle that charges at home, from any source."""

    name: str
    capacity_wh: int
    charge_w: int
    """Maximum power of the charging point, > 0."""
    charge_permille: int
    """Charging efficiency, 1..1000."""
    discharge_w: int = 0
    """Maximum vehicle-to-home power; 0 disables it. Vehicles never export to the grid."""
    discharge_permille: int = PERMILLE
    """Discharging efficiency, 1..1000."""
    stays: tuple[Stay, ...]
    """Stays in chronological order, without overlap."""


class Planning(IntEnum):
    """Strategy by which a household schedules its battery and loads."""

    SELF_CONSUMPTION = 1
    """Store any surplus, discharge as soon as there is demand, and never sell stored energy."""
    ARBITRAGE = 2
    """Assign stored energy one price for the whole planning horizon, and charge or discharge by
    comparing each slot's prices with it."""
    OPTIMISED = 3
    """Solve a linear program over the horizon."""
    LOCAL_MARKET = 4
    """Plan for the prices and shares of the local market that past days suggest."""
    PLAIN = 5
    """Shift nothing: the battery follows the meter, cars charge on arrival, loads start when their
    windows open, and a thermostat runs the heat pump."""

    @property
    def plans_storage(self) -> bool:
        """Whether prices steer the battery and the heat pump."""
        return self not in {Planning.SELF_CONSUMPTION, Planning.PLAIN}


PEAK_PREMIUM_MICRO_PER_KWH = 60_000
"""Default peak premium at a retail price of 0.32; `docs/adr/simulation.md` explains its size."""


@dataclass(frozen=True, slots=True, kw_only=True)
class Home:
    """Controllable assets of one household."""

    participant_id: str
    planning: Planning = Planning.SELF_CONSUMPTION
    battery: Battery | None = None
    deferrable: tuple[DeferrableLoad, ...] = ()
    flexible: tuple[FlexibleLoad, ...] = ()
    vehicles: tuple[ElectricVehicle, ...] = ()
    export_max_w: int | None = None
    """Export limit, above which surplus is spilled; 0 spills all of it, None means no limit."""
    heat_pump: HeatPump | None = None
    weather: Weather = DEFAULT_YEAR
    peak_premium_micro_per_kwh: int = PEAK_PREMIUM_MICRO_PER_KWH
    """The most that `Planning.LOCAL_MARKET` pays per kWh to avoid importing at full power."""


class PlanOutcome(IntEnum):
    """Strategy that produced a schedule."""

    AS_ASKED = 1
    """The household's configured strategy."""
    RULE_CHEAPER = 2
    """Self-consumption, because in integer Wh it costs less on the same forecast."""
    SOLVER_FAILED = 3
    """Self-consumption, because the LP solver failed; `HomePlan.reason` says why."""


@dataclass(frozen=True, slots=True)
class HomePlan:
    """A household's schedule for T slots, evaluated on its own forecast."""

    start_s: int
    slot_length_s: int
    """Regular slot length; the last slot of a day may be shorter or longer."""
    outcome: PlanOutcome
    reason: str
    """Why the solver failed; empty otherwise."""
    cost_pico: int
    """Forecast cost: purchases - sales + wear + disutility - value of the energy that is stored or
    served early."""
    rule_cost_pico: int
    """Cost of the self-consumption strategy on the same forecast."""
    surplus_wh: tuple[int, ...]
    """Forecast energy left for the battery after all loads and vehicles, + = surplus."""
    net_wh: tuple[int, ...]
    """Expected exchange with market and grid, + = export."""
    wanted_wh: tuple[int, ...]
    """Battery setpoint, + = charge, if the forecast is exact."""
    battery_wh: tuple[int, ...]
    """Forecast battery energy at the AC side, + = charged, - = discharged."""
    stored_uwh: tuple[int, ...]
    """Usable stored energy at the end of each slot."""
    floor_uwh: tuple[int, ...]
    """Minimum usable stored energy per slot from which the battery can still reach its end-of-day
    target on this forecast."""
    flexible_wh: tuple[int, ...]
    """Total energy of all flexible loads."""
    deferrable_wh: dict[tuple[str, int], tuple[int, ...]]
    """Energy per slot, keyed by load name and window start."""
    vehicle_wh: dict[tuple[str, int], tuple[int, ...]]
    """Energy per slot at the AC side, keyed by vehicle and arrival; + = charged, - = discharged."""
    heat_pump_wh: tuple[int, ...] = ()
    """Forecast electrical energy of the heat pump; empty without one."""
    preheat_wh: tuple[int, ...] = ()
    """Setpoint of the heat pump; 0 in slots in which it acts as a thermostat."""
    modes: tuple[int, ...] = ()
    """The battery's mode in each slot; values of `operations.agents.controller.Mode`."""


@dataclass(frozen=True, slots=True)
class Shortfall:
    """Required energy that was not delivered by its deadline."""

    participant_id: str
    asset: str
    """Name of the load or vehicle, or `battery` for the day's final state of charge."""
    due_s: int
    """End of the window, departure, or end of the day."""
    missing_wh: int
    """Missing energy, > 0; measured in the cells for batteries and vehicles."""

    def __str__(self) -> str:
        return (
            f"{self.participant_id}: {self.asset} is {self.missing_wh} Wh short "
            f"at {utc_text(self.due_s)}"
        )


@dataclass(slots=True, kw_only=True)  # Not frozen, which would triple the cost of creating one.
class HomeSlot:
    """Energy flows of a household in one slot. Three balances hold exactly.

    pv = self_used + stored + exported_pv + spilled;
    pv + discharged + imported (vehicles' discharging included) = all loads + charged (vehicles'
    charging included) + exported + spilled;
    10^6 x charged = 10^6 x discharged + losses + change of drawable energy, for the battery and
    for the vehicles alike.
    """

    start_s: int
    pv_wh: int
    load_wh: int
    """Base load from the profile, without the controllable loads below."""
    flexible_wh: int
    deferrable_wh: int
    vehicle_charged_wh: int
    vehicle_discharged_wh: int
    """Vehicle-to-home energy, all of which is consumed in the household."""
    self_used_wh: int
    """PV energy consumed directly by loads and vehicles."""
    stored_wh: int
    """PV energy charged into the battery."""
    exported_pv_wh: int
    spilled_wh: int
    """PV energy curtailed because of the export limit."""
    charged_wh: int
    """Energy charged into the battery, from PV and, where allowed, from imports."""
    discharged_wh: int
    """Energy discharged from the battery."""
    exported_battery_wh: int
    """Part of `discharged_wh` that was exported."""
    imported_wh: int
    """Energy imported from the market and the grid."""
    conversion_loss_uwh: int
    """Round-trip loss of the battery, booked when charging."""
    self_discharge_uwh: int
    """Self-discharge loss of the battery."""
    stored_uwh: int
    """Usable energy in the battery at the end of the slot."""
    vehicle_loss_uwh: int
    """Round-trip loss of the vehicles, booked when charging."""
    vehicle_change_uwh: int
    """Change in usable energy during the slot, summed over the connected vehicles."""
    shortfalls: tuple[Shortfall, ...]
    """Requirements that fell due in this slot and were not met."""
    heat_pump_wh: int = 0
    """Electrical energy of the heat pump, which counts among the loads."""

    @property
    def net_wh(self) -> int:
        """Net energy at the meter, + = export."""
        return self.exported_pv_wh + self.exported_battery_wh - self.imported_wh


@dataclass(frozen=True, slots=True)
class PlanPrices:
    """Prices that a household expects in T slots, including fees."""

    buy_micro_per_kwh: tuple[int, ...]
    """Import price; negative if the home is paid to import."""
    sell_micro_per_kwh: tuple[int, ...]
    """Export price, at most the import price; negative if exports cost money."""
    leftover_micro_per_kwh: int
    """Value of energy that is stored, or of load that is served early, when the horizon ends."""


def room_wh(window: Window, power_w: int, slots: Slot | SlotRow) -> int:
    """Return the energy that a load of this power can draw in a window, rounded down per slot.

    Args:
        slots: the slots of the run, or any one slot if all have the same length.

    >>> from gridpact.core.model import Slot
    >>> room_wh(Window(300, 2700), 1001, Slot(900, 900))  # 166 + 250 + 250
    666
    """
    row, energy_wh, start_s = row_of(slots), 0, window.start_s
    while start_s < window.end_s:
        piece_s, pieces = row.alike(start_s, window.end_s)
        energy_wh += pieces * (power_w * piece_s // SECONDS_PER_HOUR)
        start_s += pieces * piece_s
    return energy_wh


def whole_slots(window: Window, slots: Slot | SlotRow) -> Window:
    """Shrink a window to the slots that lie entirely inside it; the result may be empty."""
    row = row_of(slots)
    first = row.at(window.start_s)
    start_s = window.start_s if first.start_s == window.start_s else first.end_s
    return Window(start_s, max(start_s, row.at(window.end_s).start_s))


def charge_needed_wh(vehicle: ElectricVehicle, stay: Stay) -> int:
    """Return the AC energy that charges a vehicle to its departure target, rounded up."""
    missing_wh = max(0, stay.needed_wh - stay.arrival_wh)
    return ceil_divide(missing_wh * PERMILLE, vehicle.charge_permille)


@lru_cache(maxsize=4096)  # The homes of a street share their daily windows.
def _local_time_to_unix_s(day: date, minute: int, zone: tzinfo) -> int:
    """Convert a local time to Unix seconds.

    An ambiguous time maps to its first occurrence, and a skipped one to the clock change.
    """
    skipped = 0
    while True:
        wall = datetime(day.year, day.month, day.day) + timedelta(  # noqa: DTZ001
            minutes=minute - skipped
        )
        instant_s = int(wall.replace(tzinfo=zone).timestamp())
        if datetime.fromtimestamp(instant_s, zone).replace(tzinfo=None) == wall:
            # A skipped time maps to the clock change, which ends the last valid minute.
            return instant_s + (SECONDS_PER_MINUTE if skipped else 0)
        skipped += 1


def utc_text(instant_s: int) -> str:
    """Format an instant in UTC, such as `2016-06-09 22:00Z`."""
    return datetime.fromtimestamp(instant_s, UTC).strftime("%Y-%m-%d %H:%MZ")
