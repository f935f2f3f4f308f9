"""State sync between two adapters gives the same state, or leaves the ledger empty."""

import threading
from pathlib import Path

import pytest
from tests.support.ledger_harness import OPERATOR, Bench
from tests.unit.node.cometbft.dialogue import Dialogue, blocks_of_a_slot

from gridpact.core.codec import sha256
from gridpact.node import audit_ledger
from gridpact.node.cometbft import messages as abci
from gridpact.node.cometbft import snapshots
from gridpact.node.cometbft.snapshots import KEPT, make_tick


@pytest.fixture(autouse=True)
def _small_chunks(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(snapshots, "CHUNK_BYTES", 500)


@pytest.fixture
def giver(tmp_path: Path) -> Dialogue:
    """A validator that takes a snapshot after every block, at the end of its slot."""
    giver = Dialogue(tmp_path / "giver", Bench(), 1)
    giver.begin()
    for number, transactions in enumerate(blocks_of_a_slot(giver.bench)):
        if number == 3:
            giver.block()
        giver.block(*transactions)
    return giver


@pytest.fixture
def taker(tmp_path: Path) -> Dialogue:
    return Dialogue(tmp_path / "taker", Bench())


def list_snapshots(giver: Dialogue) -> tuple[abci.Snapshot, ...]:
    return giver.ask(abci.LIST_SNAPSHOTS, abci.Empty(), abci.ResponseListSnapshots).snapshots


def chunk(giver: Dialogue, snapshot: abci.Snapshot, index: int) -> bytes:
    request = abci.RequestLoadSnapshotChunk(snapshot.height, snapshot.format, index)
    return giver.ask(abci.LOAD_SNAPSHOT_CHUNK, request, abci.ResponseLoadSnapshotChunk).chunk


def offer(taker: Dialogue, snapshot: abci.Snapshot, app_hash: bytes) -> int:
    request = abci.RequestOfferSnapshot(snapshot, app_hash)
    return taker.ask(abci.OFFER_SNAPSHOT, request, abci.ResponseResult).result


def apply(taker: Dialogue, index: int, data: bytes) -> abci.ResponseApplySnapshotChunk:
    request = abci.RequestApplySnapshotChunk(index, data, "peer")
    return taker.ask(abci.APPLY_SNAPSHOT_CHUNK, request, abci.ResponseApplySnapshotChunk)


def test_a_snapshot_gives_state_and_height(giver: Dialogue, taker: Dialogue) -> None:
    offer_list = list_snapshots(giver)
    assert len(offer_list) == KEPT
    last = offer_list[-1]
    assert last.height == giver.adapter.height
    assert last.chunks > 2
    assert offer(taker, last, giver.adapter.application.last_hash) == abci.ACCEPT
    for index in range(last.chunks):
        answer = apply(taker, index, chunk(giver, last, index))
        assert answer == abci.ResponseApplySnapshotChunk(abci.ACCEPT)
    assert taker.info() == giver.info()
    again = taker.crash()
    assert again.info() == giver.info()
    root = giver.adapter.application.state_map.root
    assert again.adapter.application.state_map.root == root


def test_the_chain_goes_on_from_a_snapshot(giver: Dialogue, taker: Dialogue) -> None:
    last = list_snapshots(giver)[-1]
    offer(taker, last, giver.adapter.application.last_hash)
    for index in range(last.chunks):
        apply(taker, index, chunk(giver, last, index))
    more = giver.bench.register("cyd")
    answers = [dialogue.block(more) for dialogue in (giver, taker)]
    assert answers[0] == answers[1]
    taker.adapter.close()
    assert audit_ledger(taker.folder / "ledger").violations == []


def test_corrupt_chunk_is_refetched_from_another_peer(giver: Dialogue, taker: Dialogue) -> None:
    last = list_snapshots(giver)[-1]
    offer(taker, last, giver.adapter.application.last_hash)
    good = chunk(giver, last, 0)
    answer = apply(taker, 0, good[:-1] + b"\x00")
    assert answer == abci.ResponseApplySnapshotChunk(abci.RETRY_CHUNK, (0,), ("peer",))
    assert apply(taker, 0, good).result == abci.ACCEPT
    assert apply(taker, 2, chunk(giver, last, 2)).result == abci.ABORT


def test_a_snapshot_of_another_record_is_rejected(giver: Dialogue, taker: Dialogue) -> None:
    older, last = list_snapshots(giver)[-2:]
    before = taker.info()
    assert offer(taker, older, giver.adapter.application.last_hash) == abci.ACCEPT
    results = [
        apply(taker, index, chunk(giver, older, index)).result for index in range(older.chunks)
    ]
    assert abci.REJECT_APPLIED in results[:-1], "the record is at the start of the file"
    assert taker.info() == before
    assert taker.crash().info() == before
    assert apply(taker, 0, b"").result == abci.ABORT
    assert last.height > older.height


def test_a_purge_deletes_the_chunks_received_so_far(giver: Dialogue, taker: Dialogue) -> None:
    last = list_snapshots(giver)[-1]
    offer(taker, last, giver.adapter.application.last_hash)
    for index in range(last.chunks - 1):
        apply(taker, index, chunk(giver, last, index))
    assert list(taker.folder.glob("*restored*"))
    taker.adapter.purge()
    assert not list(taker.folder.glob("*restored*"))


@pytest.mark.parametrize("is_purged", [False, True])
def test_blocks_continue_while_a_large_snapshot_is_written(giver, monkeypatch, is_purged):
    expected = list_snapshots(giver)[-1]
    giver.adapter.purge()
    write, resumed = snapshots.write_snapshot, threading.Event()

    def write_slowly(ledger, file, begun):
        write(ledger, file, begun=lambda: (begun(), resumed.wait()))

    monkeypatch.setattr(snapshots, "write_snapshot", write_slowly)
    monkeypatch.setattr(snapshots, "BACKGROUND_BYTES", 0)
    giver.adapter.take_snapshot()
    giver.block(giver.bench.register("cyd"))
    assert list_snapshots(giver) == ()
    giver.adapter._blocks_kept = 1
    assert giver.adapter.compute_retain_height() == expected.height
    if is_purged:
        giver.adapter.purge()
    resumed.set()
    giver.adapter.snapshots._writer.join()
    assert list_snapshots(giver) == (() if is_purged else (expected,))
    assert (giver.folder / "snapshots").exists() != is_purged


def test_invalid_offer_is_rejected(giver: Dialogue, taker: Dialogue) -> None:
    last, name = list_snapshots(giver)[-1], giver.adapter.application.last_hash
    hashes = sha256(b"") * 2
    for snapshot, result in (
        (abci.Snapshot(9, 2, 1, b"", hashes[:32]), abci.REJECT_FORMAT),
        (abci.Snapshot(9, 1, 1, b"", hashes), abci.REJECT_SNAPSHOT),
        (abci.Snapshot(9, 1, 0, b"", b""), abci.REJECT_SNAPSHOT),
    ):
        assert offer(taker, snapshot, name) == result
    assert offer(taker, last, b"") == abci.REJECT_SNAPSHOT
    assert offer(giver, last, name) == abci.ABORT, "it has a ledger"


def test_snapshots_are_not_served_unless_configured(taker: Dialogue) -> None:
    taker.begin()
    taker.block(taker.bench.register("ann"))
    assert list_snapshots(taker) == ()
    assert chunk(taker, abci.Snapshot(1, 1), 0) == b""
    assert not (taker.folder / "snapshots").exists()


def test_a_tick_stays_in_the_mempool_until_its_height_and_is_never_proposed(
    giver: Dialogue,
) -> None:
    height = giver.adapter.height
    tick = make_tick(height + 2)
    assert giver.check(make_tick(height + 3)).code != 0
    for _ in range(2):
        assert giver.check(tick).code == 0
        assert giver.prepare(tick) == ()
        giver.block()
    assert giver.check(tick).code != 0


def test_blocks_are_pruned_only_below_every_snapshot(giver: Dialogue) -> None:
    def commit_empty_block() -> int:
        giver.finalize(giver.request())
        return giver.commit().retain_height

    tip, oldest = giver.adapter.height, list_snapshots(giver)[0].height
    assert commit_empty_block() == 0
    giver.adapter._blocks_kept = 7
    assert commit_empty_block() == giver.adapter.height - 6 < oldest
    giver.adapter._blocks_kept = 1
    assert commit_empty_block() == oldest
    giver.adapter.purge()
    assert commit_empty_block() == tip, "the next snapshot is of this block"


def test_a_snapshot_on_demand_is_of_the_last_ledger_block(giver: Dialogue) -> None:
    last = list_snapshots(giver)[-1]
    giver.block()
    proposed = giver.bench.register("cyd")
    giver.bring(proposed)
    assert giver.accepts(giver.request(proposed[0]))
    giver.adapter.purge()
    assert list_snapshots(giver) == ()
    giver.adapter.take_snapshot()
    assert list_snapshots(giver) == (last,)


def test_a_purge_leaves_only_payloads_that_can_still_be_committed(giver: Dialogue) -> None:
    def is_on_disk(payload: bytes) -> bool:
        return any(payload in path.read_bytes() for path in giver.folder.glob("payloads.sqlite*"))

    bench = giver.bench
    lost = bench.deposit("ann", 1)
    bench.wallet.resume(OPERATOR, bench.wallet.next_nonce(OPERATOR) - 2)
    committed, pending = bench.deposit("ann", 2), bench.deposit("ann", 3)
    assert giver.adapter.take(*lost)
    assert giver.accepts(giver.request(lost[0]))
    giver.block(committed)
    assert giver.adapter.take(*pending)
    assert giver.accepts(giver.request(pending[0]))
    assert all(is_on_disk(payload) for _, payload in (lost, committed, pending))
    giver.adapter.purge()
    assert [is_on_disk(payload) for _, payload in (lost, committed, pending)] == [
        False,
        False,
        True,
    ]
    assert not (giver.folder / "snapshots").exists()
