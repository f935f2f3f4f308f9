"""The CometBFT signer never signs twice for one height, round and step, and never regresses.

Requests are sent as CometBFT sends them, to the service without a socket. Each rejection also
asserts that the sign state on disk is unchanged. Sign bytes are compared with those that CometBFT
v0.38.25 produced for the same values.
"""

import socket
import threading
from collections.abc import Iterator
from pathlib import Path
from typing import Self

import pytest
from msgspec.structs import replace
from tests.support.waiting import HANG_S

from gridpact.core.errors import InputError
from gridpact.node.engine.signature_worker import verify_signature
from gridpact.node.protobuf.codec import WireError, decode, encode, read_varint, varint
from gridpact.node.protobuf.types import PublicKey, Timestamp
from gridpact.node.signer.cometbft_signer import CometbftPosition, CometbftSigner, SignRequest
from gridpact.node.signer.folder import POSITION, allow, make_key, show
from gridpact.node.signer.keyfile import key_path, unlock
from gridpact.node.signer.privval import MESSAGE_MAX, CometbftService
from gridpact.node.signer.privval_messages import (
    PRECOMMIT_TYPE,
    PREVOTE_TYPE,
    PROPOSAL_TYPE,
    BlockId,
    PartSetHeader,
    Ping,
    PrivvalMessage,
    Proposal,
    PubKeyRequest,
    PubKeyResponse,
    SignProposalRequest,
    SignVoteRequest,
    Vote,
    extension_bytes,
    proposal_bytes,
    vote_bytes,
)
from gridpact.node.signer.recovery import Recovery
from gridpact.node.signer.sign_state import PositionFile, read_position

CHAIN_ID = "chain-1"
HASHES = (b"\xab" * 32, b"\xcd" * 32)
BLOCK = BlockId(HASHES[0], PartSetHeader(300, HASHES[1]))
OTHER_BLOCK = BlockId(HASHES[1], PartSetHeader(300, HASHES[1]))
TIME, LATER = Timestamp(1_800_000_000, 123_456_789), Timestamp(1_800_000_007, 0)


def vote(height: int, round_: int = 0, type_: int = PREVOTE_TYPE, block: BlockId = BLOCK) -> Vote:
    return Vote(type_, height, round_, block, TIME, b"\x01" * 20, 2)


def proposal(height: int, round_: int = 0, block: BlockId = BLOCK) -> Proposal:
    return Proposal(PROPOSAL_TYPE, height, round_, -1, block, TIME)


@pytest.fixture
def folder(tmp_path: Path) -> Path:
    folder = tmp_path / "signer"
    make_key(
        folder,
        kind="cometbft",
        chain=bytes(32),
        name="a",
        passphrase=None,
        chain_id=CHAIN_ID,
    )
    return folder


class Asker:
    """Sends requests in place of CometBFT."""

    def __init__(self, folder: Path, signer_type: type[CometbftSigner] = CometbftSigner) -> None:
        self.folder = folder
        self.file = PositionFile(folder / POSITION, CometbftPosition)
        key = unlock(key_path(folder, 1))
        self.public = key.public
        self.signer = signer_type(key, self.file, Recovery(folder))
        self.service = CometbftService(folder / "nowhere", CHAIN_ID, self.signer)

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.file.close()

    def asks(self, wanted: Vote | Proposal, chain_id: str = CHAIN_ID) -> Vote | Proposal | str:
        """Send an encoded request and return the signed message or the error."""
        if isinstance(wanted, Vote):
            request = PrivvalMessage(sign_vote_request=SignVoteRequest(wanted, chain_id))
        else:
            request = PrivvalMessage(sign_proposal_request=SignProposalRequest(wanted, chain_id))
        told = self.service.answer(decode(PrivvalMessage, encode(request)))
        told = decode(PrivvalMessage, encode(told))
        if told.signed_vote_response is not None:
            error, signed = told.signed_vote_response.error, told.signed_vote_response.vote
        else:
            assert told.signed_proposal_response is not None
            error = told.signed_proposal_response.error
            signed = told.signed_proposal_response.proposal
        if error is not None:
            assert error.code != 0
            assert signed == type(wanted)(), "nothing is handed out"
            return error.description
        return signed

    def gets(self, wanted: Vote | Proposal) -> Vote | Proposal:
        """Assert a valid signature over the requested message, apart from its timestamp."""
        signed = self.asks(wanted)
        assert not isinstance(signed, str), signed
        covers = vote_bytes if isinstance(signed, Vote) else proposal_bytes
        assert verify_signature(self.public, covers(CHAIN_ID, signed), signed.signature)
        assert replace(signed, timestamp=wanted.timestamp, signature=b"") == replace(
            wanted,
            **(
                {"extension_signature": signed.extension_signature}
                if isinstance(signed, Vote)
                else {}
            ),
        )
        return signed

    def refused(self, wanted: Vote | Proposal, words: str, chain_id: str = CHAIN_ID) -> None:
        """Assert that nothing is signed and the sign state is unchanged."""
        before = read_position(self.folder / POSITION, CometbftPosition)
        told = self.asks(wanted, chain_id)
        assert isinstance(told, str)
        assert words in told
        assert read_position(self.folder / POSITION, CometbftPosition) == before


@pytest.fixture
def asker(folder: Path) -> Iterator[Asker]:
    with Asker(folder) as asker:
        yield asker


# Signing


def test_vote_sign_bytes_match_cometbft() -> None:
    of = Vote(PRECOMMIT_TYPE, 7, 3, BLOCK, TIME, extension=b"more")
    assert vote_bytes(CHAIN_ID, of).hex() == (
        "75080211070000000000000019030000000000000022490a20" + "ab" * 32 + "122508ac021220"
        "" + "cd" * 32 + "2a0b0880a4a7da0610959aef3a3207636861696e2d31"
    )
    assert extension_bytes(CHAIN_ID, of).hex() == (
        "210a046d6f72651107000000000000001903000000000000002207636861696e2d31"
    )
    assert vote_bytes(CHAIN_ID, Vote(PREVOTE_TYPE, 7, timestamp=TIME)).hex() == (
        "2108011107000000000000002a0b0880a4a7da0610959aef3a3207636861696e2d31"
    )


def test_proposal_sign_bytes_match_cometbft() -> None:
    assert (
        proposal_bytes(CHAIN_ID, proposal(7, 3)).hex()
        == (
            "8001082011070000000000000019030000000000000020ffffffffffffffffff012a490a20" + "ab" * 32
        )
        + "122508ac021220"
        + "cd" * 32
        + "320b0880a4a7da0610959aef3a3a07636861696e2d31"
    )


def test_a_height_is_signed_step_by_step(asker: Asker) -> None:
    steps = [
        proposal(5),
        vote(5),
        vote(5, 0, PRECOMMIT_TYPE),
        vote(5, 1),
        vote(5, 1, PRECOMMIT_TYPE, BlockId()),
        vote(6),
    ]
    for wanted in steps:
        asker.gets(wanted)
    assert asker.signer.position.place == (6, 0, 2)


def test_vote_extension_is_signed_separately(asker: Asker) -> None:
    extended = replace(vote(5, 0, PRECOMMIT_TYPE), extension=b"more")
    signed = asker.gets(extended)
    assert isinstance(signed, Vote)
    covered = extension_bytes(CHAIN_ID, extended)
    assert verify_signature(asker.public, covered, signed.extension_signature)
    for plain in (vote(6), vote(6, 0, PRECOMMIT_TYPE, BlockId())):
        told = asker.gets(plain)
        assert isinstance(told, Vote)
        assert told.extension_signature == b""
        asker.refused(replace(plain, height=7, extension=b"x"), "only a precommit")


# Rejections


@pytest.mark.parametrize(
    "back",
    [
        proposal(5, 1),
        vote(5, 1),
        vote(5, 0, PRECOMMIT_TYPE),
        vote(4, 9, PRECOMMIT_TYPE),
        proposal(4, 9),
    ],
)
def test_regression_is_rejected(asker: Asker, back: Vote | Proposal) -> None:
    asker.gets(vote(5, 1, PRECOMMIT_TYPE))
    asker.refused(back, "comes before")
    asker.gets(vote(5, 2))


@pytest.mark.parametrize("first", [vote(5, 1), vote(5, 1, PRECOMMIT_TYPE), proposal(5, 1)])
def test_repeated_request_gets_the_same_signature(asker: Asker, first: Vote | Proposal) -> None:
    signed = asker.gets(first)
    before = asker.signer.position
    assert asker.gets(first) == signed
    later = asker.gets(replace(first, timestamp=LATER))
    assert (later.timestamp, later.signature) == (TIME, signed.signature)
    for block in (OTHER_BLOCK, BlockId()):
        asker.refused(replace(first, block_id=block), "signed with different content")
        asker.refused(
            replace(first, block_id=block, timestamp=LATER), "signed with different content"
        )
    assert asker.signer.position == before


def test_sign_state_survives_a_restart(folder: Path) -> None:
    with Asker(folder) as asker:
        signed = asker.gets(vote(5))
    with Asker(folder) as asker:
        assert asker.gets(replace(vote(5), timestamp=LATER)) == signed
        asker.refused(vote(5, 0, PREVOTE_TYPE, OTHER_BLOCK), "different content")
        asker.refused(proposal(5), "comes before")


@pytest.mark.parametrize(
    ("wanted", "words"),
    [
        (vote(0), "invalid height or round"),
        (vote(5, -1), "invalid height or round"),
        (vote(-5), "invalid height or round"),
        (vote(5, 0, PROPOSAL_TYPE), "unknown vote type 32"),
        (vote(5, 0, 0), "unknown vote type 0"),
        (replace(proposal(5), type=PREVOTE_TYPE), "unknown proposal type 1"),
        (vote(5, block=BlockId(b"short")), "must be absent or 32"),
        (proposal(5, block=BlockId(HASHES[0], PartSetHeader(1, b"x"))), "must be absent or 32"),
    ],
)
def test_invalid_request_is_rejected(asker: Asker, wanted: Vote | Proposal, words: str) -> None:
    asker.refused(wanted, words)


def test_another_chain_is_refused(asker: Asker) -> None:
    for wanted in (vote(5), proposal(5)):
        asker.refused(wanted, "signs for the chain chain-1 only", "chain-2")
    told = asker.service.answer(PrivvalMessage(pub_key_request=PubKeyRequest("chain-2")))
    assert told.pub_key_response is not None
    assert told.pub_key_response.error is not None
    assert told.pub_key_response.pub_key == PublicKey()


def test_key_and_ping_are_answered(asker: Asker) -> None:
    told = asker.service.answer(PrivvalMessage(pub_key_request=PubKeyRequest(CHAIN_ID)))
    assert told == PrivvalMessage(pub_key_response=PubKeyResponse(PublicKey(asker.public)))
    told = asker.service.answer(PrivvalMessage(ping_request=Ping()))
    assert decode(PrivvalMessage, encode(told)) == PrivvalMessage(ping_response=Ping())
    with pytest.raises(WireError, match="not a request"):
        asker.service.answer(told)


# Restored validators


def test_one_height_behind_is_a_usual_crash(folder: Path) -> None:
    with Asker(folder) as asker:
        asker.gets(vote(9))
    with Asker(folder) as asker:
        asker.refused(vote(8), "comes before")
        assert show(folder).behind is None
        asker.gets(vote(10))


def test_a_restored_validator_is_silent_until_allowed(folder: Path) -> None:
    with Asker(folder) as asker:
        asker.gets(vote(9))
    with Asker(folder) as asker:
        asker.refused(vote(7), "gridpact validator signer allow")
        asker.refused(vote(99), "gridpact validator signer allow")
        asker.refused(proposal(99), "gridpact validator signer allow")
    with Asker(folder) as asker:  # also after it has caught up and starts again
        asker.refused(vote(99), "gridpact validator signer allow")
    before = show(folder).position
    assert allow(folder).reach == (9, 0)
    assert show(folder).position == before
    with Asker(folder) as asker:
        asker.refused(vote(8), "comes before")
        assert show(folder).allowed is not None
        asker.gets(vote(10))
        assert show(folder).allowed is None
    with pytest.raises(InputError, match="no start was refused"):
        allow(folder)


def test_permission_does_not_cover_an_older_restore(folder: Path) -> None:
    with Asker(folder) as asker:
        asker.gets(vote(9))
    with Asker(folder) as asker:
        asker.refused(vote(7), "gridpact validator signer allow")
    allow(folder)
    with Asker(folder) as asker:
        asker.refused(vote(7), "comes before")
        asker.signer.end()
        asker.refused(vote(6), "gridpact validator signer allow")
        asker.refused(vote(99), "gridpact validator signer allow")


def test_restore_check_is_repeated_on_a_new_connection(asker: Asker) -> None:
    asker.gets(vote(9))
    asker.refused(vote(2), "comes before")
    asker.signer.end()
    asker.refused(vote(2), "gridpact validator signer allow")
    asker.refused(vote(10), "gridpact validator signer allow")


# Over the socket


class Listener:
    """The listening socket that CometBFT would provide."""

    def __init__(self, path: Path) -> None:
        self.socket = socket.socket(socket.AF_UNIX)
        self.socket.bind(str(path))
        self.socket.listen()
        self.socket.settimeout(HANG_S)

    def accept(self) -> socket.socket:
        connection, _ = self.socket.accept()
        connection.settimeout(HANG_S)
        return connection


def told(connection: socket.socket) -> PrivvalMessage:
    data = b""
    while (prefix := read_varint(data, 0)) is None or len(data) < sum(prefix):
        got = connection.recv(4096)
        assert got
        data += got
    return decode(PrivvalMessage, data[prefix[1] :])


def test_it_dials_answers_and_dials_again(folder: Path, tmp_path: Path) -> None:
    file = PositionFile(folder / POSITION, CometbftPosition)
    key = unlock(key_path(folder, 1))
    path = tmp_path / "socket"
    service = CometbftService(path, CHAIN_ID, CometbftSigner(key, file, Recovery(folder)))
    end, ended = socket.socketpair()
    thread = threading.Thread(target=service.serve, args=(end.fileno(),))
    thread.start()
    listener = Listener(path)
    ping = encode(PrivvalMessage(ping_request=Ping()))
    asked = encode(PrivvalMessage(sign_vote_request=SignVoteRequest(vote(9), CHAIN_ID)))
    with listener.accept() as first:
        first.sendall(varint(len(ping)) + ping + varint(len(asked)) + asked[:10])
        assert told(first).ping_response == Ping()
        first.sendall(asked[10:])
        answer = told(first).signed_vote_response
        assert answer is not None
        assert answer.error is None
    for rubbish in (b"\x02\xff\xff", varint(MESSAGE_MAX + 1), b"\xff" * 11):
        with listener.accept() as other:
            other.sendall(rubbish)
            assert other.recv(1) == b""
    with listener.accept() as last:
        late = encode(PrivvalMessage(sign_vote_request=SignVoteRequest(vote(2), CHAIN_ID)))
        last.sendall(varint(len(late)) + late)
        refusal = told(last).signed_vote_response
        assert refusal is not None
        assert refusal.error is not None
        assert "gridpact validator signer allow" in refusal.error.description
    ended.close()
    thread.join(HANG_S)
    assert not thread.is_alive()
    end.close()
    listener.socket.close()
    assert file.position.height == 9
    file.close()


# Mutant


class Forgetful(CometbftSigner):
    """A mutant that signs every request."""

    def sign(self, wanted: SignRequest) -> tuple[bytes, tuple[int, int]]:
        return self._key.sign(wanted.covered(wanted.time)), wanted.time


def test_mutant_signs_twice(folder: Path) -> None:
    with Asker(folder, Forgetful) as asker:
        first, second = asker.gets(vote(5)), asker.gets(vote(5, block=OTHER_BLOCK))
        assert first.signature != second.signature
        with pytest.raises(AssertionError):
            asker.refused(vote(4), "comes before")
