"""Base class of validators: the RPC and metrics servers, and the shutdown sequence."""

import asyncio
import signal
from abc import ABC, abstractmethod
from collections.abc import Callable, Sequence
from pathlib import Path

from msgspec.structs import replace

from gridpact.core.log import get_logger
from gridpact.node.engine.local import LocalEngine
from gridpact.node.guard.report import SigningReport
from gridpact.node.health.gauges import StallTimer, read_ledger_gauges, read_peer_gauges
from gridpact.node.health.metrics import (
    Address,
    Counts,
    Health,
    ListConditions,
    Metrics,
    OverdueWork,
)
from gridpact.node.health.pending_decisions import DecisionLog, read_pending_kinds
from gridpact.node.health.voting_monitor import VotingMonitor
from gridpact.node.membership.layout import ENDING
from gridpact.node.office_copy.exchange import CopyExchange, open_exchange
from gridpact.node.p2p import Counts as LinkCounts
from gridpact.node.p2p.status import StatusExchange
from gridpact.node.privacy.eraser import Eraser
from gridpact.node.rpc import LocalApi, NodeStatus, rpc_socket_path
from gridpact.node.rpc.messages import NodeState
from gridpact.node.rpc.server import build_status

_log = get_logger(__name__)


class Validator(ABC):
    """A validator running in this process, with any engine."""

    def __init__(
        self,
        name: str,
        engine: LocalEngine,
        waited_for: Callable[[str, int], Sequence[str]] = lambda _market, _round: (),
    ) -> None:
        """Prepare to serve; see `LocalApi` for `waited_for`."""
        self.failure: Exception | None = None
        """The first fatal error; None while the validator runs, and after a requested stop."""
        self._over = asyncio.Event()
        self._name, self._engine = name, engine
        self._stall = StallTimer(engine)
        self._voting = VotingMonitor(name, engine, self.report_signing, self._get_peers)
        self._local_api = LocalApi(
            engine, self.status, waited_for, self._report_peers, self._answer_monitoring
        )
        self._metrics = Metrics(self.status, self._counts, self.health)
        self._metrics.gauges = self._read_gauges
        self._tasks: list[asyncio.Task[None]] = []
        self._copies: CopyExchange | None = None

    @abstractmethod
    async def close(self) -> None:
        """Stop the sources of requests first, then everything else."""

    @abstractmethod
    def health(self) -> Health:
        """Report whether this validator can accept transactions, and if not, why."""

    def report_signing(self) -> SigningReport:
        """Return whether this validator is silent, and the validators that sign or run twice."""
        return SigningReport()

    def report_state(self, number: int = 0) -> NodeState:
        """Return the facts for monitoring, as the response to the request with this id."""
        health, signing = self.health(), self.report_signing()
        own_copy = [self._name] if self._get_peers()[0].is_second_copy else []
        return NodeState(
            number,
            health.is_well,
            health.has_quorum,
            self._stall.stalled_s,
            signing.is_rolled_back,
            tuple(case.validator for case in signing.evidence),
            tuple(sorted({*signing.copies, *own_copy})),
            tuple(self._voting.list_non_voters()),
            self._voting.is_behind,
            voters=tuple(health.voters),
            bans=self._engine.leadership.bans,
        )

    def _answer_monitoring(self, number: int) -> NodeState:
        # A program that waits asks again and again, and so learns of peers that are frozen.
        self._get_peers()[1].request_statuses()
        senders = {transaction.envelope.sender for transaction in self._engine.iterate_due()}
        height = self._engine.application.height
        return replace(self.report_state(number), height=height, senders=tuple(sorted(senders)))

    @abstractmethod
    def _counts(self) -> Counts: ...

    @abstractmethod
    def _get_peers(self) -> tuple[LinkCounts, StatusExchange]: ...

    @abstractmethod
    def _send_frame(self, peer: str, channel: int, data: bytes) -> None: ...

    def _receive_copy(self, channel: int, peer: str, data: bytes) -> None:
        if self._copies is not None:
            self._copies.receive(peer, channel, data)

    def _read_gauges(self) -> Counts:
        (links, statuses), height = self._get_peers(), self._engine.application.height
        gauges = read_peer_gauges(height, links, statuses.peers)
        return gauges | read_ledger_gauges(self._name, self._engine)

    async def purge_log(self, height: int) -> bool:
        """Remove the payloads of all blocks up to a height from the engine's files and caches.

        It is called again until it returns True, and only then is an erasure confirmed.
        """
        return False

    def _list_unresponsive(self) -> list[str]:
        links, statuses = self._get_peers()
        return [name for name in statuses.list_unresponsive() if name in links.reached]

    def _list_silent(self) -> list[str]:
        """Return the validators that are connected, but do not count towards the quorum."""
        return [*self._voting.list_non_voters(), *self._list_unresponsive()]

    def _describe_silent_peers(self) -> list[str]:
        names = self._voting.list_non_voters()
        return [
            *(f"{name} cannot vote" for name in names if name != self._name),
            *(f"{name} does not respond" for name in self._list_unresponsive()),
        ]

    def _report_peers(self) -> tuple[bool, list[str]]:
        connected = self._get_peers()[0].reached.difference(self._list_unresponsive())
        return self.health().is_well, sorted(connected)

    def status(self, number: int) -> NodeStatus:
        """Return this validator's status as the response to the request with this id."""
        return build_status(self._engine, self._name, number)

    async def serve(
        self,
        home: Path,
        address: str,
        overdue: OverdueWork = list,
        metrics: Address | None = None,
        conditions: ListConditions | None = None,
    ) -> None:
        """Serve until SIGTERM or SIGINT; raise any fatal error.

        Args:
            home: the validator's home folder.
            address: its peer address, for the log.
            overdue: lists the overdue work for `/health`.
            metrics: the address of the metrics server, instead of that in `node.json`.
            conditions: lists the conditions for `/health` and the metrics.
        """
        self._metrics.overdue = overdue
        if conditions is not None:
            self._metrics.conditions = lambda: conditions(self.report_state())
        for number in (signal.SIGTERM, signal.SIGINT):
            asyncio.get_running_loop().add_signal_handler(number, self._over.set)
        engine = self._engine.ledger.engine
        _log.info(
            "validator started", name=self._name, address=address, engine=engine, home=str(home)
        )
        try:
            if metrics is not None:
                self._metrics.close()
                self._metrics.start(*metrics)
            await self.until_over()
        finally:
            await self.close()
            _log.info("validator stopped", height=self._engine.application.height)

    async def until_over(self) -> None:
        """Wait until the validator stops; raise the error that stopped it, if any."""
        await self._over.wait()
        if self.failure is not None:
            raise self.failure

    async def _start_serving(
        self, home: Path, signer_folder: Path, metrics_host: str, metrics_port: int
    ) -> None:
        await self._local_api.start(rpc_socket_path(home))
        if (home / ENDING).is_file():
            self._get_peers()[1].ending = (home / ENDING).read_bytes()
        self._copies = open_exchange(home, self._engine, self._get_peers, self._send_frame)
        workers = Eraser(self._name, self._engine, self.purge_log), self._copies, self._stall
        decisions = DecisionLog(home, lambda: self._engine.application.height)
        self._tasks = [asyncio.create_task(self._voting.run(signer_folder))]
        self._tasks.append(asyncio.create_task(decisions.run()))
        self._tasks += [asyncio.create_task(worker.run()) for worker in workers if worker]
        self._metrics.pending = lambda: read_pending_kinds(home)
        if metrics_port:
            self._metrics.start(metrics_host, metrics_port)

    async def _stop_serving(self) -> None:
        self._copies = None
        for task in self._tasks:
            task.cancel()
            await asyncio.wait({task})
        self._metrics.close()
        await self._local_api.close()

    def _on_failure(self, error: Exception) -> None:
        self.failure = self.failure or error
        self._over.set()
        self._engine.fail(error)
