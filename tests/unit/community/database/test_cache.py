"""A cached query is repeated whenever its tables may have changed, and otherwise not."""

import sqlite3
from contextlib import closing

import pytest
from tests.support.community_folder import new_office, set_email

from gridpact.community.database.cache import cache_accounts, cache_query
from gridpact.community.database.connection import write_database
from gridpact.community.database.invoices import reserve_serial
from gridpact.community.database.versions import DATABASE, REVISION


@pytest.fixture
def office(tmp_path):
    return new_office(tmp_path)


def reserve(folder):
    with write_database(folder) as db:
        reserve_serial(db, "", 7)


def test_a_query_is_repeated_only_after_a_write_to_its_tables(office):
    calls = []

    @cache_query
    def read_addresses(db):
        calls.append(db)
        return [email for (email,) in db.execute("SELECT email FROM members")]

    read_addresses(office.folder).clear()
    reserve(office.folder)
    assert (read_addresses(office.folder), len(calls)) == (["", ""], 1)
    set_email(office.folder, "m1", "ada@example.org")
    reserve(office.folder)
    assert (read_addresses(office.folder), len(calls)) == (["ada@example.org", ""], 2)


def test_a_write_of_another_program_between_own_writes_is_seen(office):
    read_names = cache_query(
        lambda db: [name for (name,) in db.execute("SELECT name FROM members")]
    )
    assert read_names(office.folder)[0] == "Ada Moser"
    reserve(office.folder)
    with closing(sqlite3.connect(office.folder / DATABASE)) as db, db:
        db.execute("UPDATE members SET name = 'Ada Lang' WHERE id = 'm1'")
        (revision,) = db.execute(
            "UPDATE office SET revision = revision + 1 RETURNING revision"
        ).fetchone()
    (office.folder / REVISION).write_text(f"{revision}\n")
    reserve(office.folder)
    assert read_names(office.folder)[0] == "Ada Lang"


def test_accounts_survive_a_change_of_address_but_not_one_of_number(office):
    calls = []
    count_calls = cache_accounts(lambda _: (calls.append(None), [len(calls)])[1])
    assert count_calls(office) == [1]
    set_email(office.folder, "m1", "ada@example.org")
    with write_database(office.folder) as db:
        db.execute("DELETE FROM sellers")  # As saving members does.
    assert count_calls(office) == [1]
    with write_database(office.folder) as db:
        db.execute("UPDATE members SET number = '77' WHERE id = 'm1'")
    assert count_calls(office) == [2]
    reserve(office.folder)
    assert count_calls(office) == [3]
