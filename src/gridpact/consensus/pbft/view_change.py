"""The PBFT view change, which replaces a faulty or slow leader.

Source: [CASTRO99], section 4.4. Additions are marked `ours:`.
"""

from gridpact.consensus.frames import signature_of
from gridpact.consensus.pbft.certificates import start_of
from gridpact.consensus.pbft.messages import Carried, NewView, ViewChange
from gridpact.consensus.pbft.records import Entered, Left
from gridpact.consensus.pbft.state import State
from gridpact.consensus.pbft.voting import Voting


class ViewChanger:
    """The view-change logic of one replica."""

    def __init__(self, state: State, voting: Voting) -> None:
        self._state, self._voting = state, voting
        self._view_changes: dict[str, tuple[ViewChange, bytes]] = {}
        """The latest view-change message of each replica, with its signature for this replica."""
        self._new_view: NewView | None = None
        """The `NewView` that this replica sent as leader, retained for retransmission."""
        self._timed = -1
        """The last view for which the timer was restarted on seeing a view-change quorum."""
        self._excused = self._polled = (-1, 0)
        """The (view, height) at which the timeout was extended for validation, or for catch-up."""
        self._repeated = -1
        """The last view for which the view change timed out without a quorum."""
        self._left_height = state.height
        """The height at which this replica last left a view, or the height at startup."""

    @property
    def is_alone(self) -> bool:
        """Whether this replica's view change is stuck with fewer than f + 1 supporters."""
        state = self._state
        # Each commit restarts the timer, so on a busy chain the view change never times out.
        is_overtaken = state.height > self._left_height
        is_stuck = state.entered is None and (self._repeated == state.view or is_overtaken)
        return is_stuck and not state.members.has_honest(self._list_supporters())

    def _list_supporters(self) -> list[str]:
        view = self._state.view
        return [name for name, (change, _) in self._view_changes.items() if change.view >= view]

    def extend_timeout(self) -> bool:
        """Return whether to extend an expired timeout instead of starting a view change.

        Ours: learners never start a view change. A voter extends once while its own application is
        still validating, and once to poll its peers in case it only missed the commit. Both
        allowances reset when an application block commits.
        """
        state, progress = self._state, (self._state.view, self._state.filled)
        if not state.votes:
            return True
        if state.entered is None:
            return False
        if self._voting.is_judging and self._excused != progress:
            self._excused = progress
            return True
        was_asked, self._polled = self._polled == progress, progress
        return not was_asked

    def on_timeout(self) -> None:
        """Move to the next view, or retransmit if the current view change lacks a quorum."""
        state = self._state
        # Liveness: advance only behind a quorum, so that no replica runs ahead through views alone.
        if state.entered is not None or state.members.is_quorum(self._list_supporters()):
            self.leave(state.view + 1)
        else:
            self._repeated = state.view
            self._send_view_change()
            state.start_timer()

    def accuse_leader(self) -> None:
        """Start a view change because the leader proposed an invalid block."""
        self.leave(self._state.view + 1)

    def leave(self, view: int) -> None:
        """Stop voting in earlier views, and broadcast a `ViewChange` with the current lock."""
        state = self._state
        state.view, state.entered = view, None
        state.changes += 1
        self._left_height = state.height
        # Durable before the `ViewChange` is sent. A vote in the old view after a restart could
        # commit a block that the new view does not know of.
        state.persist(Left(view, state.height))
        self._voting.cancel_validation()
        self._voting.refuse_reads()
        state.cancel_timer()
        state.start_timer()
        self._send_view_change()
        self._try_start_view()

    def _send_view_change(self) -> None:
        state = self._state
        change = ViewChange(state.view, state.height, state.tip, state.locked)
        self._view_changes[state.name] = (change, state.framing.signature(change, state.name))
        state.send_voters(change)
        leader = state.members.leader(state.view, state.height + 1)
        if leader == state.name:
            return
        # The latest vote may be for a different block than the locked one, so send both blocks.
        votes = [vote for vote in (state.prepared, state.accepted) if vote and vote.subject]
        for payload in dict.fromkeys(vote.payload for vote in votes):
            state.send(leader, Carried(state.view, state.height + 1, payload))

    def on_view_change(self, peer: str, message: ViewChange, data: bytes) -> None:
        """Record a view change, join it at f + 1 senders, and start the view at a quorum."""
        state = self._state
        previous = self._view_changes.get(peer)
        if previous is None or previous[0] != message:
            if previous is not None and previous[0].view > message.view:
                return
            if not state.checker.is_valid_view_change(message):
                state.suspect(peer, data)
                return
            self._view_changes[peer] = (message, signature_of(data))
        self.resend_new_view(peer, message.view)
        later = {
            name: change.view
            for name, (change, _) in self._view_changes.items()
            if change.view > state.view
        }
        # With f + 1 senders one is correct, so Byzantine replicas alone cannot force a change.
        if state.members.has_honest(later):
            self.leave(min(later.values()))
        else:
            self._try_start_view()

    def _try_start_view(self) -> None:
        """On a view-change quorum, send `NewView` as the leader or else restart the timer."""
        state = self._state
        messages = {
            name: signed_change
            for name, signed_change in self._view_changes.items()
            if signed_change[0].view == state.view
        }
        if state.entered is not None or not state.members.is_quorum(messages):
            return
        if state.members.starter(state.view) != state.name:
            if self._timed < state.view:
                self._timed = state.view
                state.cancel_timer()
                state.start_timer()
        else:
            changes = [(name, *messages[name]) for name in sorted(messages)]
            height, _ = start_of(change for _, change, _ in changes)
            self._new_view = NewView(state.view, height, changes)
            self._enter(self._new_view)
            state.send_all(self._new_view)
            self._voting.advance()

    def resend_new_view(self, peer: str, view: int) -> None:
        """As the leader, retransmit `NewView` to a replica that may have missed it."""
        state, new_view = self._state, self._new_view
        if (
            new_view is not None
            and state.entered
            and new_view.view == state.view
            and view <= state.view
        ):
            state.send(peer, new_view)

    def on_new_view(self, peer: str, message: NewView, data: bytes) -> None:
        """Enter a view whose `NewView` is justified by a quorum of valid view changes."""
        state = self._state
        is_new = message.view > state.view or (message.view == state.view and not state.entered)
        if not is_new:
            return
        if peer != state.members.starter(message.view) or not state.checker.is_valid_new_view(
            message
        ):
            state.suspect(peer, data)
            return
        self._voting.cancel_validation()
        self._voting.refuse_reads()
        self._enter(message)
        self._voting.advance()

    def _enter(self, message: NewView) -> None:
        state = self._state
        # Each replica derives the starting point itself instead of trusting the leader's claim.
        height, locked = start_of(change for _, change, _ in message.changes)
        digest, subject = (locked.digest, locked.subject) if locked else (b"", b"")
        state.view = message.view
        state.entered = Entered(message.view, height, digest, subject)
        state.persist(state.entered)
        state.cancel_timer()
        if digest or height > state.height:
            state.start_timer()
