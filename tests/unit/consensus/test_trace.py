"""The trace format: round trips, truncation and detection of corruption."""

from typing import get_args

import msgspec
import pytest
from tests.support.raft_harness import CHAIN, KeyedHash

from gridpact.consensus.configuration import configuration_of
from gridpact.consensus.protocol import Origin
from gridpact.consensus.raft.messages import Entry
from gridpact.consensus.raft.protocol import RAFT
from gridpact.consensus.raft.records import Snapshot, Stored
from gridpact.consensus.state_machine import (
    CancelTimer,
    Compact,
    Decide,
    Effect,
    Event,
    Finality,
    Judge,
    Judged,
    Late,
    Met,
    Overdue,
    Parted,
    Persist,
    Persisted,
    Propose,
    ReadReady,
    ReadRequest,
    Reason,
    Received,
    Reconfigure,
    Refused,
    Restore,
    Seated,
    Send,
    SetTimer,
    Suspect,
    TimerFired,
    TransferLeadership,
)
from gridpact.consensus.trace import (
    DIGEST_BYTES,
    End,
    Step,
    begin_bytes,
    digest,
    frame_bytes,
    read_trace,
    replica_of,
)
from gridpact.core.errors import InputError

FIRST = configuration_of(0, {"a": 1, "b": 2})
ENTRIES = [Entry(2, configuration=False, payload=b"block")]
STORED = Stored(Snapshot(3, 1, FIRST, b"place", keeps_rest=True), 4, "b", ENTRIES)
ORIGIN = Origin("weighted-raft", CHAIN, "a", 5, ["a", "b"], 2**64 - 1, STORED)
EVENTS: list[Event] = [
    Received("b", bytes(range(256))),
    TimerFired("election"),
    Persisted(3),
    Propose(4, b"payload"),
    ReadRequest(5),
    TransferLeadership("b"),
    Reconfigure(6, (("a", 2), ("b", 1))),
    Compact(7, b"snapshot"),
    Overdue(),
    Judged(8, b"subject"),
    Met("c"),
    Parted("c"),
    Seated(("b", "c")),
]
EFFECTS: list[Effect] = [
    Persist((b"r",), 1),
    Send("b", b"r"),
    SetTimer("b", 1),
    CancelTimer("b"),
    Decide(1, b"r", Finality.CRASH),
    Restore(1, b"r"),
    ReadReady(1, 1),
    Refused(1, "b"),
    Suspect("b", Reason.FORGED, b"r"),
    Judge(1, b"r"),
    Late("b", 3, 2),
]
STEPS = [
    Step(10, None, [], [], [digest(EFFECTS[0])]),
    *(Step(11, event, [b"s" * 64], [True, False], []) for event in EVENTS),
    Step(12, EVENTS[1], [], [], None),
]
FRAMES = [*map(frame_bytes, STEPS), frame_bytes(End(b"h" * 32))]
TRACE = begin_bytes(ORIGIN) + b"".join(FRAMES)


def frames_in(data: bytes) -> list[Step | End]:
    origin, frames = read_trace(data, "home/trace")
    assert origin == ORIGIN
    return list(frames)


def test_the_samples_cover_every_event_and_effect() -> None:
    assert {type(event) for event in EVENTS} == set(get_args(Event))
    assert {type(effect) for effect in EFFECTS} == set(get_args(Effect))


def test_a_trace_round_trips() -> None:
    assert frames_in(TRACE) == [*STEPS, End(b"h" * 32)]


def test_different_effects_have_different_digests() -> None:
    alike: list[Effect] = [Restore(1, b"r"), SetTimer("b", 2), Send("c", b"r"), Send("b", b"q")]
    digests = {digest(effect) for effect in (*EFFECTS, *alike)}
    assert len(digests) == len({*EFFECTS, *alike})
    assert {len(value) for value in digests} == {DIGEST_BYTES}


def test_a_validation_request_without_rotated_keys_has_the_digest_of_old_traces() -> None:
    weights, keys = (("a", 1),), (("a", b"key"),)
    assert digest(Judge(1, b"", weights)).hex() == "ba53ab431e68d3a3"
    assert digest(Judge(1, b"", weights, keys)).hex() == "a7cad7d40dc515b4"
    assert digest(Judge(1, b"", weights, (), keys)) != digest(Judge(1, b"", weights))


def test_a_decision_without_a_proof_has_the_digest_of_old_traces() -> None:
    plain = Decide(1, b"r", Finality.CRASH)
    assert digest(plain).hex() == "2782f60812dff8e1"
    proved = Decide(1, b"r", Finality.CRASH, b"proof")
    assert digest(proved) != digest(plain)
    for effect in (plain, proved):
        assert digest(msgspec.structs.replace(effect, acknowledged=("b",))) == digest(effect)


def test_a_truncated_trace_yields_its_complete_frames() -> None:
    ends = [len(begin_bytes(ORIGIN))]
    for frame in FRAMES:
        ends.append(ends[-1] + len(frame))
    for size in range(ends[0], len(TRACE)):
        complete = sum(end <= size for end in ends[1:])
        assert frames_in(TRACE[:size]) == STEPS[:complete]


def test_a_flipped_bit_is_detected_at_any_offset() -> None:
    for offset in range(len(TRACE)):
        flipped = bytearray(TRACE)
        flipped[offset] ^= 1 << offset % 8
        with pytest.raises(InputError, match=r"home/trace: (is not a trace|damaged at byte \d+)"):
            frames_in(bytes(flipped))


@pytest.mark.parametrize("data", [b"", b"gridpact", b"SQLite format 3\x00"])
def test_a_file_that_is_not_a_trace_is_rejected(data: bytes) -> None:
    with pytest.raises(InputError, match=r"home/trace: is not a trace .* `trace` file"):
        read_trace(data, "home/trace")


def test_frames_of_a_later_release_are_rejected() -> None:
    other = Origin("paxos", CHAIN, "a", 5, ["a"], 0, STORED)
    with pytest.raises(InputError, match="'paxos' is not one of: raft, weighted-raft"):
        read_trace(begin_bytes(other), "home/trace")
    beheaded = TRACE[: len(TRACE) - len(b"".join(FRAMES))][:17]
    with pytest.raises(InputError, match="damaged at byte 17"):
        read_trace(beheaded, "home/trace")
    _, frames = read_trace(begin_bytes(ORIGIN) + frame_bytes(ORIGIN), "home/trace")
    with pytest.raises(InputError, match="damaged at byte"):
        list(frames)


def test_the_same_origin_gives_identical_replicas() -> None:
    first, second = (replica_of(ORIGIN, KeyedHash("a"), KeyedHash()) for _ in range(2))
    assert first.start(5) == second.start(5)
    assert (first.name, first.term, first.voted_for, first.log.last_index) == ("a", 4, "b", 4)
    assert RAFT.state_hash(first) == RAFT.state_hash(second)


@pytest.mark.parametrize(
    "stored",
    [
        Stored(STORED.snapshot, 5, "b", ENTRIES),
        Stored(STORED.snapshot, 4, "a", ENTRIES),
        Stored(STORED.snapshot, 4, "b", []),
        Stored(STORED.snapshot, 4, "b", [Entry(2, configuration=False, payload=b"other")]),
        Stored(Snapshot(3, 1, FIRST, b"elsewhere", keeps_rest=True), 4, "b", ENTRIES),
    ],
)
def test_the_state_hash_covers_term_vote_and_log(stored: Stored) -> None:
    other = Origin("weighted-raft", CHAIN, "a", 5, ["a", "b"], 0, stored)
    signer = KeyedHash("a")
    assert RAFT.state_hash(replica_of(other, signer, signer)) != RAFT.state_hash(
        replica_of(ORIGIN, signer, signer)
    )
