"""The study of a community that trades by requests: claims of [CESDT23], section 4.2."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, replace

from gridpact.markets.requests.settings import RequestConfig
from gridpact.papers.cesdt23.community.days import (
    ALL,
    CONSUMERS,
    GENERATORS,
    Day,
    cost_share,
    per_home_kwh,
    simulate_day,
)
from gridpact.papers.cesdt23.community.figures import (
    HALF,
    ByShare,
    cost_plots,
    hour_plots,
    local_supply_share,
    minute_plot,
    price_plot,
    size_plot,
)
from gridpact.papers.cesdt23.community.homes import (
    PEAK_HOURS,
    ProfileSet,
    neighbourhood,
    simbench,
    sydney,
)
from gridpact.papers.cesdt23.community.price import (
    GATES_PER_HOUR,
    requests_by_minute,
    staggered_requests_by_minute,
)
from gridpact.papers.page import Claim, Progress, Study, Table, percent
from gridpact.papers.plots import Plot

HOMES = 30
GATES = GATES_PER_HOUR
SHARES = range(10, 100, 10)
"""Percentages of households that generate."""
SIZES = (15, 30, 60, 120, 300)
SAMPLE_HOMES_MIN = 120
"""Minimum number of households averaged per size, so sampling noise does not dominate."""
SIZES_SHARE = 30
SEEDS = 2
NOON = range(11, 14)
NOON_BY_SIZE = "larger communities import less per home at noon"
MINUTE_HOMES = 60
PAPER_CONSUMERS = {30: 0.683, 50: 0.602, 70: 0.447}
"""Fraction of their cost that consumers still pay, by percentage of generating households.

Source: section 4.2. Ours: that its 68.3 % belong to 30 %; the text says "over 30%".
"""
PAPER_GENERATORS = 0.196
"""Cost fraction of generators when half of the households generate. Source: section 4.2."""
PAPER_ALL = 0.431
"""Cost fraction of all households when half of them generate. Source: section 4.2."""
OUR_INPUTS = "our loads are fitted, and our tariff is invented"
NOT_COMPARABLE = f"not comparable, because {OUR_INPUTS}"
LEAD = (
    "Claims of Wang et al. (2023) about households that request energy from each other, "
    "simulated for one working day. The market's own rules trade and settle each day for "
    "simulated members, each of which requests energy for 5 to 60 minutes at a time. The "
    "suggested price is our default, which drops the paper's term for energy. Costs are in "
    "percent of the cost of the same loads supplied by the grid alone.\n\nLoads are mean November "
    "days of 16 households in New South Wales. We fitted their scale to our reading of a result: "
    "PV plants on half of the households cover the day's consumption. Generation is computed for "
    "Sydney under a clear sky. Our copy of the paper lacks the table of its tariff and the "
    "figures of its loads and plants. All our costs and energies rest on the fitted loads, so "
    "they neither confirm nor refute the paper's amounts."
)


@dataclass(frozen=True, slots=True)
class CommunityResults:
    """All simulated days of the study."""

    trading: ByShare
    alone: ByShare
    """Days of the same households without a market."""
    spilling: Sequence[Day]
    """Days on which half of the households generate and unsold PV energy is curtailed."""
    simbench: ByShare
    """Days of the SimBench households, with the market."""
    sizes: Mapping[int, Sequence[Day]]
    """Days by number of households."""

    @property
    def claims(self) -> list[Claim]:
        """Comparison of the paper's statements about its figures with the results."""
        return [*self._costs(), *self._energies()]

    def _costs(self) -> list[Claim]:
        rows = [
            (f"consumers' cost if {share} % of homes generate", paper, share, CONSUMERS)
            for share, paper in PAPER_CONSUMERS.items()
        ]
        rows += [
            ("generators' cost if half of the homes generate", PAPER_GENERATORS, HALF, GENERATORS),
            ("cost of all homes if half of them generate", PAPER_ALL, HALF, ALL),
        ]
        cases = [(name, theirs, self.trading[share], group) for name, theirs, share, group in rows]
        name = "generators' cost if half of the homes generate and unsold energy is curtailed"
        cases.append((name, PAPER_GENERATORS, self.spilling, GENERATORS))
        return [
            Claim(name, percent(theirs), describe_fitted(cost_share(days, group)), NOT_COMPARABLE)
            for name, theirs, days, group in cases
        ]

    def _energies(self) -> list[Claim]:
        generators = [cost_share(days, GENERATORS) for days in self.trading.values()]
        peaks = [
            sum(per_home_kwh(days[HALF], "grid_wh")[hour] for hour in PEAK_HOURS)
            for days in (self.alone, self.trading)
        ]
        noon_kwh = list_noon_imports_kwh(self.sizes)
        few, *_, many = map(local_supply_share, self.sizes.values())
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
                f"over the whole day, neighbours supply {percent(few)} and {percent(many)} of the "
                "demand of our fitted loads, which is equal within the variation between samples "
                "of homes; these runs have one round an hour, without the paper's random "
                "intervals, and rounding lowers the share of generators in the smallest community",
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
    def plots(self) -> list[Plot]:
        """All plots."""
        return [
            *cost_plots(self.trading, self.alone),
            *hour_plots(self.trading, self.sizes),
            size_plot(self.sizes),
            minute_plot(MINUTE_HOMES),
            price_plot(),
        ]

    @property
    def elsewhere(self) -> Table:
        """Table that compares costs under the Sydney profiles and those of a German village."""
        rows = [
            (
                f"{share} %",
                *(
                    percent(cost_share(days[share], group))
                    for days in (self.trading, self.simbench)
                    for group in (CONSUMERS, GENERATORS)
                ),
            )
            for share in self.simbench
        ]
        return Table(
            "Costs with other household profiles",
            ("homes that generate", "consumers", "generators", "SimBench: consumers", "generators"),
            rows,
            "Customers and plants of a German village on a sunny day in June, at the same prices. "
            "Both sets of loads are fitted in the same way.",
        )


def list_noon_imports_kwh(sizes: Mapping[int, Sequence[Day]]) -> list[float]:
    """Return a household's grid import in the hours `NOON`, by number of households."""
    return [sum(per_home_kwh(days, "grid_wh")[hour] for hour in NOON) for days in sizes.values()]


def describe_fitted(fraction: float) -> str:
    """Format a fraction that follows from the fitted loads."""
    return f"{percent(fraction)} (fitted loads)"


def describe_requests(by_minute: Sequence[int]) -> str:
    """Describe the peak and the total of a day's requests."""
    return (
        f"at most {max(by_minute)} of {MINUTE_HOMES} homes request at once, with "
        f"{sum(by_minute):,} requests a day"
    )


def run_study(seeds: int = SEEDS, progress: Progress = lambda *_: None) -> Study:
    """Simulate all days with `seeds` samples of households, and compare them with the paper."""
    here, elsewhere = sydney(), simbench()
    draws = {size: max(1, SAMPLE_HOMES_MIN // size) for size in SIZES}
    total = seeds * (2 * len(SHARES) + 1 + len(PAPER_CONSUMERS)) + sum(draws.values())
    done = iter(range(1, total + 1))

    def days(
        types: ProfileSet,
        number: int,
        share: int,
        sample_count: int = seeds,
        *,
        gates: int = GATES,
        trading: bool = True,
        spill: bool = False,
    ) -> list[Day]:
        sample = []
        for seed in range(1, sample_count + 1):
            generators = round(number * share / 100)
            homes = neighbourhood(types, number, generators, seed, trading=trading)
            sample.append(
                simulate_day(replace(homes, gates=gates, settings=RequestConfig(spill=spill)))
            )
            progress(next(done), total)
        return sample

    results = CommunityResults(
        trading={share: days(here, HOMES, share) for share in SHARES},
        alone={share: days(here, HOMES, share, gates=1, trading=False) for share in SHARES},
        spilling=days(here, HOMES, HALF, spill=True),
        simbench={share: days(elsewhere, HOMES, share) for share in PAPER_CONSUMERS},
        sizes={size: days(here, size, SIZES_SHARE, draws[size], gates=1) for size in SIZES},
    )
    numbers = {
        "with_market": results.trading,
        "without_market": results.alone,
        "spilling": results.spilling,
        "simbench": results.simbench,
        "sizes": results.sizes,
        "busiest_minute": max(requests_by_minute(MINUTE_HOMES)),
    }
    return Study(
        "community",
        "A community that trades by requests",
        LEAD,
        [results.elsewhere, *results.plots],
        numbers,
        results.claims,
    )
