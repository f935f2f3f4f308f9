"""Synchronous voting: a delegate sends `Commit` only after waiting for evidence of equivocation.

Ours. A message between correct delegates takes at most delta, including the preceding disk write. A
delegate that votes for a block echoes the leader's signed vote to all. So would a correct delegate
that voted for a conflicting block, and each would hear of the other within delta. After 2 delta
without a conflict, no correct delegate can vote for another block in this view.
"""

from gridpact.consensus.frames import signature_of
from gridpact.consensus.pbft.messages import Commit, Prepare, digest_of
from gridpact.consensus.pbft.records import Locked
from gridpact.consensus.pbft.state import Slot, State
from gridpact.consensus.pbft.views import epoch_of
from gridpact.consensus.pbft.voting import Voting
from gridpact.consensus.sdbft.hardened.messages import Claim, Shown
from gridpact.consensus.state_machine import Late, SetTimer

SETTLE = "settle"
"""The timer that runs for 2 delta from a vote until `Commit` may be sent."""
DELTAS = 20
"""Ratio of the view-change timeout to the synchrony bound delta."""


class SynchronousVoting(Voting):
    """PBFT voting with echoes of the leader's vote and a 2 delta wait before `Commit`."""

    def __init__(self, state: State) -> None:
        super().__init__(state)
        self._delta_ms = delta_ms(state)
        self._equivocations: set[tuple[int, int]] = set()
        """The (view, height) pairs at which a leader has equivocated."""
        self._claims: dict[int, Claim] = {}
        """The first leader vote seen for each height in this view."""
        self._echoed_ms: dict[int, int] = {}
        """The time at which this delegate echoed the leader's vote, by height."""
        self._settling = self._settled = (-1, 0)
        """The (view, height) whose wait is running, and the last one whose wait has ended."""

    @property
    def _leader_equivocated(self) -> bool:
        """Whether the leader of the next height has equivocated.

        Later heights have other leaders, whose equivocation must not block earlier heights.
        """
        return (self._state.view, self._state.height + 1) in self._equivocations

    def on_vote(self, peer: str, message: Prepare | Commit, data: bytes) -> None:
        """Count a vote, after echoing it if it is the leader's."""
        state = self._state
        if isinstance(message, Prepare) and peer == state.members.leader(
            message.view, message.height
        ):
            self.echo(_make_claim(message, state.name, signature_of(data)))
        super().on_vote(peer, message, data)

    def echo(self, claim: Claim) -> bool:
        """Echo a leader's vote; return False if it conflicts with an earlier one."""
        state = self._state
        if claim.view != state.view or not state.entered:
            return True
        first = self._claims.get(claim.height)
        if first is not None and first.view == claim.view:
            if first.digest == claim.digest:
                return True
            position = (claim.view, claim.height)
            if position not in self._equivocations:
                self._equivocations = {
                    entry for entry in self._equivocations if entry > (state.view, state.height)
                }
                self._equivocations.add(position)
                # Forward the conflicting vote too, so that every delegate sees the equivocation.
                state.send_voters(claim)
            return False
        self._claims = {
            height: entry for height, entry in self._claims.items() if height > state.height
        }
        self._claims[claim.height] = claim
        self._echoed_ms = {claim.height: state.now_ms}
        state.send_voters(claim)
        return True

    def check_delay(self, peer: str, height: int) -> None:
        """Report a peer whose echo violates the synchrony bound.

        The peer received this delegate's echo within delta, so its own must arrive within 2 delta.
        """
        state, bound_ms = self._state, 2 * self._delta_ms
        took_ms = state.now_ms - self._echoed_ms.get(height, state.now_ms)
        if took_ms > bound_ms:
            state.effects.append(Late(peer, took_ms, bound_ms))

    def _consider(self, slot: Slot) -> None:
        """Process a proposal only once the leader's vote for it has arrived and was echoed."""
        state = self._state
        leader = state.leader
        if leader and leader != state.name:
            vote, signature = slot.prepares.get(leader, (None, b""))
            proposal = slot.proposals.get(leader)
            if vote is None or vote.view != state.view or proposal is None:
                return
            if digest_of(proposal.payload) != vote.digest:
                return
            if not self.echo(_make_claim(vote, state.name, signature)):
                return
        if not self._leader_equivocated:
            super()._consider(slot)

    def _accept(self, payload: bytes, subject: bytes) -> None:
        """Vote for a block and start the 2 delta wait."""
        state = self._state
        leads = state.leader == state.name
        super()._accept(payload, subject)
        self._settling = (state.view, state.height + 1)
        state.effects.append(SetTimer(SETTLE, 2 * self._delta_ms))
        if leads and state.accepted is not None:
            vote = Prepare(state.view, state.height + 1, state.accepted.digest, subject)
            signature = state.framing.signature(vote, state.name)
            self._claims[vote.height] = _make_claim(vote, state.name, signature)

    def on_settled(self) -> None:
        """Send `Commit` if the wait has ended without evidence of equivocation."""
        self._settled = self._settling
        self.advance()

    def may_commit(self) -> bool:
        """Return whether the block voted for is prepared, and 2 delta passed without conflict."""
        state, accepted, locked = self._state, self._state.accepted, self._state.locked
        # Two majorities may share only a Byzantine delegate, so a prepared certificate alone does
        # not exclude a conflicting one. The wait does.
        return (
            self._settled == (state.view, state.height + 1)
            and not self._leader_equivocated
            and accepted is not None
            and locked is not None
            and accepted.digest == locked.digest
        )

    def _commit(self) -> None:
        """Send `Commit` and forward the prepared certificate, so that view changes report it."""
        before, state = self._committed, self._state
        super()._commit()
        if self._committed != before and state.locked is not None:
            state.send_voters(Shown(state.view, state.locked.height, state.locked))

    def on_shown(self, peer: str, message: Shown, data: bytes) -> None:
        """Adopt a valid prepared certificate of a later view as the lock."""
        state, certificate = self._state, message.certificate
        locked = state.locked
        if certificate.height != state.height + 1 or (
            locked is not None and locked.view >= certificate.view
        ):
            return
        # Removed delegates and retired keys can still sign certificates of their own epoch.
        is_current = epoch_of(certificate.view) == epoch_of(state.view)
        if not is_current or not state.checker.is_prepared(certificate):
            state.suspect(peer, data)
            return
        # A lock is replaced only by one of a later view, and must survive a restart.
        state.locked = certificate
        state.persist(Locked(certificate.view, certificate.height, certificate))
        self.advance()


def delta_ms(state: State) -> int:
    """Return the synchrony bound delta, the maximum delay of a message."""
    return max(1, state.patience_ms // DELTAS)


def _make_claim(vote: Prepare | Commit, receiver: str, signature: bytes) -> Claim:
    return Claim(vote.view, vote.height, vote.digest, vote.subject, receiver, signature)
