"""The office database: constraints, migration of a released folder, lost and outdated copies."""

import json
import re
import shutil
from dataclasses import replace
from pathlib import Path

import msgspec
import pytest
from tests.released.recordings import copy_private, unpack_recording
from tests.support.community_folder import BEN, FIRST, TABLE, day_file, join, take

from gridpact.community.billing.issue_log import read_bills, read_closed_bills
from gridpact.community.database import connection
from gridpact.community.database.connection import read_database, write_database
from gridpact.community.database.invoices import insert_bill
from gridpact.community.members.directory import read_people, write_people
from gridpact.community.office import Office
from gridpact.community.payments.balances import account_items, batches_of, payments_of
from gridpact.core.errors import InputError

RELEASED = "0.1.0/community/sonnfeld"


@pytest.fixture
def released(tmp_path):
    return copy_private(unpack_recording(RELEASED), tmp_path / "sonnfeld")


def read_records(folder):
    office = Office.open(folder)
    bills = {period: read_bills(office, period) for period in read_closed_bills(office)}
    return read_people(folder), bills, batches_of(office), payments_of(office)


def migrate(folder):
    with write_database(folder):
        pass


def test_a_released_folder_is_read_completely_without_being_migrated(released):
    people, bills, batches, payments = read_records(released)
    for name, records in [
        ("members.json", people),
        ("documents/2024-09/issued.json", bills["2024-09"]),
        ("payments/batches.json", batches),
        ("payments/payments.json", payments),
    ]:
        stored = msgspec.json.decode((released / name).read_bytes(), type=list[type(records[0])])
        assert records == stored
    assert not list(released.glob("office.*"))


def test_the_first_write_migrates_and_keeps_the_old_files(released):
    before = read_records(released)
    migrate(released)
    assert read_records(released) == before
    assert not (released / "members.json").exists()
    for name in ("members.json", "payments/batches.json", "payments/payments.json"):
        archived = released / "before-migration" / Path(name).name
        assert archived.read_bytes() == (unpack_recording(RELEASED) / name).read_bytes()


@pytest.mark.parametrize("step", ["write_atomically", "_open", "archive_json_files"])
def test_an_interrupted_migration_is_completed_by_the_next_write(released, monkeypatch, step):
    def interrupt(*_):
        raise KeyboardInterrupt

    before = read_records(released)
    with monkeypatch.context() as patch:
        patch.setattr(connection, step, interrupt)
        with pytest.raises(KeyboardInterrupt):
            migrate(released)
    assert read_records(released) == before
    migrate(released)
    assert read_records(released) == before
    assert not (released / "members.json").exists()


def test_batches_of_early_versions_get_the_name_of_their_file(released):
    path = released / "payments/batches.json"
    names = [batch["file"] for batch in json.loads(path.read_bytes())]
    path.write_text(re.sub(r'"file": ".*"', '"file": ""', path.read_text()))
    assert [batch.file for batch in batches_of(Office.open(released))] == names


def test_the_journal_agrees_with_the_open_items(released):
    items = account_items(Office.open(released))
    with read_database(released) as db:
        balances = db.execute(
            "SELECT reference, sum(iif(debit = 'members', cents, -cents)) FROM journal"
            " WHERE reference IS NOT NULL GROUP BY reference"
        )
        assert dict(map(tuple, balances)) == {item.reference: item.open_cents for item in items}
    assert any(item.open_cents for item in items)


@pytest.mark.parametrize(
    ("name", "message"),
    [
        ("members.json", "members.json: The file is missing"),
        ("documents/2024-09/issued.json", "documents is missing"),
    ],
)
def test_a_released_folder_without_one_of_its_files_is_rejected(released, name, message):
    for path in (released / name, *released.glob("payments/*.json")):
        path.unlink()
    with pytest.raises(InputError, match=message):
        Office.open(released)


def test_a_missing_database_is_an_error(office):
    (office.folder / "office.sqlite").unlink()
    with pytest.raises(InputError, match="database is missing"):
        read_people(office.folder)
    with pytest.raises(InputError, match="database is missing"):
        migrate(office.folder)
    assert not (office.folder / "office.sqlite").exists()


def test_an_empty_database_is_an_error(office):
    (office.folder / "office.sqlite").write_bytes(b"")
    with pytest.raises(InputError, match="damaged"):
        Office.open(office.folder)


def test_an_outdated_database_is_an_error_also_without_the_revision_file(office):
    path = office.folder / "office.sqlite"
    old = path.read_bytes()
    join(office, f"{TABLE}Ben Kern;{BEN};Verbrauch;\n")
    path.write_bytes(old)
    with pytest.raises(InputError, match="outdated copy"):
        Office.open(office.folder)
    (office.folder / "office.revision").unlink()
    with pytest.raises(InputError, match="lacks members that the ledger has: m3"):
        Office.open(office.folder)


def test_an_outdated_ledger_is_an_error(office, tmp_path):
    old = shutil.copytree(office.folder / "ledger", tmp_path / "old")
    take(office, day_file(tmp_path, FIRST))
    shutil.rmtree(office.folder / "ledger")
    old.rename(office.folder / "ledger")
    with pytest.raises(InputError, match="ledger lacks block"):
        Office.open(office.folder)


def test_a_database_of_a_later_format_is_rejected(office):
    with write_database(office.folder) as db:
        db.execute("PRAGMA user_version = 99")
    with pytest.raises(InputError, match=r"format 99.*Upgrade gridpact"):
        Office.open(office.folder)


def test_two_members_cannot_hold_a_metering_point_on_the_same_day(office):
    ada, sun = before = read_people(office.folder)
    clash = msgspec.structs.replace(sun, member=replace(sun.member, holdings=ada.member.holdings))
    with pytest.raises(InputError, match="two holders on one day"):
        write_people(office.folder, [ada, clash])
    assert read_people(office.folder) == before


def test_an_invoice_number_cannot_be_used_twice(released):
    before = read_records(released)
    first = before[1]["2024-09"][0]
    with pytest.raises(InputError, match="UNIQUE"), write_database(released) as db:
        insert_bill(db, "2024-10", first)
    assert read_records(released) == before


@pytest.mark.parametrize("statement", ["DELETE FROM journal", "UPDATE journal SET cents = 1"])
def test_the_journal_is_append_only(released, statement):
    with pytest.raises(InputError, match="append-only"), write_database(released) as db:
        db.execute(statement)
