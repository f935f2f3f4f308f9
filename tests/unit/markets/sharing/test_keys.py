"""Sharing keys on numbers worked out by hand."""

import pytest

from gridpact.core.errors import InvariantError
from gridpact.markets.sharing.keys import (
    by_pair,
    by_priority,
    dynamic,
    static,
    static_then_dynamic,
)

HALF_THIRD_FIFTH = [500_000, 300_000, 200_000]


def test_static_does_not_reallocate_unused_shares() -> None:
    assert static(10_000, [6_000, 3_000, 1_000], HALF_THIRD_FIFTH) == [5_000, 3_000, 1_000]


def test_dynamic_is_proportional_to_consumption() -> None:
    assert dynamic(10_000, [6_000, 3_000, 1_000]) == [6_000, 3_000, 1_000]
    assert dynamic(5_000, [6_000, 3_000, 1_000]) == [3_000, 1_500, 500]


def test_dynamic_gives_single_wh_to_the_first_of_equal_remainders() -> None:
    assert dynamic(10_001, [7_000, 7_000, 7_000]) == [3_334, 3_334, 3_333]


def test_nothing_is_shared_when_one_side_is_missing() -> None:
    assert dynamic(0, [5, 7]) == [0, 0]
    assert dynamic(9, [0, 0]) == [0, 0]
    assert static(9, [0, 5], [0, 0]) == [0, 0]
    assert dynamic(9, []) == []


def test_shares_below_the_whole_leave_the_rest_to_the_grid() -> None:
    assert static(1_000, [1_000, 1_000], [300_000, 200_000]) == [300, 200]


def test_shares_above_100_percent_violate_an_invariant() -> None:
    with pytest.raises(InvariantError):
        static(1_000, [1_000, 1_000], [600_000, 600_000])


def test_unused_fixed_shares_go_to_unmet_consumption() -> None:
    # static leaves 6,000 of the first and all of the second's 2,000
    allocated = static_then_dynamic(10_000, [2_000, 9_000, 3_000], [800_000, 200_000, 0])
    # 6,000 for needs of 7,000 and 3,000
    assert allocated == [2_000, 2_000 + 4_200, 1_800]


def test_groups_are_served_one_after_the_other() -> None:
    assert by_priority(7_000, [6_000, 3_000, 1_000], [2, 1, 2]) == [3_429, 3_000, 571]
    assert by_priority(2_000, [6_000, 3_000, 1_000], [2, 1, 2]) == [0, 2_000, 0]


def test_plants_have_shares_of_their_own() -> None:
    given = by_pair([6_000, 3_000], [4_000, 5_000], [[500_000, 500_000], [1_000_000, 0]])
    # The first meter is offered 6,000 and takes 4,000: two thirds of either offer.
    assert given == [[2_000, 3_000], [2_000, 0]]
