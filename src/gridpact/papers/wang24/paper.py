"""The page of [WANG24]: its experiments, headline results, figures and tables."""

from statistics import fmean

import numpy as np

from gridpact.papers.claims import Studies, numbers
from gridpact.papers.outline import Exhibit, Experiment, Paper, describe_spread, find_part
from gridpact.papers.page import Claim, percent
from gridpact.papers.plots import Line, Plot, draw_lines
from gridpact.papers.wang24 import elections
from gridpact.papers.wang24.auction import stages
from gridpact.papers.wang24.auction.study import BUYER_GAIN, SELLER_GAIN
from gridpact.papers.wang24.claims import CLAIMS, describe_gain
from gridpact.papers.wang24.delegates import study as delegates


def list_headlines(studies: Studies) -> list[Claim]:
    """Return the main results."""
    results = numbers(studies, "auction")
    gains = [
        Claim(
            name,
            percent(theirs),
            describe_gain(studies, side),
            "The day's generation, which our copy lacks, explains part of the gap. Without the "
            f"second stage, ours is {percent(results[side][stages.ONE_STAGE].mean())}.",
        )
        for name, side, theirs in (
            ("Sellers' gain over the grid", "sellers", SELLER_GAIN),
            ("Buyers' saving against the grid", "buyers", BUYER_GAIN),
        )
    ]
    shares = numbers(studies, "delegates", "shares")
    peaks = {variant: percent(max(shares[variant]["median"])) for variant in shares}
    runs: list[elections.Seats] = numbers(studies, "closed loop", "runs")
    means = [fmean(run.malicious_percent) / 100 for run in runs]
    return [
        *gains,
        Claim(
            "Peak share of malicious delegates",
            "at most 50 %",
            f"{peaks[delegates.SOON]} to {peaks[delegates.LITERAL]}, depending on the reading",
            f"It is {peaks[delegates.SOON]} if banned nodes return honest, "
            f"{peaks[delegates.SEATED]} if only delegates turn, and {peaks[delegates.LITERAL]} if "
            "all can turn permanently (medians).",
        ),
        Claim(
            "Their mean share if members really trade",
            "no such run",
            describe_spread(means, percent),
            f"In this run nobody turns, and {runs[0].population_percent:.0f} % of the members are "
            "always malicious. Scores and bans remove only some of them.",
        ),
    ]


def _draw_shares(studies: Studies) -> Plot:
    shares = numbers(studies, "delegates", "shares")
    readings = (
        ("plain DPoS", delegates.PLAIN, "grid"),
        ("all nodes turn", delegates.LITERAL, "b"),
        ("only delegates turn", delegates.SEATED, "d"),
        ("banned nodes return honest", delegates.SOON, "c"),
    )
    rounds = range(1, len(shares[delegates.PLAIN]["median"]) + 1)
    lines = [
        Line(name, rounds, (100 * shares[variant]["median"]).tolist(), colour)
        for name, variant, colour in readings
    ]
    return draw_lines(
        "shares",
        "Share of malicious delegates",
        "Honest nodes turn malicious with a probability of 10 % per round. Elections by score "
        "(coloured) keep the median below the paper's bound of half (dashed) in two of our three "
        "readings of which nodes turn. All three elect, and detect every malicious delegate, in "
        "every round. Section 3.3.2 bans only the current proposer and elects when the queue is "
        "empty, and under that rule our share exceeds half.",
        ("round", "share of the delegates (%)"),
        [*lines, Line("bound", rounds, [50] * len(rounds), "e", dashed=True, in_legend=False)],
    )


def _draw_loop_shares(runs: list[elections.Seats]) -> Plot:
    days = range(1, len(runs[0].malicious_percent) + 1)
    by_seed = np.array([run.malicious_percent for run in runs])
    scores = {name: fmean(run.mean_scores[name] for run in runs) for name in runs[0].mean_scores}
    population = [runs[0].population_percent] * len(days)
    return draw_lines(
        "loop-shares",
        "Malicious delegates if the members really trade and vote",
        "In the scenario wang24, the same members propose wrong blocks on all days, and half of "
        "them also break their contracts. Their share of the seats does not keep growing, because "
        "nobody turns, but it does not vanish either, for two reasons.\n\n"
        "First, the score rates deliveries and not blocks. Honest members have "
        f"{scores['honest']:.0f} points on average, and malicious ones that deliver have "
        f"{scores['deliver']:.0f}. Even defaulters keep {scores['default']:.0f}, because they "
        "fulfil a part of their contracts, while honest members miss their forecasts too.\n\n"
        "Second, a delegate is banned only when its own turn comes. A day has "
        f"{fmean(run.rounds_per_day for run in runs):.0f} rounds, which expose "
        f"{fmean(run.replaced_per_day for run in runs):.1f} malicious delegates, whereas the "
        "model of figure 3 detects all of them in every round. Over all seeds, "
        f"{sum(run.wrong_blocks for run in runs)} wrong blocks were committed.",
        ("day", "share of the delegates (%)"),
        [
            Line("mean over the seeds", days, by_seed.mean(axis=0).tolist(), "b"),
            Line("lowest", days, by_seed.min(axis=0).tolist(), "b", dashed=True),
            Line("highest", days, by_seed.max(axis=0).tolist(), "b", dashed=True),
            Line("share of all members", days, population, "grid"),
            Line("the paper's bound", days, [50] * len(days), "e", dashed=True),
        ],
    )


def list_exhibits(studies: Studies) -> list[Exhibit]:
    """Return the counterparts of the paper's figures and tables."""
    loop_shares = _draw_loop_shares(numbers(studies, "closed loop", "runs"))
    return [
        Exhibit("Figures 1 and 2", "They are diagrams of the method, and show no results."),
        Exhibit("Section 4.1", find_part(studies["auction"], "stages")),
        Exhibit("Section 4.1, by generation", find_part(studies["auction"], "generation")),
        Exhibit("Figure 3", _draw_shares(studies)),
        Exhibit("Figure 3, in the closed loop", loop_shares),
        Exhibit("Figure 3, against a lottery", find_part(studies["delegates"], "controls")),
    ]


PAPER = Paper(
    key="WANG24",
    title="A two-stage auction, and delegates elected by score",
    citation="H. Wang, H. Qian, H. Qi, W. Zhang: An Exploration of the Optimization of Distributed"
    " Power Transaction Models Based on Blockchain. Frontiers in Artificial Intelligence "
    "and Applications, IOS Press, 2024.",
    summary="Neighbours trade energy in a double auction, whose remaining traders get a second "
    "stage that is guided by the first stage's mean price. Accurate deliveries and large volumes "
    "earn a score, which elects the delegates that propose the blocks.",
    experiments={
        "auction": Experiment(stages.run_study, stages.SEEDS),
        "delegates": Experiment(delegates.run_study, delegates.SEEDS),
        "closed loop": Experiment(elections.run_study, elections.SEEDS),
    },
    headlines=list_headlines,
    exhibits=list_exhibits,
    best="Figure 3",
    claims=CLAIMS,
    data={
        "prices": "feed-in 0.45 and retail 0.67 yuan/kWh, section 4.1",
        "loads and generation": (
            "every fifth day of SimBench's profiles of 2016, for three buyers and four sellers. "
            "The year's generation equals its load, and nothing is fitted"
        ),
        "first quotes": "drawn uniformly between the two prices of the grid, in every hour",
        "model of the delegates": (
            "150 nodes, 50 delegates and 24 rounds, as in section 4.2. The volumes are random, a "
            "malicious node delivers at most half, and a ban lasts for six elections"
        ),
        "closed loop": (
            "the scenario wang24, in which 150 homes trade for 24 days and elect 50 delegates each "
            "day. Thirty propose wrong blocks, five are offline, and a ban lasts for three days"
        ),
    },
    readings={
        "The second stage refers to the mean price, but the traders' new quotes are not given.": (
            "the remaining traders quote anew at a second gate. Each draws its quote around the "
            "mean price, and misses it by at most as much as with its first quote"
        ),
        "Delegates compare hashes of their results before they vote on a block.": (
            "we count the votes as the text does, but omit that comparison"
        ),
        "Our copy leaves open which nodes can turn and for how long, which decides the result.": (
            "we simulate three readings: all nodes until a ban of six elections ends, all nodes "
            "permanently, and only seated delegates permanently. Each has an election in every "
            "round, and detects every malicious delegate at once. If a delegate is detected only "
            "in its own turn, and elections wait for all turns, the share exceeds half"
        ),
        "The weights of the score have no values, and equation (2) can be negative.": (
            "both weights are one half, and the reputation stops at 0"
        ),
        "A routing algorithm is named but not specified.": (
            "we use the cheapest paths with spare capacity"
        ),
    },
)
