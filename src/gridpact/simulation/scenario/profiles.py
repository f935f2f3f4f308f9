"""Loading of gross energies per member and slot, with the history that forecasts need."""

from collections.abc import Mapping, Sequence
from dataclasses import replace
from datetime import UTC, date, datetime, timedelta
from itertools import accumulate, chain, pairwise
from typing import Any

import numpy as np
from numpy.typing import NDArray

from gridpact.core.errors import InputError, Problem
from gridpact.core.model import ProfileLayout, Profiles, ProfileSource, Quality, Scenario, Slot
from gridpact.core.model.assets import Planning, utc_text
from gridpact.core.model.profiles import SettingNames
from gridpact.core.quantize import IntArray
from gridpact.core.registry import MARKETS
from gridpact.core.units import SECONDS_PER_DAY, SECONDS_PER_HOUR
from gridpact.energy.metering.import_warnings import list_quality_warnings, more_fed_in
from gridpact.energy.metering.substitutes import LOOK_BACK_DAYS
from gridpact.energy.tables.calendar import (
    FIRST_DATE,
    LAST_DATE,
    Window,
    day_bounds,
    edges_s,
    local_text,
    midnight_s,
    parse_zone,
    row_of_days,
    slots_of_days,
    wall_clock,
)
from gridpact.simulation.scenario import simbench
from gridpact.simulation.scenario.implausible_profiles import (
    check_columns,
    check_named_unit,
    check_unit,
)
from gridpact.simulation.scenario.implausible_values import IMPLAUSIBLE


def load_profiles(scenario: Scenario) -> Profiles:
    """Load all members' gross load and PV, from the history before the run to its last slot.

    Rows follow the order of the scenario's members.

    Raises:
        InputError: bad rows of the file, or days that it does not cover.
    """
    source = scenario.profiles
    if isinstance(source, Profiles):
        if _season_days(scenario) and not source.history:
            message = (
                f"the market {scenario.mechanism} forecasts from earlier days, which these "
                "profiles lack, as in a microgrid day; use profiles that begin earlier"
            )
            raise InputError([Problem("market", message)])
        return _truncate_days(source, scenario.days)
    if not source.files:
        return _from_simbench(scenario)
    required, wanted = _season_days(scenario), _count_history_days(scenario)
    try:
        return _from_files(scenario, source, wanted)
    except InputError as error:
        if wanted == required:
            raise
        # A fault in the days that the run can do without must not stop it.
        profiles = _from_files(scenario, source, required)
        remark = (
            f"forecasts start with {required} days of history instead of {wanted}, because the "
            f"earlier readings cannot be used: {error.problems[0]}"
        )
        return replace(profiles, remarks=(*profiles.remarks, remark))


def _truncate_days(profiles: Profiles, days: int) -> Profiles:
    if days > len(profiles.days):
        message = f"{days} is more days than the profiles cover; allowed: 1..{len(profiles.days)}"
        raise InputError([Problem("days", message)])
    end = profiles.days[days - 1][1]
    columns = slice(profiles.history + end)
    quality, plant_wh = profiles.stated_quality, profiles.stated_plant_wh
    return replace(
        profiles,
        slots=profiles.slots[:end],
        days=profiles.days[:days],
        load_wh=profiles.load_wh[:, columns],
        pv_wh=profiles.pv_wh[:, columns],
        stated_quality=None if quality is None else quality[:, columns],
        stated_plant_wh=None if plant_wh is None else plant_wh[:, columns],
        prices=profiles.prices[:end],
    )


def simbench_problems(scenario: Scenario) -> list[Problem]:
    """Return the problems if the built-in profiles do not cover the run and its history."""
    return coverage_problems(scenario, simbench.START_S, simbench.END_S, simbench.INTERVAL_S)


def coverage_problems(
    scenario: Scenario, start_s: int, end_s: int, interval_s: int
) -> list[Problem]:
    """Return the problems if profiles of this span and interval do not cover run and history."""
    zone = parse_zone(scenario.time_zone)
    season_days = _season_days(scenario)
    needed_s = midnight_s(scenario.first_day - timedelta(days=season_days), zone)
    bounds = day_bounds(scenario.first_day, scenario.days, zone)
    last_s = bounds[-1][1]
    for number, (midnight, day_end_s) in enumerate(bounds):
        if midnight == day_end_s:
            day = scenario.first_day + timedelta(days=number)
            message = f"{day} does not exist in {scenario.time_zone}: a clock change skips it"
            return [Problem("first_day", f"{message}; choose days without it")]
    source = scenario.profiles
    if not (isinstance(source, ProfileSource) and source.policy.split_evenly):
        midnights = [*(midnight for midnight, _ in bounds), last_s, needed_s]
        names = source.policy.names if isinstance(source, ProfileSource) and source.files else None
        problem = _check_alignment(scenario, midnights, start_s, interval_s, names)
        if problem is not None:
            return [problem]
    if start_s <= needed_s and last_s <= end_s:
        return []
    remedy = _remedy(scenario, season_days, start_s, end_s)
    return [
        Problem(
            "first_day",
            f"{scenario.first_day} with days = {scenario.days} and {season_days} days of history "
            f"needs {local_text(needed_s, zone)} to {local_text(last_s, zone)}; the profiles hold "
            f"{local_text(start_s, zone)} to {local_text(end_s, zone)}; {remedy}",
        )
    ]


def _check_alignment(
    scenario: Scenario,
    midnights: Sequence[int],
    start_s: int,
    interval_s: int,
    names: SettingNames | None,
) -> Problem | None:
    """Report the first midnight inside a profile interval; if there is none, all slots align."""
    inside = [midnight for midnight in midnights if (midnight - start_s) % interval_s]
    if not inside:
        return None
    zone = parse_zone(scenario.time_zone)
    day = datetime.fromtimestamp(inside[0], zone).date()
    remedy = "change time_zone"
    if names:
        remedy += (
            ", give the profiles in shorter intervals, or "
            f"{names.advise('split', 'even')} to divide each interval evenly"
        )
    return Problem(
        "time_zone",
        f"midnight of {day} in {scenario.time_zone} is {utc_text(inside[0])}, inside an interval "
        f"of {interval_s} s of the profiles; allowed: days that begin with an interval; {remedy}",
    )


def _season_days(scenario: Scenario) -> int:
    # Without history, homes plan by a real agent's forecast, whose slots must divide an hour.
    plans = scenario.version > 1 and scenario.mechanism == "sharing" and has_planners(scenario)
    needs_season = plans and SECONDS_PER_HOUR % scenario.slot_length_s
    if not (MARKETS[scenario.mechanism].history or needs_season):
        return 0
    return max(member.agent.season_days for member in scenario.members)


def has_planners(scenario: Scenario) -> bool:
    """Return whether any home plans its devices, and so needs a forecast even without orders."""
    return any(m.home and m.home.planning is not Planning.PLAIN for m in scenario.members)


def has_season(scenario: Scenario, profiles: Profiles, index: int) -> bool:
    """Return whether the profiles have every member's `season_days` before a day's first slot."""
    history_s = profiles.slots[index].start_s - int(profiles.clock.start_s[0])
    season_days = max(member.agent.season_days for member in scenario.members)
    return round(history_s / SECONDS_PER_DAY) >= season_days  # A day can have 23 hours.


def _count_history_days(scenario: Scenario, start_s: int = 0) -> int:
    """Return the days of history to read from profiles that begin at a time."""
    market, first_day = MARKETS[scenario.mechanism], scenario.first_day
    has_forecasts = market.history or market.agent or has_planners(scenario)
    # Batteries must start with the same charge in every market, or comparisons would be biased.
    batteries = (m.home.battery for m in scenario.members if m.home and m.home.battery)
    needs_charge = any(battery.stored_initial_wh is None for battery in batteries)
    if scenario.version == 1 or not (has_forecasts or needs_charge):
        return _season_days(scenario)
    days = scenario.history_days or max(member.agent.season_days for member in scenario.members)
    # Before a member has joined, its profile is zero, which would mislead its forecast.
    joins = (m.from_day for m in scenario.members if m.from_day and m.from_day < first_day)
    days = min(days, (first_day - max(joins, default=FIRST_DATE)).days)
    if has_planners(scenario):  # They get the same history in every market.
        days = max(days, *(member.agent.season_days for member in scenario.members))
    zone = parse_zone(scenario.time_zone)
    while days and midnight_s(first_day - timedelta(days), zone) < start_s:
        days -= 1
    return max(_season_days(scenario), days)


def _remedy(scenario: Scenario, season_days: int, start_s: int, end_s: int) -> str:
    """Suggest a first day and a number of days that profiles of this span cover."""
    earliest, day_after = _whole_days(scenario, season_days, start_s, end_s)
    days = (day_after - earliest).days
    if days >= scenario.days:
        latest = day_after - timedelta(days=scenario.days)
        return f"choose first_day from {earliest} to {latest}"
    if days > 0:
        return f"choose first_day = {earliest} and days = {days}, or give longer profiles"
    earliest, day_after = _whole_days(scenario, min(season_days, 1), start_s, end_s)
    days = min(scenario.days, (day_after - earliest).days)
    if days > 0:
        message = f"choose first_day = {earliest}, days = {days} and agents.season_days = 1"
        return f"{message}, or give longer profiles"
    return "give longer profiles"


def _whole_days(
    scenario: Scenario, season_days: int, start_s: int, end_s: int
) -> tuple[date, date]:
    """Return the first day that the profiles can simulate, and the day after the last such day.

    A day needs `season_days` of history. If none has it, the second date is not after the first.
    """
    zone = parse_zone(scenario.time_zone)
    season = timedelta(days=season_days)
    one_day = timedelta(days=1)
    earliest = datetime.fromtimestamp(start_s, UTC).date() - one_day
    earliest = max(FIRST_DATE, earliest + season)
    while midnight_s(earliest - season, zone) < start_s:
        earliest += one_day
    day_after = datetime.fromtimestamp(end_s, UTC).date() + one_day
    while midnight_s(day_after, zone) > end_s:
        day_after -= one_day
    return earliest, day_after


def _slots(scenario: Scenario, before: int) -> tuple[tuple[Slot, ...], ...]:
    """Return the slots of some days before the run and of the traded days, grouped by day."""
    return slots_of_days(
        scenario.first_day - timedelta(days=before),
        before + scenario.days,
        parse_zone(scenario.time_zone),
        scenario.slot_length_s,
    )


def _from_simbench(scenario: Scenario) -> Profiles:
    members = scenario.members
    problems = simbench_problems(scenario)
    if problems:
        raise InputError(problems)
    shares, sha256 = simbench.read_profiles()
    days = _slots(scenario, _count_history_days(scenario, simbench.START_S))
    edges = (edges_s(days) - simbench.START_S) // simbench.INTERVAL_S
    first, last = int(edges[0]), int(edges[-1])

    def energies(nominal_w: list[int], columns: list[str]) -> IntArray:
        wh = simbench.energy_wh(nominal_w, _rows(shares, columns, first, last))
        return np.add.reduceat(wh, edges[:-1] - first, axis=1)

    load_wh = energies(
        [member.load_nominal_w for member in members], [member.load_column for member in members]
    )
    pv_wh = energies(
        [member.pv_nominal_w for member in members], [member.pv_column for member in members]
    )
    quality = np.full(load_wh.shape, Quality.MEASURED, dtype=np.uint8)
    return _profiles(
        scenario, days, load_wh, pv_wh, quality, (f"{simbench.PROFILE_FILE} {sha256}",)
    )


def _from_files(scenario: Scenario, source: ProfileSource, history_days: int) -> Profiles:
    from gridpact.energy.metering.series import read_series

    members = scenario.members
    loads = [member.load_column for member in members]
    plants = [member.pv_column for member in members]
    look_back_days = LOOK_BACK_DAYS if source.policy.substitutes else 0
    days = _slots(scenario, history_days + look_back_days)
    lead = sum(len(slots) for slots in days[:look_back_days])
    zone = parse_zone(scenario.time_zone)
    series, problems = read_series(
        source,
        scenario.time_zone,
        _periods(scenario),
        Window(edges_s(days), wall_clock(days, zone), scenario.slot_length_s, lead),
    )
    if series is not None:
        problems += coverage_problems(scenario, series.start_s, series.end_s, series.interval_s)
    if series is None or problems:
        raise InputError(problems)
    end = sum(map(len, days)) - lead
    days = days[-scenario.days - min(history_days, _count_history_days(scenario, series.start_s)) :]
    first = end - sum(map(len, days))
    quality = np.maximum(
        _rows(series.quality, loads, first, end), _rows(series.quality, plants, first, end)
    )
    load_wh, pv_wh = (_rows(series.wh, columns, first, end) for columns in (loads, plants))
    profiles = _profiles(
        scenario,
        days,
        load_wh,
        pv_wh,
        quality.astype(np.uint8),
        series.sources,
        (*series.remarks, *list_quality_warnings(quality)),
    )
    warnings = [check_columns(members, profiles)]
    # Published formats fix their unit, and UCI's clients are far larger than households.
    if source.layout not in {ProfileLayout.UCI, ProfileLayout.AUSGRID}:
        named = check_named_unit(source, [*loads, *plants])
        warnings.append(named or check_unit(members, profiles, days))
    marked = (f"profiles{IMPLAUSIBLE}{warning}" for warning in warnings if warning)
    profiles = replace(profiles, remarks=(*marked, *profiles.remarks))
    own = [member.plant.column for member in members]
    if not any(own):
        return profiles
    metered = np.array([bool(column) for column in own])[:, None]
    plant_wh = np.where(metered, _rows(series.wh, own, first, end), pv_wh)
    remarks = (*profiles.remarks, *more_fed_in(members, pv_wh, plant_wh))
    return replace(profiles, stated_plant_wh=plant_wh, remarks=remarks)


def _periods(scenario: Scenario) -> dict[str, tuple[int, int]]:
    """Return the membership period of each member's series, in Unix seconds."""
    zone = parse_zone(scenario.time_zone)
    periods: dict[str, tuple[int, int]] = {}
    for member in scenario.members:
        first, last = member.from_day or FIRST_DATE, member.to_day or LAST_DATE
        period = midnight_s(first, zone), midnight_s(last + timedelta(days=1), zone)
        columns = (member.load_column, member.pv_column, member.plant.column)
        periods |= dict.fromkeys(filter(None, columns), period)
    return periods


def _rows(
    series: Mapping[str, NDArray[np.integer[Any]]], columns: Sequence[str], first: int, last: int
) -> IntArray:
    """Stack the named series as rows, with zeros for an empty name."""
    rows = np.zeros((len(columns), last - first), dtype=np.int64)
    for row, column in zip(rows, columns, strict=True):
        if column:
            row[:] = series[column][first:last]
    return rows


def _profiles(
    scenario: Scenario,
    days: Sequence[Sequence[Slot]],
    load_wh: IntArray,
    pv_wh: IntArray,
    quality: NDArray[np.uint8],
    sources: tuple[str, ...],
    remarks: tuple[str, ...] = (),
) -> Profiles:
    """Build `Profiles` from load and PV per slot; `days` has the history, then the traded days."""
    zone, length_s = parse_zone(scenario.time_zone), scenario.slot_length_s
    history, traded = days[: -scenario.days], days[-scenario.days :]
    ends = list(accumulate(map(len, traded), initial=0))
    return Profiles(
        slots=tuple(chain.from_iterable(traded)),
        days=tuple(pairwise(ends)),
        history=sum(map(len, history)),
        load_wh=load_wh,
        pv_wh=pv_wh,
        sources=sources,
        stated_quality=quality,
        remarks=remarks,
        stated_clock=wall_clock(days, zone),
        stated_row=row_of_days(scenario.first_day, scenario.days, zone, length_s),
    )
