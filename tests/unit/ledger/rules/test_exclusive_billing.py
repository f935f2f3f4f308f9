"""From rules 6, two markets on one ledger cannot bill the same energy."""

import pytest
from msgspec.structs import replace
from tests.support import community_cases
from tests.support.community_cases import Community
from tests.support.ledger_harness import LENGTH_S, MARKET, OTHER_MARKET, SLOT, TARIFF, Bench
from tests.support.lifecycle_cases import apply

from gridpact.core.model import Verdict
from gridpact.ledger.days.types import midnight_s


@pytest.mark.parametrize(
    ("rules", "offset_s", "verdict"),
    [
        (6, 0, Verdict.SLOTS_OVERLAP),
        (6, LENGTH_S - 1, Verdict.SLOTS_OVERLAP),
        (6, 1 - 2 * LENGTH_S, Verdict.SLOTS_OVERLAP),
        (6, LENGTH_S, Verdict.ACCEPTED),
        (6, -2 * LENGTH_S, Verdict.ACCEPTED),
        (5, 0, Verdict.ACCEPTED),
    ],
)
def test_second_market_gets_no_slot_at_the_same_time(rules, offset_s, verdict):
    bench = Bench(rules=rules)
    bench.open()
    start_s = SLOT + offset_s
    assert apply(bench, bench.tariff(first_s=start_s, market=OTHER_MARKET)) == verdict
    assert (bench.entry(f"tariff/{OTHER_MARKET}/{start_s}") is None) == bool(verdict)


def price_the_day(chain, market):
    prices = replace(TARIFF, billing_day=community_cases.DAY)
    return apply(chain, chain.tariff(prices, first_s=midnight_s(prices.billing_day), market=market))


@pytest.mark.parametrize("market", [MARKET, OTHER_MARKET])
def test_day_with_slots_is_not_settled_as_a_whole(market):
    chain = Community()
    chain.report()
    assert price_the_day(chain, market) == Verdict.ACCEPTED
    assert chain.settle() == Verdict.SLOTS_OVERLAP
    assert chain.account("ann") == (0, 0)


def test_settled_day_gets_no_slots_in_another_market():
    chain = Community()
    chain.report()
    assert chain.settle() == Verdict.ACCEPTED
    assert price_the_day(chain, OTHER_MARKET) == Verdict.SLOTS_OVERLAP
