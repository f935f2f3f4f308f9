"""The state that a Raft replica's components share: term, vote, log and pending effects.

The rule "persist before sending" is enforced in one place, `State.send`.
"""

from collections.abc import Callable

from gridpact.consensus.configuration import Configuration
from gridpact.consensus.frames import Framing
from gridpact.consensus.raft.log import Log
from gridpact.consensus.raft.membership import Membership
from gridpact.consensus.raft.messages import RaftMessage
from gridpact.consensus.raft.records import RaftRecord, Snapshot, Stored, Vote, record_bytes
from gridpact.consensus.raft.rules import Role, Rules
from gridpact.consensus.state_machine import Decide, Effect, Finality, Persist, Send

_CRASH = Finality.CRASH
BecomeFollower = Callable[[int, str], None]
"""Callback with (term, leader) through which any component can make the replica step down."""


class State:
    """The shared state of a replica, which starts as a follower with its recovered state."""

    def __init__(
        self, name: str, stored: Stored, rules: Rules, framing: Framing[RaftMessage]
    ) -> None:
        self.name, self.rules, self.framing = name, rules, framing
        self.role: Role = Role.FOLLOWER
        self.term, self.voted_for = stored.term, stored.voted_for
        self.leader = ""
        self.log = Log(stored)
        self.commit = stored.snapshot.index
        self._set_membership(self._configuration())
        self.now_ms = 0
        self._host_ms = 0
        """The last reading of the host's clock. `now_ms` is its monotonic counterpart."""
        self.effects: list[Effect] = []
        """Effects of the current step."""
        self.unsaved: list[RaftRecord] = []
        """Records of the current step that are not yet in a `Persist`."""
        self.token = 0
        """Token of the last `Persist`."""
        self._saving: dict[int, tuple[int, int]] = {}
        """Last (index, term) of the log at each `Persist` that is still in flight."""
        self.durable = self.log.last_index

    # Step lifecycle

    def begin(self, now_ms: int) -> None:
        """Initialise the clock."""
        self._host_ms = self.now_ms = now_ms

    def advance_clock(self, now_ms: int) -> None:
        """Advance the monotonic clock. Ours: backward jumps are ignored, so no timeout grows."""
        if now_ms > self._host_ms:
            self.now_ms += now_ms - self._host_ms
        self._host_ms = now_ms

    def finish(self) -> list[Effect]:
        """Return the effects of the current step, in order."""
        if self.unsaved:
            self.save()
        effects, self.effects = self.effects, []
        return effects

    # Durability

    def save(self) -> None:
        """Emit a `Persist` for the unsaved records, ahead of all later effects."""
        if self.unsaved:
            self.token += 1
            records = tuple([record_bytes(record) for record in self.unsaved])
            self.unsaved.clear()
            self._saving[self.token] = (self.log.last_index, self.log.last_term)
            self.effects.append(Persist(records, self.token))

    def mark_durable(self, token: int) -> bool:
        """Record a completed `Persist`, and return whether its last entry is still in the log."""
        index, term = self._saving.pop(token, (0, -1))
        # The entries may have been overwritten while the write was in flight. By Log Matching, an
        # equal index and term imply that the whole prefix is unchanged.
        if self.log.term_at(index) != term:
            return False
        self.durable = max(self.durable, index)
        return True

    def send(self, peer: str, message: RaftMessage) -> None:
        """Send a message after persisting all the state that it depends on."""
        # Persist before sending: a crash must never undo a vote or an acknowledgement.
        if self.unsaved:
            self.save()
        self.effects.append(Send(peer, self.framing.seal(message, peer)))

    def record_vote(self) -> None:
        """Queue a record of the changed term or vote."""
        self.unsaved.append(Vote(self.term, self.voted_for))

    # The log

    def advance(self, commit: int, acknowledged: tuple[str, ...] = ()) -> None:
        """Advance the commit index and apply the newly committed entries in order.

        Source: [XIONG23], section 4.1.1, consensus, step 3.

        Args:
            commit: The new commit index.
            acknowledged: See `Decide`.
        """
        first, self.commit = self.commit + 1, commit
        for index in range(first, commit + 1):
            entry = self.log.entry(index)
            if entry.configuration:
                self.refresh_membership()
            elif entry.payload:
                effect = Decide(index, entry.payload, _CRASH, acknowledged=acknowledged)
                self.effects.append(effect)

    def take_snapshot(self, snapshot: Snapshot) -> None:
        """Replace the log prefix with a snapshot, in memory and on disk."""
        self.log.compact(snapshot)
        # Indices that the snapshot discarded must not count as durable when they are refilled.
        self.durable = min(self.durable, self.log.last_index)
        self.unsaved.append(snapshot)
        self.refresh_membership()
        self.save()

    # Membership

    def refresh_membership(self) -> None:
        """Rebuild the membership if the configuration in force has changed."""
        configuration = self._configuration()
        if configuration is not self.membership.configuration:
            self._set_membership(configuration)

    def _configuration(self) -> Configuration:
        return self.rules.change.in_force(self.log, self.commit)

    def _set_membership(self, configuration: Configuration) -> None:
        self.membership = Membership(configuration, self.rules.quorum)
        self.peers = sorted(self.membership.members - {self.name})
        """All other members."""
