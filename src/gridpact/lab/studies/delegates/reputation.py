"""Nodes that turn malicious while they elect delegates: a model of reputation.

Source: [WANG24], 4.2: 150 nodes, 50 delegates, 24 rounds, and each honest node turns malicious with
a chance of 10 % a round. Ours: how much nodes trade, and what malicious ones deliver of it.
"""

from __future__ import annotations

from dataclasses import dataclass
from typing import TYPE_CHECKING

import numpy as np

if TYPE_CHECKING:
    from gridpact.core.model.grid import BoolArray
    from gridpact.core.quantize import FloatArray, IntArray

NODES, DELEGATES, ROUNDS = 150, 50, 24
TURNS = 0.1
REPUTATION = 0.5
"""Alpha of the composite score; the rest is the node's amount of energy."""
HONEST, MALICIOUS = (0.9, 1.0), (0.0, 0.5)
"""Part of what was contracted that nodes deliver."""


@dataclass(frozen=True, slots=True)
class Rules:
    """How delegates come and go."""

    banned: int = 0
    """Elections that a malicious delegate misses."""
    heals: bool = False
    """Whether it is honest again afterwards."""
    by_score: bool = True
    """False: those with most energy are elected once, as in plain DPoS."""
    by_queue: bool = False
    """Whether a delegate is found out when it proposes a block only, and there is an election only
    when all had their turn."""


def malicious_share(rules: Rules, seed: int) -> FloatArray:
    """Return the part of the delegates that is malicious in each round, shape (R,)."""
    chance = np.random.default_rng(seed)
    energy = chance.random(NODES)
    amount = (energy - energy.min()) / (energy.max() - energy.min())
    kept = chance.uniform(*HONEST, NODES)
    malicious = np.zeros(NODES, dtype=bool)
    missing = np.zeros(NODES, dtype=np.int64)
    """Elections that each node still misses."""
    delegates = queue = np.zeros(0, dtype=np.int64)
    shares = np.empty(ROUNDS)
    for number in range(ROUNDS):
        if number == 0 or (rules.by_score and not (rules.by_queue and len(queue))):
            score = REPUTATION * kept + (1 - REPUTATION) * amount if rules.by_score else amount
            delegates = queue = elected(score, missing == 0)
            if rules.heals:
                malicious &= missing != 1
            missing = np.maximum(missing - 1, 0)
        malicious |= (chance.random(NODES) < TURNS) & (missing == 0)
        shares[number] = malicious[delegates].mean()
        found = delegates[malicious[delegates]]
        if rules.by_queue:
            honest = np.flatnonzero(~malicious[queue])
            proposed = honest[0] + 1 if len(honest) else len(queue)
            found, queue = np.intersect1d(found, queue[:proposed]), queue[proposed:]
            delegates = np.setdiff1d(delegates, found)
        if rules.by_score:
            missing[found] = rules.banned
        kept = np.where(
            malicious, chance.uniform(*MALICIOUS, NODES), chance.uniform(*HONEST, NODES)
        )
    return shares


def elected(score: FloatArray, eligible: BoolArray) -> IntArray:
    """Return the eligible nodes with the highest scores; fewer where there are not enough.

    Source: 3.3.2: who does not vote gives its votes to these, and nobody votes here.
    """
    order = np.argsort(-score, kind="stable")
    return order[eligible[order]][:DELEGATES]
