"""Voting that waits: a delegate commits once it would have heard of a second block.

Ours. A message between honest delegates takes no longer than delta, the write before it included.
Who votes for a block shows everybody what its leader has signed. Another honest delegate that votes
for a second one does the same, so each hears of the other's within delta; after twice that, whoever
has heard of one block only knows that no honest delegate votes for another in this view.
"""

from __future__ import annotations

from gridpact.consensus.frames import signature_of
from gridpact.consensus.pbft.messages import Commit, Prepare, digest_of
from gridpact.consensus.pbft.records import Locked
from gridpact.consensus.pbft.state import Slot, State
from gridpact.consensus.pbft.voting import Voting
from gridpact.consensus.sdbft.hardened.messages import Claim, Shown
from gridpact.consensus.state_machine import Late, SetTimer

SETTLE = "settle"
"""Runs from a vote until the block may be committed."""
DELTAS = 20
"""How many times as long as a message a decision may take."""


class WaitingVoting(Voting):
    """See `Voting`."""

    def __init__(self, state: State) -> None:
        super().__init__(state)
        self._delta_ms = delta_ms(state)
        self._forked: set[tuple[int, int]] = set()
        """(view, height) for which a leader has signed two blocks."""
        self._claims: dict[int, Claim] = {}
        """The first of each height in this view."""
        self._shown_ms: dict[int, int] = {}
        """When this delegate showed the leader's word for a block, by height."""
        self._settling = self._settled = (-1, 0)
        """(view, height) of the block that the time runs for, and of the last one that had it."""

    @property
    def _is_forked(self) -> bool:
        """Whether the leader of the next height has signed two blocks for it.

        Heights after that have other leaders: one that lies must not stop those before its turn.
        """
        return (self._state.view, self._state.height + 1) in self._forked

    def on_vote(self, peer: str, message: Prepare | Commit, data: bytes) -> None:
        """See `Voting.on_vote`; a leader's vote is shown to all before anything else."""
        state = self._state
        if isinstance(message, Prepare) and peer == state.members.leader(
            message.view, message.height
        ):
            self.hear(_claim(message, state.name, signature_of(data)))
        super().on_vote(peer, message, data)

    def hear(self, claim: Claim) -> bool:
        """Tell all of a leader's word for a block; False when it has given another one before."""
        state = self._state
        if claim.view != state.view or not state.entered:
            return True
        held = self._claims.get(claim.height)
        if held is not None and held.view == claim.view:
            if held.digest == claim.digest:
                return True
            place = (claim.view, claim.height)
            if place not in self._forked:
                self._forked = {one for one in self._forked if one > (state.view, state.height)}
                self._forked.add(place)
                state.send_voters(claim)
            return False
        self._claims = {at: one for at, one in self._claims.items() if at > state.height}
        self._claims[claim.height] = claim
        self._shown_ms = {claim.height: state.now_ms}
        state.send_voters(claim)
        return True

    def notice(self, peer: str, height: int) -> None:
        """Report a delegate that shows the leader's word later than messages may take.

        It had the word from here at the latest, so it answers within twice delta.
        """
        state, bound_ms = self._state, 2 * self._delta_ms
        took_ms = state.now_ms - self._shown_ms.get(height, state.now_ms)
        if took_ms > bound_ms:
            state.effects.append(Late(peer, took_ms, bound_ms))

    def _consider(self, slot: Slot) -> None:
        """See `Voting._consider`: only for a block that its leader has voted for itself."""
        state = self._state
        leader = state.leader
        if leader and leader != state.name:
            vote, signature = slot.prepares.get(leader, (None, b""))
            proposal = slot.proposals.get(leader)
            if vote is None or vote.view != state.view or proposal is None:
                return
            if digest_of(proposal.payload) != vote.digest:
                return
            if not self.hear(_claim(vote, state.name, signature)):
                return
        if not self._is_forked:
            super()._consider(slot)

    def _accept(self, payload: bytes, subject: bytes) -> None:
        """See `Voting._accept`; from now on the time runs."""
        state = self._state
        leads = state.leader == state.name
        super()._accept(payload, subject)
        self._settling = (state.view, state.height + 1)
        state.effects.append(SetTimer(SETTLE, 2 * self._delta_ms))
        if leads and state.accepted is not None:
            own = Prepare(state.view, state.height + 1, state.accepted.digest, subject)
            signature = state.framing.signature(own, state.name)
            self._claims[own.height] = _claim(own, state.name, signature)

    def on_settled(self) -> None:
        """Commit what nothing has contradicted in time."""
        self._settled = self._settling
        self.go_on()

    def may_commit(self) -> bool:
        """See `Voting.may_commit`."""
        state, own, locked = self._state, self._state.accepted, self._state.locked
        return (
            self._settled == (state.view, state.height + 1)
            and not self._is_forked
            and own is not None
            and locked is not None
            and own.digest == locked.digest
        )

    def _commit(self) -> None:
        """See `Voting._commit`; whoever leaves the view later knows of the block then."""
        before, state = self._committed, self._state
        super()._commit()
        if self._committed != before and state.locked is not None:
            state.send_voters(Shown(state.view, state.locked.height, state.locked))

    def on_shown(self, peer: str, message: Shown, data: bytes) -> None:
        """Keep a block that a quorum has prepared, as if it had been prepared here."""
        state, shown = self._state, message.certificate
        held = state.locked
        if shown.height != state.height + 1 or (held is not None and held.view >= shown.view):
            return
        if not state.checker.is_prepared(shown):
            state.suspect(peer, data)
            return
        state.locked = shown
        state.persist(Locked(shown.view, shown.height, shown))
        self.go_on()


def delta_ms(state: State) -> int:
    """Return how long a message may take."""
    return max(1, state.patience_ms // DELTAS)


def _claim(vote: Prepare | Commit, receiver: str, signature: bytes) -> Claim:
    return Claim(vote.view, vote.height, vote.digest, vote.subject, receiver, signature)
