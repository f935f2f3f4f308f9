"""Compare five kinds of control under a flat and a dynamic tariff, with and without a market.

Usage: python study.py [SEED ...]. Prints the means over the seeds, and writes every run to
`runs.csv` and the first seed's import to `chart.html`.
"""

import sys
from dataclasses import replace
from pathlib import Path

import numpy as np
import polars as pl
from plotly.subplots import make_subplots
from schedules import Street, follow_timer, optimise

from gridpact.core.model.assets import Planning
from gridpact.simulation.scenario import load_profiles, load_scenario, prices_of
from gridpact.simulation.study import run_study

COLOURS = {"noon timer": "#E69F00", "local_market": "#0072B2", "optimum": "#009E73"}
DASHES = {"optimum": "dot"}  # It often covers the other lines.
NANO_PER_EUR = 1e9
SERIES = ("starts", "import_kw")


def load_tariffs(seed):
    """Return the scenario with the mean retail price in every slot, and as it is."""
    scenario = load_scenario(Path(__file__).with_name("scenario.toml"), seed=seed)
    profiles = load_profiles(scenario)
    dynamic = prices_of(scenario, profiles)
    mean = sum(slot.retail_micro_per_kwh for slot in dynamic) // len(dynamic)
    flat = [replace(slot, retail_micro_per_kwh=mean) for slot in dynamic]
    return {
        name: replace(scenario, profiles=replace(profiles, prices=tuple(prices)))
        for name, prices in (("flat", flat), ("dynamic", dynamic))
    }


def bill_schedule(scenario, devices_kwh):
    """Let gridpact trade and bill a fixed schedule, as a part of the homes' load."""
    load_wh = scenario.profiles.load_wh.copy()
    load_wh[:, scenario.profiles.history :] += np.rint(devices_kwh * 1000).astype(np.int64)
    members = tuple(replace(member, home=None) for member in scenario.members)
    profiles = replace(scenario.profiles, load_wh=load_wh)
    return run_study(replace(scenario, members=members, profiles=profiles))


def run_planner(scenario, planning):
    """Let every home control its devices with one of gridpact's planning methods."""
    members = (replace(m, home=replace(m.home, planning=planning)) for m in scenario.members)
    study = run_study(replace(scenario, members=tuple(members)))
    if study.homes["missing_wh"].sum() or study.homes["cold_mkh"].sum():
        raise RuntimeError("a car was not charged or a home was cold, which saves money unfairly")
    return study


def summarize(study, alone=None):
    """Return a study's figures; `alone` replaces its own paired run without a market."""
    alone = alone or study
    cost = -np.array([account.total_nano for account in study.accounts]) / NANO_PER_EUR
    cost_alone = -np.array([account.baseline_nano for account in alone.accounts]) / NANO_PER_EUR
    starts = study.slots["start_utc"].dt.convert_time_zone(study.scenario.time_zone)
    slot_hours = study.slots["length_s"] / 3600
    return {
        "cost alone": cost_alone.sum(),
        "cost": cost.sum(),
        "gain": cost_alone.sum() - cost.sum(),
        "losers": int((cost - cost_alone >= 0.01).sum()),
        "peak alone": alone.import_peak_without_market_w / 1000,
        "peak": study.import_peak_w / 1000,
        "starts": starts.dt.replace_time_zone(None).to_list(),
        "import_kw": (-study.slots["metered_net_wh"] / slot_hours / 1000).to_list(),
    }


def compare_controls(scenario):
    """Return the figures of each kind of control, and check that they are comparable."""
    street = Street(scenario, scenario.profiles)
    best_kwh, best_eur = optimise(street, has_market=True)
    best_alone_kwh, _ = optimise(street, has_market=False)
    figures = {
        "plain": summarize(run_planner(scenario, Planning.PLAIN)),
        "noon timer": summarize(bill_schedule(scenario, follow_timer(street))),
        "arbitrage": summarize(run_planner(scenario, Planning.ARBITRAGE)),
        "local_market": summarize(run_planner(scenario, Planning.LOCAL_MARKET)),
        "optimum": summarize(*(bill_schedule(scenario, kwh) for kwh in (best_kwh, best_alone_kwh))),
    }
    # Rounding every slot to whole Wh moves a week's cost by a few cents.
    if abs(figures["optimum"]["cost"] - best_eur) > 0.25:
        raise RuntimeError("gridpact's bills differ from the cost in the linear program")
    return figures


def print_table(runs):
    """Print costs in EUR and peaks in kW."""
    means = runs.drop("seed", *SERIES).group_by("tariff", "control", maintain_order=True).mean()
    print(f"{'tariff':9}{'control':12}" + "".join(f"{name:>11}" for name in means.columns[2:]))
    for tariff, control, *values in means.rows():
        print(f"{tariff:9}{control:12}" + "".join(f"{value:11.1f}" for value in values))


def write_chart(runs, path):
    """Draw the street's net import with the market, for the first seed."""
    tariffs = runs["tariff"].unique(maintain_order=True).to_list()
    titles = [f"{tariff.capitalize()} tariff, with market" for tariff in tariffs]
    figure = make_subplots(
        2, 1, shared_xaxes="all", shared_yaxes="all", subplot_titles=titles, vertical_spacing=0.12
    )
    first = runs.filter(pl.col("seed") == runs["seed"][0], pl.col("control").is_in(list(COLOURS)))
    for tariff, control, starts, import_kw in first.select("tariff", "control", *SERIES).rows():
        figure.add_scatter(
            x=starts,
            y=import_kw,
            name=control,
            line={"color": COLOURS[control], "shape": "hv", "dash": DASHES.get(control)},
            legendgroup=control,
            showlegend=tariff == tariffs[0],
            row=tariffs.index(tariff) + 1,
            col=1,
        )
    figure.update_xaxes(tickformat="%a %H:%M")
    figure.update_yaxes(title="Net import (kW)")
    figure.update_layout(
        template="plotly_white", legend={"orientation": "h"}, margin={"t": 40, "r": 10}
    )
    figure.write_html(path)


if __name__ == "__main__":
    rows = [
        {"seed": seed, "tariff": tariff, "control": control, **figures}
        for seed in map(int, sys.argv[1:] or ["1"])
        for tariff, scenario in load_tariffs(seed).items()
        for control, figures in compare_controls(scenario).items()
    ]
    runs = pl.DataFrame(rows)
    print_table(runs)
    runs.drop(SERIES).write_csv("runs.csv", float_precision=2)
    write_chart(runs, "chart.html")
