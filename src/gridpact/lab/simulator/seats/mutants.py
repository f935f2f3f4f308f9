"""Mutants of reconfiguration with one bug each, which `SeatsTrial` must detect."""

from collections.abc import Iterable, Mapping
from dataclasses import dataclass
from typing import cast

from gridpact.consensus.frames import CertifiedKeys
from gridpact.consensus.pbft import PbftReplica
from gridpact.consensus.pbft.certificates import Checker
from gridpact.consensus.pbft.members import Members
from gridpact.consensus.pbft.messages import Certificate, PrePrepare
from gridpact.consensus.pbft.state_transfer import StateTransfer
from gridpact.consensus.pbft.voting import OWN_SUBJECT, Voting
from gridpact.consensus.raft import Membership, RaftReplica
from gridpact.consensus.raft.leader import LeaderRole
from gridpact.consensus.state_machine import Effect, Judge
from gridpact.consensus.votes import Vouches, build_vouch_check
from gridpact.lab.simulator.seats.ledger import MEMBERSHIP
from gridpact.lab.simulator.seats.trial import CHECKPOINTS
from gridpact.lab.simulator.subjects import OF_PBFT, MakeReplica, with_parts
from gridpact.lab.simulator.trial import LIVENESS


class AnyEpochChecker(Checker):
    """Accepts a certificate from the members of any epoch, although they have been removed."""

    def is_in_force(self, certificate: Certificate) -> bool:
        """Return whether the members of the certificate's own view signed it."""
        return self.is_committed(certificate)


class RetiredKeyChecker(Checker):
    """Also accepts a validator's first key in certificates, although it has been retired."""

    def vouching_in(self, view: int) -> Vouches:
        """Return a check that passes under the view's keys or the first ones."""
        current, first = super().vouching_in(view), build_vouch_check(self._chain, self._verifier)
        return lambda *signed: current(*signed) or first(*signed)


class LatestKeyChecker(Checker):
    """Has no key history, and so rejects the certificates from before a rotation."""

    def vouching_in(self, view: int) -> Vouches:
        """Return a check under the latest keys."""
        return build_vouch_check(
            self._chain, CertifiedKeys(self._verifier, self._history.latest.keys)
        )


class CheckerReplica(PbftReplica):
    """Verifies certificates with another checker."""

    checker_kind = Checker

    def start(self, now_ms: int) -> list[Effect]:
        """Replace the checker and start."""
        state = self.state
        state.checker = self.checker_kind(
            state.history, state.framing.chain, state.framing.first_keys
        )
        return super().start(now_ms)


class UnbridgedReplica(PbftReplica):
    """Drops every frame that it cannot verify, even if it is behind a rotation."""

    def _bridge_rotation(self, peer: str, data: bytes) -> bool:
        return False


class OpenBridgeReplica(PbftReplica):
    """Counts the votes of a validator that has rotated its key, whichever key signed them."""

    def _bridge_rotation(self, peer: str, data: bytes) -> bool:
        message = self._framing.read_unverified(data)
        if message is None or peer not in self.state.period.keys:
            return super()._bridge_rotation(peer, data)
        self._dispatch(peer, message, data)
        return True


class UnverifiedBufferReplica(PbftReplica):
    """Does not verify buffered frames again under the keys of their epoch."""

    def _dispatch_buffered(self) -> None:
        early, self._early = self._early, {}
        for peer, buffered in early.items():
            for data in buffered:
                self._dispatch(peer, self._framing.read_unverified(data), data)


class AnyKeyTransfer(StateTransfer):
    """Counts a checkpoint's signatures without regard to the keys of its height."""

    def _is_signed_in(self, view: int, name: str) -> bool:
        return True


class TrustingVoting(Voting):
    """Votes for a membership change without having the application validate it."""

    def _validate_change(self, proposal: PrePrepare) -> None:
        self.on_judged(self._validation_token, OWN_SUBJECT)


class _AnyKeys(tuple[tuple[str, bytes], ...]):
    """Equals whichever keys the application expects."""

    __slots__ = ()
    __hash__ = tuple.__hash__

    def __eq__(self, other: object) -> bool:
        return True


class RetiredKeyVoting(Voting):
    """Votes for a block although the ledger has retired a key that would commit it."""

    def _validate_block(self, proposal: PrePrepare) -> None:
        token, voters = self._validation_token, self._state.members.voters
        self._state.effects.append(Judge(token, proposal.payload, voters, (), _AnyKeys()))


class OldQuorumMembers(Members):
    """Also accepts a quorum of the voters from before the last change."""

    previous: Members | None = None

    def after(self, weights: Mapping[str, int], notes: bytes) -> Members:
        """Return the next membership, which remembers this one."""
        members = cast(OldQuorumMembers, super().after(weights, notes))
        members.previous = self.previous if weights == self.weights else self
        return members

    def is_quorum(self, names: Iterable[str]) -> bool:
        """Count the votes by the new weights, and then by the old ones."""
        voters = list(names)
        return super().is_quorum(voters) or bool(self.previous and self.previous.is_quorum(voters))


class OldQuorumLeader(LeaderRole):
    """Also commits with a quorum of the configuration from before the last change."""

    def decide(self) -> None:
        """Count the acknowledgements by the old weights, and then by the new ones."""
        state = self._state
        _, previous = state.log.configurations[-2:][0]
        matched = {peer: progress.matched for peer, progress in self.progress.items()}
        old = Membership(previous, state.rules.quorum)
        reached = old.reached(matched | {state.name: state.durable})
        if reached > state.commit and state.log.term_at(reached) == state.term:
            self._advance(reached)
        else:
            super().decide()


def count_old_quorum(engine: str) -> MakeReplica:
    """Return an engine's mutant that still counts the old quorum after a change of validators."""
    if engine not in OF_PBFT:
        return with_parts(RaftReplica, leading_kind=OldQuorumLeader)
    replica = OF_PBFT[engine].replica_kind
    members = type("OldQuorum", (OldQuorumMembers, replica.members_kind), {})
    return with_parts(replica, members_kind=members)


@dataclass(frozen=True, slots=True)
class SeatsMutant:
    """A mutant and the violation that it must cause in a run with twins."""

    replica: MakeReplica
    rules: tuple[str, ...]
    """Properties of which at least one must be violated."""
    seeds: int
    """Number of seeds, starting at 0, within which the bug must be detected."""


BROKEN_SEATS = {
    "removed validators still certify": SeatsMutant(
        with_parts(CheckerReplica, checker_kind=AnyEpochChecker),
        (MEMBERSHIP, "state machine agreement"),
        10,
    ),
    "keys are not validated": SeatsMutant(
        with_parts(PbftReplica, voting_kind=TrustingVoting),
        (MEMBERSHIP, "decisions are proved"),
        10,
    ),
}
"""Mutants, keyed by a description of the bug."""

_FORGERY = (MEMBERSHIP, "state machine agreement", "decisions are proved")
BROKEN_KEYS = {
    "retired keys still certify": SeatsMutant(
        with_parts(CheckerReplica, checker_kind=RetiredKeyChecker), _FORGERY, 10
    ),
    "retired keys still vote": SeatsMutant(OpenBridgeReplica, _FORGERY, 10),
    "buffered votes are not verified": SeatsMutant(UnverifiedBufferReplica, _FORGERY, 10),
    "rotated keys are not validated": SeatsMutant(
        with_parts(PbftReplica, voting_kind=TrustingVoting), (*_FORGERY, LIVENESS), 10
    ),
    "blocks commit under a retired key": SeatsMutant(
        with_parts(PbftReplica, voting_kind=RetiredKeyVoting), (MEMBERSHIP,), 10
    ),
    "old certificates need the new key": SeatsMutant(
        with_parts(CheckerReplica, checker_kind=LatestKeyChecker), (LIVENESS, CHECKPOINTS), 10
    ),
    "nobody catches up across a rotation": SeatsMutant(UnbridgedReplica, (LIVENESS,), 10),
    "checkpoints mix old and new keys": SeatsMutant(
        with_parts(PbftReplica, transfer_kind=AnyKeyTransfer), (CHECKPOINTS,), 10
    ),
}
"""Mutants of key rotation, for the simulation `keys`."""
