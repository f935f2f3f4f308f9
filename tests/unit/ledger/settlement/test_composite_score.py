"""The composite score of [WANG24], against numbers by hand and its equations in fractions."""

from fractions import Fraction

import pytest
from hypothesis import given
from hypothesis import strategies as st

from gridpact.core.errors import InvariantError
from gridpact.ledger.settlement.composite_score import (
    NO_ENERGY,
    CompositeParts,
    composite_micro,
    rate_round,
)
from gridpact.ledger.settlement.score_parts import POINT_MICRO, SCORE_MAX_MICRO


def rate(**contracts: tuple[int, int]) -> dict[str, CompositeParts]:
    """Rate members with one contract each, given as (E_pre, E_real)."""
    return rate_round({name: NO_ENERGY.add(*energies) for name, energies in contracts.items()})


def points(reputation: int, amount: int) -> CompositeParts:
    return CompositeParts(reputation * POINT_MICRO, amount * POINT_MICRO)


def test_numbers_by_hand() -> None:
    parts = rate(ann=(1000, 1000), bob=(1000, 1250), cyd=(800, 600), dan=(200, 700), eve=(0, 50))
    assert parts == {
        "ann": points(100, 100),
        "bob": points(75, 100),  # 1 - 250/1000
        "cyd": points(75, 50),  # (600 - 200) / (1000 - 200)
        "dan": points(0, 0),  # 1 - 500/200 is negative
    }
    assert composite_micro(parts["cyd"]) == 62_500_000
    assert composite_micro(parts["cyd"], 800) == 70_000_000


def test_equal_amounts_count_fully_unless_nothing_was_delivered() -> None:
    assert rate(ann=(500, 500), bob=(500, 500))["ann"] == points(100, 100)
    assert rate(ann=(500, 0), bob=(500, 0))["ann"] == points(0, 0)


def test_an_excess_does_not_offset_a_shortfall() -> None:
    energy = NO_ENERGY.add(1000, 800).add(1000, 1200)
    assert rate_round({"ann": energy})["ann"].reputation_micro == 80 * POINT_MICRO


@pytest.mark.parametrize("alpha_permille", [-1, 1001])
def test_weights_outside_zero_and_one_are_rejected(alpha_permille: int) -> None:
    with pytest.raises(InvariantError, match="alpha"):
        composite_micro(points(1, 1), alpha_permille)


CONTRACT = st.tuples(st.integers(1, 10**9), st.integers(0, 10**9))


@given(st.dictionaries(st.sampled_from("abcdef"), CONTRACT, min_size=1), st.integers(0, 1000))
def test_integers_follow_the_equations(
    contracts: dict[str, tuple[int, int]], alpha_permille: int
) -> None:
    alpha = Fraction(alpha_permille, 1000)
    beta = 1 - alpha  # (6)
    energy = {name: min(pair) for name, pair in contracts.items()}
    low, high = min(energy.values()), max(energy.values())
    parts = rate(**contracts)
    for name, (pre, real) in contracts.items():
        reputation = max(Fraction(0), 1 - Fraction(abs(pre - real), pre))  # (2)
        amount = Fraction(energy[name] - low, high - low) if high > low else min(1, high)  # (3)
        exact = SCORE_MAX_MICRO * (alpha * reputation + beta * amount)  # (1)
        assert parts[name].reputation_micro == int(SCORE_MAX_MICRO * reputation)
        assert parts[name].amount_micro == int(SCORE_MAX_MICRO * amount)
        assert 0 <= exact - composite_micro(parts[name], alpha_permille) < 2  # two floor divisions
