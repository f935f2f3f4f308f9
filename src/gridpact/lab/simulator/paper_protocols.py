"""Our readings of published protocols, with the simulator's subset of `ConsensusProtocol`."""

from collections.abc import Callable, Sequence

from gridpact.consensus.configuration import Configuration
from gridpact.consensus.dpos.paper import PaperScoreReplica
from gridpact.consensus.dpos.paper import proves as proves_votes
from gridpact.consensus.dpos.plain import PlainMessage, PlainReplica
from gridpact.consensus.frames import Framing
from gridpact.consensus.protocol import Leadership, Origin
from gridpact.consensus.sdbft import SdbftMessage, SdbftReplica, Stored, recover
from gridpact.consensus.sdbft.certificates import proves
from gridpact.consensus.state_machine import Finality, Signer, Verifier


class NoSignState:
    """Signing rules without double-sign protection, under which every message is signed."""

    none = None
    grammar: object = SdbftMessage

    def passed(self, *_: object) -> None:
        """Ignore persisted records."""

    def joined(self, *_: object) -> None:
        """Do nothing, because without double-sign protection there are no sign states to merge."""

    def said(self, *_: object) -> None:
        """Allow any message."""

    def breaks(self, *_: object) -> str:
        """Report no conflict."""
        return ""


class PaperView:
    """Read-only view of a replica of a published protocol."""

    def __init__(self, replica: SdbftReplica) -> None:
        self._replica = replica

    def leadership(self) -> Leadership:
        """Return the replica's term, its leader and whether it may propose."""
        replica = self._replica
        return Leadership(replica.term, replica.leader, replica.may_propose)


class PaperSdbft:
    """Our reading of SDBFT."""

    name = "sdbft"
    finality = Finality.SYNCHRONOUS
    promises = NoSignState()
    view = PaperView
    proves: Callable[[bytes, bytes, bytes, Configuration, Verifier], bool] = staticmethod(proves)
    replica_kind = SdbftReplica
    patience_ms = 1_000
    """Leader timeout, equal to that of the hardened profile."""

    def recover(self, first: Configuration, records: Sequence[bytes]) -> tuple[Stored, None]:
        """Recover a replica's stored state from its durable records."""
        return recover(first, records), None

    def replica(self, origin: Origin, signer: Signer, verifier: Verifier) -> SdbftReplica:
        """Create an SDBFT replica from its name, chain, stored state and keys."""
        framing = Framing[SdbftMessage](origin.chain, origin.name, SdbftMessage, signer, verifier)
        return self.replica_kind(origin.name, origin.stored, self.patience_ms, framing)


class PaperScoreDpos(PaperSdbft):
    """Our reading of composite-score DPoS."""

    name = "score-dpos"
    replica_kind = PaperScoreReplica
    proves = staticmethod(proves_votes)


class PlainDpos:
    """Classic DPoS, the baseline of [WANG24]."""

    name = "dpos"
    finality = Finality.PROBABILISTIC

    def recover(self, _first: Configuration, records: Sequence[bytes]) -> tuple[list[bytes], None]:
        """Return the durable records, from which the replica recovers by itself."""
        return list(records), None

    def replica(self, origin: Origin, signer: Signer, verifier: Verifier) -> PlainReplica:
        """Create a delegate, for which all contacts propose in turn."""
        framing = Framing[PlainMessage](origin.chain, origin.name, PlainMessage, signer, verifier)
        patience_ms = PaperSdbft.patience_ms
        return PlainReplica(origin.name, origin.contacts, origin.stored, patience_ms, framing)

    def proves(self, *_: object) -> bool:
        """Accept no proof, because its decisions have none."""
        return False


PAPERS = {paper.name: paper for paper in (PaperSdbft(), PaperScoreDpos())}
"""Our readings of published protocols, keyed by name."""
