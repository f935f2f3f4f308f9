"""Invalid input to replicas of PBFT and of hardened SDBFT.

An invalid message is reported with a `Suspect` or ignored. It never raises, and never changes a
replica's votes, lock or commits. The replica under test is `c` of the members `a` to `d`. It has
committed one block and voted for the next. `e` is a learner.
"""

from collections.abc import Iterator
from hashlib import sha256
from itertools import product
from typing import Any

import msgspec
import pytest
from tests.support.raft_harness import CHAIN, KeyedHash
from tests.unit.consensus.pbft_world import SECOND_US, propose, world_of

from gridpact.consensus.frames import FRAME_MAX, PAYLOAD_MAX, Framing
from gridpact.consensus.pbft.messages import (
    Answer,
    Carried,
    Certificate,
    Checkpoint,
    Commit,
    NewView,
    Prepare,
    PrePrepare,
    Question,
    Summary,
    ViewChange,
)
from gridpact.consensus.pbft.protocol import PBFT, PbftProtocol
from gridpact.consensus.sdbft.hardened.messages import Blame, Blames, Claim, Shown
from gridpact.consensus.sdbft.hardened.protocol import HARDENED
from gridpact.consensus.state_machine import (
    Decide,
    Effect,
    Overdue,
    Persist,
    Propose,
    Reason,
    Received,
    Restore,
    Suspect,
)
from gridpact.lab.simulator.host import Host
from gridpact.lab.simulator.orders.fingerprints import memory_hash
from gridpact.lab.simulator.world import World

BOTH = pytest.mark.parametrize("protocol", [PBFT, HARDENED], ids=["pbft", "sdbft"])
FIRST, SECOND = b"first", b"second"
"""Payloads of the committed block and of the block that `c` has voted for."""


def framing(name: str, chain: bytes = CHAIN) -> Framing[Any]:
    return Framing(chain, name, HARDENED.promises.grammar, KeyedHash(name), KeyedHash())


def deliver(world: World, host: Host, sender: str, message: object) -> None:
    """Deliver a signed message to a host."""
    world.step(host, Received(sender, framing(sender).seal(message, host.name)))


class Listener:
    """The replica `c`, with assertions on how it handles frames."""

    def __init__(self, protocol: PbftProtocol) -> None:
        self.protocol = protocol
        self.world, _ = world_of("abcde", weights=dict.fromkeys("abcd", 1), protocol=protocol)
        propose(self.world, FIRST)
        leader = self.world.leader()
        assert leader is not None
        self.leader = leader.name
        self.world.step(leader, Propose(1, SECOND))
        self.replica = self.world.hosts[2].replica
        while self.replica.state.accepted is None:
            self.world.run(self.world.now_us + 100)

    def receive(self, sender: str, data: bytes) -> list[Effect]:
        """Deliver a frame, assert that the state is unchanged, and return the effects."""
        before = self.protocol.state_hash(self.replica)
        effects = self.replica.step(Received(sender, data), 1)
        assert self.protocol.state_hash(self.replica) == before
        assert not [effect for effect in effects if isinstance(effect, Persist | Decide | Restore)]
        return effects

    def assert_rejects(self, sender: str, message: object) -> None:
        """Assert that a signed message is reported as a contradiction."""
        effects = self.receive(sender, framing(sender).seal(message, "c"))
        suspects = [
            (effect.peer, effect.reason) for effect in effects if isinstance(effect, Suspect)
        ]
        assert suspects == [(sender, Reason.CONTRADICTION)], message

    def assert_ignores(self, sender: str, message: object) -> None:
        """Assert that a signed message has no effect on the state and is not reported."""
        effects = self.receive(sender, framing(sender).seal(message, "c"))
        assert not [effect for effect in effects if isinstance(effect, Suspect)], message


def certificate(
    kind: type[Prepare | Commit],
    height: int,
    payload: bytes,
    *,
    by: str = "abd",
    to: str = "a",
    view: int = 0,
    chain: bytes = CHAIN,
) -> Certificate:
    """Return a certificate of votes for a block, signed for one receiver."""
    digest = sha256(payload).digest()
    vote = kind(view, height, digest, digest)
    signatures = [(name, framing(name, chain).signature(vote, to)) for name in by]
    return Certificate(view, height, digest, digest, to, signatures)


def forge_certificates(
    kind: type[Prepare | Commit], height: int, payload: bytes
) -> Iterator[Certificate]:
    """Yield certificates that claim a quorum for a block without proving it."""
    changed = msgspec.structs.replace
    genuine = certificate(kind, height, payload)
    single = genuine.signatures[1:2]
    other = certificate(kind, height, b"other")
    yield certificate(kind, height, payload, chain=bytes(32))
    yield certificate(kind, height, payload, by="xyz")
    yield certificate(kind, height, payload, by="be")
    yield changed(certificate(kind, height + 1, payload), height=height)
    yield changed(certificate(kind, height, payload, view=1), view=0)
    yield changed(genuine, signatures=other.signatures)
    yield changed(genuine, holder="b")
    yield changed(genuine, signatures=single * 3)
    yield changed(genuine, signatures=[(name, single[0][1]) for name in "abd"])
    yield changed(genuine, signatures=[])


# Votes and headers


@BOTH
def test_equivocation_is_reported(protocol: PbftProtocol) -> None:
    """Of a replica's two blocks or votes in one view, only the first counts."""
    listener = Listener(protocol)
    listener.assert_rejects(listener.leader, PrePrepare(0, 2, b"other"))
    for kind in (Prepare, Commit):
        listener.assert_ignores("d", kind(0, 3, bytes(32), b"one"))
        listener.assert_rejects("d", kind(0, 3, bytes(32), b"other"))
        listener.assert_rejects("d", kind(0, 3, b"1" * 32, b"one"))


@BOTH
def test_messages_from_the_wrong_role_are_reported(protocol: PbftProtocol) -> None:
    listener = Listener(protocol)
    digest = sha256(SECOND).digest()
    listener.assert_rejects("d", PrePrepare(0, 2, SECOND))
    for message in (
        PrePrepare(0, 2, SECOND),
        Prepare(0, 2, digest, digest),
        Commit(0, 2, digest, digest),
        ViewChange(1, 0, None, None),
        NewView(1, 0, []),
    ):
        listener.assert_rejects("e", message)
    if protocol is PBFT:
        listener.assert_rejects("a", Prepare(0, 2, digest, digest))


@BOTH
def test_messages_outside_the_window_are_ignored(protocol: PbftProtocol) -> None:
    listener = Listener(protocol)
    shown = certificate(Commit, 1, FIRST)
    for message in (
        PrePrepare(0, 1, b"other"),
        Commit(0, 1, bytes(32), b"other"),
        Prepare(0, 99, bytes(32), b"far"),
        Commit(0, 99, bytes(32), b"far"),
        Answer(0, 1, FIRST, shown),
        Answer(0, 99, b"far", certificate(Commit, 99, b"far")),
        NewView(0, 0, []),
        Carried(1, 1, b"other"),
        Carried(1, 99, b"far"),
        Checkpoint(0, 99, bytes(32)),
        Summary(0, 1, b"old", shown, "a", [], []),
    ):
        listener.assert_ignores("d", message)


# Certificates


@BOTH
def test_a_valid_commit_certificate_is_accepted(protocol: PbftProtocol) -> None:
    """Control case for the rejection tests below."""
    replica = Listener(protocol).replica
    shown = Answer(0, 2, SECOND, certificate(Commit, 2, SECOND))
    effects = replica.step(Received("d", framing("d").seal(shown, "c")), 1)
    assert [effect.payload for effect in effects if isinstance(effect, Decide)] == [SECOND]


@BOTH
def test_a_block_without_a_valid_certificate_is_rejected(protocol: PbftProtocol) -> None:
    listener = Listener(protocol)
    for shown in forge_certificates(Commit, 2, SECOND):
        listener.assert_rejects("d", Answer(0, 2, SECOND, shown))
    listener.assert_rejects("d", Answer(0, 2, b"other", certificate(Commit, 2, SECOND)))
    listener.assert_ignores("d", Answer(0, 2, SECOND, certificate(Commit, 1, SECOND)))


@BOTH
def test_a_view_change_with_a_forged_certificate_is_rejected(protocol: PbftProtocol) -> None:
    listener = Listener(protocol)
    tip = certificate(Commit, 1, FIRST)
    for shown in forge_certificates(Commit, 1, FIRST):
        listener.assert_rejects("d", ViewChange(1, 1, shown, None))
    for shown in forge_certificates(Prepare, 2, SECOND):
        listener.assert_rejects("d", ViewChange(1, 1, tip, shown))
    listener.assert_rejects("d", ViewChange(1, 1, tip, certificate(Prepare, 3, SECOND)))
    listener.assert_rejects("d", ViewChange(1, 2, tip, None))


@BOTH
def test_a_new_view_without_a_quorum_is_rejected(protocol: PbftProtocol) -> None:
    listener = Listener(protocol)
    left = ViewChange(1, 1, certificate(Commit, 1, FIRST), None)
    later = ViewChange(2, 1, left.tip, None)

    def sign_change(
        name: str, change: ViewChange = left, to: str = "b"
    ) -> tuple[str, ViewChange, bytes]:
        return name, change, framing(name).signature(change, to)

    for changes in (
        [],
        [sign_change("b"), sign_change("d")],
        [sign_change("b")] * 3,
        [sign_change(name) for name in "bde"],
        [sign_change(name, to="c") for name in "abd"],
        [sign_change("a"), sign_change("b"), sign_change("d", later)],
        [sign_change("a"), sign_change("b"), ("d", *sign_change("a")[1:])],
    ):
        listener.assert_rejects("b", NewView(1, 1, changes))
    listener.assert_rejects("d", NewView(1, 1, [sign_change(name) for name in "abd"]))


@BOTH
def test_an_unstable_checkpoint_is_rejected(protocol: PbftProtocol) -> None:
    listener = Listener(protocol)
    data, shown = b"everything", certificate(Commit, 2, SECOND)
    checkpoint = Checkpoint(0, 2, sha256(data).digest())
    signatures = [(name, framing(name).signature(checkpoint, "a")) for name in "abd"]
    for summary in (
        Summary(0, 2, data, shown, "a", signatures[:2], []),
        Summary(0, 2, data, shown, "a", signatures[:1] * 3, []),
        Summary(0, 2, data, shown, "b", signatures, []),
        Summary(0, 2, b"other", shown, "a", signatures, []),
        Summary(0, 3, data, shown, "a", signatures, []),
        *(
            Summary(0, 2, data, forgery, "a", signatures, [])
            for forgery in forge_certificates(Commit, 2, SECOND)
        ),
    ):
        listener.assert_rejects("d", summary)


def test_relayed_votes_and_blames_need_their_authors_signatures() -> None:
    listener = Listener(HARDENED)
    digest = sha256(SECOND).digest()
    signature = framing("d").signature(Prepare(0, 2, digest, digest), "d")
    listener.assert_rejects("d", Claim(0, 2, digest, digest, "d", signature))
    for shown in forge_certificates(Prepare, 2, b"unseen"):
        listener.assert_rejects("d", Shown(0, 2, shown))
    blame = framing("d").signature(Blame(0, 0), "d")
    for blames in (
        [],
        [("d", 0, blame)],
        [("d", 0, blame)] * 2,
        [("a", 0, blame), ("d", 0, blame)],
    ):
        listener.assert_rejects("d", Blames(0, 0, "d", blames))


# Numbers and frames


VIEWS = (0, 1, 3, 2**20, 2**40, 2**62 - 1, 2**62, 2**62 + 1, 2**63, 2**64 - 1)
HEIGHTS = (0, 1, 2, 3, 2**62 - 1, 2**62, 2**62 + 1, 2**64 - 1)


def samples() -> list[Any]:
    """Return one message of each type, in which tests vary the view and height."""
    shown = certificate(Commit, 2, SECOND)
    digest = bytes(32)
    return [
        PrePrepare(0, 2, SECOND),
        Prepare(0, 2, digest, digest),
        Commit(0, 2, digest, digest),
        ViewChange(0, 2, shown, shown),
        NewView(0, 2, [("d", ViewChange(0, 2, shown, None), b"")]),
        Carried(0, 2, SECOND),
        Question(0, 2, waits=True),
        Answer(0, 2, SECOND, msgspec.structs.replace(shown, signatures=[])),
        Checkpoint(0, 2, digest),
        Summary(0, 2, b"data", shown, "a", [], []),
        Claim(0, 2, digest, digest, "d", b""),
        Blame(0, 2),
        Blames(0, 2, "d", [("d", 0, b"")]),
        Shown(0, 2, msgspec.structs.replace(shown, signatures=[])),
    ]


@BOTH
@pytest.mark.parametrize("sender", "abde")
def test_extreme_views_and_heights_are_handled(protocol: PbftProtocol, sender: str) -> None:
    """Covers the largest valid numbers and larger ones up to the 64-bit limit."""
    listener = Listener(protocol)
    for message, view, height in product(samples(), VIEWS, HEIGHTS):
        changed = msgspec.structs.replace(message, view=view, height=height)
        effects = listener.receive(sender, framing(sender).seal(changed, "c"))
        if max(view, height) > 2**62:
            assert [effect.reason for effect in effects] == [Reason.MALFORMED]


@BOTH
def test_truncated_or_altered_frames_are_rejected(protocol: PbftProtocol) -> None:
    listener = Listener(protocol)
    digest = sha256(SECOND).digest()
    vote = Commit(0, 2, digest, digest)
    body = msgspec.msgpack.encode(vote)
    data = framing("d").seal(vote, "c")

    def reason(data: bytes, peer: str = "d") -> Reason:
        (suspect,) = listener.receive(peer, data)
        assert isinstance(suspect, Suspect)
        assert suspect.peer == peer
        return suspect.reason

    for end in range(len(data)):
        assert reason(data[:end]) is Reason.MALFORMED
    for end in range(len(body)):
        assert reason(framing("d").seal(msgspec.Raw(body[:end]), "c")) is Reason.MALFORMED
    assert reason(data + b"\x00") is Reason.MALFORMED
    assert reason(bytes(FRAME_MAX + 1)) is Reason.OVERSIZED
    large = PrePrepare(0, 2, bytes(PAYLOAD_MAX + 1))
    assert reason(framing("d").seal(large, "c")) is Reason.MALFORMED
    assert reason(framing("d", bytes(32)).seal(vote, "c")) is Reason.FOREIGN_CHAIN
    assert reason(framing("d").seal(vote, "a")) is Reason.FORGED, "made out to somebody else"
    assert reason(data, "a") is Reason.FORGED, "sent by somebody else"
    assert reason(framing("x").seal(vote, "c"), "x") is Reason.UNKNOWN_SENDER


# Liveness with one Byzantine replica


@BOTH
def test_a_flood_from_one_replica_does_not_stop_progress(protocol: PbftProtocol) -> None:
    world, checker = world_of("abcd", protocol=protocol)
    for message, view, height in product(samples(), VIEWS, HEIGHTS):
        changed = msgspec.structs.replace(message, view=view, height=height)
        for host in world.hosts[:3]:
            deliver(world, host, "d", changed)
    world.run(world.now_us + SECOND_US)  # lets the leader answer the overdue reports
    for number in range(3):
        propose(world, b"block %d" % number)
    assert checker.payloads == [b"block 0", b"block 1", b"block 2"]
    assert {host.replica.state.view for host in world.hosts[:3]} == {0}


def test_echoes_beyond_the_window_are_not_stored() -> None:
    """Echoes are broadcast, so storing them would exhaust every replica's memory."""
    listener = Listener(HARDENED)
    digest = bytes(32)
    memories = set()
    for height in range(100, 110):
        leader = listener.replica.state.members.leader(0, height)
        own = framing(leader).signature(Prepare(0, height, digest, digest), "d")
        listener.assert_ignores("d", Claim(0, height, digest, digest, "d", own))
        memories.add(memory_hash(listener.replica))
    assert len(memories) == 1


@BOTH
def test_a_proposal_for_a_future_view_displaces_no_other(protocol: PbftProtocol) -> None:
    """Every replica leads some future view and can propose for it at any time."""
    world, checker = world_of("abcd", protocol=protocol)
    leader = world.hosts[0].replica.state.members.leader
    far = next(view for view in range(1_000, 0, -1) if leader(view, 1) == "b")
    for host in world.hosts:
        if host.name != "b":
            deliver(world, host, "b", PrePrepare(far, 1, b"far"))
    propose(world, b"block")
    assert checker.payloads == [b"block"]
    world.run(world.now_us + 60 * SECOND_US)
    assert {host.replica.state.view for host in world.hosts} == {0}, "nobody misses anything"


def test_equivocation_does_not_block_earlier_heights() -> None:
    """Leaders rotate within a view, and `b` equivocates about its next height in each view."""
    world, checker = world_of("abcd", protocol=HARDENED)

    def send_forgery(_: object) -> None:
        for host in world.hosts:
            state = host.replica.state
            coming = range(state.height + 2, state.height + 6)
            turn = next(at for at in coming if state.members.leader(state.view, at) == "b")
            if host.name != "b" and state.entered:
                for block in (b"1", b"2"):
                    deliver(world, host, "b", Prepare(state.view, turn, block * 32, block))
        world.at(world.now_us + SECOND_US // 100, send_forgery)

    send_forgery(None)
    for number in range(20):
        if world.leader():
            propose(world, b"block %d" % number)
        for host in world.hosts:
            world.step(host, Overdue())
        world.run(world.now_us + SECOND_US)
    assert len(checker.payloads) > 5
