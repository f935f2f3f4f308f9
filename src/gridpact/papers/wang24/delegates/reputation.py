"""A reputation model in which nodes turn malicious while they elect delegates.

Source: [WANG24], 4.2: 150 nodes, 50 delegates, 24 rounds, and each honest node turns malicious with
a probability of 10 % per round. Scores and elections are those of the ledger. Ours: the traded
volumes, the share that malicious nodes deliver, their certain detection for a ban, and an election
in every round. Our copy leaves open which nodes can turn, and for how long; see `Rules`.
"""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from typing import TYPE_CHECKING

import numpy as np

from gridpact.ledger.scores.delegates import elect_by_score
from gridpact.ledger.settlement.composite_score import (
    NO_ENERGY,
    REPUTATION_PERMILLE,
    composite_micro,
    rate_round,
)

if TYPE_CHECKING:
    from gridpact.core.model.grid import BoolArray
    from gridpact.core.quantize import FloatArray, IntArray

NODES, DELEGATES, ROUNDS = 150, 50, 24
TURNS = 0.1
CONTRACTED_WH = (1_000, 100_000)
"""Bounds of the energy that a node contracts in every round."""
HONEST, MALICIOUS = (0.9, 1.0), (0.0, 0.5)
"""Bounds of the fraction of the contracted energy that a node delivers."""


@dataclass(frozen=True, slots=True)
class Rules:
    """Size of the experiment, and its rules for electing and banning delegates."""

    banned: int = 0
    """Number of elections from which a malicious delegate is banned."""
    heals: bool = False
    """Whether a banned node is honest again after its ban."""
    by_score: bool = True
    """If false, the nodes with the most energy are elected once, which is our plain DPoS."""
    by_queue: bool = False
    """Whether a malicious delegate is detected only when it proposes a block, and elections are
    held only after every delegate has had its turn.
    """
    by_lot: bool = False
    """Whether random numbers replace the scores, as a control."""
    only_seated: bool = False
    """Whether only the delegates of a round can turn malicious in it, instead of all nodes."""
    nodes: int = NODES
    delegates: int = DELEGATES
    """Number of seats; fewer are filled if too many nodes are banned."""
    rounds: int = ROUNDS
    turn_probability: float = TURNS
    """Probability that an honest node turns malicious in a round in which it can."""


def malicious_share(rules: Rules, seed: int) -> FloatArray:
    """Return the fraction of delegates that are malicious in each round, shape (R,).

    The fraction is NaN in a round without delegates, which occurs if all nodes are banned.
    """
    nodes = rules.nodes
    names = [f"{index:03}" for index in range(nodes)]
    rng = np.random.default_rng(seed)
    lots = np.random.default_rng([seed, 1])  # a separate stream, so the control sees the same luck
    contracted_wh = rng.integers(*CONTRACTED_WH, nodes)
    reputation_permille = REPUTATION_PERMILLE if rules.by_score else 0
    delivered = rng.uniform(*HONEST, nodes)
    malicious = np.zeros(nodes, dtype=bool)
    ban_left = np.zeros(nodes, dtype=np.int64)
    """Remaining length of each node's ban, in elections."""
    delegates = queue = np.zeros(0, dtype=np.int64)
    shares = np.full(rules.rounds, np.nan)
    for number in range(rules.rounds):
        if number == 0 or (rules.by_score and not (rules.by_queue and len(queue))):
            if rules.by_lot:
                scores = dict(zip(names, lots.permutation(nodes).tolist(), strict=True))
            else:
                scores = rate_nodes(names, contracted_wh, delivered, reputation_permille)
            delegates = queue = elect(scores, ban_left == 0, rules.delegates)
            if rules.heals:
                # Nodes whose ban ends with this election are honest again.
                malicious &= ban_left != 1
            ban_left = np.maximum(ban_left - 1, 0)
        can_turn = np.isin(np.arange(nodes), delegates) if rules.only_seated else ban_left == 0
        malicious |= (rng.random(nodes) < rules.turn_probability) & can_turn
        if len(delegates):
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
        delivered = np.where(malicious, rng.uniform(*MALICIOUS, nodes), rng.uniform(*HONEST, nodes))
    return shares


def rate_nodes(
    names: Sequence[str], contracted_wh: IntArray, delivered: FloatArray, reputation_permille: int
) -> dict[str, int]:
    """Return the ledger's composite scores, given the delivered fraction of each contract."""
    metered_wh = (contracted_wh * delivered).astype(np.int64)
    contracts = zip(names, contracted_wh.tolist(), metered_wh.tolist(), strict=True)
    rated = rate_round({name: NO_ENERGY.add(due_wh, wh) for name, due_wh, wh in contracts})
    return {name: composite_micro(parts, reputation_permille) for name, parts in rated.items()}


def elect(scores: Mapping[str, int], eligible: BoolArray, seats: int) -> IntArray:
    """Return the indices of the nodes that the ledger elects if all abstain, best score first."""
    candidates = [name for name in scores if eligible[int(name)]]  # A node's name is its index.
    elected = elect_by_score({}, scores, candidates, seats)
    return np.array(sorted(elected, key=scores.__getitem__, reverse=True), dtype=np.int64)
