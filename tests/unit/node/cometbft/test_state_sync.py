"""A validator without a ledger chooses between replay and a snapshot by asking its peers."""

import asyncio
from types import SimpleNamespace

import msgspec
import pytest
from tests.support.ledger_harness import Bench
from tests.unit.node.cometbft.dialogue import Dialogue
from tests.unit.node.cometbft.test_snapshots import apply, chunk, list_snapshots, offer

from gridpact.node.cometbft import state_sync
from gridpact.node.cometbft.peer_calls import SNAPSHOT, PeerCalls, RpcRequest
from gridpact.node.cometbft.rpc import RpcClient
from gridpact.node.cometbft.snapshots import make_tick
from gridpact.node.cometbft.state_sync import UNFINISHED, StateSync

BLOCK, FORK = "A" * 64, "B" * 64


class Cometbft:
    """A peer's RPC server, whose blocks all have one hash."""

    def __init__(self, first_height, block):
        self.first_height, self.block, self.mempool = first_height, block, []

    async def call(self, _method):
        first = str(self.first_height)
        return {"sync_info": {"earliest_block_height": first, "latest_block_height": first}}

    async def exchange(self, request):
        commit = {"block_id": {"hash": self.block}}
        return {"id": request.id, "result": {"signed_header": {"commit": commit}}}

    async def broadcast(self, transactions):
        self.mempool += transactions


class Network:
    """A newcomer with three peers, of which those with a CometBFT are online."""

    def __init__(self, newcomer, giver, **online):
        self.links = {name: self._make_link(name) for name in ("new", *online)}
        for name, rpc in online.items():
            PeerCalls(giver.adapter, self.links[name], rpc)
        self.calls = PeerCalls(newcomer.adapter, self.links["new"], None)
        (newcomer.folder / "cometbft").mkdir(exist_ok=True)
        self.sync = StateSync(newcomer.folder, newcomer.adapter, self.calls, "abc")

    def _make_link(self, name):
        def send(peer, channel, data):
            if peer in self.links:
                asyncio.get_running_loop().call_soon(self.links[peer].handlers[channel], name, data)
            return peer in self.links

        return SimpleNamespace(handlers={}, mesh=SimpleNamespace(peers="abc", send=send))

    def prepare(self):
        """Return CometBFT's settings, or the reason for waiting after one round of questions."""

        async def run():
            task = asyncio.create_task(self.sync.prepare(lambda: None))
            while not task.done() and "waiting" not in self.sync.trouble:  # noqa: ASYNC110
                await asyncio.sleep(0)
            self.sync.close()
            return task.result() if task.done() else self.sync.trouble

        return asyncio.run(run())


@pytest.fixture
def giver(tmp_path):
    """A validator with one ledger block, two empty blocks and no snapshot yet."""
    giver = Dialogue(tmp_path / "giver", Bench(), 1000)
    giver.block(giver.bench.register("ann"))
    giver.block()
    giver.block()
    return giver


@pytest.fixture
def newcomer(tmp_path):
    return Dialogue(tmp_path / "newcomer", Bench())


def test_blocks_are_replayed_if_enough_peers_have_them_all(newcomer, giver):
    peers = {"a": Cometbft(1, BLOCK), "b": Cometbft(1, BLOCK), "c": Cometbft(2, BLOCK)}
    assert Network(newcomer, giver, **peers).prepare() == {}
    assert list_snapshots(giver) == ()


def test_one_peer_is_not_trusted(newcomer, giver):
    assert "waiting for 2" in Network(newcomer, giver, a=Cometbft(2, BLOCK)).prepare()
    assert (
        "waiting" in Network(newcomer, giver, a=Cometbft(2, BLOCK), b=Cometbft(2, FORK)).prepare()
    )


def test_state_sync_trusts_the_block_that_more_than_a_third_confirm(newcomer, giver):
    peers = {"a": Cometbft(1, FORK), "b": Cometbft(2, BLOCK), "c": Cometbft(2, BLOCK)}
    settings = Network(newcomer, giver, **peers).prepare()
    (snapshot,) = list_snapshots(giver)
    assert settings["statesync.trust_height"] == str(snapshot.height)
    assert settings["statesync.trust_hash"] == BLOCK


def test_an_idle_peer_makes_the_blocks_that_verify_its_snapshot(newcomer, giver):
    giver.block(giver.bench.register("bob"))
    rpc = Cometbft(2, BLOCK)
    calls = Network(newcomer, giver, a=rpc).calls
    assert asyncio.run(calls.ask_all(RpcRequest(SNAPSHOT), int)) == {"a": 0}
    assert rpc.mempool == [make_tick(giver.adapter.height + 2)]


def test_the_light_client_reaches_only_read_methods_of_a_peer(newcomer, giver, monkeypatch):
    monkeypatch.setattr(state_sync, "STALLED_S", 600.0)
    network = Network(newcomer, giver, a=Cometbft(2, BLOCK), b=Cometbft(2, BLOCK))

    async def run():
        settings = await network.sync.prepare(lambda: None)
        host, port = settings["statesync.rpc_servers"].split(",")[0].split(":")
        client = RpcClient(host, int(port))
        assert BLOCK in msgspec.json.encode(await client.call("commit", height="1")).decode()
        response = await client.exchange(RpcRequest("broadcast_tx_async", {"tx": ""}))
        assert "is not served to peers" in response["error"]["message"]
        network.sync.close()

    asyncio.run(run())


def test_an_interrupted_state_sync_starts_over(newcomer, giver):
    peers = {"a": Cometbft(2, BLOCK), "b": Cometbft(2, BLOCK)}
    Network(newcomer, giver, **peers).prepare()
    (snapshot,) = list_snapshots(giver)
    offer(newcomer, snapshot, giver.adapter.application.last_hash)
    for index in range(snapshot.chunks):
        apply(newcomer, index, chunk(giver, snapshot, index))
    newcomer = newcomer.crash()
    assert newcomer.info().last_block_height == snapshot.height
    network = Network(newcomer, giver, **peers)
    assert network.prepare()["statesync.enable"] == "true"
    assert newcomer.info().last_block_height == 0
    network.sync.finish()
    assert not (newcomer.folder / UNFINISHED).exists()
