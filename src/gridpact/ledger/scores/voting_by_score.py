"""Voting weights derived from validators' trading scores.

Members can be validators. A validator that does not trade has no score and gets the minimum weight.
"""

from collections.abc import Mapping

from gridpact.consensus.configuration import Faults, levels_for, voting_weights
from gridpact.core.units import floor_divide
from gridpact.ledger.kernel import Draft
from gridpact.ledger.rules.interfaces import Rules
from gridpact.ledger.rules.keys import score_key
from gridpact.ledger.settlement.score_parts import POINT_MICRO, ScoreParts, member_score_micro


def weigh_by_score(rules: Rules, draft: Draft, current: Mapping[str, int]) -> dict[str, int]:
    """Return the next settlement round's voting weights, from the scores after this one."""
    return weights_by_score({party: score_of(rules, draft, party) for party in current})


def score_of(rules: Rules, draft: Draft, party: str) -> int:
    """Return a party's score in millionths of a point: the mean over its markets, rounded down."""
    scores = [
        member_score_micro(parts, market.scores.participation_permille)
        for market in rules.genesis.markets
        if market.scores is not None
        and (parts := draft.get(score_key(party, market.market), ScoreParts)) is not None
    ]
    return floor_divide(sum(scores), len(scores)) if scores else 0


def weights_by_score(scores: Mapping[str, int]) -> dict[str, int]:
    """Return voting weights for scores in millionths of a point.

    Weights spread as far as possible while tolerating both crashes of half of the other validators
    and Byzantine faults in a third of them, since the engine may assume either model. With a
    simple-majority quorum, half of an even number of validators can therefore hold a majority.

    Source: [XIONG23], 4.1. Ours: the bound on the spread.
    """
    others = len(scores) - 1
    # Two validators tolerate no fault. Assuming one crash anyway keeps either of them from having a
    # quorum alone.
    crashes, byzantine = (max(1, others // 2), Faults.CRASH), (others // 3, Faults.BYZANTINE)
    faulty, faults = min(crashes, byzantine, key=lambda model: levels_for(len(scores), *model))
    return voting_weights(scores, score_unit=POINT_MICRO, faulty=faulty, faults=faults)
