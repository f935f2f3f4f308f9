"""Claims of [WANG24]: a two-stage auction, and delegates elected by score."""

from __future__ import annotations

import numpy as np

from gridpact.lab.studies.auction.study import BUYER_GAIN, SELLER_GAIN
from gridpact.lab.studies.delegates.study import LITERAL, PLAIN, SOON, SOON_BY_LOT
from gridpact.lab.studies.page import percent
from gridpact.lab.studies.papers.claims import (
    Control,
    Paper,
    PaperClaim,
    Studies,
    by_construction,
    compare_with_control,
    from_claim,
    from_numbers,
    not_simulated,
    numbers,
    on_stand_in,
    share,
    unknown,
)

CHOSEN = "depends on the day, which the paper does not name; we simulate a year of other homes"


def _median(studies: Studies, variant: str) -> list[float]:
    """Return the median fraction of malicious delegates in each round."""
    return [
        float(fraction) for fraction in numbers(studies, "delegates", "shares", variant, "median")
    ]


CLAIMS = (
    PaperClaim(
        "4.1",
        "hourly loads of three buyers and generation of four sellers",
        "not in the text",
        unknown("the paper names neither the day nor the homes", "each hour of a year, SimBench"),
    ),
    share(
        "4.1",
        "sellers' gain over the feed-in tariff",
        SELLER_GAIN,
        lambda studies: numbers(studies, "auction", "gains", "sellers"),
        shape=lambda ours: ours > 0,
        chosen=CHOSEN,
    ),
    share(
        "4.1",
        "buyers' saving against the retail tariff",
        BUYER_GAIN,
        lambda studies: numbers(studies, "auction", "gains", "buyers"),
        shape=lambda ours: ours > 0,
        chosen=CHOSEN,
    ),
    PaperClaim(
        "4.1",
        "the market runs as a contract on a private Ethereum chain",
        "yes; neither gas nor time is given",
        not_simulated("`gridpact lab study ethereum` simulates it in a separate environment"),
    ),
    PaperClaim(
        "3.2.2",
        "two stages take less work than a continuous auction",
        "yes",
        unknown("the paper measures neither"),
    ),
    PaperClaim(
        "3.3.2",
        "approvals of half of the delegates are enough for a block",
        "yes",
        from_claim(
            "delegates",
            "approvals of half of the delegates are enough for a block",
            lambda studies: not numbers(studies, "delegates", "halves_fork", "paper"),
        ),
    ),
    PaperClaim(
        "3.3.2",
        "delegates agree on the paths that traded energy takes",
        "yes",
        unknown(
            "the paper names a routing algorithm, but gives neither its steps nor a result",
            "cheapest paths with spare capacity, as in `gridpact market route`",
        ),
    ),
    PaperClaim(
        "4.2, figure 3",
        "with elections by score, malicious delegates stay below half for 24 rounds",
        "never above 50 %",
        compare_with_control(
            lambda studies: numbers(studies, "delegates", "highest", SOON),
            lambda highest: highest <= 0.5,
            lambda highest: f"at most {percent(highest)} in any sample",
            Control(
                "delegates drawn by lot, with the same bans",
                lambda studies: numbers(studies, "delegates", "highest", SOON_BY_LOT),
            ),
            chosen="we assume that a malicious delegate is always banned, and is honest after its "
            "ban",
        ),
    ),
    PaperClaim(
        "4.2, figure 3",
        "malicious delegates stay below half even if nodes stay malicious permanently",
        "never above 50 %",
        from_claim(
            "delegates",
            "share if nodes stay malicious permanently",
            lambda studies: max(_median(studies, LITERAL)) <= 0.5,
        ),
    ),
    PaperClaim(
        "4.2, figure 3",
        "with plain DPoS, the share of malicious delegates keeps growing",
        "yes",
        by_construction(
            "nodes keep turning malicious, and our plain DPoS never replaces a delegate",
            from_numbers(
                lambda studies: (
                    f"{100 * _median(studies, PLAIN)[0]:.0f} to "
                    f"{100 * _median(studies, PLAIN)[-1]:.0f} %"
                ),
                lambda studies: (
                    bool((np.diff(_median(studies, PLAIN)) >= 0).all())
                    and _median(studies, PLAIN)[-1] > 0.5
                ),
            ),
        ),
    ),
    PaperClaim(
        "4.2, figure 3",
        "plain DPoS starts with many more malicious delegates",
        "yes",
        on_stand_in(
            from_numbers(
                lambda studies: (
                    f"{100 * _median(studies, PLAIN)[0]:.0f} %, and "
                    f"{100 * _median(studies, SOON)[0]:.0f} % with elections by score"
                ),
                lambda studies: _median(studies, PLAIN)[0] > 1.5 * _median(studies, SOON)[0],
                otherwise="our nodes start without a delivery record from which to compute a "
                "score, and our copy does not give the paper's initial state",
            )
        ),
    ),
)

WANG24 = Paper(
    key="WANG24",
    title="A two-stage auction, and delegates elected by score",
    lead="H. Wang, H. Qian, H. Qi, W. Zhang: An Exploration of the Optimization of Distributed "
    "Power Transaction Models Based on Blockchain. Frontiers in Artificial Intelligence and "
    "Applications, IOS Press, 2024.\n\nHomes trade with each other at the midpoint of their "
    "quotes. Members that fulfil their contracts earn a higher score, which elects the delegates "
    "that commit blocks.",
    claims=CLAIMS,
    data={
        "prices": "feed-in 0.45 and retail 0.67 yuan/kWh, section 4.1",
        "loads and generation": (
            "SimBench profiles of 2016, scaled to a generation-to-load ratio of 0.68, which "
            "follows from the paper's two gains"
        ),
        "delegates": "150 nodes, 50 delegates, 10 % turn malicious per round; 100 samples",
    },
    readings={
        "The second stage is meant to trade after all compatible quotes have been matched.": (
            "each order has a quote and a private limit; the second stage trades within the limits"
        ),
        "Half of the approvals commit a block, so two halves can commit different blocks without "
        "any Byzantine fault.": "delegates commit blocks as in PBFT",
        "Whether a malicious node becomes honest again is left open, and decides the result.": (
            "we simulate both readings; in one, a node is honest again after six elections"
        ),
        "The weights of the score have no values, and equation (2) can be negative.": (
            "both weights are one half, and the reputation stops at 0"
        ),
        "A routing algorithm is named but not specified.": (
            "we use the cheapest paths with spare capacity"
        ),
    },
    shown=(
        ("Section 4.1", "auction", "days"),
        ("Figure 3", "delegates", "shares"),
    ),
)
