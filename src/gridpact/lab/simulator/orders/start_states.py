"""Start states for model checking, chosen around the protocols' hardest cases.

Replicas are named `a`, `b`, `c` and so on, and `a` is the first leader. If `a` occurs twice it is
Byzantine: each twin follows the protocol on its own, so together they equivocate.
"""

from collections.abc import Callable, Collection
from dataclasses import dataclass
from hashlib import sha256

from gridpact.consensus.dpos.hardened.protocol import SCORE
from gridpact.consensus.pbft.messages import Commit, PrePrepare, ViewChange
from gridpact.consensus.protocol import ConsensusProtocol
from gridpact.consensus.sdbft.hardened.voting import SETTLE
from gridpact.consensus.state_machine import Finality
from gridpact.lab.simulator.orders.group import Group, Moment
from gridpact.lab.simulator.orders.state_builder import Scene

UNIT_MS = 20
"""Length of a time unit. SDBFT assumes delays of at most 50 ms; here they are below 40 ms."""
A, B, C, D, E = range(5)
"""Indices of the first replicas."""


@dataclass(frozen=True, slots=True)
class StartState:
    """A start state: a group and the script that sets it up."""

    names: str
    """Replica names, one letter each."""
    arrange: Callable[[Scene], None]
    equivocator: str = ""
    """Name of the Byzantine replica; empty if there is none."""
    cut: Collection[tuple[int, int]] = ()
    """Pairs of replica indices that are disconnected in both directions."""
    may_be_late: bool = False
    """Whether delays are unbounded even if the protocol assumes synchrony."""

    def begin(self, protocol: ConsensusProtocol) -> tuple[Group, Moment]:
        """Return a group that runs the protocol, and its state after the setup script.

        Raises:
            Violation: a property is violated during the setup.
        """
        in_time = protocol.finality is Finality.SYNCHRONOUS and not self.may_be_late
        cut = {pair for first, second in self.cut for pair in ((first, second), (second, first))}
        group = Group(protocol, self.names, self.equivocator, UNIT_MS, in_time=in_time, cut=cut)
        scene = Scene(group)
        self.arrange(scene)
        return group, scene.moment


def _nothing(_: Scene) -> None:
    """Apply no setup, so that the search begins with freshly started replicas."""


def _decide_at_one(scene: Scene) -> None:
    """Propose a block, and deliver the commit votes for it to `a` only."""
    scene.propose(A, b"one")
    for _ in range(2):
        scene.deliver(lambda kind, index: index == A or kind not in {"Commit", "Shown"})
        scene.end(SETTLE)


def _decided_by_one(scene: Scene) -> None:
    """Let only `a` commit a block that all have voted for; the others then leave the view."""
    _decide_at_one(scene)
    scene.leave(*scene.others)


def _forgotten(scene: Scene) -> None:
    """Let only `a` commit a block, and restart the others."""
    _decide_at_one(scene)
    scene.lose()
    scene.restart(*scene.others)


def _prepared_by_one(scene: Scene) -> None:
    """Let only `c` receive a quorum of prepare votes; all but `a` then leave the view."""
    scene.propose(A, b"one")
    scene.deliver(lambda kind, index: kind == "PrePrepare" or (kind == "Prepare" and index == C))
    scene.leave(*scene.others)


def _views_apart(scene: Scene) -> None:
    """Spread replicas over views: `a` in the first, `b` and `d` in the second, `c` past it."""
    _prepared_by_one(scene)
    scene.lose(lambda kind, _: kind == "Prepare")
    scene.deliver(lambda kind, index: index != A and kind in {"ViewChange", "Carried", "NewView"})
    scene.leave(C)


def _two_blocks(scene: Scene) -> None:
    """Let `a` sign two blocks at one height."""
    scene.propose(A, b"one")
    scene.propose(len(scene.group.steps.names) - 1, b"other")


def _signed_by_leader(scene: Scene) -> None:
    """Stop `a` while two of its blocks, and its votes for both, are in flight to all."""
    scene.stop(A)
    for block in (b"one", b"other"):
        digest = sha256(block).digest()
        scene.say("a", PrePrepare(view=0, height=1, payload=block))
        scene.say("a", Commit(view=0, height=1, digest=digest, subject=digest))
    scene.say("a", ViewChange(view=1, height=0, tip=None, locked=None))


def _left_by_one(scene: Scene) -> None:
    """Let `b` change view with one twin of `a`, while `c` nearly commits the other twin's block."""
    second = D
    scene.propose(A, b"one")
    # Three units for two validations and the block's delivery, five until it commits.
    scene.wait(8)
    scene.leave(B, second)
    for _ in range(2):
        scene.deliver(lambda _, index: index in {B, second})
        scene.propose(B, b"other")


FIRST = "the first block"
DECIDED = "one replica has committed, the others leave the view"
FORGOTTEN = "one replica has committed, the others restart"
PREPARED = "one replica has a prepare quorum"
APART = "three views"
TWO_BLOCKS = "the leader proposes two blocks"
SIGNED = "the leader signs two blocks and votes for both"
TWO_FACES = "the leader equivocates across a partition"
LEFT = "one replica leaves the view while another commits"

ANY_TIME = {
    FIRST: StartState("abcd", _nothing),
    DECIDED: StartState("abcd", _decided_by_one),
    FORGOTTEN: StartState("abcd", _forgotten),
    PREPARED: StartState("abcd", _prepared_by_one),
    APART: StartState("abcd", _views_apart),
    TWO_BLOCKS: StartState("abcda", _two_blocks, "a"),
    SIGNED: StartState("abcd", _signed_by_leader, "a"),
}
"""Start states for protocols that tolerate unbounded delays."""
IN_TIME = {
    FIRST: StartState("abc", _nothing),
    TWO_BLOCKS: StartState("abca", _two_blocks, "a"),
    TWO_FACES: StartState("abca", _two_blocks, "a", cut=((A, C), (B, D), (A, D))),
    DECIDED: StartState("abc", _decided_by_one, may_be_late=True),
    FORGOTTEN: StartState("abc", _forgotten, may_be_late=True),
    PREPARED: StartState("abc", _prepared_by_one, may_be_late=True),
    LEFT: StartState("abca", _left_by_one, "a", cut=((A, B), (C, D), (A, D))),
}
"""Start states for protocols that tolerate Byzantine faults only with timely messages."""
IN_TIME_OF_FOUR = {
    FIRST: StartState("abcd", _nothing),
    TWO_BLOCKS: StartState("abcda", _two_blocks, "a"),
    TWO_FACES: StartState("abcda", _two_blocks, "a", cut=((A, D), (B, E), (C, E), (A, E))),
    DECIDED: StartState("abcd", _decided_by_one, may_be_late=True),
    FORGOTTEN: StartState("abcd", _forgotten, may_be_late=True),
    PREPARED: StartState("abcd", _prepared_by_one, may_be_late=True),
}
"""The same for the vote of [WANG24], under which three delegates cannot outlive a crash.

`LEFT` is built for three delegates, and has no counterpart here.
"""
FIVE = StartState("abcdea", _two_blocks, "a", cut=((0, 3), (0, 4), (1, 5), (2, 5), (0, 5)))
"""Equivocating twins in a group of five, where a majority is smaller than a PBFT quorum."""


def beginnings_of(protocol: ConsensusProtocol) -> dict[str, StartState]:
    """Return the start states that suit a protocol."""
    if protocol.finality is not Finality.SYNCHRONOUS:
        return ANY_TIME
    return IN_TIME_OF_FOUR if protocol.name == SCORE.name else IN_TIME
