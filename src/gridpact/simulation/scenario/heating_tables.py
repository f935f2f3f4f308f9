"""The tables [participant.heat_pump] and [weather] of a scenario file."""

from __future__ import annotations

from itertools import pairwise
from typing import TYPE_CHECKING

from gridpact.core.errors import InputError, Problem, shown
from gridpact.core.model import IntervalLabel
from gridpact.core.model.assets import utc_text
from gridpact.core.model.devices import MC_PER_C, Emitter, HeatPump, Weather
from gridpact.energy.tables.calendar import parse_zone
from gridpact.energy.tables.problems import ProblemLog
from gridpact.energy.tables.reader import open_table
from gridpact.energy.tables.table import missing_columns
from gridpact.energy.tables.timestamps import NOT_A_TIME, Clock, month_first
from gridpact.simulation.scenario.homes import check_weather
from gridpact.simulation.scenario.profile_table import read_zone

if TYPE_CHECKING:
    from collections.abc import Sequence
    from datetime import tzinfo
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
OUTDOOR_C = (-60, 60)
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
    column = table.text("column", "the name of the column with degrees Celsius")
    own = table.has("file") or len(profiles.files) != 1
    name = table.text("file", "a path relative to the scenario file") if own else ""
    time_column = table.text(
        "time_column", "the name of a column", default="" if own else profiles.time_column
    )
    zone = run.zone
    if table.has("time_zone"):
        zone = parse_zone(read_zone(table, None))
    elif not own and profiles.time_zone:
        zone = parse_zone(profiles.time_zone)
    if not table.is_valid:
        return None
    try:
        path = folder / name if own else profiles.files[0]
        weather = _read_series(path, time_column, column, zone, None if own else profiles)
        check_weather(weather, run)
    except InputError as error:
        for problem in error.problems:
            table.problem("file" if own else "column", str(problem))
        return None
    return weather


def _read_series(
    path: Path, time_column: str, column: str, zone: tzinfo, profiles: ProfileSource | None
) -> Weather:
    """Read evenly spaced temperatures, with the notation of `profiles` if the file is theirs."""
    import polars as pl

    table = open_table(path, profiles.delimiter if profiles else None, [column])
    columns = [*(time_column or table.header[0]).split(" + "), column]
    if missing := missing_columns(table, columns):
        raise InputError([Problem(table.name, message) for message in missing.values()])
    log = ProblemLog(table.name)
    frame, _ = table.rows(columns, log)
    lines, cells = frame["line"].to_list(), frame[str(len(columns) - 1)].fill_null("").to_list()
    parts = [str(number) for number in range(len(columns) - 1)]
    labels = frame.select(pl.concat_str(parts, separator=" ").fill_null("")).to_series()
    is_month_first = profiles.month_first if profiles else None
    if is_month_first is None:
        is_month_first = bool(month_first(labels))
    clock = Clock(zone, IntervalLabel.START, 0, month_first=is_month_first)
    starts_s: list[int] = []
    values_mc: list[int] = []
    for line, time_s, cell in zip(lines, clock.times(labels).tolist(), cells, strict=True):
        instants_s = [time_s]
        if time_s < 0:
            instants_s = [] if time_s == NOT_A_TIME else clock.candidates(time_s, 0)[0]
        # Of the two instants of a repeated local time, take the first that is still ahead.
        ahead_s = [start_s for start_s in instants_s if not starts_s or start_s > starts_s[-1]]
        if not ahead_s:
            log.note(line, "has no valid time after that of the row before; correct or sort it")
        starts_s += ahead_s[:1]
        values_mc.append(_parse_temperature_mc(cell, line, log))
    step_s = 0 if log.count else _find_step_s(starts_s, lines, log)
    if log.count:
        raise InputError(log.problems())
    start_s = starts_s[0] - (step_s if profiles and profiles.label is IntervalLabel.END else 0)
    return Weather(None, start_s, step_s, tuple(values_mc), f"{path.name} {table.sha256()}")


def _parse_temperature_mc(cell: str, line: int, log: ProblemLog) -> int:
    low, high = OUTDOOR_C
    try:
        value = float(cell.replace(",", "."))
    except ValueError:
        value = float("nan")
    if low <= value <= high:
        return round(value * MC_PER_C)
    log.note(line, f"{shown(cell)} is not a temperature; give degrees Celsius, {low} to {high}")
    return 0


def _find_step_s(starts_s: Sequence[int], lines: Sequence[int], log: ProblemLog) -> int:
    """Return the interval between rows, and note the gaps."""
    if len(starts_s) < 2:
        log.note_file("has fewer than two rows; add the temperatures of the run")
        return 0
    step_s = min(later - earlier for earlier, later in pairwise(starts_s))
    for line, (earlier, later) in zip(lines[1:], pairwise(starts_s), strict=True):
        if later - earlier != step_s:
            gap = f"no rows from {utc_text(earlier + step_s)} to {utc_text(later)}"
            is_uneven = (later - earlier) % step_s
            remedy = "space the rows evenly in UTC" if is_uneven else "add the missing rows"
            log.note(line, f"{gap}, in a file with a row every {step_s} s; {remedy}")
    return step_s
