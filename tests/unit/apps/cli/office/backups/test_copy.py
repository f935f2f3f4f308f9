"""`community copy` and `restore` with a folder as the target, and the copy after each command."""

import io
import re
import shutil
from pathlib import Path
from typing import NamedTuple
from unittest.mock import Mock

import pytest
import typer
from tests.support.monthly_run import NUMBERS, build_community
from tests.unit.apps.cli.small_run import call

from gridpact.apps.cli.office.backups import restore, target_input
from gridpact.community.actions.backups import office_copy, target_copier
from gridpact.community.actions.backups.archives import stream_archive
from gridpact.community.actions.backups.records import RECOVERY
from gridpact.community.backups.restore import read_restore
from gridpact.community.backups.targets.local_state import read_choice, read_target_status
from gridpact.community.backups.targets.types import Target
from gridpact.community.demo_guard import DEMO
from gridpact.community.folder_lock import lock_folder
from gridpact.community.office import KEY, SETTINGS
from gridpact.core.errors import InputError
from gridpact.node.signer.keyfile import change_passphrase

PERIOD = "2026-06"
CHANGE = "entry", "add", "c", "Office", "--cost", "4.90"


class Place(NamedTuple):
    """A community `c` in the working directory, with the target `usb`."""

    folder: Path
    target: Path
    code: str

    def unplug(self):
        self.target.rename("away")

    def plug_in(self):
        Path("away").rename(self.target)


def community(*arguments):
    return call("community", *arguments)


def run(*arguments):
    result = community(*arguments)
    assert result.code == 0, result.err
    return result


def find_code(result):
    return re.search(r"recovery code: (\S+)", result.out + result.err)[1]


def list_codes(result):
    return {finding["code"] for finding in result.json["findings"]}


def read_serial(folder):
    return read_target_status(folder).head.head.serial


@pytest.fixture(scope="module")
def original(tmp_path_factory):
    return build_community(tmp_path_factory.mktemp("original"))


@pytest.fixture
def folder(original, tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    monkeypatch.delenv(target_input.COPY_PASSWORD, raising=False)
    monkeypatch.setattr("gridpact.community.billing.pdf_files.write_pdf", lambda *_, **__: b"%PDF")
    return shutil.copytree(original, Path("c"))


@pytest.fixture
def place(folder, tmp_path):
    return Place(folder, tmp_path / "usb", find_code(run("copy", folder, "--to", "usb")))


@pytest.fixture
def pipe(monkeypatch):
    return lambda text: monkeypatch.setattr("sys.stdin", io.StringIO(f"{text}\n"))


def test_a_target_is_chosen_by_a_relative_path_and_given_up(folder, tmp_path):
    assert (community("copy", folder).code, "--to" in run("status", folder).out) == (2, True)
    chosen = run("copy", folder, "--to", "usb", "--json")
    assert (chosen.json["state"], chosen.json["target"]) == ("current", str(tmp_path / "usb"))
    assert find_code(chosen) not in chosen.out
    assert "--to" not in run("status", folder).out
    assert run("copy", folder, "--to", "none", "--json").json["target"] is None
    assert read_choice(folder) is None
    (folder / DEMO).touch()
    assert "--to" not in run("status", folder).out


@pytest.mark.parametrize("address", ["", "c/inside", "no/such/disk", "ftp://anna:secret@host/x"])
def test_an_unusable_address_creates_no_code(folder, address):
    result = community("copy", folder, "--to", address)
    assert (result.code, read_choice(folder), (folder / RECOVERY).exists()) == (2, None, False)
    assert "secret" not in result.out + result.err


def test_a_sealed_key_without_a_code_asks_for_no_passphrase(folder):
    change_passphrase(folder / KEY, None, b"a passphrase")
    assert "[recovery_code_missing]" in community("copy", folder, "--to", "usb").err


def test_a_servers_password_comes_from_the_environment_or_a_prompt(folder, monkeypatch):
    address = "https://anna@example.org@cloud.invalid/dav/"
    with pytest.raises(InputError):
        target_input.read_target(address)
    monkeypatch.setattr("sys.stdin", Mock(isatty=lambda: True))
    monkeypatch.setattr(target_input, "ask", lambda _: "typed")
    expected = Target("https://cloud.invalid/dav", "anna@example.org", "typed")
    assert target_input.read_target(address) == expected
    monkeypatch.setenv(target_input.COPY_PASSWORD, "set")
    assert target_input.read_target(address) == Target(expected.address, expected.user, "set")
    with pytest.raises(InputError):
        target_input.read_target("https://cloud.invalid/dav")


@pytest.mark.parametrize(
    "command",
    [CHANGE, ("invite", "c", "Ada Moser"), ("backup", "c", "backups"), ("cancel", "c", "2026-9")],
    ids=["action", "invite", "backup", "failure"],
)
def test_a_command_ends_with_a_copy_outside_the_lock(place, monkeypatch, command):
    (place.folder / "notes.txt").touch()
    before, write_copy = read_serial(place.folder), target_copier._write_copy

    def write_with_lock(*arguments, **options):
        with lock_folder(place.folder, on_wait=lambda: pytest.fail("the folder is still locked")):
            return write_copy(*arguments, **options)

    monkeypatch.setattr(target_copier, "_write_copy", write_with_lock)
    assert community(*command).code == (2 if "cancel" in command else 0)
    assert read_serial(place.folder) == before + 1
    assert read_target_status(place.folder).state == "current"


@pytest.mark.parametrize("command", [CHANGE, ("close", "c", PERIOD), ("copy", "c", "--release")])
def test_a_missing_target_is_tried_and_reported_once(place, monkeypatch, command):
    place.unplug()
    run("lock", "c", 2020)  # An earlier failure must not keep the next command from trying.
    monkeypatch.setattr(target_copier, "connect", connect := Mock(wraps=target_copier.connect))
    result = run(*command)
    assert (connect.call_count, (result.out + result.err).count(str(place.target))) == (1, 1)


@pytest.mark.parametrize("remedy", ["plug in", "release"])
def test_sepa_files_wait_for_the_target_or_a_person(place, remedy):
    place.unplug()
    assert "copy_unconfirmed" in list_codes(run("close", "c", PERIOD, "--json"))
    for options in ([], ["--strict"]):
        stopped = community("bank", "sepa", "c", *options)
        assert (stopped.code, ".xml" in stopped.out, "--release" in stopped.err) == (2, False, True)
    behind = community("copy", "c", "--json")
    assert (behind.code, behind.json["state"], list_codes(behind)) == (1, "behind", {"copy_behind"})
    assert {path.suffix for path in place.folder.glob("payments/*")} == {".held"}
    if remedy == "plug in":
        place.plug_in()
    result = run(
        "copy",
        "c",
        "--json",
        *(["--release"] if remedy == "release" else []),
        "--accept",
        "double_debit_risk",
    )
    assert result.json["held_back"] == []
    assert {path.suffix for path in place.folder.glob("payments/*")} == {".xml"}


@pytest.mark.parametrize(
    "export",
    [
        ("accountant", "export", "c", "bmd", 2026, "--out", "out"),
        ("books", "c", 2026, "--out", "out"),
        ("account", "c", "Ada Moser", 2026, "--pdf", "out"),
    ],
    ids=lambda export: export[0],
)
def test_an_export_waits_for_the_target(place, export):
    place.unplug()
    run("close", "c", PERIOD, "--date", "2026-07-03")
    stopped = community(*export)
    assert ("[copy_unconfirmed]" in stopped.err, Path("out").exists()) == (True, False)
    place.plug_in()
    run(*export)
    assert Path("out").exists()


def test_repair_brings_back_a_document_and_settings_that_do_not_parse(place):
    run("close", "c", PERIOD)
    paths = [place.folder / SETTINGS, min(place.folder.glob(f"documents/{PERIOD}/*.pdf"))]
    contents = [path.read_bytes() for path in paths]
    paths[0].write_bytes(contents[0].replace(b'"Sonnfeld"', b'"Sonnfeld'))
    paths[1].write_bytes(b"damaged")
    failed = community(*CHANGE)
    assert (failed.code, "--repair" in failed.err) == (2, True)
    names = [str(path.relative_to(place.folder)) for path in paths]
    assert run("copy", "c", "--json").json["damaged"] == names
    assert run("copy", "c", "--repair", "--json").json["damaged"] == []
    assert [path.read_bytes() for path in paths] == contents


@pytest.mark.parametrize("is_away", [False, True])
def test_key_says_if_only_the_old_code_opens_the_copy(place, pipe, is_away):
    (file := Path("passphrase")).touch(0o600)
    file.write_text("a new passphrase")
    if is_away:
        place.unplug()
    result = run("key", "c", "--new-passphrase-file", file)
    assert ("only the old recovery code" in result.out) == is_away
    if is_away:
        place.plug_in()
    pipe(find_code(result))
    assert community("copy", "c", "--extract", "test").code == (2 if is_away else 0)


def test_a_restore_continues_the_office_and_stops_the_former_folder(place, pipe):
    run("close", "c", PERIOD, "--date", "2026-07-03")
    pipe(place.code.lower())
    result = run("restore", "new", "usb", "--nothing-later", "--json").json
    assert (result["confirmed"], result["newest"], result["findings"]) == (True, True, [])
    assert (result["last_numbers"], result["target"]) == (NUMBERS[-1:], str(place.target))
    closed = run("close", "new", "2026-07", "--date", "2026-08-03", "--json")
    assert closed.json["new"][0] == "2026-0004"
    former = community("copy", "c", "--json")
    assert (former.code, former.json["state"]) == (1, "diverged")
    assert (
        run("copy", "c", "--replace", "--json", "--accept", "copy_discarded").json["state"]
        == "current"
    )


@pytest.mark.parametrize("command", [("restore", "new", "usb"), ("copy", "c", "--extract", "new")])
def test_without_an_answer_the_copy_becomes_an_unconfirmed_backup(place, pipe, command):
    pipe(place.code)
    run(*command)
    assert not read_restore(Path("new")).is_confirmed
    run("copy", "c")  # The target still belongs to the first folder.


@pytest.mark.parametrize("answer", [False, True, typer.Abort()], ids=["no", "yes", "ctrl-c"])
def test_a_terminal_is_asked_without_a_default(place, monkeypatch, answer):
    monkeypatch.setattr(restore, "sys", Mock())  # whose streams are terminals
    monkeypatch.setattr(restore, "read_recovery_code", lambda: place.code)
    monkeypatch.setattr(typer, "confirm", confirm := Mock(side_effect=[answer]))
    result = community("restore", "new", "usb")
    assert confirm.call_args.kwargs["default"] is None
    if isinstance(answer, bool):
        assert (result.code, read_restore(Path("new")).is_confirmed) == (0, not answer)
    else:
        assert (result.code, {path.name for path in Path().iterdir()}) == (1, {"c", "usb"})


def test_a_rejected_restore_leaves_nothing(place, pipe):
    for code, arguments in (
        ("AAAA", ["new", "usb"]),
        ("", ["new", "usb"]),
        (place.code, ["new", "usb", "--day", "2001-01-01"]),
        (place.code, ["new", "unplugged"]),
        (place.code, ["new", "c", "--day", "2001-01-01"]),
        (place.code, ["new", f"c/{SETTINGS}"]),
        (place.code, ["c", "usb"]),
    ):
        pipe(code)
        assert community("restore", *arguments, "--nothing-later").code == 2, arguments
        assert {path.name for path in Path().iterdir()} == {"c", "usb"}


@pytest.mark.parametrize("is_zip", [False, True])
def test_a_backup_is_restored_without_a_code(folder, is_zip):
    source = backup = Path(run("backup", folder, "backups", "--json").json["backup"])
    assert backup.name in community("restore", "new", "backups").err
    if is_zip:
        (source := Path("backup.zip")).write_bytes(b"".join(stream_archive(backup)))
    result = run("restore", "new", source, "--nothing-later", "--json")
    assert (result.json["confirmed"], list_codes(result)) == (True, {"repeat_decisions"})
    assert run("close", "new", PERIOD, "--date", "2026-07-03", "--json").json["new"] == NUMBERS


def test_a_backup_warns_only_of_the_communitys_own_disk(place, monkeypatch):
    (warning,) = office_copy.check_disk(place.folder, Path("backups"))
    assert str(warning) in run("backup", "c", "backups", "--json").err
    monkeypatch.setattr(office_copy, "_find_disk", hash)
    assert str(warning) not in run("backup", "c", "elsewhere").err
