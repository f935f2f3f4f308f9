"""Released community folders keep their amounts and their next SEPA files through the migration."""

import json
import re
import sqlite3
import subprocess
import sys
from contextlib import closing
from datetime import date

import pytest
from tests.released.accounts import hash_files, migrate, read_accounts, read_recorded
from tests.released.archives import HERE
from tests.released.recordings import copy_private, list_offices

from gridpact.community.actions.billing.accepted_timeline import record_timeline
from gridpact.community.actions.founding import Founding, create_community
from gridpact.community.database.timeline import read_timeline
from gridpact.community.office import Office
from gridpact.community.settings import example
from gridpact.community.views.corrections.questions import list_timeline_questions

each_office = pytest.mark.parametrize("recording", list_offices())


@pytest.fixture
def folder(released, tmp_path):
    return copy_private(released / "sonnfeld", tmp_path / "sonnfeld")


@pytest.fixture
def expected(recording):
    return read_recorded(recording)


@pytest.fixture(scope="module")
def new_schema(tmp_path_factory):
    folder = tmp_path_factory.mktemp("new") / "sonnfeld"
    create_community(folder, example("Sonnfeld", "UTC", "en"), Founding(), None)
    return read_schema(folder)


def list_questions(folder):
    return [question.id for question in list_timeline_questions(Office.open(folder))]


def read_schema(folder):
    """Return the format and the definitions in the stored file, without comments and layout."""
    with closing(sqlite3.connect(folder / "office.sqlite")) as db:
        rows = db.execute("SELECT name, coalesce(sql, '') FROM sqlite_master")
        schema = {name: re.sub(r"--.*|\s", "", sql) for name, sql in rows}
        return schema | {"format": db.execute("PRAGMA user_version").fetchone()[0]}


@each_office
def test_reading_gives_the_recorded_accounts_and_changes_no_file(folder, expected):
    before = hash_files(folder)
    assert read_accounts(folder, expected["now"]) == expected
    assert hash_files(folder) == before


@each_office
def test_a_migrated_folder_asks_nothing_new_about_its_past(released, folder):
    path = released / "expected.json"
    questions = json.loads(path.read_bytes()).get("questions", []) if path.exists() else []
    # The question about a plant's own grid connection comes from readings, not from the timeline.
    questions = [name for name in questions if not name.startswith("full-feed-in:")]
    assert list_questions(folder) == questions
    record_timeline(Office.open(folder), date(2027, 1, 1))
    assert read_timeline(folder)
    assert list_questions(folder) == questions


@each_office
def test_migration_keeps_the_accounts_and_gives_the_schema_of_a_new_folder(
    folder, expected, new_schema
):
    migrate(folder)
    assert read_accounts(folder, expected["now"]) == expected
    assert read_schema(folder) == new_schema


@pytest.mark.parametrize("recording", ["0.1.0/community", "0.3.2-payments/sharing-payments"])
def test_a_kill_during_the_migration_loses_nothing(folder, expected, new_schema, tmp_path):
    command = [sys.executable, "-m", "tests.released.killed_migration", folder, tmp_path / "killed"]
    subprocess.run(command, cwd=HERE.parents[1], check=True)
    copies = list((tmp_path / "killed").iterdir())
    assert len(copies) > 5
    if old := hash_files(folder).get("office.sqlite"):
        # At least one kill has left the database partly overwritten.
        unfinished = (copy for copy in copies if (copy / "office.sqlite-journal").exists())
        assert any(hash_files(copy)["office.sqlite"] != old for copy in unfinished)
    for copy in copies:
        assert read_accounts(copy, expected["now"]) == expected, copy.name
        migrate(copy)
        moved = copy.rename(copy.with_suffix(".migrated"))  # Nothing is cached for a new path.
        assert read_accounts(moved, expected["now"]) == expected, copy.name
        assert read_schema(moved) == new_schema, copy.name
