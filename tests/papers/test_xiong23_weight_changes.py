"""Our reading of [XIONG23], section 2.1: a replica switches weights when it applies their entry.

The paper does not say when each node switches, so these results concern the reading alone.
"""

from itertools import pairwise
from pathlib import Path

from tests.support.raft_script import run_script

from gridpact.consensus.quorum import STEPS_MAX, always_meet
from gridpact.ledger.settlement.score_parts import POINT_MICRO
from gridpact.papers.xiong23.consensus.market import simulate_season
from gridpact.papers.xiong23.consensus.rounds import by_endowment

SCRIPT = Path(__file__).parents[1] / "golden/consensus/weights_at_apply.txt"


def test_a_trade_is_lost_even_after_all_followers_have_replicated_the_change() -> None:
    """Waiting for all followers, as in step 4 of section 4.1.1, would not prevent the loss."""
    script = SCRIPT.read_text("utf-8").replace("> drop a->d\n", "")
    before, after = run_script(script).split("> part a b | c d e")
    assert all(f"{follower}->a  has 2, t1" in before for follower in "bcde")
    assert 'a  decides 3 "TRADE-X"' in after
    assert "TRADE-X" not in after.split("> show")[-1]


def test_the_weights_of_consecutive_days_have_disjoint_majorities() -> None:
    """The study's first twelve days, with scores in whole points and without participation."""
    days = [
        {name: score // POINT_MICRO for name, score in by_endowment(board, {}, 1).items()}
        for board in simulate_season(0, 12).boards
    ]
    # Beyond this bound, `always_meet` answers False without a check.
    assert all(sum(weights.values()) * len(weights) < STEPS_MAX for weights in days)
    assert [always_meet(old, new) for old, new in pairwise(days)] == [False] * 11
