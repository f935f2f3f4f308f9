"""Key rotation by statements in a fixed validator set."""

import msgspec
import pytest
from tests.support.ledger_harness import VALIDATORS, genesis_with
from tests.support.signer_keys import add_key
from tests.unit.apps.cli.small_run import call

from gridpact.consensus.frames import build_signed_bytes
from gridpact.consensus.pbft.certificates import proof_bytes
from gridpact.consensus.pbft.messages import Certificate, Commit, Proof, ViewChange
from gridpact.core.errors import InputError
from gridpact.ledger.app.genesis_files import genesis_hash
from gridpact.node import SimulatedKeys
from gridpact.node.membership import accepted_keys
from gridpact.node.membership.accepted_keys import ROTATIONS, _is_until
from gridpact.node.membership.layout import SIGNER
from gridpact.node.membership.roster import Roster
from gridpact.node.replica import (
    accept_rotation,
    read_settings,
    trusted_by,
    write_homes,
)
from gridpact.node.replica.newcomers import make_newcomer
from gridpact.node.signer import reseal, show
from gridpact.node.signer.keyfile import (
    Rotation,
    is_sealed,
    key_path,
    rotation_bytes,
    unlock,
)

PEER, OWNER, THIRD = VALIDATORS
GENESIS = msgspec.structs.replace(genesis_with(SimulatedKeys(7)), app_version=5)
CHAIN = genesis_hash(GENESIS)


def commit(view: int, height: int) -> Commit:
    return Commit(view, height, bytes(32), b"subject")


class Folders:
    def __init__(self, path, engine="pbft"):
        self.peer, self.owner, self.third = write_homes(path / "net", GENESIS, engine=engine)

    def rotate(self) -> Rotation:
        rotation = add_key(self.owner / SIGNER, None)
        for home in (self.peer, self.owner):
            assert accept_rotation(home, rotation) == OWNER
        return rotation

    def sign(self, number: int, message) -> tuple[bytes, bytes]:
        data = build_signed_bytes(CHAIN, OWNER, PEER, msgspec.msgpack.encode(message))
        return data, unlock(key_path(self.owner / SIGNER, number)).sign(data)

    def open_roster(self) -> Roster:
        return Roster(self.peer, read_settings(self.peer), GENESIS)

    def counts(self, number: int, message) -> bool:
        roster = self.open_roster()
        return roster.make_verifier(roster.list_keys()).verify(OWNER, *self.sign(number, message))

    def note_commit(self, number: int, view: int, height: int) -> None:
        signatures = [(OWNER, self.sign(number, commit(view, height))[1])]
        certificate = Certificate(view, height, bytes(32), b"subject", PEER, signatures)
        self.open_roster().note_commit(proof_bytes(Proof(certificate, [])))


@pytest.mark.parametrize("engine", ["pbft", "sdbft", "improved-pbft", "score-dpos", "ea-dpos"])
def test_an_old_key_counts_only_up_to_the_first_commit_of_its_successor(tmp_path, engine):
    folders = Folders(tmp_path, engine)
    folders.rotate()
    folders.note_commit(1, 0, 3)
    assert folders.counts(1, commit(2, 9))
    folders.note_commit(2, 1, 5)
    folders.rotate()
    assert folders.counts(1, commit(1, 5))
    assert not folders.counts(1, commit(1, 6))
    assert not folders.counts(1, ViewChange(2, 4, None, None))
    assert folders.counts(2, commit(2, 9))
    assert folders.counts(3, commit(2, 9))
    keys = trusted_by(folders.peer).keys
    assert keys.verify(OWNER, *folders.sign(1, commit(0, 4)))
    assert not keys.verify(OWNER, *folders.sign(1, commit(1, 6)))


def list_verdicts(folders: Folders) -> list[bool]:
    """Return whether the old key counts before, at and beyond its successor's first commit."""
    folders.rotate()
    folders.note_commit(1, 0, 3)
    verdicts = [folders.counts(1, commit(0, 4))]
    folders.note_commit(2, 1, 5)
    return verdicts + [folders.counts(1, commit(*place)) for place in ((1, 5), (1, 6), (2, 5))]


MUTANTS = {
    "no cut-off": ("_is_until", lambda *_: True),
    "no history": ("_is_until", lambda *_: False),
    "later heights count": ("_is_until", lambda data, until: _is_until(data, (until[0], 99))),
    "later views count": ("_is_until", lambda data, until: _is_until(data, (99, until[1]))),
    "the old key closes itself": ("build_vouch_check", lambda *_: lambda *_: True),
    "the cut-off is not stored": ("write_rotations", lambda *_: None),
}


@pytest.mark.parametrize("mutant", [None, *MUTANTS])
def test_every_mutant_of_the_cut_off_is_detected(tmp_path, monkeypatch, mutant):
    if mutant:
        monkeypatch.setattr(accepted_keys, *MUTANTS[mutant])
    assert (list_verdicts(Folders(tmp_path)) == [True, True, False, False]) == (mutant is None)


def test_raft_needs_no_old_key(tmp_path):
    folders = Folders(tmp_path, "raft")
    folders.rotate()
    assert (folders.counts(1, commit(0, 1)), folders.counts(2, commit(0, 1))) == (False, True)


def test_accepting_again_restores_the_keys_that_an_earlier_release_forgot(tmp_path):
    folders, statement = Folders(tmp_path), tmp_path / "again.json"
    first, second = folders.rotate(), folders.rotate()
    (folders.peer / ROTATIONS).unlink()
    assert not folders.counts(2, commit(0, 1))
    assert (
        call("validator", "signer", "rotate", folders.owner, "--again", "-o", statement).code == 0
    )
    assert msgspec.json.decode(statement.read_bytes(), type=Rotation) == second
    for _ in range(2):
        assert call("validator", "signer", "accept", folders.peer, statement).code == 0
    accept_rotation(folders.peer, first)
    assert all(folders.counts(number, commit(0, 1)) for number in (1, 2, 3))
    assert folders.open_roster().list_keys()[OWNER] == second.new_public


def test_a_retired_key_names_no_other_successor_and_no_key_is_shared(tmp_path):
    folders = Folders(tmp_path)
    folders.rotate()
    stored = (folders.peer / ROTATIONS).read_bytes()
    first, second = (unlock(key_path(folders.owner / SIGNER, number)) for number in (1, 2))
    others = show(folders.third / SIGNER).public
    for old, new in ((first, bytes(32)), (second, first.public), (second, others)):
        signature = old.sign(rotation_bytes(CHAIN, OWNER, old.public, new))
        with pytest.raises(InputError):
            accept_rotation(folders.peer, Rotation(3, old.public, new, signature))
    assert (folders.peer / ROTATIONS).read_bytes() == stored


def test_a_newcomer_inherits_the_old_keys(tmp_path):
    folders = Folders(tmp_path)
    folders.rotate()
    make_newcomer(tmp_path / "new", folders.peer, "new", "127.0.0.1", 1)
    assert trusted_by(tmp_path / "new").keys.verify(OWNER, *folders.sign(1, commit(0, 1)))


def test_the_next_key_is_protected_like_the_active_one(tmp_path):
    folder = Folders(tmp_path).owner / SIGNER
    rotation = add_key(folder, b"the passphrase of something else")
    assert not is_sealed(key_path(folder, 2))
    reseal(folder, lambda _question: "secret")
    assert is_sealed(key_path(folder, 2))
    assert unlock(key_path(folder, 2), b"secret").public == rotation.new_public
