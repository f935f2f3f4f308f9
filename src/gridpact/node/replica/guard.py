"""The signing guard of a validator that runs one of our replicas."""

from collections.abc import Callable
from dataclasses import replace

from gridpact.consensus.protocol import Position
from gridpact.consensus.state_machine import Signer
from gridpact.node.guard.gate import Gate
from gridpact.node.guard.readers import FrameReader
from gridpact.node.guard.report import SigningReport
from gridpact.node.guard.service import GuardService
from gridpact.node.p2p import Mesh
from gridpact.node.replica.host import Host


class ReplicaGuard:
    """Connects a guard to a replica's host.

    Args:
        read_log: returns the position of the replica's durable log.
    """

    def __init__(
        self,
        service: GuardService,
        reader: FrameReader,
        signer: Signer,
        read_log: Callable[[], Position],
    ) -> None:
        self.service = service
        self.gate = Gate(service.guard, reader, signer, read_log)

    def start(self, host: Host, mesh: Mesh) -> None:
        """Put the gate in front of a replica, before the mesh and the host start."""

        def on_change() -> None:
            self.gate.may_fetch = self.service.is_overdue
            host.release()

        host.gate, host.before_write = self.gate, self.service.write_statements
        self.service.changed, self.service.on_tick = on_change, self._compare_votes
        self.service.start(mesh)

    def report(self) -> SigningReport:
        """Return the current state. It is cheap, and any thread may call it."""
        report, floor = self.service.report(), self.service.guard.floor
        if report.silence or floor is None or self.gate.is_open:
            return report
        silence = f"does not vote until its log has reached height {floor.height}"
        return replace(report, silence=silence)

    def _compare_votes(self) -> None:
        """Share the latest votes after an election, which votes split between peers often cause."""
        if self.gate.has_seen_election:
            self.gate.has_seen_election = False
            self.service.guard.share(self.service.guard.witness.list_stored())
