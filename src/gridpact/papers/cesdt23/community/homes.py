"""Neighbourhoods of the study, which are variants of the built-in scenario `cesdt23`."""

from dataclasses import replace
from pathlib import Path

import numpy as np
import polars as pl

from gridpact.core.model import Scenario
from gridpact.core.units import MICRO_PER_CURRENCY
from gridpact.energy.tables.toml_file import read_toml
from gridpact.simulation.scenario import load_profiles, load_scenario

SCENARIO = Path(__file__).parents[1] / "scenario.toml"
HOURS = 24
PEAK_HOURS = range(14, 20)
"""The hours in which the scenario's retail price is highest."""


def build_neighbourhood(
    homes: int, generating_percent: int, seed: int, *, load_factor: float = 1, **market: int
) -> Scenario:
    """Draw the homes of the built-in scenario anew, in another number or with another share of PV.

    Args:
        load_factor: multiplies the measured loads.
        market: keys that replace those of the scenario's `[market]`.
    """
    content = dict(read_toml(SCENARIO))
    content["population"] |= {"homes": homes, "pv_percent": generating_percent}
    content["market"] |= market
    scenario = load_scenario(SCENARIO, content, seed=seed)
    profiles = load_profiles(scenario)
    load_wh = np.rint(profiles.load_wh * load_factor).astype(np.int64)
    return replace(scenario, profiles=replace(profiles, load_wh=load_wh))


def read_profile_types(kind: str) -> dict[str, list[float]]:
    """Return the scenario's profiles of a kind, `load` or `pv`, in kWh by hour of the day."""
    content = read_toml(SCENARIO)
    day = pl.read_csv((SCENARIO.parent / content["profiles"]["file"]).read_bytes()).tail(HOURS)
    names = content["population"][kind]
    return {name.removeprefix(f"{kind}_"): (day[name] / 1000).to_list() for name in names}


def close_market(scenario: Scenario) -> Scenario:
    """Raise the network fee above every retail price, so that homes deal only with the grid."""
    tariff = replace(scenario.tariff, network_fee_micro_per_kwh=MICRO_PER_CURRENCY)
    return replace(scenario, tariff=tariff, gates=1)
