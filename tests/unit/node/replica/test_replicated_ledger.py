"""The replicated ledger: which committed blocks are executed and which are skipped."""

import contextlib
import shutil
import sqlite3
from collections.abc import Callable
from pathlib import Path

import msgspec
import pytest
from tests.support.ledger_harness import Bench
from tests.unit.node.replica.ledgers import (
    a_slot_of_blocks,
    block_of,
    execute_block,
    new_ledger,
    on_disk,
    propose_block,
    receipt_in,
    reopen,
)

from gridpact.core.codec import decode, encode, sha256
from gridpact.core.errors import InputError, StoreError
from gridpact.core.model import Verdict
from gridpact.node import LedgerStore
from gridpact.node.engine.identity import EMBEDDED
from gridpact.node.replica import replicated_ledger as replicated_module
from gridpact.node.replica.blocks import Block, Point
from gridpact.node.replica.replicated_ledger import ReplicatedLedger
from gridpact.node.storage.snapshot import restore_ledger, snapshot_ledger

MANY = 1_000
BYTES_MAX = 2**20


@pytest.fixture
def bench() -> Bench:
    return Bench()


@pytest.fixture
def ledger(tmp_path: Path, bench: Bench) -> ReplicatedLedger:
    return new_ledger(tmp_path / "ledger", bench)


def passed_over(ledger: ReplicatedLedger, block: Block) -> None:
    """Assert that a block is skipped, changing neither memory nor disk."""
    before, root, point = on_disk(ledger), ledger.application.state_map.root, ledger.point
    entries = dict(ledger.application.state.entries)
    count = ledger.passed_over
    assert ledger.execute(block) is None
    assert ledger.passed_over == count + 1
    assert on_disk(ledger) == before
    assert (ledger.application.state_map.root, ledger.point) == (root, point)
    assert ledger.application.state.entries == entries


def test_committed_block_is_executed_once(ledger: ReplicatedLedger, bench: Bench) -> None:
    ann = bench.register("ann")
    block = propose_block(ledger, ann)
    assert block is not None
    result = ledger.execute(decode(Block, encode(block)))
    assert result is not None
    assert [receipt.verdict for receipt in result.receipts] == [Verdict.ACCEPTED]
    assert receipt_in(ledger, sha256(ann[0])) == result.receipts[0]
    assert ledger.point.height == 1
    passed_over(ledger, block)
    ledger.close()


@pytest.mark.parametrize("change", ["parent", "height-below", "height-above", "genesis"])
def test_block_that_does_not_extend_the_tip_is_skipped(
    ledger: ReplicatedLedger, bench: Bench, change: str
) -> None:
    """A deposed leader may leave a block whose parent is another record or a future one."""
    execute_block(ledger, [bench.register("ann")])
    block = block_of(ledger, bench.register("bob"))
    other = {
        "parent": msgspec.structs.replace(block, parent=bytes(32)),
        "height-below": msgspec.structs.replace(block, height=1),
        "height-above": msgspec.structs.replace(block, height=3),
        "genesis": msgspec.structs.replace(block, parent=ledger.application.genesis_hash),
    }[change]
    passed_over(ledger, other)
    assert ledger.execute(block) is not None, "the right one still follows"
    ledger.close()


def test_block_that_lost_to_a_sibling_is_skipped(ledger: ReplicatedLedger, bench: Bench) -> None:
    ann, tariff = bench.register("ann"), bench.tariff()
    first, second = block_of(ledger, ann), block_of(ledger, tariff)
    assert ledger.execute(first) is not None
    passed_over(ledger, second)
    assert receipt_in(ledger, sha256(tariff[0])) is None
    ledger.close()


@pytest.mark.parametrize("payload", [b"", b"another"])
def test_block_with_a_missing_payload_is_skipped(
    ledger: ReplicatedLedger, bench: Bench, payload: bytes
) -> None:
    tariff, ann = bench.tariff(), bench.register("ann")
    passed_over(ledger, block_of(ledger, tariff, (ann[0], payload)))
    execute_block(ledger, [tariff, ann])
    ledger.close()


def test_undecodable_transaction_gets_a_verdict_and_changes_nothing(
    ledger: ReplicatedLedger, bench: Bench
) -> None:
    root = ledger.application.state_map.root
    stranger = bench.bid("nobody", 200_000, 10)
    result = ledger.execute(block_of(ledger, (b"no envelope", b""), stranger))
    assert result is not None
    told = [Verdict(receipt.verdict) for receipt in result.receipts]
    assert told == [Verdict.MALFORMED_ENVELOPE, Verdict.UNKNOWN_SENDER]
    assert ledger.application.state_map.root == root
    assert ledger.blocks(1, MANY, BYTES_MAX)[0].items == [(b"no envelope", b""), stranger]
    ledger.close()


def test_an_empty_block_is_executed(ledger: ReplicatedLedger) -> None:
    assert ledger.execute(block_of(ledger)) is not None
    assert ledger.point.height == 1
    ledger.close()


def test_same_blocks_give_the_same_records(
    tmp_path: Path, ledger: ReplicatedLedger, bench: Bench
) -> None:
    blocks = a_slot_of_blocks(ledger, bench)
    other = new_ledger(tmp_path / "other", bench)
    for block in blocks:
        assert other.execute(block) is not None
    assert other.point == ledger.point
    assert on_disk(other) == on_disk(ledger)
    other.close()
    ledger.close()


def test_restart_resumes_at_the_stored_height(ledger: ReplicatedLedger, bench: Bench) -> None:
    blocks = a_slot_of_blocks(ledger, bench)
    point = ledger.point
    again = reopen(ledger)
    assert again.point == point
    for block in blocks:  # the log replays blocks that the ledger has
        assert again.execute(block) is None
    assert again.passed_over == 0, "they were executed"
    passed_over(again, msgspec.structs.replace(blocks[-1], height=point.height + 1))
    execute_block(again, [bench.register("cyd")])
    assert again.point.height == point.height + 1
    again.close()


@pytest.mark.parametrize("engine", [EMBEDDED, "weighted-raft"])
def test_the_ledger_of_another_engine_is_refused(tmp_path: Path, bench: Bench, engine: str) -> None:
    other = new_ledger(tmp_path / "ledger", bench, engine)
    execute_block(other, [bench.register("ann")])
    before = on_disk(other)
    other.close()
    store = LedgerStore.open(tmp_path / "ledger")
    with pytest.raises(InputError, match=r"created by the engine .*, not by raft"):
        ReplicatedLedger(store, "raft")
    assert list(store._db.iterdump()) == before
    store.close()


def test_failed_write_keeps_the_previous_block(
    ledger: ReplicatedLedger, bench: Bench, monkeypatch: pytest.MonkeyPatch
) -> None:
    execute_block(ledger, [bench.register("ann")])
    before, point = on_disk(ledger), ledger.point
    ledger.store._db.execute("PRAGMA max_page_count = 1")
    big = [bench.register(f"p{number}") for number in range(3_000)]
    with pytest.raises(StoreError, match="full"):
        ledger.execute(block_of(ledger, *big))
    assert on_disk(ledger) == before
    again = reopen(ledger)
    assert again.point == point
    again.close()


# Serving blocks


def test_blocks_are_served_as_committed(
    tmp_path: Path, ledger: ReplicatedLedger, bench: Bench
) -> None:
    blocks = a_slot_of_blocks(ledger, bench)
    assert ledger.blocks(1, MANY, BYTES_MAX) == blocks
    assert ledger.blocks(3, 2, BYTES_MAX) == blocks[2:4]
    assert ledger.blocks(len(blocks) + 1, MANY, BYTES_MAX) == []
    again = reopen(ledger)
    other = new_ledger(tmp_path / "other", bench)
    for block in again.blocks(1, MANY, BYTES_MAX):
        assert other.execute(block) is not None
    assert other.point == again.point
    other.close()
    again.close()


def test_served_blocks_respect_the_size_limit_but_include_at_least_one(
    ledger: ReplicatedLedger, bench: Bench
) -> None:
    blocks = a_slot_of_blocks(ledger, bench)
    size = [sum(len(raw) + len(sealed) for raw, sealed in block.items) for block in blocks]
    assert ledger.blocks(1, MANY, 1) == blocks[:1]
    assert ledger.blocks(1, MANY, size[0] + size[1]) == blocks[:2]
    assert ledger.blocks(1, MANY, size[0] + size[1] - 1) == blocks[:1]
    ledger.close()


def test_blocks_with_erased_payloads_are_not_served(ledger: ReplicatedLedger, bench: Bench) -> None:
    blocks = a_slot_of_blocks(ledger, bench)
    bid = blocks[2].items[0][0]
    selection = "SELECT seq FROM transactions WHERE envelope = ?"
    query = f"DELETE FROM private_payloads WHERE seq = ({selection})"  # noqa: S608
    ledger.store._db.execute(query, (bid,))
    assert ledger.blocks(1, MANY, BYTES_MAX) == blocks[:2]
    assert ledger.blocks(3, MANY, BYTES_MAX) == []
    assert ledger.blocks(4, MANY, BYTES_MAX) == blocks[3:], "those name no payload"
    ledger.close()


# Restoring from a snapshot


@pytest.fixture
def behind(
    tmp_path: Path, ledger: ReplicatedLedger, bench: Bench
) -> tuple[ReplicatedLedger, ReplicatedLedger, Path]:
    """Return a ledger with one block, a ledger far ahead, and a restored copy of the latter."""
    lagging = new_ledger(tmp_path / "behind", bench)
    blocks = a_slot_of_blocks(ledger, bench)
    assert lagging.execute(blocks[0]) is not None
    data, _ = snapshot_ledger(ledger.store.folder)
    folder = tmp_path / "behind.restored"
    restore_ledger(data, folder, where="test")
    return lagging, ledger, folder


Behind = tuple[ReplicatedLedger, ReplicatedLedger, Path]


def test_ledger_continues_from_a_restored_snapshot(behind: Behind, bench: Bench) -> None:
    lagging, ahead, folder = behind
    place = lagging.store.folder
    lagging.begin_with(folder)
    assert lagging.point == ahead.point
    assert lagging.store.folder == place
    assert [path.name for path in place.parent.glob("behind*")] == ["behind"]
    block = block_of(ahead, bench.register("cyd"))
    assert ahead.execute(block) is not None
    assert lagging.execute(block) is not None
    assert lagging.point == ahead.point
    height = lagging.point.height
    assert lagging.blocks(1, MANY, BYTES_MAX) == lagging.blocks(height - 1, MANY, BYTES_MAX) == []
    assert lagging.blocks(height, MANY, BYTES_MAX) == [block]
    again = reopen(lagging)
    assert again.point == ahead.point
    again.close()
    ahead.close()


class PowerFailureError(Exception):
    """Simulates a power failure, after which this process does nothing more."""


def crash_at(number: int, monkeypatch: pytest.MonkeyPatch) -> Callable[[], bool]:
    """Make the file operations of `begin_with` fail, from the given one on."""
    left = [number]

    def step() -> None:
        left[0] -= 1
        if left[0] < 0:
            raise PowerFailureError

    real_rename, real_rmtree = Path.rename, shutil.rmtree

    def rename(path: Path, target: Path) -> Path:
        step()
        return real_rename(path, target)

    def rmtree(path: Path, **_: object) -> None:
        """Delete file by file, as the real function does."""
        for child in sorted(Path(path).iterdir()) if Path(path).exists() else []:
            step()
            child.unlink()
        step()
        real_rmtree(path, ignore_errors=True)

    def sync(_: Path) -> None:
        step()

    monkeypatch.setattr(Path, "rename", rename)
    monkeypatch.setattr(replicated_module.shutil, "rmtree", rmtree)
    monkeypatch.setattr(replicated_module, "sync_folder", sync)
    return lambda: left[0] >= 0


def test_crash_during_restore_leaves_the_old_ledger_the_new_one_or_none(
    behind: Behind, monkeypatch: pytest.MonkeyPatch, tmp_path: Path
) -> None:
    lagging, ahead, folder = behind
    place, here, there = lagging.store.folder, lagging.point, ahead.point
    lagging.close()
    kept = tmp_path / "kept"
    shutil.copytree(place, kept / "place")
    shutil.copytree(folder, kept / "restored")
    points: list[Point | None] = []
    for number in range(100):
        shutil.rmtree(place, ignore_errors=True)
        shutil.rmtree(folder, ignore_errors=True)
        shutil.copytree(kept / "place", place)
        shutil.copytree(kept / "restored", folder)
        ledger = ReplicatedLedger(LedgerStore.open(place), "raft")
        with monkeypatch.context() as patch:
            whole = crash_at(number, patch)
            with contextlib.suppress(PowerFailureError):
                ledger.begin_with(folder)
        ledger.close()
        if place.exists():
            after = ReplicatedLedger(LedgerStore.open(place), "raft")
            points.append(after.point)
            after.close()
            assert not place.with_name("behind.old").exists()
        else:
            points.append(None)
        if whole():
            break
    assert points[0] == here
    assert points[-1] == there
    assert set(points) <= {here, None, there}
    assert len(points) > 3
    ahead.close()


def test_failed_rename_is_a_store_error(behind: Behind, monkeypatch: pytest.MonkeyPatch) -> None:
    lagging, ahead, folder = behind

    def refuse(*_: object) -> None:
        raise OSError(30, "Read-only file system")

    with monkeypatch.context() as patch:
        patch.setattr(Path, "rename", refuse)
        with pytest.raises(StoreError, match="Read-only"):
            lagging.begin_with(folder)
    again = ReplicatedLedger(LedgerStore.open(lagging.store.folder), "raft")
    assert again.point.height == 1
    again.close()
    ahead.close()


def test_state_that_does_not_match_its_root_is_rejected(
    ledger: ReplicatedLedger, bench: Bench
) -> None:
    execute_block(ledger, [bench.register("ann")])
    ledger.close()
    with sqlite3.connect(ledger.store.folder / "ledger.sqlite") as database:
        database.execute("DELETE FROM state WHERE key = 'party/auditor'")
    database.close()
    store = LedgerStore.open(ledger.store.folder)
    with pytest.raises(StoreError, match="run `gridpact ledger audit"):
        ReplicatedLedger(store, "raft")
    store.close()
