"""Packed lines read, prove, audit and erase like single rows."""

import shutil
import sqlite3
from contextlib import closing
from pathlib import Path
from random import Random

import pytest
from tests.unit.node.written_ledger import SEED, written_day

from gridpact.core.errors import InputError
from gridpact.ledger.kernel import Document
from gridpact.node import LedgerStore, audit_ledger, forget_participant, restore_ledger
from gridpact.node.storage import line_tables
from gridpact.node.storage.line_tables import PACKS, ROWS, count_lines, save_lines, select_lines
from gridpact.node.storage.schema import SCHEMA
from gridpact.node.storage.snapshot import snapshot_ledger
from gridpact.node.storage.store import DATABASE


@pytest.fixture
def db():
    with closing(sqlite3.connect(":memory:")) as connection:
        connection.executescript(SCHEMA)
        yield connection


@pytest.fixture(scope="module")
def ledgers(tmp_path_factory) -> Path:
    """A folder with the same day as `packed` and as `single` lines."""
    home = tmp_path_factory.mktemp("lines")
    for name, every in (("packed", 2), ("single", 10**6)):
        with pytest.MonkeyPatch.context() as patch:
            patch.setattr(line_tables, "PACK_EVERY", every)
            written_day(home / name).store.close()
    return home


@pytest.fixture
def packed(ledgers, tmp_path) -> Path:
    return shutil.copytree(ledgers / "packed", tmp_path / "packed")


def make_lines(owner: str, count: int) -> list[Document]:
    rng = Random(owner)
    return [
        Document(owner, f"bill/{owner}/day", index, rng.randbytes(32), b"line %d" % index)
        for index in range(count)
    ]


@pytest.mark.parametrize("per_block", [1, 3, 32, 45, 300])
def test_lines_come_back_however_they_are_spread_over_blocks(db, per_block):
    ann, bob = make_lines("ann", 300), make_lines("bob", 70)
    for start in range(0, 300, per_block):
        save_lines(db, bob[start : start + per_block] + ann[start : start + per_block])
    assert list(select_lines(db, "true")) == ann + bob
    assert count_lines(db, "owner = 'bob'") == 70
    for first in (1, 31, 32, 33, 299, 300):
        assert list(select_lines(db, "series = ?1", ["bill/ann/day"], first)) == ann[first:]
    assert db.execute("SELECT count(*) FROM private_documents").fetchone()[0] < 32


def test_every_flipped_bit_of_a_pack_is_found(db):
    save_lines(db, make_lines("ann", 32))
    ((data,),) = db.execute("SELECT data FROM private_document_packs")
    for bit in range(8 * len(data)):
        changed = (int.from_bytes(data) ^ 1 << bit).to_bytes(len(data))
        db.execute("UPDATE private_document_packs SET data = ?", (changed,))
        with pytest.raises(sqlite3.DatabaseError):
            list(select_lines(db, "true"))


@pytest.mark.parametrize("change", ["idx = -1", "owner = 'bob'", "salt = x'00'", "data = 7"])
def test_packing_does_not_hide_a_damaged_row(db, change):
    lines = make_lines("ann", 40)
    save_lines(db, lines[:5])
    db.execute(f"UPDATE {ROWS} SET {change} WHERE idx = 0")  # noqa: S608
    before = list(select_lines(db, "true"))
    save_lines(db, lines[5:])
    assert list(select_lines(db, "true")) == before + lines[5:]


@pytest.mark.parametrize(
    "statement",
    [
        "UPDATE {0} SET series = series || 'x' WHERE rowid = 1",
        "UPDATE {0} SET idx = -1 WHERE rowid = 1",
        "UPDATE {0} SET owner = 'eve' WHERE rowid = 1",
        "UPDATE {0} SET lines = lines + 1 WHERE rowid = 1",
        "UPDATE {0} SET lines = 'text' WHERE rowid = 1",
        "UPDATE {0} SET data = CAST(data || x'00' AS BLOB) WHERE rowid = 1",
        "UPDATE {0} SET (lines, data) = (SELECT lines, data FROM {0} WHERE rowid = 2)",
        "DELETE FROM {0} WHERE rowid = 1",
        "INSERT INTO {0} VALUES ('bill/eve/day', 0, 'eve', 0, x'')",
        "DROP TABLE {0}",
        "UPDATE meta SET value = 2",
    ],
)
def test_an_audit_finds_a_changed_pack(packed, statement):
    with closing(sqlite3.connect(packed / DATABASE)) as db, db:
        db.execute(statement.format(PACKS))
    assert audit_ledger(packed).violations


def test_a_snapshot_does_not_depend_on_packing(ledgers, tmp_path, monkeypatch):
    data, _ = snapshot_ledger(ledgers / "single")
    assert snapshot_ledger(ledgers / "packed")[0] == data
    monkeypatch.setattr(line_tables, "PACK_EVERY", 3)
    restore_ledger(data, tmp_path / "again", where="s")
    assert audit_ledger(tmp_path / "again").violations == []


def test_the_checksum_of_closed_accounts_does_not_depend_on_packing(ledgers, tmp_path):
    results = []
    for name in ("packed", "single"):
        with closing(LedgerStore.open(shutil.copytree(ledgers / name, tmp_path / name))) as store:
            store._db.execute("INSERT INTO base_state VALUES ('closure/ann', x'')")
            results.append((store.closed_documents(), store.kept_hash(0)))
    assert results[0] == results[1]
    assert results[0][0] > 0


def test_erasure_deletes_a_members_packs(packed):
    with closing(LedgerStore.open(packed)) as store:
        salts = [line.salt for name in store.series_of("ann") for line in store.documents(name)]
    assert forget_participant(packed, "ann", SEED).documents == len(salts) > 2
    content = b"".join(path.read_bytes() for path in packed.glob(f"{DATABASE}*"))
    assert not [salt for salt in salts if salt in content]
    assert audit_ledger(packed).violations == []


def test_a_release_without_packs_stops_only_at_a_ledger_with_packs(ledgers, monkeypatch):
    monkeypatch.setattr("gridpact.node.storage.store.STORE_VERSIONS", (2,))
    LedgerStore.open(ledgers / "single", writable=False).close()
    with pytest.raises(InputError, match="store version 3"):
        LedgerStore.open(ledgers / "packed", writable=False)
