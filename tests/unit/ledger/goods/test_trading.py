"""The order book for goods, tested with allowances: reservations, matching and prices.

Three members hold ten allowances each. Prices are micro-currency per allowance.
"""

import pytest
from tests.support.allowance_harness import SCHEME, AllowanceBench, allocation
from tests.support.ledger_harness import Signed

from gridpact.core.model import Side, Verdict
from gridpact.ledger.allowances.types import Basis
from gridpact.ledger.app.transaction_types import KINDS
from gridpact.ledger.goods.books import trades_key
from gridpact.ledger.goods.registry import Register
from gridpact.ledger.goods.trading import book_kinds
from gridpact.ledger.goods.types import GoodsOrderPayload, GoodsTrades, MatchGoods, PlaceGoodsOrder
from gridpact.ledger.kernel import Draft
from gridpact.ledger.rules.interfaces import Rules
from gridpact.ledger.rules.transactions import Kind

MONEY = 10**9


@pytest.fixture
def bench() -> AllowanceBench:
    bench = AllowanceBench("ann", "bob", "dan")
    bench.accept(bench.opening(allocation(Basis.EQUAL, 30)))
    bench.barrier()
    return bench


def read_holdings(bench: AllowanceBench) -> dict[str, int]:
    return {name: bench.holding(name).flows.held for name in ("ann", "bob", "dan")}


def test_one_price_between_the_marginal_orders(bench: AllowanceBench) -> None:
    """Ann buys 4 at 30; Bob sells 3 asking 10, Dan 1 of 5 asking 20, which sets the price."""
    bench.accept(
        bench.good("ann", Side.BID, 30, 4),
        bench.good("bob", Side.OFFER, 10, 3),
        bench.good("dan", Side.OFFER, 20, 5),
    )
    assert bench.account("ann") == (MONEY - 120_000, 120_000)
    bench.accept(bench.matching())
    assert read_holdings(bench) == {"ann": 10, "bob": 10, "dan": 10}, (
        "nothing moves before the barrier"
    )
    bench.barrier()
    assert read_holdings(bench) == {"ann": 14, "bob": 7, "dan": 9}
    assert bench.account("ann") == (MONEY - 80_000, 0)
    assert bench.account("bob") == (MONEY + 60_000, 0)
    assert bench.account("dan") == (MONEY + 20_000, 0)
    assert bench.holding("dan").locked == 4, "the rest of the offer stays in the book"
    assert bench.value(trades_key("allowances", SCHEME), GoodsTrades) == GoodsTrades(1, 20, 4)


def test_the_earlier_of_equal_orders_is_served(bench: AllowanceBench) -> None:
    bench.accept(
        bench.good("bob", Side.OFFER, 10, 5, submitted_ms=2),
        bench.good("dan", Side.OFFER, 10, 5, submitted_ms=1),
        bench.good("ann", Side.BID, 10, 6),
        bench.matching(),
    )
    bench.barrier()
    assert read_holdings(bench) == {"ann": 16, "bob": 9, "dan": 5}


def test_cancellation_releases_the_reservation(bench: AllowanceBench) -> None:
    bench.accept(bench.good("ann", Side.BID, 30, 4), bench.good("bob", Side.OFFER, 40, 10))
    bench.refuse(bench.cancellation("bob", 1), Verdict.HOLDING_SHORT)
    bench.accept(
        bench.withdrawal_of("ann", bench.party("ann").nonce),
        bench.withdrawal_of("bob", bench.party("bob").nonce - 1),
    )
    assert bench.account("ann") == (MONEY, 0)
    bench.accept(bench.cancellation("bob", 10))


def test_orders_that_do_not_cross_do_not_trade(bench: AllowanceBench) -> None:
    bench.accept(bench.good("ann", Side.BID, 9, 4), bench.good("bob", Side.OFFER, 10, 3))
    bench.accept(bench.matching())
    bench.barrier()
    assert read_holdings(bench) == {"ann": 10, "bob": 10, "dan": 10}
    assert bench.entry(trades_key("allowances", SCHEME)) is None


def test_book_that_would_overflow_is_unchanged(
    bench: AllowanceBench, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr("gridpact.ledger.orderbook.orders.ENERGY_TOTAL_MAX", 4)
    bench.accept(bench.good("ann", Side.BID, 9, 5), bench.good("bob", Side.OFFER, 1, 3))
    assert bench.by_claim(bench.matching()) == Verdict.OVERFLOW
    assert read_holdings(bench) == {"ann": 10, "bob": 10, "dan": 10}
    monkeypatch.undo()
    assert bench.by_claim(bench.matching()) == Verdict.ACCEPTED
    assert read_holdings(bench) == {"ann": 13, "bob": 7, "dan": 10}


def test_self_trading_is_rejected(bench: AllowanceBench) -> None:
    bench.accept(bench.good("ann", Side.BID, 9, 1))
    bench.refuse(bench.good("ann", Side.OFFER, 1, 1), Verdict.OTHER_SIDE)


def test_part_of_a_budget_is_auctioned() -> None:
    """It is allocated to a participant without a meter, which emits nothing and sells it all."""
    bench = AllowanceBench("ann", "bob")
    bench.accept(bench.register("treasury"))
    bench.barrier()
    bench.accept(bench.part("ann", 1), bench.part("treasury", 10))
    bench.accept(bench.opening(allocation(Basis.STATED, 11)))
    bench.barrier()
    bench.accept(
        bench.good("treasury", Side.OFFER, 20, 10),
        bench.good("ann", Side.BID, 70, 6),
        bench.good("bob", Side.BID, 50, 9),
        bench.matching(),
    )
    bench.barrier()
    assert (bench.holding("ann").flows.held, bench.holding("bob").flows.held) == (7, 4)
    assert bench.account("treasury") == (10 * 50_000, 0)


def test_any_registry_can_trade_on_the_book(
    bench: AllowanceBench, monkeypatch: pytest.MonkeyPatch
) -> None:
    """A dictionary-backed registry of sand shows that the four callbacks are sufficient."""
    free, locked = {"bob": 7}, {"bob": 0}

    def unit_nano(_: Rules, __: Draft, good: str) -> int | Verdict:
        return 7 if good == "fine" else Verdict.UNKNOWN_GOOD

    def lock(_: Rules, __: Draft, owner: str, good: str, quantity: int) -> Verdict:
        if free.get(owner, 0) < quantity:
            return Verdict.HOLDING_SHORT
        free[owner] -= quantity
        locked[owner] += quantity
        return Verdict.ACCEPTED

    def unlock(_: Rules, __: Draft, owner: str, good: str, quantity: int) -> None:
        free[owner] += quantity
        locked[owner] -= quantity

    def deliver(
        _: Rules, __: Draft, seller: str, buyer: str, good: str, quantity: int, paid_nano: int
    ) -> None:
        locked[seller] -= quantity
        free[buyer] = free.get(buyer, 0) + quantity

    sand = Register(name="sand", unit_nano=unit_nano, lock=lock, unlock=unlock, deliver=deliver)
    for kind, rule in book_kinds({"sand": sand}).items():
        monkeypatch.setitem(KINDS, kind, rule)

    def order(member: str, side: Side, quantity: int) -> Signed:
        payload = GoodsOrderPayload(side, 50, quantity, 0)
        return bench.write(member, Kind.GOODS_ORDER, PlaceGoodsOrder("sand", "fine"), payload)

    bench.refuse(order("bob", Side.OFFER, 8), Verdict.HOLDING_SHORT)
    bench.accept(order("bob", Side.OFFER, 6), order("ann", Side.BID, 4))
    bench.accept(bench.write("operator", Kind.GOODS_MATCHING, MatchGoods("sand", "fine", 0)))
    bench.barrier()
    assert (free, locked) == ({"bob": 1, "ann": 4}, {"bob": 2})
    assert bench.account("bob") == (MONEY + 4 * 50 * 7, 0)
