"""A reputation model in which nodes turn malicious while they elect delegates.

Source: [WANG24], 4.2: 150 nodes, 50 delegates, 24 rounds, and each honest node turns malicious with
a probability of 10 % per round. Ours: the traded volumes, and the share that malicious nodes
deliver.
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
"""Weight alpha of reputation in the composite score; the node's energy volume has the rest."""
HONEST, MALICIOUS = (0.9, 1.0), (0.0, 0.5)
"""Bounds of the fraction of the contracted energy that a node delivers."""


@dataclass(frozen=True, slots=True)
class Rules:
    """Rules for electing and banning delegates."""

    banned: int = 0
    """Number of elections from which a malicious delegate is banned."""
    heals: bool = False
    """Whether a banned node is honest again after its ban."""
    by_score: bool = True
    """If false, the nodes with the most energy are elected once, as in plain DPoS."""
    by_queue: bool = False
    """Whether a malicious delegate is detected only when it proposes a block, and elections are
    held only after every delegate has had its turn.
    """


def malicious_share(rules: Rules, seed: int) -> FloatArray:
    """Return the fraction of delegates that are malicious in each round, shape (R,)."""
    rng = np.random.default_rng(seed)
    energy = rng.random(NODES)
    amount = (energy - energy.min()) / (energy.max() - energy.min())
    delivered = rng.uniform(*HONEST, NODES)
    malicious = np.zeros(NODES, dtype=bool)
    ban_left = np.zeros(NODES, dtype=np.int64)
    """Remaining length of each node's ban, in elections."""
    delegates = queue = np.zeros(0, dtype=np.int64)
    shares = np.empty(ROUNDS)
    for number in range(ROUNDS):
        if number == 0 or (rules.by_score and not (rules.by_queue and len(queue))):
            score = REPUTATION * delivered + (1 - REPUTATION) * amount if rules.by_score else amount
            delegates = queue = elect(score, ban_left == 0)
            if rules.heals:
                # Nodes whose ban ends with this election are honest again.
                malicious &= ban_left != 1
            ban_left = np.maximum(ban_left - 1, 0)
        malicious |= (rng.random(NODES) < TURNS) & (ban_left == 0)
        shares[number] = malicious[delegates].mean()
        detected = delegates[malicious[delegates]]
        if rules.by_queue:
            # The queue advances to its first honest delegate; only those before it are detected.
            honest = np.flatnonzero(~malicious[queue])
            proposed = honest[0] + 1 if len(honest) else len(queue)
            detected, queue = np.intersect1d(detected, queue[:proposed]), queue[proposed:]
            delegates = np.setdiff1d(delegates, detected)
        if rules.by_score:
            ban_left[detected] = rules.banned
        delivered = np.where(malicious, rng.uniform(*MALICIOUS, NODES), rng.uniform(*HONEST, NODES))
    return shares


def elect(score: FloatArray, eligible: BoolArray) -> IntArray:
    """Return the eligible nodes with the highest scores, or all of them if there are too few.

    Source: 3.3.2: the votes of abstaining nodes go to these nodes, and here all nodes abstain.
    """
    order = np.argsort(-score, kind="stable")
    return order[eligible[order]][:DELEGATES]
