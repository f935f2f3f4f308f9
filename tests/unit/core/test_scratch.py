"""Scratch folders are private and on disk, and last exactly as long as their process needs them."""

import os
import subprocess
import sys
import tempfile
from pathlib import Path

import pytest

from gridpact.core import scratch
from gridpact.core.scratch import choose_temporary_folder, scratch_folder
from gridpact.core.startup import tune_process

HOLD_FOLDER = """
import pathlib, sys
from gridpact.core.scratch import make_scratch_folder
print(make_scratch_folder(parent=pathlib.Path(sys.argv[1])), flush=True)
sys.stdin.read()
"""


@pytest.fixture
def disk(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    """Return the folder on disk of a system on which the user has named no temporary folder."""
    for name in ("TMPDIR", "TEMP", "TMP"):
        monkeypatch.delenv(name, raising=False)
    monkeypatch.setattr(tempfile, "tempdir", str(scratch.MEMORY_FOLDER))
    monkeypatch.setattr(scratch, "DISK_FOLDER", tmp_path)
    return tmp_path


def test_a_folder_is_private_on_disk_and_leaves_nothing(disk: Path) -> None:
    with scratch_folder() as folder:
        (folder / "members.csv").touch()
        assert (folder.parent, folder.stat().st_mode & 0o777) == (disk, 0o700)
        descriptor = scratch._locks[folder]
    assert list(disk.iterdir()) == []
    with pytest.raises(OSError, match="Bad file descriptor"):
        os.fstat(descriptor)


def test_libraries_write_to_disk_in_a_command(disk: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("gc.set_threshold", lambda *_: None)
    monkeypatch.setattr(os, "environ", dict(os.environ))
    tune_process()
    assert tempfile.gettempdir() == str(disk)


def test_the_users_choice_holds(disk: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("TMPDIR", str(scratch.MEMORY_FOLDER))
    assert choose_temporary_folder() == scratch.MEMORY_FOLDER


def test_a_system_without_the_folder_on_disk_uses_its_default(disk: Path) -> None:
    disk.rmdir()
    assert choose_temporary_folder() == scratch.MEMORY_FOLDER


def test_a_folder_stays_until_its_process_is_killed(disk: Path) -> None:
    report = disk / "gridpact-chaos-12345678"
    report.mkdir()
    command = [sys.executable, "-c", HOLD_FOLDER, disk]
    with subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE) as process:
        held = Path(os.fsdecode(process.stdout.readline().strip()))
        (held / "members.csv").touch()
        with scratch_folder() as first, scratch_folder() as second:
            assert set(disk.iterdir()) == {report, held, first, second}
        process.kill()
    with scratch_folder() as folder:
        assert set(disk.iterdir()) == {report, folder}


def test_a_new_folder_that_is_mistaken_for_a_leftover_is_replaced(
    disk: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    take_lock = scratch.take_lock

    def lose_race(descriptor: int) -> bool:
        monkeypatch.setattr(scratch, "take_lock", take_lock)
        scratch.remove_abandoned_folders(disk)
        return take_lock(descriptor)

    monkeypatch.setattr(scratch, "take_lock", lose_race)
    with scratch_folder() as folder:
        assert list(disk.iterdir()) == [folder]
