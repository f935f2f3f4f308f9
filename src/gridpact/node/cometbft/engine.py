"""The engine port of a validator in a CometBFT network.

An admitted transaction's payload is pushed to the peers and its envelope goes to CometBFT's
mempool. It is rebroadcast until it is committed or rejected, also after CometBFT restarts. A
receipt is returned once the block is durable in this validator's ledger.

A phase change that is not yet due is held back here, because CometBFT would produce empty blocks
for as long as it stayed in the mempool.
"""

import asyncio
from collections import Counter, deque
from collections.abc import Callable, Sequence

from gridpact.core.errors import StoreError
from gridpact.core.log import get_logger
from gridpact.core.model import Verdict
from gridpact.ledger.kernel.blocks import Receipt
from gridpact.ledger.kernel.envelope import Transaction
from gridpact.node.cometbft.adapter import Adapter
from gridpact.node.cometbft.payload_exchange import PayloadLink
from gridpact.node.cometbft.rpc import BATCH_MAX, RpcClient, RpcError
from gridpact.node.cometbft.snapshots import PROOF_BLOCKS, make_tick
from gridpact.node.engine import clock
from gridpact.node.engine.intake import PendingTransaction
from gridpact.node.engine.local import LocalEngine

RETRY_S = 0.2
"""Delay before transactions that CometBFT rejected are broadcast again."""
QUIET_S = 3.0
"""Time without a block after which all pending transactions are broadcast again."""
EARLY_S = 1.0
"""Interval at which held-back phase changes are rechecked."""
KNOWN = "tx already exists in cache"
"""CometBFT's error text for a transaction that it already has."""

_log = get_logger(__name__)


class CometbftEngine(LocalEngine):
    """The engine port of one CometBFT validator."""

    def __init__(
        self,
        adapter: Adapter,
        link: PayloadLink,
        rpc: RpcClient,
        now: Callable[[], float] = clock.read_wall_s,
    ) -> None:
        """Start the broadcast task; `now` returns the wall-clock time in Unix seconds."""
        self._adapter, self._link, self._rpc, self._now = adapter, link, rpc, now
        super().__init__(adapter)
        self._outbox: deque[bytes] = deque()
        self._unsent: list[tuple[bytes, bytes]] = []
        """Envelopes and payloads that have not been pushed to the peers yet."""
        self._has_outbox = asyncio.Event()
        self._batch_max = 1
        """A starting CometBFT rejects transactions until it has caught up. If that ended within a
        batch, the rest would skip nonces, so the first transaction goes alone."""
        self._early: dict[str, Transaction] = {}
        """Each sender's phase change that is not yet due; it holds back later transactions."""
        self.transactions: Counter[str] = Counter()
        """Number of committed transactions, by verdict."""
        self.has_joined = asyncio.Event()
        """Cleared while a newcomer's ledger is too old to know it; reads wait meanwhile."""
        self.has_joined.set()
        adapter.settled = self._on_commit
        adapter.refused = self._intake.refuse
        self._task = asyncio.create_task(self._send())

    async def close(self) -> None:
        """Stop accepting transactions; every acknowledged one is in the ledger."""
        self._task.cancel()
        await asyncio.gather(self._task, return_exceptions=True)
        self.has_joined.set()  # waiting reads get the error below
        self.fail(StoreError(f"{self.store.folder}: the engine was stopped"))

    def read_time_s(self) -> int:
        """Return the market time by this computer's clock."""
        return clock.read_header_time_s(self.application, self._now())

    def describe_clock_problem(self) -> str:
        """Return a warning if the local clock differs from the other validators', otherwise ""."""
        offset_s = self._adapter.clock_offset_s
        if self.application.is_timed and abs(offset_s) > clock.CLOCK_TOLERANCE_S:
            return clock.describe_offset(offset_s)
        return super().describe_clock_problem()

    async def submit(self, envelope: bytes, payload: bytes) -> Verdict:
        """Admit a transaction and queue it for broadcast, or return its rejection."""
        admission = self._intake.admit(envelope, payload, self.read_time_s())
        if isinstance(admission, Verdict):
            return admission
        if payload and not self._adapter.take(envelope, payload):
            self._intake.refuse(admission.id, Verdict.MEMPOOL_FULL)
            return Verdict.MEMPOOL_FULL
        self._unsent.append((envelope, payload))
        self._outbox.append(admission.id)
        self._has_outbox.set()
        if len(self._outbox) % BATCH_MAX == 0:
            await asyncio.sleep(0)  # a continuous submitter must not starve the node
        return Verdict.ACCEPTED

    async def _until_readable(self) -> None:
        await self.has_joined.wait()
        await super()._until_readable()
        await self._adapter.at_rest.wait()

    def begin_mempool(self) -> None:
        """Queue all pending transactions for a CometBFT that starts with an empty mempool."""
        self._adapter.begin_mempool()
        self._batch_max = 1
        self._offer_all()

    def _on_commit(self, receipts: Sequence[Receipt]) -> None:
        self.transactions.update(Verdict(receipt.verdict).name for receipt in receipts)
        self._intake.settle_all(receipts)
        # A transaction that lost its nonce to this block is in no mempool, so only another
        # broadcast rejects it. A busy chain never stalls, which would otherwise trigger that.
        for waiting in self._intake:
            party = self.application.party(waiting.sender)
            if party is not None and waiting.transaction.envelope.nonce <= party.nonce:
                self._outbox.append(waiting.transaction.id)
                self._has_outbox.set()

    async def _send(self) -> None:
        """Broadcast new transactions, and all pending ones if CometBFT fails or stalls."""
        height, is_taken = -1, True
        while True:
            if not all(
                self._adapter.is_early(phase, self.read_time_s()) for phase in self._early.values()
            ):
                self._offer_all()  # it is due, or another transaction has used its nonce
            try:
                # With nothing pending there is nothing to repeat, so an idle validator sleeps.
                quiet_s = QUIET_S if self.waiting else None
                async with asyncio.timeout(EARLY_S if self._early else quiet_s):
                    await self._has_outbox.wait()
            except TimeoutError:
                if height == self._adapter.height:
                    self._offer_all()
                height = self._adapter.height
                continue
            batch = self._next_batch()
            if not batch:
                self._has_outbox.clear()
                continue
            try:
                await self._offer(batch)
                is_taken, self._batch_max = True, BATCH_MAX
            except RpcError as error:
                if is_taken:  # log once per outage
                    _log.warning("CometBFT does not accept transactions", reason=str(error))
                is_taken, self._batch_max = False, 1
                await asyncio.sleep(RETRY_S)
                self._offer_all()

    def _next_batch(self) -> list[PendingTransaction]:
        batch: list[PendingTransaction] = []
        while self._outbox and len(batch) < self._batch_max:
            waiting = self._intake.get(self._outbox.popleft())
            if waiting is not None and not self._is_held(waiting):
                batch.append(waiting)
        return batch

    def _is_held(self, waiting: PendingTransaction) -> bool:
        """Return whether a transaction is, or follows, a phase change that is not yet due."""
        transaction = waiting.transaction
        phase = self._early.get(waiting.sender)
        if phase is not None and transaction.envelope.nonce > phase.envelope.nonce:
            return True
        if self._adapter.is_early(transaction, self.read_time_s()):
            self._early[waiting.sender] = transaction
            return True
        return False

    async def _offer(self, batch: list[PendingTransaction]) -> None:
        self._link.push(self._unsent)
        self._unsent = []
        errors = await self._rpc.broadcast([waiting.transaction.raw for waiting in batch])
        if all(KNOWN in error for error in errors):
            # At a chain's first height, CometBFT gossips even to peers that are still starting.
            # They drop the transaction and never get it again. A new entry wakes them, so that
            # blocks go on until it is this validator's turn to propose.
            await self._rpc.broadcast([make_tick(self._adapter.height + PROOF_BLOCKS)])
        refused = [error for error in errors if error and KNOWN not in error]
        if refused:
            raise RpcError(
                f"CometBFT rejected {len(refused)} of {len(batch)} transactions: {refused[0]}"
            )

    def _offer_all(self) -> None:
        self._early.clear()  # `_next_batch` detects them again
        self._outbox = deque(waiting.transaction.id for waiting in self._intake)
        if self._outbox:
            self._has_outbox.set()
