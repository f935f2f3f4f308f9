"""Leaving a view together: first blames, then a pause in which nothing prepared can stay unseen.

Ours. An honest delegate leaves only when another honest one has blamed the view, and shows that to
all. So when one commits a block, all honest ones leave less than delta earlier, or later; what was
prepared reaches them before they say where they stand.
"""

from __future__ import annotations

from gridpact.consensus.frames import signature_of
from gridpact.consensus.pbft.state import State
from gridpact.consensus.pbft.view_change import Changing
from gridpact.consensus.pbft.voting import Voting
from gridpact.consensus.sdbft.hardened.messages import Blame, Blames
from gridpact.consensus.sdbft.hardened.voting import delta_ms
from gridpact.consensus.state_machine import SetTimer

QUIT = "quit"
"""Runs from leaving a view until the delegate says where it stands."""


class PausingChanging(Changing):
    """See `Changing`."""

    def __init__(self, state: State, voting: Voting) -> None:
        super().__init__(state, voting)
        self._blames: dict[str, tuple[Blame, bytes]] = {}
        """The latest of each delegate, with its signature for this one."""
        self._pauses = False

    def on_patience(self) -> None:
        """See `Changing.on_patience`: nobody leaves alone, a view that did not begin neither."""
        if self._state.entered is None:
            self._say()
        self.refuse()
        self._state.wait()

    def refuse(self) -> None:
        """See `Changing.refuse`: blame the view, and go on in it until an honest one agrees."""
        state = self._state
        own = Blame(state.view, 0)
        self._blames[state.name] = (own, state.framing.signature(own, state.name))
        state.send_voters(own)
        self._leave_together()

    def on_blame(self, peer: str, message: Blame, data: bytes) -> None:
        """Count the latest blame of a delegate."""
        held = self._blames.get(peer)
        if held is None or held[0].view < message.view:
            self._blames[peer] = (message, signature_of(data))
            self._leave_together()

    def _leave_together(self) -> None:
        state = self._state
        found = sorted(
            (name, one.view, signature)
            for name, (one, signature) in self._blames.items()
            if one.view >= state.view
        )
        if state.members.has_honest(name for name, _, _ in found):
            state.send_voters(Blames(state.view, 0, state.name, found))
            self.leave(state.view + 1)

    def on_blames(self, peer: str, message: Blames, data: bytes) -> None:
        """Leave with the others, and see that everybody does."""
        state = self._state
        if message.view < state.view:
            return
        vouches = state.framing.vouches
        found = {
            name
            for name, view, signature in message.found
            if view >= message.view and vouches(name, message.holder, Blame(view, 0), signature)
        }
        if state.members.has_honest(found):
            state.send_voters(message)
            self.leave(message.view + 1)
        else:
            state.suspect(peer, data)

    def leave(self, view: int) -> None:
        """See `Changing.leave`; where it stands it says after a pause."""
        self._pauses = True
        self._state.effects.append(SetTimer(QUIT, 2 * delta_ms(self._state)))
        super().leave(view)

    def on_paused(self) -> None:
        """Say where the delegate stands."""
        self._pauses = False
        if self._state.entered is None:
            self._say()
            self._begin()

    def _say(self) -> None:
        if not self._pauses:
            super()._say()
