"""`gridpact compare markets`: simulate one day in every compatible market and compare."""

import os
from collections.abc import Callable, Collection, Mapping
from concurrent.futures import FIRST_COMPLETED, Future, wait
from dataclasses import replace
from datetime import timedelta
from multiprocessing import get_context
from pathlib import Path

import numpy as np

from gridpact.apps.api.runs import choose_scenario, study_scenario
from gridpact.core.errors import InputError, Problem, describe_missing_package
from gridpact.core.model import Quoting, Scenario, Settlement
from gridpact.core.registry import MARKETS, order_books
from gridpact.core.text.times import date_text
from gridpact.energy.tables.toml_table import Findings, TableReader
from gridpact.node.runtime.workers import worker_pool
from gridpact.simulation.comparison.metrics import (
    TARIFFS,
    Comparison,
    MarketDay,
    market_day,
)
from gridpact.simulation.comparison.rows import SHADING_PERCENT
from gridpact.simulation.scenario import load_profiles
from gridpact.simulation.scenario.market_settings import OWN_RULE, in_market, settings_reader
from gridpact.simulation.scenario.tariffs import prices_of

Progress = Callable[[int, int], None]
"""Progress callback, called with (finished runs, total runs)."""


def compare_markets(
    scenario: str | Path | Scenario | None = None,
    progress: Progress | None = None,
    *,
    markets: Collection[str] = (),
) -> Comparison:
    """Simulate one day of a scenario in every compatible market, and without a market.

    The day is the scenario's first, or else the first with the history that most markets need for
    forecasts. Runs execute in parallel; `progress` is called with (finished runs, total runs).
    `markets` limits the comparison to the markets of these names.

    Raises:
        InputError: a market is unknown, or the scenario or its data are invalid in every market.
    """
    if unknown := [name for name in markets if name not in MARKETS]:
        allowed = f"{', '.join(MARKETS)}; {OWN_RULE}"
        raise InputError([Problem("market", f"{n!r} is not one of: {allowed}") for n in unknown])
    asked = choose_scenario(scenario, days=1, seed=None)
    base = _with_history(asked)
    shading = _largest_seller(base)
    fitting, refused = _in_markets(base, markets or MARKETS)
    jobs = {(TARIFFS, ""): _without_market(base)}
    jobs |= {(name, ""): chosen for name, chosen in fitting.items()}
    for name, chosen in fitting.items():
        if shading and _has_quotes(name):
            jobs[name, "honest"] = _with_strategy(chosen, shading, Quoting.TRUTHFUL, 0)
            # The shading is drawn uniformly from 0 to the maximum, so use twice the mean.
            jobs[name, "shaded"] = _with_strategy(
                chosen, shading, Quoting.SHADED, 2 * SHADING_PERCENT
            )
    done = _run_all(jobs, progress)
    days = []
    for name in (TARIFFS, *fitting):
        day = done[name, ""]
        if not isinstance(day, MarketDay):
            refused[name] = day
            continue
        honest, shaded = done.get((name, "honest")), done.get((name, "shaded"))
        if isinstance(honest, MarketDay) and isinstance(shaded, MarketDay):
            gain_nano = shaded.gains_nano[shading] - honest.gains_nano[shading]
            day = replace(day, shading_gain_nano=gain_nano)
        days.append(day)
    if not days or (markets and refused.keys() >= set(markets)):
        raise InputError([Problem(name, "; ".join(refused[name])) for name in refused])
    return Comparison(
        scenario=base.name,
        day=date_text(base.first_day),
        begins="" if base.first_day == asked.first_day else date_text(asked.first_day),
        seed=base.seed,
        currency=base.currency,
        members=len(base.members),
        slots=len(days[0].net_wh),
        days=tuple(days),
        refused={name: refused[name] for name in (TARIFFS, *MARKETS) if name in refused},
        shading=shading if any(day.shading_gain_nano is not None for day in days) else "",
        settled_for=base.mechanism if _has_own_settings(base) else "",
        own_tariffs=sum(member.tariff is not None for member in base.members),
    )


def _with_history(base: Scenario) -> Scenario:
    """Move the scenario to the first day that has enough history for forecasts.

    Its own market may need no history and start on the first day of the data. If no day has enough
    history, the scenario is returned unchanged.
    """
    if MARKETS[base.mechanism].history:
        return base
    forecasting = replace(base, mechanism=next(iter(order_books())))
    for later in range(max(member.agent.season_days for member in base.members) + 1):
        first_day = base.first_day + timedelta(days=later)
        try:
            load_profiles(replace(forecasting, first_day=first_day))
        except InputError:
            continue
        return replace(base, first_day=first_day)
    return base


def _in_markets(
    base: Scenario, names: Collection[str]
) -> tuple[dict[str, Scenario], dict[str, tuple[str, ...]]]:
    """Return the scenario for each compatible market, and the errors of the other markets."""
    fitting, refused = {}, {}
    for name in filter(names.__contains__, MARKETS):
        try:
            fitting[name] = in_market(base, name)
        except InputError as error:
            refused[name] = tuple(map(str, error.problems))
    return fitting, refused


def _without_market(base: Scenario) -> Scenario:
    """Return the same day with a network fee so high that no trade is profitable.

    Metering, grid, carbon and ledger are then computed as in a market, but bills use tariffs only.
    """
    tariff = base.tariff
    prices = prices_of(base, load_profiles(base))
    highest = max(slot.retail_micro_per_kwh - slot.feed_in_micro_per_kwh for slot in prices)
    series = tuple(series for series in tariff.series if series.price != "network_fee")
    return replace(
        base,
        mechanism=next(iter(order_books())),
        settlement=Settlement.METERED,  # the only mode that accepts such prices
        sealed_deposit_micro=0,
        tariff=replace(tariff, network_fee_micro_per_kwh=max(0, highest), series=series),
    )


def _largest_seller(base: Scenario) -> str:
    """Return the member with the largest surplus on this day, or "" if none has a surplus."""
    profiles = load_profiles(base)
    traded = slice(profiles.history, None)
    spare_wh = np.maximum(profiles.pv_wh[:, traded] - profiles.load_wh[:, traded], 0).sum(axis=1)
    row = int(spare_wh.argmax())
    return base.members[row].participant_id if spare_wh[row] else ""


def _with_strategy(scenario: Scenario, name: str, quoting: Quoting, shade_percent: int) -> Scenario:
    """Return the scenario with a different bidding strategy for one member."""
    members = tuple(
        replace(
            member,
            agent=replace(member.agent, quoting=quoting, shade_max_percent=shade_percent),
        )
        if member.participant_id == name
        else member
        for member in scenario.members
    )
    return replace(scenario, members=members)


def _has_quotes(market: str) -> bool:
    """Return whether members quote prices in this market, so that a strategy can be set."""
    findings = Findings("")
    agents = TableReader({"quoting": "truthful"}, findings)
    settings_reader(market).market(TableReader({}, Findings("")), agents)
    return not findings.problems


def _has_own_settings(scenario: Scenario) -> bool:
    """Return whether the scenario overrides the default settings of its market."""
    reader = settings_reader(scenario.mechanism)
    market, agents, row = (TableReader({}, Findings("")) for _ in range(3))
    usual = (None, reader.member(row, scenario.slot_length_s))
    return scenario.settings not in (None, reader.market(market, agents)) or any(
        member.settings not in usual for member in scenario.members
    )


Key = tuple[str, str]
"""A market name and a run variant: empty, `honest`, or `shaded` if a seller misstates its price."""
DayOrProblems = MarketDay | tuple[str, ...]
"""The simulated day, or the reasons why the market was skipped."""


def _run_all(jobs: Mapping[Key, Scenario], progress: Progress | None) -> dict[Key, DayOrProblems]:
    """Run scenarios in parallel worker processes."""
    outcomes = {}
    workers = min(os.cpu_count() or 1, len(jobs))
    pending = list(jobs.items())[::-1]
    running: dict[Future[DayOrProblems], Key] = {}
    # Forked processes would inherit the locks of threads that polars has started.
    with worker_pool(workers, get_context("spawn")) as pool:
        while pending or running:
            # Jobs queued in the pool would still run after an interrupt, so never queue any.
            while pending and len(running) < workers:
                key, scenario = pending.pop()
                running[pool.submit(_run_one, key[0], scenario)] = key
            for future in wait(running, return_when=FIRST_COMPLETED).done:
                outcomes[running.pop(future)] = future.result()
                if progress is not None:
                    progress(len(outcomes), len(jobs))
    return outcomes


def _run_one(name: str, scenario: Scenario) -> DayOrProblems:
    """Run one scenario; problems are returned because these errors cannot cross processes."""
    try:
        return market_day(study_scenario(scenario), name)
    except InputError as error:
        return tuple(map(str, error.problems))
    except ModuleNotFoundError as error:
        if not describe_missing_package(error):
            raise
        return (f"it needs {describe_missing_package(error)}",)
