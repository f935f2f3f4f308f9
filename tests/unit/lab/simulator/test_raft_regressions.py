"""Minimal regression tests for Raft bugs found by simulation and by code review."""

from random import Random

from gridpact.consensus.configuration import configuration_of
from gridpact.consensus.frames import Framing
from gridpact.consensus.raft import (
    Profile,
    RaftMessage,
    RaftReplica,
    Role,
    Timing,
    first_start,
    raft,
)
from gridpact.consensus.raft.messages import (
    Append,
    AppendReply,
    Entry,
    InstallSnapshot,
    VoteReply,
)
from gridpact.consensus.state_machine import (
    Compact,
    Decide,
    Effect,
    Persist,
    Persisted,
    Propose,
    Received,
    Reconfigure,
    Refused,
    Send,
    Suspect,
    TimerFired,
    TransferLeadership,
)
from gridpact.lab.simulator.keys import Keyring

NAMES = ("a", "b", "c")
CONFIGURATION = configuration_of(0, dict.fromkeys(NAMES, 1))


class Harness:
    """The replica `a`, with the keys to send messages as any peer."""

    def __init__(self) -> None:
        self.keys = Keyring(b"secret")
        rules = raft(Profile.HARDENED, Timing(5))
        self.framings = {name: self.framing(name) for name in (*NAMES, "d")}
        self.replica = RaftReplica(
            "a", first_start(CONFIGURATION), rules, Random(1), self.framings["a"], (*NAMES, "d")
        )
        self.now_ms = 10_000
        self.done(self.replica.start(self.now_ms))

    def framing(self, name: str) -> Framing[RaftMessage]:
        return Framing(b"c" * 32, name, RaftMessage, self.keys.signer(name), self.keys)

    def done(self, effects: list[Effect]) -> list[Effect]:
        """Complete each `Persist` and return all resulting effects."""
        result = list(effects)
        for effect in effects:
            if isinstance(effect, Persist):
                result += self.done(self.replica.step(Persisted(effect.token), self.now_ms))
        return result

    def step(self, event: object) -> list[Effect]:
        return self.done(self.replica.step(event, self.now_ms))  # type: ignore[arg-type]

    def hear(self, peer: str, message: RaftMessage) -> list[Effect]:
        return self.step(Received(peer, self.framings[peer].seal(message, "a")))

    def messages_to(self, effects: list[Effect], peer: str) -> list[RaftMessage]:
        opened = [
            self.framings[peer].open("a", effect.data, NAMES)
            for effect in effects
            if isinstance(effect, Send) and effect.peer == peer
        ]
        assert not any(isinstance(message, Suspect) for message in opened)
        return opened  # type: ignore[return-value]

    def lead(self) -> Harness:
        self.now_ms += 10_000
        self.step(TimerFired("election"))
        self.hear("b", VoteReply(1, granted=True, trial=True))
        self.hear("b", VoteReply(1, granted=True, trial=False))
        assert self.replica.role is Role.LEADER
        return self


def test_the_reply_of_a_member_that_leaves_is_the_last() -> None:
    node = Harness().lead()
    node.hear("b", AppendReply(1, True, 1, 0))
    node.step(Reconfigure(1, (("a", 1), ("d", 1))))
    assert node.replica.membership.configuration.is_joint
    node.hear("d", AppendReply(1, True, 2, 0))
    node.hear("b", AppendReply(1, True, 2, 0))
    assert node.replica.membership.members == {"a", "d"}


def test_a_follower_behind_the_compacted_log_gets_the_snapshot() -> None:
    node = Harness().lead()
    for name in "bc":
        node.hear(name, AppendReply(1, True, 1, 0))
    for number in range(2, 80):
        node.step(Propose(number, b"%d" % number))
        node.hear("b", AppendReply(1, True, number, 0))
    node.step(Compact(79, b"state"))
    node.replica.step(TimerFired("heartbeat"), node.now_ms)
    node.hear("b", AppendReply(1, True, 79, 0))
    messages = node.messages_to(node.step(TimerFired("heartbeat")), "c")
    assert [type(message) for message in messages] == [InstallSnapshot]


def test_duplicate_rejections_cause_no_extra_appends() -> None:
    node = Harness().lead()
    for number in range(2, 10):
        node.step(Propose(number, b"%d" % number))
        node.hear("b", AppendReply(1, True, number, 0))
    refusal = AppendReply(1, False, 1, 0)
    node.replica.leading.progress["c"].next_index = 9
    node.replica.leading.progress["c"].probing = False
    assert len(node.messages_to(node.hear("c", refusal), "c")) == 1
    for _ in range(5):
        assert node.messages_to(node.hear("c", refusal), "c") == []


def test_a_leader_that_is_no_known_member_is_heard() -> None:
    node = Harness()
    entries = [Entry(4, configuration=False, payload=b"x")]
    effects = node.hear("d", Append(4, 0, 0, entries, 0, 0))
    assert node.replica.leader == "d"
    assert not any(isinstance(effect, Suspect) for effect in effects)


def test_installing_a_snapshot_resets_the_durable_index() -> None:
    """Otherwise it could later, as leader, count entries as durable that are not on its disk."""
    node = Harness()
    entries = [Entry(1, configuration=False, payload=b"%d" % n) for n in range(9)]
    node.hear("b", Append(1, 0, 0, entries, 0, 0))
    assert node.replica.state.durable == 9
    node.hear("c", InstallSnapshot(2, 5, 2, CONFIGURATION, b"state", 0))
    assert node.replica.log.last_index == node.replica.state.durable == 5


def test_a_clock_that_goes_back_does_not_stop_a_leader_from_taking_proposals() -> None:
    node = Harness().lead()
    for name in "bc":
        node.hear(name, AppendReply(1, True, 1, 0))
    node.step(TransferLeadership("c"))
    assert any(isinstance(effect, Refused) for effect in node.step(Propose(1, b"early")))
    node.now_ms -= 3_600_000
    node.step(TimerFired("heartbeat"))
    node.now_ms += node.replica.state.rules.timeouts.least_ms
    node.hear("b", AppendReply(1, True, 1, 0))
    node.step(TimerFired("heartbeat"))
    effects = node.step(Propose(2, b"late"))
    assert not any(isinstance(effect, Refused) for effect in effects)
    effects = node.hear("b", AppendReply(1, True, 2, 0))
    assert any(isinstance(effect, Decide) for effect in effects)
