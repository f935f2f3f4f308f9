"""The study of malicious delegates: [WANG24], 4.2 and figure 3, in both readings of its text."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass
from typing import TYPE_CHECKING

import numpy as np

from gridpact.consensus.dpos.hardened.protocol import SCORE
from gridpact.lab.simulator.paper_protocols import PAPERS
from gridpact.lab.studies.delegates.partition import DELEGATES as APART
from gridpact.lab.studies.delegates.partition import halves_fork
from gridpact.lab.studies.delegates.reputation import (
    DELEGATES,
    NODES,
    ROUNDS,
    TURNS,
    Rules,
    malicious_share,
)
from gridpact.lab.studies.page import Claim, Progress, Study, percent
from gridpact.lab.studies.plots import Line, Plot, draw_lines

if TYPE_CHECKING:
    from gridpact.core.quantize import FloatArray

SEEDS = 400
"""Draws that medians and bands are over."""
BANNED = 6
"""Elections; the paper's K, which it does not print."""
BANS = (1, 3, 6, 9, 12, 15, 18)
BAND = (5, 95)
"""Percentiles: nine of ten draws lie between them."""
PLAIN, SOON, LITERAL, QUEUE = (
    "plain DPoS",
    "honest again after a ban",
    "malicious for good",
    "found out in one's turn only",
)
WAYS = {
    PLAIN: Rules(by_score=False),
    SOON: Rules(BANNED, heals=True),
    LITERAL: Rules(BANNED),
    QUEUE: Rules(BANNED, heals=True, by_queue=True),
}


@dataclass(frozen=True, slots=True)
class Played:
    """Parts of the delegates that are malicious."""

    shares: dict[str, FloatArray]
    """By way, shape (seeds, rounds)."""
    worst: list[float]
    """By `BANS`, where nodes are honest again: the most in any round of nine of ten draws."""

    def median(self, way: str) -> FloatArray:
        """Return the median of each round."""
        return np.asarray(np.median(self.shares[way], axis=0))

    @property
    def claims(self) -> list[Claim]:
        """Compare what figure 3 and its text say."""
        plain, literal, queue = map(self.median, (PLAIN, LITERAL, QUEUE))
        return [
            Claim(
                "malicious delegates, composite score",
                "never above 50 % in 24 rounds",
                f"at most {percent(float(self.shares[SOON].max()))} in any draw, if a banned node "
                "is honest again after its ban",
                "none in this reading",
            ),
            Claim(
                "the same if nodes turn for good",
                "its text, read literally",
                f"{percent(literal[-1])} in the last round, half {_round(literal)}",
                "no election helps once the honest ones are fewer than half of the delegates, "
                "from round 17 on",
            ),
            Claim(
                "the same if the queue alone finds them out",
                "its text on slots and elections",
                f"half {_round(queue)}, at most {percent(queue.max())}",
                "one turn a round bans too few, and the next election is too late",
            ),
            Claim(
                "malicious delegates, plain DPoS",
                "much more from the start, and growing",
                f"{percent(plain[0])} at the start, {percent(plain[-1])} in the last round",
                "the start is the same: nothing is known of anybody yet",
            ),
        ]

    @property
    def plots(self) -> list[Plot]:
        """The share by round, and by length of a ban."""
        rounds = range(1, ROUNDS + 1)
        lines = []
        for way, colour in zip(WAYS, "abcd", strict=True):
            lines.append(Line(way, rounds, (100 * self.median(way)).tolist(), colour))
            if way in {SOON, LITERAL}:
                edges = np.percentile(100 * self.shares[way], BAND, axis=0)
                lines += [Line("", rounds, one.tolist(), colour, dashed=True) for one in edges]
        lines.append(
            Line("paper, by score: never above", rounds, [50] * ROUNDS, "grid", dashed=True)
        )
        return [
            draw_lines(
                "shares",
                "Malicious delegates",
                "Medians; nine of ten draws lie between dashed lines. While enough honest nodes "
                "are left, only those that have just turned are elected.",
                ("round", "of all delegates (%)"),
                lines,
            ),
            draw_lines(
                "bans",
                "How long a ban may last",
                "Long bans leave too few to elect, and malicious nodes that were never delegates "
                "come in. Nine of ten draws stay below the line.",
                ("elections that a malicious delegate misses", "of all delegates (%)"),
                [Line("worst round", BANS, [100 * each for each in self.worst], "b", marks=True)],
            ),
        ]


def _round(median: FloatArray) -> str:
    """Say when half of the delegates are malicious."""
    above = np.flatnonzero(median >= 0.5)
    return f"in round {above[0] + 1}" if len(above) else "in no round"


def play(seeds: int = SEEDS, progress: Progress = lambda *_: None) -> Played:
    """Play all ways and bans with the same seeds."""
    steps = len(WAYS) + len(BANS)

    def played(rules: Rules, step: int) -> FloatArray:
        found = np.array([malicious_share(rules, seed) for seed in range(seeds)])
        progress(step, steps)
        return found

    shares = {way: played(rules, step) for step, (way, rules) in enumerate(WAYS.items(), start=1)}
    worst = []
    for step, ban in enumerate(BANS, start=len(WAYS) + 1):
        most = played(Rules(ban, heals=True), step).max(axis=1)
        worst.append(float(np.percentile(most, BAND[1])))
    return Played(shares, worst)


def run_study(seeds: int = SEEDS, progress: Progress = lambda *_: None) -> Study:
    """Play everything and compare it with the paper."""
    found = play(seeds, progress)
    forks = {"paper": halves_fork(PAPERS["score-dpos"]), "hardened": halves_fork(SCORE)}
    numbers = {
        "shares": {
            way: {
                "median": found.median(way),
                "low": np.percentile(shares, BAND[0], axis=0),
                "high": np.percentile(shares, BAND[1], axis=0),
            }
            for way, shares in found.shares.items()
        },
        "highest": {way: float(shares.max()) for way, shares in found.shares.items()},
        "worst": dict(zip(BANS, found.worst, strict=True)),
        "halves_fork": forks,
    }
    lead = (
        f"Claims of Wang et al. (2024), section 4.2, played again: {NODES} nodes elect {DELEGATES} "
        f"delegates by composite score for {ROUNDS} rounds, and each honest one turns malicious "
        f"with a chance of {percent(TURNS)} a round. This is a model of reputation, and says "
        "nothing of what liars can do to a chain."
    )
    claims = [*found.claims, _half_claim(forks)]
    return Study("delegates", "Malicious delegates", lead, found.plots, numbers, claims)


def _half_claim(forks: Mapping[str, bool]) -> Claim:
    """Compare what approvals of half of the delegates are worth, 3.3.2."""
    said = {True: "two blocks at one height", False: "never two blocks"}
    return Claim(
        "approvals of half of the delegates are enough for a block",
        "yes",
        f"{said[forks['paper']]}, where two halves of {len(APART)} honest ones hear nothing of "
        "each other for a while",
        f"in the profile that validators run, {said[forks['hardened']]}",
    )
