"""Expansion of a scenario's daily device patterns into absolute times for a run."""

from dataclasses import dataclass, replace
from datetime import date, timedelta, tzinfo

from gridpact.core.errors import InputError, Problem
from gridpact.core.model import (
    DeferrablePattern,
    HomePattern,
    Member,
    Profiles,
    Scenario,
    SlotRow,
    VehiclePattern,
)
from gridpact.core.model.asset_checks import home_problems
from gridpact.core.model.assets import (
    PEAK_PREMIUM_MICRO_PER_KWH,
    DailyWindow,
    DeferrableLoad,
    ElectricVehicle,
    Home,
    Stay,
    Window,
    utc_text,
)
from gridpact.core.model.devices import DEFAULT_YEAR, Weather
from gridpact.core.units import SECONDS_PER_DAY
from gridpact.energy.tables.calendar import midnight_s, parse_zone, row_of_days
from gridpact.operations.agents.storage import step, storage_of
from gridpact.simulation.scenario.price_level import compute_price_scale, scale_default
from gridpact.simulation.scenario.trips import draw_stay

PRECHARGE_S = 7 * SECONDS_PER_DAY
"""Longest history that determines a battery's initial charge."""


@dataclass(frozen=True, slots=True)
class RunDays:
    """The days of a run and their local time zone."""

    first_day: date
    days: int
    zone: tzinfo
    slots: SlotRow
    """Slots of the run, starting with the first traded one."""

    def windows(self, daily: DailyWindow) -> tuple[Window, ...]:
        """List the windows that begin within the run or are open when it begins."""
        candidates = daily.windows(self.first_day - timedelta(days=1), self.days + 1, self.zone)
        return tuple(window for window in candidates if window.end_s > self.slots.start_s)


def homes_of(scenario: Scenario, profiles: Profiles) -> dict[str, Home]:
    """Return the homes of all members that have devices, by participant id.

    A vehicle that arrived before the first slot holds `arrival_wh` when the run starts. A
    deferrable load whose window opened earlier must run in the rest of that window, and counts as
    done if the rest is too short. For a member that joins or leaves, the run is its membership.

    Raises:
        InputError: the temperature series does not cover the run.
    """
    zone = parse_zone(scenario.time_zone)
    run = RunDays(scenario.first_day, scenario.days, zone, profiles.row)
    weather = scenario.weather or DEFAULT_YEAR
    check_weather(weather, run)
    scale = compute_price_scale(scenario.tariff, scenario.version)
    premium = scale_default(PEAK_PREMIUM_MICRO_PER_KWH, scale)
    return {
        member.participant_id: replace(
            home_of(member.participant_id, member.home, own, scenario.seed, premium),
            weather=weather,
        )
        for member in precharge_batteries(scenario, profiles).members
        if member.home is not None and (own := _narrow_to_membership(run, scenario, member))
    }


def precharge_batteries(scenario: Scenario, profiles: Profiles) -> Scenario:
    """Give each battery without a stated charge the one that self-consumption leaves in it.

    A fixed charge is wrong in some season, and would distort the first day's gain.
    """
    members = list(scenario.members)
    for row, member in enumerate(members):
        home, days = member.home, list_member_days(scenario, member)
        if not (days and home and home.battery and home.battery.stored_initial_wh is None):
            continue
        # The profiles lack the load of these devices, which often empties a battery by midnight.
        starts_empty = scenario.version == 1 or home.vehicles or home.heat_pump
        slots = 0 if starts_empty else PRECHARGE_S // scenario.slot_length_s
        end = profiles.history + profiles.days[days.start][0]
        past = slice(max(0, end - slots), end)
        surplus_wh = (profiles.pv_wh[row, past] - profiles.load_wh[row, past]).tolist()
        storage = storage_of(home.battery, scenario.slot_length_s)
        stored_uwh = storage.min_uwh
        for wanted_wh in surplus_wh:
            stored_uwh = step(storage, stored_uwh, wanted_wh).stored_uwh
        battery = replace(home.battery, stored_initial_wh=stored_uwh // storage.cell_uwh)
        members[row] = replace(member, home=replace(home, battery=battery))
    return replace(scenario, members=tuple(members))


def list_member_days(scenario: Scenario, member: Member) -> range:
    """Return the numbers of the run's days on which a participant is a member."""
    first = (member.from_day - scenario.first_day).days if member.from_day else 0
    end = (member.to_day - scenario.first_day).days + 1 if member.to_day else scenario.days
    return range(max(0, first), min(scenario.days, end))


def build_member_row(scenario: Scenario, member: Member, row: SlotRow) -> SlotRow:
    """Return the slots of a run, `row`, from the day on which a participant joins."""
    first = list_member_days(scenario, member).start
    if not first:
        return row
    day, zone = scenario.first_day + timedelta(days=first), parse_zone(scenario.time_zone)
    return row_of_days(day, scenario.days - first, zone, scenario.slot_length_s)


def _narrow_to_membership(run: RunDays, scenario: Scenario, member: Member) -> RunDays | None:
    """Return the part of a run in which a participant is a member; None if it never is."""
    if not (days := list_member_days(scenario, member)):
        return None
    first_day = run.first_day + timedelta(days=days.start)
    return RunDays(first_day, len(days), run.zone, build_member_row(scenario, member, run.slots))


def check_weather(weather: Weather, run: RunDays) -> None:
    """Check that a series covers a run and the day before it, from which the forecast starts.

    Raises:
        InputError: it does not.
    """
    start_s = run.slots.start_s - SECONDS_PER_DAY
    end_s = midnight_s(run.first_day + timedelta(days=run.days), run.zone)
    if weather.series_mc and not weather.start_s <= start_s < end_s <= weather.end_s:
        gap_s = start_s if start_s < weather.start_s else max(start_s, weather.end_s)
        message = (
            f"has a temperature every {weather.step_s} s from {utc_text(weather.start_s)} to "
            f"{utc_text(weather.end_s)}, but the run and the day before it last from "
            f"{utc_text(start_s)} to {utc_text(end_s)}; add the missing rows, evenly spaced"
            f"{weather.notes.explain_gap(gap_s)}"
        )
        raise InputError([Problem(weather.source.rpartition(" ")[0], message)])


def home_of(
    participant_id: str,
    pattern: HomePattern,
    run: RunDays,
    seed: int = 1,
    default_premium_micro_per_kwh: int = PEAK_PREMIUM_MICRO_PER_KWH,
) -> Home:
    """Build one member's home for the days of a run; the seed determines its cars' trips."""
    premium = pattern.peak_premium_micro_per_kwh
    return Home(
        participant_id=participant_id,
        planning=pattern.planning,
        battery=pattern.battery,
        deferrable=tuple(deferrable_of(load, run) for load in pattern.deferrable),
        flexible=pattern.flexible,
        vehicles=tuple(
            vehicle_of(vehicle, run, f"{seed}/{participant_id}") for vehicle in pattern.vehicles
        ),
        export_max_w=pattern.export_max_w,
        heat_pump=pattern.heat_pump,
        peak_premium_micro_per_kwh=default_premium_micro_per_kwh if premium is None else premium,
    )


def deferrable_of(pattern: DeferrablePattern, run: RunDays) -> DeferrableLoad:
    """Build a deferrable load with all its windows that overlap a run."""
    windows = run.windows(pattern.window)
    load = DeferrableLoad(
        pattern.name, pattern.energy_wh, pattern.power_w, pattern.interruptible, windows
    )
    if windows and windows[0].start_s < run.slots.start_s:
        rest = replace(load, windows=(Window(run.slots.start_s, windows[0].end_s),))
        if home_problems(Home(participant_id="", deferrable=(rest,)), run.slots):
            return replace(load, windows=windows[1:])
    return load


def vehicle_of(pattern: VehiclePattern, run: RunDays, stream: str = "") -> ElectricVehicle:
    """Build a vehicle with all its stays that overlap a run.

    Varying trips are drawn from the random stream named `stream`; without one, all are average.
    """
    stays = [
        Stay(window.start_s, window.end_s, pattern.arrival_wh, pattern.needed_wh)
        for window in run.windows(pattern.at_home)
    ]
    if stream and pattern.trips is not None:
        stays = [draw_stay(stay, pattern.trips, f"{stream}/{pattern.name}") for stay in stays]
        # A clock change can shorten the time away so much that two drawn stays would overlap.
        for number in range(1, len(stays)):
            arrival_s = max(stays[number].arrival_s, stays[number - 1].departure_s)
            stays[number] = replace(stays[number], arrival_s=arrival_s)
    return ElectricVehicle(
        name=pattern.name,
        capacity_wh=pattern.capacity_wh,
        charge_w=pattern.charge_w,
        charge_permille=pattern.charge_permille,
        discharge_w=pattern.discharge_w,
        discharge_permille=pattern.discharge_permille,
        stays=tuple(stays),
    )
