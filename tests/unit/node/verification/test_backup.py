"""A ledger's backup is checked against the root of its last block."""

import sqlite3
from contextlib import closing

import pytest
from tests.unit.node.written_ledger import written_day

from gridpact.core.errors import StoreError
from gridpact.node.storage.store import DATABASE
from gridpact.node.verification.backup import copy_ledger


@pytest.mark.parametrize(
    "statement",
    [
        "UPDATE private_state SET salt = zeroblob(32) WHERE key LIKE 'bill/%'",
        "DELETE FROM state WHERE key LIKE 'slot/%'",
    ],
)
def test_a_changed_state_on_intact_pages_is_rejected(tmp_path, statement):
    ledger = tmp_path / "ledger"
    with closing(written_day(ledger).store) as store:
        assert copy_ledger(ledger, tmp_path / "intact") == store.height()
    with closing(sqlite3.connect(ledger / DATABASE)) as db, db:
        assert db.execute(statement).rowcount
    with pytest.raises(StoreError):
        copy_ledger(ledger, tmp_path / "changed")
