"""Branch and bound against exhaustive search, on small random days."""

from itertools import product

import pytest
from tests.support.block_harness import BAND, random_day

from gridpact.core.model import Side
from gridpact.markets.blocks.clearing import (
    Block,
    Day,
    DayClearing,
    clear_day,
    find_paradoxically_rejected,
)
from gridpact.markets.blocks.ladder import Ladder
from gridpact.markets.blocks.solver.branch_and_bound import choose_blocks
from gridpact.markets.blocks.terms import AcceptedBlock


def best_nano(day: Day) -> int:
    """Try every choice."""
    ways = [[None, *range(block.later_slots + 1)] for block in day.blocks]
    gains = []
    for way in product(*ways):
        accepted = [
            AcceptedBlock(place, later) for place, later in enumerate(way) if later is not None
        ]
        cleared = clear_day(day, accepted)
        if isinstance(cleared, DayClearing):
            gains.append(cleared.gain_nano)
    return max(gains)


@pytest.mark.parametrize("seed", range(40))
def test_no_selection_has_higher_welfare(seed: int) -> None:
    day = random_day(seed)
    choice = choose_blocks(day)
    assert clear_day(day, choice.accepted) == choice.cleared
    assert (choice.cleared.gain_nano, choice.gap_nano) == (best_nano(day), 0)


def test_paradoxically_rejected_blocks_are_servable() -> None:
    """500 Wh are offered at 0.10. With the block a bid of 0.25 would give way and set the price."""
    offer, bid = (Side.OFFER, 100_000, 500), (Side.BID, 250_000, 200)
    some, none = Ladder([offer, bid], BAND), Ladder([bid], BAND)
    wanted = Block(Side.BID, 240_000, 0, [400])
    for ladder, missed in ((some, [0]), (none, [])):
        day = Day([ladder], [wanted])
        choice = choose_blocks(day)
        assert choice.accepted == []
        assert find_paradoxically_rejected(day, choice) == missed
