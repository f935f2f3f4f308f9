"""Papers' protocols with as much of a `ConsensusProtocol` as the simulator takes."""

from __future__ import annotations

from collections.abc import Sequence
from functools import partial

from gridpact.consensus.configuration import Configuration
from gridpact.consensus.dpos.paper import PaperScoreReplica
from gridpact.consensus.frames import Framing
from gridpact.consensus.protocol import Leadership, Origin
from gridpact.consensus.quorum import half
from gridpact.consensus.sdbft import SdbftMessage, SdbftReplica, Stored, recover
from gridpact.consensus.sdbft.certificates import proves
from gridpact.consensus.state_machine import Finality, Signer, Verifier


class Unbound:
    """Rules of a signer that signs everything: see `Promises`."""

    none = None
    grammar: object = SdbftMessage

    def passed(self, *_: object) -> None:
        """See `Promises.passed`."""

    def joined(self, *_: object) -> None:
        """See `Promises.joined`."""

    def said(self, *_: object) -> None:
        """See `Promises.said`."""

    def breaks(self, *_: object) -> str:
        """See `Promises.breaks`."""
        return ""


class PaperView:
    """See `View`."""

    def __init__(self, replica: SdbftReplica) -> None:
        self._replica = replica

    def leadership(self) -> Leadership:
        """See `View.leadership`."""
        replica = self._replica
        return Leadership(replica.term, replica.leader, replica.may_propose)


class PaperSdbft:
    """See `ConsensusProtocol`."""

    name = "sdbft"
    finality = Finality.SYNCHRONOUS
    promises = Unbound()
    view = PaperView
    proves = staticmethod(proves)
    replica_kind = SdbftReplica
    patience_ms = 1_000
    """As in the hardened profile."""

    def recover(self, first: Configuration, records: Sequence[bytes]) -> tuple[Stored, None]:
        """See `ConsensusProtocol.recover`."""
        return recover(first, records), None

    def replica(self, origin: Origin, signer: Signer, verifier: Verifier) -> SdbftReplica:
        """See `ConsensusProtocol.replica`."""
        framing = Framing[SdbftMessage](origin.chain, origin.name, SdbftMessage, signer, verifier)
        return self.replica_kind(origin.name, origin.stored, self.patience_ms, framing)


class PaperScoreDpos(PaperSdbft):
    """See `ConsensusProtocol`."""

    name = "score-dpos"
    replica_kind = PaperScoreReplica
    proves = staticmethod(partial(proves, enough=half))


PAPERS = {paper.name: paper for paper in (PaperSdbft(), PaperScoreDpos())}
"""By name."""
