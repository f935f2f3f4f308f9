"""The study of a community that trades by requests: claims of [CESDT23], section 4.2."""

from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass

from gridpact.core.model import Scenario
from gridpact.papers.cesdt23.community.costs import (
    PAPER_COSTS,
    draw_costs,
    name_cost,
    tabulate_gap,
)
from gridpact.papers.cesdt23.community.days import (
    GENERATORS,
    Day,
    cost_share,
    per_home_kwh,
    simulate_day,
)
from gridpact.papers.cesdt23.community.figures import (
    HALF,
    ByShare,
    draw_inputs,
    hour_plots,
    minute_plot,
    price_plot,
)
from gridpact.papers.cesdt23.community.homes import PEAK_HOURS, build_neighbourhood, close_market
from gridpact.papers.cesdt23.community.price import requests_by_minute, staggered_requests_by_minute
from gridpact.papers.page import Claim, Part, Progress, Study, percent

HOMES = 30
SHARES = (10, 30, 50, 70, 90)
"""Percentages of households that generate."""
SIZES = (20, 40, 120)
"""Numbers of households. Smaller sizes are repeated until they have as many as the largest."""
SIZES_SHARE = 10
VARIANTS = {
    "no energy terms in (5) and (6)": {"energy_weight_percent": 0},
    "loads twice as large": {"load_factor": 2},
    "loads four times as large": {"load_factor": 4},
}
"""Changes to the scenario that could explain its distance from the paper's costs."""
SEEDS = 3
NOON = range(11, 14)
NOON_BY_SIZE = "larger communities import less per home at noon"
MINUTE_HOMES = 60
OUR_INPUTS = "our loads, plants and tariff are stand-ins"
NOT_COMPARABLE = f"untested, because {OUR_INPUTS}"
LEAD = (
    "Claims of Wang et al. (2023) about households that request energy from each other, "
    "simulated for one working day of the built-in scenario cesdt23. Costs are in percent of the "
    "cost of the same loads supplied by the grid alone.\n\nLoads are mean November days of 16 "
    "households in New South Wales, and generation is computed for Sydney under a clear sky. Our "
    "copy of the paper lacks its tariff, loads and plants, so our costs and energies neither "
    "confirm nor refute its amounts."
)


@dataclass(frozen=True, slots=True)
class CommunityResults:
    """All simulated days of the study, with one day for each seed."""

    trading: ByShare
    alone: ByShare
    """Days of the same households without a market."""
    variants: Mapping[str, Sequence[Day]]
    """Days on which half of the households generate, by the name in `VARIANTS`."""
    sizes: Mapping[int, Sequence[Day]]
    """Days by number of households."""

    @property
    def claims(self) -> list[Claim]:
        """Comparison of the paper's statements about its figures with the results."""
        return [*self._costs(), *self._energies()]

    def _costs(self) -> list[Claim]:
        return [
            Claim(
                name_cost(group, share),
                percent(theirs),
                percent(cost_share(self.trading[share], group)),
                NOT_COMPARABLE,
            )
            for (group, share), theirs in PAPER_COSTS.items()
        ]

    def _energies(self) -> list[Claim]:
        generators = [cost_share(days, GENERATORS) for days in self.trading.values()]
        peaks = [
            sum(per_home_kwh(days[HALF], "grid_wh")[hour] for hour in PEAK_HOURS)
            for days in (self.alone, self.trading)
        ]
        noon_kwh = list_noon_imports_kwh(self.sizes)
        requests = requests_by_minute(MINUTE_HOMES)
        staggered = staggered_requests_by_minute(MINUTE_HOMES)
        return [
            Claim(
                "a generator's cost falls as more homes generate",
                "yes",
                f"{percent(generators[0])} at {SHARES[0]} %, {percent(generators[-1])} at "
                f"{SHARES[-1]} %",
                f"each earns less, but {OUR_INPUTS}"
                if generators[-1] > generators[0]
                else OUR_INPUTS,
            ),
            Claim(
                "the market reduces grid import in the peak hours, if half of the homes generate",
                "yes",
                f"{peaks[1]:.2f} instead of {peaks[0]:.2f} kWh per home from {PEAK_HOURS[0]}:00 "
                f"to {PEAK_HOURS[-1] + 1}:00",
                f"the paper names noon, and these hours are our reading; {OUR_INPUTS}",
            ),
            Claim(
                NOON_BY_SIZE,
                "yes",
                f"{noon_kwh[0]:.2f} kWh per home from {NOON[0]}:00 to {NOON[-1] + 1}:00 with "
                f"{min(self.sizes)} homes, {noon_kwh[-1]:.2f} with {max(self.sizes)}",
                f"{SIZES_SHARE} % of the homes generate, and {OUR_INPUTS}",
            ),
            Claim(
                "random settlement intervals relieve the network",
                "yes",
                f"{describe_requests(requests)}; on the hour, all would request at once",
                "staggered hourly requests do better than our intervals: "
                f"{describe_requests(staggered)}",
            ),
        ]

    @property
    def parts(self) -> list[Part]:
        """All plots and tables."""
        return [
            *draw_costs(self.trading, self.alone),
            tabulate_gap(self.trading[HALF], self.alone[HALF], self.variants),
            *draw_inputs(),
            *hour_plots(self.trading, self.sizes),
            minute_plot(MINUTE_HOMES),
            price_plot(),
        ]


def list_noon_imports_kwh(sizes: Mapping[int, Sequence[Day]]) -> list[float]:
    """Return a household's grid import in the hours `NOON`, by number of households."""
    return [sum(per_home_kwh(days, "grid_wh")[hour] for hour in NOON) for days in sizes.values()]


def describe_requests(by_minute: Sequence[int]) -> str:
    """Describe the peak and the total of a day's requests."""
    return (
        f"at most {max(by_minute)} of {MINUTE_HOMES} homes request at once, with "
        f"{sum(by_minute):,} requests a day"
    )


def run_study(seeds: int = SEEDS, progress: Progress = lambda *_: None) -> Study:
    """Simulate all days with `seeds` samples of households, and compare them with the paper."""
    draws = {size: max(SIZES) // size for size in SIZES}
    total = seeds * (2 * len(SHARES) + len(VARIANTS)) + sum(draws.values())
    done = iter(range(1, total + 1))

    def draw(homes: int, share: int, count: int = seeds, /, **changes: int) -> list[Scenario]:
        return [build_neighbourhood(homes, share, seed, **changes) for seed in range(count)]

    def simulate(scenarios: Iterable[Scenario]) -> list[Day]:
        days = []
        for scenario in scenarios:
            days.append(simulate_day(scenario))
            progress(next(done), total)
        return days

    by_share = {share: draw(HOMES, share) for share in SHARES}
    results = CommunityResults(
        trading={share: simulate(drawn) for share, drawn in by_share.items()},
        alone={share: simulate(map(close_market, drawn)) for share, drawn in by_share.items()},
        variants={name: simulate(draw(HOMES, HALF, **keys)) for name, keys in VARIANTS.items()},
        sizes={size: simulate(draw(size, SIZES_SHARE, draws[size])) for size in SIZES},
    )
    numbers = {
        "with_market": results.trading,
        "without_market": results.alone,
        "variants": results.variants,
        "sizes": results.sizes,
        "busiest_minute": max(requests_by_minute(MINUTE_HOMES)),
    }
    title = "A community that trades by requests"
    return Study("community", title, LEAD, results.parts, numbers, results.claims)
