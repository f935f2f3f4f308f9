"""Files and folders that are there whole or not at all, also when their writer is killed."""

import os
import subprocess
import sys
from pathlib import Path

import pytest

from gridpact.core.errors import StoreError
from gridpact.core.files import (
    OWNER_ONLY,
    take_lock,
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


def test_what_a_killed_writer_left_is_removed_by_the_next(tmp_path):
    target = tmp_path / "day [1]"
    subprocess.run([sys.executable, "-c", KILLED, str(target)], check=False)
    assert len(_names(tmp_path)) == 2
    _write(target, "whole")
    assert _names(tmp_path) == ["day [1]"]
    assert _names(target) == ["text"]


def test_a_folder_that_somebody_still_writes_is_left_alone(tmp_path):
    target = tmp_path / "day"
    with written_aside(target) as first:
        (first / "text").write_text("first")
        _write(target, "second")
        assert (first / "text").read_text() == "first"
    assert (target / "text").read_text() == "first"
    assert _names(tmp_path) == ["day"]


def test_what_a_killed_writer_was_replacing_comes_back(tmp_path):
    target = tmp_path / "day"
    _write(target, "earlier")
    (tmp_path / ".day.01234567.lock").touch()
    target.rename(tmp_path / ".day.01234567.old")
    with written_aside(target) as aside:
        assert (target / "text").read_text() == "earlier"
        (aside / "text").write_text("later")
    assert (target / "text").read_text() == "later"
    assert _names(tmp_path) == ["day"]


def test_what_a_killed_writer_had_replaced_is_removed(tmp_path):
    target = tmp_path / "day"
    _write(target, "later")
    (tmp_path / ".day.01234567.lock").touch()
    old = tmp_path / ".day.01234567.old"
    old.mkdir()
    with written_aside(target):
        assert not old.exists()
        assert (target / "text").read_text() == "later"


def test_an_interrupted_writer_leaves_what_was_there(tmp_path):
    target = tmp_path / "day"
    _write(target, "earlier")
    with pytest.raises(KeyboardInterrupt), written_aside(target):
        raise KeyboardInterrupt
    assert (target / "text").read_text() == "earlier"
    assert _names(tmp_path) == ["day"]


def test_a_file_that_cannot_be_put_in_its_place_leaves_nothing(tmp_path):
    (tmp_path / "folder").mkdir()
    with pytest.raises(StoreError, match="folder: cannot be written: Is a directory"):
        write_atomically(tmp_path / "folder", b"data")
    assert _names(tmp_path) == ["folder"]


def test_two_processes_with_the_same_id_do_not_meet(tmp_path, monkeypatch):
    monkeypatch.setattr(os, "getpid", lambda: 7)
    target = tmp_path / "day"
    with written_aside(target) as one, written_aside(target) as other:
        assert one != other


def test_a_lock_has_one_holder_and_ends_with_it(tmp_path):
    path = tmp_path / "lock"
    path.touch()
    one, other = (os.open(path, os.O_RDWR) for _ in range(2))
    assert take_lock(one)
    assert not take_lock(other)
    os.close(one)
    assert take_lock(other)
    os.close(other)


def test_a_private_file_is_its_owners(tmp_path):
    write_durably(tmp_path / "private", b"", OWNER_ONLY)
    assert (tmp_path / "private").stat().st_mode & 0o777 == OWNER_ONLY


def test_a_disk_that_is_full_is_said_of_the_target(tmp_path):
    target = tmp_path / "day"
    with pytest.raises(StoreError) as refused, written_aside(target) as aside:
        raise StoreError(f"{aside}/ledger: disk is full; free some space")
    text = f"{target}/ledger: disk is full; free some space; nothing was written to {target}"
    assert str(refused.value) == text
    assert _names(tmp_path) == []


def test_a_pipe_stays_a_pipe(tmp_path: Path) -> None:
    """So does /dev/null, which would be an ordinary file otherwise."""
    pipe = tmp_path / "pipe"
    os.mkfifo(pipe)
    reader = os.open(pipe, os.O_RDONLY | os.O_NONBLOCK)
    write_atomically(pipe, b"all of it")
    assert os.read(reader, 100) == b"all of it"
    os.close(reader)
    assert pipe.is_fifo()
