"""Block sync and state sync between validators, with in-memory messages and real folders."""

import asyncio
import shutil
import threading
from collections.abc import Awaitable, Callable
from io import BytesIO
from pathlib import Path

import pytest
from tests.support.ledger_harness import Bench
from tests.support.waiting import HANG_S, run_on_idle_clock
from tests.unit.node.replica.ledgers import (
    a_slot_of_blocks,
    block_of,
    new_ledger,
    on_disk,
    reopen,
)

from gridpact.core.codec import Wire
from gridpact.core.errors import StoreError
from gridpact.ledger.app.application import BlockResult
from gridpact.node import LedgerStore
from gridpact.node.replica import sync as sync_module
from gridpact.node.replica import sync_server
from gridpact.node.replica.blocks import (
    Block,
    BlocksRequest,
    BlocksResponse,
    Point,
    SnapshotBegun,
    SnapshotChunk,
    SnapshotChunkRequest,
    decode_message,
    encode_message,
)
from gridpact.node.replica.replicated_ledger import ReplicatedLedger
from gridpact.node.replica.sync import LedgerSync
from gridpact.node.verification.commit_proofs import TrustAnchor

HERE, NEAR, FAR = "val-1", "val-2", "val-3"


class World:
    """Ledgers that exchange messages on the event loop, with optional message loss."""

    def __init__(self, folder: Path, bench: Bench, trusted: TrustAnchor | None = None) -> None:
        self.folder, self.bench, self._trusted = folder, bench, trusted
        self.said: list[tuple[str, str, Wire]] = []
        """(sender, receiver, message) in order."""
        self.lost: Callable[[str, str, Wire], bool] = lambda _sender, _receiver, _message: False
        self.ledgers: dict[str, ReplicatedLedger] = {}
        self.syncs: dict[str, LedgerSync] = {}
        self.executed: list[BlockResult] = []
        """Block results of the ledger that catches up."""
        self._noted = asyncio.Event()
        for name in (HERE, NEAR, FAR):
            self.join(name, new_ledger(folder / name, bench))

    def join(self, name: str, ledger: ReplicatedLedger) -> None:
        others = [other for other in (HERE, NEAR, FAR) if other != name]

        def send(peer: str, message: Wire) -> None:
            self.said.append((name, peer, message))
            self._noted.set()
            if not self.lost(name, peer, message):
                asyncio.get_running_loop().call_soon(
                    self._arrives, name, peer, encode_message(message)
                )

        self.ledgers[name] = ledger
        self.syncs[name] = LedgerSync(ledger, others, send, self.executed.append, self._trusted)

    def _arrives(self, sender: str, receiver: str, data: bytes) -> None:
        self.syncs[receiver].on_message(sender, decode_message(data))

    def decide(self, blocks: list[Block], *names: str) -> Point:
        """Commit further blocks on these ledgers."""
        for name in names:
            for block in blocks:
                assert self.ledgers[name].execute(block) is not None
        return self.ledgers[names[0]].point

    def asked(self) -> list[str]:
        """Return the peers that received a block request."""
        return [to for sender, to, message in self.said if isinstance(message, BlocksRequest)]

    def got(self, kind: type[Wire]) -> list[Wire]:
        return [message for _, to, message in self.said if to == HERE and isinstance(message, kind)]

    @property
    def here(self) -> ReplicatedLedger:
        return self.ledgers[HERE]

    async def catch_up(self, point: Point) -> None:
        await self.syncs[HERE].to(point)

    async def until(self, condition: Callable[[], bool]) -> None:
        while not condition():
            self._noted.clear()
            await self._noted.wait()

    def close(self) -> None:
        for ledger in self.ledgers.values():
            ledger.close()


@pytest.fixture(scope="module")
def bench() -> Bench:
    """The bench after a chain of six blocks."""
    return Bench()


@pytest.fixture(scope="module")
def blocks(tmp_path_factory: pytest.TempPathFactory, bench: Bench) -> list[Block]:
    """The six blocks."""
    ledger = new_ledger(tmp_path_factory.mktemp("writer") / "ledger", bench)
    chain = a_slot_of_blocks(ledger, bench)
    ledger.close()
    return chain


Run = Callable[[Callable[[World], Awaitable[None]]], None]


@pytest.fixture
def run(tmp_path: Path, bench: Bench, monkeypatch: pytest.MonkeyPatch) -> Run:
    monkeypatch.setattr(sync_module, "ANSWER_WAITS_S", 0.02)
    monkeypatch.setattr(sync_module, "SNAPSHOT_WAITS_S", 0.2)

    def run_test(work: Callable[[World], Awaitable[None]]) -> None:
        async def whole() -> None:
            world = World(tmp_path, bench)
            try:
                async with asyncio.timeout(HANG_S):
                    await work(world)
            finally:
                world.close()

        run_on_idle_clock(whole())

    return run_test


def test_missing_blocks_are_executed_here(run: Run, blocks: list[Block]) -> None:
    async def work(world: World) -> None:
        point = world.decide(blocks, NEAR)
        await world.catch_up(point)
        assert world.here.point == point
        assert on_disk(world.here) == on_disk(world.ledgers[NEAR])
        assert [result.record.height for result in world.executed] == [1, 2, 3, 4, 5, 6]
        assert world.asked() == [NEAR]
        assert world.got(SnapshotChunk) == []

    run(work)


def test_blocks_come_in_several_messages(
    run: Run, blocks: list[Block], monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(sync_server, "BLOCKS_MOST", 4)

    async def work(world: World) -> None:
        point = world.decide(blocks, NEAR)
        world.decide(blocks[:1], HERE)
        await world.catch_up(point)
        assert world.here.point == point
        assert world.got(BlocksResponse) == [
            BlocksResponse(blocks[1:5]),
            BlocksResponse(blocks[5:]),
        ]

    run(work)


def test_current_ledger_sends_no_request(run: Run, blocks: list[Block]) -> None:
    async def work(world: World) -> None:
        point = world.decide(blocks, HERE)
        await world.catch_up(point)
        # a point in the past, which the ledger has passed
        await world.catch_up(Point(2, bytes(32)))
        assert world.said == []

    run(work)


@pytest.mark.parametrize("why", ["away", "no blocks", "behind"])
def test_the_next_peer_is_asked_when_one_has_nothing(
    run: Run, blocks: list[Block], why: str
) -> None:
    async def work(world: World) -> None:
        point = world.decide(blocks, FAR)
        if why == "away":
            world.lost = lambda _sender, receiver, _message: receiver == NEAR
        elif why == "behind":
            world.decide(blocks[:2], NEAR)
        await world.catch_up(point)
        assert world.here.point == point
        assert FAR in world.asked()

    run(work)


def test_unreachable_peer_costs_only_the_short_timeout(
    run: Run, blocks: list[Block], monkeypatch: pytest.MonkeyPatch
) -> None:
    """No connection is up after a start, so only an announced snapshot gets the long timeout."""
    monkeypatch.setattr(sync_module, "SNAPSHOT_WAITS_S", 10 * HANG_S)

    async def work(world: World) -> None:
        point = world.decide(blocks, FAR)
        world.lost = lambda _sender, receiver, _message: receiver == NEAR
        await world.catch_up(point)
        assert world.here.point == point

    run(work)


def test_a_snapshot_that_takes_long_is_waited_for(
    run: Run, blocks: list[Block], monkeypatch: pytest.MonkeyPatch
) -> None:
    """The peer announces the snapshot immediately."""
    large_gap(monkeypatch)
    monkeypatch.setattr(sync_module, "SNAPSHOT_WAITS_S", 10 * HANG_S)
    real, slow = sync_server.take_snapshot, threading.Event()

    def slowly(folder: Path) -> object:
        slow.wait(HANG_S)
        return real(folder)

    monkeypatch.setattr(sync_server, "take_snapshot", slowly)

    async def work(world: World) -> None:
        point = world.decide(blocks, NEAR)
        catching = asyncio.create_task(world.catch_up(point))
        await world.until(lambda: world.got(SnapshotBegun) == [SnapshotBegun(1)])
        await asyncio.sleep(0)  # The announcement is delivered in the next turn of the loop.
        loop = asyncio.get_running_loop()
        loop.call_later(5 * sync_module.ANSWER_WAITS_S, slow.set)
        loop.advance(5 * sync_module.ANSWER_WAITS_S)
        await catching
        assert world.here.point == point
        assert FAR not in world.asked()

    run(work)


def test_partial_response_is_followed_by_another_request(run: Run, blocks: list[Block]) -> None:
    async def work(world: World) -> None:
        world.decide(blocks[:3], NEAR)
        point = world.decide(blocks, FAR)
        await world.catch_up(point)
        assert world.here.point == point
        assert world.asked() == [NEAR, NEAR, FAR]

    run(work)


def test_retry_is_delayed_when_no_peer_has_the_blocks(
    run: Run, blocks: list[Block], monkeypatch: pytest.MonkeyPatch
) -> None:
    """Empty responses arrive at once, so without a delay they would flood the connections."""

    async def work(world: World) -> None:
        point = world.decide(blocks, NEAR)
        ahead = Point(point.height + 1, bytes(32))
        monkeypatch.setattr(sync_module, "RETRY_S", HANG_S)
        catching = asyncio.create_task(world.catch_up(ahead))
        for _ in range(200):
            await asyncio.sleep(0)
        assert world.asked() == [NEAR, NEAR, FAR]
        catching.cancel()
        await asyncio.gather(catching, return_exceptions=True)
        monkeypatch.setattr(sync_module, "RETRY_S", 0.01)
        catching = asyncio.create_task(world.catch_up(ahead))
        last = block_of(world.ledgers[NEAR])
        await world.until(lambda: len(world.asked()) >= 8)
        world.decide([last], NEAR)
        with pytest.raises(StoreError, match="move the ledger away"):
            await catching  # no such record exists, but the ledger reached this height

    run(work)


def test_a_lost_answer_is_asked_for_again(run: Run, blocks: list[Block]) -> None:
    async def work(world: World) -> None:
        point = world.decide(blocks, NEAR)
        world.decide(blocks, FAR)
        losses = [NEAR, FAR]

        def should_drop(sender: str, _receiver: str, message: Wire) -> bool:
            if isinstance(message, BlocksResponse) and sender in losses:
                losses.remove(sender)
                return True
            return False

        world.lost = should_drop
        await world.catch_up(point)
        assert world.here.point == point
        assert world.asked() == [NEAR, FAR, NEAR]

    run(work)


def test_unsolicited_blocks_are_ignored(run: Run, blocks: list[Block]) -> None:
    async def work(world: World) -> None:
        sync = world.syncs[HERE]
        sync.on_message(NEAR, BlocksResponse(blocks))
        catching = asyncio.create_task(world.catch_up(Point(1, world.here.point.record)))
        world.lost = lambda *_: True
        await asyncio.sleep(0)
        assert world.asked() == [NEAR]
        sync.on_message(FAR, BlocksResponse(blocks))
        for _ in range(10):
            await asyncio.sleep(0)
        assert world.here.point.height == 0
        catching.cancel()
        await asyncio.gather(catching, return_exceptions=True)

    run(work)


def test_hash_mismatch_at_the_target_stops_the_validator(run: Run, blocks: list[Block]) -> None:
    async def work(world: World) -> None:
        world.decide(blocks, NEAR)
        with pytest.raises(StoreError, match="move the ledger away"):
            await world.catch_up(Point(6, bytes(32)))

    run(work)


# Snapshots


def large_gap(monkeypatch: pytest.MonkeyPatch, part_bytes: int = 1_000) -> None:
    monkeypatch.setattr(sync_server, "GAP_MAX", 3)
    monkeypatch.setattr(sync_server, "PART_BYTES", part_bytes)


def test_large_gap_is_closed_with_a_snapshot(
    run: Run, blocks: list[Block], bench: Bench, monkeypatch: pytest.MonkeyPatch
) -> None:
    large_gap(monkeypatch)

    async def work(world: World) -> None:
        point = world.decide(blocks, NEAR)
        await world.catch_up(point)
        assert world.here.point == point
        parts = [
            message for message in world.got(SnapshotChunk) if isinstance(message, SnapshotChunk)
        ]
        assert [part.part for part in parts] == list(range(parts[0].parts))
        assert len(parts) > 2
        assert world.got(BlocksResponse) == []
        assert not (world.folder / f"{HERE}.restored").exists()
        assert not world.syncs[NEAR].server.snapshots, "it is not kept in memory"
        block = block_of(world.here, bench.register("cyd"))
        assert world.here.execute(block) is not None
        assert world.ledgers[NEAR].execute(block) is not None
        assert world.here.point == world.ledgers[NEAR].point
        world.ledgers[HERE] = reopen(world.here)
        assert world.here.point == world.ledgers[NEAR].point

    run(work)


def test_blocks_after_the_snapshot_are_fetched_too(
    run: Run, blocks: list[Block], monkeypatch: pytest.MonkeyPatch
) -> None:
    large_gap(monkeypatch)

    async def work(world: World) -> None:
        world.decide(blocks[:5], NEAR)
        point = world.decide(blocks, FAR)
        await world.catch_up(point)
        assert world.here.point == point
        assert [result.record.height for result in world.executed] == [6]

    run(work)


def test_snapshot_is_served_when_payloads_were_erased(run: Run, blocks: list[Block]) -> None:
    async def work(world: World) -> None:
        point = world.decide(blocks, NEAR)
        world.ledgers[NEAR].store._db.execute("DELETE FROM private_payloads")
        await world.catch_up(point)
        assert world.here.point == point
        assert world.got(BlocksResponse) == []
        # a restored ledger in turn serves a snapshot to a peer that lacks earlier blocks
        world.lost = lambda _sender, receiver, _message: receiver == NEAR
        await world.syncs[FAR].to(point)
        assert world.ledgers[FAR].point == point

    run(work)


@pytest.mark.parametrize("which", ["first", "middle", "last"])
def test_lost_chunk_is_fetched_eventually(
    run: Run, blocks: list[Block], monkeypatch: pytest.MonkeyPatch, which: str
) -> None:
    large_gap(monkeypatch)

    async def work(world: World) -> None:
        point = world.decide(blocks, NEAR)
        losses = 1

        def should_drop(_sender: str, _receiver: str, message: Wire) -> bool:
            nonlocal losses
            if not isinstance(message, SnapshotChunk) or not losses:
                return False
            wanted = {"first": 0, "middle": 1, "last": message.parts - 1}[which]
            losses -= message.part == wanted
            return message.part == wanted

        world.lost = should_drop
        await world.catch_up(point)
        assert world.here.point == point
        assert losses == 0

    run(work)


def test_discarded_snapshot_restarts_the_transfer(
    run: Run, blocks: list[Block], monkeypatch: pytest.MonkeyPatch
) -> None:
    large_gap(monkeypatch)

    async def work(world: World) -> None:
        point = world.decide(blocks, NEAR)
        forgotten = 0

        def forget(_sender: str, _receiver: str, message: Wire) -> bool:
            nonlocal forgotten
            if isinstance(message, SnapshotChunkRequest) and not forgotten:
                forgotten = 1
                world.syncs[NEAR].server.drop_snapshots(7)
            return False

        world.decide(blocks, FAR)
        world.lost = forget
        await world.catch_up(point)
        assert world.here.point == point
        assert BlocksResponse([]) in world.got(BlocksResponse)

    run(work)


def test_an_erasure_leaves_later_snapshots_alone(
    run: Run, blocks: list[Block], monkeypatch: pytest.MonkeyPatch
) -> None:
    """The erasure may be waiting for the checkpoint of the very peer that fetches one."""
    large_gap(monkeypatch)

    async def work(world: World) -> None:
        point = world.decide(blocks, NEAR)
        world.lost = lambda *_: bool(world.syncs[NEAR].server.drop_snapshots(6))
        await world.catch_up(point)
        assert world.asked() == [NEAR]

    run(work)


def test_a_snapshot_that_outlasts_the_wait_is_fetched_at_the_next_turn(
    run: Run, blocks: list[Block], monkeypatch: pytest.MonkeyPatch
) -> None:
    large_gap(monkeypatch)
    late_s, taken = 1.5 * sync_module.SNAPSHOT_WAITS_S, []

    async def take_slowly(function: Callable[..., object], folder: Path) -> object:
        taken.append(folder.name)
        assert len(taken) < 5, "every snapshot arrives while another peer is asked"
        await asyncio.sleep(late_s)
        return function(folder)

    monkeypatch.setattr(asyncio, "to_thread", take_slowly)
    monkeypatch.setattr(sync_server, "KEEP_S", 1.0)

    async def work(world: World) -> None:
        point = world.decide(blocks, NEAR, FAR)
        await world.catch_up(point)
        assert taken == [NEAR, FAR]
        world.syncs[NEAR].on_message(HERE, BlocksRequest(1))
        await world.until(lambda: HERE in world.syncs[FAR].server.snapshots)
        assert taken == [NEAR, FAR], "the next one is begun only after a pause"
        asyncio.get_running_loop().advance(sync_server.KEEP_S)
        await asyncio.sleep(0.001)
        assert not world.syncs[FAR].server.snapshots, "the unused one is released"

    run(work)


def test_one_late_chunk_does_not_restart_the_transfer(
    run: Run, blocks: list[Block], monkeypatch: pytest.MonkeyPatch
) -> None:
    large_gap(monkeypatch)

    async def work(world: World) -> None:
        def delay(sender: str, receiver: str, message: Wire) -> bool:
            is_late = isinstance(message, SnapshotChunk) and message.part == 1
            if is_late:
                arguments = sender, receiver, encode_message(message)
                late_s = 3 * sync_module.ANSWER_WAITS_S
                asyncio.get_running_loop().call_later(late_s, world._arrives, *arguments)
            assert world.asked() == [NEAR]
            return is_late

        world.lost = delay
        await world.catch_up(world.decide(blocks, NEAR))

    run(work)


@pytest.mark.parametrize(("awaited", "stale_part"), [(BlocksRequest, 2), (SnapshotChunkRequest, 0)])
def test_a_chunk_for_an_earlier_request_is_ignored(run, blocks, monkeypatch, awaited, stale_part):
    large_gap(monkeypatch)

    async def work(world: World) -> None:
        def send_stale_chunk_first(_sender: str, _receiver: str, message: Wire) -> bool:
            assert world.asked() == [NEAR]
            if isinstance(message, awaited):
                chunk = SnapshotChunk(len(blocks), stale_part, 9, bytes(sync_server.PART_BYTES))
                world.syncs[HERE].on_message(NEAR, chunk)
            return False

        world.lost = send_stale_chunk_first
        point = world.decide(blocks, NEAR)
        await world.catch_up(point)
        assert world.here.point == point

    run(work)


def test_two_concurrent_requesters_both_catch_up(
    run: Run, blocks: list[Block], monkeypatch: pytest.MonkeyPatch
) -> None:
    large_gap(monkeypatch)

    async def work(world: World) -> None:
        point = world.decide(blocks, NEAR)
        await asyncio.gather(world.catch_up(point), world.syncs[FAR].to(point))
        assert world.here.point == world.ledgers[FAR].point == point

    run(work)


def test_a_peer_gets_only_so_many_snapshots_and_chunks(run, blocks, monkeypatch):
    large_gap(monkeypatch)
    monkeypatch.setattr(sync_server, "PAUSE_FACTOR", 0)

    async def work(world: World) -> None:
        world.decide(blocks, NEAR)
        sent = []
        server = sync_server.SyncServer(world.ledgers[NEAR], lambda _, item: sent.append(item))

        async def request_first_chunk(peer):
            """Ask for a snapshot and then for its first chunk; return how often that came."""
            sent.clear()
            server.serve_blocks(peer, 1)
            await asyncio.gather(*asyncio.all_tasks() - {asyncio.current_task()})
            for _ in range(100):
                server.serve_chunk(peer, len(blocks), 0)
            return sum(isinstance(item, SnapshotChunk) for item in sent)

        counts = [await request_first_chunk(HERE) for _ in range(sync_server.BURST)]
        assert counts == [sent[1].parts + sync_server.REPEATS_MAX] * sync_server.BURST
        assert await request_first_chunk(HERE) == 0
        assert await request_first_chunk(FAR) == counts[0]
        asyncio.get_running_loop().advance(sync_server.INTERVAL_S)
        assert await request_first_chunk(HERE) == counts[0]

    run(work)


def test_nonexistent_chunk_is_not_served(run: Run, blocks: list[Block]) -> None:
    async def work(world: World) -> None:
        world.decide(blocks, NEAR)
        sync = world.syncs[NEAR]
        snapshot = sync.server.snapshots[HERE] = sync_server.SnapshotFile(6, BytesIO(bytes(10)), 1)
        sync.on_message(HERE, SnapshotChunkRequest(6, 7))
        sync.on_message(HERE, SnapshotChunkRequest(5, 0))
        assert world.got(SnapshotChunk) == []
        sync.on_message(FAR, SnapshotChunkRequest(6, 0))
        assert sync.server.snapshots == {HERE: snapshot}, "only its peer can finish it"

    run(work)


def test_a_damaged_snapshot_is_refused_and_the_ledger_stays(
    run: Run, blocks: list[Block], monkeypatch: pytest.MonkeyPatch
) -> None:
    large_gap(monkeypatch)

    async def work(world: World) -> None:
        point = world.decide(blocks, NEAR)
        world.decide(blocks[:1], HERE)
        before = on_disk(world.here)
        real = sync_server.take_snapshot

        def damaged_snapshot(folder: Path) -> object:
            snapshot = real(folder)
            snapshot.file.seek(-50, 2)
            snapshot.file.write(bytes(50))
            return snapshot

        monkeypatch.setattr(sync_server, "take_snapshot", damaged_snapshot)
        with pytest.raises(Exception, match="snapshot 6 of val-2"):
            await world.catch_up(point)
        assert on_disk(world.here) == before
        assert not (world.folder / f"{HERE}.restored").exists()

    run(work)


def test_partial_restore_from_a_crash_is_removed(
    run: Run, blocks: list[Block], monkeypatch: pytest.MonkeyPatch
) -> None:
    large_gap(monkeypatch)

    async def work(world: World) -> None:
        point = world.decide(blocks, NEAR)
        left = world.folder / f"{HERE}.restored"
        shutil.copytree(world.here.store.folder, left)
        await world.catch_up(point)
        assert world.here.point == point
        assert not left.exists()
        world.here.close()
        again = LedgerStore.open(world.here.store.folder)
        assert again.height() == point.height
        again.close()

    run(work)


def test_validator_without_peers_cannot_catch_up(tmp_path: Path, bench: Bench) -> None:
    async def work() -> None:
        ledger = new_ledger(tmp_path / "ledger", bench)
        sync = LedgerSync(ledger, [], lambda _peer, _message: None, lambda _result: None)
        with pytest.raises(StoreError, match="no peer to fetch it from"):
            await sync.to(Point(1, bytes(32)))
        ledger.close()

    run_on_idle_clock(work())
