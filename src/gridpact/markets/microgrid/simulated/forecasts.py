"""The load and generation that simulated microgrids expect from their past readings.

A real agent bids before every slot, so it knows the day before, unlike one that orders when a day
opens. It bids the import and the export of its connection. With a battery or a generator it bids
daily profiles of load and generation that its member states; forecasts of the two stand in here.
"""

from dataclasses import replace
from typing import TYPE_CHECKING, NamedTuple

import numpy as np

from gridpact.core.model import Forecasting
from gridpact.markets.microgrid.settings import NO_STORAGE, site_of, storage_of
from gridpact.simulation.agents import LearnedForecast, seasonal_path
from gridpact.simulation.agents.backtested_forecast import BacktestedForecast
from gridpact.simulation.scenario import parse_zone
from gridpact.simulation.scenario.profiles import has_season

if TYPE_CHECKING:
    from gridpact.core.model import Profiles, Scenario
    from gridpact.core.quantize import IntArray


class SiteForecasts(NamedTuple):
    """The forecasts of all traded slots, each made at the start of its day."""

    energies_wh: IntArray
    """Load and renewable generation, with the shape (2, microgrids, slots)."""
    lacked_readings: bool
    """Whether a standard profile has stood in for the readings of any slot."""


def forecast_sites(scenario: Scenario, profiles: Profiles) -> SiteForecasts:
    """Forecast by the scenario's method, or as a real agent if that lacks its history."""
    series = _list_series(scenario, profiles)
    if scenario.forecasting is Forecasting.CERTAIN:
        return SiteForecasts(series[:, :, profiles.history :], lacked_readings=False)
    zone = parse_zone(scenario.time_zone)
    metered = replace(profiles, load_wh=series[0], pv_wh=series[1])
    backtested = BacktestedForecast(metered, zone, registers=range(len(scenario.members)))
    # The other methods forecast net energy, so each series is given to them as a plant of its own.
    stacked_wh = np.concatenate(series)
    plants = replace(profiles, load_wh=np.zeros_like(stacked_wh), pv_wh=stacked_wh)
    season_days = [member.agent.season_days for member in scenario.members] * 2
    is_learned = scenario.forecasting is Forecasting.LEARNED
    learned = LearnedForecast(plants, zone, scenario.seed) if is_learned else None
    days_wh = []
    for first, end in profiles.days:
        if scenario.forecasting is Forecasting.BACKTESTED or not has_season(
            scenario, profiles, first
        ):
            day_wh = np.concatenate(backtested.predict_registers(first, end - first))
        elif learned is not None:
            day_wh = learned.path(first, end - first).middle_wh.clip(0)
        else:
            day_wh = seasonal_path(plants, 0, season_days, first, end - first)
        days_wh.append(day_wh)
    return SiteForecasts(np.array(np.split(np.hstack(days_wh), 2)), backtested.lacked_readings)


def _list_series(scenario: Scenario, profiles: Profiles) -> IntArray:
    """Return the actual values of the load and the generation that each microgrid bids."""
    series_wh = np.array([profiles.load_wh, profiles.pv_wh])
    for row, member in enumerate(scenario.members):
        has_storage = storage_of(member, scenario.slot_length_s) != NO_STORAGE
        if not (has_storage or site_of(member).turbine.energy_max_wh or member.registers):
            series_wh[:, row] -= series_wh[:, row].min(axis=0)
    return series_wh
