"""Score-based voting weights on validator processes.

The weights change after every settlement round while validators are killed in turn. Nothing may be
lost, and the market root must equal that of the embedded engine.
"""

import asyncio
from pathlib import Path

import pytest
from tests.support.searches import search, sized
from tests.unit.apps.cli.small_run import SCENARIO, write_scenario

from gridpact.core.model import Scenario, SlotResult
from gridpact.ledger.rules.keys import VOTING, VotingWeights
from gridpact.node import LedgerStore, SimulatedKeys, Wallet, audit_ledger
from gridpact.node.devnet import Devnet
from gridpact.node.rpc import RemoteEngine
from gridpact.simulation.runner.genesis import genesis_of
from gridpact.simulation.runner.run import run_scenario
from gridpact.simulation.runner.trader import DayTrader
from gridpact.simulation.scenario import load_profiles, load_scenario

pytestmark = search

DAYS, SLOTS_A_DAY = sized(3, 4), sized(6, 24)
BACK_AT = SLOTS_A_DAY // 3
"""Slot of the next day at which a killed validator is started again."""
MARKET = '\n[market]\nmechanism = "bilateral"\nvoting = "scores"\n'


def scenario_in(folder: Path) -> Scenario:
    """Load a scenario of four households that trade bilaterally and act as validators."""
    text = SCENARIO.replace("2024-03-09", f"2024-03-05\ndays = {DAYS}") + MARKET
    text = text.replace("slot_length_s = 3600", f"slot_length_s = {86_400 // SLOTS_A_DAY}")
    return load_scenario(write_scenario(folder, text))


def transactions(ledger: Path) -> set[bytes]:
    """Envelopes of all blocks."""
    store = LedgerStore.open(ledger, writable=False)
    try:
        heights = range(1, store.height() + 1)
        return {row.envelope for height in heights for row in store.transactions(height)}
    finally:
        store.close()


async def trade_under_faults(scenario: Scenario, network: Devnet) -> int:
    """Kill a validator at the end of each day, so that it misses the change of weights.

    Returns:
        How often the weights have changed.
    """
    names = list(network.homes)

    def strike(done: int, _slots: int, _slot: SlotResult) -> None:
        day, slot = divmod(done, SLOTS_A_DAY)
        if slot == 0:
            network.kill(names[day % len(names)])
        elif slot == BACK_AT and day:
            network.start(names[day % len(names)])

    profiles, keys = load_profiles(scenario), SimulatedKeys(scenario.seed)
    network.start()
    engine = await RemoteEngine.connect(network.sockets)
    try:
        trader = DayTrader(engine, scenario, profiles, Wallet(keys, engine.genesis_hash))
        await trader.trade(strike)
        (voting,) = await engine.values([VOTING])
        height = (await engine.status()).height
    finally:
        await engine.close()
    network.start(*(name for name in names if name not in network.running))
    await network.until_equal(height=height)
    assert isinstance(voting, VotingWeights)
    return voting.epoch


def test_weights_change_every_round_under_faults(tmp_path: Path) -> None:
    scenario = scenario_in(tmp_path)
    run_scenario(scenario, tmp_path / "embedded")
    genesis = genesis_of(scenario, SimulatedKeys(scenario.seed))
    network = Devnet.create(tmp_path / "net", genesis, "weighted-raft")
    try:
        assert asyncio.run(trade_under_faults(scenario, network)) == DAYS
    finally:
        network.stop()
    ledgers = [tmp_path / "embedded", *map(network.ledger, network.homes)]
    audits = [audit_ledger(ledger) for ledger in ledgers]
    assert [audit.violations for audit in audits] == [[]] * len(ledgers)
    assert len({audit.market_state_root for audit in audits}) == 1
    expected = transactions(ledgers[0])
    assert all(transactions(ledger) == expected for ledger in ledgers[1:])


@pytest.mark.usefixtures("cometbft")
def test_weights_of_cometbft_follow_scores(tmp_path: Path) -> None:
    scenario = scenario_in(tmp_path)
    results = [
        run_scenario(scenario, tmp_path / engine / "ledger", engine=engine)
        for engine in ("embedded", "cometbft")
    ]
    weights = [[day.weights for day in result.scores] for result in results]
    assert weights[0] == weights[1]
    assert len({tuple(sorted(day.items())) for day in weights[1]}) == DAYS
    roots = {
        audit_ledger(tmp_path / e / "ledger").market_state_root for e in ("embedded", "cometbft")
    }
    assert len(roots) == 1
