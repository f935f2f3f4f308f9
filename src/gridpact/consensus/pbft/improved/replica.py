"""A replica of improved PBFT, which runs PBFT in a committee that rotates at checkpoints."""

from gridpact.consensus.pbft.improved.committee import Group
from gridpact.consensus.pbft.improved.messages import Present
from gridpact.consensus.pbft.improved.rotation import Turns
from gridpact.consensus.pbft.messages import PrePrepare
from gridpact.consensus.pbft.reconfiguration import Change, read_change
from gridpact.consensus.pbft.replica import PbftReplica, Receivers
from gridpact.consensus.pbft.state import State
from gridpact.consensus.pbft.voting import OWN_SUBJECT, Voting
from gridpact.consensus.state_machine import Compact, Effect, Event, Seated


class TurnVoting(Voting):
    """Voting in which points select the committee among the application's seats."""

    def __init__(self, state: State) -> None:
        super().__init__(state)
        self.turns = Turns(state)

    def _change(self, weights: tuple[tuple[str, int], ...]) -> Change:
        return self.turns.reseat(dict(weights))

    def _validate_change(self, proposal: PrePrepare) -> None:
        """Accept a valid rotation, and validate anything else as a change of seats."""
        change = read_change(proposal.payload)
        if change is not None and self.turns.is_valid(change):
            self.on_judged(self._validation_token, OWN_SUBJECT)
        else:
            super()._validate_change(proposal)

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
        elif isinstance(event, Seated):
            self._voting.turns.admits_contacts = False
        return super().step(event, now_ms)

    def _after_event(self) -> None:
        super()._after_event()
        self._voting.end_turn()
