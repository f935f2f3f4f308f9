"""The cheapest offers serve requests, and nobody pays more than without the market.

Method: random slots with one to three gates run on a ledger. Requests and offers are unrelated to
the readings, and contracts are curtailed. Contracts are compared with the offers, and bills with
the same readings at the tariff. Mutants that accept offers in another order, or that ignore
readings, must fail.
"""

from collections.abc import Callable
from dataclasses import dataclass, field, replace
from random import Random

import msgspec
import numpy as np
import pytest
from tests.support.ledger_harness import TARIFF
from tests.support.request_harness import MOST, RequestBench

from gridpact.core.model import Phase, Side, TieRule
from gridpact.ledger.orderbook.matching import Matching
from gridpact.ledger.orderbook.orders import Orders
from gridpact.ledger.settlement import Registers
from gridpact.markets.requests import delivery, matching
from gridpact.markets.requests.rules import DEFAULT_RULES

CONSUMERS, GENERATORS = ("ann", "bob", "cem"), ("sky", "sol", "sun", "tau")
MEMBERS = (*CONSUMERS, *GENERATORS)
LEAST = TARIFF.feed_in_micro_per_kwh
SEEDS = range(12)

Asked = dict[str, tuple[int, int]]


@dataclass
class Slot:
    """A slot from its first gate to the end of corrections."""

    seed: int
    gates: list[tuple[Asked, Asked]] = field(default_factory=list)
    metered_wh: dict[str, int] = field(default_factory=dict)
    bench: RequestBench = field(init=False)

    def __post_init__(self) -> None:
        chance = Random(self.seed)
        rules = msgspec.structs.replace(
            DEFAULT_RULES, tie=chance.choice(list(TieRule)), scarcity_percent=chance.choice((0, 50))
        )
        self.bench = RequestBench(*MEMBERS, rules=rules)
        for _ in range(chance.randrange(1, 4)):
            prices = (LEAST, 120_000, 120_001, MOST)
            gate = tuple(
                {
                    name: (chance.randrange(1, 900), chance.choice(prices))
                    for name in names
                    if chance.random() < 0.8
                }
                for names in (CONSUMERS, GENERATORS)
            )
            if not gate[0]:
                continue
            self.gates.append(gate)
            self.bench.gate(*gate)
        if self.bench.slot().phase == Phase.OPEN:
            self.bench.walk(Phase.CLEARED)
        if self.bench.slot().trades and chance.random() < 0.5:
            self.bench.accept(self.bench.curtailment((0, 1, "line-7")))
        self.metered_wh = {name: chance.randrange(-900, 900) for name in MEMBERS}
        self.bench.settle(self.metered_wh)

    def without_nano(self, name: str) -> int:
        """Return the value of a member's reading at the tariff, without the market."""
        wh = self.metered_wh[name]
        return wh * (TARIFF.feed_in_micro_per_kwh if wh > 0 else TARIFF.retail_micro_per_kwh)

    def check(self) -> None:
        for name in MEMBERS:
            if not self.metered_wh[name]:
                continue
            bill = self.bench.bill(name)
            assert bill.total_nano >= self.without_nano(name), f"{name} pays more than without"
            need_wh, surplus_wh = max(0, -self.metered_wh[name]), max(0, self.metered_wh[name])
            assert min(bill.grid_import_wh, bill.grid_export_wh) >= 0, "more than meters saw"
            assert bill.bought_wh + bill.grid_import_wh == need_wh
            assert bill.sold_wh + bill.grid_export_wh == surplus_wh


@pytest.mark.parametrize("seed", SEEDS)
def test_nobody_pays_more_than_without_the_market(seed: int) -> None:
    Slot(seed).check()


def check_slots() -> None:
    for seed in SEEDS:
        Slot(seed).check()


def test_a_settlement_that_ignores_readings_is_caught(monkeypatch: pytest.MonkeyPatch) -> None:
    """The mutant assumes that every contracted Wh was also metered."""
    monkeypatch.setattr(delivery, "registers_of", lambda _: Registers(10**6, 10**6))
    with pytest.raises(AssertionError, match="more than meters saw"):
        check_slots()


def check_gate(accept: Callable[[Orders, Orders, TieRule], Matching], seed: int) -> None:
    """Check one gate against the matching rules of the paper."""
    chance = Random(seed)
    sides = [
        Orders.of(
            price_micro_per_kwh=[chance.randrange(LEAST, MOST + 1) for _ in range(count)],
            energy_wh=[chance.randrange(1, 900) for _ in range(count)],
        )
        for count in (chance.randrange(1, 9), chance.randrange(1, 9))
    ]
    if chance.random() < 0.5:  # who needs energy takes it up to what the grid costs
        sides[0] = replace(sides[0], price_micro_per_kwh=np.full(len(sides[0]), MOST))
        sides[0] = replace(sides[0], limit_micro_per_kwh=sides[0].price_micro_per_kwh)
    requests, offers = sides
    result = accept(requests, offers, TieRule.PRO_RATA)
    trades = result.trades
    prices = trades.price_sum_micro_per_kwh // 2
    assert (prices == offers.price_micro_per_kwh[trades.offer]).all(), "another price than offered"
    assert (prices <= requests.price_micro_per_kwh[trades.bid]).all(), "above what a request pays"
    assert (np.diff(prices) >= 0).all(), "not from the cheapest"
    from_grid_wh = int(result.remaining_bid_wh.sum())
    assert int(trades.energy_wh.sum()) + from_grid_wh == int(requests.energy_wh.sum())
    left = offers.price_micro_per_kwh[result.remaining_offer_wh > 0]
    if len(left) and len(prices):
        assert prices.max() <= left.min(), "a cheaper offer is left"
    if len(left) and from_grid_wh:
        waiting = requests.price_micro_per_kwh[result.remaining_bid_wh > 0]
        assert waiting.max() < left.min(), "an offer is left that would have served a request"


@pytest.mark.parametrize("seed", range(60))
def test_offers_are_accepted_from_the_cheapest_until_requests_are_met(seed: int) -> None:
    check_gate(matching.accept_offers, seed)


def check_gates(accept: Callable[[Orders, Orders, TieRule], Matching]) -> None:
    for seed in range(60):
        check_gate(accept, seed)


def test_a_gate_that_accepts_in_name_order_is_caught() -> None:
    def by_name(requests: Orders, offers: Orders, tie: TieRule) -> Matching:
        alike = np.full(len(offers), LEAST)
        result = matching.accept_offers(
            requests, replace(offers, price_micro_per_kwh=alike, limit_micro_per_kwh=alike), tie
        )
        prices = offers.price_micro_per_kwh[result.trades.offer]
        return replace(result, trades=replace(result.trades, price_sum_micro_per_kwh=2 * prices))

    with pytest.raises(AssertionError, match="not from the cheapest"):
        check_gates(by_name)


@pytest.mark.parametrize("seed", SEEDS)
def test_contracts_pay_the_offer_price_and_suggestions_stay_in_the_band(seed: int) -> None:
    chance = Random(seed)
    bench = RequestBench(*MEMBERS)
    offers = {
        name: (chance.randrange(1, 900), chance.randrange(LEAST, MOST)) for name in GENERATORS
    }
    bench.gate({name: (chance.randrange(1, 900), MOST) for name in CONSUMERS}, offers)
    for name, (energy_wh, price) in offers.items():
        sold = [contract for contract in bench.contracts(name) if contract.side == Side.OFFER]
        assert {contract.price_sum_micro_per_kwh for contract in sold} <= {2 * price}
        assert sum(contract.energy_wh for contract in sold) <= energy_wh
    assert all(LEAST <= price <= MOST for price in bench.recent().prices_micro_per_kwh)


@pytest.mark.parametrize("seed", range(4))
def test_the_order_in_which_members_send_changes_nothing(seed: int) -> None:
    roots = set()
    for shuffled in range(3):
        chance = Random(seed)
        bench = RequestBench(*MEMBERS)
        requests = {name: (chance.randrange(1, 900), MOST) for name in CONSUMERS}
        offers = {name: (chance.randrange(1, 900), 150_000) for name in GENERATORS}
        order = Random(shuffled)
        for _ in range(2):
            bench.gate(*(shuffle_side(side, order) for side in (requests, offers)))
        roots.add(bench.market_root)
    assert len(roots) == 1


def shuffle_side(side: Asked, order: Random) -> Asked:
    return {name: side[name] for name in order.sample(list(side), len(side))}
