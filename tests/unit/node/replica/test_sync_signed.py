"""Catching up on a Byzantine engine, where the first peer that is asked forges its responses."""

import asyncio
import dataclasses
from collections.abc import Callable
from types import SimpleNamespace

import pytest
from msgspec.structs import replace
from structlog.testing import capture_logs
from tests.support.ledger_harness import Bench
from tests.support.snapshots import read_snapshot, snapshot_bytes
from tests.support.waiting import HANG_S, run_on_idle_clock
from tests.unit.node.replica.ledgers import a_slot_of_blocks, block_of, new_ledger, on_disk
from tests.unit.node.replica.test_sync import FAR, HERE, NEAR, World, large_gap

from gridpact.consensus.configuration import configuration_of
from gridpact.consensus.pbft.certificates import proof_bytes
from gridpact.consensus.pbft.messages import Certificate, Proof
from gridpact.consensus.state_machine import Decide, Finality
from gridpact.core.codec import Wire, encode
from gridpact.core.errors import StoreError
from gridpact.node.p2p.connection import Limits
from gridpact.node.replica import sync, sync_server
from gridpact.node.replica.blocks import (
    Block,
    BlocksRequest,
    BlocksResponse,
    ProofsResponse,
    RecordsRequest,
    RecordsResponse,
    SnapshotBegun,
    SnapshotChunk,
    SnapshotChunkRequest,
)
from gridpact.node.signer import Ed25519Verifier
from gridpact.node.verification.commit_proofs import TrustAnchor

Forgery = Callable[[Wire], Wire]


@pytest.fixture(scope="module")
def blocks(tmp_path_factory) -> list[Block]:
    """Six blocks with transactions, and the empty one that closes an idle chain."""
    bench = Bench()
    ledger = new_ledger(tmp_path_factory.mktemp("writer") / "ledger", bench)
    chain = [*a_slot_of_blocks(ledger, bench), block_of(ledger, time_s=7)]
    ledger.close()
    return chain


@pytest.fixture
def world(tmp_path, monkeypatch):
    monkeypatch.setattr(sync, "ANSWER_WAITS_S", 0.02)
    monkeypatch.setattr(sync, "SNAPSHOT_WAITS_S", 0.2)
    trusted = TrustAnchor(bytes(32), "pbft", configuration_of(0, {NEAR: 1}), Ed25519Verifier({}))
    world = World(tmp_path, Bench(), trusted)
    yield world
    world.close()


def catch_up(world: World, point, *committed: Block) -> list[tuple[str, str]]:
    """Catch up while the replica commits further blocks; return the rejected peers and reasons."""

    async def work() -> None:
        async with asyncio.timeout(HANG_S):
            task = asyncio.create_task(world.catch_up(point))
            if committed:
                await world.until(lambda: bool(world.got(SnapshotChunk)))
            for block in committed:
                world.syncs[HERE].observe(Decide(block.height, encode(block), Finality.BYZANTINE))
            await task

    with capture_logs() as logs:
        run_on_idle_clock(work())
    return [(log["peer"], log["reason"]) for log in logs if log["event"] == "peer's data rejected"]


def forge_responses(world: World, kind: type[Wire], change: Forgery) -> None:
    """Let `NEAR` change its messages of one kind."""
    server = world.syncs[NEAR].server
    honest = server._send
    server._send = lambda peer, sent: honest(peer, change(sent) if isinstance(sent, kind) else sent)


def fork(world: World, blocks: list[Block]) -> None:
    """Give `NEAR` a ledger that is consistent in itself, but lacks a transaction of block 1."""
    ledger = world.ledgers[NEAR]
    for block in blocks:
        items = block.items[:-1] if block.height == 1 else block.items
        assert ledger.execute(block_of(ledger, *items, time_s=block.time_s)) is not None


def with_payloads(payload: bytes) -> Forgery:
    return lambda sent: BlocksResponse(
        [replace(block, items=[(raw, payload) for raw, _ in block.items]) for block in sent.blocks]
    )


@pytest.mark.parametrize(
    ("kind", "change", "reason"),
    [
        (
            BlocksResponse,
            lambda sent: BlocksResponse([replace(b, items=b.items[:-1]) for b in sent.blocks]),
            "block 1 is not the one that was committed",
        ),
        (BlocksResponse, lambda sent: BlocksResponse(sent.blocks[::2]), "block 2 is not the one"),
        (BlocksResponse, with_payloads(b""), "block 1 has a wrong or missing payload"),
        (BlocksResponse, with_payloads(bytes(40)), "block 1 has a wrong or missing payload"),
        (
            RecordsResponse,
            lambda sent: RecordsResponse([replace(sent.records[0], time_s=9), *sent.records[1:]]),
            "its records do not lead to block 7",
        ),
    ],
)
def test_forged_blocks_are_not_executed(world, blocks, kind, change, reason):
    point = world.decide(blocks, NEAR, FAR)
    forge_responses(world, kind, change)
    ((peer, logged),) = catch_up(world, point)
    assert (peer, logged[: len(reason)]) == (NEAR, reason)
    assert on_disk(world.here) == on_disk(world.ledgers[FAR])


@pytest.mark.parametrize("view", [None, 0, 1 << 40], ids=["malformed", "unsigned", "incomplete"])
def test_an_invalid_commit_proof_is_not_stored(world, blocks, view):
    point = world.decide(blocks, NEAR)
    certificate = Certificate(view, 1, bytes(32), bytes(32), NEAR, [(NEAR, bytes(64))])
    forge_responses(
        world, ProofsResponse, lambda _: ProofsResponse([proof_bytes(Proof(certificate, []))])
    )
    assert catch_up(world, point) == [(NEAR, "a commit proof is invalid")]
    assert on_disk(world.here) == on_disk(world.ledgers[NEAR])


def test_a_proof_with_years_of_weight_changes_is_left_out(world, blocks, monkeypatch):
    """A message above the frame limit would stop its sender."""
    world.decide(blocks, NEAR)
    ledger, sent, limit = world.ledgers[NEAR], [], Limits().frame_bytes_max
    protocol = SimpleNamespace(completed=lambda *_: bytes(limit))
    monkeypatch.setattr(type(ledger.store), "decision_proof", lambda *_: b"proof")
    monkeypatch.setattr(sync_server, "protocol_of", lambda _: protocol)
    sync_server.SyncServer(ledger, lambda _, message: sent.append(message)).serve_proofs(HERE, 1, 3)
    assert len(encode(*sent)) < limit


def test_blocks_of_a_fork_are_not_executed(world, blocks):
    fork(world, blocks)
    assert catch_up(world, world.decide(blocks, FAR)) == [
        (NEAR, "its records do not lead to block 7")
    ]
    assert on_disk(world.here) == on_disk(world.ledgers[FAR])


def test_blocks_are_authenticated_in_batches_and_end_at_the_point(world, blocks, monkeypatch):
    monkeypatch.setattr(sync_server, "RECORDS_MAX", 2)
    point = world.decide(blocks[:5], NEAR)
    world.decide(blocks[5:], NEAR)
    assert catch_up(world, point) == []
    assert world.here.point == point
    assert [len(sent.records) for sent in world.got(RecordsResponse)] == [2, 2, 1]


def test_a_peer_that_sends_one_block_at_a_time_is_asked_once(world, blocks):
    point = world.decide(blocks, NEAR, FAR)
    forge_responses(world, BlocksResponse, lambda sent: BlocksResponse(sent.blocks[:1]))
    catch_up(world, point)
    assert world.asked() == [NEAR, FAR]


def test_an_own_ledger_that_has_forked_stops_the_validator(world, blocks):
    point = world.decide(blocks, NEAR)
    world.here.execute(block_of(world.here))
    with pytest.raises(StoreError, match=r"block 1 is .* move the ledger away"):
        catch_up(world, point)


@pytest.mark.parametrize(
    ("tip", "checkpoint", "committed"),
    [(7, 7, 7), (7, 6, 7), (7, 4, 7), (6, 6, 6), (5, 4, 6)],
    ids=["idle at the checkpoint", "idle", "idle for long", "unclosed", "busy"],
)
def test_the_snapshot_of_a_fork_is_rejected(world, blocks, monkeypatch, tip, checkpoint, committed):
    large_gap(monkeypatch)
    fork(world, blocks[:tip])
    point = world.decide(blocks[:checkpoint], FAR)
    world.decide(blocks[checkpoint:tip], FAR)
    assert [peer for peer, _ in catch_up(world, point, *blocks[checkpoint:committed])] == [NEAR]
    assert world.here.store.base().height == min(tip, 6)
    for block in blocks:  # the log delivers the rest
        world.here.execute(block)
        world.ledgers[FAR].execute(block)
    assert world.here.point == world.ledgers[FAR].point


def with_other_rules(sent: SnapshotChunk) -> SnapshotChunk:
    snapshot = read_snapshot(sent.data)
    public = replace(snapshot.public, values=[*snapshot.public.values, ("rules", b"\xc1")])
    return replace(sent, data=snapshot_bytes(replace(snapshot, public=public)))


@pytest.mark.parametrize(
    ("change", "reason"),
    [
        (lambda sent: replace(sent, data=sent.data[:-1]), "truncated"),
        (with_other_rules, ""),
        (lambda sent: replace(sent, height=2**60), "no commit confirms"),
        (lambda sent: replace(sent, parts=3), "a chunk of its snapshot"),
    ],
)
def test_a_bad_snapshot_does_not_stop_the_validator(world, blocks, monkeypatch, change, reason):
    large_gap(monkeypatch, 2**20)
    point = world.decide(blocks, NEAR, FAR)
    forge_responses(world, SnapshotChunk, change)
    ((peer, logged),) = catch_up(world, point)
    assert (peer, reason in logged, world.here.point) == (NEAR, True, point)


@pytest.mark.parametrize("engine", ["pbft", "sdbft"])
def test_a_large_snapshot_is_fetched_only_when_a_correct_peer_offers_it(
    world, blocks, monkeypatch, engine
):
    large_gap(monkeypatch)
    monkeypatch.setattr(sync, "PARTS_BELIEVED", 1)
    world.syncs[HERE]._trusted = dataclasses.replace(world.syncs[HERE]._trusted, engine=engine)
    if engine == "pbft":  # One of three peers may be Byzantine, and on sdbft one of two.
        world.syncs[HERE]._peers.append(FAR)
    point = world.decide(blocks, NEAR, FAR)
    forge_responses(world, SnapshotChunk, lambda sent: replace(sent, parts=8000))
    catch_up(world, point)
    assert {to for _, to, message in world.said if isinstance(message, SnapshotChunkRequest)} == {
        FAR
    }


def test_announcements_extend_the_timeout_only_once(world, blocks):
    point = world.decide(blocks, FAR)

    def announce() -> None:
        world.syncs[HERE].on_message(NEAR, SnapshotBegun(1))
        asyncio.get_running_loop().call_later(0.01, announce)

    world.syncs[NEAR].on_message = lambda _peer, _message: announce()
    catch_up(world, point)
    assert world.asked() == [NEAR, FAR]


@pytest.mark.parametrize(
    "request_", [BlocksRequest(0), RecordsRequest(0, 3), RecordsRequest(2**63 - 1, 2**63 - 1)]
)
def test_a_request_for_impossible_heights_is_answered(world, blocks, request_):
    world.decide(blocks, NEAR)
    world.lost = lambda *_: True
    world.syncs[NEAR].on_message(HERE, request_)
    assert world.said[-1][2] in (BlocksResponse(blocks), RecordsResponse([]))
