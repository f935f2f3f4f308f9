"""The page of [CESDT23]: its experiments, headline results, figures and tables."""

from gridpact.papers.cesdt23.claims import CLAIMS
from gridpact.papers.cesdt23.community import study as community
from gridpact.papers.claims import NOT_IN_COPY, Studies
from gridpact.papers.outline import Exhibit, Experiment, Paper, find_part
from gridpact.papers.page import Claim


def list_headlines(studies: Studies) -> list[Claim]:
    """Return the main results."""
    stated = [claim for claim in CLAIMS if claim.theirs != NOT_IN_COPY][:3]
    findings = [(claim, claim.answer(studies)) for claim in stated]
    return [Claim(claim.claim, claim.theirs, found.ours, found.gap) for claim, found in findings]


def list_exhibits(studies: Studies) -> list[Exhibit]:
    """Return the counterparts of the paper's figures and tables."""
    return [
        Exhibit("Figure 5", find_part(studies["community"], "usage")),
        Exhibit("Figure 6", find_part(studies["community"], "need-by-size")),
        Exhibit("Figure 7", find_part(studies["community"], "grid-by-size")),
        Exhibit("Figure 8", find_part(studies["community"], "need")),
        Exhibit("Figure 9", find_part(studies["community"], "grid")),
        Exhibit("Figure 10, consumers", find_part(studies["community"], "consumers")),
        Exhibit("Figure 10, generators", find_part(studies["community"], "generators")),
        Exhibit("Section 4.1", find_part(studies["community"], "requests")),
    ]


PAPER = Paper(
    key="CESDT23",
    title="Homes that request energy",
    citation="B. Wang, J. Xu, J. Ke, C. L. P. Chen, J. Wang, N. Wang, X. Li, F. Zhang, L. Li: CE-"
    "SDT: A new blockchain-based distributed community energy trading mechanism. "
    "Frontiers in Energy Research 10, 2023.",
    summary="Homes request energy, neighbours with a plant and a battery offer it, and the "
    "cheapest offers are accepted first. Costs are in percent of what the same loads cost"
    " from the grid.",
    experiments={
        "community": Experiment(community.run_study, community.SEEDS),
    },
    headlines=list_headlines,
    exhibits=list_exhibits,
    best="Figure 9",
    claims=CLAIMS,
    data={
        "loads": (
            "mean November days of 16 homes in New South Wales, with a scale fitted to section "
            "4.2, so that plants on half of the homes cover the total consumption"
        ),
        "plants": "5 kW, computed for Sydney under a clear sky; batteries of 5 kWh",
        "prices": (
            "feed-in 0.10 AUD/kWh; invented time-of-use prices of 0.131, 0.213 and 0.525 AUD/kWh"
        ),
        "homes": "two samples of 30 homes; at least 120 homes in total for each community size",
    },
    readings={
        "The selling and buying prices, (5) and (6), each weight an energy and the mean price. Our "
        "copy has lost their layout, and gives no weights.": (
            "the study uses one price, the mean of recently accepted offers, and so drops the term "
            "for energy; the option scarcity_percent adds such a term in a form of ours"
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
            "all unsold energy earns the feed-in price, except in one run that curtails it"
        ),
    },
)
