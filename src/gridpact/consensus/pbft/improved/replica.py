"""A replica of improved PBFT, which runs PBFT in a committee that rotates at checkpoints."""

from __future__ import annotations

from gridpact.consensus.pbft.improved.committee import Group
from gridpact.consensus.pbft.improved.messages import Present
from gridpact.consensus.pbft.improved.rotation import Turns
from gridpact.consensus.pbft.messages import PrePrepare
from gridpact.consensus.pbft.reconfiguration import read_change
from gridpact.consensus.pbft.replica import PbftReplica, Receivers
from gridpact.consensus.pbft.state import State
from gridpact.consensus.pbft.voting import OWN_SUBJECT, Voting
from gridpact.consensus.state_machine import Compact, Effect, Event, Reconfigure, Refused


class TurnVoting(Voting):
    """Voting in which the protocol, not the application, determines the committee."""

    def __init__(self, state: State) -> None:
        super().__init__(state)
        self.turns = Turns(state)

    def on_reconfigure(self, request: Reconfigure) -> None:
        """Reject the request: the application cannot change the committee."""
        self._state.effects.append(Refused(request.token, self._state.leader))

    def _validate_change(self, proposal: PrePrepare) -> None:
        change = read_change(proposal.payload)
        is_valid = change is not None and self.turns.is_valid(change)
        self.on_judged(self._validation_token, OWN_SUBJECT if is_valid else b"")

    def end_turn(self) -> None:
        """Propose the next committee if a rotation is due."""
        if self.turns.is_due and self.may_propose:
            self.turns.is_due = False
            if block := self.turns.block():
                self._propose(block)


class ImprovedReplica(PbftReplica):
    """A PBFT replica that attests checkpoints and rotates the committee."""

    members_kind = Group
    voting_kind = TurnVoting
    _voting: TurnVoting

    def _other_receivers(self) -> Receivers:
        return {Present: self._voting.turns.on_present}

    def step(self, event: Event, now_ms: int) -> list[Effect]:
        """Process one event, and attest a checkpoint when the host takes a snapshot."""
        if isinstance(event, Compact):
            self._voting.turns.on_checkpoint(event.height, event.data)
        return super().step(event, now_ms)

    def _after_event(self) -> None:
        super()._after_event()
        self._voting.end_turn()
