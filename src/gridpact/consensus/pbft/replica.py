"""A PBFT replica, which dispatches messages, timers and requests to its components.

Source: [CASTRO99]. Ours: only one height is in flight at a time, because a block refers to the
previous block record. A replica that votes for a block has therefore committed all earlier ones.
"""

from collections import deque
from collections.abc import Callable, Iterable
from typing import Any

from gridpact.consensus.frames import Framing
from gridpact.consensus.pbft.members import Members
from gridpact.consensus.pbft.messages import (
    Answer,
    Carried,
    Checkpoint,
    Commit,
    NewView,
    Prepare,
    PrePrepare,
    Question,
    Summary,
    ViewChange,
)
from gridpact.consensus.pbft.records import Stored
from gridpact.consensus.pbft.state import WINDOW, State
from gridpact.consensus.pbft.state_transfer import CATCH_UP, StateTransfer
from gridpact.consensus.pbft.view_change import ViewChanger
from gridpact.consensus.pbft.views import epoch_of, turn_of
from gridpact.consensus.pbft.voting import Voting
from gridpact.consensus.state_machine import (
    Compact,
    Effect,
    Event,
    Judged,
    Met,
    Overdue,
    Parted,
    Propose,
    ReadRequest,
    Reason,
    Received,
    Reconfigure,
    Restore,
    Suspect,
    TimerFired,
)

Receivers = dict[type, Callable[[str, Any, bytes], object]]
"""Message handlers by message type. Each receives the peer, the message and the frame."""
EARLY_MAX = 8
"""Maximum number of messages buffered per peer for a membership that is not yet known."""


class PbftReplica:
    """A PBFT replica, either a voter or a learner.

    Derived protocols subclass it and substitute their own components.

    Args:
        name: Name of this replica.
        stored: State recovered from the WAL.
        contacts: All replicas, including learners.
        patience_ms: View-change timeout: the time allowed for a commit, including execution.
        framing: Encodes and decodes its frames.
    """

    members_kind = Members
    voting_kind = Voting
    changing_kind = ViewChanger
    transfer_kind = StateTransfer
    of_a_turn: tuple[type, ...] = (PrePrepare, Prepare, Commit, ViewChange, NewView)
    """Message types that can be handled only once the membership of their view is known."""

    def __init__(
        self,
        name: str,
        stored: Stored,
        contacts: Iterable[str],
        patience_ms: int,
        framing: Framing[Any],
    ) -> None:
        self.name, self._framing = name, framing
        self.state = State(name, stored, self.members_kind, contacts, patience_ms, framing)
        self._voting = self.voting_kind(self.state)
        self._changing = self.changing_kind(self.state, self._voting)
        self._state_transfer = self.transfer_kind(self.state)
        self._early: dict[str, deque[bytes]] = {}
        self._receivers: Receivers = {
            PrePrepare: self._on_vote,
            Prepare: self._on_vote,
            Commit: self._on_vote,
            ViewChange: self._on_view_change,
            NewView: self._changing.on_new_view,
            Carried: self._on_carried,
            Question: self._on_question,
            Answer: self._on_answer,
            Summary: self._on_summary,
            Checkpoint: self._state_transfer.on_checkpoint,
            **self._other_receivers(),
        }

    def _other_receivers(self) -> Receivers:
        """Return the handlers of messages that a derived protocol adds."""
        return {}

    @property
    def leader(self) -> str:
        """The leader of the current view; empty during a view change."""
        return self.state.leader

    @property
    def presumed_leader(self) -> str:
        """The replica to which the host sends transactions and reads; empty if there is none.

        Ours: a replica that left its view alone cannot vote until the others follow, which may be
        never. Meanwhile it serves clients like a learner of the view that it left.
        """
        state = self.state
        if not self._changing.is_alone:
            return self.leader
        previous = state.members.leader(state.view - 1, state.height + 1)
        return "" if previous == self.name else previous

    @property
    def term(self) -> int:
        """A number that increases with every leader change."""
        return self.state.members.term(self.state.view, self.state.height)

    @property
    def may_propose(self) -> bool:
        """Whether this replica leads and has no block in flight."""
        return self._voting.may_propose

    def start(self, _now_ms: int) -> list[Effect]:
        """Replay the checkpoint and committed blocks to the host, and start catching up."""
        state = self.state
        if state.base is not None:
            state.effects.append(Restore(state.base.height, state.base.data))
        for decided in state.decided:
            state.deliver(decided)
        if state.peers:
            self._state_transfer.begin()
        if state.accepted is not None or state.entered is None:
            state.start_timer()
        return self._drain_effects()

    def step(self, event: Event, now_ms: int) -> list[Effect]:
        """Process one event and return its effects."""
        self.state.now_ms = now_ms
        height, turn = self.state.height, turn_of(self.state.view)
        if isinstance(event, Received):
            self._receive(event.peer, event.data)
        elif isinstance(event, Judged):
            self._on_judged(event)
        elif isinstance(event, Propose):
            self._voting.on_propose(event.token, event.payload)
        elif isinstance(event, ReadRequest):
            self._voting.on_read(event.token)
        elif isinstance(event, TimerFired):
            self._on_timer(event.timer)
        elif isinstance(event, Overdue):
            self._on_overdue()
        elif isinstance(event, Compact):
            self._state_transfer.on_compact(event.height, event.data)
        elif isinstance(event, Reconfigure):
            self._voting.on_reconfigure(event)
        elif isinstance(event, Met):
            self.state.meet(event.peer)
        elif isinstance(event, Parted):
            self.state.part(event.peer)
            self._early.pop(event.peer, None)
        while turn_of(self.state.view) > turn:
            turn = turn_of(self.state.view)
            self._dispatch_buffered()
        self._after_event()
        if self.state.height > height:
            self._state_transfer.postpone_poll()
        return self._drain_effects()

    def _on_judged(self, response: Judged) -> None:
        self._voting.on_judged(response.token, response.subject)

    def _after_event(self) -> None:
        """Do deferred work after an event: start a view change if the proposal was invalid."""
        if self._voting.saw_invalid_block:
            self._voting.saw_invalid_block = False
            self._changing.accuse_leader()

    def _drain_effects(self) -> list[Effect]:
        effects, self.state.effects = self.state.effects, []
        return effects

    def _receive(self, peer: str, data: bytes) -> None:
        message = self._framing.open(peer, data, self.state.contacts)
        if not isinstance(message, Suspect):
            self._dispatch(peer, message, data)
        elif message.reason is not Reason.FORGED or not self._bridge_rotation(peer, data):
            self.state.effects.append(message)

    def _bridge_rotation(self, peer: str, data: bytes) -> bool:
        """Handle a frame whose key may belong to another epoch; return False if it cannot.

        Ours: two replicas on either side of a key rotation cannot verify each other's frames, and
        the one behind must still catch up. The host has authenticated the connection. Such a frame
        never counts as a vote: it only asks for commits, or carries certificates of its own.
        """
        state, message = self.state, self._framing.read_unverified(data)
        if message is None:
            return False
        epoch = epoch_of(state.view)
        is_certified = peer in state.period.keys
        if isinstance(message, Answer | Summary):
            self._dispatch(peer, message, data)
        elif epoch_of(message.view) > epoch and type(message) in self.of_a_turn:
            self._dispatch(peer, message, data)  # buffered, and verified again in its epoch
        elif epoch_of(message.view) > epoch:
            self._state_transfer.request_from(peer)
        elif is_certified and epoch_of(message.view) < epoch and type(message) in self.of_a_turn:
            self._dispatch(peer, message, data)  # answered with the commits that it has missed
        elif is_certified and message.height <= state.period.height:
            if isinstance(message, Question):
                self._state_transfer.send_committed(peer, message.height)
            elif isinstance(message, Checkpoint):
                self._dispatch(peer, message, data)  # verified with the keys of its height
        else:
            return False
        return True

    def _dispatch(self, peer: str, message: Any, data: bytes) -> None:
        """Dispatch a message, or buffer it if it belongs to a later membership."""
        turn = turn_of(self.state.view)
        if type(message) not in self.of_a_turn:
            self._receivers[type(message)](peer, message, data)
        elif turn_of(message.view) == turn:
            if peer in self.state.members.weights:
                self._receivers[type(message)](peer, message, data)
            else:
                self.state.suspect(peer, data)
        elif turn_of(message.view) > turn:
            self._early.setdefault(peer, deque(maxlen=EARLY_MAX)).append(data)
            self._state_transfer.request_from(peer)
        elif isinstance(message, ViewChange):
            self._state_transfer.send_committed(peer, message.height + 1)
        elif message.height > self.state.height:
            return  # only a Byzantine replica votes for a new height in an earlier membership
        elif message.view > self.state.view_of(message.height):
            self._state_transfer.send_committed(peer, message.height)

    def _dispatch_buffered(self) -> None:
        """Dispatch the buffered messages again after a membership change."""
        early, self._early = self._early, {}
        for peer, buffered in early.items():
            for data in buffered:
                self._receive(peer, data)  # the change may have retired the key that signed it

    def _on_vote(self, peer: str, message: PrePrepare | Prepare | Commit, data: bytes) -> None:
        """Handle a proposal or vote, and trigger catch-up if its sender or this replica lags."""
        state = self.state
        if message.height <= state.height:
            if message.view > state.view_of(message.height):
                self._state_transfer.send_committed(peer, message.height)
            return
        if message.height > state.height + 2:
            self._state_transfer.request_from(peer)
        if message.view > state.view or not state.entered:
            self._state_transfer.request_from(state.members.starter(message.view))
        if message.height > state.height + WINDOW:
            return
        if isinstance(message, PrePrepare):
            self._voting.on_proposal(peer, message, data)
        else:
            self._voting.on_vote(peer, message, data)

    def _on_view_change(self, peer: str, message: ViewChange, data: bytes) -> None:
        if message.height < self.state.height:
            self._state_transfer.send_committed(peer, message.height + 1)
        elif message.height > self.state.height:
            self._state_transfer.request_from(peer)
        self._changing.on_view_change(peer, message, data)

    def _on_carried(self, peer: str, message: Carried, _data: bytes) -> None:
        """Store a block that may have to be re-proposed."""
        if message.height == self.state.height + 1:
            self._voting.keep(peer, message.payload)
            self._voting.advance()

    def _on_question(self, peer: str, message: Question, _data: bytes) -> None:
        state = self.state
        if message.height <= state.height:
            self._state_transfer.send_committed(peer, message.height)
        elif message.waits and message.height == state.height + 1 and state.entered:
            state.complaints.add(peer)
            state.start_timer()
            self._voting.propose_empty()
        self._changing.resend_new_view(peer, message.view)

    def _on_answer(self, peer: str, message: Answer, data: bytes) -> None:
        if self._state_transfer.on_answer(peer, message, data):
            self._voting.after_decision()
            self._voting.advance()

    def _on_summary(self, peer: str, message: Summary, data: bytes) -> None:
        if self._state_transfer.on_summary(peer, message, data):
            self._voting.after_decision()
            self._voting.advance()

    def _on_timer(self, timer: str) -> None:
        if timer == CATCH_UP:
            self._state_transfer.begin()
            return
        self.state.waits = False
        if self._changing.extend_timeout():
            self._state_transfer.request_from_all(waits=True)
            self.state.start_timer()
        else:
            self._changing.on_timeout()

    def _on_overdue(self) -> None:
        """Ours: announce pending transactions, and start the timer that replaces an idle leader."""
        if self.state.entered:
            self.state.complaints.add(self.name)
            self.state.start_timer()
            self._state_transfer.request_from_all(waits=True)
            self._voting.propose_empty()
