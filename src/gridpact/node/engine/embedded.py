"""The embedded engine: one process orders, executes and stores; nothing else is needed.

Acknowledged means durable: a receipt is handed out only after its block is on the disk.
Finality is that of one disk (`crash`); other engines add replicas, not another application.
"""

from __future__ import annotations

import asyncio
import time
from collections.abc import Callable, Sequence
from pathlib import Path

from gridpact.core.errors import StoreError
from gridpact.core.model import Verdict
from gridpact.ledger.app.application import Candidate, Unreadable
from gridpact.ledger.kernel.envelope import Transaction
from gridpact.ledger.rules.genesis import Genesis
from gridpact.node.engine.identity import EMBEDDED
from gridpact.node.engine.local import LiveLedger, LocalEngine
from gridpact.node.engine.verifier import VerifierProcess
from gridpact.node.storage.store import LedgerStore

CHECKED_AT_ONCE = 32
"""Signatures that go to the worker together; it begins while senders still sign the next ones."""
BLOCK_MIN = 1_000
"""Transactions that a block waits for while more are being checked: what many change, such as a
member's account, is hashed and written once a block."""
RETRY_S = 0.2
"""How long a phase whose time has not come waits before it is tried again."""


def simulated_time() -> int:
    """Return the header time of simulated runs, which have no clock."""
    return 0


def wall_time() -> int:
    """Return the header time of live runs, seconds UTC."""
    return int(time.time())


class EmbeddedEngine(LocalEngine):
    """The engine port over one ledger folder."""

    def __init__(self, store: LedgerStore, header_time: Callable[[], int]) -> None:
        super().__init__(LiveLedger(store, EMBEDDED))
        self.execution_s = 0.0
        """Time spent executing and storing blocks."""
        self._header_time = header_time
        self._verifier = VerifierProcess()
        self._inbox: list[tuple[Transaction, bytes]] = []
        self._ready: list[Candidate] = []
        self._has_ready = asyncio.Event()
        self._taken = self._checking = 0
        self._task: asyncio.Task[None] | None = None

    @classmethod
    async def start(
        cls, store: LedgerStore, header_time: Callable[[], int] = simulated_time
    ) -> EmbeddedEngine:
        """Bring the application to the store's height and begin to take transactions.

        Raises:
            StoreError: what is stored does not add up to the last record's root; run `audit`.
        """
        try:
            engine = cls(store, header_time)
        except BaseException:
            store.close()
            raise
        engine._task = asyncio.create_task(engine._make_blocks())
        return engine

    @classmethod
    async def create(
        cls, folder: Path, genesis: Genesis, header_time: Callable[[], int] = simulated_time
    ) -> EmbeddedEngine:
        """Make a new ledger with its engine."""
        return await cls.start(LedgerStore.create(folder, genesis), header_time)

    async def close(self) -> None:
        """Stop. What was not acknowledged is forgotten, what was acknowledged is on the disk."""
        if self._task is not None:
            self._task.cancel()
            await asyncio.gather(self._task, return_exceptions=True)
        self.fail(StoreError(f"{self.store.folder}: the engine was stopped"))
        await self._verifier.close()
        self.store.close()

    async def submit(self, envelope: bytes, payload: bytes) -> Verdict:
        """See `EnginePort.submit`."""
        taken = self._intake.admit(envelope, payload, self._header_time())
        if isinstance(taken, Verdict):
            return taken
        self._inbox.append((taken, payload))
        if len(self._inbox) == 1:
            asyncio.get_running_loop().call_soon(self._check_signatures)
        elif len(self._inbox) >= CHECKED_AT_ONCE:
            self._check_signatures()
        self._taken += 1
        if self._taken % BLOCK_MIN == 0:
            await asyncio.sleep(0)  # who submits without a pause still lets the engine work
        return Verdict.ACCEPTED

    def _check_signatures(self) -> None:
        """Let the worker check what has come in, under the keys that the senders have."""
        batch, self._inbox = self._inbox, []
        if not batch:
            return
        checks = []
        for transaction, _ in batch:
            party = self.application.party(transaction.envelope.sender)
            key = party.public_key if party is not None else bytes(32)
            checks.append((key, transaction.digest, transaction.envelope.signature))

        def take(answer: asyncio.Future[bytes]) -> None:
            if answer.cancelled():
                return
            if isinstance(error := answer.exception(), Exception):
                self.fail(error)
                return
            for (transaction, sealed), (key, _, _), good in zip(
                batch, checks, answer.result(), strict=True
            ):
                self._ready.append(Candidate(transaction, sealed, key, good == 1))
            self._checking -= len(batch)
            if not self._checking or len(self._ready) >= BLOCK_MIN:
                self._has_ready.set()

        self._checking += len(batch)
        self._verifier.ask(checks).add_done_callback(take)

    async def _make_blocks(self) -> None:
        """Make blocks of what is ready, until something fails: then all pending requests do."""
        try:
            while True:
                await self._has_ready.wait()
                self._has_ready.clear()
                started = time.perf_counter()
                self._make_block()
                self.execution_s += time.perf_counter() - started
        except Exception as error:
            self.fail(error)
            if not isinstance(error, StoreError):
                raise

    def _make_block(self) -> None:
        application = self.application
        proposal, chosen = application.prepare_proposal(self._ready, self._header_time())
        if chosen:
            candidates: list[Candidate | Unreadable] = list(chosen)
            result = application.finalize_block(proposal, candidates)
            self.store.save_block(proposal, chosen, result)
            application.commit(result)
            self._intake.settle_all(result.receipts)
        self._ready = self._left_to_wait(chosen)
        if self._ready and chosen:
            self._has_ready.set()
        elif self._ready:
            asyncio.get_running_loop().call_later(RETRY_S, self._has_ready.set)

    def _left_to_wait(self, chosen: Sequence[Candidate]) -> list[Candidate]:
        """Return candidates that a later block may still take, and refuse the others."""
        in_block = {candidate.transaction.id for candidate in chosen}
        kept: list[Candidate] = []
        senders: set[str] = set()
        for candidate in self._ready:
            transaction = candidate.transaction
            if transaction.id in in_block:
                continue
            verdict = self.application.check_tx(candidate)
            sender = transaction.envelope.sender
            follows_one = verdict == Verdict.NONCE_AHEAD and sender in senders
            if verdict == Verdict.ACCEPTED or follows_one:
                kept.append(candidate)
                senders.add(sender)
            else:
                self._intake.refuse(transaction.id, verdict)
        return kept
