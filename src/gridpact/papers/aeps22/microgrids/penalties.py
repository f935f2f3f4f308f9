"""Sellers' non-delivery penalties under rolling and unified clearing, over many seeds.

Source: [AEPS22], section 3.2 of its case study and its table 3.
"""

from collections.abc import Callable, Iterable
from dataclasses import dataclass
from statistics import fmean

from gridpact.core.units import NANO_PER_CURRENCY
from gridpact.markets.microgrid.io.window import MicrogridWindow
from gridpact.markets.microgrid.simulated.sites import STAND_IN, ForecastError
from gridpact.papers.aeps22.microgrids.rolling_day import Day, rolling_day, unified_day

GROWING = "5 % + 0.9 % per hour"
CONSTANT = "5 % always"
ERRORS = {
    GROWING: STAND_IN,
    "5 % + 1.8 % per hour": ForecastError(0.05, 0.018),
    CONSTANT: ForecastError(0.05, 0.0),
}
"""Error models: the spread of the final forecast and of each earlier hourly update."""


@dataclass(frozen=True, slots=True)
class SeedResult:
    """Rolling and unified results of one seed and error model, by microgrid and in currency."""

    rolling: list[float]
    """Penalties under rolling clearing."""
    unified: list[float]
    rolling_costs: list[float]
    """Total cost of the day under rolling clearing."""
    unified_costs: list[float]
    refused: int
    """Number of rolling clearings without an accepted proof, in whose slots nobody traded."""
    negative_slots: list[int]
    """Slots whose first-period surplus is below zero, in rolling clearing."""


@dataclass(frozen=True, slots=True)
class Comparison:
    """Results of all seeds for one error model."""

    error: str
    played: list[SeedResult]

    def mean_rolling(self, number: int) -> float:
        """Return a microgrid's mean penalty under rolling clearing."""
        return fmean(sample.rolling[number] for sample in self.played)

    def mean_unified(self, number: int) -> float:
        """Return a microgrid's mean penalty under unified clearing."""
        return fmean(sample.unified[number] for sample in self.played)

    def cut(self, number: int) -> float:
        """Return the fraction of a microgrid's mean penalty that rolling clearing saves."""
        unified = self.mean_unified(number)
        return 1 - self.mean_rolling(number) / unified if unified else 0.0

    @property
    def better(self) -> int:
        """Number of seeds in which rolling clearing lowers the sellers' total penalty."""
        return sum(sum(sample.rolling) < sum(sample.unified) for sample in self.played)

    @property
    def refused(self) -> int:
        """Count rolling clearings without an accepted proof."""
        return sum(sample.refused for sample in self.played)

    @property
    def negative(self) -> int:
        """Count first-period surpluses below zero."""
        return sum(len(sample.negative_slots) for sample in self.played)

    @property
    def numbers(self) -> dict[str, object]:
        """The results for a study's JSON."""
        return {
            "played": self.played,
            "better": self.better,
            "refused": self.refused,
            "negative_first_surpluses": self.negative,
        }


def compare(
    window: MicrogridWindow,
    seeds: int,
    progress: Callable[[], None] = lambda: None,
    models: Iterable[str] = ERRORS,
) -> list[Comparison]:
    """Simulate the error models with the same seeds, and call `progress` after each run."""
    comparisons = []
    for name in models:
        error = ERRORS[name]
        samples = []
        for seed in range(seeds):
            rolling = rolling_day(window, error, seed)
            samples.append(summarise_days(rolling, unified_day(window, error, seed)))
            progress()
        comparisons.append(Comparison(name, samples))
    return comparisons


def summarise_days(rolling: Day, unified: Day) -> SeedResult:
    """Return the penalties and costs of one day under rolling and under unified clearing."""
    return SeedResult(
        rolling=_currency(rolling.penalties_nano),
        unified=_currency(unified.penalties_nano),
        rolling_costs=_currency(rolling.costs_nano),
        unified_costs=_currency(unified.costs_nano),
        refused=sum(clearing is None for clearing in rolling.windows),
        negative_slots=[
            period
            for period, clearing in enumerate(rolling.windows)
            if clearing is not None and clearing.first_surplus_nano < 0
        ],
    )


def _currency(nano: list[int]) -> list[float]:
    return [amount / NANO_PER_CURRENCY for amount in nano]
