"""Replaying the traces of a real network reproduces its states and its ledgers' blocks."""

import asyncio
import json
from pathlib import Path

from tests.support.waiting import HANG_S
from typer.testing import CliRunner

from gridpact.apps.cli import app
from gridpact.consensus.state_machine import Decide
from gridpact.consensus.trace import Step, read_trace, replica_of
from gridpact.core.codec import decode
from gridpact.lab.load import load_network, put_load, workload_of
from gridpact.lab.simulator.replay import replay, trace_files
from gridpact.ledger.app.genesis_files import genesis_hash
from gridpact.ledger.kernel.blocks import record_hash
from gridpact.node import LedgerStore
from gridpact.node.devnet import Devnet
from gridpact.node.replica.blocks import Block

ORDERS = 4_000
KILL_AT = 3
"""Height at which the leader is killed."""


async def trade(network: Devnet) -> str:
    """Kill and restart the leader under load, and return its name."""
    network.start()
    try:
        engine = await network.connect()
        workload = await workload_of(network, engine)
        orders = workload.orders(ORDERS)
        load = asyncio.create_task(put_load(engine, orders, clients=2, batch=100))
        async with asyncio.timeout(HANG_S):
            while True:
                status = await network.status(next(iter(network.homes)))
                if status is not None and status.leader and status.height >= KILL_AT:
                    break
        network.kill(status.leader)
        assert not load.done(), "it was killed under load"
        await network.until_equal(*(name for name in network.homes if name != status.leader))
        network.start(status.leader)
        assert (await load).accepted == ORDERS
        await network.until_equal(height=KILL_AT + 1)
        await engine.close()
    finally:
        codes = network.stop()
    assert set(codes.values()) == {0}
    return status.leader


class Answers:
    """A signer and verifier that return the results recorded in a trace step."""

    def __init__(self) -> None:
        self.step = Step(0, None, [], [], None)

    def sign(self, _data: bytes) -> bytes:
        return self.step.signatures.pop(0)

    def verify(self, _sender: str, _data: bytes, _signature: bytes) -> bool:
        return self.step.verdicts.pop(0)


def blocks_in(file: Path) -> list[Block]:
    """Return the committed blocks of a trace, with a minimal independent replay."""
    origin, frames = read_trace(file.read_bytes(), str(file))
    answers = Answers()
    replica = replica_of(origin, answers, answers)
    blocks = []
    for step in frames:
        if isinstance(step, Step):
            answers.step, event, now_ms = step, step.event, step.now_ms
            effects = replica.start(now_ms) if event is None else replica.step(event, now_ms)
            blocks += [
                decode(Block, effect.payload) for effect in effects if isinstance(effect, Decide)
            ]
    return blocks


def check_ledger(folder: Path, blocks: list[Block]) -> int:
    """Assert that the ledger holds exactly the committed blocks, and return its height."""
    store = LedgerStore.open(folder, writable=False)
    try:
        height, parent = 0, genesis_hash(store.genesis)
        for block in blocks:
            if (block.height, block.parent) != (height + 1, parent):
                continue  # passed over: its leader was replaced
            height += 1
            record = store.record(height)
            envelopes = [row.envelope for row in store.transactions(height)]
            assert (record.time_s, record.parent) == (block.time_s, parent)
            assert envelopes == [envelope for envelope, _ in block.items]
            parent = record_hash(record)
        assert height == store.height()
        return height
    finally:
        store.close()


def test_replay_reproduces_a_network_run(tmp_path: Path) -> None:
    network = load_network(tmp_path / "net", "raft", 3, trace=True)
    killed = asyncio.run(trade(network))

    files = trace_files(tmp_path / "net")
    assert len(files) == 4
    report = replay(files)
    assert [played.difference for played in report.traces] == [""] * 4
    assert (report.violation, report.unwatched) == ("", "")
    for played in report.traces:
        cut = played.where == str(tmp_path / "net" / killed / "trace")
        assert played.ending == ("not closed" if cut else "closed")
        assert played.events > 0

    heights = {
        check_ledger(network.ledger(name), blocks_in(trace_files(home)[-1]))
        for name, home in network.homes.items()
    }
    assert len(heights) == 1
    assert heights.pop() > KILL_AT

    result = CliRunner().invoke(app, ["lab", "replay", str(tmp_path / "net"), "--json"])
    assert result.exit_code == 0
    facts = json.loads(result.stdout)
    assert [trace["same"] for trace in facts["traces"]] == [True] * 4
    assert facts["decisions"] == len(report.decided)
