"""Days of a neighbourhood, traded and settled under the ledger's rules, with costs by group."""

from collections.abc import Iterable, Sequence
from dataclasses import dataclass
from pathlib import Path
from statistics import fmean

import numpy as np

from gridpact.core.model import Scenario
from gridpact.core.units import NANO_PER_CURRENCY
from gridpact.node.engine.identity import MEMORY
from gridpact.simulation.reports.totals import accounts_of
from gridpact.simulation.runner import run_scenario
from gridpact.simulation.scenario import load_profiles

CONSUMERS, GENERATORS, ALL = "consumers", "generators", "all homes"


@dataclass(frozen=True, slots=True)
class Day:
    """Results of one day for a set of households. Amounts are in dollars, by group."""

    homes: int
    generators: int
    cost: dict[str, float]
    """Net cost, as billed."""
    cost_without_feed_in: dict[str, float]
    """Net cost if the grid paid nothing for the surplus that no neighbour bought."""
    cost_less_stored: dict[str, float]
    """Net cost, less the energy that is left in the batteries at the feed-in price."""
    load_cost: dict[str, float]
    """Cost of the loads if supplied by the grid alone: our reading of the "original cost"."""
    need_wh: tuple[int, ...]
    """Hourly energy that the households imported from neighbours and from the grid."""
    grid_wh: tuple[int, ...]
    """The part of `need_wh` that came from the grid."""


def simulate_day(scenario: Scenario) -> Day:
    """Simulate the single day of a scenario of this study."""
    result = run_scenario(scenario, Path(), engine=MEMORY)  # writes nothing there
    profiles = load_profiles(scenario)
    names = [member.participant_id for member in scenario.members]
    accounts = {account.participant_id: account for account in accounts_of(result)}
    stored_wh = {home.participant_id: home.stored_left_wh for home in result.homes}
    generates = np.array([bool(member.pv_column) for member in scenario.members])
    groups = {CONSUMERS: ~generates, GENERATORS: generates, ALL: slice(None)}

    def sum_by_group(amounts_nano: Iterable[int]) -> dict[str, float]:
        amounts = np.array(list(amounts_nano)) / NANO_PER_CURRENCY
        return {group: float(amounts[rows].sum()) for group, rows in groups.items()}

    feed_in = scenario.tariff.feed_in_micro_per_kwh
    retail = [slot.state.tariff.retail_micro_per_kwh for slot in result.slots]
    paid_nano = {name: -accounts[name].total_nano for name in names}
    return Day(
        len(names),
        int(generates.sum()),
        sum_by_group(paid_nano.values()),
        sum_by_group(paid_nano[name] + accounts[name].grid_export_nano for name in names),
        sum_by_group(paid_nano[name] - stored_wh.get(name, 0) * feed_in for name in names),
        sum_by_group(profiles.load_wh[:, profiles.history :] @ retail),
        tuple(slot.shared.need_wh if slot.shared is not None else 0 for slot in result.slots),
        tuple(slot.state.grid_import_wh for slot in result.slots),
    )


def cost_share(days: Sequence[Day], group: str, cost: str = "cost") -> float:
    """Return the mean of a group's cost over its grid-only cost; `cost` names a field of `Day`."""
    return fmean(getattr(day, cost)[group] / day.load_cost[group] for day in days)


def per_home_kwh(days: Sequence[Day], energies: str) -> list[float]:
    """Return the hourly mean per household of the field `energies`: `need_wh` or `grid_wh`."""
    homes = sum(day.homes for day in days)
    summed = np.sum([getattr(day, energies) for day in days], axis=0)
    return [float(wh) / homes / 1000 for wh in summed]
