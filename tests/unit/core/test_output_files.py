"""Output folders lose only the files that gridpact has written and that are unchanged."""

import json
import os
import subprocess
import sys
from itertools import count

import pytest

from gridpact.core.errors import InputError
from gridpact.core.output_files import (
    FILE_LIST,
    is_unused,
    list_unhashed,
    replace_file,
    replace_output,
    require_output_folder,
    write_output,
)


def write(folder, text, *names):
    for name in names:
        (folder / name).parent.mkdir(parents=True, exist_ok=True)
        (folder / name).write_text(text)


def read(folder):
    paths = (path for path in folder.rglob("*") if path.is_file() and path != folder / FILE_LIST)
    return {path.relative_to(folder).as_posix(): path.read_text() for path in paths}


def replace(folder, text, *names, command="test"):
    with replace_output(folder, command, folders=["db"], unlisted=list_unhashed(folder)) as aside:
        write(aside, text, *names)
    return read(folder)


def test_added_and_edited_files_are_kept(tmp_path):
    replace(out := tmp_path / "out", "first", "a", "b", "c", "gone/d", "sub/e")
    write(out, "edited", "b", "c")
    write(out, "added", "sub/f", f"sub/{FILE_LIST}")
    mine = {"b": "edited", "c-2": "edited", "sub/f-2": "added", f"sub/{FILE_LIST}": "added"}
    assert replace(out, "second", "c", "sub/f") == {"c": "second", "sub/f": "second", **mine}
    assert not (out / "gone").exists()
    assert replace(out, "third", "a") == {"a": "third", **mine}


@pytest.mark.parametrize("names", [("a", "a-2"), ("a-2", "a")])
def test_a_renamed_file_is_not_overwritten_by_another_output(tmp_path, names):
    replace(tmp_path, "first", "b")
    write(tmp_path, "mine", "a")
    with replace_output(tmp_path, "test") as aside:
        write(aside, "new", *names)
        os.utime(aside / names[0], (0, 0))
    assert sorted(read(tmp_path).values()) == ["mine", "new", "new"]


@pytest.mark.parametrize("file_list", [None, "", '{"a": 1}', '["a", "sub/b", "same"]'])
def test_without_hashes_the_files_in_the_way_are_set_aside(tmp_path, file_list):
    write(tmp_path, "old", "a", "sub/b", "kept/a")
    write(tmp_path, "new", "same")
    if file_list is not None:
        write(tmp_path, file_list, FILE_LIST)
    outdated = "kept/sub/b" if "sub/b" in (file_list or "") else "sub/b"
    kept = dict.fromkeys(("kept/a", "kept/a-2", outdated), "old")
    for text in ("new", "newer"):
        assert replace(tmp_path, text, "a", "same") == {"a": text, "same": text, **kept}


def test_a_database_is_replaced_or_kept_as_a_whole(tmp_path):
    replace(tmp_path, "first", "db/main", "db/genesis")
    write(tmp_path, "", "db/main-wal", "db/main-shm")  # left by a reader
    assert replace(tmp_path, "second", "db/main") == {"db/main": "second"}
    write(tmp_path, "changes", "db/main-wal")
    kept = {"kept/db/main": "second", "kept/db/main-wal": "changes"}
    assert replace(tmp_path, "third", "db/main") == {"db/main": "third", **kept}


def test_commands_share_a_folder(tmp_path):
    replace(tmp_path, "first", "a", "page")
    assert replace(tmp_path, "other", "b", "page", command="other")["a"] == "first"
    assert replace(tmp_path, "second", "c") == {"b": "other", "page": "other", "c": "second"}


def test_nothing_outside_the_folder_changes(tmp_path):
    replace(out := tmp_path / "out", "first", "a", "sub/b")
    (out / "sub").rename(tmp_path / "archive")
    (out / "sub").symlink_to(tmp_path / "archive")
    listed = json.loads((out / FILE_LIST).read_text())
    listed |= dict.fromkeys(("../archive/b", str(tmp_path / "archive/b")), listed["a"])
    write(out, json.dumps(listed), FILE_LIST)
    assert replace(out, "second", "sub/b") == {"sub/b": "second"}
    assert read(tmp_path / "archive") == {"b": "first"}
    assert (out / "sub-2").is_symlink()


def test_a_failed_command_changes_nothing(tmp_path):
    before = replace(tmp_path, "first", "a")
    with pytest.raises(KeyboardInterrupt), replace_output(tmp_path, "test"):
        raise KeyboardInterrupt
    assert read(tmp_path) == before


def test_only_a_marker_shows_that_a_used_folder_is_for_output(tmp_path):
    replace(tmp_path, "first", "a", "b")
    for name in "ab":
        (tmp_path / name).unlink()
    assert is_unused(tmp_path)
    write(tmp_path, "mine", "c")
    require_output_folder(tmp_path, {"d"}, {"a", "c"})
    for folder, marker in ((tmp_path, {"c", "d"}), (tmp_path / "c", {"c"})):
        with pytest.raises(InputError):
            require_output_folder(folder, marker)


KILLED = """
import os, sys
from pathlib import Path
from gridpact.core.output_files import replace_output

remaining = int(sys.argv[2])

def die(event, _):
    global remaining
    if event == "os.rename" and (remaining := remaining - 1) < 0:
        os._exit(9)

with replace_output(Path(sys.argv[1]), "test") as aside:
    for name in "abc":
        (aside / name).write_text("killed")
    sys.addaudithook(die)
"""


@pytest.mark.parametrize("has_list", [True, False])
def test_a_kill_before_any_rename_loses_nothing(tmp_path, has_list):
    for renames in count():
        replace(out := tmp_path / str(renames), "first", "a", "b")
        write(out, "mine", "b", "c", "d")
        if not has_list:
            (out / FILE_LIST).unlink()
        killed = subprocess.run([sys.executable, "-c", KILLED, out, str(renames)], check=False)
        visible = [text for name, text in read(out).items() if name[0] != "."]
        assert visible.count("mine") == 3
        require_output_folder(out, {"a"})
        files = replace(out, "last", "a", "b", "c")
        visible = [text for name, text in files.items() if name[0] != "."]
        assert (visible.count("mine"), visible.count("killed")) == (3, 0)
        assert files["a"] == files["b"] == files["c"] == "last"
        if killed.returncode != 9:
            break
    assert (killed.returncode, renames > 5) == (0, True)


def test_a_single_output_replaces_only_an_unchanged_output(tmp_path):
    path = tmp_path / "a.csv"
    path.write_text("mine")
    write_output(path, b"first")
    write_output(path, b"second")
    assert read(tmp_path) == {"a.csv": "second", "a-2.csv": "mine"}
    path.write_text("edited")
    write_output(path, b"third")
    assert read(tmp_path) == {"a.csv": "third", "a-2.csv": "mine", "a-3.csv": "edited"}


@pytest.mark.parametrize("text", ["", "new"])
def test_an_empty_or_equal_file_is_not_kept(tmp_path, text):
    write(tmp_path, text, "a.csv")
    write_output(tmp_path / "a.csv", b"new")
    assert read(tmp_path) == {"a.csv": "new"}


def test_a_failed_single_output_leaves_the_users_file_in_place(tmp_path):
    write(tmp_path, "mine", "a.csv")
    with pytest.raises(KeyboardInterrupt), replace_file(tmp_path / "a.csv"):
        raise KeyboardInterrupt
    assert read(tmp_path) == {"a.csv": "mine"}
