"""Days of a neighbourhood, traded and settled by the rules of a ledger, and what they cost whom."""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from dataclasses import dataclass
from pathlib import Path

import numpy as np

from gridpact.core.model import Scenario
from gridpact.core.units import NANO_PER_CURRENCY
from gridpact.lab.studies.community.homes import HOURS, RETAIL
from gridpact.node.engine.identity import MEMORY
from gridpact.simulation.reports.totals import accounts_of
from gridpact.simulation.runner import run_scenario
from gridpact.simulation.scenario import load_profiles

CONSUMERS, GENERATORS, ALL = "consumers", "generators", "all homes"


@dataclass(frozen=True, slots=True)
class Day:
    """One day of some homes."""

    homes: int
    generators: int
    cost: dict[str, float]
    """What each group pays less what it gets, in dollars."""
    load_cost: dict[str, float]
    """What its loads would cost from the grid alone: the 100 % of the paper."""
    need_wh: tuple[int, ...]
    """By hour, what homes took from others and from the grid."""
    grid_wh: tuple[int, ...]
    """The part of it that came from the grid."""


def play_day(scenario: Scenario) -> Day:
    """Trade the one day of a scenario of this study."""
    result = run_scenario(scenario, Path(), engine=MEMORY)  # writes nothing there
    generators = sum(bool(member.pv_column) for member in scenario.members)
    paid = np.array([-one.total_nano / NANO_PER_CURRENCY for one in accounts_of(result)])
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
    """Return what a group pays of what its loads cost from the grid alone, over several days."""
    found = list(days)
    return sum(day.cost[group] for day in found) / sum(day.load_cost[group] for day in found)


def per_home_kwh(days: Sequence[Day], energies: str) -> list[float]:
    """Return the mean of a home by hour: `energies` is `need_wh` or `grid_wh`."""
    homes = sum(day.homes for day in days)
    summed = np.sum([getattr(day, energies) for day in days], axis=0)
    return [float(wh) / homes / 1000 for wh in summed]
