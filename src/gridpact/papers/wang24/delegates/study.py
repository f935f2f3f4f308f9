"""The study of malicious delegates: [WANG24], 4.2 and figure 3, in several readings of its text."""

from collections.abc import Mapping
from dataclasses import dataclass
from typing import TYPE_CHECKING

import numpy as np

from gridpact.consensus.dpos.hardened.protocol import SCORE
from gridpact.lab.simulator.paper_protocols import PAPERS
from gridpact.papers.page import Claim, Part, Progress, Study, Table, percent
from gridpact.papers.plots import Line, Plot, draw_lines
from gridpact.papers.wang24.delegates.partition import DELEGATES as APART
from gridpact.papers.wang24.delegates.partition import halves_fork
from gridpact.papers.wang24.delegates.reputation import (
    DELEGATES,
    NODES,
    ROUNDS,
    TURNS,
    Rules,
    malicious_share,
)

if TYPE_CHECKING:
    from gridpact.core.quantize import FloatArray

SEEDS = 100
"""Number of samples behind the medians and bands."""
BANNED = 6
"""Ban length in elections: the paper's K, whose value our copy does not give."""
BANS = (1, 3, 6, 9, 12, 15, 18)
BAND = (5, 95)
"""Percentiles that enclose 90 % of the samples."""
PLAIN, SOON, LITERAL, QUEUE = (
    "plain DPoS",
    "honest again after a ban",
    "malicious for good",
    "found out in one's turn only",
)
LABELS = {LITERAL: "permanently malicious", QUEUE: "detected only when proposing"}
"""Legend labels that differ from the variant's key in the JSON file."""
VARIANTS = {
    PLAIN: Rules(by_score=False),
    SOON: Rules(BANNED, heals=True),
    LITERAL: Rules(BANNED),
    QUEUE: Rules(BANNED, heals=True, by_queue=True),
}
SOON_BY_LOT, NO_BAN, NO_BAN_BY_LOT = "by lot, with bans", "by score, no bans", "by lot, no bans"
CONTROLS = {
    SOON_BY_LOT: Rules(BANNED, heals=True, by_lot=True),
    NO_BAN: Rules(),
    NO_BAN_BY_LOT: Rules(by_lot=True),
}
"""Variants that separate the effect of the score from that of the bans."""
SEATED, SEATED_BY_LOT, SEATED_NO_BAN, SEATED_NO_BAN_BY_LOT, SEATED_PLAIN = (
    f"only delegates turn: {rules}"
    for rules in ("by score, with bans", SOON_BY_LOT, NO_BAN, NO_BAN_BY_LOT, PLAIN)
)
ONLY_SEATED = {
    SEATED: Rules(BANNED, only_seated=True),
    SEATED_BY_LOT: Rules(BANNED, by_lot=True, only_seated=True),
    SEATED_NO_BAN: Rules(only_seated=True),
    SEATED_NO_BAN_BY_LOT: Rules(by_lot=True, only_seated=True),
    SEATED_PLAIN: Rules(by_score=False, only_seated=True),
}
"""The reading in which only seated delegates turn malicious, and stay so, with its controls."""


@dataclass(frozen=True, slots=True)
class DelegateResults:
    """Simulated fractions of malicious delegates."""

    shares: dict[str, FloatArray]
    """Fractions for each variant of the rules, shape (seeds, rounds)."""
    worst: list[float]
    """95th percentile of the peak fraction for each of `BANS`, if nodes reform after a ban."""

    def median(self, variant: str) -> FloatArray:
        """Return each round's fraction of malicious delegates, as the median over all seeds."""
        return np.asarray(np.median(self.shares[variant], axis=0))

    @property
    def table(self) -> Table:
        """The peak of the malicious fraction under each variant of the rules."""
        rows = [
            (
                LABELS.get(variant, variant),
                percent(self.median(variant).max()),
                _round(self.median(variant)),
                percent(shares.max()),
                percent((shares.max(axis=1) > 0.5).mean()),
            )
            for variant, shares in self.shares.items()
        ]
        return Table(
            "Share of malicious delegates",
            ("rules", "median's peak", "median at half", "highest sample", "samples above half"),
            rows,
            "The paper's share with elections by score never exceeds half. If all nodes can turn "
            "permanently, no election could achieve that, because from round 17 on, too few honest "
            "nodes remain to fill half of the seats. Detection only when proposing is our reading "
            "of the queue in 3.3.2. Our plain DPoS never replaces a delegate, so its share must "
            "grow.",
        )

    @property
    def plots(self) -> list[Plot]:
        """Plots of the malicious fraction by round and by ban length."""
        rounds = range(1, ROUNDS + 1)
        lines = []
        for variant, colour in zip(VARIANTS, "abcd", strict=True):
            lines.append(
                Line(
                    LABELS.get(variant, variant),
                    rounds,
                    (100 * self.median(variant)).tolist(),
                    colour,
                )
            )
            if variant in {SOON, LITERAL}:
                edges = np.percentile(100 * self.shares[variant], BAND, axis=0)
                lines += [
                    Line(variant, rounds, edge, colour, dashed=True, in_legend=False)
                    for edge in edges.tolist()
                ]
        lines.append(Line("not exceeded in the paper", rounds, [50] * ROUNDS, "grid", dashed=True))
        return [
            draw_lines(
                "shares",
                "Malicious delegates if all nodes can turn",
                "Medians, with 90 % of the samples between the dashed lines. While enough honest "
                "nodes remain, the only malicious delegates are those that have just turned.",
                ("round", "share of all delegates (%)"),
                lines,
            ),
            draw_lines(
                "controls",
                "Elections by score and by lot",
                "Medians. With bans, after which nodes are honest again, a lottery also stays "
                "below half. Without bans, the score only delays a malicious majority, and even "
                "that rests on our assumption that malicious nodes default on their contracts.",
                ("round", "share of all delegates (%)"),
                [
                    Line(label, rounds, (100 * self.median(variant)).tolist(), colour)
                    for label, variant, colour in zip(
                        ("by score, with bans", *CONTROLS), (SOON, *CONTROLS), "bacd", strict=True
                    )
                ],
            ),
            draw_lines(
                "seated",
                "Malicious delegates if only seated delegates can turn",
                "Medians. A node that has turned stays malicious. Either the score or the bans "
                "keep the share below half for 24 rounds. The two curves by score nearly coincide.",
                ("round", "share of all delegates (%)"),
                [
                    Line(name.split(": ")[1], rounds, (100 * self.median(name)).tolist(), colour)
                    for name, colour in zip(ONLY_SEATED, "bacde", strict=True)
                ],
            ),
            draw_lines(
                "bans",
                "Effect of the ban length",
                "Long bans leave too few candidates, so malicious nodes that were never "
                "delegates are elected. 90 % of the samples stay below the line.",
                ("ban length (elections)", "share of all delegates (%)"),
                [Line("worst round", BANS, [100 * peak for peak in self.worst], "b", marks=True)],
            ),
        ]


def _round(median: FloatArray) -> str:
    """Describe the first round in which half of the delegates are malicious."""
    above = np.flatnonzero(median >= 0.5)
    return f"in round {above[0] + 1}" if len(above) else "in no round"


def simulate(seeds: int = SEEDS, progress: Progress = lambda *_: None) -> DelegateResults:
    """Simulate all rule variants and ban lengths with the same seeds."""
    variants = VARIANTS | CONTROLS | ONLY_SEATED
    steps = len(variants) + len(BANS)

    def sample(rules: Rules, step: int) -> FloatArray:
        samples = np.array([malicious_share(rules, seed) for seed in range(seeds)])
        progress(step, steps)
        return samples

    shares = {
        variant: sample(rules, step)
        for step, (variant, rules) in enumerate(variants.items(), start=1)
    }
    worst = []
    for step, ban in enumerate(BANS, start=len(variants) + 1):
        peaks = sample(Rules(ban, heals=True), step).max(axis=1)
        worst.append(float(np.percentile(peaks, BAND[1])))
    return DelegateResults(shares, worst)


def run_study(seeds: int = SEEDS, progress: Progress = lambda *_: None) -> Study:
    """Run all simulations and compare them with the paper."""
    results = simulate(seeds, progress)
    forks = {"paper": halves_fork(PAPERS["score-dpos"]), "hardened": halves_fork(SCORE)}
    numbers = {
        "shares": {
            variant: {
                "median": results.median(variant),
                "low": np.percentile(shares, BAND[0], axis=0),
                "high": np.percentile(shares, BAND[1], axis=0),
            }
            for variant, shares in results.shares.items()
        },
        "highest": {variant: float(shares.max()) for variant, shares in results.shares.items()},
        "worst": dict(zip(BANS, results.worst, strict=True)),
        "halves_fork": forks,
    }
    lead = (
        f"A simulation of the claims of Wang et al. (2024), section 4.2: {NODES} nodes elect "
        f"{DELEGATES} delegates by composite score for {ROUNDS} rounds, and each honest node "
        f"turns malicious with a probability of {percent(TURNS)} per round. Our copy leaves "
        "open which nodes can turn and for how long, so we compare several readings. Unless "
        "stated otherwise, we hold an election in every round. This is a model of "
        "reputation; it does not show how Byzantine delegates affect a chain."
    )
    parts: list[Part] = [results.table, *results.plots]
    return Study("delegates", "Malicious delegates", lead, parts, numbers, [_half_claim(forks)])


def _half_claim(forks: Mapping[str, bool]) -> Claim:
    """Test the rule of 3.3.2 that N/2 votes of the other N - 1 delegates commit a block."""
    wording = {True: "two blocks are committed at one height", False: "there is no fork"}
    return Claim(
        "approvals of half of the delegates are enough for a block",
        "yes, not counting the proposer",
        f"{wording[forks['paper']]} if {len(APART)} honest delegates are temporarily partitioned "
        "into two halves",
        "the voters and the proposer are always a strict majority; in the profile that "
        f"validators run, {wording[forks['hardened']]}",
    )
