"""The bench of the auction: its figures are complete and its books are seeded."""

import pytest

from gridpact.lab.benches.clearing import bench_clearing, random_book


def test_figures_per_size() -> None:
    figures = bench_clearing(sizes=(10, 1_000), shapes=[(4, 10)])
    assert list(figures) == ["first_call", "10+10", "1000+1000", "4x10"]
    assert list(figures["4x10"]) == ["uniform_ms", "auction_ms", "pay_as_bid_ms"]
    large = figures["1000+1000"]
    assert large["orders"] == 2_000
    assert large["trades"] > 1_000
    assert large["ratio"] == pytest.approx(large["baseline_s"] / large["ours_s"])


def test_the_same_seed_makes_the_same_book() -> None:
    first, again, other = (random_book(50, seed) for seed in (1, 1, 2))
    assert first[0].price_micro_per_kwh.tolist() == again[0].price_micro_per_kwh.tolist()
    assert first[0].price_micro_per_kwh.tolist() != other[0].price_micro_per_kwh.tolist()
