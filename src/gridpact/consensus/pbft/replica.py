"""One replica of PBFT: gives each message, timer and request to the part that handles it.

Source: [CASTRO99]. Ours: one height is in play at a time, since a block names the record before it;
so a quorum that votes for one has decided everything before.
"""

from __future__ import annotations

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
from gridpact.consensus.pbft.state_transfer import CATCH_UP, CatchingUp
from gridpact.consensus.pbft.view_change import Changing
from gridpact.consensus.pbft.views import turn_of
from gridpact.consensus.pbft.voting import Voting
from gridpact.consensus.state_machine import (
    Compact,
    Effect,
    Event,
    Judged,
    Met,
    Overdue,
    Propose,
    ReadRequest,
    Received,
    Reconfigure,
    Restore,
    Suspect,
    TimerFired,
)

Receivers = dict[type, Callable[[str, Any, bytes], object]]
"""Of messages by their type; each is told peer, message and frame."""
EARLY_MAX = 8
"""Messages of a replica about later members that are kept until these are known here."""


class PbftReplica:
    """One of the members, or one that follows them.

    A protocol with the same steps has a class that goes on from this one, with parts of its own.

    Args:
        name: of this replica.
        stored: what it has made durable before.
        contacts: all replicas; those that do not vote follow.
        patience_ms: how long a decision may take, execution included.
        framing: writes and reads its frames.
    """

    members_kind = Members
    voting_kind = Voting
    changing_kind = Changing
    of_a_turn: tuple[type, ...] = (PrePrepare, Prepare, Commit, ViewChange, NewView)
    """Messages that mean something to those alone who know the members of their view."""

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
        self._catching_up = CatchingUp(self.state)
        self._early: dict[str, deque[tuple[Any, bytes]]] = {}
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
            Checkpoint: self._catching_up.on_checkpoint,
            **self._other_receivers(),
        }

    def _other_receivers(self) -> Receivers:
        """Return who handles the messages that PBFT does not have."""
        return {}

    @property
    def leader(self) -> str:
        """Who leads the view; empty while it has not begun here."""
        return self.state.leader

    @property
    def term(self) -> int:
        """See `Members.term`."""
        return self.state.members.term(self.state.view, self.state.height)

    @property
    def may_propose(self) -> bool:
        """Whether it leads, and nothing is under way."""
        return self._voting.may_propose

    def start(self, _now_ms: int) -> list[Effect]:
        """See `Replica.start`."""
        state = self.state
        if state.base is not None:
            state.effects.append(Restore(state.base.height, state.base.data))
        for decided in state.decided:
            state.hand_out(decided)
        if state.peers:
            self._catching_up.begin()
        if state.accepted is not None or state.entered is None:
            state.wait()
        return self._taken()

    def step(self, event: Event, now_ms: int) -> list[Effect]:
        """See `Replica.step`."""
        self.state.now_ms = now_ms
        height, turn = self.state.height, turn_of(self.state.view)
        if isinstance(event, Received):
            self._receive(event.peer, event.data)
        elif isinstance(event, Judged):
            self._voting.on_judged(event.token, event.subject)
        elif isinstance(event, Propose):
            self._voting.on_propose(event.token, event.payload)
        elif isinstance(event, ReadRequest):
            self._voting.on_read(event.token)
        elif isinstance(event, TimerFired):
            self._on_timer(event.timer)
        elif isinstance(event, Overdue):
            self._on_overdue()
        elif isinstance(event, Compact):
            self._catching_up.on_compact(event.height, event.data)
        elif isinstance(event, Reconfigure):
            self._voting.on_reconfigure(event.token, event.weights)
        elif isinstance(event, Met):
            self.state.meet(event.peer)
        while turn_of(self.state.view) > turn:
            turn = turn_of(self.state.view)
            self._hear_again()
        self._settle()
        if self.state.height > height:
            self._catching_up.rest()
        return self._taken()

    def _settle(self) -> None:
        """Do what an event has left to do."""
        if self._voting.objects:
            self._voting.objects = False
            self._changing.refuse()

    def _taken(self) -> list[Effect]:
        effects, self.state.effects = self.state.effects, []
        return effects

    def _receive(self, peer: str, data: bytes) -> None:
        message = self._framing.open(peer, data, self.state.contacts)
        if isinstance(message, Suspect):
            self.state.effects.append(message)
        else:
            self._hear(peer, message, data)

    def _hear(self, peer: str, message: Any, data: bytes) -> None:
        """Give a message to who handles it; one about later members waits until they are known."""
        turn = turn_of(self.state.view)
        if type(message) not in self.of_a_turn:
            self._receivers[type(message)](peer, message, data)
        elif turn_of(message.view) == turn:
            if peer in self.state.members.weights:
                self._receivers[type(message)](peer, message, data)
            else:
                self.state.suspect(peer, data)
        elif turn_of(message.view) > turn:
            self._early.setdefault(peer, deque(maxlen=EARLY_MAX)).append((message, data))
            self._catching_up.ask(peer)
        elif isinstance(message, ViewChange):
            self._catching_up.help(peer, message.height + 1)
        elif message.view > self.state.view_of(message.height):
            self._catching_up.help(peer, message.height)

    def _hear_again(self) -> None:
        """Take what came before its time."""
        early, self._early = self._early, {}
        for peer, kept in early.items():
            for message, data in kept:
                self._hear(peer, message, data)

    def _on_vote(self, peer: str, message: PrePrepare | Prepare | Commit, data: bytes) -> None:
        """Count votes on the next heights; who votes on a decided one gets the decision."""
        state = self.state
        if message.height <= state.height:
            if message.view > state.view_of(message.height):
                self._catching_up.help(peer, message.height)
            return
        if message.height > state.height + 2:
            self._catching_up.ask(peer)
        if message.view > state.view or not state.entered:
            self._catching_up.ask(state.members.starter(message.view))
        if message.height > state.height + WINDOW:
            return
        if isinstance(message, PrePrepare):
            self._voting.on_proposal(peer, message, data)
        else:
            self._voting.on_vote(peer, message, data)

    def _on_view_change(self, peer: str, message: ViewChange, data: bytes) -> None:
        if message.height < self.state.height:
            self._catching_up.help(peer, message.height + 1)
        elif message.height > self.state.height:
            self._catching_up.ask(peer)
        self._changing.on_view_change(peer, message, data)

    def _on_carried(self, peer: str, message: Carried, _data: bytes) -> None:
        """Keep a block that may have to be proposed again."""
        if message.height == self.state.height + 1:
            self._voting.keep(peer, message.payload)
            self._voting.go_on()

    def _on_question(self, peer: str, message: Question, _data: bytes) -> None:
        state = self.state
        if message.height <= state.height:
            self._catching_up.help(peer, message.height)
        elif message.waits and message.height == state.height + 1 and state.entered:
            state.complaints.add(peer)
            state.wait()
            self._voting.show()
        self._changing.tell(peer, message.view)

    def _on_answer(self, peer: str, message: Answer, data: bytes) -> None:
        if self._catching_up.on_answer(peer, message, data):
            self._voting.after_decision()
            self._voting.go_on()

    def _on_summary(self, peer: str, message: Summary, data: bytes) -> None:
        if self._catching_up.on_summary(peer, message, data):
            self._voting.after_decision()
            self._voting.go_on()

    def _on_timer(self, timer: str) -> None:
        if timer == CATCH_UP:
            self._catching_up.begin()
            return
        self.state.waits = False
        if self._changing.is_patient():
            self._catching_up.ask_all(waits=True)
            self.state.wait()
        else:
            self._changing.on_patience()

    def _on_overdue(self) -> None:
        """Ours: tell all that transactions wait here, and replace a leader that decides nothing."""
        if self.state.entered:
            self.state.complaints.add(self.name)
            self.state.wait()
            self._catching_up.ask_all(waits=True)
            self._voting.show()
