"""The index agrees with the archives, which are packed reproducibly and unpacked once."""

import json
import os
import re
import shutil
from concurrent.futures import ThreadPoolExecutor

import pytest
from tests.released import archives, record
from tests.released.accounts import hash_files
from tests.released.archives import (
    HERE,
    INDEX,
    add_archive,
    describe_archive,
    locate_archive,
    read_index,
    unpack_archive,
    unpack_into,
)
from tests.released.recordings import is_release, unpack_recording

from gridpact import __version__
from gridpact.ledger.rules.interfaces import RULES_VERSION

ROOT = HERE.parents[1]


def assert_indexed(name, home=HERE):
    entry = read_index(home)[name]
    path, folder = locate_archive(name, home), unpack_archive(name, home)
    assert describe_archive(path, folder, entry.commit, entry.rules) == entry


def make_home(home):
    home.mkdir()
    (home / INDEX).write_text("{}")
    return home


@pytest.fixture
def folder(tmp_path):
    """The files of a small archive."""
    return shutil.copytree(unpack_recording("0.0.1/forgotten"), tmp_path / "9.9.9/forgotten").parent


@pytest.fixture
def home(folder, tmp_path):
    """A folder with that archive and its index."""
    home = make_home(tmp_path / "home")
    add_archive(folder, "0123abc", 4, home)
    with unpack_into(tmp_path / "unpacked"):
        yield home


def test_the_index_lists_every_archive():
    assert set(HERE.glob("*.tar.xz")) == set(map(locate_archive, read_index()))


def test_the_index_has_the_releases_and_rules_of_the_manual():
    recorded = {name: entry.rules for name, entry in read_index().items() if is_release(name)}
    assert list(recorded) == sorted(recorded, key=lambda name: [*map(int, name.split("."))])
    page = (ROOT / "docs/reference/formats.md").read_text("utf-8")
    rows = re.findall(r"(?m)^\| (\d+\.\d+\.\d.*?) \| (\d+) \|", page)
    documented = {name: int(rules) for names, rules in rows for name in re.split(", | to ", names)}
    documented.pop(__version__.removesuffix(".dev0"), None)  # It is recorded after its release.
    assert documented.items() <= recorded.items()


@pytest.mark.parametrize("name", read_index())
def test_the_index_agrees_with_the_archive(name):
    assert_indexed(name)


@pytest.mark.parametrize("change", [{"ledgers": []}, {"others": ["meter"]}, {"sha256": "0" * 64}])
def test_a_wrong_entry_is_noticed(home, change):
    index = json.loads((home / INDEX).read_bytes())
    index["9.9.9"] |= change
    (home / INDEX).write_text(json.dumps(index))
    with pytest.raises(AssertionError):
        assert_indexed("9.9.9", home)


def test_times_and_permissions_do_not_change_an_archive(folder, home, tmp_path):
    for path in folder.rglob("*"):
        os.utime(path, (0, 0))
        path.chmod(0o700)
    other = make_home(tmp_path / "other")
    add_archive(folder, "0123abc", 4, other)
    assert hash_files(other) == hash_files(home)


def test_workers_share_one_complete_folder(folder, home):
    def unpack(_):
        unpacked = unpack_archive("9.9.9", home)
        return unpacked.stat().st_ino, hash_files(unpacked)

    with ThreadPoolExecutor(4) as workers:
        results = list(workers.map(unpack, range(4)))
    assert results == [(results[0][0], hash_files(folder))] * 4


def test_nothing_is_unpacked_while_pytest_collects(monkeypatch):
    monkeypatch.setattr(archives, "_destinations", [])  # as before the first fixture
    with pytest.raises(AssertionError):
        unpack_archive("0.0.1")


def test_the_recorder_adds_an_archive_to_the_index(home, tmp_path):
    record.record_release(tmp_path / "10.0.0", ["profiles"], "4567def", home)
    assert list(read_index(home)) == ["9.9.9", "10.0.0"]
    entry = read_index(home)["10.0.0"]
    assert (entry.commit, entry.rules) == ("4567def", RULES_VERSION)
    assert entry.parts == ["accounts.json", "profiles"]
    for name in read_index(home):
        assert_indexed(name, home)


def test_the_recorder_replaces_no_archive(monkeypatch):
    before = (HERE / INDEX).read_bytes()
    monkeypatch.setattr("sys.argv", ["record", "0.7.0", "profiles"])
    with pytest.raises(SystemExit, match="2"):
        record.main()
    assert (HERE / INDEX).read_bytes() == before
