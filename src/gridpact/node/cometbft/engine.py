"""The engine port on a validator of a CometBFT network.

A transaction is taken in here, its payload goes to the other validators, its envelope to CometBFT's
mempool. What was taken in is offered again until it is in a block or refused, also when CometBFT
starts anew. A receipt is given when the block is durable in this validator's ledger.

A phase whose time has not come stays here: as long as the mempool has anything, CometBFT makes one
block after the other, and each would be empty.
"""

from __future__ import annotations

import asyncio
from collections import Counter, deque
from collections.abc import Callable, Sequence

import structlog

from gridpact.core.errors import StoreError
from gridpact.core.model import Verdict
from gridpact.ledger.kernel.blocks import Receipt
from gridpact.ledger.kernel.envelope import Transaction
from gridpact.node.cometbft.adapter import Adapter
from gridpact.node.cometbft.payload_exchange import PayloadLink
from gridpact.node.cometbft.rpc import BATCH_MAX, RpcClient, RpcError
from gridpact.node.engine.embedded import wall_time
from gridpact.node.engine.intake import Waiting
from gridpact.node.engine.local import LocalEngine

RETRY_S = 0.2
"""Wait before offering again what CometBFT did not take."""
QUIET_S = 3.0
"""After this long without a block everything that waits is offered again."""
EARLY_S = 1.0
"""How often phases that wait for their time are looked at."""
KNOWN = "tx already exists in cache"
"""How CometBFT says that it has a transaction."""

_log = structlog.get_logger(__name__)


class CometbftEngine(LocalEngine):
    """The engine port over one validator."""

    def __init__(
        self,
        adapter: Adapter,
        link: PayloadLink,
        rpc: RpcClient,
        now: Callable[[], int] = wall_time,
    ) -> None:
        """Begin to offer transactions; `now` gives the time in seconds UTC."""
        self._adapter, self._link, self._rpc, self._now = adapter, link, rpc, now
        super().__init__(adapter)
        self._outbox: deque[bytes] = deque()
        self._unsent: list[tuple[bytes, bytes]] = []
        """Envelopes and payloads that the other validators have not been sent."""
        self._has_outbox = asyncio.Event()
        self._early: dict[str, Transaction] = {}
        """By sender the phase that waits for its time, and with it all that follows."""
        self.transactions: Counter[str] = Counter()
        """In blocks, by verdict."""
        adapter.settled = self._settled
        adapter.refused = self._intake.refuse
        self._task = asyncio.create_task(self._send())

    async def close(self) -> None:
        """Stop taking transactions; what was acknowledged is in the ledger."""
        self._task.cancel()
        await asyncio.gather(self._task, return_exceptions=True)
        self.fail(StoreError(f"{self.store.folder}: the engine was stopped"))

    async def submit(self, envelope: bytes, payload: bytes) -> Verdict:
        """See `EnginePort.submit`."""
        taken = self._intake.admit(envelope, payload, self._now())
        if isinstance(taken, Verdict):
            return taken
        if payload and not self._adapter.take(envelope, payload):
            self._intake.refuse(taken.id, Verdict.MEMPOOL_FULL)
            return Verdict.MEMPOOL_FULL
        self._unsent.append((envelope, payload))
        self._outbox.append(taken.id)
        self._has_outbox.set()
        if len(self._outbox) % BATCH_MAX == 0:
            await asyncio.sleep(0)  # who submits without a pause still lets the node work
        return Verdict.ACCEPTED

    async def _until_readable(self) -> None:
        await super()._until_readable()
        await self._adapter.at_rest.wait()

    def begin_mempool(self) -> None:
        """Offer everything that waits to a CometBFT that starts with an empty mempool."""
        self._adapter.begin_mempool()
        self._offer_all()

    def _settled(self, receipts: Sequence[Receipt]) -> None:
        self.transactions.update(Verdict(receipt.verdict).name for receipt in receipts)
        self._intake.settle_all(receipts)

    async def _send(self) -> None:
        """Offer what came in; all that waits once more when CometBFT is away or silent."""
        height, is_taken = -1, True
        while True:
            if not all(
                self._adapter.is_early(phase, self._now()) for phase in self._early.values()
            ):
                self._offer_all()  # its time has come, or another transaction has its nonce
            try:
                async with asyncio.timeout(EARLY_S if self._early else QUIET_S):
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
                is_taken = True
            except RpcError as error:
                if is_taken:  # said once, however long it lasts
                    _log.warning("CometBFT does not take transactions", reason=str(error))
                is_taken = False
                await asyncio.sleep(RETRY_S)
                self._offer_all()

    def _next_batch(self) -> list[Waiting]:
        batch: list[Waiting] = []
        while self._outbox and len(batch) < BATCH_MAX:
            waiting = self._intake.get(self._outbox.popleft())
            if waiting is not None and not self._is_held(waiting):
                batch.append(waiting)
        return batch

    def _is_held(self, waiting: Waiting) -> bool:
        """Tell whether a phase waits for its time, or a transaction for the phase before it."""
        transaction = waiting.transaction
        phase = self._early.get(waiting.sender)
        if phase is not None and transaction.envelope.nonce > phase.envelope.nonce:
            return True
        if self._adapter.is_early(transaction, self._now()):
            self._early[waiting.sender] = transaction
            return True
        return False

    async def _offer(self, batch: list[Waiting]) -> None:
        self._link.push(self._unsent)
        self._unsent = []
        errors = await self._rpc.broadcast([waiting.transaction.raw for waiting in batch])
        refused = [error for error in errors if error and KNOWN not in error]
        if refused:
            raise RpcError(f"{len(refused)} of {len(batch)} were not taken: {refused[0]}")

    def _offer_all(self) -> None:
        self._early.clear()  # looked at once more on its way out
        self._outbox = deque(waiting.transaction.id for waiting in self._intake)
        if self._outbox:
            self._has_outbox.set()
