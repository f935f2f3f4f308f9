"""On validators, phase changes share blocks with the transactions before them."""

import asyncio
from dataclasses import replace

import pytest
from tests.unit.simulation.runner.small_day import run, scenario_in, with_feeder

from gridpact.core.errors import InvariantError
from gridpact.core.model import MeteringPolicy, Reporting
from gridpact.core.model.routes import RoutingMethod
from gridpact.markets.microgrid.io.days import microgrid_scenario
from gridpact.node import EmbeddedEngine, SimulatedKeys, Wallet
from gridpact.node.rpc import LocalApi, NodeStatus, RemoteEngine
from gridpact.simulation.runner import DayTrader, genesis_of, outbox
from gridpact.simulation.scenario import load_profiles

SLOT_S = 4 * 3600
SLOTS = 6
OTHER_ROUNDS = 5
"""Rounds that register the members, and open and end the day."""


class CountingEngine(RemoteEngine):
    rounds = 0

    async def receipts(self, ids):
        self.rounds += bool(ids)
        return await super().receipts(ids)


async def trade(scenario, folder, name="raft", client=CountingEngine):
    """Trade on a node that gives its engine this name; return the market root and the rounds."""
    keys = SimulatedKeys(scenario.seed)
    engine = await EmbeddedEngine.create(folder / "node", genesis_of(scenario, keys))
    chain = engine.genesis_hash
    server = LocalApi(
        engine, lambda number: NodeStatus(number, "a", name, chain, 0, b"", b"", "", 0, 0)
    )
    await server.start(folder / "node.sock")
    remote = await client.connect([folder / "node.sock"])
    try:
        await DayTrader(remote, scenario, load_profiles(scenario), Wallet(keys, chain)).trade()
        return engine.application.state_map.root.hex(), remote.rounds
    finally:
        await remote.close()
        await server.close()
        await engine.close()


def count_rounds(scenario, folder, name="raft"):
    """Return the rounds of a day, which must reach the embedded engine's market root."""
    root, rounds = asyncio.run(trade(scenario, folder, name))
    assert root == run(scenario, folder).result.ledger.market_state_root
    return rounds


@pytest.mark.parametrize(
    ("changes", "per_slot"),
    [
        ({}, 2),
        ({"mechanism": "continuous"}, 8),
        ({"sealed_deposit_micro": 1_000_000}, 3),
        ({"gates": 3}, 6),
        ({"gates": 2, "sealed_deposit_micro": 1_000_000}, 6),
        ({"metering": MeteringPolicy(Reporting.METERING_OPERATOR, 0)}, 2),
        ({"mechanism": "requests", "gates": 1}, 3),
        ({"mechanism": "sharing"}, 2),
        ({"mechanism": "bilateral"}, 2),
        ({"mechanism": "blocks"}, 2),
    ],
)
def test_joined_phases_keep_the_market_root(changes, per_slot, tmp_path):
    scenario = scenario_in(tmp_path, slot_length_s=SLOT_S, **changes)
    assert count_rounds(scenario, tmp_path) <= per_slot * SLOTS + OTHER_ROUNDS + 1


def test_microgrids_keep_the_market_root(tmp_path):
    assert count_rounds(microgrid_scenario(None), tmp_path) <= 4 * 24 + OTHER_ROUNDS


@pytest.mark.parametrize("routing", [None, next(iter(RoutingMethod))])
def test_curtailments_and_paths_keep_the_market_root(routing, tmp_path):
    scenario = with_feeder(scenario_in(tmp_path, slot_length_s=SLOT_S), tmp_path, ampere=0.5)
    scenario = replace(scenario, network=replace(scenario.network, routing=routing))
    assert count_rounds(scenario, tmp_path) <= 3 * SLOTS + OTHER_ROUNDS + 1


@pytest.mark.parametrize(("name", "held_max"), [("cometbft", 250), ("raft", 1)])
def test_phases_wait_where_they_could_overtake(name, held_max, tmp_path, monkeypatch):
    monkeypatch.setattr(outbox, "HELD_MAX", held_max)
    scenario = scenario_in(tmp_path, slot_length_s=SLOT_S)
    assert count_rounds(scenario, tmp_path, name) >= 5 * SLOTS


def test_an_overtaken_order_ends_the_run(tmp_path):
    class Reordering(CountingEngine):
        def _send(self):
            if len(self._unsent) > 2 and self.rounds == 3:  # the first orders, and two phases
                self._unsent = self._unsent[-2:] + self._unsent[:-2]
            super()._send()

    scenario = scenario_in(tmp_path, slot_length_s=SLOT_S)
    with pytest.raises(InvariantError, match="overtaken"):
        asyncio.run(trade(scenario, tmp_path, client=Reordering))
