"""Double-sign protection for a Raft replica: no signature conflicts with an earlier one.

Each rejection also asserts that the durable and the in-memory sign state are unchanged.
"""

from collections.abc import Callable
from pathlib import Path

import pytest
from tests.unit.node.signer.rig import (
    CHAIN,
    NAME,
    NOW_MS,
    PROMISES,
    LocalSigner,
    advance,
    begin,
    candidacy,
    confirmation,
    heartbeat,
    make,
    signed,
    vote,
)

from gridpact.consensus import frames
from gridpact.consensus.configuration import configuration_of
from gridpact.consensus.frames import Framing
from gridpact.consensus.raft.messages import (
    AppendReply,
    Entry,
    InstallSnapshot,
    RaftMessage,
    TimeoutNow,
    VoteReply,
    VoteRequest,
)
from gridpact.consensus.raft.records import Entries, Snapshot, Vote, record_bytes
from gridpact.consensus.raft.sign_state import RaftPosition, RaftPromises
from gridpact.core.errors import InputError
from gridpact.node.signer.client import Ed25519Verifier, is_withheld
from gridpact.node.signer.errors import SignerRefusedError
from gridpact.node.signer.folder import POSITION, allow, show
from gridpact.node.signer.replica_signer import (
    FRAME_TAG,
    WITHHELD,
    ReplicaSigner,
    Status,
)
from gridpact.node.signer.sign_state import read_position

SNAPSHOT = InstallSnapshot(5, 3, 1, configuration_of(1, {"a": 1, "b": 1}), b"", 0)
TRIAL = VoteRequest(6, 0, 0, trial=True, asked_to=False)
REFUSAL = AppendReply(5, accepted=False, index=3, question=0)


@pytest.fixture
def folder(tmp_path: Path) -> Path:
    return make(tmp_path / "signer")


def stored_position(folder: Path) -> RaftPosition:
    return read_position(folder / POSITION, RaftPosition)


def refuses(signer: ReplicaSigner, call: Callable[[], object], words: str) -> None:
    """Assert a rejection that names its reason and changes nothing."""
    before = (signer.position, signer._signed, signer._status)
    files = sorted(signer._recovery._folder.iterdir())
    with pytest.raises(SignerRefusedError, match=words):
        call()
    assert (signer.position, signer._signed, signer._status) == before
    assert sorted(signer._recovery._folder.iterdir()) == files


# Signing


def test_the_tag_is_that_of_frames() -> None:
    assert FRAME_TAG == frames._TAG


@pytest.mark.parametrize(
    "message",
    [vote(5), candidacy(5), confirmation(5, 9), REFUSAL, TRIAL, VoteReply(5, False, False)],
)
def test_peers_verify_the_signed_frames(folder: Path, message: RaftMessage) -> None:
    with (opened := LocalSigner(folder)) as signer:
        begin(signer, 4, "", 0)
        verifier = Ed25519Verifier({NAME: opened.public})
        frame = Framing[RaftMessage](CHAIN, NAME, RaftMessage, signer, verifier).seal(message, "b")
        there = Framing[RaftMessage](CHAIN, "b", RaftMessage, signer, verifier)
        assert there.open(NAME, frame, {NAME}) == message
        assert not is_withheld(frame)
        assert not verifier.verify("b", b"", bytes(64))
        assert not verifier.verify(NAME, b"", WITHHELD)


def test_nothing_is_signed_before_begin(folder: Path) -> None:
    with LocalSigner(folder) as signer:
        refuses(signer, lambda: signer.sign(signed(vote(1))), "must call `begin`")
        refuses(signer, lambda: advance(signer, 1, "", 0), "must call `begin`")
        begin(signer, 0, "", 0)
        signer.end()
        refuses(signer, lambda: signer.sign(signed(vote(1))), "must call `begin`")


@pytest.mark.parametrize(
    ("data", "words"),
    [
        (b"", "not a frame of a"),
        (signed(vote(5), chain=bytes(32)), "not a frame of a"),
        (signed(vote(5), sender="b"), "not a frame of a"),
        (signed(vote(5), sender="aa"), "not a frame of a"),
        (signed(vote(5))[:-1], "not a message of the consensus protocol"),
        (signed(vote(5)) + b"\x00", "not a message of the consensus protocol"),
        (signed(vote(5)).partition(b"a\x00b")[0] + b"a\x00\xff\x00" + b"\x94", "not a message"),
    ],
)
def test_foreign_frame_is_rejected(folder: Path, data: bytes, words: str) -> None:
    with LocalSigner(folder) as signer:
        begin(signer, 4, "", 0)
        refuses(signer, lambda: signer.sign(data), words)


# Votes


def test_one_vote_a_term(folder: Path) -> None:
    with LocalSigner(folder) as signer:
        begin(signer, 4, "", 0)
        first = signer.sign(signed(vote(5), "b"))
        assert signer.sign(signed(vote(5), "b")) == first
        refuses(signer, lambda: signer.sign(signed(vote(5), "c")), "already voted for b")
        refuses(signer, lambda: signer.sign(signed(candidacy(5), "c")), "voted for b, not a")
        refuses(signer, lambda: signer.sign(signed(heartbeat(5))), "without its own vote")
        signer.sign(signed(vote(6), "c"))


def test_candidacy_is_a_vote_for_oneself(folder: Path) -> None:
    with LocalSigner(folder) as signer:
        begin(signer, 4, "", 0)
        for peer in ("b", "c"):
            signer.sign(signed(candidacy(5), peer))
        refuses(signer, lambda: signer.sign(signed(vote(5), "b")), "voted for a, not b")
        signer.sign(signed(vote(5), NAME))


def test_only_a_candidate_may_lead(folder: Path) -> None:
    with LocalSigner(folder) as signer:
        begin(signer, 4, "", 0)
        for message in (heartbeat(5), SNAPSHOT, TimeoutNow(5)):
            data = signed(message)
            refuses(signer, lambda data=data: signer.sign(data), "without its own vote")
        signer.sign(signed(candidacy(5)))
        for message in (heartbeat(5), SNAPSHOT, TimeoutNow(5)):
            signer.sign(signed(message))


def test_pre_votes_and_rejections_do_not_change_the_sign_state(folder: Path) -> None:
    with LocalSigner(folder) as signer:
        begin(signer, 5, "", 0)
        for message in (TRIAL, VoteReply(6, True, True), VoteReply(5, False, False)):
            signer.sign(signed(message, "b"))
        signer.sign(signed(vote(5), "c"))


def test_no_message_of_an_earlier_term(folder: Path) -> None:
    with LocalSigner(folder) as signer:
        begin(signer, 4, "", 0)
        signer.sign(signed(confirmation(5, 1)))
        for message in (vote(4), candidacy(4), confirmation(4, 9), heartbeat(4)):
            data = signed(message)
            refuses(signer, lambda data=data: signer.sign(data), "term 4 after term 5")


def test_lower_index_is_signed_without_changing_the_sign_state(folder: Path) -> None:
    with LocalSigner(folder) as signer:
        begin(signer, 4, "", 9)
        advance(signer, 5, "", 9)
        signer.sign(signed(confirmation(5, 3)))
        assert signer.position == RaftPosition(5, "", 9, 9)


# Durability


def test_signing_does_not_write_to_disk(folder: Path) -> None:
    """The replica's own records are not durable yet."""
    with LocalSigner(folder) as signer:
        begin(signer, 4, "", 0)
        signer.sign(signed(vote(5), "b"))
        signer.sign(signed(confirmation(5, 7)))
        assert stored_position(folder) == RaftPosition(4, "", 0, 0)
        advance(signer, 5, "b", 7)
        assert stored_position(folder) == RaftPosition(5, "b", 7, 7)


def test_crash_before_the_records_were_durable_is_no_regression(folder: Path) -> None:
    """The host lost a vote that it never sent; the in-memory sign state binds it to that vote."""
    with LocalSigner(folder) as signer:
        begin(signer, 4, "", 3)
        signer.sign(signed(vote(5), "b"))
        signer.end()
        begun = begin(signer, 4, "", 3)
        assert (begun.status, begun.position.term, begun.position.voted_for) == (
            Status.READY,
            5,
            "b",
        )
        refuses(signer, lambda: signer.sign(signed(vote(5), "c")), "already voted for b")
    with LocalSigner(folder) as signer:  # both crashed, and none of it had been sent
        begun = begin(signer, 4, "", 3)
        assert (begun.status, begun.position.term, begun.position.voted_for) == (
            Status.READY,
            4,
            "",
        )


def test_log_that_is_ahead_advances_the_signer(folder: Path) -> None:
    """The log was durable, but the host crashed before advancing the signer."""
    with LocalSigner(folder) as signer:
        begin(signer, 6, "c", 9, 8)
        assert stored_position(folder) == RaftPosition(6, "c", 8, 8)
        refuses(signer, lambda: signer.sign(signed(vote(6), "b")), "already voted for c")


def test_index_resets_with_the_term_and_the_highest_is_kept(folder: Path) -> None:
    with LocalSigner(folder) as signer:
        begin(signer, 4, "", 9)
        advance(signer, 4, "b", 9)
        advance(signer, 5, "", 0)
        advance(signer, 5, "c", 6)
        advance(signer, 5, "c", 4)
        assert stored_position(folder) == RaftPosition(5, "c", 6, 9)


def test_durable_sign_state_never_regresses(folder: Path) -> None:
    with LocalSigner(folder) as signer:
        begin(signer, 5, "b", 9, 9)
        refuses(signer, lambda: advance(signer, 4, "", 9), "term 4 after term 5")
        refuses(signer, lambda: advance(signer, 5, "c", 9), "conflicts with the recorded vote")
        refuses(signer, lambda: advance(signer, 5, "", 9), "conflicts with the recorded vote")
        signer.sign(signed(vote(7), "b"))
        refuses(signer, lambda: advance(signer, 7, "c", 9), "conflicts with the recorded vote")
        advance(signer, 6, "", 0)  # a record from before the vote is durable now
        advance(signer, 7, "", 0)
        advance(signer, 7, "b", 0)


def test_records_determine_the_position() -> None:
    def entries(first: int, count: int) -> bytes:
        return record_bytes(Entries(first, [Entry(1, configuration=False, payload=b"x")] * count))

    configuration = configuration_of(1, {"a": 1})
    at = PROMISES.passed(RaftPosition(), [record_bytes(Vote(1, "b")), entries(1, 9)])
    assert at == RaftPosition(1, "b", 9, 9)
    at = PROMISES.passed(at, [record_bytes(Vote(2, ""))])
    assert at == RaftPosition(2, "", 0, 9)
    at = PROMISES.passed(at, [record_bytes(Vote(2, "c")), entries(5, 2)])
    assert at == RaftPosition(2, "c", 6, 9)
    snapshot = Snapshot(12, 2, configuration, b"", keeps_rest=False)
    assert PROMISES.passed(at, [record_bytes(snapshot)]) == RaftPosition(2, "c", 12, 12)


# Restored hosts


def held(folder: Path) -> Path:
    """A signer at term 5 with a vote for b, index 7, and 9 in an earlier term."""
    with LocalSigner(folder) as signer:
        begin(signer, 4, "", 9, 9)
        advance(signer, 5, "b", 7)
    return folder


@pytest.mark.parametrize(
    ("term", "voted_for", "last_index"), [(4, "b", 9), (5, "", 9), (5, "c", 9), (5, "b", 6)]
)
def test_older_log_is_behind(folder: Path, term: int, voted_for: str, last_index: int) -> None:
    with LocalSigner(held(folder)) as signer:
        before = stored_position(folder)
        begun = begin(signer, term, voted_for, last_index)
        assert (begun.status, begun.position.term, begun.position.voted_for) == (
            Status.BEHIND,
            5,
            "b",
        )
        for message in (vote(9), confirmation(9, 99), TRIAL, REFUSAL):
            data = signed(message)
            refuses(signer, lambda data=data: signer.sign(data), "log is behind")
        refuses(signer, lambda: advance(signer, 9, "", 0), "log is behind")
        assert stored_position(folder) == before == RaftPosition(5, "b", 7, 9)
        behind = show(folder).behind
        assert behind is not None
        assert (behind.noted_ms, behind.stated) == (NOW_MS, (term, last_index))


@pytest.mark.parametrize(
    ("term", "voted_for", "last_index"), [(5, "b", 7), (5, "b", 99), (6, "", 0), (6, "c", 3)]
)
def test_the_same_log_or_a_later_one_is_ready(
    folder: Path, term: int, voted_for: str, last_index: int
) -> None:
    with LocalSigner(held(folder)) as signer:
        assert begin(signer, term, voted_for, last_index).status is Status.READY


def allow_older_log(folder: Path) -> Path:
    """The same signer, after an operator has allowed a log of term 3 with 4 entries."""
    with LocalSigner(held(folder)) as signer:
        begin(signer, 3, "", 4)
    before = stored_position(folder)
    word = allow(folder)
    assert (word.forgiven, word.reach) == ((3, 4), (5, 9))
    assert stored_position(folder) == before
    assert show(folder).behind is None
    return folder


def test_allow_without_a_rejected_start_is_an_error(folder: Path) -> None:
    with pytest.raises(InputError, match="no start was refused"):
        allow(folder)
    assert show(folder).allowed is None


def test_allowed_host_catches_up_without_voting(folder: Path) -> None:
    with LocalSigner(allow_older_log(folder)) as signer:
        begun = begin(signer, 3, "", 4)
        assert (begun.status, begun.reach) == (Status.CATCHING_UP, 9)
        assert (begun.position.term, begun.position.voted_for) == (5, "b")
        for message in (vote(5), vote(6), candidacy(6), TRIAL, heartbeat(6), SNAPSHOT):
            assert signer.sign(signed(message, "c")) == WITHHELD
        for message in (REFUSAL, confirmation(5, 8), VoteReply(6, False, False)):
            assert len(signer.sign(signed(message))) == 64
        refuses(signer, lambda: signer.sign(signed(confirmation(4, 99))), "after term 5")
        advance(signer, 5, "b", 8)
        advance(signer, 6, "", 0)
        assert signer.sign(signed(vote(6), "c")) == WITHHELD
        assert show(folder).allowed is not None


def test_caught_up_host_votes_again(folder: Path) -> None:
    with LocalSigner(allow_older_log(folder)) as signer:
        begin(signer, 3, "", 4)
        signer.sign(signed(confirmation(6, 9)))
        assert len(signer.sign(signed(vote(7), "c"))) == 64
        assert show(folder).allowed is not None, "the entries are not durable yet"
        advance(signer, 6, "", 9)
        assert show(folder).allowed is None
        advance(signer, 7, "c", 9)
    with LocalSigner(folder) as signer:
        assert begin(signer, 7, "c", 9, 0).status is Status.READY


def test_catch_up_continues_after_a_crash(folder: Path) -> None:
    """This holds even with a long log, because only a leader can confirm its entries."""
    with LocalSigner(allow_older_log(folder)) as signer:
        begin(signer, 3, "", 4)
        signer.sign(signed(confirmation(6, 9)))
        advance(signer, 6, "", 5)
    with LocalSigner(folder) as signer:
        assert begin(signer, 6, "", 99).status is Status.CATCHING_UP
        assert signer.sign(signed(vote(7), "c")) == WITHHELD
        advance(signer, 6, "", 9)
        assert len(signer.sign(signed(vote(7), "c"))) == 64


def test_permission_does_not_cover_an_older_log(folder: Path) -> None:
    with LocalSigner(allow_older_log(folder)) as signer:
        assert begin(signer, 3, "", 3).status is Status.BEHIND
        refuses(signer, lambda: signer.sign(signed(confirmation(9, 99))), "log is behind")
    assert allow(folder).reach == (5, 9)
    with LocalSigner(folder) as signer:
        assert begin(signer, 3, "", 3).status is Status.CATCHING_UP


# Mutant


class Forgetful(RaftPromises):
    """A mutant that signs every request."""

    def breaks(self, held: RaftPosition, signed: RaftPosition, to: RaftPosition) -> str:
        return ""

    def said(
        self, signed: RaftPosition, message: RaftMessage, sender: str, receiver: str
    ) -> RaftPosition | str:
        return signed


def test_mutant_signs_twice(folder: Path) -> None:
    """Without the two checks one key gives two votes in one term, and after a restore too."""
    with LocalSigner(folder, Forgetful()) as signer:
        begin(signer, 4, "", 0)
        assert len(signer.sign(signed(vote(5), "b"))) == len(signer.sign(signed(vote(5), "c")))
    with LocalSigner(held(folder), Forgetful()) as signer:
        assert begin(signer, 4, "", 0).status is Status.READY
        assert len(signer.sign(signed(vote(5), "c"))) == 64
