"""Reads share one connection while the database is unchanged, and always see its latest state."""

import shutil
import sqlite3
from contextlib import closing

import pytest
from tests.support.community_folder import new_office

from gridpact.community.database.connection import read_database, write_database
from gridpact.community.database.versions import DATABASE, watch_tables

QUERY = "SELECT revision FROM office"


@pytest.fixture
def folder(tmp_path):
    folder = new_office(tmp_path).folder
    with write_database(folder):
        return folder


def read(folder):
    with read_database(folder) as db:
        return db, db.execute(QUERY).fetchone()[0]


def test_reads_share_a_connection_but_not_at_the_same_time(folder):
    first, revision = read(folder)
    with read_database(folder) as outer:
        assert outer is first
        inner, same = read(folder)
        assert inner is not outer
        assert same == revision


def test_an_idle_connection_neither_blocks_nor_misses_another_programs_write(folder):
    _, revision = read(folder)
    with closing(sqlite3.connect(folder / DATABASE, timeout=0, autocommit=True)) as other:
        other.execute("UPDATE office SET revision = revision + 5")
    assert read(folder)[1] == revision + 5


def test_a_file_that_replaces_the_database_is_read(folder, tmp_path):
    _, revision = read(folder)
    copy = shutil.copy(folder / DATABASE, tmp_path / "copy")
    with closing(sqlite3.connect(copy, autocommit=True)) as other:
        other.execute("UPDATE office SET revision = revision + 5")
    copy.replace(folder / DATABASE)
    assert read(folder)[1] == revision + 5


def test_a_repeated_statement_still_reports_its_tables(folder):
    """The cache of queries relies on this, although SQLite has prepared the statement before."""
    read(folder)
    for _ in range(2):
        with read_database(folder) as db:
            tables = watch_tables(db, sqlite3.SQLITE_READ)
            db.execute(QUERY).fetchall()
        assert tables == {"office"}


def test_a_failed_read_closes_its_connection(folder):
    first, _ = read(folder)
    with pytest.raises(KeyError), read_database(folder):
        raise KeyError
    assert read(folder)[0] is not first
