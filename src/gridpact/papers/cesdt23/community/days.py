"""Days of a neighbourhood, traded and settled under the ledger's rules, with costs by group."""

from collections.abc import Iterable, Sequence
from dataclasses import dataclass
from pathlib import Path

import numpy as np

from gridpact.core.model import Scenario
from gridpact.core.units import NANO_PER_CURRENCY
from gridpact.node.engine.identity import MEMORY
from gridpact.papers.cesdt23.community.homes import HOURS, RETAIL
from gridpact.simulation.reports.totals import accounts_of
from gridpact.simulation.runner import run_scenario
from gridpact.simulation.scenario import load_profiles

CONSUMERS, GENERATORS, ALL = "consumers", "generators", "all homes"


@dataclass(frozen=True, slots=True)
class Day:
    """Results of one day for a set of households."""

    homes: int
    generators: int
    cost: dict[str, float]
    """Net cost of each group, in dollars."""
    load_cost: dict[str, float]
    """Cost of each group's loads if supplied by the grid alone: our reading of the baseline."""
    need_wh: tuple[int, ...]
    """Hourly energy that the households imported from neighbours and from the grid."""
    grid_wh: tuple[int, ...]
    """The part of `need_wh` that came from the grid."""


def simulate_day(scenario: Scenario) -> Day:
    """Simulate the single day of a scenario of this study."""
    result = run_scenario(scenario, Path(), engine=MEMORY)  # writes nothing there
    generators = sum(bool(member.pv_column) for member in scenario.members)
    paid = np.array([-account.total_nano / NANO_PER_CURRENCY for account in accounts_of(result)])
    loads = load_profiles(scenario).load_wh[:, HOURS:] @ np.array(RETAIL) / NANO_PER_CURRENCY
    groups = {
        CONSUMERS: slice(generators, None),
        GENERATORS: slice(0, generators),
        ALL: slice(None),
    }
    return Day(
        len(paid),
        generators,
        {name: float(paid[rows].sum()) for name, rows in groups.items()},
        {name: float(loads[rows].sum()) for name, rows in groups.items()},
        tuple(slot.shared.need_wh if slot.shared is not None else 0 for slot in result.slots),
        tuple(slot.state.grid_import_wh for slot in result.slots),
    )


def cost_share(days: Iterable[Day], group: str) -> float:
    """Return a group's net cost as a fraction of its grid-only cost, over several days."""
    all_days = list(days)
    return sum(day.cost[group] for day in all_days) / sum(day.load_cost[group] for day in all_days)


def per_home_kwh(days: Sequence[Day], energies: str) -> list[float]:
    """Return the hourly mean per household of the field `energies`: `need_wh` or `grid_wh`."""
    homes = sum(day.homes for day in days)
    summed = np.sum([getattr(day, energies) for day in days], axis=0)
    return [float(wh) / homes / 1000 for wh in summed]
