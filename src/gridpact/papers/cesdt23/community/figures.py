"""Plots of the community study, with their captions."""

from collections.abc import Mapping, Sequence

import numpy as np

from gridpact.core.units import MICRO_PER_CURRENCY
from gridpact.papers.cesdt23.community.days import Day, per_home_kwh
from gridpact.papers.cesdt23.community.homes import HOURS, read_profile_types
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

HALF = 50
AXES = ("hour of the day", "kWh per hour")
MINUTES_SHOWN = 180

ByShare = Mapping[int, Sequence[Day]]
"""Simulated days by percentage of generating households."""


def draw_inputs() -> list[Plot]:
    """Plot the profiles from which homes are drawn (figures 3 and 4)."""
    plants, loads = read_profile_types("pv"), read_profile_types("load")
    mean_kwh = np.mean(list(loads.values()), axis=0).tolist()
    return [
        draw_lines(
            "plants",
            "Generation of the three types of plant",
            "Each plant has 5 kW, and faces north, east or west. The paper averages three plants "
            "over the month, whereas ours are computed for a clear sky and so yield more than "
            "they would on an average day.",
            AXES,
            [
                Line(name, range(HOURS), kwh, colour)
                for (name, kwh), colour in zip(plants.items(), "dbc", strict=True)
            ],
        ),
        draw_lines(
            "loads",
            f"Consumption of our {len(loads)} types of home",
            "The paper has 15 types. Each of ours is the mean November day of a measured home in "
            "New South Wales. An average home uses about a quarter of what a plant generates.",
            AXES,
            [
                *(
                    Line(f"home {name}", range(HOURS), kwh, "grid", in_legend=False)
                    for name, kwh in loads.items()
                ),
                Line("mean", range(HOURS), mean_kwh, "b", marks=True),
            ],
        ),
    ]


def hour_plots(trading: ByShare, sizes: ByShare) -> list[Plot]:
    """Plot hourly demand and grid import (figures 5 to 9); `sizes` is keyed by number of homes."""
    shares = {f"{share} % generate": days for share, days in trading.items()}
    counts = {f"{homes} homes": days for homes, days in sizes.items()}
    half = trading[HALF]
    return [
        draw_lines(
            "usage",
            "Demand and grid import of a household",
            "Half of the households generate. Neighbours supply the energy between the two lines.",
            AXES,
            [
                Line("needs", range(HOURS), per_home_kwh(half, "need_wh"), "a"),
                Line("from the grid", range(HOURS), per_home_kwh(half, "grid_wh"), "grid"),
            ],
        ),
        _by_hour(
            "need-by-size",
            "Demand per household, by number of households",
            "The curves nearly coincide, as in the paper, because all homes are drawn from the "
            "same profiles. Demand is what a home needs beyond its own plant and battery.",
            "need_wh",
            counts,
        ),
        _by_hour(
            "grid-by-size",
            "Grid import per household, by number of households",
            "In the paper, the import at noon falls as homes are added. Ours shows no clear trend. "
            "A tenth of the homes generate here, because with many more no home would import at "
            "noon. The spikes are hours in which the batteries charge instead of selling.",
            "grid_wh",
            counts,
        ),
        _by_hour(
            "need",
            "Import per household from neighbours and the grid",
            "Plants and batteries supply their owners first, so from 6:00 on, the import is lower "
            "the more homes generate.",
            "need_wh",
            shares,
        ),
        _by_hour(
            "grid",
            "Grid import per household",
            "If half of the homes or more generate, neighbours replace the grid for the same "
            "hours, from the morning until late in the evening. With fewer plants, some import "
            "remains in these hours. Nothing changes before 6:00, because the batteries start the "
            "day empty.",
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
        "Our random intervals of 10 to 60 minutes spread the requests, but also raise their "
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
        "so it falls to the floor in a surplus and hardly rises in a shortage. A term for energy, "
        "here the ledger's scarcity_percent = 25, corrects that. The days above leave this term to "
        "the members, who add it to their own prices.",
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
