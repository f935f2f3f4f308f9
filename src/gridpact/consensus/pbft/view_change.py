"""Leaving a view whose leader does not lead, and beginning the next one.

Source: [CASTRO99], section 4.4. Lines that it does not have: `ours:`.
"""

from __future__ import annotations

from gridpact.consensus.frames import signature_of
from gridpact.consensus.pbft.certificates import start_of
from gridpact.consensus.pbft.messages import Carried, NewView, ViewChange
from gridpact.consensus.pbft.records import Entered, Left
from gridpact.consensus.pbft.state import State
from gridpact.consensus.pbft.voting import Voting


class Changing:
    """The view changes of one replica."""

    def __init__(self, state: State, voting: Voting) -> None:
        self._state, self._voting = state, voting
        self._left: dict[str, tuple[ViewChange, bytes]] = {}
        """The latest of each replica, with its signature for this one."""
        self._begun: NewView | None = None
        """What this leader has begun its view with, for who missed it."""
        self._timed = -1
        """The last view whose leader got its time."""
        self._excused = self._asked = (-1, 0)
        """(view, last decision) that got more time: for the own judging, for asking others."""

    def is_patient(self) -> bool:
        """Return whether the view gets more time although a decision is missing.

        Ours: who does not vote leaves no view. While the own application judges, nobody else is
        late; and before a view is left all are asked, as the decision may only have been lost on
        its way here. Both hold once until something is decided.
        """
        state, place = self._state, (self._state.view, self._state.filled)
        if not state.votes:
            return True
        if state.entered is None:
            return False
        if self._voting.is_judging and self._excused != place:
            self._excused = place
            return True
        was_asked, self._asked = self._asked == place, place
        return not was_asked

    def on_patience(self) -> None:
        """Go on to the next view; where no quorum has left for this one, say so again."""
        state = self._state
        together = [name for name, (left, _) in self._left.items() if left.view >= state.view]
        if state.entered is not None or state.members.is_quorum(together):
            self.leave(state.view + 1)
        else:
            self._say()
            state.wait()

    def refuse(self) -> None:
        """Go on to the next view, as the leader's block is a bad one."""
        self.leave(self._state.view + 1)

    def leave(self, view: int) -> None:
        """Vote in no earlier view any more, and say what must not be lost."""
        state = self._state
        state.view, state.entered = view, None
        state.changes += 1
        state.persist(Left(view, state.height))
        self._voting.forget_question()
        self._voting.refuse_reads()
        state.wait_no_more()
        state.wait()
        self._say()
        self._begin()

    def _say(self) -> None:
        state = self._state
        left = ViewChange(state.view, state.height, state.tip, state.locked)
        self._left[state.name] = (left, state.framing.signature(left, state.name))
        state.send_voters(left)
        leader = state.members.leader(state.view, state.height + 1)
        if leader == state.name:
            return
        # A later vote may be for another block than the last prepared one, which `left` names.
        votes = [vote for vote in (state.prepared, state.accepted) if vote and vote.subject]
        for payload in dict.fromkeys(vote.payload for vote in votes):
            state.send(leader, Carried(state.view, state.height + 1, payload))

    def on_view_change(self, peer: str, message: ViewChange, data: bytes) -> None:
        """Follow when some honest replica has left, and begin the view that one leads."""
        state = self._state
        held = self._left.get(peer)
        if held is None or held[0] != message:
            if held is not None and held[0].view > message.view:
                return
            if not state.checker.is_sound(message):
                state.suspect(peer, data)
                return
            self._left[peer] = (message, signature_of(data))
        self.tell(peer, message.view)
        later = {
            name: left.view for name, (left, _) in self._left.items() if left.view > state.view
        }
        if state.members.has_honest(later):
            self.leave(min(later.values()))
        else:
            self._begin()

    def _begin(self) -> None:
        """Lead the view once a quorum has left for it; others give its leader time from then on."""
        state = self._state
        left = {name: held for name, held in self._left.items() if held[0].view == state.view}
        if state.entered is not None or not state.members.is_quorum(left):
            return
        if state.members.starter(state.view) != state.name:
            if self._timed < state.view:
                self._timed = state.view
                state.wait_no_more()
                state.wait()
        else:
            changes = [(name, *left[name]) for name in sorted(left)]
            height, _ = start_of(change for _, change, _ in changes)
            self._begun = NewView(state.view, height, changes)
            self._enter(self._begun)
            state.send_all(self._begun)
            self._voting.go_on()

    def tell(self, peer: str, view: int) -> None:
        """Show who is behind how the view began that this replica leads."""
        state, begun = self._state, self._begun
        if begun is not None and state.entered and begun.view == state.view and view <= state.view:
            state.send(peer, begun)

    def on_new_view(self, peer: str, message: NewView, data: bytes) -> None:
        """Enter a view, once its leader shows that a quorum is with it."""
        state = self._state
        is_new = message.view > state.view or (message.view == state.view and not state.entered)
        if not is_new:
            return
        if peer != state.members.starter(message.view) or not state.checker.begins(message):
            state.suspect(peer, data)
            return
        self._voting.forget_question()
        self._voting.refuse_reads()
        self._enter(message)
        self._voting.go_on()

    def _enter(self, message: NewView) -> None:
        state = self._state
        height, locked = start_of(change for _, change, _ in message.changes)
        digest, subject = (locked.digest, locked.subject) if locked else (b"", b"")
        state.view = message.view
        state.entered = Entered(message.view, height, digest, subject)
        state.persist(state.entered)
        state.wait_no_more()
        if digest or height > state.height:
            state.wait()
