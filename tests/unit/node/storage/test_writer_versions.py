"""A ledger records the versions that wrote it, and one that is too new names its reader."""

import shutil
import sqlite3
from collections.abc import Callable
from contextlib import closing
from pathlib import Path

import msgspec
import pytest
from tests.released.recordings import unpack_recording
from tests.support.ledger_harness import DAY
from tests.support.snapshots import read_snapshot, snapshot_bytes
from tests.unit.node.written_ledger import WrittenBench, written_day

from gridpact import __version__
from gridpact.core.codec import encode
from gridpact.core.errors import GridpactError, InputError
from gridpact.ledger.kernel.proofs import ProofError, check_proof, proof_bytes, read_proof
from gridpact.ledger.rules.keys import RulesInForce
from gridpact.node import LedgerStore, audit_ledger, export_participant, prove_bill, restore_ledger
from gridpact.node.storage.schema import expected_schema, schema_of
from gridpact.node.storage.snapshot import snapshot_ledger
from gridpact.node.storage.writer_versions import Writer

RELEASED = "0.0.1/forgotten/ledger"
# No real release may have these numbers, because a test needs versions other than its own.
NEXT = "70.0.0"
AFTER_NEXT = "71.0.0"
LATER = "77.1.0"
Install = Callable[[str], None]


@pytest.fixture
def install(monkeypatch: pytest.MonkeyPatch) -> Install:
    """Continue as another version of gridpact."""
    return lambda version: monkeypatch.setattr("gridpact.node.storage.store.__version__", version)


@pytest.fixture(scope="module")
def day(tmp_path_factory: pytest.TempPathFactory) -> Path:
    folder = tmp_path_factory.mktemp("day") / "ledger"
    written_day(folder).store.close()
    return folder


@pytest.fixture
def ledger(day: Path, tmp_path: Path) -> Path:
    """A copy of a day on a ledger."""
    return shutil.copytree(day, tmp_path / "ledger")


@pytest.fixture
def released(tmp_path: Path) -> Path:
    """A copy of a ledger that predates the table."""
    return shutil.copytree(unpack_recording(RELEASED), tmp_path / "released")


def change(folder: Path, statement: str, *values: object) -> None:
    with closing(sqlite3.connect(folder / "ledger.sqlite", isolation_level=None)) as db:
        db.execute(statement, values)


def writers(folder: Path) -> list[Writer]:
    store = LedgerStore.open(folder, writable=False)
    try:
        return store.writers()
    finally:
        store.close()


def add_block(folder: Path) -> None:
    bench = WrittenBench.going_on(folder)
    bench.barrier()
    bench.store.close()


def test_a_new_ledger_names_its_writer(ledger: Path) -> None:
    assert writers(ledger) == [Writer(1, __version__)]
    assert audit_ledger(ledger).written_by == [Writer(1, __version__)]


def test_each_version_that_writes_gets_a_row(ledger: Path, install: Install) -> None:
    height = audit_ledger(ledger).height
    install(NEXT)
    LedgerStore.open(ledger).close()
    opened = [Writer(1, __version__), Writer(height + 1, NEXT)]
    assert writers(ledger) == opened
    assert audit_ledger(ledger).written_by == opened[:1], "it has written no block"
    install(AFTER_NEXT)
    add_block(ledger)
    add_block(ledger)
    wrote = [Writer(1, __version__), Writer(height + 1, AFTER_NEXT)]
    assert writers(ledger) == audit_ledger(ledger).written_by == wrote
    install(__version__)
    LedgerStore.open(ledger).close()
    assert writers(ledger) == [*wrote, Writer(height + 3, __version__)]
    install(AFTER_NEXT)
    LedgerStore.open(ledger).close()
    assert writers(ledger) == wrote


def test_readers_leave_no_row(ledger: Path, install: Install) -> None:
    install(NEXT)
    snapshot_ledger(ledger)
    assert writers(ledger) == [Writer(1, __version__)]


def test_a_ledger_from_a_snapshot_begins_with_its_own_writer(
    ledger: Path, tmp_path: Path, install: Install
) -> None:
    data, record = snapshot_ledger(ledger)
    install(NEXT)
    restore_ledger(data, tmp_path / "again", where="s")
    assert writers(tmp_path / "again") == [Writer(record.height + 1, NEXT)]
    assert audit_ledger(tmp_path / "again").violations == []


def test_a_released_ledger_is_read_without_the_table(released: Path) -> None:
    before = (released / "ledger.sqlite").read_bytes()
    for path in (*released.iterdir(), released):
        path.chmod(0o555)
    report = audit_ledger(released)
    assert (report.violations, report.written_by, writers(released)) == ([], [], [])
    store = LedgerStore.open(released, writable=False)
    assert check_proof(prove_bill(store, "bob", DAY), bytes.fromhex(report.record_hash))
    store.close()
    assert export_participant(released, "bob")["participant"] == "bob"
    snapshot_ledger(released)
    assert (released / "ledger.sqlite").read_bytes() == before
    released.chmod(0o755)


def test_a_released_ledger_gets_the_table_and_keeps_its_roots(released: Path) -> None:
    before = audit_ledger(released)
    LedgerStore.open(released).close()
    assert writers(released) == [Writer(before.height + 1, __version__)]
    assert audit_ledger(released) == before
    with closing(sqlite3.connect(released / "ledger.sqlite")) as db:
        assert schema_of(db) == expected_schema()


def newer_record(folder: Path) -> None:
    """Rewrite the last block as a later version might, with one more field."""
    with closing(sqlite3.connect(folder / "ledger.sqlite")) as db:
        height, data = db.execute("SELECT max(height), record FROM blocks").fetchone()
    fields = msgspec.msgpack.decode(data)
    later = msgspec.msgpack.encode([2, *fields[1:], "more"])
    change(folder, "UPDATE blocks SET record = ? WHERE height = ?", later, height)


def newer_genesis(folder: Path) -> None:
    (folder / "genesis.json").write_text('{"version": 77, "more": 1}')


def newer_store(folder: Path) -> None:
    change(folder, "UPDATE meta SET value = 77")


def newer_rules(folder: Path) -> None:
    change(folder, "INSERT INTO state VALUES ('rules', ?)", encode(RulesInForce(77)))
    change(folder, "INSERT INTO state VALUES ('haggling/ann', x'00')")


def newer_table(folder: Path) -> None:
    change(folder, "CREATE TABLE haggling (value BLOB)")


def complaint(folder: Path) -> str:
    """Return the audit's error text, whether or not the ledger opens."""
    try:
        return "; ".join(audit_ledger(folder).violations)
    except InputError as error:
        return str(error)


@pytest.mark.parametrize(
    ("make_newer", "said"),
    [
        (newer_genesis, "genesis version 77 is of a newer gridpact, this one reads 3 to 6"),
        (newer_store, "store version 77 is of a newer gridpact, this one reads 2"),
        (newer_rules, "rules version 77 is of a newer gridpact, this one reads 4 to "),
        (newer_record, "block version 2 is of a newer gridpact, this one reads 1"),
        (newer_table, "its tables are not those of this release"),
    ],
)
def test_ledger_that_is_too_new_names_the_required_version(
    ledger: Path, make_newer: Callable[[Path], None], said: str
) -> None:
    change(ledger, "INSERT INTO written_by VALUES (2, ?)", LATER)
    make_newer(ledger)
    told = complaint(ledger)
    assert said in told
    assert f"install gridpact {LATER} or newer" in told


@pytest.mark.parametrize("make_newer", [newer_genesis, newer_store, newer_rules, newer_record])
@pytest.mark.parametrize(
    "unknown",
    [
        "DROP TABLE written_by",
        "DELETE FROM written_by",
        "UPDATE written_by SET version = '99 --index-url x'",
        "UPDATE written_by SET version = CAST(x'ff' AS TEXT)",
        "ALTER TABLE written_by RENAME COLUMN version TO gridpact",
    ],
)
def test_required_version_may_be_unknown(
    ledger: Path, make_newer: Callable[[Path], None], unknown: str
) -> None:
    change(ledger, unknown)
    make_newer(ledger)
    with pytest.raises(GridpactError, match="install a newer gridpact"):
        WrittenBench.going_on(ledger)


def test_a_ledger_that_is_too_new_is_not_written_to(ledger: Path, install: Install) -> None:
    newer_store(ledger)
    install(NEXT)
    with pytest.raises(InputError, match="store version 77"):
        LedgerStore.open(ledger)
    with closing(sqlite3.connect(ledger / "ledger.sqlite")) as db:
        assert db.execute("SELECT * FROM written_by").fetchall() == [(1, __version__)]


def test_a_store_without_a_version_is_no_newer_one(ledger: Path) -> None:
    for statement in ("UPDATE meta SET value = 'two'", "DELETE FROM meta"):
        change(ledger, statement)
        with pytest.raises(InputError, match="never initialised, or is damaged"):
            LedgerStore.open(ledger, writable=False)


def test_a_snapshot_that_is_too_new_says_so(ledger: Path, tmp_path: Path) -> None:
    snapshot = read_snapshot(snapshot_ledger(ledger)[0])
    public = snapshot.public
    record = msgspec.structs.replace(public.record, version=2)
    rules = [("rules", encode(RulesInForce(77))), *public.values]
    for changed, said in (
        (msgspec.structs.replace(public, version=3), "snapshot version 3"),
        (msgspec.structs.replace(public, record=record), "block version 2"),
        (msgspec.structs.replace(public, values=rules), "rules version 77"),
    ):
        data = snapshot_bytes(msgspec.structs.replace(snapshot, public=changed))
        with pytest.raises(InputError, match=f"{said} is of a newer .* install a newer gridpact"):
            restore_ledger(data, tmp_path / "x", where="s")
    later = msgspec.structs.replace(snapshot, genesis=msgspec.msgpack.encode([77, 77, "more"]))
    with pytest.raises(InputError, match="genesis version 77 is of a newer"):
        restore_ledger(snapshot_bytes(later), tmp_path / "x", where="s")
    assert not (tmp_path / "x").exists()


def test_a_proof_that_is_too_new_says_so(ledger: Path) -> None:
    store = LedgerStore.open(ledger, writable=False)
    proof = prove_bill(store, "ann", DAY)
    store.close()
    named = msgspec.json.decode(proof_bytes(proof)) | {"version": 4, "more": []}
    with pytest.raises(
        ProofError, match=r"proof version 4 .* reads 1 to 3; install a newer gridpact"
    ):
        read_proof(msgspec.json.encode(named))
    fields = msgspec.msgpack.decode(proof.record)
    later = msgspec.structs.replace(proof, record=msgspec.msgpack.encode([2, *fields[1:], "more"]))
    with pytest.raises(ProofError, match=r"block version 2 .* install a newer gridpact"):
        check_proof(later, bytes(32))
