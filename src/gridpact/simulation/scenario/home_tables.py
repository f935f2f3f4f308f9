"""Members' devices in a scenario file: batteries, deferrable and flexible loads, and vehicles.

This module checks the range of each key. `core.model.asset_checks` checks that the resulting home
is consistent and fits the days of the run, and its problems are mapped back to the keys.
"""

from dataclasses import dataclass
from typing import TYPE_CHECKING

from gridpact.core.model import DeferrablePattern, HomePattern, VehiclePattern
from gridpact.core.model.asset_checks import home_problems
from gridpact.core.model.assets import (
    Battery,
    FlexibleLoad,
    Home,
    Planning,
)
from gridpact.core.units import PERMILLE, PPM, QUANTITY_MAX
from gridpact.energy.tables.toml_table import refuse_shared
from gridpact.simulation.scenario.daily_windows import read_daily_window
from gridpact.simulation.scenario.heating_tables import read_heat_pump
from gridpact.simulation.scenario.homes import deferrable_of, vehicle_of
from gridpact.simulation.scenario.trips import read_trips

if TYPE_CHECKING:
    from collections.abc import Mapping

    from gridpact.energy.tables.toml_table import TableReader
    from gridpact.simulation.scenario.homes import RunDays

DEFAULT_PERMILLE = 950
"""Default one-way efficiency of batteries and vehicles, giving a round trip of 90 %."""
PLANNINGS = {
    "self_consumption": Planning.SELF_CONSUMPTION,
    "arbitrage": Planning.ARBITRAGE,
    "optimised": Planning.OPTIMISED,
    "local_market": Planning.LOCAL_MARKET,
    "plain": Planning.PLAIN,
}
PEAK_PREMIUM = "peak_premium_micro_per_kwh"
BATTERY_KEYS = {
    "capacity_wh": (0, QUANTITY_MAX),
    "charge_w": (0, QUANTITY_MAX),
    "discharge_w": (0, QUANTITY_MAX),
    "charge_permille": (1, PERMILLE),
    "discharge_permille": (1, PERMILLE),
    "stored_initial_wh": (0, QUANTITY_MAX),
    "stored_min_wh": (0, QUANTITY_MAX),
    "stored_max_wh": (0, QUANTITY_MAX),
    "stored_final_wh": (0, QUANTITY_MAX),
    "self_discharge_ppm_per_hour": (0, PPM),
    "wear_micro_per_kwh": (0, QUANTITY_MAX),
}
"""Integer keys of a battery, with their ranges; the first two are required."""
REQUIRED = ("capacity_wh", "charge_w")


@dataclass(frozen=True, slots=True)
class CommonHome:
    """Home settings that apply to every member unless overridden."""

    run: RunDays
    planning: Planning
    peak_premium_micro_per_kwh: int | None
    battery: Mapping[str, int] | None
    """Keys of the [battery] table; None if the table is absent."""
    battery_is_valid: bool
    """Whether the keys of the [battery] table are valid."""


def read_common_home(
    top: TableReader, agents: TableReader, run: RunDays, version: int
) -> CommonHome:
    """Read the planning keys of [agents] and [battery], recording problems in the readers."""
    default = "local_market" if version > 1 else "self_consumption"
    planning = agents.choice("planning", PLANNINGS, default=default)
    premium = agents.integer(PEAK_PREMIUM, 0, QUANTITY_MAX) if agents.has(PEAK_PREMIUM) else None
    table = top.table("battery")
    if not top.has("battery") or top.faulty("battery"):
        return CommonHome(run, planning, premium, None, battery_is_valid=not top.faulty("battery"))
    values = _read_battery_keys(table)
    _require(table, values)
    table.finish()
    _check(table, "battery", Home(participant_id="", battery=_build_battery(values)), run)
    return CommonHome(run, planning, premium, values, battery_is_valid=table.is_valid)


def read_home(row: TableReader, common: CommonHome, *, owns_generation: bool) -> HomePattern | None:
    """Read the devices of a [[participant]]; None if it has only load and generation."""
    battery = _read_battery(row, common, owns_generation=owns_generation)
    tables = {key: row.tables(key) for key in ("deferrable", "flexible", "vehicle")}
    deferrable = tuple(_read_deferrable(table, common.run) for table in tables["deferrable"])
    flexible = tuple(_read_flexible(table, common.run) for table in tables["flexible"])
    vehicles = tuple(_read_vehicle(table, common.run) for table in tables["vehicle"])
    heat_pump = read_heat_pump(row)
    named = [table for group in tables.values() for table in group]
    refuse_shared(named, ("name",), "is the name of", "rename one")
    export_max_w = None
    if row.has("export_max_w"):
        export_max_w = row.integer("export_max_w", 0, QUANTITY_MAX, default=0)
        if not owns_generation and battery is None:
            row.refuse(("export_max_w",), "without generation or a battery nothing is exported")
    inherited = next(word for word, choice in PLANNINGS.items() if choice is common.planning)
    planning = row.choice("planning", PLANNINGS, default=inherited)
    if battery is None and export_max_w is None and heat_pump is None and not any(tables.values()):
        if row.is_valid:
            row.refuse(
                ("planning",), "the participant has no battery, flexible load or vehicle to plan"
            )
        return None
    return HomePattern(
        planning=planning,
        battery=battery,
        deferrable=deferrable,
        flexible=flexible,
        vehicles=vehicles,
        heat_pump=heat_pump,
        export_max_w=export_max_w,
        peak_premium_micro_per_kwh=common.peak_premium_micro_per_kwh,
    )


def _read_battery(row: TableReader, common: CommonHome, *, owns_generation: bool) -> Battery | None:
    """Read a member's battery, if any: [battery] overridden by [participant.battery]."""
    table, own = row.table("battery"), row.has("battery")
    values = _read_battery_keys(table)
    table.finish()
    inherits = owns_generation and common.battery is not None
    wanted = row.boolean("own_battery", default=own or inherits)
    if not wanted and own:
        row.problem(
            "own_battery",
            "false contradicts [participant.battery]; remove one of them",
        )
    if not wanted:
        return None
    if not own and common.battery is None:
        if common.battery_is_valid and not row.faulty("own_battery"):
            row.problem(
                "own_battery",
                "true, but there is no [battery]; allowed: true with [battery] or "
                "[participant.battery]; add one of them, or remove own_battery",
            )
        return None
    merged = {**(common.battery or {}), **values}
    if own and not row.faulty("battery") and common.battery_is_valid:
        _require(table, merged)
        home = Home(participant_id="", battery=_build_battery(merged))
        _check(table, "battery", home, common.run)
    return _build_battery(merged)


def _read_battery_keys(table: TableReader) -> dict[str, int]:
    values = {
        key: table.integer(key, low, high, default=low)
        for key, (low, high) in BATTERY_KEYS.items()
        if table.has(key)
    }
    if table.has("allow_grid_charging"):
        values["allow_grid_charging"] = table.boolean("allow_grid_charging", default=False)
    return values


def _require(table: TableReader, values: Mapping[str, int]) -> None:
    for key in REQUIRED:
        if key not in values:
            low, high = BATTERY_KEYS[key]
            table.integer(key, low, high)


def _build_battery(values: Mapping[str, int]) -> Battery:
    """Build a battery from the given keys, with defaults for the others.

    A capacity of zero overrides all levels, so that a single change disables a battery.
    """
    if values.get("capacity_wh") == 0:
        values = dict.fromkeys(REQUIRED, 0)
    capacity_wh, charge_w = (values.get(key, 1) for key in REQUIRED)
    return Battery(
        capacity_wh=capacity_wh,
        charge_w=charge_w,
        discharge_w=values.get("discharge_w", charge_w),
        charge_permille=values.get("charge_permille", DEFAULT_PERMILLE),
        discharge_permille=values.get("discharge_permille", DEFAULT_PERMILLE),
        stored_initial_wh=values.get("stored_initial_wh"),
        stored_min_wh=values.get("stored_min_wh", 0),
        stored_max_wh=values.get("stored_max_wh", capacity_wh),
        stored_final_wh=values.get("stored_final_wh", 0),
        self_discharge_ppm_per_hour=values.get("self_discharge_ppm_per_hour", 0),
        wear_micro_per_kwh=values.get("wear_micro_per_kwh", 0),
        allow_grid_charging=bool(values.get("allow_grid_charging", False)),
    )


def _read_deferrable(table: TableReader, run: RunDays) -> DeferrablePattern:
    pattern = DeferrablePattern(
        name=table.name("name"),
        energy_wh=table.integer("energy_wh", 1, QUANTITY_MAX),
        power_w=table.integer("power_w", 1, QUANTITY_MAX),
        interruptible=table.boolean("interruptible", default=False),
        window=read_daily_window(table),
    )
    table.finish()
    home = Home(participant_id="", deferrable=(deferrable_of(pattern, run),))
    _check(table, pattern.name, home, run)
    return pattern


def _read_flexible(table: TableReader, run: RunDays) -> FlexibleLoad:
    power_nominal_w = table.integer("power_nominal_w", 0, QUANTITY_MAX)
    load = FlexibleLoad(
        name=table.name("name"),
        power_min_w=table.integer("power_min_w", 0, QUANTITY_MAX, default=0),
        power_nominal_w=power_nominal_w,
        power_max_w=table.integer("power_max_w", 0, QUANTITY_MAX, default=power_nominal_w),
        disutility_micro_per_kw2h=table.integer("disutility_micro_per_kw2h", 1, QUANTITY_MAX),
    )
    table.finish()
    _check(table, load.name, Home(participant_id="", flexible=(load,)), run)
    return load


def _read_vehicle(table: TableReader, run: RunDays) -> VehiclePattern:
    discharge_w = table.integer("discharge_w", 0, QUANTITY_MAX, default=0)
    usual_permille = DEFAULT_PERMILLE if discharge_w else PERMILLE
    needed_wh = table.integer("needed_wh", 0, QUANTITY_MAX)
    trips = read_trips(table, needed_wh)
    pattern = VehiclePattern(
        name=table.name("name"),
        capacity_wh=table.integer("capacity_wh", 1, QUANTITY_MAX),
        charge_w=table.integer("charge_w", 1, QUANTITY_MAX),
        charge_permille=table.integer("charge_permille", 1, PERMILLE, default=DEFAULT_PERMILLE),
        discharge_w=discharge_w,
        discharge_permille=table.integer("discharge_permille", 1, PERMILLE, default=usual_permille),
        at_home=read_daily_window(table),
        arrival_wh=(
            needed_wh - trips.mean_wh if trips else table.integer("arrival_wh", 0, QUANTITY_MAX)
        ),
        needed_wh=needed_wh,
        trips=trips,
    )
    if not discharge_w and not table.faulty("discharge_w"):
        table.refuse(("discharge_permille",), "discharge_w is 0, so it cannot discharge")
    table.finish()
    _check(table, pattern.name, Home(participant_id="", vehicles=(vehicle_of(pattern, run),)), run)
    return pattern


def _check(table: TableReader, name: str, home: Home, run: RunDays) -> None:
    """Validate the single device of `home`, reporting each problem once at its key.

    A table that already has a problem is skipped, because its placeholder values would cause
    spurious errors.
    """
    if not table.is_valid:
        return
    for problem in home_problems(home, run.slots):
        key = problem.where.removeprefix(f": {name}").rpartition(".")[2] or "name"
        if key.startswith(("windows", "stays")):  # The file has one pattern for all days.
            key = "to"
        if not table.faulty(key):
            table.problem(key, problem.message)
