"""Mutants of PBFT's reconfiguration with one bug each, which `SeatsTrial` must detect."""

from __future__ import annotations

from dataclasses import dataclass

from gridpact.consensus.pbft import PbftReplica
from gridpact.consensus.pbft.certificates import Checker
from gridpact.consensus.pbft.messages import Certificate, PrePrepare
from gridpact.consensus.pbft.voting import OWN_SUBJECT, Voting
from gridpact.consensus.state_machine import Effect
from gridpact.lab.simulator.seats.trial import MEMBERSHIP
from gridpact.lab.simulator.subjects import MakeReplica, with_parts


class AnyEpochChecker(Checker):
    """Accepts a certificate from the members of any epoch, although they have been removed."""

    def is_in_force(self, certificate: Certificate) -> bool:
        """Return whether the members of the certificate's own view signed it."""
        return self.is_committed(certificate)


class AnyEpochReplica(PbftReplica):
    """Verifies certificates with `AnyEpochChecker`."""

    def start(self, now_ms: int) -> list[Effect]:
        """Replace the checker and start."""
        self.state.checker = AnyEpochChecker(self.state.history, self.state.framing.vouches)
        return super().start(now_ms)


class TrustingVoting(Voting):
    """Votes for a membership change without having the application validate it."""

    def _judge_change(self, proposal: PrePrepare) -> None:
        self.on_judged(self._validation_token, OWN_SUBJECT)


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
        AnyEpochReplica, (MEMBERSHIP, "state machine agreement"), 10
    ),
    "keys are not validated": SeatsMutant(
        with_parts(PbftReplica, voting_kind=TrustingVoting),
        (MEMBERSHIP, "decisions are proved"),
        10,
    ),
}
"""Mutants, keyed by a description of the bug."""
