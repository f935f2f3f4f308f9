"""The ledger draws the lots of `muda` by member and slot, and settles the resulting trades."""

import msgspec
import numpy as np
from tests.support.ledger_harness import SLOT, UNIT, Bench, genesis_with

from gridpact.core.model import Phase, Side, TieRule
from gridpact.ledger.orderbook.orders import Orders, Senders
from gridpact.markets.muda.matching import match
from gridpact.node import SimulatedKeys

BUYERS = {f"buyer-{number}": 200_000 + 20_000 * number for number in range(5)}
SELLERS = {f"seller-{number}": 100_000 + 20_000 * number for number in range(5)}


def test_a_slot_is_cleared_by_lots_of_its_members() -> None:
    keys = SimulatedKeys(7)
    genesis = genesis_with(keys)
    market = msgspec.structs.replace(genesis.markets[0], mechanism="muda")
    bench = Bench(msgspec.structs.replace(genesis, markets=[market]), keys)
    bench.join(*BUYERS, *SELLERS, deposit_nano=10 * UNIT)
    bench.open()
    bench.accept(
        *(bench.bid(name, price, 300) for name, price in BUYERS.items()),
        *(bench.offer(name, price, 400) for name, price in SELLERS.items()),
    )
    bench.walk(Phase.CLEARED)
    book = f"{market.market}/{SLOT}"
    bids, offers = (
        Orders.of(
            price_micro_per_kwh=list(side.values()),
            energy_wh=[energy_wh] * 5,
            senders=Senders(book, list(side)),
        )
        for side, energy_wh in ((BUYERS, 300), (SELLERS, 400))
    )
    trades = match(bids, offers, TieRule.PRO_RATA).trades
    assert len(trades)
    bought_wh = np.bincount(trades.bid, trades.energy_wh, 5).tolist()
    for name, energy_wh in zip(BUYERS, bought_wh, strict=True):
        contracts = bench.contracts(name) if energy_wh else []
        assert sum(contract.energy_wh for contract in contracts) == energy_wh
        assert all(contract.side == Side.BID for contract in contracts)
    assert bench.slot().turnover_nano == trades.payment_nano.sum()
