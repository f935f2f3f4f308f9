"""Backups: verification, the guard after a restore, and retention."""

import re
import shutil
import sqlite3
import subprocess
import sys
import tracemalloc
from contextlib import closing
from datetime import UTC, date, datetime, timedelta
from pathlib import Path

import pytest
from tests.support.community_folder import DAYS, TODAY, day_file, days_file, month, take
from typer.testing import CliRunner

from gridpact.apps.cli import app
from gridpact.community.actions.backups import folders as backup
from gridpact.community.actions.backups.folders import back_up, list_surplus_backups, thin_out
from gridpact.community.actions.backups.records import is_kept, stamp_records
from gridpact.community.actions.billing.issuance.cancellation import cancel
from gridpact.community.actions.billing.issuance.close import close
from gridpact.community.actions.succession.rehearsal import make_copy
from gridpact.community.backups.restore import confirm_restore
from gridpact.community.billing.issue_log import issued_documents
from gridpact.community.office import KEY, LEDGER, Office
from gridpact.community.payments.batches import prepare
from gridpact.core.errors import InputError, StoreError
from gridpact.node import audit_ledger
from gridpact.node.signer.keyfile import unlock

NOW = datetime(2026, 12, 24, 3, tzinfo=UTC)
JANUARY = date(2027, 1, 4)


def restore(office, copy):
    shutil.rmtree(office.folder)
    shutil.copytree(copy, office.folder)
    return Office.open(office.folder)


def test_a_backup_holds_no_large_file_in_memory_and_omits_the_cache(office, tmp_path):
    size = 2**25
    (office.folder / "large").write_bytes(bytes(size))
    (office.folder / "ledger/.cache").mkdir(exist_ok=True)
    (office.folder / "ledger/.cache/checkpoint").write_bytes(b"personal")
    tracemalloc.start()
    try:
        copy, _ = back_up(office.folder, tmp_path / "usb", NOW)
        assert tracemalloc.get_traced_memory()[1] < size / 2
    finally:
        tracemalloc.stop()
    assert (copy / "large").stat().st_size == size
    assert not list(copy.rglob("checkpoint"))
    assert "ledger/.cache/checkpoint" not in stamp_records(office.folder, is_kept)


WRITE = """
import os, sqlite3, sys
db = sqlite3.connect(sys.argv[1], timeout=0, isolation_level=None)
db.executescript(sys.argv[2])
os._exit(0)
"""


def write_in_another_process(database: Path, script: str) -> bool:
    """Run SQL in a process that ends without closing the database; return whether that worked."""
    command = [sys.executable, "-c", WRITE, str(database), script]
    return subprocess.run(command, capture_output=True, check=False).returncode == 0


@pytest.mark.parametrize("copy", [lambda *folders: back_up(*folders, NOW), make_copy])
@pytest.mark.parametrize("name", ["office.sqlite", "predecessors/0123/ledger.sqlite"])
def test_a_copy_leaves_a_reader_in_the_same_process_its_lock(office, tmp_path, copy, name):
    database = office.folder / name
    database.parent.mkdir(parents=True, exist_ok=True)
    with closing(sqlite3.connect(database, isolation_level=None)) as reader:
        reader.executescript("CREATE TABLE note (text); BEGIN; SELECT * FROM note")
        copy(office.folder, tmp_path / "usb")
        assert not write_in_another_process(database, "BEGIN EXCLUSIVE")
    assert write_in_another_process(database, "BEGIN EXCLUSIVE")


def test_a_backup_omits_what_a_killed_command_had_not_committed(office, tmp_path, monkeypatch):
    monkeypatch.setattr(backup, "PAUSE_S", 0)
    script = "PRAGMA cache_size = 1; BEGIN; CREATE TABLE half AS SELECT zeroblob(1000000)"
    assert write_in_another_process(office.folder / "office.sqlite", script)
    assert (office.folder / "office.sqlite-journal").exists()
    copy, _ = back_up(office.folder, tmp_path / "usb", NOW)
    with closing(sqlite3.connect(copy / "office.sqlite")) as db:
        assert db.execute("SELECT * FROM sqlite_master WHERE name = 'half'").fetchall() == []


def test_a_restored_backup_issues_nothing_until_it_is_confirmed(office, tmp_path):
    month(office)
    key = unlock(office.folder / KEY)
    copy, height = back_up(office.folder, tmp_path / "usb", NOW)
    pages = close(office, "2026-11", key, TODAY)  # the original folder is not affected
    office = restore(office, copy)
    report = audit_ledger(office.folder / LEDGER)
    assert (report.ok, report.height) == (True, height)
    for issue in (
        lambda: close(office, "2026-11", key, TODAY),
        lambda: cancel(office, "2026-0001", key, TODAY),
        lambda: prepare(office, NOW),
    ):
        with pytest.raises(InputError, match=r"backup from 24\sDecember 2026, 04:00"):
            issue()
    first = date(2026, 12, 1)
    assert take(office, day_file(tmp_path, first)) == [first]
    status = ["community", "status", str(office.folder)]
    assert "confirm-restore" in CliRunner().invoke(app, status).output
    confirm_restore(office)
    assert "confirm-restore" not in CliRunner().invoke(app, status).output
    assert close(office, "2026-11", key, TODAY) == pages


def test_numbers_continue_after_the_last_one_that_was_really_issued(office, tmp_path):
    month(office)
    key = unlock(office.folder / KEY)
    close(office, "2026-11", key, TODAY)
    office = restore(office, back_up(office.folder, tmp_path / "usb", NOW)[0])
    for wrong in ("2026-0001", "17"):
        with pytest.raises(InputError, match="not a document number from 2026-0002 on"):
            confirm_restore(office, wrong)
    with pytest.raises(InputError, match="Last document: 2026-0002"):
        cancel(office, "2026-0001", key, TODAY)
    confirm_restore(office, "2026-0017")
    assert cancel(office, "2026-0001", key, TODAY)[0].stem == "2026-0018"
    assert close(office, "2026-11", key, TODAY)[-1].stem == "2026-0019"
    assert audit_ledger(Office.open(office.folder).folder / LEDGER).ok


@pytest.fixture
def corrected_after_restore(office, tmp_path):
    """A restored office that has imported a correction of November again, and all of December."""
    month(office)
    close(office, "2026-11", unlock(office.folder / KEY), TODAY)
    office = restore(office, back_up(office.folder, tmp_path / "usb", NOW)[0])
    take(office, day_file(tmp_path, date(2026, 11, 5), sun=0.5))
    take(office, days_file(tmp_path / "december.csv", (date(2026, 12, n) for n in range(1, 32))))
    return office


def list_corrected_documents(office):
    """Return the numbers of December's documents that have a row for a day in November."""
    close(office, "2026-12", unlock(office.folder / KEY), JANUARY)
    return [
        document.number
        for period, _, document in issued_documents(office)
        if period == "2026-12" and any(row.first_day == date(2026, 11, 5) for row in document.lines)
    ]


def test_a_correction_waits_until_lost_cancellations_are_repeated(corrected_after_restore):
    office = corrected_after_restore
    key = unlock(office.folder / KEY)
    confirm_restore(office, "2026-0006")
    for remaining in (["2026-0001", "2026-0002"], ["2026-0002"]):
        before = issued_documents(office)
        with pytest.raises(InputError) as error:
            close(office, "2026-12", key, JANUARY)
        assert re.findall(r"2026-\d{4}", str(error.value)) == remaining
        assert issued_documents(office) == before
        cancel(office, remaining[0], key, JANUARY)
        close(office, "2026-11", key, JANUARY)
    assert list_corrected_documents(office) == []


@pytest.mark.parametrize(
    "confirmations",
    [
        [[]],
        [["--last-number", "2026-0002"]],
        [["--last-number", "2026-0006", "--no-lost-cancellations"]],
        [["--last-number", "2026-0006"], ["--no-lost-cancellations"]],
    ],
)
def test_a_correction_is_billed_if_no_cancellation_was_lost(corrected_after_restore, confirmations):
    office = corrected_after_restore
    for options in confirmations:
        command = ["community", "confirm-restore", str(office.folder), *options]
        assert CliRunner().invoke(app, command).exit_code == 0
    assert len(list_corrected_documents(office)) == 2


def test_a_backup_copied_over_a_newer_folder_keeps_the_newer_documents(office, tmp_path):
    month(office)
    key = unlock(office.folder / KEY)
    copy, _ = back_up(office.folder, tmp_path / "usb", NOW)
    close(office, "2026-11", key, TODAY)
    shutil.rmtree(office.folder / LEDGER)
    shutil.copytree(copy, office.folder, dirs_exist_ok=True)
    office = Office.open(office.folder)
    confirm_restore(office)
    with pytest.raises(InputError, match=r"2026-0001.pdf: .* would be issued again"):
        close(office, "2026-11", key, TODAY)


def break_foreign_key(path):
    with closing(sqlite3.connect(path, isolation_level=None)) as db:
        db.execute("INSERT INTO payment_references VALUES ('R', 'nobody')")


@pytest.mark.parametrize(
    "damage",
    [
        Path.unlink,
        break_foreign_key,
        lambda path: path.write_bytes(b""),
        lambda path: path.write_bytes(path.read_bytes()[:-4096] + bytes(4096)),
    ],
)
def test_a_damaged_folder_is_not_backed_up_and_no_backup_is_deleted(office, tmp_path, damage):
    usb = tmp_path / "usb"
    copies = {back_up(office.folder, usb, NOW + timedelta(hours=n))[0] for n in range(2)}
    damage(office.folder / "office.sqlite")
    result = CliRunner().invoke(
        app, ["community", "backup", str(office.folder), str(usb), "--thin"]
    )
    assert f"{office.folder / 'office.sqlite'}: " in str(result.exception)
    assert set(usb.iterdir()) == copies


def test_a_copy_is_made_again_when_a_command_wrote_meanwhile(
    office: Office, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """An import ends after the ledger was copied; then one writes all the time."""
    copied, days = backup.copy_ledger, [date(2026, 11, 1) + timedelta(n) for n in range(DAYS)]
    left = [days[0]]

    def busy(ledger: Path, target: Path) -> int:
        height = copied(ledger, target)
        if left:
            take(office, day_file(tmp_path, left.pop(0)))
        return height

    monkeypatch.setattr(backup, "copy_ledger", busy)
    monkeypatch.setattr(backup, "PAUSE_S", 0.0)
    monkeypatch.setattr(backup, "TRIES", 2)
    copy, _ = back_up(office.folder, tmp_path / "usb", NOW)
    assert Office.open(copy).entries == Office.open(office.folder).entries
    left += days[1:]
    with pytest.raises(StoreError, match="try again when it has finished"):
        back_up(office.folder, tmp_path / "usb", NOW + timedelta(1))
    assert list((tmp_path / "usb").iterdir()) == [copy]


def test_a_damaged_ledger_and_a_wrong_place_are_refused(office: Office, tmp_path: Path) -> None:
    with pytest.raises(InputError, match="is inside the community's folder"):
        back_up(office.folder, office.folder / "backups", NOW)
    with pytest.raises(InputError, match="name a community's folder"):
        back_up(tmp_path, tmp_path / "usb", NOW)
    database = office.folder / LEDGER / "ledger.sqlite"
    data = bytearray(database.read_bytes())
    data[len(data) // 2 :] = bytes(len(data) - len(data) // 2)
    database.write_bytes(data)
    with pytest.raises(StoreError, match="damaged"):
        back_up(office.folder, tmp_path / "usb", NOW)
    assert not list((tmp_path / "usb").iterdir())


def test_the_last_of_days_weeks_and_months_stay(tmp_path: Path) -> None:
    """A backup each night for two years, and two in the last."""
    times = [NOW - timedelta(days=n) for n in range(730)] + [NOW - timedelta(hours=1)]
    kept = sorted(set(times) - set(list_surplus_backups(times)))
    assert kept[-7:] == [NOW - timedelta(days=n) for n in reversed(range(7))]
    assert [f"{one:%m-%d}" for one in kept[:-7]] == [
        *("01-31", "02-28", "03-31", "04-30", "05-31", "06-30", "07-31", "08-31"),
        *("09-30", "10-31", "11-30", "12-06", "12-13"),
    ]
    assert list_surplus_backups(kept) == []


def test_only_own_backups_go(tmp_path: Path) -> None:
    """Others are another community's of the same name, one's of another name, and one by hand."""
    own = [tmp_path / f"c-2026-12-24T0{hour}0000" for hour in (1, 2)]
    others = [tmp_path / f"{name}-2026-12-24T000000" for name in ("c", "d", "c-by-hand")]
    for path in (tmp_path / "c", *own, *others):
        (path / "ledger").mkdir(parents=True)
        (path / "ledger" / "genesis.json").write_text("other" if path == others[0] else "own")
    assert thin_out(tmp_path / "c", tmp_path) == own[:1]
    assert sorted(tmp_path.iterdir()) == sorted([tmp_path / "c", own[1], *others])


def test_an_unconfirmed_restore_deletes_no_newer_backup(office, tmp_path):
    usb, times = tmp_path / "usb", [NOW + timedelta(hours=hours) for hours in range(3)]
    older, newer = (back_up(office.folder, usb, time)[0] for time in times[:2])
    office = restore(office, older)
    back_up(office.folder, usb, times[2])
    assert (thin_out(office.folder, usb), newer.is_dir()) == ([], True)
