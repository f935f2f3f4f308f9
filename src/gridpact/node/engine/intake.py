"""What an engine has taken in and not answered yet, and what it answered last.

Every engine judges alike what is submitted, keeps a place for the answer of all that it took in,
and gives the answer once: a receipt when the block is durable, or a refusal.
"""

from __future__ import annotations

import asyncio
from collections import Counter, OrderedDict
from collections.abc import Callable, Iterator, Sequence

import msgspec

from gridpact.core.errors import InputError, Problem
from gridpact.core.model import Verdict
from gridpact.ledger.app.application import Application, is_early
from gridpact.ledger.app.decoder import judge_payload
from gridpact.ledger.kernel.blocks import Receipt
from gridpact.ledger.kernel.envelope import Transaction
from gridpact.node.engine.port import Refusal

WAITING_MAX = 100_000
WAITING_PER_SENDER_MAX = 10_000
EARLY_MAX_S = 86_400
"""A phase that may not be in a block for longer than this is refused, not kept waiting with all
that its sender sends after it. Where there is no clock, every time lies further ahead."""
REMEMBERED_MAX = 20_000
"""Outcomes kept in memory; older receipts are read from the store."""

Outcome = Receipt | Refusal


class Waiting(msgspec.Struct, frozen=True, gc=False):
    """A transaction that was taken in."""

    transaction: Transaction
    payload: bytes

    @property
    def sender(self) -> str:
        """Party id."""
        return self.transaction.envelope.sender


class Intake:
    """Transactions that an engine has taken in, and their outcomes."""

    def __init__(
        self,
        application: Callable[[], Application],
        stored: Callable[[bytes], tuple[int, Receipt] | None],
    ) -> None:
        """Begin empty.

        Args:
            application: gives the state to judge against; a restored node has another one.
            stored: looks up height and receipt on the disk, by transaction id.
        """
        self._application, self._stored = application, stored
        self._waiting: dict[bytes, Waiting] = {}
        self._asked: dict[bytes, asyncio.Future[Outcome]] = {}
        """Of those whose outcome somebody awaits."""
        self._per_sender: Counter[str] = Counter()
        self._outcomes: OrderedDict[bytes, Outcome] = OrderedDict()
        self._failure: Exception | None = None

    def __len__(self) -> int:
        return len(self._waiting)

    def __iter__(self) -> Iterator[Waiting]:
        """Give all that waits, in the order in which it came."""
        return iter(tuple(self._waiting.values()))

    def get(self, transaction_id: bytes) -> Waiting | None:
        """Return a transaction that waits."""
        return self._waiting.get(transaction_id)

    def admit(self, envelope: bytes, payload: bytes, time_s: int) -> Transaction | Verdict:
        """Take a transaction in, or return why not.

        A used nonce is refused before the signature is checked, which costs much more.

        Args:
            time_s: header time of a block that would be made now.
        Raises:
            Exception: what made the engine stop.
        """
        self.check()
        application = self._application()
        transaction = application.readable(envelope)
        if isinstance(transaction, Verdict):
            return transaction
        verdict = judge_payload(transaction, payload, application.rules)
        if verdict != Verdict.ACCEPTED:
            return verdict
        if is_early(transaction, time_s + EARLY_MAX_S):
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
        self._waiting[transaction.id] = Waiting(transaction, payload)
        return transaction

    def settle(self, transaction_id: bytes, outcome: Outcome) -> None:
        """Note an outcome and give it to those who wait; ignore transactions of other nodes."""
        if not self._leave(transaction_id):
            return
        self._outcomes[transaction_id] = outcome
        self._outcomes.move_to_end(transaction_id)  # it may have been refused before, long ago
        if len(self._outcomes) > REMEMBERED_MAX:
            self._outcomes.popitem(last=False)
        asked = self._asked.pop(transaction_id, None)
        if asked is not None:
            asked.set_result(outcome)

    def _leave(self, transaction_id: bytes) -> bool:
        waiting = self._waiting.pop(transaction_id, None)
        if waiting is None:
            return False
        self._per_sender[waiting.sender] -= 1
        if not self._per_sender[waiting.sender]:
            del self._per_sender[waiting.sender]
        return True

    def settle_all(self, receipts: Sequence[Receipt]) -> None:
        """Settle the transactions of a durable block."""
        for receipt in receipts:
            self.settle(receipt.transaction, receipt)

    def refuse(self, transaction_id: bytes, verdict: Verdict) -> None:
        """Settle a transaction that will be in no block."""
        self.settle(transaction_id, Refusal(transaction_id, verdict))

    def lose(self, transaction_id: bytes) -> None:
        """Fail a transaction whose outcome is unknown, since a snapshot skipped its block."""
        self._leave(transaction_id)
        asked = self._asked.pop(transaction_id, None)
        if asked is not None:
            text = "its nonce is used, in a block that is not here; ask another validator"
            asked.set_exception(InputError([Problem(transaction_id.hex(), text)]))
            asked.exception()  # seen, even if who asked has stopped waiting

    async def outcome(self, transaction_id: bytes) -> Outcome:
        """Wait for the outcome of a transaction.

        Raises:
            InputError: no such transaction was submitted.
            Exception: what made the engine stop.
        """
        if transaction_id in self._waiting:
            asked = self._asked.get(transaction_id)
            if asked is None:
                asked = self._asked[transaction_id] = asyncio.get_running_loop().create_future()
            return await asyncio.shield(asked)  # others may wait for it too
        outcome = self._outcomes.get(transaction_id)
        if outcome is not None:
            return outcome
        self.check()
        found = self._stored(transaction_id)
        if found is None:
            raise InputError([Problem(transaction_id.hex(), "no such transaction was submitted")])
        return found[1]

    def check(self) -> None:
        """Raise what made the engine stop, if anything did."""
        if self._failure is not None:
            raise self._failure

    def fail(self, error: Exception) -> None:
        """Fail all pending requests and keep the first error."""
        self._failure = self._failure or error
        for asked in self._asked.values():
            asked.set_exception(self._failure)
            asked.exception()  # seen, even if who asked has stopped waiting
        self._asked.clear()
        self._waiting.clear()
        self._per_sender.clear()
