"""Every order-book market settles the trades of its own matching function on the ledger."""

import msgspec
import pytest
from tests.support.ledger_harness import TARIFF, UNIT, Bench, genesis_with, settled_by

from gridpact.core.model import AccountMode, Phase, Settlement, Side
from gridpact.core.registry import order_books
from gridpact.core.units import QUANTITY_MAX
from gridpact.node import SimulatedKeys

PRICES = {
    "auction": (200_000, 175_000),
    "uniform": (250_000,) * 2,
    "pay-as-bid": (300_000, 250_000),
    "listing": (100_000,) * 2,
    "continuous": (200_000, 175_000),
}
"""Hand-computed results for bids at 0.30 and 0.25 that share an offer at 0.10."""


def bench_of(name: str) -> Bench:
    """Open a slot of a market for three members."""
    keys = SimulatedKeys(7)
    genesis = genesis_with(keys)
    market = msgspec.structs.replace(genesis.markets[0], mechanism=name)
    bench = Bench(msgspec.structs.replace(genesis, markets=[market]), keys)
    bench.join("ann", "bob", "cem", deposit_nano=10 * UNIT)
    bench.open()
    return bench


@pytest.mark.parametrize("name", [name for name in order_books() if name != "muda"])
def test_trades_have_the_market_s_own_prices_up_to_the_bill(name: str) -> None:
    bench = bench_of(name)
    bench.accept(
        bench.bid("ann", 300_000, 400),
        bench.bid("bob", 250_000, 600),
        bench.offer("cem", 100_000, 700),
    )
    bench.walk(Phase.CLEARED)
    energies = (100, 600) if name == "listing" else (400, 300)  # there a lot lets bob choose first
    paid = [price * energy for price, energy in zip(PRICES[name], energies, strict=True)]
    for buyer, energy, price in zip(("ann", "bob"), energies, PRICES[name], strict=True):
        (contract,) = bench.contracts(buyer)
        assert (contract.side, contract.energy_wh) == (Side.BID, energy)
        assert contract.price_sum_micro_per_kwh == 2 * price
    assert bench.slot().turnover_nano == sum(paid)
    bench.walk(Phase.DELIVERED)
    needs = [bench.reading(*pair) for pair in zip(("ann", "bob"), energies, strict=True)]
    bench.accept(*needs, bench.reading("cem", 0, 700))
    bench.walk(Phase.FINAL)
    assert bench.bill("cem").total_nano == sum(paid)


@pytest.mark.parametrize("name", ["listing", "continuous"])
def test_nobody_gains_by_a_false_time(name: str) -> None:
    """Else the first would choose first, and the last would trade at the prices of others."""
    result = []
    for submitted_ms in (0, 2, 2**62):
        bench = bench_of(name)
        bench.accept(
            bench.offer("cem", 100_000, 500, submitted_ms=1),
            bench.offer("cem", 200_000, 500, submitted_ms=1),
            bench.bid("ann", 250_000, 500, submitted_ms=1),
            bench.bid("bob", 250_000, 500, submitted_ms=submitted_ms),
        )
        bench.walk(Phase.CLEARED)
        result.append([bench.contracts(buyer) for buyer in ("ann", "bob")])
    assert result[0] == result[1] == result[2]


def test_a_later_gate_takes_the_price_that_rests() -> None:
    bench = bench_of("continuous")
    bench.accept(bench.offer("cem", 200_000, 500, submitted_ms=9))
    bench.walk(Phase.CLEARED)
    bench.move(Phase.OPEN)
    bench.accept(bench.bid("bob", 250_000, 500, submitted_ms=1))
    bench.walk(Phase.CLEARED)
    assert bench.contracts("bob")[0].price_sum_micro_per_kwh == 2 * 200_000


def test_a_turnover_overflow_does_not_stall_the_slot() -> None:
    """Three members with unlimited credit could name it where a kWh costs thousands."""
    keys, names = SimulatedKeys(7), [f"home-{number}" for number in range(6)]
    bench = Bench(settled_by(Settlement.METERED, genesis_with(keys)), keys)
    bench.join(*names, mode=AccountMode.POSTPAID)
    bench.open(prices=msgspec.structs.replace(TARIFF, retail_micro_per_kwh=QUANTITY_MAX))
    price = QUANTITY_MAX - TARIFF.network_fee_micro_per_kwh
    bench.accept(*(bench.bid(name, price, QUANTITY_MAX) for name in names[:3]))
    bench.accept(*(bench.offer(name, price, QUANTITY_MAX) for name in names[3:]))
    bench.walk(Phase.CLEARED)
    assert (bench.slot().orders, bench.slot().trades) == (6, 0)
    assert [bench.account(name) for name in names] == [(0, 0)] * 6
