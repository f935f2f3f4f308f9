"""A corrupt ledger is rejected at startup, with the location and the remedy."""

import shutil
import sqlite3
from contextlib import closing
from pathlib import Path

import pytest
from tests.unit.node.written_ledger import SEED, written_day

from gridpact.core.errors import StoreError
from gridpact.node import LedgerStore, forget_participant, restore_ledger
from gridpact.node.storage import integrity as soundness_module
from gridpact.node.storage.integrity import check_soundness
from gridpact.node.storage.snapshot import snapshot_ledger


@pytest.fixture(scope="module")
def ledger(tmp_path_factory: pytest.TempPathFactory) -> Path:
    bench = written_day(tmp_path_factory.mktemp("sound") / "ledger")
    bench.store.close()
    return bench.store.folder


def startup_error(folder: Path) -> str:
    """Return the startup error; empty if the ledger is accepted."""
    store = LedgerStore.open(folder)
    try:
        check_soundness(store)
    except StoreError as error:
        return str(error)
    finally:
        store.close()
    return ""


def test_intact_ledgers_of_every_history_are_accepted(ledger: Path, tmp_path: Path) -> None:
    assert startup_error(ledger) == ""
    data, _ = snapshot_ledger(ledger)
    restore_ledger(data, tmp_path / "restored", where="s")
    assert startup_error(tmp_path / "restored") == ""
    shutil.copytree(ledger, tmp_path / "forgot")
    forget_participant(tmp_path / "forgot", "ann", SEED)
    assert startup_error(tmp_path / "forgot") == ""


@pytest.mark.parametrize(
    ("table", "column", "key", "words"),
    [
        (
            "transactions",
            "envelope",
            "seq",
            "table transactions, row {}: the envelope does not match its id",
        ),
        (
            "private_payloads",
            "sealed",
            "seq",
            "table private_payloads, row {}: the payload does not match",
        ),
        ("transactions", "postings_hash", "seq", "in the table transactions do not match"),
        ("blocks", "record", "height", "block "),
    ],
)
@pytest.mark.parametrize("pages_bytes_max", [0, 2**30])
def test_a_flipped_bit_in_a_row_is_named(
    ledger: Path,
    tmp_path: Path,
    monkeypatch: pytest.MonkeyPatch,
    table: str,
    column: str,
    key: str,
    words: str,
    pages_bytes_max: int,
) -> None:
    """This holds even if the database is too large for a page check."""
    monkeypatch.setattr(soundness_module, "PAGES_BYTES_MAX", pages_bytes_max)
    folder = tmp_path / "ledger"
    shutil.copytree(ledger, folder)
    with closing(sqlite3.connect(folder / "ledger.sqlite")) as db, db:
        query = f"SELECT {key}, {column} FROM {table} WHERE length({column}) > 0"  # noqa: S608
        number, value = db.execute(query).fetchone()
        changed = value[:-1] + bytes([value[-1] ^ 1])
        update = f"UPDATE {table} SET {column} = ? WHERE {key} = ?"  # noqa: S608
        db.execute(update, (changed, number))
    told = startup_error(folder)
    assert words.format(number) in told
    assert f"gridpact ledger audit {folder}" in told
    assert f"move {folder} away" in told


def test_a_damaged_page_is_named(ledger: Path, tmp_path: Path) -> None:
    folder = tmp_path / "ledger"
    shutil.copytree(ledger, folder)
    with closing(sqlite3.connect(folder / "ledger.sqlite")) as db:
        query = "SELECT rootpage FROM sqlite_master WHERE name = 'transactions_by_id'"
        (page,) = db.execute(query).fetchone()
        (size,) = db.execute("PRAGMA page_size").fetchone()
    data = bytearray((folder / "ledger.sqlite").read_bytes())
    data[page * size - 1] ^= 1  # cells of an index begin at the end of its page
    (folder / "ledger.sqlite").write_bytes(data)
    assert "transactions_by_id" in startup_error(folder)
