"""The embedded engine: a single process orders, executes and stores transactions.

A receipt is returned only after its block is on disk. Finality is that of one disk (`crash`); the
other engines add replication to the same application.
"""

import asyncio
import time
from collections.abc import Callable, Sequence
from pathlib import Path
from typing import Self

from gridpact.core.errors import InputError, Problem, StoreError
from gridpact.core.model import Verdict
from gridpact.ledger.app.application import Candidate
from gridpact.ledger.kernel.blocks import Proposal
from gridpact.ledger.kernel.envelope import Transaction
from gridpact.ledger.rules.genesis import Genesis
from gridpact.node.engine.clock import is_stepped, read_header_time_s
from gridpact.node.engine.identity import EMBEDDED
from gridpact.node.engine.local import LiveLedger, LocalEngine, ResidentState
from gridpact.node.engine.verifier import INLINE_CHECKS, VerifierProcess
from gridpact.node.storage.store import LedgerStore

CHECKED_AT_ONCE = 32
"""Signatures per batch for the worker, which verifies while senders sign the next ones."""
BLOCK_MIN = 1_000
"""Minimum number of transactions in a block, as long as more are still being verified.

Frequently changed entries, such as a member's account, are hashed and written once per block.
"""
RETRY_S = 0.2
"""Delay before a phase change that is not yet due is tried again."""


def simulated_time() -> int:
    """Return the header time of simulated runs, which have no clock."""
    return 0


def wall_time() -> int:
    """Return the header time of live runs, in Unix seconds."""
    return int(time.time())


class EmbeddedEngine(LocalEngine):
    """The engine port over one ledger folder."""

    name = EMBEDDED
    """The engine that the blocks name."""

    def __init__(
        self,
        store: LedgerStore,
        header_time: Callable[[], int],
        resident: ResidentState | None = None,
    ) -> None:
        super().__init__(LiveLedger(store, self.name, resident))
        self.execution_s = 0.0
        """Time spent executing and storing blocks."""
        self._clock = header_time
        self._jumped_s = 0
        self._verifier = VerifierProcess(INLINE_CHECKS)
        self._inbox: list[tuple[Transaction, bytes]] = []
        self._ready: list[Candidate] = []
        self._has_ready = asyncio.Event()
        self._taken = self._checking = 0
        self._task: asyncio.Task[None] | None = None

    @classmethod
    async def start(
        cls,
        store: LedgerStore,
        header_time: Callable[[], int] = simulated_time,
        resident: ResidentState | None = None,
    ) -> Self:
        """Load the application at the store's height and start accepting transactions.

        Raises:
            StoreError: the stored state does not match the last block's root; run `ledger audit`.
        """
        try:
            engine = cls(store, header_time, resident)
        except BaseException:
            store.close()
            raise
        engine._task = asyncio.create_task(engine._make_blocks())
        return engine

    @classmethod
    async def create(
        cls, folder: Path, genesis: Genesis, header_time: Callable[[], int] = simulated_time
    ) -> EmbeddedEngine:
        """Create a new ledger and start an engine on it."""
        return await cls.start(LedgerStore.create(folder, genesis), header_time)

    def read_time_s(self) -> int:
        """Return the market time; wall time is the default if the ledger's rules need a clock."""
        if not self.application.is_timed:
            return self._clock()
        wall_s = None if self._clock in {simulated_time, wall_time} else self._clock()
        return max(self._jumped_s, read_header_time_s(self.application, wall_s))

    def jump_to(self, time_s: int) -> None:
        """Advance the clock of a stepped rehearsal; the next block or `close` stores the time.

        Raises:
            InputError: the ledger is not a stepped rehearsal.
        """
        if not is_stepped(self.application.genesis):
            text = "only the clock of a rehearsal with speed 0 can jump; wait for the time instead"
            raise InputError([Problem(str(self.store.folder), text)])
        self._jumped_s = max(self._jumped_s, time_s)
        if self._ready:
            self._has_ready.set()

    async def close(self) -> None:
        """Stop the engine. Acknowledged transactions are on disk, and all others are dropped."""
        if self._task is not None:
            self._task.cancel()
            await asyncio.gather(self._task, return_exceptions=True)
        try:
            if self._jumped_s > self.application.time_s and not self._intake.has_failed:
                self._commit(*self.application.prepare_proposal([], self.read_time_s()))
        finally:
            self.fail(StoreError(f"{self.store.folder}: the engine was stopped"))
            await self._verifier.close()
            self.store.close()

    async def submit(self, envelope: bytes, payload: bytes) -> Verdict:
        """Admit a transaction and queue its signature check, or return its rejection."""
        admission = self._intake.admit(envelope, payload, self.read_time_s())
        if isinstance(admission, Verdict):
            return admission
        self._inbox.append((admission, payload))
        if len(self._inbox) == 1:
            asyncio.get_running_loop().call_soon(self._check_signatures)
        elif len(self._inbox) >= CHECKED_AT_ONCE:
            self._check_signatures()
        self._taken += 1
        if self._taken % BLOCK_MIN == 0:
            await asyncio.sleep(0)  # a continuous submitter must not starve the engine
        return Verdict.ACCEPTED

    def _check_signatures(self) -> None:
        """Send the queued transactions to the worker, with their senders' current keys."""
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
        """Build blocks from verified transactions; an error fails all pending requests."""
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
        proposal, chosen = application.prepare_proposal(self._select_batch(), self.read_time_s())
        if chosen:
            self._commit(proposal, chosen)
        self._ready = self._retain_pending(chosen)
        if self._ready and chosen:
            self._has_ready.set()
        elif self._ready:
            asyncio.get_running_loop().call_later(RETRY_S, self._has_ready.set)

    def _select_batch(self) -> Sequence[Candidate]:
        """Return the verified transactions from which the next block is built."""
        return self._ready

    def _agree_on(self, proposal: Proposal, chosen: list[Candidate]) -> bytes:
        """Return a block's commit proof, which is empty if nobody else has to agree."""
        return b""

    def _commit(self, proposal: Proposal, chosen: list[Candidate]) -> None:
        result = self.application.finalize_block(proposal, chosen)
        # Invariant: the block is durable before its state is visible or a receipt is returned.
        self.store.save_block(proposal, chosen, result, self._agree_on(proposal, chosen))
        self.application.commit(result)
        self._intake.settle_all(result.receipts)

    def _retain_pending(self, chosen: Sequence[Candidate]) -> list[Candidate]:
        """Return the transactions that a later block may still include, and reject invalid ones."""
        in_block = {candidate.transaction.id for candidate in chosen}
        pending: list[Candidate] = []
        senders: set[str] = set()
        for candidate in self._ready:
            transaction = candidate.transaction
            if transaction.id in in_block:
                continue
            verdict = self.application.check_tx(candidate)
            sender = transaction.envelope.sender
            follows_pending = verdict == Verdict.NONCE_AHEAD and sender in senders
            if verdict == Verdict.ACCEPTED or follows_pending:
                pending.append(candidate)
                senders.add(sender)
            else:
                self._intake.refuse(transaction.id, verdict)
        return pending
