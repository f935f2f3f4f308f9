"""The study of a community that trades by requests: claims of [CESDT23], section 4.2."""

from collections.abc import Iterable

from gridpact.core.model import Scenario
from gridpact.papers.cesdt23.community.costs import (
    draw_costs,
    tabulate_gap,
)
from gridpact.papers.cesdt23.community.days import (
    Day,
    simulate_day,
)
from gridpact.papers.cesdt23.community.figures import (
    HALF,
    draw_inputs,
    hour_plots,
    minute_plot,
    price_plot,
)
from gridpact.papers.cesdt23.community.homes import build_neighbourhood, close_market
from gridpact.papers.cesdt23.community.price import requests_by_minute
from gridpact.papers.page import Part, Progress, Study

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
MINUTE_HOMES = 60
LEAD = (
    "Claims of Wang et al. (2023) about households that request energy from each other, "
    "simulated for one working day of the built-in scenario cesdt23. Costs are in percent of the "
    "cost of the same loads supplied by the grid alone.\n\nLoads are mean November days of 16 "
    "households in New South Wales, and generation is computed for Sydney under a clear sky. Our "
    "copy of the paper lacks its tariff, loads and plants, so our costs and energies neither "
    "confirm nor refute its amounts."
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
    trading = {share: simulate(drawn) for share, drawn in by_share.items()}
    alone = {share: simulate(map(close_market, drawn)) for share, drawn in by_share.items()}
    variants = {name: simulate(draw(HOMES, HALF, **keys)) for name, keys in VARIANTS.items()}
    sizes = {size: simulate(draw(size, SIZES_SHARE, draws[size])) for size in SIZES}
    parts: list[Part] = [
        *draw_costs(trading, alone),
        tabulate_gap(trading[HALF], alone[HALF], variants),
        *draw_inputs(),
        *hour_plots(trading, sizes),
        minute_plot(MINUTE_HOMES),
        price_plot(),
    ]
    numbers = {
        "with_market": trading,
        "without_market": alone,
        "variants": variants,
        "sizes": sizes,
        "busiest_minute": max(requests_by_minute(MINUTE_HOMES)),
    }
    return Study("community", "A community that trades by requests", LEAD, parts, numbers)
