"""Raft as a pure state machine. `PROTOCOL.md` has the transition table.

Every variant keeps Raft's safety rules, even where its paper omits them: term, vote and log are
durable before a reply depends on them, votes go only to up-to-date logs, only conflicts truncate
the log, and only entries of the leader's term commit by counting replicas.

A replica consists of a `State` and three components that act on it: `Elections`, `FollowerRole` and
`LeaderRole`. This module dispatches events, validates peer messages and performs the role changes
that involve more than one component.

Sources: [ONGARO14] (Raft), [XIONG23], section 4.1 (weights). Additions are marked `# ours:`.
"""

from collections.abc import Callable, Collection
from random import Random
from typing import Any, ClassVar

from gridpact.consensus.frames import EVIDENCE_MAX, Framing
from gridpact.consensus.raft.elections import Elections
from gridpact.consensus.raft.follower import FollowerRole
from gridpact.consensus.raft.leader import LeaderRole
from gridpact.consensus.raft.log import Log
from gridpact.consensus.raft.membership import Membership
from gridpact.consensus.raft.messages import (
    Append,
    AppendReply,
    InstallSnapshot,
    RaftMessage,
    TimeoutNow,
    VoteReply,
    VoteRequest,
    is_well_formed,
)
from gridpact.consensus.raft.records import Snapshot, Stored
from gridpact.consensus.raft.rules import ELECTION, HEARTBEAT, Role, Rules
from gridpact.consensus.raft.state import State
from gridpact.consensus.state_machine import (
    CancelTimer,
    Compact,
    Effect,
    Event,
    Persisted,
    Propose,
    ReadRequest,
    Reason,
    Received,
    Reconfigure,
    Restore,
    Seated,
    Suspect,
    TimerFired,
    TransferLeadership,
)

TERMS_AHEAD_MAX = 100_000
"""Maximum number of terms by which a peer may be ahead. Messages beyond it are rejected."""
_LEADER_MESSAGES = (Append, InstallSnapshot)


class RaftReplica:
    """One member of a Raft group."""

    elections_kind: ClassVar[type[Elections]] = Elections
    following_kind: ClassVar[type[FollowerRole]] = FollowerRole
    leading_kind: ClassVar[type[LeaderRole]] = LeaderRole
    """Classes of the components. The simulator's mutants override them."""

    def __init__(
        self,
        name: str,
        stored: Stored,
        rules: Rules,
        random: Random,
        framing: Framing[RaftMessage],
        contacts: Collection[str] = (),
    ) -> None:
        """Start as a follower.

        Args:
            stored: State recovered from the WAL.
            random: Random number generator used by this replica only.
            contacts: Potential future members. Replicas learn of a new member at different times,
                and Raft requires them to accept its messages before they do.
        """
        self.state = State(name, stored, rules, framing)
        self.elections = self.elections_kind(
            self.state, random, self._become_follower, self._become_leader
        )
        self.leading = self.leading_kind(self.state, self._become_follower)
        following = self.following_kind(self.state, self.elections, self._become_follower)
        self._contacts = frozenset(contacts)
        self._receivers: dict[type, Callable[[str, Any], None]] = {
            Append: following.on_append,
            AppendReply: self.leading.on_append_reply,
            VoteRequest: self.elections.on_vote_request,
            VoteReply: self.elections.on_vote_reply,
            InstallSnapshot: following.on_install_snapshot,
            TimeoutNow: self._on_timeout_now,
        }

    # Events

    def start(self, now_ms: int) -> list[Effect]:
        """Restore the snapshot, if there is one, and start the election timer."""
        state = self.state
        state.begin(now_ms)
        snapshot = state.log.snapshot
        if snapshot.index:
            state.effects.append(Restore(snapshot.index, snapshot.data))
        self.elections.reset_timeout()
        return state.finish()

    def step(self, event: Event, now_ms: int) -> list[Effect]:
        """Process one event and return its effects."""
        state = self.state
        state.advance_clock(now_ms)
        if type(event) is Received:  # the most frequent event
            self._receive(event.peer, event.data)
        elif type(event) is Persisted:
            self._on_persisted(event.token)
        else:
            self._handle_local_event(event)
        return state.finish()

    def _handle_local_event(self, event: Event) -> None:
        """Dispatch a host request or a timer."""
        match event:
            case TimerFired(timer):
                if timer == ELECTION:
                    self.elections.on_timer()
                elif timer == HEARTBEAT:
                    self.leading.on_timer()
            case Propose(token, payload):
                self.leading.on_propose(token, payload)
            case ReadRequest(token):
                self.leading.on_read(token)
            case Reconfigure(token, weights):
                self.leading.on_reconfigure(token, dict(weights))
            case TransferLeadership(target):
                self.leading.on_transfer(target)
            case Compact(height, data):
                self._on_compact(height, data)
            case Seated(peers):
                self._contacts = frozenset(peers)
                self.leading.on_seated(peers)

    def _on_persisted(self, token: int) -> None:
        """Count the replica's own vote or entries. Ours: they count only once they are durable."""
        self.elections.on_persisted(token)
        if self.state.mark_durable(token) and self.state.role is Role.LEADER:
            self.leading.decide()

    def _on_compact(self, height: int, data: bytes) -> None:
        """Drop the entries covered by the host's snapshot. Source: [ONGARO14], section 5.1."""
        state = self.state
        if state.log.snapshot.index < height <= state.commit:
            configuration = state.log.configuration_at(height)
            term = state.log.term_at(height)
            state.take_snapshot(Snapshot(height, term, configuration, data, keeps_rest=True))

    # Peer messages

    def _receive(self, peer: str, data: bytes) -> None:
        state = self.state
        message = state.framing.open(peer, data, self._known_senders())
        if isinstance(message, Suspect):
            state.effects.append(message)
            return
        ahead = message.term - state.term
        if ahead > TERMS_AHEAD_MAX:
            state.effects.append(Suspect(peer, Reason.FUTURE_TERM, data[:EVIDENCE_MAX]))
            return
        # Validate before adopting the term, so that an invalid message changes no state.
        if not is_well_formed(message) or self._is_contradiction(message, peer):
            state.effects.append(Suspect(peer, Reason.CONTRADICTION, data[:EVIDENCE_MAX]))
            return
        # A later term forces a step down, except for pre-votes and under leader stickiness.
        if ahead > 0:
            trial = isinstance(message, VoteRequest | VoteReply) and message.trial
            if not trial and not self.elections.has_live_leader(message):
                self._become_follower(message.term, "")
        self._receivers[type(message)](peer, message)

    def _known_senders(self) -> frozenset[str]:
        """Return the permitted senders: contacts and the voters of all logged configurations."""
        return self._contacts | self.state.log.voters

    def _is_contradiction(self, message: RaftMessage, peer: str) -> bool:
        """Return whether a message conflicts with a committed entry or with the term's leader.

        Messages of earlier terms are exempt, because a correct but deposed leader can send those.
        """
        state = self.state
        if not isinstance(message, _LEADER_MESSAGES) or message.term < state.term:
            return False
        if message.term == state.term and state.leader not in ("", peer):
            return True
        return state.log.conflicts_with_committed(message, state.commit)

    def _on_timeout_now(self, peer: str, message: TimeoutNow) -> None:
        """Start an election at the leader's request. Source: [ONGARO14], section 3.10."""
        state = self.state
        asked = message.term == state.term and peer == state.leader
        if asked and self.elections.may_campaign():
            self.elections.become_candidate(asked_to=True)

    # Role changes. `Elections` handles the candidate and pre-candidate roles.

    def _become_follower(self, term: int, leader: str) -> None:
        """Adopt a later term, or recognise the leader of the current term.

        Source: [XIONG23], section 4.1.1, election, step 3. Ours: as in Raft, any later term makes a
        replica a follower.
        """
        state = self.state
        was_leader = state.role is Role.LEADER
        # The vote is cleared only when the term increases; otherwise it could be cast twice.
        if term > state.term:
            state.term, state.voted_for = term, ""
            state.record_vote()
            self.elections.begin_term()
        state.role, state.leader = Role.FOLLOWER, leader
        self.elections.votes = set()
        if was_leader:
            self.leading.end()
            self.elections.reset_timeout()

    def _become_leader(self) -> None:
        """Take up leadership. Source: [XIONG23], section 4.1.1, election, step 3."""
        state = self.state
        state.role, state.leader = Role.LEADER, state.name
        state.effects.append(CancelTimer(ELECTION))
        self.leading.begin()

    # Read-only status

    @property
    def name(self) -> str:
        """Name of this replica."""
        return self.state.name

    @property
    def role(self) -> Role:
        """The role in the current term."""
        return self.state.role

    @property
    def term(self) -> int:
        """The current term."""
        return self.state.term

    @property
    def voted_for(self) -> str:
        """The candidate voted for in this term; empty if none."""
        return self.state.voted_for

    @property
    def leader(self) -> str:
        """The leader of the current term; empty if unknown."""
        return self.state.leader

    @property
    def log(self) -> Log:
        """The replicated log."""
        return self.state.log

    @property
    def commit(self) -> int:
        """The commit index."""
        return self.state.commit

    @property
    def membership(self) -> Membership:
        """The configuration in force."""
        return self.state.membership

    def supporters(self) -> list[str]:
        """Return the replicas known to have voted for this one in the current term."""
        return sorted(self.elections.votes)

    def holders(self, index: int) -> list[str]:
        """Return the replicas that this leader knows to have its log durable up to `index`."""
        progress = self.leading.progress
        followers = [peer for peer, follower in progress.items() if follower.matched >= index]
        return [*followers, self.name] if self.state.durable >= index else followers
