"""Certificates on the order book: good names, locking, delivery and expiry.

The rooftop plant generates 900 Wh in the first slot. Prices are micro-currency per kWh.
"""

import msgspec
import pytest
from tests.support.certificate_harness import GOOD, GRANULAR, ZONE, CertificateBench, next_slot
from tests.support.ledger_harness import DAY, LENGTH_S, SLOT

from gridpact.core.errors import InvariantError
from gridpact.core.model import Side, Verdict
from gridpact.core.model.certificate_schemes import SCHEMES
from gridpact.core.model.certificates import Scheme
from gridpact.ledger.certificates import corrections
from gridpact.ledger.certificates.keys import REGISTER
from gridpact.ledger.goods.books import orders_key, trades_key
from gridpact.ledger.goods.types import GoodsOrders, GoodsTrades

BID, OFFER = Side.BID, Side.OFFER
MONTH = f"{ZONE}/pv-rooftop/{DAY[:7]}"
SHORT = msgspec.structs.replace(GRANULAR, valid_days=1, transfers_max=1)


def issued_bench(scheme: Scheme = GRANULAR) -> CertificateBench:
    bench = CertificateBench(scheme)
    bench.trade_day(sun=[900, 400], ann=[-300, -200])
    bench.end_day(slots=2)
    bench.accept(bench.issue(1_300))
    bench.barrier()
    return bench


def orders(bench: CertificateBench, member: str, good: str = GOOD) -> list[int]:
    """Return the unfilled quantities of a member's orders."""
    key = orders_key(member, REGISTER, good)
    if bench.entry(key) is None:
        return []
    return [order.quantity for order in bench.value(key, GoodsOrders).orders]


def test_buyer_receives_usable_certificates_at_the_uniform_price() -> None:
    """Ann bids 30 for a kWh, Sun asks 20: for 300 Wh she pays 300 x 20 nano."""
    bench = issued_bench()
    before = bench.account("sun")[0]
    bench.accept(bench.book("sun", OFFER, 20, 900), bench.book("ann", BID, 30, 300))
    bench.accept(bench.match())
    bench.barrier()
    assert (bench.held("sun"), bench.held("ann")) == ([600, 400], [300, 0])
    assert bench.account("sun")[0] - before == 300 * 20
    assert bench.value(trades_key(REGISTER, GOOD), GoodsTrades) == GoodsTrades(1, 20, 300)
    assert orders(bench, "sun") == [600]
    bench.accept(bench.retire("ann", [300]))
    assert bench.use("ann").retired_wh == [300, 0]


def test_certificates_on_offer_are_locked() -> None:
    bench = issued_bench()
    bench.accept(bench.book("sun", OFFER, 20, 900))
    nonce = bench.party("sun").nonce
    locked = Verdict.CERTIFICATES_LOCKED
    bench.refuse(bench.transfer("sun", "ann", [1]), locked)
    bench.refuse(bench.retire("sun", [1]), locked)
    bench.refuse(bench.lock("sun", [1]), locked)
    bench.refuse(bench.book("sun", OFFER, 20, 1), locked)
    for number in (nonce, 2**63 - 1):
        bench.refuse(bench.free("sun", number), Verdict.CERTIFICATES_NOT_HELD)
    bench.accept(bench.take_back("sun", nonce))
    bench.accept(bench.transfer("sun", "ann", [900]))


def test_offer_rejections() -> None:
    bench = issued_bench(SHORT)
    bench.refuse(bench.book("sun", OFFER, 20, 901), Verdict.CERTIFICATES_NOT_HELD)
    bench.accept(bench.transfer("sun", "ann", [100]))
    bench.barrier()
    bench.refuse(bench.book("ann", OFFER, 20, 100), Verdict.TRANSFERS_EXHAUSTED)
    bench.accept(bench.book("sun", OFFER, 20, 800))


@pytest.mark.parametrize(
    "good",
    [
        f"hill/pv-rooftop/{SLOT}",
        f"{ZONE}/coal/{SLOT}",
        f"{ZONE}/pv-rooftop/{SLOT + 1}",
        f"{ZONE}/pv-rooftop/0{SLOT}",
        f"{ZONE}/pv-rooftop/{SLOT + 5 * LENGTH_S}",
        f"{ZONE}/pv-rooftop",
        ZONE,
        MONTH,
    ],
)
def test_unknown_goods_are_rejected(good: str) -> None:
    bench = issued_bench()
    bench.refuse(bench.book("ann", BID, 20, 1, good=good), Verdict.UNKNOWN_GOOD)
    bench.refuse(bench.match(good=good), Verdict.UNKNOWN_GOOD)


def test_certificates_without_slot_matching_trade_by_month() -> None:
    """With 1,000 Wh certificates, each of two days yields one; the first carries 300 Wh over."""
    scheme = msgspec.structs.replace(SCHEMES["eu-go"], certificate_wh=1_000)
    bench = issued_bench(scheme)
    bench.trade_day("2023-11-15", first_s=next_slot(2), sun=[700])
    bench.end_day(first_s=next_slot(2))
    bench.accept(bench.issue(700, day="2023-11-15"))
    bench.barrier()
    bench.refuse(bench.book("sun", OFFER, 20, 2), Verdict.UNKNOWN_GOOD)
    bench.accept(bench.book("sun", OFFER, 5_000, 2, good=MONTH))
    before = bench.account("ann")[0]
    bench.accept(bench.book("ann", BID, 5_000, 2, good=MONTH), bench.match(good=MONTH))
    bench.barrier()
    assert sum(bench.held("ann")) == sum(bench.held("ann", "2023-11-15")) == 1
    assert before - bench.account("ann")[0] == 2 * 1_000 * 5_000


def test_withdrawal_reduces_offers() -> None:
    """500 of 900 Wh are offered (300 first) and the reading becomes 350; unlocked ones go first."""
    bench = issued_bench()
    bench.accept(bench.book("sun", OFFER, 20, 300), bench.book("sun", OFFER, 20, 200))
    bench.accept(bench.correct("sun", 0, 350))
    bench.barrier()
    assert (bench.held("sun"), orders(bench, "sun")) == ([350, 400], [300, 50])
    bench.accept(bench.official("roof"))
    bench.barrier()
    assert (bench.held("sun"), orders(bench, "sun")) == ([], [])


def test_mutant_that_keeps_withdrawn_offers_is_detected(monkeypatch: pytest.MonkeyPatch) -> None:
    """Withdrawn certificates that stay on offer cannot be delivered."""
    monkeypatch.setattr(corrections, "cut_to_holding", lambda *_: None)
    bench = issued_bench()
    bench.accept(bench.book("sun", OFFER, 20, 900), bench.book("ann", BID, 20, 900))
    bench.accept(bench.correct("sun", 0, 350))
    bench.barrier()
    bench.accept(bench.match())
    with pytest.raises(InvariantError, match=r"sold 900 .* only 350 are locked"):
        bench.barrier()


def test_expired_certificates_leave_the_book() -> None:
    bench = issued_bench(SHORT)
    bench.accept(bench.book("sun", OFFER, 20, 900), bench.book("ann", BID, 10, 300))
    second = f"{ZONE}/pv-rooftop/{next_slot()}"
    bench.accept(bench.book("ann", BID, 10, 300, good=second))
    later = SLOT + 3 * 96 * LENGTH_S
    bench.trade_day("2023-11-17", first_s=later, sun=[0])
    bench.refuse(bench.book("bob", BID, 20, 1), Verdict.CERTIFICATES_EXPIRED)
    bench.accept(bench.match())
    bench.barrier()
    assert orders(bench, "sun") == orders(bench, "ann") == []
    assert bench.held("sun") == [900, 400]
    assert bench.account("ann")[1] == 300 * 10, "the bid for the other slot holds money"
    bench.accept(bench.expire())
    bench.barrier()
    assert (bench.held("sun"), bench.account("ann")[1]) == ([], 0)
