"""What every running validator does: serve programs and operators, and end when it has to."""

from __future__ import annotations

import asyncio
import signal
from abc import ABC, abstractmethod
from collections.abc import Callable, Sequence
from pathlib import Path

import structlog

from gridpact.node.engine.local import LocalEngine
from gridpact.node.rpc import LocalApi, NodeStatus, door_path
from gridpact.node.runtime.metrics import Counts, Health, Metrics

_log = structlog.get_logger(__name__)


class Validator(ABC):
    """A validator in this process, whatever its engine."""

    def __init__(
        self,
        name: str,
        engine: LocalEngine,
        waited_for: Callable[[str, int], Sequence[str]] = lambda _market, _round: (),
    ) -> None:
        """Prepare to serve; see `LocalApi` for `waited_for`."""
        self.failure: Exception | None = None
        """First of what made it end; None while it goes on, and when it was asked to."""
        self._over = asyncio.Event()
        self._name, self._engine = name, engine
        self._local_api = LocalApi(engine, self.status, waited_for)
        self._metrics = Metrics(self.status, self._counts, self.health)

    @abstractmethod
    async def close(self) -> None:
        """Stop: first what brings requests, then the rest."""

    @abstractmethod
    def health(self) -> Health:
        """Say whether this validator can take transactions, and why not."""

    @abstractmethod
    def _counts(self) -> Counts: ...

    def status(self, number: int) -> NodeStatus:
        """Return how this validator is, as the answer to a request with a number."""
        application, leadership = self._engine.application, self._engine.leadership
        return NodeStatus(
            number,
            self._name,
            self._engine.ledger.engine,
            application.genesis_hash,
            application.height,
            application.last_hash,
            application.state_map.root,
            leadership.leader,
            leadership.term,
            self._engine.waiting,
        )

    async def serve(self, home: Path, address: str) -> None:
        """Go on until SIGTERM or SIGINT; raise what else made it stop.

        Args:
            home: folder of the validator.
            address: where the others reach it.
        """
        for number in (signal.SIGTERM, signal.SIGINT):
            asyncio.get_running_loop().add_signal_handler(number, self._over.set)
        engine = self._engine.ledger.engine
        _log.info(
            "validator started", name=self._name, address=address, engine=engine, home=str(home)
        )
        try:
            await self.until_over()
        finally:
            await self.close()
            _log.info("validator stopped", height=self._engine.application.height)

    async def until_over(self) -> None:
        """Wait for the end; raise what made it end."""
        await self._over.wait()
        if self.failure is not None:
            raise self.failure

    async def _start_serving(self, home: Path, metrics_host: str, metrics_port: int) -> None:
        await self._local_api.start(door_path(home))
        if metrics_port:
            self._metrics.start(metrics_host, metrics_port)

    async def _stop_serving(self) -> None:
        self._metrics.close()
        await self._local_api.close()

    def _failed(self, error: Exception) -> None:
        self.failure = self.failure or error
        self._over.set()
        self._engine.fail(error)
