"""Standing orders, rounds of matchings and the limit on turnover, tested with allowances."""

import pytest
from tests.support.allowance_harness import SCHEME, AllowanceBench, allocation
from tests.support.ledger_harness import OPERATOR, UNIT

from gridpact.core.model import Side, Verdict
from gridpact.core.units import SECONDS_PER_DAY
from gridpact.ledger.accounts.key_suspension import SuspendKey
from gridpact.ledger.allowances.types import Basis
from gridpact.ledger.goods import matching
from gridpact.ledger.goods.books import books_key, turnover_key
from gridpact.ledger.goods.turnover import compute_headroom_nano
from gridpact.ledger.goods.types import (
    Books,
    MatchBooks,
    SetStandingOrders,
    StandingOrder,
    StandingOrders,
    Turnover,
)
from gridpact.ledger.rules.transactions import Kind

MEMBERS = ("ann", "bob", "dan", "eve")


@pytest.fixture
def bench(monkeypatch):
    """Four members hold ten allowances each, and their turnover is limited as in a consortium."""
    monkeypatch.setattr(matching, "separates_duties", lambda *_: True)
    bench = AllowanceBench(*MEMBERS)
    bench.accept(bench.opening(allocation(Basis.EQUAL, 40)))
    bench.barrier()
    return bench


def order(bench, member, side, price_micro, quantity, good=SCHEME):
    payload = StandingOrders([StandingOrder(good, side, price_micro, quantity)])
    return bench.write(member, Kind.STANDING_ORDERS, SetStandingOrders("allowances"), payload)


def match(bench):
    bench.accept(bench.write(OPERATOR, Kind.MATCH_BOOKS, MatchBooks("allowances", 0)))
    bench.barrier()
    return [bench.holding(name).flows.held for name in MEMBERS]


def read_books(bench):
    return bench.value(books_key("allowances"), Books)


def test_a_standing_order_replaces_the_earlier_one(bench):
    for side, quantity in ((Side.OFFER, 10), (Side.OFFER, 7), (Side.BID, 2), (Side.BID, 0)):
        bench.accept(order(bench, "ann", side, 5, quantity))
        assert bench.holding("ann").locked == (quantity if side == Side.OFFER else 0)
        assert bench.account("ann")[1] == (5_000 * quantity if side == Side.BID else 0)


def test_a_rejected_replacement_keeps_the_earlier_order(bench):
    bench.accept(order(bench, "ann", Side.OFFER, 5, 4))
    assert bench.told(order(bench, "ann", Side.OFFER, 5, 11)) == [Verdict.HOLDING_SHORT]
    assert bench.holding("ann").locked == 4


def test_equal_orders_are_filled_pro_rata_and_the_lowest_ask_is_published(bench):
    bench.accept(
        order(bench, "ann", Side.OFFER, 10, 6),
        order(bench, "bob", Side.OFFER, 10, 6),
        order(bench, "dan", Side.OFFER, 50, 1),
        order(bench, "eve", Side.BID, 20, 4),
    )
    assert read_books(bench).changed == [SCHEME]
    assert match(bench) == [8, 8, 10, 14]
    books = read_books(bench)
    assert (books.changed, books.waiting, books.asks) == ([], [], [(SCHEME, 10)])


@pytest.mark.parametrize(("reductions", "held"), [(8, [7, 13, 4, 16]), (0, [10, 10, 4, 16])])
def test_members_over_their_limit_hold_up_nobody(bench, monkeypatch, reductions, held):
    """Ann and Bob can afford three more allowances at 10, although their prices are the best."""
    monkeypatch.setattr(matching, "REDUCTIONS_MAX", reductions)
    left_nano = {"ann": 30_000, "bob": 30_000, "dan": UNIT, "eve": UNIT}
    monkeypatch.setattr(matching, "compute_headroom_nano", lambda _, name, __: left_nano[name])
    bench.accept(
        order(bench, "ann", Side.OFFER, 1, 10),
        order(bench, "bob", Side.BID, 99, 10),
        order(bench, "dan", Side.OFFER, 10, 10),
        order(bench, "eve", Side.BID, 10, 6),
    )
    assert match(bench) == held
    assert read_books(bench).waiting == [SCHEME]


def test_suspending_a_key_withdraws_its_orders(bench):
    bench.accept(order(bench, "ann", Side.OFFER, 5, 4), order(bench, "bob", Side.BID, 1, 4))
    for member in ("ann", "bob"):
        bench.accept(bench.write(OPERATOR, Kind.SUSPEND_KEY, SuspendKey(member, 1)))
    assert (bench.holding("ann").locked, bench.account("bob")[1]) == (0, 0)


def test_turnover_counts_for_thirty_days(bench):
    bench.accept(order(bench, "ann", Side.OFFER, 10, 2), order(bench, "bob", Side.BID, 10, 2))
    match(bench)
    ((day, amount_nano),) = bench.value(turnover_key("ann"), Turnover).days
    draft = bench.application.state.draft(0)
    left = [compute_headroom_nano(draft, "bob", (day + n) * SECONDS_PER_DAY) for n in (30, 31)]
    assert (amount_nano, left) == (20_000, [250 * UNIT - 20_000, 250 * UNIT])
