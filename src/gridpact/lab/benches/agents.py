"""Benchmark of household planning, dispatch and forecasting on the built-in village.

Every household has the same battery. LP planning is compared with a baseline that rebuilds the
constraint matrix for each household. Absolute times depend on the machine.
"""

from dataclasses import replace
from datetime import date
from statistics import median
from time import perf_counter
from zoneinfo import ZoneInfo

import numpy as np

from gridpact.core.model import Profiles, Scenario
from gridpact.core.model.assets import Battery, Home, Planning, PlanPrices
from gridpact.core.units import SECONDS_PER_DAY
from gridpact.simulation.agents import (
    LearnedForecast,
    LinearSolver,
    expected_prices,
    forecast_errors,
    quotes,
    seasonal_path,
)
from gridpact.simulation.agents.fleet import Fleet
from gridpact.simulation.agents.planned_home import PlannedHome
from gridpact.simulation.scenario import builtin_scenario, load_profiles, slot_prices

HOMES = 40
REFERENCE_MICRO_PER_KWH = 150_000
"""Expected trade price in the first slot; it rises slightly per slot so that hours differ."""
BATTERY = Battery(
    capacity_wh=10_000,
    charge_w=5_000,
    discharge_w=5_000,
    charge_permille=950,
    discharge_permille=950,
    stored_initial_wh=3_000,
    stored_min_wh=500,
    stored_max_wh=10_000,
    stored_final_wh=3_000,
    self_discharge_ppm_per_hour=40,
)
TRAINING_FIRST_DAY = date(2016, 12, 1)
"""First day that is forecast; the eleven months before it are the training data."""
SEASON_DAYS = 7
LIMITS = {
    "self_consumption": ("day_s", 1.0),
    "arbitrage": ("day_s", 1.0),
    "optimised": ("plan_ms", 10.0),
    "forecast": ("train_s", 20.0),
    "quotes": ("day_s", 0.3),
}
"""Each benchmark case's timing metric and its target, for default sizes on an idle machine."""


def bench_agents(
    homes: int = HOMES, history_days: int = 330, forecast_days: int = 7
) -> dict[str, dict[str, float | int]]:
    """Time one day of planning and dispatch, and the training of a forecast.

    Args:
        homes: number of households, at most 99.
        history_days: days of training data, at least 14.

    Returns:
        For each planning method, `plan_ms` (median per household and day) and `day_s` (planning and
        dispatch of all households). The LP also has `ours_s`, `baseline_s` and `ratio` against
        rebuilding the matrix. `forecast` has `train_s` (including the first day), `day_s` and the
        errors in Wh; `quotes` has `day_s` for all members. Each case also has its entry of `LIMITS`
        and `within_limit`.
    """
    scenario = builtin_scenario()
    past = load_profiles(scenario)
    figures = {
        planning.name.lower(): _time_day(planning, scenario, past, homes)
        for planning in Planning
        # These homes have no market to learn from, and no loads that `plain` would treat otherwise.
        if planning not in {Planning.LOCAL_MARKET, Planning.PLAIN}
    }
    figures["forecast"] = _time_forecast(scenario, history_days, forecast_days)
    figures["quotes"] = _time_quotes(scenario, past)
    for case, (name, limit) in LIMITS.items():
        figures[case] |= {f"limit_{name}": limit, "within_limit": figures[case][name] <= limit}
    return figures


def _time_quotes(scenario: Scenario, past: Profiles) -> dict[str, float | int]:
    """Time the forecasts, prices and quotes of all members for one day."""
    season_days = [member.agent.season_days for member in scenario.members]
    slots, orders = len(past.slots), 0
    started = perf_counter()
    for index, slot in enumerate(past.slots):
        net_wh = seasonal_path(past, slots, season_days, index, 1)[:, 0]
        prices = slot_prices(scenario.tariff, scenario.time_zone, slot)
        orders += len(quotes(scenario.members, net_wh, prices, slot, scenario.seed))
    return {"members": len(scenario.members), "orders": orders, "day_s": perf_counter() - started}


def _planners(planning: Planning, past: Profiles, homes: int) -> list[PlannedHome]:
    solver = LinearSolver()
    return [
        PlannedHome(
            Home(participant_id=f"home-{row}", planning=planning, battery=BATTERY),
            past.row,
            solver,
            limits=None,
        )
        for row in range(homes)
    ]


def _plan_seconds(
    planners: list[PlannedHome], past: Profiles, net_wh: list[list[int]], prices: PlanPrices
) -> list[float]:
    slots, start_s = len(past.slots), past.slots[0].start_s
    seconds = []
    for planner, net in zip(planners, net_wh, strict=True):
        started = perf_counter()
        planner.make_plan(start_s, net, prices, (slots,))
        seconds.append(perf_counter() - started)
    return seconds


def _time_day(
    planning: Planning, scenario: Scenario, past: Profiles, homes: int
) -> dict[str, float | int]:
    """Time one day of planning and dispatch, with a share of the village's PV per household."""
    tariffs = [slot_prices(scenario.tariff, scenario.time_zone, slot) for slot in past.slots]
    slots = len(past.slots)
    reference = [REFERENCE_MICRO_PER_KWH + 100 * number for number in range(slots)]
    prices = expected_prices(tariffs, reference)
    surplus_wh = (past.pv_wh.sum(axis=0) // 10 - past.load_wh[:homes])[:, past.history :]
    net_wh = surplus_wh.tolist()
    planners = _planners(planning, past, homes)
    seconds = _plan_seconds(planners, past, net_wh, prices)
    started = perf_counter()
    fleet, zeros = Fleet(planners, past.slots), np.zeros(homes, np.int64)
    for base_wh in surplus_wh.T:
        fleet.anticipate_wh()
        fleet.deliver(base_wh, unmatched_wh=zeros, firm_wh=zeros)
    figures: dict[str, float | int] = {
        "homes": homes,
        "slots": slots,
        "plan_ms": 1000 * median(seconds),
        "day_s": sum(seconds) + perf_counter() - started,
    }
    if planning is Planning.OPTIMISED:
        anew = [_planners(planning, past, 1)[0] for _ in range(homes)]
        baseline_s = sum(_plan_seconds(anew, past, net_wh, prices))
        figures |= {
            "ours_s": sum(seconds),
            "baseline_s": baseline_s,
            "ratio": baseline_s / sum(seconds),
        }
    return figures


def _time_forecast(scenario: Scenario, history_days: int, days: int) -> dict[str, float | int]:
    """Train the net load forecast on past days, and return its times and errors over `days`."""
    longer = replace(
        scenario,
        first_day=TRAINING_FIRST_DAY,
        days=days,
        members=tuple(
            replace(member, agent=replace(member.agent, season_days=history_days))
            for member in scenario.members
        ),
    )
    past = load_profiles(longer)
    members, per_day = len(past.load_wh), SECONDS_PER_DAY // scenario.slot_length_s
    seconds, metered, naive = [], [], []
    learned: dict[float, list[np.ndarray[tuple[int, ...], np.dtype[np.int64]]]] = {}
    forecast = LearnedForecast(past, ZoneInfo(scenario.time_zone), scenario.seed)
    for first, end in past.days:
        started = perf_counter()
        band = forecast.path(first, end - first)
        seconds.append(perf_counter() - started)
        columns = slice(past.history + first, past.history + end)
        metered.append(past.pv_wh[:, columns] - past.load_wh[:, columns])
        naive.append(seasonal_path(past, per_day, [SEASON_DAYS] * members, first, end - first))
        for share, values in band.quantiles().items():
            learned.setdefault(share, []).append(values)
    quantiles = {share: np.concatenate(rows, axis=1) for share, rows in learned.items()}
    errors = forecast_errors(
        np.concatenate(metered, axis=1), quantiles[0.5], np.concatenate(naive, axis=1), quantiles
    )
    return {
        "members": members,
        "history_days": history_days,
        "train_s": seconds[0],
        "day_s": median(seconds[1:] or seconds),
        "mae_wh": errors.mae_wh,
        "naive_mae_wh": errors.naive_mae_wh,
        "rmse_wh": errors.rmse_wh,
        "skill": errors.skill,
        **{f"below_{share}": value for share, value in errors.below.items()},
    }
