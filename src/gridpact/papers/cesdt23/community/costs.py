"""The costs of the paper's figure 10, and the reasons why ours differ from them."""

from collections.abc import Mapping, Sequence

from gridpact.papers.cesdt23.community.days import ALL, CONSUMERS, GENERATORS, Day, cost_share
from gridpact.papers.cesdt23.community.figures import HALF, ByShare
from gridpact.papers.page import MINUS, Table
from gridpact.papers.plots import Line, Plot, draw_lines

PAPER_COSTS = {
    (CONSUMERS, 30): 0.683,
    (CONSUMERS, HALF): 0.602,
    (CONSUMERS, 70): 0.447,
    (GENERATORS, HALF): 0.196,
    (ALL, HALF): 0.431,
}
"""Fraction of the "original cost", by group and percentage of generating households.

Source: section 4.2. Ours: that its 68.3 % belong to 30 %; the text says "over 30%".
"""
GAP_TITLE = "Why our generators' cost differs"


def name_cost(group: str, share: int) -> str:
    """Return the name of the claim about a group's cost."""
    subject = "cost of all homes" if group == ALL else f"{group}' cost"
    return f"{subject} if {share} % of homes generate"


def draw_costs(trading: ByShare, alone: ByShare) -> list[Plot]:
    """Plot consumers' and generators' costs by share of generating homes, as in figure 10."""

    def list_lines(group: str, colour: str) -> list[Line]:
        theirs = {share: cost for (name, share), cost in PAPER_COSTS.items() if name == group}
        return [
            Line("with the market", list(trading), list_costs(trading, group), colour, marks=True),
            Line("without", list(alone), list_costs(alone, group), colour, dashed=True),
            Line("paper", list(theirs), [100 * cost for cost in theirs.values()], "e", marks=True),
        ]

    axes = ("homes that generate (%)", "% of grid-only cost")
    unpaid = list_costs(trading, GENERATORS, "cost_without_feed_in")
    return [
        draw_lines(
            "consumers",
            "Cost of homes without PV",
            "Consumers pay less as more neighbours generate. The paper's points are those that "
            "its text gives, and we place its 'over 30 %' at 30 %.",
            axes,
            list_lines(CONSUMERS, "a"),
        ),
        draw_lines(
            "generators",
            "Cost of homes with PV and a battery",
            "A negative cost is an income. Our generators earn money even without the market, and "
            "each sells less as their number grows. In the paper, their cost falls instead.",
            axes,
            [
                *list_lines(GENERATORS, "b"),
                Line("unsold energy earns nothing", list(trading), unpaid, "c", marks=True),
            ],
        ),
    ]


def list_costs(by_share: ByShare, group: str, cost: str = "cost") -> list[float]:
    """Return a group's cost in percent of its grid-only cost, by share of generating homes."""
    return [100 * cost_share(days, group, cost) for days in by_share.values()]


def tabulate_gap(
    trading: Sequence[Day], alone: Sequence[Day], variants: Mapping[str, Sequence[Day]]
) -> Table:
    """Tabulate the costs with one change at a time, if half of the homes generate."""
    groups = (CONSUMERS, GENERATORS, ALL)

    def measure(days: Sequence[Day], cost: str = "cost") -> list[float]:
        return [cost_share(days, group, cost) for group in groups]

    cases = {
        "the paper": [PAPER_COSTS[group, HALF] for group in groups],
        "our scenario": measure(trading),
        "unsold energy earns nothing": measure(trading, "cost_without_feed_in"),
        "energy left in batteries counts": measure(trading, "cost_less_stored"),
        **{name: measure(days) for name, days in variants.items()},
        "no market": measure(alone),
        "no market, and unsold energy earns nothing": measure(alone, "cost_without_feed_in"),
    }
    return Table(
        GAP_TITLE,
        ("case", *(f"{group} (%)" for group in groups)),
        [
            (name, *(f"{100 * cost:.1f}".replace("-", MINUS) for cost in costs))
            for name, costs in cases.items()
        ],
        "Half of the homes generate, and each row changes our scenario as it says. Most of the "
        "gap comes from the feed-in price for a surplus that is large because our loads are "
        "small.\n\nThe rest is unexplained, but it is there without any market. The paper says "
        "that consumers who pay 68.3 % pay less than generators do in the traditional system. "
        "Without the market, our generators pay far less than that, even if the grid pays them "
        "nothing.",
    )
