"""Updates of released folders, and their entries in the server's list."""

import errno
import shutil
import sqlite3
import time
from contextlib import closing

import pytest
from tests.released.recordings import copy_private, unpack_recording

from gridpact.apps.server import update
from gridpact.apps.server.inspection import Inspection, inspect_folder
from gridpact.apps.server.update import update_folder
from gridpact.community.actions.backups.before_update import (
    KEPT_S,
    expire_update_backup,
    locate_update_backup,
)
from gridpact.community.backups.restore import is_restored
from gridpact.community.database.migrations import FORMAT, select_format
from gridpact.community.folder_lock import lock_folder
from gridpact.core.version import __version__
from gridpact.node.duty_key import DUTY_KEY, SEALED


@pytest.fixture
def folder(tmp_path):
    released = unpack_recording("0.3.2-payments/contracts-payments/sonnfeld")
    return copy_private(released, tmp_path / "sonnfeld")


def read_files(folder):
    paths = (path for path in folder.rglob("*") if path.is_file())
    return {str(path.relative_to(folder)): path.read_bytes() for path in paths}


def list_backups(folder):
    return list(locate_update_backup(folder).glob("*/*"))


def assert_fails_untouched(folder):
    before, backups = read_files(folder), list_backups(folder)
    reason = update_folder(folder)
    state = inspect_folder(folder)
    assert (state.health, state.problems) == ("update-failed", [reason])
    assert "trial" not in reason
    assert (read_files(folder), list_backups(folder)) == (before, backups)


def test_an_update_migrates_and_keeps_one_backup_for_a_while(folder):
    before = read_files(folder)
    (locate_update_backup(folder) / "0.0.1" / "former").mkdir(parents=True)
    assert update_folder(folder) == update_folder(folder) == ""
    assert dict(before.items() ^ read_files(folder).items()).keys() == {"office.sqlite"}
    with closing(sqlite3.connect(folder / "office.sqlite")) as db:
        assert select_format(db) == FORMAT
    assert inspect_folder(folder) == Inspection(__version__, "ok", [], None, 1)
    expire_update_backup(folder, time.time())
    (backup,) = list_backups(folder)
    assert (backup / "office.sqlite").read_bytes() == before["office.sqlite"]
    expire_update_backup(folder, time.time() + KEPT_S + 60)
    assert list_backups(folder) == []


@pytest.mark.parametrize("is_lost", [False, True])
@pytest.mark.parametrize(
    "name", ["office.sqlite", "ledger/ledger.sqlite", "community.toml", "office-key.json"]
)
def test_a_damaged_folder_stays_as_it_is(folder, name, is_lost):
    content = (folder / name).read_bytes()
    (folder / name).write_bytes(content[: len(content) // 2] + b"\xff")
    if is_lost:
        (folder / name).unlink()
    assert_fails_untouched(folder)


def test_an_update_needs_room_for_one_backup_without_the_cache(folder, monkeypatch):
    (folder / "scan.pdf").write_bytes(bytes(4_000_000))
    size = sum(map(len, read_files(folder).values()))
    (folder / "ledger/.cache").mkdir(exist_ok=True)
    (folder / "ledger/.cache/checkpoint").write_bytes(bytes(size))
    usage, check, used = shutil.disk_usage(folder), update.check_ledger, []

    def measure(ledger):
        used.append(sum(map(len, read_files(locate_update_backup(folder)).values())))
        return check(ledger)

    monkeypatch.setattr(update, "check_ledger", measure)
    monkeypatch.setattr(shutil, "disk_usage", lambda _: usage._replace(free=size // 2))
    assert_fails_untouched(folder)
    monkeypatch.setattr(shutil, "disk_usage", lambda _: usage._replace(free=size * 1.3))
    assert update_folder(folder) == ""
    assert max(used) < size * 1.1
    (backup,) = list_backups(folder)
    assert is_restored(backup)
    assert not (backup / "ledger/.cache").exists()


def test_the_backup_of_a_validator_has_no_open_duty_key(tmp_path):
    released = unpack_recording("0.4.0/consortium/sonnfeld")
    folder = copy_private(released, tmp_path / "sonnfeld")
    before = read_files(folder)
    assert update_folder(folder) == ""
    assert dict(before.items() ^ read_files(folder).items()).keys() <= {"office.sqlite"}
    (backup,) = list_backups(folder)
    assert before[DUTY_KEY] not in read_files(backup).values()
    assert (backup / DUTY_KEY).with_suffix(SEALED).exists()


def test_a_folder_in_use_is_not_updated(folder):
    with lock_folder(folder):
        assert_fails_untouched(folder)


def test_a_full_disk_costs_no_earlier_backup(folder, monkeypatch):
    def fail(*_):
        raise OSError(errno.ENOSPC, "full")

    (locate_update_backup(folder) / "0.0.1" / "former").mkdir(parents=True)
    monkeypatch.setattr(shutil, "copyfileobj", fail)
    assert_fails_untouched(folder)


def test_an_interrupted_update_counts_as_failed_until_it_is_repeated(folder, monkeypatch):
    def interrupt(*_):
        raise KeyboardInterrupt

    with monkeypatch.context() as patch:
        patch.setattr(update, "check_copy", interrupt)
        with pytest.raises(KeyboardInterrupt):
            update_folder(folder)
    assert inspect_folder(folder).health == "update-failed"
    assert update_folder(folder) == ""
    assert inspect_folder(folder).health == "ok"


@pytest.mark.parametrize("damaged", ["signer/position", "ledger/ledger.sqlite", "node.json"])
def test_a_validator_is_checked_but_neither_changed_nor_duplicated(tmp_path, damaged):
    released = unpack_recording("0.3.2/four-validators/validator-1")
    folder = copy_private(released, tmp_path / "node")
    before = read_files(folder)
    assert update_folder(folder) == ""
    assert (read_files(folder), list_backups(folder)) == (before, [])
    (folder / damaged).write_bytes(b"\xff" * len(before[damaged]))
    assert_fails_untouched(folder)


def test_a_community_that_is_not_set_up_may_start(tmp_path):
    assert update_folder(tmp_path / "new") == ""
    assert inspect_folder(tmp_path / "new").health == "not-set-up"
    assert not (tmp_path / "new").exists()
