"""A slot with several gates produces one bill, without double counting.

Method: members buy at one gate and sell at a later one; prices and meters are small numbers, so
that amounts can be worked out by hand. The tariff is 0.30, feed-in 0.08, network fee 0.02.
"""

import msgspec
import pytest
from tests.support.ledger_harness import KWH, LENGTH_S, SLOT, TARIFF, UNIT, Bench, genesis_with

from gridpact.core.model import FeePayer, Phase, Settlement, Side, Verdict
from gridpact.ledger.kernel import system_key
from gridpact.ledger.orderbook.rules import book_rules
from gridpact.ledger.rules.transactions import CloseAccount, Kind, OrderPayload
from gridpact.markets.order_book.ledger import settlement as settling
from gridpact.node import SimulatedKeys

FEE = 20_000


def bench_of(
    settlement: Settlement = Settlement.FIRM,
    payer: FeePayer = FeePayer.BUYER,
    sealed_deposit_nano: int = 0,
) -> Bench:
    """Open a slot for four members."""
    keys = SimulatedKeys(7)
    genesis = genesis_with(keys, sealed_deposit_nano=sealed_deposit_nano)
    market = genesis.markets[0]
    rules = msgspec.structs.replace(book_rules(market), settlement=settlement, fee_payer=payer)
    genesis = msgspec.structs.replace(
        genesis, markets=[msgspec.structs.replace(market, rules=rules)]
    )
    bench = Bench(genesis, keys)
    bench.join("ann", "bob", "cem", "dan", deposit_nano=10 * UNIT)
    bench.open()
    return bench


def another_gate(bench: Bench) -> None:
    bench.walk(Phase.CLEARED)
    bench.move(Phase.OPEN)


def resell(bench: Bench) -> None:
    """Let ann sell 5 kWh to bob, and bob 3 of them to cem at the next gate."""
    bench.accept(bench.offer("ann", 100_000, 5 * KWH), bench.bid("bob", 100_000, 5 * KWH))
    another_gate(bench)
    bench.accept(bench.offer("bob", 200_000, 3 * KWH), bench.bid("cem", 200_000, 3 * KWH))


def finish(bench: Bench, **net_wh: int) -> None:
    """Meter everybody, + = export, and settle."""
    bench.walk(Phase.DELIVERED)
    for member in ("ann", "bob", "cem", "dan"):
        net = net_wh.get(member, 0)
        bench.accept(bench.reading(member, max(0, -net), max(0, net)))
    bench.walk(Phase.FINAL)


def test_orders_rest_until_they_are_filled() -> None:
    bench = bench_of()
    bench.accept(bench.offer("ann", 100_000, 2 * KWH), bench.bid("bob", 200_000, 5 * KWH))
    nonce = bench.orders("bob")[0].nonce
    another_gate(bench)
    assert bench.orders("ann") == []
    (left,) = bench.orders("bob")
    held_nano = 3 * KWH * (200_000 + FEE)
    assert (left.nonce, left.energy_wh, left.escrow_nano) == (nonce, 3 * KWH, held_nano)
    assert bench.account("bob")[1] == held_nano + 2 * KWH * (150_000 + FEE)
    bench.accept(bench.offer("cem", 100_000, 9 * KWH))
    bench.walk(Phase.CLEARED)
    slot = bench.slot()
    assert (slot.orders, slot.trades, slot.traded_wh) == (3, 2, 5 * KWH)
    assert slot.turnover_nano == 5 * KWH * 150_000
    assert [(contract.trade, contract.order_nonce) for contract in bench.contracts("bob")] == [
        (0, nonce),
        (1, nonce),
    ]
    assert bench.account("bob")[1] == 5 * KWH * (150_000 + FEE)


def test_a_resting_order_can_be_cancelled() -> None:
    bench = bench_of()
    bench.accept(bench.offer("ann", 100_000, 2 * KWH), bench.bid("bob", 100_000, 5 * KWH))
    nonce = bench.orders("bob")[0].nonce
    another_gate(bench)
    bench.accept(bench.cancel("bob", nonce))
    assert bench.account("bob")[1] == 2 * KWH * (100_000 + FEE)
    bench.refuse(bench.cancel("bob", nonce), Verdict.UNKNOWN_ORDER)
    finish(bench, ann=2 * KWH, bob=-2 * KWH)
    assert bench.bill("bob").total_nano == -2 * KWH * (100_000 + FEE)


def test_spending_the_funds_between_gates_drops_the_order() -> None:
    bench = bench_of()
    bench.accept(bench.bid("bob", 200_000, 5 * KWH), bench.bid("cem", 200_000, 5 * KWH))
    bench.walk(Phase.CLEARED)
    bench.accept(bench.withdraw("bob", 9 * UNIT))
    bench.move(Phase.OPEN)
    assert bench.orders("bob") == []
    assert len(bench.orders("cem")) == 1
    assert bench.account("bob") == (UNIT, 0)


def test_gates_that_are_closed_take_nothing_and_nobody_leaves_between_them() -> None:
    bench = bench_of()
    bench.accept(bench.offer("ann", 100_000, KWH), bench.bid("bob", 100_000, KWH))
    bench.walk(Phase.CLEARED)
    bench.refuse(bench.bid("cem", 200_000, KWH), Verdict.GATE_CLOSED)
    leave = bench.write("operator", Kind.CLOSE_ACCOUNT, CloseAccount("bob", 0))
    bench.accept(leave)
    bench.move(Phase.OPEN)
    assert Verdict.ACCOUNT_IN_USE in bench.events.values()
    bench.walk(Phase.DELIVERED)
    bench.refuse(bench.phase(Phase.OPEN), Verdict.PHASE_STEP_WRONG)


def test_rules_of_released_chains_have_one_gate() -> None:
    bench = bench_of(payer=FeePayer.EACH_BUYER)
    bench.walk(Phase.CLEARED)
    bench.refuse(bench.phase(Phase.OPEN), Verdict.PHASE_STEP_WRONG)


@pytest.mark.parametrize("payer", [FeePayer.BUYER, FeePayer.SELLER, FeePayer.SHARED])
def test_firm_contracts_pay_the_fee_on_the_net_position(payer: FeePayer) -> None:
    """Ann supplies Bob and Cem, so the network carries 5 kWh although 8 were traded."""
    bench = bench_of(payer=payer)
    resell(bench)
    finish(bench, ann=5 * KWH, bob=-2 * KWH, cem=-3 * KWH)
    assert bench.system("network.north") == 5 * KWH * FEE
    of_buyer = {FeePayer.BUYER: FEE, FeePayer.SELLER: 0, FeePayer.SHARED: FEE // 2}[payer]
    assert bench.bill("ann").total_nano == 5 * KWH * (100_000 - FEE + of_buyer)
    assert bench.bill("bob").total_nano == KWH * (3 * 200_000 - 5 * 100_000 - 2 * of_buyer)
    assert bench.bill("cem").total_nano == -3 * KWH * (200_000 + of_buyer)


def test_a_fee_on_each_trade_is_detected(monkeypatch: pytest.MonkeyPatch) -> None:
    """In this mutant, the energy that Bob resells pays the fee twice."""
    honest = settling.trade_lines
    monkeypatch.setattr(
        settling,
        "trade_lines",
        lambda **given: honest(**given | {"payer": FeePayer.EACH_BUYER}),
    )
    with pytest.raises(AssertionError):
        test_firm_contracts_pay_the_fee_on_the_net_position(FeePayer.BUYER)


@pytest.mark.parametrize("payer", [FeePayer.BUYER, FeePayer.SELLER, FeePayer.SHARED])
def test_metered_contracts_pay_the_fee_on_metered_energy(payer: FeePayer) -> None:
    """The resold energy never passes Bob's meter, so Cem gets it from Ann and pays one fee."""
    bench = bench_of(Settlement.METERED, payer)
    resell(bench)
    finish(bench, ann=5 * KWH, bob=-2 * KWH, cem=-3 * KWH)
    assert bench.system("network.north") == 5 * KWH * FEE
    of_buyer = {FeePayer.BUYER: FEE, FeePayer.SELLER: 0, FeePayer.SHARED: FEE // 2}[payer]
    assert bench.bill("ann").total_nano == 5 * KWH * (100_000 - FEE + of_buyer)
    assert bench.bill("bob").total_nano == -2 * KWH * (100_000 + of_buyer)
    assert bench.bill("cem").total_nano == -3 * KWH * (100_000 + of_buyer)


@pytest.mark.parametrize(
    ("payer", "lowest", "highest"),
    [
        (FeePayer.BUYER, 80_000, 280_000),
        (FeePayer.SELLER, 100_000, 300_000),
        (FeePayer.SHARED, 90_000, 290_000),
    ],
)
def test_prices_leave_both_sides_better_off(payer: FeePayer, lowest: int, highest: int) -> None:
    bench = bench_of(Settlement.METERED, payer)
    for price in (lowest - 1, highest + 1):
        bench.refuse(bench.offer("ann", price, KWH), Verdict.PRICE_OUT_OF_BAND)
    bench.accept(bench.offer("ann", lowest, KWH), bench.bid("bob", highest, KWH))


def test_an_odd_fee_is_split_to_the_unit() -> None:
    bench = bench_of(payer=FeePayer.SHARED)
    prices = msgspec.structs.replace(TARIFF, network_fee_micro_per_kwh=20_001)
    bench.open(first_s=SLOT + LENGTH_S, prices=prices)
    for order in (bench.offer, bench.bid):
        name = "ann" if order == bench.offer else "bob"
        bench.accept(order(name, 200_000, 7, slot_s=SLOT + LENGTH_S))
    bench.walk(Phase.CLEARED, first_s=SLOT + LENGTH_S)
    fees = [bench.contracts(name, SLOT + LENGTH_S)[0].fee_nano for name in ("bob", "ann")]
    assert fees == [7 * 10_001, 7 * 10_000]


@pytest.mark.parametrize("settlement", Settlement)
def test_one_gate_gives_the_same_result_as_the_released_rules(settlement: Settlement) -> None:
    """A member that only buys or only sells has the same contracts, escrow and bill."""
    result = []
    for payer in (FeePayer.EACH_BUYER, FeePayer.BUYER):
        bench = bench_of(settlement, payer)
        bench.accept(
            bench.offer("ann", 100_000, 3 * KWH),
            bench.offer("bob", 150_001, 2 * KWH),
            bench.bid("cem", 220_000, 4 * KWH),
            bench.bid("dan", 180_000, 3 * KWH),
        )
        bench.walk(Phase.CLEARED)
        names = ("ann", "bob", "cem", "dan")
        agreed = [(bench.contracts(name), bench.account(name)) for name in names]
        finish(bench, ann=3 * KWH, bob=KWH, cem=-5 * KWH, dan=-KWH)
        result.append((agreed, [bench.bill(name) for name in names], bench.slot()))
    assert result[0] == result[1]


def test_ordering_too_much_and_cancelling_the_rest_does_not_pay() -> None:
    """Bob needs 1 kWh, bids for 10, and gets as much of ann's cheap energy as with one gate."""
    energies = []
    for cancels in (False, True):
        bench = bench_of(Settlement.METERED)
        bench.accept(
            bench.offer("ann", 100_000, 2 * KWH),
            bench.bid("bob", 100_000, 10 * KWH),
            bench.bid("cem", 100_000, 10 * KWH),
        )
        nonce = bench.orders("bob")[0].nonce
        if cancels:
            another_gate(bench)
            bench.accept(bench.cancel("bob", nonce))
        bench.walk(Phase.CLEARED)
        assert [contract.energy_wh for contract in bench.contracts("bob")] == [KWH]
        finish(bench, ann=2 * KWH, bob=-KWH, cem=-10 * KWH)
        energies.append(bench.bill("bob").bought_wh)
    assert energies[0] == energies[1] < KWH // 2


def test_sealed_orders_at_later_gates() -> None:
    """A revealed order rests alongside new seals, and counts as an open order."""
    bench = bench_of(sealed_deposit_nano=UNIT // 100)
    orders = [OrderPayload(Side.BID, 200_000, size * KWH, 200_000, 0) for size in (1, 2, 3)]
    bench.accept(*(bench.seal("bob", order) for order in orders[:2]))
    nonces = [seal.nonce for seal in bench.seals("bob")]
    bench.move(Phase.CLOSED)
    bench.accept(*(bench.reveal("bob", *pair) for pair in zip(nonces, orders, strict=False)))
    bench.move(Phase.REVEALED)
    bench.move(Phase.CLEARED)
    bench.move(Phase.OPEN)
    assert [order.nonce for order in bench.orders("bob")] == nonces
    bench.accept(bench.seal("bob", orders[2]))
    bench.refuse(bench.seal("bob", orders[2]), Verdict.TOO_MANY_ORDERS)


def test_nothing_of_several_gates_is_left_at_the_end() -> None:
    bench = bench_of()
    resell(bench)
    finish(bench)
    rooms = {key.partition("/")[0] for key in bench.application.state.entries}
    assert not rooms & {"orders", "contracts", "readings", "earlier"}
    assert bench.entry(system_key("grid")) is not None
    assert bench.slot(SLOT).phase == Phase.FINAL
