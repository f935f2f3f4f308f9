"""Raft's safety properties under random schedules with slow disks, checked at every effect.

A seed chooses message deliveries, duplicates and losses, timers, crashes with torn writes,
partitions, snapshots, membership changes and leadership transfers. Throughout, there is at most one
leader per term, nothing commits before it is durable on a quorum, no index commits two entries, and
no correct replica is suspected. Afterwards all faults heal and the group must make progress.
"""

from random import Random

import pytest
from tests.support.raft_harness import Group, message_in
from tests.support.searches import search, sized

from gridpact.consensus.configuration import configuration_of
from gridpact.consensus.raft import (
    Profile,
    RaftReplica,
    Role,
    Rules,
    Timing,
    flexible_raft,
    raft,
    recover,
    weighted_raft,
)
from gridpact.consensus.raft.log import Log
from gridpact.consensus.raft.membership import Membership
from gridpact.consensus.raft.messages import AppendReply, Entry, VoteReply
from gridpact.consensus.state_machine import (
    Compact,
    Decide,
    Effect,
    Propose,
    ReadReady,
    ReadRequest,
    Reconfigure,
    Restore,
    Send,
    Suspect,
    TimerFired,
    TransferLeadership,
)

LAN = Timing(one_way_ms=1)
NAMES = "abcdef"
KINDS = {
    "raft": raft(Profile.HARDENED, LAN),
    "weighted": weighted_raft(Profile.HARDENED, LAN),
    "flexible": flexible_raft(Profile.HARDENED, LAN, 2),
    "no trial votes": raft(Profile.PAPER, LAN),
}
ACTIONS = {
    "deliver": 200,
    "double": 4,
    "lose": 6,
    "timer": 8,
    "propose": 12,
    "save": 150,
    "crash": 1,
    "restart": 4,
    "part": 1,
    "heal": 3,
    "compact": 3,
    "change": 4,
    "transfer": 1,
    "read": 3,
    "clock": 1,
}
SEEDS = sized(6, 25)
STEPS = 1_500
REGRESSION_SEEDS = {"flexible": [1601]}
"""Regression seeds.

1601: a replica elected itself before its vote was durable and crashed, and the term got a second
leader.
"""


class CheckedGroup(Group):
    """A group whose invariants are checked at every effect."""

    def __init__(self, rules: Rules, members: str, seed: int) -> None:
        self.decided: dict[int, Entry] = {}
        self.told: dict[int, bytes] = {}
        self.leads: dict[int, str] = {}
        self.votes: dict[tuple[str, int], str] = {}
        self.highest = 0
        self.reads: dict[int, int] = {}
        start = configuration_of(0, dict.fromkeys(members, 1))
        spares = {name: start for name in NAMES if name not in members}
        super().__init__(rules, start, seed=seed, spares=spares, watch=self.check)

    def durable_log(self, name: str) -> Log:
        return Log(recover(self.starts[name], self.hosts[name].disk))

    def check(self, name: str, effect: Effect) -> None:
        match effect:
            case Suspect():
                raise AssertionError(f"{name}: {effect}")
            case Send(peer, data):
                self.check_answer(name, peer, data)
            case Decide(height, payload):
                assert self.told.setdefault(height, payload) == payload
            case Restore(height):
                assert height <= self.highest
            case ReadReady(token, height):
                assert height >= self.reads[token]

    def check_answer(self, name: str, peer: str, data: bytes) -> None:
        """Assert that a reply's vote or entries are already durable."""
        message = message_in(data)
        if isinstance(message, VoteReply) and message.granted and not message.trial:
            stored = recover(self.starts[name], self.hosts[name].disk)
            assert stored.term > message.term or stored.voted_for == peer
            assert self.votes.setdefault((name, message.term), peer) == peer
        if isinstance(message, AppendReply) and message.accepted:
            stored = recover(self.starts[name], self.hosts[name].disk)
            assert stored.term >= message.term
            log = Log(stored)
            assert log.last_index >= message.index or stored.term > message.term

    def after_step(self, name: str) -> None:
        """Check the replica's state before any effect of the step is executed."""
        replica = self.hosts[name].replica
        if replica.role is Role.LEADER:
            assert self.leads.setdefault(replica.term, name) == name
        self.check_decided(name, replica)
        for height in [index for index in self.told if index in self.decided]:
            assert self.decided[height].payload == self.told.pop(height)

    def check_decided(self, name: str, replica: RaftReplica) -> None:
        """Assert that committed entries agree, and that a new commit is durable on a quorum.

        A leader uses the last configuration in its log, and may have appended another since.
        """
        for index in range(replica.log.snapshot.index + 1, replica.commit + 1):
            entry = replica.log.entry(index)
            assert self.decided.setdefault(index, entry) == entry, f"{name}, height {index}"
        if replica.commit <= self.highest:
            return
        logs = {item: self.durable_log(item) for item in self.hosts}
        index, term = replica.commit, replica.log.term_at(replica.commit)
        has = {
            item: int(log.snapshot.index > index or log.term_at(index) == term)
            for item, log in logs.items()
        }
        configurations = [c for logged_at, c in replica.log.configurations if logged_at > index]
        configurations.insert(0, replica.log.configuration_at(index))
        counts = [Membership(item, self.rules.quorum).reached(has) for item in configurations]
        assert 1 in counts, f"{name} decided {index} too early: {has}, {configurations}"
        self.highest = index


class Run:
    """Applies randomly chosen actions to a group."""

    def __init__(self, kind: str, seed: int) -> None:
        self.random = Random(f"{kind}/{seed}")
        members = NAMES[: self.random.choice((1, 2, 3, 3, 4, 5))]
        self.group = CheckedGroup(KINDS[kind], members, seed)
        self.token = 0
        for host in self.group.hosts.values():
            host.held = True

    def act(self) -> None:
        action = self.random.choices(list(ACTIONS), list(ACTIONS.values()))[0]
        getattr(self, action)(self.random.choice(list(self.group.hosts)))

    def next_token(self) -> int:
        self.token += 1
        return self.token

    def leader(self) -> str:
        return self.random.choice(self.group.leaders() or list(self.group.hosts))

    def deliver(self, name: str) -> None:
        if self.group.wires:
            last = min(len(self.group.wires) - 1, int(self.random.expovariate(0.5)))
            self.group.deliver(self.group.wires[last])
        else:
            self.timer(name)

    def double(self, name: str) -> None:
        if self.group.wires:
            self.group.wires.append(self.random.choice(self.group.wires))

    def lose(self, name: str) -> None:
        if self.group.wires:
            self.group.wires.remove(self.random.choice(self.group.wires))

    def timer(self, name: str) -> None:
        host = self.group.hosts[name]
        if host.up and host.timers:
            timer = min(host.timers, key=lambda timer_name: host.timers[timer_name])
            self.group.now_ms = max(self.group.now_ms, host.timers.pop(timer))
            self.group.step(name, TimerFired(timer))

    def propose(self, name: str) -> None:
        token = self.next_token()
        self.group.step(self.leader(), Propose(token, b"%d" % token))

    def save(self, name: str) -> None:
        self.group.save(name, self.random.randint(1, 3))

    def crash(self, name: str) -> None:
        if self.group.hosts[name].up:
            self.group.crash(name, torn=self.random.choice((0, 0, 1, 2)))

    def restart(self, name: str) -> None:
        if not self.group.hosts[name].up:
            self.group.restart(name)
            self.group.hosts[name].held = True

    def part(self, name: str) -> None:
        for sender in self.group.hosts:
            for receiver in self.group.hosts:
                if self.random.random() < 0.3:
                    self.group.cut.add((sender, receiver))

    def heal(self, name: str) -> None:
        self.group.cut.clear()

    def compact(self, name: str) -> None:
        commit = self.group[name].commit
        self.group.step(name, Compact(commit, b"%d" % commit))

    def change(self, name: str) -> None:
        members = self.random.sample(list(NAMES), self.random.randint(1, 5))
        voters = self.group[self.leader()].membership.configuration.voters
        if self.random.random() < 0.5:
            members = [voter.name for voter in voters]
        weights = {member: self.random.randint(1, 4) for member in sorted(members)}
        self.group.step(self.leader(), Reconfigure(self.next_token(), tuple(weights.items())))

    def transfer(self, name: str) -> None:
        self.group.step(self.leader(), TransferLeadership(name))

    def read(self, name: str) -> None:
        token = self.next_token()
        self.group.reads[token] = self.group.highest
        self.group.step(self.leader(), ReadRequest(token))

    def clock(self, name: str) -> None:
        self.group.now_ms = max(0, self.group.now_ms + self.random.randint(-500, 500))

    def settle(self) -> None:
        """Heal all faults, and assert that every member soon commits a new entry."""
        group = self.group
        group.cut.clear()
        for name, host in group.hosts.items():
            if not host.up:
                group.restart(name)
            host.held = False
            group._drain(name)
        group.delay_ms = lambda _sender, _receiver: 1
        for _ in range(60):
            group.run(group.now_ms + 200)
            self.propose("")
            latest = max(group.hosts.values(), key=lambda host: host.replica.commit)
            members = latest.replica.membership.members
            commits = {group[name].commit for name in members}
            if not latest.replica.membership.configuration.is_joint and min(commits) > self.before:
                return
        raise AssertionError("nothing is decided after healing")

    def go(self, steps: int) -> None:
        for _ in range(steps):
            self.act()
        self.before = self.group.highest
        self.settle()


@search
@pytest.mark.parametrize("kind", KINDS)
def test_invariants_hold_under_random_schedules(kind: str) -> None:
    for seed in [*range(SEEDS), *REGRESSION_SEEDS.get(kind, [])]:
        try:
            Run(kind, seed).go(STEPS)
        except Exception as error:
            raise AssertionError(f"{kind}, seed {seed}") from error
