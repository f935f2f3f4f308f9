"""Members bring keys of their own, lose them, and leave them to the office again.

Method: commands on a community's folder; members sign with the files that they have.
"""

import base64
from pathlib import Path

import pytest
from tests.support.community_folder import BEN, TABLE, join
from typer.testing import CliRunner, Result

from gridpact.apps.cli import app
from gridpact.community.actions.members.erasure import forget
from gridpact.community.members.directory import read_people
from gridpact.community.office import KEY, LEDGER, Office
from gridpact.core.model import Party, Verdict
from gridpact.ledger.rules.keys import party_key
from gridpact.ledger.rules.transactions import Kind, RotateKey
from gridpact.node import audit_ledger
from gridpact.node.client.submission import send
from gridpact.node.client.submitter import Author, TransactionRequest
from gridpact.node.signer.keyfile import SigningKey, new_key, unlock

OWN = "members with a key of their own: Ada Moser\n"


def run(office: Office, *args: object) -> Result:
    name, *others = map(str, args)
    return CliRunner().invoke(app, ["community", name, str(office.folder), *others])


def on_ledger(office: Office, member: str = "m1") -> bytes:
    office.read()
    party = office.value(party_key(member), Party)
    assert party is not None
    return party.public_key


def rotates(office: Office, key: SigningKey, to: bytes) -> Verdict:
    """Ada asks for another key by herself."""
    body = RotateKey(to, 0)
    ada = Author("m1", key.sign)
    return send(office.folder / LEDGER, [TransactionRequest(ada, Kind.ROTATE_KEY, body, None)])[0]


def test_a_member_brings_its_own_key_loses_it_and_brings_another(office: Office) -> None:
    """The first from its file, the second as text; then the office holds one again."""
    files = [office.folder.parent / name for name in ("first.key", "second.key")]
    keys = [new_key(path, None) for path in files]
    said = run(office, "key", "--member", "Ada Moser", "--public-key", files[0]).output
    assert keys[0].hex() in said
    assert on_ledger(office) == keys[0]
    assert OWN in run(office, "status").output
    assert not read_people(office.folder)[0].sealed_key
    assert rotates(office, unlock(files[0]), keys[0]) == Verdict.ACCEPTED

    run(office, "key", "--member", "ada moser", "--public-key", keys[1].hex())
    assert rotates(office, unlock(files[0]), keys[0]) == Verdict.BAD_SIGNATURE
    assert rotates(office, unlock(files[1]), keys[0]) == Verdict.ACCEPTED
    office.read()
    join(office, TABLE)
    assert on_ledger(office) == keys[0], "as she has asked for herself"
    run(office, "key", "--member", "m1", "--public-key", keys[1].hex())
    assert on_ledger(office) == keys[1], "the same once more"

    assert run(office, "key", "--member", "m1").exit_code == 0
    sealed = base64.b64decode(read_people(office.folder)[0].sealed_key)
    assert SigningKey(unlock(office.folder / KEY).open(sealed)).public == on_ledger(office)
    assert OWN not in run(office, "status").output


@pytest.mark.parametrize("own", [True, False])
def test_what_was_killed_before_the_ledger_had_the_key_goes_on(
    office: Office, monkeypatch: pytest.MonkeyPatch, own: bool
) -> None:
    """With the next member table."""
    path = office.folder.parent / "ada.key"
    public = new_key(path, None)
    with monkeypatch.context() as broken:
        broken.setattr(Office, "write", lambda *_: 1 / 0)
        given = ("--public-key", path) if own else ()
        assert run(office, "key", "--member", "m1", *given).exit_code
    join(office, TABLE)
    assert on_ledger(office).hex() == read_people(office.folder)[0].public_key
    assert (OWN in run(office, "status").output) == own == (on_ledger(office) == public)


def test_audits_follow_replaced_keys_where_payloads_are_gone(office: Office) -> None:
    """Ben is forgotten, so that the blocks before are checked by their public parts."""
    path = office.folder.parent / "ada.key"
    join(office, f"{TABLE}Ben Kern;{BEN};Verbrauch;\n")
    run(office, "key", "--member", "Ada Moser", "--public-key", new_key(path, None).hex())
    assert rotates(office, unlock(path), on_ledger(office)) == Verdict.ACCEPTED
    office.read()
    forget(office, "Ben Kern", unlock(office.folder / KEY))
    report = audit_ledger(office.folder / LEDGER)
    assert report.ok, report
    assert report.pruned_payloads


@pytest.mark.parametrize(
    ("args", "problem"),
    [
        (("--member", "Ida"), "no member is called 'Ida'"),
        (("--member", ""), "no member is called ''"),
        (("--member", "m1", "--public-key", "00"), "not an Ed25519 public key"),
        (("--member", "m1", "--public-key", "00" * 32), "not an Ed25519 public key"),
        (("--member", "m1", "--public-key", "no.key"), "cannot be read"),
        (("--member", "m1", "--recover"), "applies only to the office's key"),
        (("--public-key", "00" * 32), "add --member"),
    ],
)
def test_wrong_options_change_nothing(office: Office, args: tuple[str, ...], problem: str) -> None:
    def files() -> dict[Path, bytes]:
        names = "office.sqlite", KEY
        return {office.folder / name: (office.folder / name).read_bytes() for name in names}

    before = files(), on_ledger(office)
    assert problem in str(run(office, "key", *args).exception)
    assert (files(), on_ledger(office)) == before
