"""Published offers are public until their gate closes, and independent of contracts."""

from tests.support.bilateral_harness import DealBench, barrier, contract_offer, deal, terms_of
from tests.support.ledger_harness import LENGTH_S, MARKET, OPERATOR, SLOT, Signed

from gridpact.core.model import Phase, Side, Verdict
from gridpact.ledger.rules.transactions import CancelOrder, CloseAccount, Kind
from gridpact.markets.bilateral.offers import (
    OFFERS_MAX,
    OfferRow,
    OpenOffer,
    OpenOffers,
    open_offers,
)

KEY = f"contract-offers/sol/{MARKET}/{SLOT}"


def list_offers(bench: DealBench) -> list[OfferRow]:
    return open_offers((key, entry.value) for key, entry in bench.application.state.entries.items())


def take_back(bench: DealBench, sender: str, nonce: int, slot_s: int = SLOT) -> Signed:
    return bench.write(sender, Kind.CANCEL, CancelOrder(MARKET, slot_s, nonce))


def test_an_offer_is_public_at_once_and_holds_no_money() -> None:
    bench = DealBench(slots=2)
    bench.accept(contract_offer(bench, "sol", 3_000, slots=2))
    bench.accept(contract_offer(bench, "bea", 2_000, side=Side.BID, price=500_000))
    assert list_offers(bench) == [
        OfferRow(MARKET, SLOT, 1, "bea", "buy", 2_000, 500_000, 1),
        OfferRow(MARKET, SLOT, 2, "sol", "sell", 3_000, 550_000, 1),
    ]
    assert bench.entry(KEY).salt == b""
    assert bench.account("sol")[1] == bench.account("bea")[1] == 0


def test_offers_end_with_the_gate_of_their_first_slot() -> None:
    bench = DealBench(slots=2)
    later_s = SLOT + LENGTH_S
    bench.accept(
        contract_offer(bench, "sol", slots=2), contract_offer(bench, "sol", first_s=later_s)
    )
    bench.walk(Phase.CLOSED)
    assert [row.first_start_s for row in list_offers(bench)] == [later_s]
    bench.refuse(contract_offer(bench, "sol"), Verdict.GATE_CLOSED)
    bench.walk(Phase.CLOSED, first_s=later_s)
    assert list_offers(bench) == []


def test_only_the_owner_can_withdraw_an_offer() -> None:
    bench = DealBench()
    bench.accept(contract_offer(bench, "sol", 1), contract_offer(bench, "sol", 2))
    bench.refuse(take_back(bench, "bea", 1), Verdict.UNKNOWN_ORDER)
    bench.accept(take_back(bench, "sol", 1))
    assert bench.value(KEY, OpenOffers).offers == [OpenOffer(2, 1, Side.OFFER, 550_000, 2)]
    bench.refuse(take_back(bench, "sol", 1), Verdict.UNKNOWN_ORDER)
    bench.accept(take_back(bench, "sol", 2))
    assert bench.entry(KEY) is None


def test_a_contract_leaves_no_trace_in_public_offers() -> None:
    """Nobody learns from an offer that its member has traded, or how much."""
    bench = DealBench()
    bench.accept(contract_offer(bench, "sol", 3_000))
    before = bench.entry(KEY)
    bench.accept(deal(bench, "sol", terms_of("sol", "bea", 3_000)))
    barrier(bench)
    assert len(bench.deals("sol")) == 1
    assert bench.entry(KEY) == before


def test_offers_per_slot_are_capped_and_removed_when_the_member_leaves() -> None:
    bench = DealBench(slots=2)
    for _ in range(OFFERS_MAX):
        bench.accept(contract_offer(bench, "sol"))
    before = bench.entry(KEY)
    bench.refuse(contract_offer(bench, "sol"), Verdict.TOO_MANY_ORDERS)
    assert bench.entry(KEY) == before
    bench.accept(contract_offer(bench, "sol", first_s=SLOT + LENGTH_S))
    bench.accept(bench.write(OPERATOR, Kind.CLOSE_ACCOUNT, CloseAccount("sol", 0)))
    barrier(bench)
    assert Verdict.ACCOUNT_IN_USE in bench.events.values()
