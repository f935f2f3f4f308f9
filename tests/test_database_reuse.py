"""A connection that the tests reuse hides nothing that a new one would show."""

import sqlite3

import pytest
from tests.support.community_folder import new_office, set_email
from tests.support.database_reuse import reuse_databases
from tests.support.folder_templates import copy_office

from gridpact.community.database.connection import read_database
from gridpact.community.database.versions import DATABASE
from gridpact.core.errors import StoreError


def test_a_reader_is_reused_only_while_its_file_is_unchanged(tmp_path):
    folder = copy_office(new_office, tmp_path).folder
    query = "SELECT email FROM members ORDER BY id"
    with reuse_databases():
        with read_database(folder) as first:
            unfinished = first.execute(query)
        for use in (unfinished.fetchone, lambda: first.execute(query)):
            with pytest.raises(sqlite3.ProgrammingError):
                use()
        with read_database(folder) as second, read_database(folder) as nested:
            assert first is second is not nested

        set_email(folder, "m1", "ada@example.org")
        with read_database(folder) as db:
            assert db.execute(query).fetchone()[0] == "ada@example.org"

        # The header stays, whose counter would tell SQLite that its cached pages are valid.
        data = (folder / DATABASE).read_bytes()
        (folder / DATABASE).write_bytes(data[:100].ljust(len(data), b"\xff"))
        with pytest.raises(StoreError), read_database(folder) as db:
            db.execute(query)
