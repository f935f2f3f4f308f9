"""Plots of the community study, with their captions."""

from collections.abc import Mapping, Sequence

from gridpact.core.units import MICRO_PER_CURRENCY
from gridpact.papers.cesdt23.community.days import (
    CONSUMERS,
    GENERATORS,
    Day,
    cost_share,
    per_home_kwh,
)
from gridpact.papers.cesdt23.community.homes import HOURS
from gridpact.papers.cesdt23.community.price import (
    GATES,
    GATES_PER_HOUR,
    MINUTES,
    SUPPLY_WH,
    price_path,
    requests_by_minute,
    staggered_requests_by_minute,
)
from gridpact.papers.plots import Line, Plot, draw_lines

SHOWN = (10, 30, 50, 70, 90)
"""Percentages of generating households that the hourly plots show."""
HALF = 50
AXES = ("hour of the day", "kWh per hour")
MINUTES_SHOWN = 180
FITTED_COSTS = "The costs rest on fitted loads, so the paper's are not drawn beside them."

ByShare = Mapping[int, Sequence[Day]]
"""Simulated days by percentage of generating households."""


def cost_plots(trading: ByShare, alone: ByShare) -> list[Plot]:
    """Plot consumers' and generators' costs by share of generating homes, as in figure 10."""

    def line(name: str, days: ByShare, group: str, colour: str, *, dashed: bool = False) -> Line:
        ours = [100 * cost_share(sample, group) for sample in days.values()]
        return Line(name, list(days), ours, colour, dashed=dashed, marks=not dashed)

    axes = ("homes that generate (%)", "% of grid-only cost")
    return [
        draw_lines(
            "consumers",
            "Cost of consumers",
            "Without the market the cost is always 100 %. The more households generate, the more "
            f"hours neighbours can supply, and the lower the price. {FITTED_COSTS}",
            axes,
            [line("with the market", trading, CONSUMERS, "a")],
        ),
        draw_lines(
            "generators",
            "Cost of households with PV and a battery",
            "Negative values are net income. As more households generate, each sells less and at "
            f"a lower price, so its benefit from the market shrinks. {FITTED_COSTS}",
            axes,
            [
                line("with the market", trading, GENERATORS, "b"),
                line("without", alone, GENERATORS, "b", dashed=True),
            ],
        ),
    ]


def hour_plots(trading: ByShare, sizes: ByShare) -> list[Plot]:
    """Plot hourly demand and grid import (figures 5 to 9); `sizes` is keyed by number of homes."""
    shares = {f"{share} % generate": trading[share] for share in SHOWN if share in trading}
    counts = {f"{homes} homes": days for homes, days in sizes.items()}
    half = trading[HALF]
    return [
        draw_lines(
            "usage",
            "Demand and grid import of a household",
            "Half of the households generate. Neighbours supply the energy between the two lines.",
            AXES,
            [
                Line("needs", range(HOURS), per_home_kwh(half, "need_wh"), "e"),
                Line("from the grid", range(HOURS), per_home_kwh(half, "grid_wh"), "grid"),
            ],
        ),
        _by_hour(
            "need-by-size",
            "Demand per household, by number of households",
            "Demand depends on which households are sampled, not on their number.",
            "need_wh",
            counts,
        ),
        _by_hour(
            "grid-by-size",
            "Grid import per household, by number of households",
            "The import at noon falls as households are added, as in the paper. Over the whole "
            "day, 15 households supply each other about as well as 300 do. These runs have one "
            "round an hour, without the paper's random intervals.",
            "grid_wh",
            counts,
        ),
        _by_hour(
            "need",
            "Import per household from neighbours and the grid",
            "PV plants supply their owners first, so the import falls in the daytime.",
            "need_wh",
            shares,
        ),
        _by_hour(
            "grid",
            "Grid import per household",
            "If half of the households generate, neighbours supply all demand in the afternoon.",
            "grid_wh",
            shares,
        ),
    ]


def _by_hour(
    name: str, title: str, caption: str, energies: str, days: Mapping[str, Sequence[Day]]
) -> Plot:
    """Draw one curve per group of days; `energies` names a field, as in `per_home_kwh`."""
    lines = [
        Line(label, range(HOURS), per_home_kwh(group, energies), colour)
        for (label, group), colour in zip(days.items(), "abcde", strict=False)
    ]
    return draw_lines(name, title, caption, AXES, lines)


def minute_plot(homes: int) -> Plot:
    """Plot the effect of random settlement intervals on the requests at each gate."""
    minutes = range(0, MINUTES_SHOWN, MINUTES // GATES_PER_HOUR)

    def line(name: str, counts: Sequence[int], colour: str, *, dashed: bool = False) -> Line:
        return Line(name, minutes, [counts[minute] for minute in minutes], colour, dashed=dashed)

    return draw_lines(
        "requests",
        f"Requests of {homes} homes at each gate",
        "Our random intervals of 5 to 60 minutes spread the requests, but nearly double their "
        "number. Hourly requests at staggered times spread them without adding any.",
        ("minute", "requests"),
        [
            line("all on the hour", requests_by_minute(homes, gates=1), "b", dashed=True),
            line("random intervals", requests_by_minute(homes), "a"),
            line("hourly, staggered", staggered_requests_by_minute(homes), "c"),
        ],
    )


def price_plot() -> Plot:
    """Plot the suggested price's drift with and without our term for scarcity."""
    return draw_lines(
        "price",
        "Mean price under constant demand",
        "Our default price is a mean of accepted offers. The cheapest offers are accepted first, "
        "so it falls to the floor in a surplus and hardly rises in a shortage. The paper's prices, "
        "(5) and (6), also have a weighted term for energy, which our default drops. The curves "
        "with scarcity_percent = 25 are therefore nearer to the paper, but the form and weight of "
        "their term are ours.",
        ("gate", "price per kWh, between 0.08 and 0.27"),
        [
            Line(
                f"{label}, {'with scarcity' if percent else 'mean only'}",
                range(1, GATES + 1),
                [price / MICRO_PER_CURRENCY for price in price_path(percent, requested_wh)],
                colour,
                dashed=bool(percent),
            )
            for requested_wh, label, colour in (
                (SUPPLY_WH // 2, "demand half of supply", "a"),
                (2 * SUPPLY_WH, "demand twice the supply", "b"),
            )
            for percent in (0, 25)
        ],
    )


def local_supply_share(days: Sequence[Day]) -> float:
    """Return the fraction of the households' demand that neighbours supply."""
    need_wh = sum(sum(day.need_wh) for day in days)
    return 1 - sum(sum(day.grid_wh) for day in days) / need_wh


def size_plot(sizes: ByShare) -> Plot:
    """Plot the local supply share against the number of households (the paper's figures 6, 7)."""
    shares = [100 * local_supply_share(days) for days in sizes.values()]
    return draw_lines(
        "sizes",
        "Demand supplied by neighbours, by number of households",
        "30 % of the households generate, and all request once an hour. Each mean is over at "
        "least 120 households.",
        ("homes", "%"),
        [Line("served", list(sizes), shares, "a", marks=True)],
    )
