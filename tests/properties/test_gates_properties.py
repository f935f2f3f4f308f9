"""Invariants of an order book slot, for any number of gates and any fee payer.

Method: members with large and small deposits place random orders on both sides and cancel some, and
trades are curtailed. All meters then read zero, the worst case for the cost of contracts. Money
must balance, and no member may end in debt. Mutants with one fault must fail these checks.
"""

from collections.abc import Callable
from random import Random
from typing import Any

import msgspec
import pytest
from tests.support.ledger_harness import KWH, TARIFF, UNIT, WAY, Bench, genesis_with

from gridpact.core.model import FeePayer, Phase, Settlement, Side
from gridpact.ledger.orderbook.rules import book_rules
from gridpact.ledger.settlement import contracted_net_wh
from gridpact.markets.order_book.ledger import settlement
from gridpact.markets.order_book.ledger.terms import Terms
from gridpact.node import SimulatedKeys

POOR, RICH = ("ann", "bob"), ("cem", "dan")
MEMBERS = POOR + RICH
PAYERS = (FeePayer.BUYER, FeePayer.SELLER, FeePayer.SHARED)
SEEDS = range(12)


def play_all() -> None:
    for seed in SEEDS:
        play(seed)


def play(seed: int) -> None:
    """Trade one slot and check its settlement."""
    chance, keys = Random(seed), SimulatedKeys(7)
    genesis = genesis_with(keys)
    market = genesis.markets[0]
    rules = msgspec.structs.replace(
        book_rules(market),
        settlement=list(Settlement)[seed % 2],
        fee_payer=PAYERS[seed // 2 % len(PAYERS)],
    )
    market = msgspec.structs.replace(market, rules=rules)
    bench = Bench(msgspec.structs.replace(genesis, markets=[market]), keys)
    bench.join(*POOR, deposit_nano=UNIT // 3)
    bench.join(*RICH, deposit_nano=100 * UNIT)
    bench.open()
    for gate in range(4):
        if gate:
            bench.move(Phase.OPEN)
        trade(bench, chance)
        bench.move(Phase.CLOSED)
        bench.move(Phase.CLEARED)
        bench.decide(bench.curtailment((chance.randrange(4), 50, "line-7")))
    net_wh = {name: contracted_net_wh(bench.contracts(name)) for name in MEMBERS}
    assert bench.slot().trades == sum(len(bench.contracts(name)) for name in MEMBERS) // 2
    bench.move(Phase.DELIVERED)
    bench.accept(*(bench.reading(name) for name in MEMBERS))
    for phase in WAY[WAY.index(Phase.METERED) :]:
        bench.move(phase)
    carried_wh = sum(max(0, -net) for net in net_wh.values())
    fees_nano = carried_wh * TARIFF.network_fee_micro_per_kwh
    assert bench.system("network.north") == (
        fees_nano if rules.settlement is Settlement.FIRM else 0
    ), "the fee is not on net positions"
    for name in MEMBERS:
        available_nano, escrow_nano = bench.account(name)
        assert escrow_nano == 0
        assert available_nano >= 0, f"{name} owes more than was held"


def trade(bench: Bench, chance: Random) -> None:
    """Submit random orders and cancellations, many of which are rejected."""
    sent = []
    for name in MEMBERS * 2:
        side, price = chance.choice(list(Side)), 10_000 * chance.randint(8, 30)
        sent.append(bench.order(name, side, price, chance.choice([1, 500, KWH, 3 * KWH])))
    sent += [
        bench.cancel(name, order.nonce)
        for name in MEMBERS
        for order in bench.orders(name)
        if chance.random() < 0.3
    ]
    bench.block(*sent)


@pytest.mark.parametrize("seed", SEEDS)
def test_gates_add_up(seed: int) -> None:
    play(seed)


# Mutants

Patch = pytest.MonkeyPatch


def a_fee_on_each_trade(patch: Patch) -> None:
    honest = settlement.trade_lines

    def lines(**given: Any) -> object:
        return [line for line in honest(**given) if not line.reference.endswith(".resold")]

    patch.setattr(settlement, "trade_lines", lines)


def sellers_that_hold_nothing(patch: Patch) -> None:
    honest = Terms.exposure_nano

    def exposure(self: Terms, side: Side, *rest: Any) -> int:
        return honest(self, side, *rest) if side == Side.BID else 0

    patch.setattr(Terms, "exposure_nano", exposure)


@pytest.mark.parametrize("twin", [a_fee_on_each_trade, sellers_that_hold_nothing])
def test_a_mutant_is_caught(twin: Callable[[Patch], None], monkeypatch: Patch) -> None:
    twin(monkeypatch)
    with pytest.raises(AssertionError):
        play_all()
