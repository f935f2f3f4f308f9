"""Networks of validators enforce a timetable, also when their leader's clock is wrong."""

import asyncio
import sys
import time
from pathlib import Path

from tests.support.searches import cases
from tests.support.timetables import LateMarket
from tests.support.waiting import HANG_S

from gridpact.node import audit_ledger
from gridpact.node.devnet import Devnet

VALIDATORS = ("val-1", "val-2", "val-3", "val-4")


@cases("engine", ["raft", "pbft", "cometbft"], ["weighted-raft", "score-dpos"])
def test_late_order_is_rejected_and_a_fast_leader_closes_no_gate(tmp_path, request, engine):
    is_skewed = engine != "cometbft"  # CometBFT dates blocks with its own clock
    if not is_skewed:
        request.getfixturevalue("cometbft")
    market = LateMarket(int(time.time()), VALIDATORS)
    network = Devnet.create(tmp_path / "network", market.bench.genesis, engine)
    network.program = (sys.executable, str(Path(__file__).with_name("skewed_validator.py")))

    async def trade():
        client = await network.connect()
        await market.open(client)
        await client.close()
        leader = (await network.until_equal(height=1, wait_s=HANG_S)).leader or VALIDATORS[0]
        if is_skewed:
            (network.homes[leader] / "skew").touch()
        client = await network.connect(next(name for name in VALIDATORS if name != leader))
        await market.check_gates(client)
        height = (await client.status()).height
        await client.close()
        await network.until_equal(height=height, wait_s=HANG_S)

    network.start()
    try:
        asyncio.run(asyncio.wait_for(trade(), HANG_S))
    finally:
        network.stop()
    audits = [audit_ledger(network.ledger(name)) for name in VALIDATORS]
    assert [audit.violations for audit in audits] == [[]] * len(VALIDATORS)
    assert len({audit.market_state_root for audit in audits}) == 1
