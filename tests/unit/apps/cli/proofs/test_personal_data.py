"""`export`, `forget`, `snapshot`, `restore` as a user calls them."""

import json
import shutil
from pathlib import Path

import pytest
from tests.unit.apps.cli.small_run import call
from tests.unit.node.written_ledger import SEED, written_day
from xlsxwriter import Workbook

from gridpact.core.output_files import record_outputs


@pytest.fixture(scope="module")
def finished(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """The folder of a run: a ledger, its manifest, and files that people read."""
    home = tmp_path_factory.mktemp("finished")
    written_day(home / "ledger").store.close()
    (home / "run.json").write_text("{}\n")
    (home / "bills.csv").write_text("participant,total\nann,1\nbob,2\n")
    (home / "slots.csv").write_text("slot,planned\n1,2\n")
    (home / "report.html").write_text(
        "<table><tr><td>ann</td></tr><tr><td>ann-2</td></tr></table><pre>--bill ann</pre>"
    )
    with Workbook(home / "bills.xlsx") as book:
        book.add_worksheet().write_string(0, 0, "ann")
    return home


@pytest.fixture
def home(finished: Path, tmp_path: Path) -> Path:
    return shutil.copytree(finished, tmp_path / "run")


def test_help_shows_an_example() -> None:
    for command in ("export", "forget", "snapshot", "from-snapshot"):
        done = call("ledger", command, "--help")
        assert done.code == 0
        assert f"Example: gridpact ledger {command}" in " ".join(done.out.split()).replace("`", "")


def test_export_then_forget_then_forget_again(home: Path) -> None:
    file = home / "ann.json"
    assert call("ledger", "export", "ann", home, "-o", file).code == 0
    assert file.stat().st_mode & 0o077 == 0, "it opens commitments"
    value = json.loads(file.read_bytes())
    assert (value["participant"], value["account"]["key"]) == ("ann", "account/ann")
    done = call("ledger", "forget", "ann", home, "--seed", SEED)
    assert (done.code, done.err) == (0, "")
    assert "removed  9 payloads" in done.out
    assert "kept     2023: purchase -" in done.out
    named = {
        path.name for path in home.iterdir() if f"still names the participant: {path}" in done.out
    }
    assert named == {"ann.json", "bills.csv", "bills.xlsx", "report.html"}
    audit = call("ledger", "audit", home, "--json").json
    assert (audit["ok"], audit["pruned_payloads"]) == (True, 9)
    assert audit["base_height"] == audit["height"]
    assert "9 payloads were removed" in call("ledger", "audit", home).out
    again = call("ledger", "forget", "ann", home, "--seed", SEED, "--delete-copies")
    assert "was already erased" in again.out
    assert {path.name for path in home.iterdir()} == {
        ".gridpact-files",
        "ledger",
        "run.json",
        "slots.csv",
        "bills.csv",
        "report.html",
    }
    assert (home / "bills.csv").read_text() == "participant,total\nbob,2\n"
    assert (home / "report.html").read_text() == (
        "<table><tr><td>ann-2</td></tr></table><pre>--bill MEMBER</pre>"
    )
    assert call("ledger", "export", "bob", home, "-o", file).code == 0


@pytest.mark.parametrize(
    ("arguments", "text"),
    [
        (("forget", "eve", "--seed", SEED), "are: ann, bob, cyd"),
        (("forget", "ann", "--seed", SEED + 1), "not the seed of any operator"),
        (("export", "eve", "-o", "x.json"), "are: ann, bob, cyd"),
    ],
)
def test_bad_input_changes_nothing(home: Path, arguments: tuple[object, ...], text: str) -> None:
    command, participant, *options = arguments
    before = call("ledger", "audit", home).out
    done = call("ledger", command, participant, home, *options, cwd=home)
    assert done.code == 2
    assert text in done.err
    assert not (home / "x.json").exists()
    assert call("ledger", "audit", home).out == before


def test_the_users_own_files_in_a_run_are_only_listed(home: Path) -> None:
    own = {"scenario.toml": 'id = "ann"', "mine.csv": "participant\nann\n", "a.json": '["ann"]'}
    own |= {"members/ann-old.html": "<h1>ann</h1>", "homes.csv": "load_ann", "x.parquet": "PAR1"}
    (home / "members").mkdir()
    (home / "bob.txt").write_text("bob")
    for name, text in {**own, "members/ann.html": "ann"}.items():
        (home / name).write_text(text)
    done = call("ledger", "forget", "ann", home, "--seed", SEED, "--delete-copies")
    assert {name: (home / name).read_text() for name in own} == own
    assert all(str(home / name) in done.out for name in own)
    assert not (home / "members/ann.html").exists()
    assert "bob.txt" not in done.out


def test_an_output_is_erased_from_again_unless_the_user_has_edited_it(home: Path) -> None:
    record_outputs(home, "run", list(home.iterdir()))
    (home / "report.html").write_text("my notes on ann and bob")
    for member in ("ann", "bob"):
        done = call("ledger", "forget", member, home, "--seed", SEED, "--delete-copies")
        assert (done.code, str(home / "report.html") in done.out) == (0, True)
    assert (home / "bills.csv").read_text() == "participant,total\n"
    assert (home / "report.html").read_text() == "my notes on ann and bob"


def test_files_outside_a_run_are_left_alone(home: Path, tmp_path: Path) -> None:
    ledger = shutil.copytree(home / "ledger", tmp_path / "mine" / "ledger")
    note = tmp_path / "mine" / "note.md"
    note.write_text("ann owes me a coffee")
    done = call("ledger", "forget", "ann", ledger, "--seed", SEED, "--delete-copies")
    assert done.code == 0
    assert note.exists()


def test_snapshot_and_restore(home: Path, tmp_path: Path) -> None:
    file, folder = tmp_path / "day.snapshot", tmp_path / "again"
    taken = call("ledger", "snapshot", home, "-o", file)
    assert taken.code == 0
    root = call("ledger", "audit", home, "--json").json["record_hash"]
    assert f"--root {root}" in taken.out
    genesis = home / "ledger" / "genesis.json"
    done = call("ledger", "from-snapshot", file, folder, "--root", root, "--genesis", genesis)
    assert done.code == 0
    assert root in done.out
    assert call("ledger", "audit", folder, "--root", root).code == 0
    assert "from the snapshot of block" in call("ledger", "audit", folder).out
    refused = call("ledger", "from-snapshot", file, folder)
    assert refused.code == 2
    assert "not empty" in refused.err
    file.write_bytes(file.read_bytes()[:-1])
    refused = call("ledger", "from-snapshot", file, tmp_path / "third")
    assert refused.code == 2
    assert "truncated" in refused.err
    assert not (tmp_path / "third").exists()
    assert call("ledger", "from-snapshot", tmp_path / "nothing", tmp_path / "third").code == 2
