"""Replicas of one protocol on the simulated network, which commit one block at a time."""

from collections.abc import Collection, Mapping
from dataclasses import replace
from hashlib import sha256

from gridpact.consensus.quorum import majority
from gridpact.consensus.state_machine import Finality, Reconfigure, TransferLeadership
from gridpact.core.errors import InputError, Problem
from gridpact.core.model.consensus_rounds import Commit
from gridpact.lab.closed_loop.rounds import WRONG, NoQuorumError, Round
from gridpact.lab.simulator.commit_invariants import DecisionChecker
from gridpact.lab.simulator.host import Host, Violation
from gridpact.lab.simulator.paper_protocols import PaperSdbft, PlainDpos
from gridpact.lab.simulator.timed.busy_hosts import create_busy_world
from gridpact.lab.simulator.timed.commits import elect_leader
from gridpact.lab.simulator.timed.replicas import Kind
from gridpact.lab.simulator.world import STEPS_MAX, World

ONE_WAY_US = (5_000, 25_000)
"""Bounds of a link's delay, half the round trips of the consensus study."""
SETTLE_US = 8 * ONE_WAY_US[1]
"""Time in which Raft commits a change of weights in its two steps, or hands over the lead."""
COMPACT_EVERY = 256
"""Commits between the snapshots of Raft, whose replicas can last for a whole run."""
Links = Mapping[tuple[str, str], int]


class Voters:
    """The members with a seat. Their replicas last until they are restarted or the seats change.

    Args:
        links: one-way delay between each pair of candidates, in microseconds.
    """

    def __init__(self, kind: Kind | PlainDpos, links: Links, seed: int) -> None:
        self._kind, self._links, self._seed = kind, links, seed
        self.is_raft = kind.finality is Finality.CRASH
        self._world: World
        self._weights: dict[str, int] = {}
        self._aliases: dict[str, str] = {}
        """The name of each member's replica, which determines its turn."""
        self._members: dict[str, str] = {}
        """The inverse of `_aliases`."""
        self._offline: set[str] = set()
        self._byzantine: set[str] = set()
        """Replicas that propose and approve wrong blocks."""
        self._rounds = 0
        self._last_turns: dict[str, int] = {}
        """The round in which each member last led."""

    def seat(
        self,
        weights: Mapping[str, int],
        offline: Collection[str] = (),
        byzantine: Collection[str] = (),
        *,
        restart: bool = False,
    ) -> None:
        """Apply a day's seats, weights and misconduct.

        Raises:
            InputError: so many voters elect no leader.
        """
        offline = weights.keys() & offline
        is_same_group = self._weights.keys() == weights.keys() and self._offline <= offline
        if restart or not is_same_group or not self.is_raft:
            self._start(weights)
        elif weights != self._weights and (leader := self._resume()):
            pairs = sorted((self._aliases[name], weight) for name, weight in weights.items())
            self._world.step(leader, Reconfigure(1, tuple(pairs)))
            self._world.run(self._world.now_us + SETTLE_US)
        self._weights, self._offline = dict(weights), offline
        self._byzantine = {self._aliases[name] for name in weights.keys() & byzantine}
        for host in self._world.up():
            host.disk.records.clear()  # No host recovers from its disk.
            if self._members[host.name] in offline:
                self._world.crash(host)

    def hand_over(self, member: str) -> None:
        """Make a member the leader of Raft, whose commit time depends on the leader's links."""
        leader, target = self._resume(), self._aliases[member]
        if leader and leader.name != target:
            self._world.step(leader, TransferLeadership(target))
            self._world.run(self._world.now_us + SETTLE_US)

    def commit(self, block: bytes) -> Commit:
        """Let the voters agree on a block, and replace each leader that fails to propose it.

        Raises:
            NoQuorumError: too many voters are offline or approve only wrong blocks.
        """
        total = sum(self._weights.values())
        if not majority(total - sum(self._weights[name] for name in self._offline), total):
            raise NoQuorumError
        self._rounds += 1
        self._resume()
        has_faults = bool(self._offline or self._byzantine)
        commit = Round(self._world, block, self._byzantine, has_faults=has_faults).run()
        members = self._members
        commit = replace(
            commit,
            leader=members[commit.leader],
            acknowledged=tuple(members[alias] for alias in commit.acknowledged),
            replaced=tuple(members[alias] for alias in commit.replaced),
        )
        self._last_turns |= dict.fromkeys((*commit.replaced, commit.leader), self._rounds)
        return commit

    def _resume(self) -> Host | None:
        """Reset the limit of events, which is meant for one round, and return the leader."""
        self._world.steps = 0
        return self._world.leader()

    def _start(self, weights: Mapping[str, int]) -> None:
        for host in self._world.hosts if self._weights else ():
            self._world.crash(host)  # This frees its log, which reference cycles would keep.
        # Replicas take turns in the order of their names. Without this queue, the same few members
        # would lead on every day.
        queue = sorted(weights, key=lambda name: (self._last_turns.get(name, 0), name))
        self._aliases = {name: f"{turn:03}-{name}" for turn, name in enumerate(queue)}
        self._members = members = {alias: name for name, alias in self._aliases.items()}
        self._world = world = create_busy_world(
            self._kind,
            {alias: weights[name] for alias, name in members.items()},
            lambda source, target: self._links.get((members[source], members[target]), 0),
            self._seed + self._rounds,
        )
        # Proofs are not checked, because a hardened one omits earlier changes of the voters.
        world.checker, world.validate = DecisionChecker(), self._validate
        world.compact_every = COMPACT_EVERY if self.is_raft else 0
        if isinstance(self._kind, PaperSdbft | PlainDpos):
            # These need no election, and would only ask each other for blocks that do not exist.
            for host in world.hosts:
                routes, host.routes = host.routes, {}
                world.start(host)
                host.routes = routes
                host.timers.clear()
        elif not self._elect_leader():
            message = f"{len(queue)} voters elect no lasting leader with {self._kind.name}"
            raise InputError([Problem("validators", f"{message}; choose fewer")])

    def _elect_leader(self) -> bool:
        try:
            return elect_leader(self._world, ONE_WAY_US[1]) is not None
        except Violation:
            # Endless elections use up the simulator's events. Any other violation is a bug.
            if self._world.steps <= STEPS_MAX:
                raise
            return False

    def _validate(self, host: Host, payload: bytes) -> bytes:
        """Stand in for execution, by which an honest voter would recognise a wrong block."""
        is_rejected = payload.startswith(WRONG) and host.name not in self._byzantine
        return b"" if is_rejected else sha256(payload).digest()
