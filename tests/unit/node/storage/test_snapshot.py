"""A ledger restored from a snapshot behaves like the original, and bad files are reported."""

import asyncio
import hashlib
import resource
import shutil
import sqlite3
import tracemalloc
from collections.abc import Callable
from contextlib import closing, contextmanager
from pathlib import Path
from random import Random

import msgspec
import pytest
from tests.support.ledger_harness import DAY
from tests.support.snapshots import read_snapshot, snapshot_bytes
from tests.unit.node.written_ledger import SEED, WrittenBench, written_day

from gridpact.core.codec import encode
from gridpact.core.errors import InputError, StoreError
from gridpact.ledger.app.genesis_files import genesis_from_json
from gridpact.ledger.app.proof_values import open_claim
from gridpact.ledger.kernel.blocks import record_hash
from gridpact.ledger.kernel.proofs import check_proof
from gridpact.ledger.kernel.snapshots import HEADER_BYTES, KeptDocument, Snapshot, make_header
from gridpact.node import (
    EmbeddedEngine,
    LedgerStore,
    audit_ledger,
    forget_participant,
    prove_bill,
    restore_ledger,
)
from gridpact.node.replica.sync_server import take_snapshot
from gridpact.node.storage.snapshot import begin_restore, open_snapshot, snapshot_ledger
from gridpact.node.storage.snapshot_writer import save_snapshot
from gridpact.node.storage.store import DATABASE

Change = Callable[[Snapshot], Snapshot]


@pytest.fixture(scope="module")
def day(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """A day with two deferred transactions: a new member and a new key."""
    folder = tmp_path_factory.mktemp("day") / "ledger"
    bench = written_day(folder)
    bench.accept(bench.register("dan"), bench.meter("dan"), bench.rotate("bob", "bob-2"))
    bench.store.close()
    return folder


def restore_copy(day: Path, folder: Path) -> Path:
    data, _ = snapshot_ledger(day)
    restore_ledger(data, folder, where="test.snapshot")
    return folder


def test_a_restored_ledger_has_the_same_root_proves_and_audits(day: Path, tmp_path: Path) -> None:
    folder = restore_copy(day, tmp_path / "again")
    old, new = audit_ledger(day), audit_ledger(folder)
    assert new.violations == []
    assert (new.height, new.record_hash, new.market_state_root, new.transactions) == (
        old.height,
        old.record_hash,
        old.market_state_root,
        0,
    )
    assert (new.base_height, new.first_height) == (old.height, old.height + 1)
    store = LedgerStore.open(folder, writable=False)
    proved = check_proof(prove_bill(store, "ann", DAY), bytes.fromhex(old.record_hash))
    store.close()
    assert proved.state is not None
    assert open_claim(proved.state).lines


def test_original_and_restored_ledger_continue_identically(day: Path, tmp_path: Path) -> None:
    """Deferred transactions resolve as on the original ledger: a key rotates, a member joins."""
    roots = []
    for folder in (shutil.copytree(day, tmp_path / "old"), restore_copy(day, tmp_path / "new")):
        bench = WrittenBench.going_on(folder)
        bench.barrier()
        bench.use_key("bob", "bob-2")
        bench.accept(bench.deposit("ann", 5), bench.withdraw("bob", 5))
        bench.barrier()
        bench.store.close()
        report = audit_ledger(folder)
        assert report.violations == []
        roots.append(report.record_hash)
    assert roots[0] == roots[1]


def test_restored_ledger_supports_erasure(day: Path, tmp_path: Path) -> None:
    """Later blocks are then checked from the snapshot's keys, meters and deferred transactions."""
    folder = restore_copy(day, tmp_path / "again")
    bench = WrittenBench.going_on(folder)
    bench.barrier()
    bench.use_key("bob", "bob-2")
    bench.accept(bench.withdraw("bob", 5))
    bench.barrier()
    bench.store.close()
    done = forget_participant(folder, "ann", SEED)
    assert done.payloads == 0
    report = audit_ledger(folder)
    assert report.violations == []
    assert report.base_height == report.height > report.first_height > 1
    assert forget_participant(folder, "ann", SEED).already


def test_the_engine_starts_on_it(day: Path, tmp_path: Path) -> None:
    folder = restore_copy(day, tmp_path / "again")

    async def height() -> int:
        engine = await EmbeddedEngine.start(LedgerStore.open(folder))
        await engine.close()
        return engine.application.height

    assert asyncio.run(height()) == audit_ledger(day).height


def test_the_public_part_is_the_same_on_every_replica(day: Path, tmp_path: Path) -> None:
    parts = []
    for folder in (day, restore_copy(day, tmp_path / "again")):
        data, _ = snapshot_ledger(folder)
        parts.append(encode(read_snapshot(data).public))
    assert parts[0] == parts[1]
    assert [key for key, _ in read_snapshot(data).public.values] == sorted(
        key for key, _ in read_snapshot(data).public.values
    )


def test_writing_a_snapshot_ten_times_as_large_takes_little_more_memory(day, tmp_path):
    peaks, sizes = [], []
    for count in (1_000, 10_000):
        folder = shutil.copytree(day, tmp_path / str(count))
        with closing(sqlite3.connect(folder / DATABASE)) as db, db:
            series, owner = db.execute("SELECT series, owner FROM private_documents").fetchone()
            rows = ((series, 1000 + n, owner, bytes(32), bytes(500)) for n in range(count))
            db.executemany("INSERT INTO private_documents VALUES (?, ?, ?, ?, ?)", rows)
        tracemalloc.start()
        snapshot = take_snapshot(folder)
        peaks.append(tracemalloc.get_traced_memory()[1])
        tracemalloc.stop()
        snapshot.file.seek(0)
        sizes.append(len(read_snapshot(snapshot.file.read()).private.documents))
    assert sizes[1] - sizes[0] == 9_000
    assert peaks[1] < 2 * peaks[0]


def test_a_damaged_state_gives_no_snapshot(day, tmp_path):
    folder = shutil.copytree(day, tmp_path / "ledger")
    for value in (b"other", "text"):
        with closing(sqlite3.connect(folder / DATABASE)) as db, db:
            db.execute("UPDATE private_state SET value = ? WHERE key = 'account/bob'", (value,))
        with pytest.raises(StoreError):
            snapshot_ledger(folder)


def test_a_changed_byte_or_a_shorter_file_is_refused(day: Path, tmp_path: Path) -> None:
    data, _ = snapshot_ledger(day)
    chance = Random(1)
    for _ in range(60):
        bad = bytearray(data)
        bad[chance.randrange(len(bad))] ^= 1 << chance.randrange(8)
        with pytest.raises(InputError, match=r"damaged|not a gridpact"):
            restore_ledger(bytes(bad), tmp_path / "x", where="s")
    for length in (0, 10, 40, 60, len(data) - 1):
        with pytest.raises(InputError, match=r"truncated|not a gridpact"):
            restore_ledger(data[:length], tmp_path / "x", where="s")
    assert not list(tmp_path.iterdir())


@pytest.mark.parametrize("size", [1, 57, 4096])
def test_pieces_of_any_size_give_the_same_ledger(day, tmp_path, size):
    data, _ = snapshot_ledger(day)
    receiver = begin_restore(tmp_path / "x", where="s", genesis=None, root="")
    for start in range(0, len(data), size):
        receiver.add(data[start : start + size])
    assert not (tmp_path / "x").exists()
    receiver.finish()
    assert snapshot_ledger(tmp_path / "x")[0] == data


def test_an_abandoned_restore_leaves_nothing(day, tmp_path):
    with closing(begin_restore(tmp_path / "x", where="s", genesis=None, root="")) as receiver:
        receiver.add(snapshot_ledger(day)[0][:-1])
        assert list(tmp_path.iterdir())
    assert not list(tmp_path.iterdir())


def test_a_changed_byte_with_a_matching_checksum_is_rejected(day, tmp_path):
    data, record = snapshot_ledger(day)
    body, rng = data[HEADER_BYTES:], Random(2)
    forged = [body + b"\x00", body[:-1], b""]
    for at in rng.sample(range(len(body)), 150):
        changed = bytes([body[at] ^ 1 << rng.randrange(8)])
        forged.append(body[:at] + changed + body[at + 1 :])
    for bad in forged:
        header = make_header(len(bad), hashlib.sha256(bad).digest())
        with pytest.raises(InputError):
            restore_ledger(header + bad, tmp_path / "x", where="s", root=record_hash(record).hex())
        assert not list(tmp_path.iterdir())


@contextmanager
def limit_file_size(size: int):
    before = resource.getrlimit(resource.RLIMIT_FSIZE)
    resource.setrlimit(resource.RLIMIT_FSIZE, (size, before[1]))
    try:
        yield
    finally:
        resource.setrlimit(resource.RLIMIT_FSIZE, before)


def test_a_full_disk_leaves_no_ledger_and_keeps_the_older_snapshot(day, tmp_path):
    path = tmp_path / "snapshot"
    record, size = save_snapshot(day, path)
    assert path.stat().st_mode & 0o077 == 0
    # The open store has created its shared memory file, which is larger than the limit.
    with closing(LedgerStore.open(day, writable=False)), limit_file_size(size - 1):
        with pytest.raises(StoreError, match="snapshot"):
            save_snapshot(day, path)
        with pytest.raises(StoreError):
            restore_ledger(path, tmp_path / "x", where="s")
    assert list(tmp_path.iterdir()) == [path]
    assert restore_ledger(path, tmp_path / "x", where="s") == record


def _public(**changes: object) -> Change:
    def change(snapshot: Snapshot) -> Snapshot:
        public = msgspec.structs.replace(snapshot.public, **changes)
        return msgspec.structs.replace(snapshot, public=public)

    return change


def _without_opening(snapshot: Snapshot) -> Snapshot:
    private = msgspec.structs.replace(snapshot.private, openings=snapshot.private.openings[1:])
    return msgspec.structs.replace(snapshot, private=private)


def _other_value(snapshot: Snapshot) -> Snapshot:
    first, *rest = snapshot.private.openings
    first = msgspec.structs.replace(first, salt=bytes(32))
    private = msgspec.structs.replace(snapshot.private, openings=[first, *rest])
    return msgspec.structs.replace(snapshot, private=private)


def _with_lines(change: Callable[[list], list]) -> Change:
    def apply(snapshot: Snapshot) -> Snapshot:
        lines = change(snapshot.private.documents)
        private = msgspec.structs.replace(snapshot.private, documents=lines)
        return msgspec.structs.replace(snapshot, private=private)

    return apply


def _without_public_value(snapshot: Snapshot) -> Snapshot:
    return _public(values=snapshot.public.values[1:])(snapshot)


def _other_record(snapshot: Snapshot) -> Snapshot:
    record = msgspec.structs.replace(snapshot.public.record, market_root=bytes(32))
    return _public(record=record)(snapshot)


@pytest.mark.parametrize(
    ("change", "text"),
    [
        (
            _public(version=9),
            "snapshot version 9 is of a newer gridpact, this one reads 1 to 2; install",
        ),
        (_public(height=1), "differ in chain or height"),
        (_other_record, "state root does not match its market and engine roots"),
        (_without_public_value, "do not match the market root of block"),
        (_without_opening, "do not match its public commitments"),
        (_other_value, "do not match its public commitments"),
        (_with_lines(lambda lines: lines[1:]), "are not the lines"),
        (_with_lines(lambda lines: lines[:-1]), "are not the lines"),
        (_with_lines(lambda _: []), "are not the lines"),
        (_with_lines(lambda lines: lines * 2), "are not the lines"),
        (
            _with_lines(lambda lines: [*lines, KeptDocument("z", "z/z/z", 0, bytes(32), b"")]),
            "are not the lines",
        ),
        (
            lambda snapshot: msgspec.structs.replace(snapshot, genesis=b"x"),
            "genesis cannot be read",
        ),
    ],
)
def test_inconsistent_snapshot_is_reported(
    day: Path, tmp_path: Path, change: Change, text: str
) -> None:
    """The forger knows the format, so the lengths and the checksum are valid."""
    data = snapshot_bytes(change(read_snapshot(snapshot_ledger(day)[0])))
    with pytest.raises(InputError, match=text):
        restore_ledger(data, tmp_path / "x", where="s")
    assert not list(tmp_path.iterdir())


def test_a_foreign_snapshot_is_refused_with_all_reasons(day: Path, tmp_path: Path) -> None:
    data, record = snapshot_ledger(day)
    own = genesis_from_json((day / "genesis.json").read_bytes(), "genesis.json")
    other = msgspec.structs.replace(own, chain="other")
    with pytest.raises(InputError) as refused:
        restore_ledger(data, tmp_path / "x", where="s", genesis=other, root="00" * 32)
    assert len(refused.value.problems) == 2
    root = record_hash(record).hex()
    restore_ledger(data, tmp_path / "x", where="s", genesis=own, root=root.upper())
    with pytest.raises(InputError, match="not empty"):
        restore_ledger(data, tmp_path / "x", where="s")


def test_first_line_names_the_format(day: Path) -> None:
    data, _ = snapshot_ledger(day)
    assert data.startswith(b"gridpact snapshot\n")
    assert hashlib.sha256(data[58:]).digest() == data[26:58]


@pytest.fixture
def month_later(day: Path, tmp_path: Path) -> tuple[Path, bytes]:
    """The day, a snapshot of it, and a ledger that continued from there."""
    folder = tmp_path / "ledger"
    shutil.copytree(day, folder)
    data, _ = snapshot_ledger(folder)
    bench = WrittenBench.going_on(folder)
    bench.barrier()
    bench.accept(bench.register("eve"), bench.meter("eve"))
    bench.barrier()
    bench.store.close()
    return folder, data


def test_audit_resumes_from_an_earlier_one(month_later: tuple[Path, bytes]) -> None:
    folder, data = month_later
    known = open_snapshot(data, "june.snapshot")
    whole, later = audit_ledger(folder), audit_ledger(folder, since=known)
    assert later.violations == []
    assert (later.height, later.record_hash) == (whole.height, whole.record_hash)
    assert later.since_height == known.record.height < whole.height
    assert 0 < later.transactions < whole.transactions


def test_audit_since_a_snapshot_detects_later_changes(
    month_later: tuple[Path, bytes],
) -> None:
    folder, data = month_later
    with closing(sqlite3.connect(folder / "ledger.sqlite")) as database, database:
        database.execute("DELETE FROM state WHERE key = 'party/eve'")
    violations = audit_ledger(folder, since=open_snapshot(data, "june.snapshot")).violations
    assert violations == ["state row 'party/eve' is missing"]


def test_audit_rejects_a_snapshot_that_the_ledger_does_not_extend(
    day: Path, month_later: tuple[Path, bytes]
) -> None:
    folder, data = month_later
    later, _ = snapshot_ledger(folder)
    assert audit_ledger(day, since=open_snapshot(later, "july.snapshot")).violations == [
        f"block {audit_ledger(folder).height} is not the one that the snapshot was taken of"
    ]
    forget_participant(folder, "eve", SEED)
    (violation,) = audit_ledger(folder, since=open_snapshot(data, "june.snapshot")).violations
    assert "audit without the snapshot" in violation
