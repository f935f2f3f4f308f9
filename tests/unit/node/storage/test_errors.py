"""Errors of SQLite become a StoreError."""

import sqlite3

import pytest

from gridpact.core.errors import StoreError
from gridpact.node.storage.errors import store_errors


def test_a_folder_that_has_just_vanished_is_a_store_error(tmp_path):
    folder = tmp_path / "ledger"
    with pytest.raises(StoreError), store_errors(folder):
        sqlite3.connect(folder / "ledger.sqlite")
