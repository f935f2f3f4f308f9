"""Atomic writes of files and folders, including recovery after the writer is killed."""

import os
import subprocess
import sys
from pathlib import Path

import pytest

from gridpact.core.errors import StoreError
from gridpact.core.files import (
    OWNER_ONLY,
    take_lock,
    walk_files,
    write_atomically,
    write_durably,
    written_aside,
)

KILLED = """
import os, signal, sys
from pathlib import Path
from gridpact.core.files import written_aside
with written_aside(Path(sys.argv[1])) as aside:
    (aside / "half").write_text("half")
    os.kill(os.getpid(), signal.SIGKILL)
"""


def _names(folder):
    return [path.name for path in folder.iterdir()]


def _write(target, text):
    with written_aside(target) as aside:
        (aside / "text").write_text(text)


def test_the_next_writer_removes_leftovers_of_a_killed_one(tmp_path):
    target = tmp_path / "day [1]"
    subprocess.run([sys.executable, "-c", KILLED, str(target)], check=False)
    assert len(_names(tmp_path)) == 2
    _write(target, "whole")
    assert _names(tmp_path) == ["day [1]"]
    assert _names(target) == ["text"]


def test_the_folder_of_an_active_writer_is_not_removed(tmp_path):
    target = tmp_path / "day"
    with written_aside(target) as first:
        (first / "text").write_text("first")
        _write(target, "second")
        assert (first / "text").read_text() == "first"
    assert (target / "text").read_text() == "first"
    assert _names(tmp_path) == ["day"]


def test_the_old_version_is_restored_after_a_kill_between_renames(tmp_path):
    target = tmp_path / "day"
    _write(target, "earlier")
    (tmp_path / ".day.01234567.lock").touch()
    target.rename(tmp_path / ".day.01234567.old")
    with written_aside(target) as aside:
        assert (target / "text").read_text() == "earlier"
        (aside / "text").write_text("later")
    assert (target / "text").read_text() == "later"
    assert _names(tmp_path) == ["day"]


def test_the_old_version_is_removed_after_a_kill_following_both_renames(tmp_path):
    target = tmp_path / "day"
    _write(target, "later")
    (tmp_path / ".day.01234567.lock").touch()
    old = tmp_path / ".day.01234567.old"
    old.mkdir()
    with written_aside(target):
        assert not old.exists()
        assert (target / "text").read_text() == "later"


def test_an_interrupted_writer_leaves_the_target_unchanged(tmp_path):
    target = tmp_path / "day"
    _write(target, "earlier")
    with pytest.raises(KeyboardInterrupt), written_aside(target):
        raise KeyboardInterrupt
    assert (target / "text").read_text() == "earlier"
    assert _names(tmp_path) == ["day"]


def test_a_failed_rename_leaves_no_temporary_file(tmp_path):
    (tmp_path / "folder").mkdir()
    with pytest.raises(StoreError, match="folder: cannot be written: Is a directory"):
        write_atomically(tmp_path / "folder", b"data")
    assert _names(tmp_path) == ["folder"]


def test_writers_with_the_same_process_id_use_different_folders(tmp_path, monkeypatch):
    monkeypatch.setattr(os, "getpid", lambda: 7)
    target = tmp_path / "day"
    with written_aside(target) as first, written_aside(target) as second:
        assert first != second


def test_a_lock_is_exclusive_and_released_on_close(tmp_path):
    path = tmp_path / "lock"
    path.touch()
    first, second = (os.open(path, os.O_RDWR) for _ in range(2))
    assert take_lock(first)
    assert not take_lock(second)
    os.close(first)
    assert take_lock(second)
    os.close(second)


def test_a_private_file_has_owner_only_permissions(tmp_path):
    write_durably(tmp_path / "private", b"", OWNER_ONLY)
    assert (tmp_path / "private").stat().st_mode & 0o777 == OWNER_ONLY


def test_a_disk_full_error_names_the_target(tmp_path):
    target = tmp_path / "day"
    with pytest.raises(StoreError) as raised, written_aside(target) as aside:
        raise StoreError(f"{aside}/ledger: disk is full; free some space")
    text = f"{target}/ledger: disk is full; free some space; nothing was written to {target}"
    assert str(raised.value) == text
    assert _names(tmp_path) == []


def test_a_pipe_stays_a_pipe(tmp_path: Path) -> None:
    """The same code keeps /dev/null from being replaced by a regular file."""
    pipe = tmp_path / "pipe"
    os.mkfifo(pipe)
    reader = os.open(pipe, os.O_RDONLY | os.O_NONBLOCK)
    write_atomically(pipe, b"all of it")
    assert os.read(reader, 100) == b"all of it"
    os.close(reader)
    assert pipe.is_fifo()


def test_a_walk_skips_a_folder_that_is_deleted_meanwhile(tmp_path):
    for name in ("a", "kept/b", "scratch/c"):
        (tmp_path / name).parent.mkdir(exist_ok=True)
        (tmp_path / name).touch()
    paths = walk_files(tmp_path)
    assert next(paths) == tmp_path / "a"
    (tmp_path / "scratch/c").unlink()
    (tmp_path / "scratch").rmdir()
    assert list(paths) == [tmp_path / "kept/b"]
