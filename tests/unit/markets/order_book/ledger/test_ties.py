"""Real members with equal quotes get the better price about equally often."""

from collections import Counter

import pytest
from tests.support.ledger_harness import LENGTH_S, MARKET
from tests.support.real_market import RealBench, slot_start
from tests.support.request_harness import request, supply

from gridpact.core.model import Phase, Side
from gridpact.ledger.orderbook.rules import book_market
from gridpact.markets.requests.rules import DEFAULT_RULES, request_market

STARTS = [slot_start(index) for index in range(48)]
EQUALS = ("ann", "bob", "cid")
CHEAP_SELLER = dict.fromkeys(EQUALS, 250_000), {"best": 100_000, "xia": 150_000, "zoe": 150_000}
EAGER_BUYER = {"best": 250_000, "xia": 200_000, "zoe": 200_000}, dict.fromkeys(EQUALS, 100_000)
CASES = [
    ("auction", CHEAP_SELLER),
    ("auction", EAGER_BUYER),
    ("pay-as-bid", EAGER_BUYER),
    ("requests", CHEAP_SELLER),
]


def clear_requests(bids, offers, rules):
    market = request_market(MARKET, LENGTH_S, DEFAULT_RULES)
    bench = RealBench(*bids, *offers, market=market, slots=len(STARTS), rules=rules)
    for send, prices, phase in (request, bids, Phase.CLOSED), (supply, offers, Phase.CLEARED):
        for name, price in prices.items():
            bench.accept(*(send(bench, name, 100, price, slot_s=at_s) for at_s in STARTS))
        bench.advance(phase)
    return bench


def clear_orders(mechanism, bids, offers, rules):
    market = book_market(MARKET, LENGTH_S, mechanism=mechanism)
    bench = RealBench(*bids, *offers, market=market, slots=len(STARTS), rules=rules)
    for side, prices in (Side.BID, bids), (Side.OFFER, offers):
        for name, price in prices.items():
            bench.accept(*(bench.order(name, side, price, 100, slot_s=at_s) for at_s in STARTS))
    bench.advance(Phase.CLOSED, Phase.CLEARED)
    return bench


def count_partners_of_best(mechanism, book, rules=None):
    if mechanism == "requests":
        bench = clear_requests(*book, rules)
    else:
        bench = clear_orders(mechanism, *book, rules)
    return Counter(item.counterparty for at_s in STARTS for item in bench.contracts("best", at_s))


@pytest.mark.parametrize(("mechanism", "book"), CASES)
def test_the_best_price_goes_to_each_of_the_equal_quotes(mechanism, book):
    partners = count_partners_of_best(mechanism, book)
    assert partners.total() == len(STARTS)
    assert min(partners[name] for name in EQUALS) >= len(STARTS) // 6


@pytest.mark.parametrize(("mechanism", "book"), CASES)
def test_rules_8_keep_the_order_of_the_ids(mechanism, book):
    assert count_partners_of_best(mechanism, book, rules=8) == {"ann": len(STARTS)}


def test_no_lots_are_drawn_if_every_pair_has_the_same_price():
    bids, offers = CHEAP_SELLER
    book = bids, dict.fromkeys(offers, 100_000)
    assert count_partners_of_best("auction", book) == {"ann": len(STARTS)}
