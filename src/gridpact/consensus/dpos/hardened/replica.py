"""A DPoS delegate in the `hardened` profile, which runs PBFT with a proposer queue."""

from typing import cast

from msgspec.structs import replace

from gridpact.consensus.dpos.hardened.queue import (
    BANNED_ELECTIONS,
    Equivocation,
    Proposers,
    Vote,
    is_proved,
    queue_bytes,
    read_queue,
)
from gridpact.consensus.frames import signature_of
from gridpact.consensus.pbft.members import Members
from gridpact.consensus.pbft.messages import Answer, Certificate, Commit, Prepare, PrePrepare
from gridpact.consensus.pbft.reconfiguration import Change, change_bytes
from gridpact.consensus.pbft.replica import PbftReplica
from gridpact.consensus.pbft.state import Slot, State
from gridpact.consensus.pbft.voting import OWN_SUBJECT, Voting

TURN_BLOCKS = 8
"""Blocks per turn, including the internal block that ends it.

With only two, half of all blocks would merely name the next proposer.
"""


class QueueVoting(Voting):
    """PBFT voting in which each turn ends with a block that updates the proposer queue."""

    def __init__(self, state: State) -> None:
        super().__init__(state)
        self._doubled: dict[str, Equivocation] = {}
        """Locally observed evidence of equivocation, by delegate."""

    @property
    def _members(self) -> Proposers:
        return cast(Proposers, self._state.members)

    @property
    def _is_due(self) -> bool:
        """Whether the next block ends the turn."""
        return self._state.height + 1 >= self._state.period.height + TURN_BLOCKS

    def end_turn(self) -> None:
        """Propose the block that hands over to the next proposer, if the turn is over."""
        if self._is_due and self.may_propose:
            change = self._build_turn_end(self._members.voters, self._list_evidence())
            self._propose(change_bytes(replace(change, rotated=self._state.period.rotated)))

    def _change(self, weights: tuple[tuple[str, int], ...]) -> Change:
        """Build the membership change that ends this turn, with new equivocation evidence."""
        return self._build_turn_end(weights, self._list_evidence())

    def _list_evidence(self) -> list[Equivocation]:
        """Return the uncommitted evidence, except that which a key rotation has made unprovable."""
        # Only equivocation earns a ban this long, so its evidence is committed already.
        convicted = {
            name for name, remaining in self._members.queue.banned if remaining > BANNED_ELECTIONS
        }
        evidence = [self._doubled[name] for name in sorted(self._doubled.keys() - convicted)]
        keys, vouches = self._state.period.keys, self._state.framing.vouches
        return [proof for proof in evidence if proof.name not in keys or is_proved(proof, vouches)]

    def _build_turn_end(
        self, weights: tuple[tuple[str, int], ...], evidence: list[Equivocation]
    ) -> Change:
        """Derive the membership change with the next proposer queue; any replica can redo this."""
        names = [name for name, _ in weights]
        queue = self._members.next_queue(self._state.view, names, evidence)
        return Change(list(weights), queue_bytes(queue))

    def _validate_block(self, proposal: PrePrepare) -> None:
        """Reject an application block once the turn is over; otherwise have it validated."""
        if self._is_due:
            self.on_judged(self._validation_token, b"")
        else:
            super()._validate_block(proposal)

    def _is_change_to(self, seats: tuple[tuple[str, int], ...], change: Change) -> bool:
        """Return whether the change ends the turn correctly, as every change of seats does."""
        return self._is_valid_change(change)

    def _validate_turn_end(self, change: Change) -> None:
        """Accept the next queue only if the turn is over and its evidence leads to that queue."""
        is_valid = self._is_due and self._is_valid_change(change)
        self.on_judged(self._validation_token, OWN_SUBJECT if is_valid else b"")

    def _is_valid_change(self, change: Change) -> bool:
        evidence = read_queue(change.notes).doubled
        names = [proof.name for proof in evidence]
        # The leader is not trusted: its evidence is verified, and the change is recomputed from it.
        return (
            names == sorted(set(names))
            and all(is_proved(proof, self._state.framing.vouches) for proof in evidence)
            and change == self._build_turn_end(tuple(change.voters), evidence)
        )

    # Equivocation detection

    def on_vote(self, peer: str, message: Prepare | Commit, data: bytes) -> None:
        """Count a vote, after checking it against the sender's earlier votes."""
        self._compare(peer, (message, self._state.name, signature_of(data)))
        super().on_vote(peer, message, data)

    def compare(self, certificate: Certificate) -> None:
        """Check a commit certificate for votes that conflict with those received here."""
        vote = Commit(certificate.view, certificate.height, certificate.digest, certificate.subject)
        for name, signature in certificate.signatures:
            self._compare(name, (vote, certificate.holder, signature))

    def _compare(self, name: str, signed_vote: Vote) -> None:
        slot = self._state.slots.get(signed_vote[0].height, Slot())
        for votes in (slot.prepares, slot.commits):
            if name in votes:
                earlier, signature = votes[name]
                evidence = Equivocation(name, ((earlier, self._state.name, signature), signed_vote))
                if is_proved(evidence, self._state.framing.vouches):
                    self._doubled[name] = evidence


class ScoreReplica(PbftReplica):
    """A PBFT replica that rotates proposers and collects evidence of equivocation."""

    members_kind: type[Members] = Proposers
    voting_kind = QueueVoting
    _voting: QueueVoting

    def _on_answer(self, peer: str, message: Answer, data: bytes) -> None:
        self._voting.compare(message.certificate)
        super()._on_answer(peer, message, data)

    def _after_event(self) -> None:
        super()._after_event()
        self._voting.end_turn()
