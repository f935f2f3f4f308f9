"""The page of [CESDT23]: its experiments, headline results, figures and tables."""

from gridpact.papers.cesdt23.claims import CLAIMS
from gridpact.papers.cesdt23.community import study as community
from gridpact.papers.cesdt23.community.costs import GAP_TITLE, PAPER_COSTS, name_cost
from gridpact.papers.cesdt23.community.days import ALL, CONSUMERS, GENERATORS, cost_share
from gridpact.papers.claims import Studies, numbers
from gridpact.papers.outline import Exhibit, Experiment, Paper, describe_spread, find_part
from gridpact.papers.page import Claim, percent

REASONS = {
    (CONSUMERS, 30): "Our homes use little, so a few plants already cover most of the daytime.",
    (CONSUMERS, 50): "The amount depends on the tariff, and our retail prices are invented.",
    (CONSUMERS, 70): "More plants add little, because our homes buy from the grid at night.",
    (GENERATORS, 50): "Ours earn money, mostly by selling their large surplus to the grid. "
    "Part of the gap is unexplained.",
    (ALL, 50): "This follows from the generators' income.",
}
"""Why each of our costs differs from the paper's, by group and share of generating homes."""


def list_headlines(studies: Studies) -> list[Claim]:
    """Return the five costs that the paper's text gives."""
    headlines = []
    for (group, share), theirs in PAPER_COSTS.items():
        days = numbers(studies, "community", "with_market", share)
        ours = describe_spread([cost_share([day], group) for day in days], percent)
        name = name_cost(group, share).capitalize()
        headlines.append(Claim(name, percent(theirs), ours, REASONS[group, share]))
    return headlines


def list_exhibits(studies: Studies) -> list[Exhibit]:
    """Return the counterparts of the paper's figures and tables."""
    parts = {
        "Figure 3": "plants",
        "Figure 4": "loads",
        "Figure 5": "usage",
        "Figure 6": "need-by-size",
        "Figure 7": "grid-by-size",
        "Figure 8": "need",
        "Figure 9": "grid",
        "Figure 10, consumers": "consumers",
        "Figure 10, generators": "generators",
        "Section 4.2": GAP_TITLE,
        "Equation 14": "requests",
    }
    return [
        Exhibit(
            "Tables 1 and 2",
            "Our copy lacks these tables of parameters and prices. The values that we use instead "
            "are under the stand-in data below.",
        ),
        *(Exhibit(place, find_part(studies["community"], name)) for place, name in parts.items()),
    ]


PAPER = Paper(
    key="CESDT23",
    title="Homes that request energy",
    citation="B. Wang, J. Xu, J. Ke, C. L. P. Chen, J. Wang, N. Wang, X. Li, F. Zhang, L. Li: CE-"
    "SDT: A new blockchain-based distributed community energy trading mechanism. "
    "Frontiers in Energy Research 10, 2023.",
    summary="A home that needs energy sends a request to a smart contract, which accepts the "
    "cheapest offers of neighbours with PV and a battery, and leaves the rest to the grid. The "
    "paper reports that this lowers the bills of both consumers and generators, which we give in "
    "percent of what the same loads cost from the grid.",
    experiments={
        "community": Experiment(community.run_study, community.SEEDS),
    },
    headlines=list_headlines,
    exhibits=list_exhibits,
    best="Figure 10, consumers",
    claims=CLAIMS,
    data={
        "loads": (
            "mean November days of 16 homes in New South Wales, not scaled; from the Smart-Grid "
            "Smart-City customer trial of Ausgrid and the Australian Government, CC BY 3.0 AU"
        ),
        "plants": "5 kW, computed for Sydney under a clear sky; batteries of 5 kWh, empty at 0:00",
        "prices": (
            "the paper's feed-in price of 0.10 AUD/kWh; invented retail prices of 0.525 from 14:00 "
            "to 20:00, 0.131 from 22:00 to 7:00, and 0.213 in the other hours"
        ),
        "homes": "30, drawn anew for each seed; figures 6 and 7 average 120 homes for each size",
    },
    readings={
        "The selling and buying prices, (5) and (6), each weight an energy and the mean price. Our "
        "copy has lost their layout, and gives no weights.": (
            "a seller asks less than the mean selling price if its surplus exceeds the requests, "
            "and a buyer bids more than the mean buying price the larger its demand is; each term "
            "moves a price by at most an eighth of the gap between feed-in and retail price"
        ),
        "Section 3.3.2 sorts sellers from low to high, and our copy of (12) from high to low.": (
            "we accept the cheapest offers first"
        ),
        "The abstract does not say which customers save 60 %. In section 4.2, all homes together "
        "save 56.9 % if half of them generate.": "we take it for that case",
        'Section 4.2 gives costs relative to an "original cost", which our copy does not define.': (
            "we take the cost of the same loads from the grid alone"
        ),
        'Section 4.2 says that consumers pay 68.3 % if "over 30%" of the homes generate.': (
            "we take it for 30 %"
        ),
        "Section 4.1 names a feed-in price, and section 4.2 says that some surplus is wasted.": (
            "all unsold energy earns the feed-in price; figure 10 also shows the other case"
        ),
    },
)
