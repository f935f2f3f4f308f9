"""The page of [WANG24]: its experiments, headline results, figures and tables."""

from gridpact.papers.claims import NOT_IN_COPY, Studies
from gridpact.papers.outline import Exhibit, Experiment, Paper, find_part
from gridpact.papers.page import Claim
from gridpact.papers.wang24.auction import study as auction
from gridpact.papers.wang24.claims import CLAIMS
from gridpact.papers.wang24.delegates import study as delegates


def list_headlines(studies: Studies) -> list[Claim]:
    """Return the main results."""
    stated = [claim for claim in CLAIMS if claim.theirs != NOT_IN_COPY][:3]
    findings = [(claim, claim.answer(studies)) for claim in stated]
    return [Claim(claim.claim, claim.theirs, found.ours, found.gap) for claim, found in findings]


def list_exhibits(studies: Studies) -> list[Exhibit]:
    """Return the counterparts of the paper's figures and tables."""
    return [
        Exhibit("Section 4.1", find_part(studies["auction"], "days")),
        Exhibit("Figure 3", find_part(studies["delegates"], "shares")),
        Exhibit("Figure 3, in another reading", find_part(studies["delegates"], "seated")),
    ]


PAPER = Paper(
    key="WANG24",
    title="A two-stage auction, and delegates elected by score",
    citation="H. Wang, H. Qian, H. Qi, W. Zhang: An Exploration of the Optimization of Distributed"
    " Power Transaction Models Based on Blockchain. Frontiers in Artificial Intelligence "
    "and Applications, IOS Press, 2024.",
    summary="Users trade with each other at the midpoint of their quotes. Members that fulfil "
    "their contracts earn a higher score, which elects the delegates that commit blocks.",
    experiments={
        "auction": Experiment(auction.run_study),
        "delegates": Experiment(delegates.run_study, delegates.SEEDS),
    },
    headlines=list_headlines,
    exhibits=list_exhibits,
    best="Figure 3",
    claims=CLAIMS,
    data={
        "prices": "feed-in 0.45 and retail 0.67 yuan/kWh, section 4.1",
        "loads and generation": (
            "SimBench profiles of 2016, scaled to a generation-to-load ratio of 0.68, which "
            "is fitted to the paper's two gains"
        ),
        "delegates": "150 nodes, 50 delegates, 10 % turn malicious per round; 100 samples",
    },
    readings={
        "The second stage refers to the mean price, but the traders' new quotes are not given.": (
            "each order has a quote and a private limit; the second stage trades within the limits"
        ),
        "Delegates compare hashes of their results before they vote on a block.": (
            "the profile `paper` counts the votes as the text does, but omits that comparison"
        ),
        "Our copy leaves open which nodes can turn and for how long, which decides the result.": (
            "we simulate three readings: all nodes until a ban of six elections ends, all nodes "
            "permanently, and only seated delegates permanently"
        ),
        "The weights of the score have no values, and equation (2) can be negative.": (
            "both weights are one half, and the reputation stops at 0"
        ),
        "A routing algorithm is named but not specified.": (
            "we use the cheapest paths with spare capacity"
        ),
    },
)
