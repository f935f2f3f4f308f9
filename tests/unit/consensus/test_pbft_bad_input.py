"""Bad input to replicas of PBFT and of the hardened SDBFT.

Whatever a peer sends is refused with a `Suspect` or ignored; it never raises, and changes nothing
of what a replica has voted, prepared and decided. The replica under test is `c` of the members `a`
to `d`. It has decided one block and voted for the next one; `e` follows and has no vote.
"""

from __future__ import annotations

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
"""Payloads of the decided block, and of the one that `c` has voted for."""


def framing(name: str, chain: bytes = CHAIN) -> Framing[Any]:
    return Framing(chain, name, HARDENED.promises.grammar, KeyedHash(name), KeyedHash())


def tell(world: World, host: Host, sender: str, message: object) -> None:
    """A host hears a signed message."""
    world.step(host, Received(sender, framing(sender).seal(message, host.name)))


class Listener:
    """The replica `c`, and what it makes of frames."""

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

    def hears(self, sender: str, data: bytes) -> list[Effect]:
        """What it does about a frame that must change nothing."""
        before = self.protocol.state_hash(self.replica)
        effects = self.replica.step(Received(sender, data), 1)
        assert self.protocol.state_hash(self.replica) == before
        assert not [each for each in effects if isinstance(each, Persist | Decide | Restore)]
        return effects

    def refuses(self, sender: str, message: object) -> None:
        """It suspects the sender of a signed message."""
        effects = self.hears(sender, framing(sender).seal(message, "c"))
        found = [(each.peer, each.reason) for each in effects if isinstance(each, Suspect)]
        assert found == [(sender, Reason.CONTRADICTION)], message

    def ignores(self, sender: str, message: object) -> None:
        """It neither believes a signed message nor suspects its sender."""
        effects = self.hears(sender, framing(sender).seal(message, "c"))
        assert not [each for each in effects if isinstance(each, Suspect)], message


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
    """Votes for a block, made out to one replica."""
    digest = sha256(payload).digest()
    vote = kind(view, height, digest, digest)
    signatures = [(name, framing(name, chain).signature(vote, to)) for name in by]
    return Certificate(view, height, digest, digest, to, signatures)


def forged(kind: type[Prepare | Commit], height: int, payload: bytes) -> Iterator[Certificate]:
    """Certificates that say a quorum has voted for a block, and do not show it."""
    changed = msgspec.structs.replace
    genuine = certificate(kind, height, payload)
    one = genuine.signatures[1:2]
    other = certificate(kind, height, b"other")
    yield certificate(kind, height, payload, chain=bytes(32))
    yield certificate(kind, height, payload, by="xyz")
    yield certificate(kind, height, payload, by="be")
    yield changed(certificate(kind, height + 1, payload), height=height)
    yield changed(certificate(kind, height, payload, view=1), view=0)
    yield changed(genuine, signatures=other.signatures)
    yield changed(genuine, holder="b")
    yield changed(genuine, signatures=one * 3)
    yield changed(genuine, signatures=[(name, one[0][1]) for name in "abd"])
    yield changed(genuine, signatures=[])


# Votes and headers


@BOTH
def test_who_contradicts_itself_is_suspected(protocol: PbftProtocol) -> None:
    """Of two blocks or votes of one replica in one view the first counts."""
    listener = Listener(protocol)
    listener.refuses(listener.leader, PrePrepare(0, 2, b"other"))
    for kind in (Prepare, Commit):
        listener.ignores("d", kind(0, 3, bytes(32), b"one"))
        listener.refuses("d", kind(0, 3, bytes(32), b"other"))
        listener.refuses("d", kind(0, 3, b"1" * 32, b"one"))


@BOTH
def test_who_has_no_say_is_suspected(protocol: PbftProtocol) -> None:
    listener = Listener(protocol)
    digest = sha256(SECOND).digest()
    listener.refuses("d", PrePrepare(0, 2, SECOND))
    for message in (
        PrePrepare(0, 2, SECOND),
        Prepare(0, 2, digest, digest),
        Commit(0, 2, digest, digest),
        ViewChange(1, 0, None, None),
        NewView(1, 0, []),
    ):
        listener.refuses("e", message)
    if protocol is PBFT:
        listener.refuses("a", Prepare(0, 2, digest, digest))


@BOTH
def test_what_is_too_late_or_too_early_is_ignored(protocol: PbftProtocol) -> None:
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
        listener.ignores("d", message)


# Certificates


@BOTH
def test_votes_of_a_quorum_are_believed(protocol: PbftProtocol) -> None:
    """Else the tests below would prove nothing."""
    replica = Listener(protocol).replica
    shown = Answer(0, 2, SECOND, certificate(Commit, 2, SECOND))
    effects = replica.step(Received("d", framing("d").seal(shown, "c")), 1)
    assert [each.payload for each in effects if isinstance(each, Decide)] == [SECOND]


@BOTH
def test_decisions_without_votes_of_a_quorum_are_refused(protocol: PbftProtocol) -> None:
    listener = Listener(protocol)
    for shown in forged(Commit, 2, SECOND):
        listener.refuses("d", Answer(0, 2, SECOND, shown))
    listener.refuses("d", Answer(0, 2, b"other", certificate(Commit, 2, SECOND)))
    listener.ignores("d", Answer(0, 2, SECOND, certificate(Commit, 1, SECOND)))


@BOTH
def test_who_leaves_a_view_with_a_forged_proof_is_refused(protocol: PbftProtocol) -> None:
    listener = Listener(protocol)
    tip = certificate(Commit, 1, FIRST)
    for shown in forged(Commit, 1, FIRST):
        listener.refuses("d", ViewChange(1, 1, shown, None))
    for shown in forged(Prepare, 2, SECOND):
        listener.refuses("d", ViewChange(1, 1, tip, shown))
    listener.refuses("d", ViewChange(1, 1, tip, certificate(Prepare, 3, SECOND)))
    listener.refuses("d", ViewChange(1, 2, tip, None))


@BOTH
def test_a_view_that_no_quorum_wants_does_not_begin(protocol: PbftProtocol) -> None:
    listener = Listener(protocol)
    left = ViewChange(1, 1, certificate(Commit, 1, FIRST), None)
    later = ViewChange(2, 1, left.tip, None)

    def signed(
        name: str, change: ViewChange = left, to: str = "b"
    ) -> tuple[str, ViewChange, bytes]:
        return name, change, framing(name).signature(change, to)

    for changes in (
        [],
        [signed("b"), signed("d")],
        [signed("b")] * 3,
        [signed(name) for name in "bde"],
        [signed(name, to="c") for name in "abd"],
        [signed("a"), signed("b"), signed("d", later)],
        [signed("a"), signed("b"), ("d", *signed("a")[1:])],
    ):
        listener.refuses("b", NewView(1, 1, changes))
    listener.refuses("d", NewView(1, 1, [signed(name) for name in "abd"]))


@BOTH
def test_a_state_that_no_quorum_stands_by_is_refused(protocol: PbftProtocol) -> None:
    listener = Listener(protocol)
    data, shown = b"everything", certificate(Commit, 2, SECOND)
    own = Checkpoint(0, 2, sha256(data).digest())
    signatures = [(name, framing(name).signature(own, "a")) for name in "abd"]
    for summary in (
        Summary(0, 2, data, shown, "a", signatures[:2], []),
        Summary(0, 2, data, shown, "a", signatures[:1] * 3, []),
        Summary(0, 2, data, shown, "b", signatures, []),
        Summary(0, 2, b"other", shown, "a", signatures, []),
        Summary(0, 3, data, shown, "a", signatures, []),
        *(Summary(0, 2, data, one, "a", signatures, []) for one in forged(Commit, 2, SECOND)),
    ):
        listener.refuses("d", summary)


def test_what_delegates_show_of_others_has_to_be_signed_by_them() -> None:
    listener = Listener(HARDENED)
    digest = sha256(SECOND).digest()
    own = framing("d").signature(Prepare(0, 2, digest, digest), "d")
    listener.refuses("d", Claim(0, 2, digest, digest, "d", own))
    for shown in forged(Prepare, 2, b"unseen"):
        listener.refuses("d", Shown(0, 2, shown))
    blame = framing("d").signature(Blame(0, 0), "d")
    for found in ([], [("d", 0, blame)], [("d", 0, blame)] * 2, [("a", 0, blame), ("d", 0, blame)]):
        listener.refuses("d", Blames(0, 0, "d", found))


# Numbers and frames


VIEWS = (0, 1, 3, 2**20, 2**40, 2**62 - 1, 2**62, 2**62 + 1, 2**63, 2**64 - 1)
HEIGHTS = (0, 1, 2, 3, 2**62 - 1, 2**62, 2**62 + 1, 2**64 - 1)


def samples() -> list[Any]:
    """A message of each kind, with a place for view and height."""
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
def test_no_number_is_too_large(protocol: PbftProtocol, sender: str) -> None:
    """The largest that messages may hold, and those beyond up to the largest that fit a frame."""
    listener = Listener(protocol)
    for message, view, height in product(samples(), VIEWS, HEIGHTS):
        changed = msgspec.structs.replace(message, view=view, height=height)
        effects = listener.hears(sender, framing(sender).seal(changed, "c"))
        if max(view, height) > 2**62:
            assert [each.reason for each in effects] == [Reason.MALFORMED]


@BOTH
def test_a_frame_counts_whole_or_not_at_all(protocol: PbftProtocol) -> None:
    listener = Listener(protocol)
    digest = sha256(SECOND).digest()
    vote = Commit(0, 2, digest, digest)
    body = msgspec.msgpack.encode(vote)
    data = framing("d").seal(vote, "c")

    def reason(data: bytes, peer: str = "d") -> Reason:
        (suspect,) = listener.hears(peer, data)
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


# What one liar could stop


@BOTH
def test_one_replica_that_says_everything_stops_nothing(protocol: PbftProtocol) -> None:
    world, watch = world_of("abcd", protocol=protocol)
    for message, view, height in product(samples(), VIEWS, HEIGHTS):
        changed = msgspec.structs.replace(message, view=view, height=height)
        for host in world.hosts[:3]:
            tell(world, host, "d", changed)
    world.run(world.now_us + SECOND_US)  # leaders show themselves to who says that it waits
    for number in range(3):
        propose(world, b"block %d" % number)
    assert watch.payloads == [b"block 0", b"block 1", b"block 2"]
    assert {host.replica.state.view for host in world.hosts[:3]} == {0}


def test_what_leaders_sign_far_ahead_is_not_kept() -> None:
    """Others show it to all, so it would fill the memory of everybody."""
    listener = Listener(HARDENED)
    digest = bytes(32)
    memories = set()
    for height in range(100, 110):
        leader = listener.replica.state.members.leader(0, height)
        own = framing(leader).signature(Prepare(0, height, digest, digest), "d")
        listener.ignores("d", Claim(0, height, digest, digest, "d", own))
        memories.add(memory_hash(listener.replica))
    assert len(memories) == 1


@BOTH
def test_a_block_for_a_far_view_displaces_no_other(protocol: PbftProtocol) -> None:
    """Each replica leads some view to come, and may offer a block for it at once."""
    world, watch = world_of("abcd", protocol=protocol)
    leader = world.hosts[0].replica.state.members.leader
    far = next(view for view in range(1_000, 0, -1) if leader(view, 1) == "b")
    for host in world.hosts:
        if host.name != "b":
            tell(world, host, "b", PrePrepare(far, 1, b"far"))
    propose(world, b"block")
    assert watch.payloads == [b"block"]
    world.run(world.now_us + 60 * SECOND_US)
    assert {host.replica.state.view for host in world.hosts} == {0}, "nobody misses anything"


def test_a_delegate_that_signs_two_blocks_stops_nothing_before_its_turn() -> None:
    """Delegates take turns within a view, and `b` contradicts itself about its turn in each."""
    world, watch = world_of("abcd", protocol=HARDENED)

    def lie(_: object) -> None:
        for host in world.hosts:
            state = host.replica.state
            coming = range(state.height + 2, state.height + 6)
            turn = next(at for at in coming if state.members.leader(state.view, at) == "b")
            if host.name != "b" and state.entered:
                for block in (b"1", b"2"):
                    tell(world, host, "b", Prepare(state.view, turn, block * 32, block))
        world.at(world.now_us + SECOND_US // 100, lie)

    lie(None)
    for number in range(20):
        if world.leader():
            propose(world, b"block %d" % number)
        for host in world.hosts:
            world.step(host, Overdue())
        world.run(world.now_us + SECOND_US)
    assert len(watch.payloads) > 5
