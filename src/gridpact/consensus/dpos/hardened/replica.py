"""One delegate of DPoS, profile `hardened`: the steps of PBFT, and a queue of those who propose."""

from __future__ import annotations

from typing import cast

import msgspec

from gridpact.consensus.dpos.hardened.queue import (
    BANNED_ELECTIONS,
    Doubled,
    Proposers,
    Vote,
    is_proved,
    queue_bytes,
    read_queue,
)
from gridpact.consensus.frames import signature_of
from gridpact.consensus.pbft.members import Members
from gridpact.consensus.pbft.messages import Answer, Certificate, Commit, Prepare, PrePrepare
from gridpact.consensus.pbft.reconfiguration import Change, change_bytes, read_change
from gridpact.consensus.pbft.replica import PbftReplica
from gridpact.consensus.pbft.state import Slot, State
from gridpact.consensus.pbft.voting import OWN_SUBJECT, Voting
from gridpact.consensus.state_machine import Judge

TURN_BLOCKS = 8
"""Heights of a turn, the one that ends it included. With two, half of all blocks would do nothing
but name the next proposer."""


class QueueVoting(Voting):
    """See `Voting`; each turn ends with a block that says who proposes next."""

    def __init__(self, state: State) -> None:
        super().__init__(state)
        self._doubled: dict[str, Doubled] = {}
        """Evidence against delegates that have lied, until all know it."""

    @property
    def _members(self) -> Proposers:
        return cast(Proposers, self._state.members)

    @property
    def _is_due(self) -> bool:
        """Whether the next block ends the turn."""
        return self._state.height + 1 >= self._state.office.height + TURN_BLOCKS

    def end_turn(self) -> None:
        """Let the next one in the queue propose."""
        if self._is_due and self.may_propose:
            self._propose(change_bytes(self._change(self._members.voters)))

    def _change(self, weights: tuple[tuple[str, int], ...]) -> Change:
        """See `Voting._change`."""
        known = {name for name, left in self._members.queue.banned if left > BANNED_ELECTIONS}
        shown = [self._doubled[name] for name in sorted(self._doubled.keys() - known)]
        return self._ending(weights, shown)

    def _ending(self, weights: tuple[tuple[str, int], ...], shown: list[Doubled]) -> Change:
        """Return the end of this turn, as all work it out from what the leader shows."""
        names = [name for name, _ in weights]
        queue = self._members.next_queue(self._state.view, names, shown)
        return Change(list(weights), queue_bytes(queue))

    def _judge_block(self, proposal: PrePrepare) -> None:
        """See `Voting._judge_block`; blocks after the end of a turn are refused."""
        if self._is_due:
            self.on_judged(self._asked, b"")
        else:
            super()._judge_block(proposal)

    def _judge_change(self, proposal: PrePrepare) -> None:
        """See `Voting._judge_change`: a turn ends without a question to the application."""
        change = read_change(proposal.payload)
        if change is None or not self._is_right(change):
            self.on_judged(self._asked, b"")
        elif tuple(change.voters) != self._members.voters:
            self._state.effects.append(Judge(self._asked, b"", tuple(change.voters)))
        else:
            self.on_judged(self._asked, OWN_SUBJECT if self._is_due else b"")

    def _is_right(self, change: Change) -> bool:
        try:
            shown = read_queue(change.notes).doubled
        except (msgspec.MsgspecError, UnicodeDecodeError, RecursionError):
            return False
        names = [one.name for one in shown]
        return (
            names == sorted(set(names))
            and all(is_proved(one, self._state.framing.vouches) for one in shown)
            and change == self._ending(tuple(change.voters), shown)
        )

    # Who votes for two blocks

    def on_vote(self, peer: str, message: Prepare | Commit, data: bytes) -> None:
        """See `Voting.on_vote`."""
        self._compare(peer, (message, self._state.name, signature_of(data)))
        super().on_vote(peer, message, data)

    def compare(self, shown: Certificate) -> None:
        """Look for delegates that have signed different votes for others."""
        vote = Commit(shown.view, shown.height, shown.digest, shown.subject)
        for name, signature in shown.signatures:
            self._compare(name, (vote, shown.holder, signature))

    def _compare(self, name: str, told: Vote) -> None:
        slot = self._state.slots.get(told[0].height, Slot())
        for votes in (slot.prepares, slot.commits):
            if name in votes:
                held, signature = votes[name]
                found = Doubled(name, ((held, self._state.name, signature), told))
                if is_proved(found, self._state.framing.vouches):
                    self._doubled[name] = found


class ScoreReplica(PbftReplica):
    """See `PbftReplica`."""

    members_kind: type[Members] = Proposers
    voting_kind = QueueVoting
    _voting: QueueVoting

    def _on_answer(self, peer: str, message: Answer, data: bytes) -> None:
        self._voting.compare(message.certificate)
        super()._on_answer(peer, message, data)

    def _settle(self) -> None:
        super()._settle()
        self._voting.end_turn()
