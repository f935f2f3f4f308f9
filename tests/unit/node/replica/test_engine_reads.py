"""The engine port of a Raft validator: linearizable reads, catch-up and failure."""

import asyncio
import shutil
from pathlib import Path

import pytest
from tests.support.ledger_harness import Bench
from tests.support.waiting import HANG_S
from tests.unit.node.replica.engine_rig import ME, OTHER, THIRD, Rig, Run, turn
from tests.unit.node.replica.ledgers import block_of, execute_block, new_ledger

from gridpact.consensus.state_machine import (
    Compact,
    Overdue,
    ReadReady,
    ReadRequest,
    Refused,
    Restore,
)
from gridpact.core.codec import encode
from gridpact.core.errors import InputError, StoreError
from gridpact.core.model import Clock, Party
from gridpact.ledger.kernel.blocks import Receipt
from gridpact.ledger.rules.keys import CLOCK, party_key
from gridpact.node.replica import reads as reads_module
from gridpact.node.replica import retained_blocks
from gridpact.node.replica.blocks import (
    BlocksRequest,
    BlocksResponse,
    ForwardedTransactions,
    Point,
    ReadIndexRequest,
    ReadIndexResponse,
)

# Reading


def test_leader_reads_after_confirming_its_leadership(run: Run) -> None:
    async def work(rig: Rig) -> None:
        rig.lead()
        reading = asyncio.create_task(rig.engine.values([CLOCK, "party/nobody"]))
        await turn()
        (asked,) = rig.fed
        assert isinstance(asked, ReadRequest)
        assert not reading.done()
        rig.engine.on_output(ReadReady(asked.token, 0))
        clock, nobody = await reading
        assert isinstance(clock, Clock)
        assert nobody is None

    run(work)


def test_read_sees_all_earlier_commits(run: Run) -> None:
    async def work(rig: Rig) -> None:
        rig.lead()
        reading = asyncio.create_task(rig.engine.values([party_key("prices")]))
        proving = asyncio.create_task(rig.engine.query(party_key("prices")))
        await turn()
        rig.decide(block_of(rig.ledger, rig.bench.tariff()))
        for asked in tuple(rig.fed):
            assert isinstance(asked, ReadRequest)
            rig.engine.on_output(ReadReady(asked.token, 1))
        (party,) = await reading
        assert isinstance(party, Party)
        assert party.nonce == 1
        result = await proving
        assert result.entry is not None
        assert (result.record.height, result.entry.value) == (1, party)

    run(work)


def test_nothing_is_proved_before_the_first_block(run: Run) -> None:
    async def work(rig: Rig) -> None:
        rig.lead()
        proving = asyncio.create_task(rig.engine.query(CLOCK))
        await turn()
        rig.engine.on_output(ReadReady(rig.fed[0].token, 0))  # type: ignore[union-attr]
        with pytest.raises(InputError, match="before the first block"):
            await proving

    run(work)


def test_follower_reads_once_it_reaches_the_leaders_height(run: Run) -> None:
    async def work(rig: Rig) -> None:
        rig.follow()
        reading = asyncio.create_task(rig.engine.values([party_key("prices")]))
        await turn()
        ((peer, asked),) = rig.sent
        assert isinstance(asked, ReadIndexRequest)
        assert peer == OTHER
        rig.say(OTHER, ReadIndexResponse(asked.token, 1))
        await turn()
        assert not reading.done(), "its ledger is at 0"
        rig.decide(block_of(rig.ledger, rig.bench.tariff()))
        (party,) = await reading
        assert isinstance(party, Party)
        assert party.nonce == 1

    run(work)


def test_leader_answers_read_requests_of_peers(run: Run) -> None:
    async def work(rig: Rig) -> None:
        rig.lead()
        rig.decide(block_of(rig.ledger))
        rig.say(OTHER, ReadIndexRequest(41))
        rig.say(THIRD, ReadIndexRequest(41))
        first, second = rig.fed
        assert isinstance(first, ReadRequest)
        assert isinstance(second, ReadRequest)
        rig.engine.on_output(ReadReady(second.token, 1))
        rig.engine.on_output(Refused(first.token, ""))
        rig.engine.on_output(ReadReady(first.token, 1))
        assert rig.sent == [(THIRD, ReadIndexResponse(41, 1))]

    run(work)


def test_pending_peer_reads_are_limited(run: Run, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(reads_module, "READS_MAX", 2)

    async def work(rig: Rig) -> None:
        rig.lead()
        for token in range(4):
            rig.say(OTHER, ReadIndexRequest(token))
        assert len(rig.fed) == 2

    run(work)


def test_read_is_repeated_after_a_leader_change(run: Run) -> None:
    async def work(rig: Rig) -> None:
        reading = asyncio.create_task(rig.engine.values([CLOCK]))
        await turn()
        assert (rig.fed, rig.sent) == ([], [])
        rig.follow()
        await rig.until(lambda: len(rig.sent) == 1)
        rig.follow(THIRD, term=2)
        await rig.until(lambda: len(rig.sent) == 2)
        rig.lead(term=3)
        await rig.until(lambda: bool(rig.fed))
        (first, earlier), (second, other) = rig.sent
        assert (first, second) == (OTHER, THIRD)
        assert isinstance(earlier, ReadIndexRequest)
        assert isinstance(other, ReadIndexRequest)
        rig.engine.on_output(ReadReady(rig.fed[0].token, 0))  # type: ignore[union-attr]
        assert isinstance((await reading)[0], Clock)
        assert len(rig.engine._reads) == 0
        rig.say(OTHER, ReadIndexResponse(earlier.token, 99))  # a late response that no read awaits
        assert len(rig.engine._reads) == 0

    run(work)


def test_response_of_the_previous_leader_remains_valid(run: Run) -> None:
    """With one block per leader, the read's own block ends the leader's turn."""

    async def work(rig: Rig) -> None:
        rig.follow()
        reading = asyncio.create_task(rig.engine.values([CLOCK]))
        await rig.until(lambda: len(rig.sent) == 1)
        rig.follow(THIRD, term=2)
        await rig.until(lambda: len(rig.sent) == 2)
        (_, asked), _ = rig.sent
        assert isinstance(asked, ReadIndexRequest)
        rig.say(OTHER, ReadIndexResponse(asked.token, 0))
        assert isinstance((await reading)[0], Clock)
        assert len(rig.engine._reads) == 0

    run(work)


def test_rejected_or_unanswered_read_is_retried(run: Run, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(reads_module, "RETRY_S", 0.001)
    monkeypatch.setattr(reads_module, "WAIT_S", 0.01)

    async def work(rig: Rig) -> None:
        rig.lead()
        reading = asyncio.create_task(rig.engine.values([CLOCK]))
        await rig.until(lambda: len(rig.fed) == 1)
        rig.engine.on_output(Refused(rig.fed[0].token, ""))  # type: ignore[union-attr]
        await rig.until(lambda: len(rig.fed) == 2)
        await rig.until(lambda: Overdue() in rig.fed)  # no response, so the leader may have failed
        monkeypatch.setattr(reads_module, "WAIT_S", HANG_S)
        await rig.until(lambda: isinstance(rig.fed[-1], ReadRequest))
        rig.engine.on_output(ReadReady(rig.fed[-1].token, 0))  # type: ignore[union-attr]
        assert isinstance((await reading)[0], Clock)

    run(work)


def test_cancelled_read_is_discarded(run: Run) -> None:
    async def work(rig: Rig) -> None:
        rig.lead()
        reading = asyncio.create_task(rig.engine.values([CLOCK]))
        await turn()
        reading.cancel()
        await asyncio.gather(reading, return_exceptions=True)
        assert len(rig.engine._reads) == 0
        rig.engine.on_output(ReadReady(rig.fed[0].token, 0))  # type: ignore[union-attr]
        assert rig.failures == []

    run(work)


# Catching up


def test_commits_wait_until_compacted_blocks_are_fetched(
    run: Run, tmp_path: Path, bench: Bench
) -> None:
    ahead = new_ledger(tmp_path / "ahead", bench)
    ann, tariff = bench.register("ann"), bench.tariff()
    first = execute_block(ahead, [ann])
    point = ahead.point
    second = execute_block(ahead, [tariff])
    ahead.close()

    async def work(rig: Rig) -> None:
        rig.follow()
        await rig.submit(ann, tariff)
        waiting = rig.waits(ann, tariff)
        rig.engine.on_output(Restore(7, encode(point)))
        rig.decide(second)
        rig.lead(term=2)
        await turn()
        assert rig.wanted == [point]
        assert rig.ledger.point.height == 0
        assert rig.engine.leadership.leader == OTHER, (
            "in order: it does not lead before it is there"
        )
        result = rig.ledger.execute(first)
        assert result is not None
        rig.engine.after_block(result)
        rig.caught_up.set()
        outcomes = await asyncio.gather(*waiting)
        assert all(isinstance(receipt, Receipt) for receipt in outcomes)
        assert rig.ledger.point == Point(2, rig.ledger.application.last_hash)
        assert rig.engine.leadership.leader == ME

    run(work)


def test_nothing_is_proposed_while_catching_up(run: Run) -> None:
    """The proposal would build on a stale tip."""

    async def work(rig: Rig) -> None:
        rig.lead()
        rig.engine.on_output(Restore(7, encode(Point(3, bytes(32)))))
        await rig.submit(rig.bench.register("ann"))
        assert rig.fed == []
        rig.caught_up.set()
        await rig.until(lambda: len(rig.proposals()) == 1)

    run(work)


def test_catch_ups_run_in_sequence(run: Run) -> None:
    async def work(rig: Rig) -> None:
        points = [Point(height, bytes(32)) for height in (3, 5)]
        for point in points:
            rig.engine.on_output(Restore(point.height, encode(point)))
        rig.decide(block_of(rig.ledger))
        await turn()
        assert rig.wanted == points[:1]
        rig.caught_up.set()
        rig.caught_up = asyncio.Event()
        await turn()
        assert rig.wanted == points
        assert rig.ledger.point.height == 0, "the decision waits for the second too"
        rig.caught_up.set()
        await turn()
        assert rig.ledger.point.height == 1

    run(work)


def test_snapshot_wakes_pending_reads(run: Run, tmp_path: Path, bench: Bench) -> None:
    """A snapshot brings no blocks, and the next block may be a long time away."""
    ahead = new_ledger(tmp_path / "ahead", bench)
    execute_block(ahead, [bench.tariff()])
    point = ahead.point
    ahead.close()

    async def work(rig: Rig) -> None:
        rig.follow()
        reading = asyncio.create_task(rig.engine.values([party_key("prices")]))
        await turn()
        rig.say(OTHER, ReadIndexResponse(rig.sent[0][1].token, 1))  # type: ignore[attr-defined]
        rig.engine.on_output(Restore(7, encode(point)))
        await turn()
        assert not reading.done()
        rig.ledger.begin_with(tmp_path / "ahead")
        rig.caught_up.set()
        (party,) = await reading
        assert isinstance(party, Party)
        assert party.nonce == 1

    run(work)


def test_snapshot_at_or_below_the_tip_is_ignored(run: Run) -> None:
    async def work(rig: Rig) -> None:
        rig.follow()
        block = block_of(rig.ledger, rig.bench.tariff())
        rig.decide(block)
        rig.engine.on_output(Restore(1, encode(rig.ledger.point)))
        rig.engine.on_output(Restore(1, encode(Point(0, rig.ledger.application.genesis_hash))))
        rig.decide(block_of(rig.ledger))
        await turn()
        assert rig.wanted == []
        assert rig.ledger.point.height == 2

    run(work)


def test_failed_catch_up_stops_the_engine(run: Run) -> None:
    async def work(rig: Rig) -> None:
        ann = rig.bench.register("ann")
        await rig.submit(ann)
        (waiting,) = rig.waits(ann)
        rig.engine.on_output(Restore(7, encode(Point(5, bytes(32)))))
        rig.there = StoreError("another record")
        rig.caught_up.set()
        with pytest.raises(StoreError, match="another record"):
            await waiting
        assert rig.failures == [rig.there]

    run(work)


def test_log_is_compacted_after_enough_blocks(run: Run, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(retained_blocks, "PART_BLOCKS", 3)

    async def work(rig: Rig) -> None:
        rig.follow()
        points = []
        for _ in range(10):
            rig.decide(block_of(rig.ledger))
            points.append(rig.ledger.point)
        compacted = [event for event in rig.fed if isinstance(event, Compact)]
        assert compacted == [Compact(3, encode(points[2])), Compact(6, encode(points[5]))]

    run(work)


def test_large_blocks_are_compacted_sooner(run: Run, monkeypatch: pytest.MonkeyPatch) -> None:
    async def work(rig: Rig) -> None:
        rig.follow()
        size = len(encode(block_of(rig.ledger)))
        monkeypatch.setattr(retained_blocks, "PART_BYTES", 3 * size)
        for _ in range(7):
            rig.decide(block_of(rig.ledger))
        compacted = [event.height for event in rig.fed if isinstance(event, Compact)]
        assert compacted == [3]

    run(work)


def test_transaction_skipped_by_a_snapshot_is_not_reported_as_rejected(
    run: Run, tmp_path: Path, bench: Bench
) -> None:
    ahead = new_ledger(tmp_path / "ahead", bench)
    ann = bench.register("ann")
    execute_block(ahead, [ann])
    point = ahead.point
    ahead.close()

    async def work(rig: Rig) -> None:
        rig.follow()
        await rig.submit(ann)
        (waiting,) = rig.waits(ann)
        rig.engine.on_output(Restore(7, encode(point)))
        await turn()
        copied = rig.ledger.store.folder.with_name("copied")
        shutil.copytree(tmp_path / "ahead", copied)
        rig.ledger.begin_with(copied)
        rig.caught_up.set()
        with pytest.raises(InputError, match="ask another validator"):
            await waiting
        assert rig.failures == []

    run(work)


# Failure


def test_failure_reaches_all_pending_requests(run: Run) -> None:
    async def work(rig: Rig) -> None:
        rig.follow()
        ann = rig.bench.register("ann")
        await rig.submit(ann)
        (waiting,) = rig.waits(ann)
        reading = asyncio.create_task(rig.engine.values([CLOCK]))
        await turn()
        rig.engine.fail(StoreError("the disk is full"))
        rig.engine.fail(StoreError("later"))
        for asked in (
            waiting,
            reading,
            rig.engine.submit(*rig.bench.register("bob")),
            rig.engine.values([CLOCK]),
            rig.engine.query(CLOCK),
        ):
            with pytest.raises(StoreError, match="full"):
                await asked

    run(work)


def test_failure_reaches_a_read_that_waits_for_a_leader(run: Run) -> None:
    async def work(rig: Rig) -> None:
        reading = asyncio.create_task(rig.engine.values([CLOCK]))
        await turn()
        rig.engine.fail(StoreError("the disk is full"))
        with pytest.raises(StoreError, match="full"):
            await reading

    run(work)


def test_failed_block_write_stops_the_engine(run: Run, monkeypatch: pytest.MonkeyPatch) -> None:
    """The in-memory state is ahead of the disk, so nothing more may be executed on it."""

    async def work(rig: Rig) -> None:
        rig.lead()
        ann = rig.bench.register("ann")
        await rig.submit(ann)
        (waiting,) = rig.waits(ann)
        error = StoreError("the disk is full")

        def full(*_: object) -> None:
            raise error

        with monkeypatch.context() as patch:
            patch.setattr(rig.ledger.store, "save_block", full)
            rig.decide(rig.proposals()[0][1])
        with pytest.raises(StoreError, match="full"):
            await waiting
        assert rig.failures == [error]
        rig.say(OTHER, ForwardedTransactions([rig.bench.tariff()]))
        rig.decide(block_of(rig.ledger, rig.bench.tariff()))
        rig.lead(term=2)
        await turn()
        assert rig.ledger.store.height() == 0
        assert len(rig.proposals()) == 1
        assert rig.failures == [error]

    run(work)


def test_stopped_engine_raises(run: Run) -> None:
    async def work(rig: Rig) -> None:
        ann = rig.bench.register("ann")
        await rig.submit(ann)
        (waiting,) = rig.waits(ann)
        await turn()
        await rig.engine.close()
        with pytest.raises(StoreError, match="was stopped"):
            await waiting

    run(work)


@pytest.mark.parametrize("data", [b"", b"\x07", b"\xff\x91\x01", b"\x00", b"\x01\x91\xff"])
def test_malformed_peer_message_is_dropped(run: Run, data: bytes) -> None:
    async def work(rig: Rig) -> None:
        rig.lead()
        rig.engine.on_message(OTHER, data)
        assert (rig.fed, rig.sent, rig.failures) == ([], [], [])

    run(work)


def test_sync_messages_are_routed_to_the_catch_up(run: Run) -> None:
    async def work(rig: Rig) -> None:
        for message in (BlocksRequest(1), BlocksResponse([])):
            rig.say(THIRD, message)
        assert rig.words == [(THIRD, BlocksRequest(1)), (THIRD, BlocksResponse([]))]

    run(work)
