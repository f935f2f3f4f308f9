"""Another key and passphrase take the place of the office's, also when the passphrase is lost.

Method: commands with answers typed in; the ledger, its audit and what was issued before stay good.
"""

import base64
import re
from pathlib import Path

import pytest
from tests.support.community_folder import FIRST, TABLE, day_file
from typer.testing import CliRunner, Result

from gridpact.apps.cli import app
from gridpact.community.actions.backups.office_key import NEXT, RECOVERY, replace_key
from gridpact.community.members.directory import read_people
from gridpact.community.office import KEY, LEDGER, OFFICE, Office
from gridpact.core.model import Party
from gridpact.ledger.rules.keys import party_key
from gridpact.node import audit_ledger
from gridpact.node.signer.keyfile import SigningKey, public_key, unlock


def run(*args: object, answers: str = "") -> Result:
    return CliRunner().invoke(app, ["community", *map(str, args)], input=answers)


def code_in(text: str) -> str:
    found = re.search(r"recovery code: (\S+)", text)
    assert found is not None
    return found[1]


@pytest.fixture
def folder(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    """Two members; the passphrase is `old`, and trying one costs little."""
    (tmp_path / "members.csv").write_text(TABLE, encoding="utf-8")
    made = run("init", tmp_path / "c", "--name", "Sonnfeld", answers="old\nold\n")
    (tmp_path / "code").write_text(code_in(made.output))
    assert run("members", tmp_path / "c", tmp_path / "members.csv", answers="old\n").exit_code == 0
    return tmp_path / "c"


def test_a_community_is_made_whole_or_not_at_all(
    folder: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """The command is stopped while it shows the code; run again, it makes the community."""

    def stop(*_: object) -> None:
        raise KeyboardInterrupt

    new = folder.with_name("new")
    init = "init", new, "--name", "Sonnfeld"
    with monkeypatch.context() as patch:
        patch.setattr("gridpact.apps.cli.office.init.print_recovery_code", stop)
        assert run(*init, answers="old\nold\n").exit_code
    assert not new.exists()
    assert code_in(run(*init, answers="old\nold\n").output)
    assert (new / RECOVERY).exists()


def test_a_passphrase_file_that_others_can_read_is_refused_at_once(folder: Path) -> None:
    secret = folder.with_name("secret")
    secret.write_text("old")
    secret.chmod(0o644)
    table = folder.with_name("members.csv")
    table.write_text(TABLE.replace("Ada", "Ida"), encoding="utf-8")
    refused = run("members", folder, table, "--passphrase-file", secret)
    assert refused.output == ""
    assert "chmod 600" in str(refused.exception)
    assert "--recover" not in str(refused.exception)


def imports(folder: Path, passphrase: str) -> bool:
    """Tell whether the next day can be imported with a passphrase."""
    return (
        "1 settled"
        in run("import", folder, day_file(folder.parent, FIRST), answers=f"{passphrase}\n").output
    )


def test_another_key_and_passphrase_take_the_place_of_the_old_ones(folder: Path) -> None:
    """Members' keys are sealed for the new key, and audits agree with it."""
    old = unlock(folder / KEY, b"old")
    said = run("key", folder, answers="old\nnew\nnew\n").output
    assert public_key(folder / KEY).hex() in said
    assert code_in(said) != (folder.parent / "code").read_text()
    party = Office.open(folder).value(party_key(OFFICE), Party)
    assert party is not None
    assert party.public_key == public_key(folder / KEY) != old.public
    new = unlock(folder / KEY, b"new")
    for one in read_people(folder):
        assert SigningKey(new.open(base64.b64decode(one.sealed_key))).public.hex() == one.public_key
    assert (imports(folder, "old"), imports(folder, "new")) == (False, True)
    assert audit_ledger(folder / LEDGER).ok


def test_the_recovery_code_serves_once_when_the_passphrase_is_lost(folder: Path) -> None:
    """As it was written down, in small letters and without marks; even the key's file is gone."""
    code = (folder.parent / "code").read_text().lower().replace("-", " ")
    (folder / KEY).unlink()
    before = Office.open(folder).entries
    assert run("key", folder, "--recover", answers="guess\nnew\nnew\n").exit_code == 1
    assert Office.open(folder).entries == before
    assert run("key", folder, "--recover", answers=f"{code}\nnew\nnew\n").exit_code == 0
    assert imports(folder, "new")
    assert run("key", folder, "--recover", answers=f"{code}\nx\nx\n").exit_code == 1


@pytest.mark.parametrize("place", ["new_key", "write_people"])
def test_replacing_a_key_goes_on_after_an_interruption(
    folder: Path, monkeypatch: pytest.MonkeyPatch, place: str
) -> None:
    """Before and after the ledger has the new key; until it is done nothing else is signed."""
    with monkeypatch.context() as broken:
        broken.setattr(f"gridpact.community.actions.backups.office_key.{place}", lambda *_: 1 / 0)
        with pytest.raises(ZeroDivisionError):
            replace_key(Office.open(folder), unlock(folder / KEY, b"old"), b"new")
    assert (folder / NEXT).exists() == (place == "write_people")
    assert imports(folder, "old") == (place == "new_key")
    assert run("key", folder, answers="old\nnew\nnew\n").exit_code == 0
    assert not (folder / NEXT).exists()
    assert run("status", folder).exit_code == 0
    assert unlock(folder / KEY, b"new").public == Office.open(folder).public_key
