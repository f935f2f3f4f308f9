"""Frame rejection, and the binding of a signature to its sender, receiver and chain."""

import msgspec
import pytest
from nacl.exceptions import BadSignatureError
from nacl.signing import SigningKey, VerifyKey
from tests.support.raft_harness import CHAIN, KeyedHash, framing

from gridpact.consensus.frames import EVIDENCE_MAX, FRAME_MAX, Frame, Framing
from gridpact.consensus.raft import RaftMessage
from gridpact.consensus.raft.messages import VoteReply
from gridpact.consensus.state_machine import Reason, Suspect

VOTE = VoteReply(5, granted=True, trial=False)
GOOD = framing("b").seal(VOTE, "a")
_encode = msgspec.msgpack.encode


def frame_with(**changes: object) -> bytes:
    """Return the valid frame with some fields replaced, without signing it again."""
    frame = msgspec.structs.replace(msgspec.msgpack.decode(GOOD, type=Frame), **changes)
    return _encode(frame)


def sign_body(body: bytes) -> bytes:
    opened = framing("b")
    return frame_with(
        body=body, signature=KeyedHash("b").sign(opened._bytes_to_sign("b", "a", body))
    )


def test_a_valid_frame_is_accepted() -> None:
    assert framing("a").open("b", GOOD, {"a", "b"}) == VOTE


@pytest.mark.parametrize(
    ("data", "reason"),
    [
        (b"x" * (FRAME_MAX + 1), Reason.OVERSIZED),
        (b"", Reason.MALFORMED),
        (GOOD[:-1], Reason.MALFORMED),
        (GOOD + b"\x00", Reason.MALFORMED),
        (b"\x91" * 5_000, Reason.MALFORMED),
        # the version in a non-canonical encoding
        (b"\x95\x01\xc4\x00\xa1\xff\xc4\x00\xc4\x00", Reason.MALFORMED),
        (frame_with(version=2), Reason.MALFORMED),
        (b"\x95\xcc" + GOOD[1:], Reason.MALFORMED),  # the same, its version in a longer form
        (frame_with(chain=b"other ch"), Reason.FOREIGN_CHAIN),
        (framing("b", b"d" * 32).seal(VOTE, "a"), Reason.FOREIGN_CHAIN),
        (framing("b", CHAIN[:8] + b"d" * 24).seal(VOTE, "a"), Reason.FORGED),
        (frame_with(sender="z"), Reason.UNKNOWN_SENDER),
        (frame_with(sender="c"), Reason.FORGED),
        (framing("c").seal(VOTE, "a"), Reason.FORGED),
        (frame_with(body=b"\x95"), Reason.FORGED),
        (frame_with(signature=b""), Reason.FORGED),
        (framing("b").seal(VOTE, "c"), Reason.FORGED),
        (sign_body(b"\x95"), Reason.MALFORMED),
        (sign_body(_encode([99, 1])), Reason.MALFORMED),
        (sign_body(_encode([4, -1, True, False])), Reason.MALFORMED),
        (sign_body(_encode([4, 2**63, True, False])), Reason.MALFORMED),
        (sign_body(_encode([4, 1, 1, False])), Reason.MALFORMED),
        (sign_body(_encode([4, 1, True, False, 0])), Reason.MALFORMED),
        (sign_body(_encode([1, 1, 0, 0, [[1, False, b""]] * 65, 0, 0])), Reason.MALFORMED),
        (sign_body(_encode([1, 1, 0, 0, [[1, False, bytes(2**18 + 1)]], 0, 0])), Reason.MALFORMED),
        (sign_body(_encode([5, 1, 1, 1, [0, [["a", 0]], []], b"", 0])), Reason.MALFORMED),
    ],
)
def test_an_invalid_frame_is_rejected_with_its_reason(data: bytes, reason: Reason) -> None:
    result = framing("a").open("b", data, {"a", "b", "c"})
    assert result == Suspect("b", reason, data[:EVIDENCE_MAX])


def test_a_vote_cannot_be_replayed_to_another_receiver() -> None:
    result = framing("c").open("b", GOOD, {"a", "b", "c"})
    assert isinstance(result, Suspect)
    assert result.reason is Reason.FORGED


def test_frames_work_with_ed25519_signatures() -> None:
    """All other tests of the protocol use keyed hashes."""
    key = SigningKey(bytes(range(32)))

    class Signer:
        def sign(self, data: bytes) -> bytes:
            return key.sign(data).signature

    class Verifier:
        def verify(self, sender: str, data: bytes, signature: bytes) -> bool:
            try:
                VerifyKey(bytes(key.verify_key)).verify(data, signature)
            except BadSignatureError, ValueError:
                return False
            return True

    sender: Framing[RaftMessage] = Framing(CHAIN, "b", RaftMessage, Signer(), Verifier())
    receiver: Framing[RaftMessage] = Framing(CHAIN, "a", RaftMessage, Signer(), Verifier())
    data = sender.seal(VOTE, "a")
    assert receiver.open("b", data, {"b"}) == VOTE
    broken = data[:-1] + bytes([data[-1] ^ 1])
    assert isinstance(receiver.open("b", broken, {"b"}), Suspect)
