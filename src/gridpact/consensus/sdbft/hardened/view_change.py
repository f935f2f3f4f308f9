"""Synchronous view change: a blame certificate, then a pause for prepared certificates to arrive.

Ours. A correct delegate leaves a view only after some correct delegate has blamed it, and forwards
the certificate to all. When a delegate sends `Commit`, no correct one can therefore have left more
than delta earlier. The prepared certificate reaches all of them before they send `ViewChange`.
"""

from gridpact.consensus.frames import signature_of
from gridpact.consensus.pbft.state import State
from gridpact.consensus.pbft.view_change import ViewChanger
from gridpact.consensus.pbft.voting import Voting
from gridpact.consensus.sdbft.hardened.messages import Blame, Blames
from gridpact.consensus.sdbft.hardened.voting import delta_ms
from gridpact.consensus.state_machine import SetTimer

QUIT = "quit"
"""The timer that runs from leaving a view until the delegate sends its `ViewChange`."""


class SynchronousViewChanger(ViewChanger):
    """A view change that needs a blame certificate and delays `ViewChange` by 2 delta."""

    def __init__(self, state: State, voting: Voting) -> None:
        super().__init__(state, voting)
        self._blames: dict[str, tuple[Blame, bytes]] = {}
        """The latest blame of each delegate, with its signature for this replica."""
        self._pauses = False

    def on_timeout(self) -> None:
        """Blame the view. A delegate never leaves a view alone, even one that has not started."""
        if self._state.entered is None:
            self._send_view_change()
        self.accuse_leader()
        self._state.start_timer()

    def accuse_leader(self) -> None:
        """Blame the view, but stay in it until a blame certificate forms."""
        state = self._state
        blame = Blame(state.view, 0)
        self._blames[state.name] = (blame, state.framing.signature(blame, state.name))
        state.send_voters(blame)
        self._leave_together()

    def on_blame(self, peer: str, message: Blame, data: bytes) -> None:
        """Record a delegate's latest blame."""
        previous = self._blames.get(peer)
        if previous is None or previous[0].view < message.view:
            self._blames[peer] = (message, signature_of(data))
            self._leave_together()

    def _leave_together(self) -> None:
        state = self._state
        blames = sorted(
            (name, blame.view, signature)
            for name, (blame, signature) in self._blames.items()
            if blame.view >= state.view
        )
        if state.members.has_honest(name for name, _, _ in blames):
            state.send_voters(Blames(state.view, 0, state.name, blames))
            self.leave(state.view + 1)

    def on_blames(self, peer: str, message: Blames, data: bytes) -> None:
        """Verify a blame certificate, forward it, and leave the view."""
        state = self._state
        if message.view < state.view:
            return
        vouches = state.framing.vouches
        blamers = {
            name
            for name, view, signature in message.found
            if view >= message.view and vouches(name, message.holder, Blame(view, 0), signature)
        }
        if state.members.has_honest(blamers):
            # Forwarding makes every correct delegate leave within delta of this one.
            state.send_voters(message)
            self.leave(message.view + 1)
        else:
            state.suspect(peer, data)

    def leave(self, view: int) -> None:
        """Stop voting in earlier views, and start the pause before `ViewChange`."""
        self._pauses = True
        self._state.effects.append(SetTimer(QUIT, 2 * delta_ms(self._state)))
        super().leave(view)

    def on_paused(self) -> None:
        """Send `ViewChange` now that the pause is over."""
        self._pauses = False
        if self._state.entered is None:
            self._send_view_change()
            self._try_start_view()

    def _send_view_change(self) -> None:
        if not self._pauses:
            super()._send_view_change()
