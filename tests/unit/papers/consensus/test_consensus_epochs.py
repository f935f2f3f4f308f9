"""Voting weights from scores: they are bounded, and unsafe weights never replace the old ones."""

from collections.abc import Mapping
from itertools import pairwise

import pytest

from gridpact.consensus.configuration import Faults, tolerates
from gridpact.ledger.settlement.score_parts import POINT_MICRO, SCORE_MAX_MICRO, ScoreParts
from gridpact.papers.xiong23.consensus.market import NAMES
from gridpact.papers.xiong23.consensus.rounds import (
    EQUAL,
    WIDE_US,
    ByEpoch,
    draw_rtts_us,
    epoch_weights,
    weighted_rounds,
)
from gridpact.papers.xiong23.consensus.savings import season_of

UNEVEN = {name: SCORE_MAX_MICRO if place < 9 else 0 for place, name in enumerate(NAMES)}


@pytest.mark.parametrize(("faulty", "heaviest"), [(9, 40), (13, 26), (14, 22)])
def test_more_crashes_to_survive_leave_less_room_for_weights(faulty: int, heaviest: int) -> None:
    weights = epoch_weights(EQUAL, UNEVEN, faulty, Faults.CRASH)
    assert (max(weights.values()), min(weights.values())) == (heaviest, 20)
    assert tolerates(weights, faulty, Faults.CRASH)


def test_weights_that_would_not_tolerate_the_faults_leave_the_old_ones() -> None:
    """No weights tolerate 15 crashes among 30 members, so the old weights always remain."""
    assert epoch_weights(EQUAL, UNEVEN, 15, Faults.CRASH) == EQUAL


def test_four_members_with_one_byzantine_fault_differ_little() -> None:
    scores = dict(zip("abcd", (SCORE_MAX_MICRO, 50 * POINT_MICRO, 0, 0), strict=True))
    weights = epoch_weights(dict.fromkeys("abcd", 1), scores, 1, Faults.BYZANTINE)
    assert weights == {"a": 29, "b": 24, "c": 20, "d": 20}


def test_weights_stay_the_same_within_an_epoch() -> None:
    season, rtts_us = season_of(0), draw_rtts_us(0, WIDE_US)["p01"]
    by_epoch, history = ByEpoch(9), []

    def weigh(board: Mapping[str, ScoreParts], earned: dict[str, int], k: int) -> dict[str, int]:
        history.append(dict(by_epoch(board, earned, k)))
        return history[-1]

    weighted_rounds(season, rtts_us, "p01", weigh)
    changed = [k for k, (before, after) in enumerate(pairwise(history), 1) if before != after]
    assert history[0] == EQUAL
    assert changed == [30, 60, 90, 120, 150, 180]
