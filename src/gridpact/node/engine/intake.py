"""Admission of transactions, and tracking of their outcomes.

All engines apply the same admission checks. Each admitted transaction gets exactly one outcome: a
receipt once its block is durable, or a rejection.
"""

import asyncio
from collections import Counter, OrderedDict
from collections.abc import Callable, Iterator, Sequence

import msgspec

from gridpact.core.errors import InputError, Problem
from gridpact.core.model import Verdict
from gridpact.core.units import SECONDS_PER_DAY
from gridpact.ledger.app.application import Application
from gridpact.ledger.app.decoder import verify_payload_hash
from gridpact.ledger.kernel.blocks import Receipt
from gridpact.ledger.kernel.envelope import Transaction
from gridpact.node.engine.clock import compute_tolerance_s
from gridpact.node.engine.port import Refusal

WAITING_MAX = 100_000
WAITING_PER_SENDER_MAX = 10_000
EARLY_MAX_S = SECONDS_PER_DAY
"""A phase change that is due later than this is rejected, because it would block its sender.

Without a clock, every real time lies beyond this limit.
"""
REMEMBERED_MAX = 20_000
"""Outcomes kept in memory; older receipts are read from the store."""

Outcome = Receipt | Refusal


class PendingTransaction(msgspec.Struct, frozen=True, gc=False):
    """An admitted transaction that has no outcome yet."""

    transaction: Transaction
    payload: bytes

    @property
    def sender(self) -> str:
        """Party id of the sender."""
        return self.transaction.envelope.sender


class Intake:
    """The pending transactions of an engine, and their recent outcomes."""

    def __init__(
        self,
        application: Callable[[], Application],
        stored: Callable[[bytes], tuple[int, Receipt] | None],
    ) -> None:
        """Start empty.

        Args:
            application: returns the current application, which is replaced on a restore.
            stored: looks up the height and receipt of a transaction in the store.
        """
        self._application, self._stored = application, stored
        self._waiting: dict[bytes, PendingTransaction] = {}
        self._futures: dict[bytes, asyncio.Future[Outcome]] = {}
        """Futures of the outcomes that a caller awaits, by transaction id."""
        self._per_sender: Counter[str] = Counter()
        self._outcomes: OrderedDict[bytes, Outcome] = OrderedDict()
        self._failure: Exception | None = None
        self.block_settled = asyncio.Event()
        """Set by each block with transactions and by a failure; waiters clear it."""

    def __len__(self) -> int:
        return len(self._waiting)

    def __iter__(self) -> Iterator[PendingTransaction]:
        """Iterate over the pending transactions in order of arrival."""
        return iter(tuple(self._waiting.values()))

    def get(self, transaction_id: bytes) -> PendingTransaction | None:
        """Return a pending transaction, or None."""
        return self._waiting.get(transaction_id)

    def admit(self, envelope: bytes, payload: bytes, time_s: int) -> Transaction | Verdict:
        """Admit a transaction, or return the verdict that rejects it.

        A used nonce is rejected here, before the far more expensive signature check.

        Args:
            time_s: the header time that a block built now would have.

        Raises:
            Exception: the error that stopped the engine.
        """
        self.check()
        application = self._application()
        transaction = application.readable(envelope)
        if isinstance(transaction, Verdict):
            return transaction
        verdict = verify_payload_hash(transaction, payload, application.rules)
        if verdict != Verdict.ACCEPTED:
            return verdict
        if application.is_early(transaction, time_s):
            # With a timetable, a phase that is not due would block its sender's later phases.
            wait_s = compute_tolerance_s(application) if application.is_timed else EARLY_MAX_S
            if application.is_early(transaction, time_s + wait_s):
                return Verdict.TOO_EARLY
        sender = transaction.envelope.sender
        party = application.party(sender)
        if party is None:
            return Verdict.UNKNOWN_SENDER
        if transaction.envelope.nonce <= party.nonce or transaction.id in self._waiting:
            return Verdict.NONCE_USED
        full = len(self._waiting) >= WAITING_MAX
        if full or self._per_sender[sender] >= WAITING_PER_SENDER_MAX:
            return Verdict.MEMPOOL_FULL
        self._per_sender[sender] += 1
        self._waiting[transaction.id] = PendingTransaction(transaction, payload)
        return transaction

    def settle(self, transaction_id: bytes, outcome: Outcome) -> None:
        """Record a transaction's outcome and wake its waiters, if this node admitted it."""
        if not self._remove_pending(transaction_id):
            return
        self._outcomes[transaction_id] = outcome
        self._outcomes.move_to_end(transaction_id)  # an old rejection may still be cached
        if len(self._outcomes) > REMEMBERED_MAX:
            self._outcomes.popitem(last=False)
        future = self._futures.pop(transaction_id, None)
        if future is not None:
            future.set_result(outcome)

    def _remove_pending(self, transaction_id: bytes) -> bool:
        waiting = self._waiting.pop(transaction_id, None)
        if waiting is None:
            return False
        self._per_sender[waiting.sender] -= 1
        if not self._per_sender[waiting.sender]:
            del self._per_sender[waiting.sender]
        return True

    def settle_all(self, receipts: Sequence[Receipt]) -> None:
        """Record a durable block's receipts as the outcomes of pending transactions."""
        for receipt in receipts:
            if receipt.transaction in self._waiting:
                self.settle(receipt.transaction, receipt)
        if receipts:
            self.block_settled.set()

    def refuse(self, transaction_id: bytes, verdict: Verdict) -> None:
        """Record a rejection as the outcome of a pending transaction."""
        self.settle(transaction_id, Refusal(transaction_id, verdict))

    def lose(self, transaction_id: bytes) -> None:
        """Fail a transaction whose outcome is unknown, since a snapshot skipped its block."""
        self._remove_pending(transaction_id)
        future = self._futures.pop(transaction_id, None)
        if future is not None:
            text = (
                "its nonce was used in a block that this validator does not store; ask another "
                "validator"
            )
            future.set_exception(InputError([Problem(transaction_id.hex(), text)]))
            future.exception()  # mark as retrieved, in case the caller was cancelled

    async def outcome(self, transaction_id: bytes) -> Outcome:
        """Wait for the outcome of a transaction.

        Raises:
            InputError: no such transaction was submitted.
            Exception: the error that stopped the engine.
        """
        if transaction_id in self._waiting:
            future = self._futures.get(transaction_id)
            if future is None:
                future = self._futures[transaction_id] = asyncio.get_running_loop().create_future()
            return await asyncio.shield(future)  # others may wait for it too
        outcome = self._outcomes.get(transaction_id)
        if outcome is not None:
            return outcome
        self.check()
        location = self._stored(transaction_id)
        if location is None:
            raise InputError([Problem(transaction_id.hex(), "no such transaction was submitted")])
        return location[1]

    @property
    def has_failed(self) -> bool:
        """Whether an error has stopped the engine."""
        return self._failure is not None

    def check(self) -> None:
        """Raise the error that stopped the engine, if any."""
        if self._failure is not None:
            raise self._failure

    def fail(self, error: Exception) -> None:
        """Fail all pending requests and keep the first error."""
        self._failure = self._failure or error
        self.block_settled.set()
        for future in self._futures.values():
            future.set_exception(self._failure)
            future.exception()  # mark as retrieved, in case the caller was cancelled
        self._futures.clear()
        self._waiting.clear()
        self._per_sender.clear()
