"""Voting weights that follow how validators keep their contracts.

Members can be validators; a validator that does not trade has no score and the least weight.
"""

from __future__ import annotations

from collections.abc import Mapping

from gridpact.consensus.configuration import Faults, levels_for, voting_weights
from gridpact.core.units import floor_divide
from gridpact.ledger.kernel import Draft
from gridpact.ledger.rules.interfaces import Rules
from gridpact.ledger.rules.keys import score_key
from gridpact.ledger.settlement.score_parts import POINT_MICRO, ScoreParts, member_score_micro


def weigh_by_score(rules: Rules, draft: Draft, held: Mapping[str, int]) -> dict[str, int]:
    """Give the weights of the next settlement round by the scores at the end of this one."""
    return weights_by_score({party: score_of(rules, draft, party) for party in held})


def score_of(rules: Rules, draft: Draft, party: str) -> int:
    """Return a score in millionths of a point; who trades in several markets has their mean."""
    found = [
        member_score_micro(parts, market.scores.participation_permille)
        for market in rules.genesis.markets
        if market.scores is not None
        and (parts := draft.get(score_key(party, market.market), ScoreParts)) is not None
    ]
    return floor_divide(sum(found), len(found)) if found else 0


def weights_by_score(scores: Mapping[str, int]) -> dict[str, int]:
    """Return voting weights for scores in millionths of a point.

    They differ as far as they may while half of the others crash, and while a third of them lie:
    the engine may tolerate either. So where more than half of the weight decides, half of an even
    number of validators can have it.

    Source: [XIONG23], 4.1. Ours: how far weights may differ.
    """
    others = len(scores) - 1
    # One of two may not fail either way; counting it keeps it from deciding alone.
    crashes, lies = (max(1, others // 2), Faults.CRASH), (others // 3, Faults.BYZANTINE)
    faulty, faults = min(crashes, lies, key=lambda each: levels_for(len(scores), *each))
    return voting_weights(scores, score_unit=POINT_MICRO, faulty=faulty, faults=faults)
