"""The tables [participant.heat_pump] and [weather] of a scenario file."""

from datetime import timedelta
from typing import TYPE_CHECKING

from gridpact.core.errors import InputError
from gridpact.core.model.devices import MC_PER_C, OUTDOOR_C, Emitter, HeatPump, Weather
from gridpact.core.units import SECONDS_PER_DAY
from gridpact.energy.tables.calendar import midnight_s
from gridpact.simulation.scenario.homes import check_weather
from gridpact.simulation.scenario.profile_table import read_zone

if TYPE_CHECKING:
    from pathlib import Path

    from gridpact.core.model import ProfileSource
    from gridpact.energy.tables.toml_table import TableReader
    from gridpact.simulation.scenario.homes import RunDays

PUMP_KEYS = {
    "power_w": (1, 1_000_000),
    "heat_loss_w_per_k": (1, 100_000),
    "capacity_wh_per_k": (1, 10_000_000),
    "gains_w": (0, 1_000_000),
}
EMITTERS = {"radiator": Emitter.RADIATOR, "floor": Emitter.FLOOR}
INDOOR_C = (5, 30)
SERIES_KEYS = ("column", "file", "time_column", "time_zone")


def read_heat_pump(row: TableReader) -> HeatPump | None:
    """Read the heat pump of a [[participant]], if it has one."""
    if not row.has("heat_pump"):
        return None
    table, default = row.table("heat_pump"), HeatPump()
    low_mc, high_mc = (
        round(table.real(key, *INDOOR_C, default=default_mc / MC_PER_C) * MC_PER_C)
        for key, default_mc in (
            ("comfort_min_c", default.comfort_min_mc),
            ("comfort_max_c", default.comfort_max_mc),
        )
    )
    if high_mc < low_mc and table.is_valid:
        table.problem(
            "comfort_max_c",
            f"{high_mc / MC_PER_C:g} is below comfort_min_c = {low_mc / MC_PER_C:g}; raise it",
        )
    pump = HeatPump(
        comfort_min_mc=low_mc,
        comfort_max_mc=high_mc,
        emitter=table.choice("emitter", EMITTERS, default="radiator"),
        **{
            key: table.integer(key, low, high, default=getattr(default, key))
            for key, (low, high) in PUMP_KEYS.items()
        },
    )
    table.finish()
    return pump


def read_weather(
    top: TableReader, folder: Path, profiles: ProfileSource, run: RunDays
) -> Weather | None:
    """Read the [weather] table; None if it is absent or empty, which selects the default year."""
    table, weather = top.table("weather"), None
    if table.has("temperature_c"):
        table.refuse(SERIES_KEYS, "temperature_c already gives a constant temperature")
        weather = Weather(round(table.real("temperature_c", *OUTDOOR_C) * MC_PER_C))
    elif [key for key in SERIES_KEYS if table.has(key)]:
        weather = _read_series_keys(table, folder, profiles, run)
    table.finish()
    return weather


def _read_series_keys(
    table: TableReader, folder: Path, profiles: ProfileSource, run: RunDays
) -> Weather | None:
    # Imported here, because these modules load polars.
    from gridpact.energy.series.times import TimeOptions
    from gridpact.energy.series.weather import read_temperatures

    column = table.text("column", "the name of the column with temperatures", default="")
    own = table.has("file") or len(profiles.files) != 1
    name = table.text("file", "a path relative to the scenario file") if own else ""
    time_column = table.text(
        "time_column", "the name of a column", default="" if own else profiles.time_column
    )
    zone = read_zone(table, None) if table.has("time_zone") else ""
    if not table.is_valid:
        return None
    run_zone = str(run.zone).removeprefix("UTC") or "UTC"  # An offset prints as UTC+01:00.
    path = folder / name if own else profiles.files[0]
    delimiter, options = None, TimeOptions(zone, run_zone, time_column)
    if not own:
        delimiter = profiles.delimiter
        zone = zone or profiles.time_zone or ""
        options = TimeOptions(zone, run_zone, time_column, profiles.month_first, profiles.label)
    end_s = midnight_s(run.first_day + timedelta(days=run.days), run.zone)
    needed_s = range(run.slots.start_s - SECONDS_PER_DAY, end_s)
    try:
        weather = read_temperatures(path, column, options, needed_s, delimiter)
        check_weather(weather, run)
    except InputError as error:
        for problem in error.problems:
            table.problem("file" if own else "column", str(problem))
        return None
    return weather
