"""A pair's volume is capped for scores, but always paid in full."""

import msgspec
import pytest
from tests.support.bilateral_harness import DealBench, barrier, deal, terms_of
from tests.support.ledger_harness import DAY, LENGTH_S, MARKET, SLOT

from gridpact.core.model import LineKind, Phase
from gridpact.ledger.settlement.scores import Delivery
from gridpact.markets.bilateral.pairs import Partner, Partners, cap_for_scores
from gridpact.markets.bilateral.rules import DEFAULT_RULES, BilateralRules

CAPPED = msgspec.structs.replace(DEFAULT_RULES, scored_pair_wh=20_000)


def credit_after(rules: BilateralRules, *, kept_wh: int = 80_000) -> dict[str, int]:
    """Let Ann sell Bob 80 kWh over two slots and Cem sell Dan 20, with Ann's delivery as given."""
    bench = DealBench("ann", "bob", "cem", "dan", rules=rules, slots=2)
    bench.accept(deal(bench, "ann", terms_of("ann", "bob", 40_000)))
    bench.accept(deal(bench, "bob", terms_of("ann", "bob", 40_000), first_s=SLOT + LENGTH_S))
    bench.accept(deal(bench, "cem", terms_of("cem", "dan", 20_000)))
    bench.walk(Phase.CLEARED, slots=2)
    bench.settle({"ann": 40_000, "bob": -40_000, "cem": 20_000, "dan": -20_000})
    bench.settle({"ann": kept_wh - 40_000, "bob": -40_000}, first_s=SLOT + LENGTH_S)
    assert bench.sum_nano("ann", LineKind.SALE) == kept_wh * 550_000
    assert bench.entry(f"pairs/ann/{MARKET}/{DAY}") is None
    result = {name: bench.score(name) for name in bench.members}
    return {name: score.credit_micro for name, score in result.items() if score is not None}


def test_pairs_count_alike_beyond_the_limit_and_are_paid_in_full() -> None:
    assert credit_after(CAPPED) == dict.fromkeys(("ann", "bob", "cem", "dan"), 50_000_000)
    assert credit_after(DEFAULT_RULES) == {
        "ann": 80_000_000,
        "bob": 80_000_000,
        "cem": 20_000_000,
        "dan": 20_000_000,
    }


def test_a_shortfall_of_one_wh_above_the_cap_is_still_a_default() -> None:
    credit = credit_after(CAPPED, kept_wh=79_999)
    assert "ann" not in credit or credit["ann"] == 0
    assert credit["cem"] == 50_000_000


@pytest.mark.parametrize(
    ("pair_wh", "counted"), [(10, (10, 9, 10)), (20, (5, 4, 5)), (10**6, (1, 0, 1))]
)
def test_all_of_a_day_counts_in_proportion(pair_wh: int, counted: tuple[int, int, int]) -> None:
    result = cap_for_scores(Delivery("ann", "bob", 10, 9, 10, failed=True), pair_wh, 10)
    assert result == Delivery("ann", "bob", *counted, failed=True)


def test_both_directions_count_together_and_terminated_contracts_do_not() -> None:
    bench = DealBench("ann", "bob", "cem")
    first = terms_of("ann", "bob", 3_000)
    bench.accept(deal(bench, "ann", first), deal(bench, "bob", terms_of("bob", "ann", 500)))
    bench.accept(deal(bench, "ann", terms_of("ann", "cem", 7)))
    barrier(bench)

    def partners(owner: str) -> list[Partner]:
        return bench.value(f"pairs/{owner}/{MARKET}/{DAY}", Partners).partners

    assert partners("ann") == [Partner("bob", 3_500), Partner("cem", 7)]
    assert partners("bob") == [Partner("ann", 3_500)]
    bench.accept(deal(bench, "bob", first, end=True))
    barrier(bench)
    assert partners("bob") == [Partner("ann", 500)]
    bench.accept(deal(bench, "cem", terms_of("ann", "cem", 7), end=True))
    barrier(bench)
    assert bench.entry(f"pairs/cem/{MARKET}/{DAY}") is None
