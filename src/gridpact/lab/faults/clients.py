"""Sequential clients that record a history of their operations on a network under faults.

After a timeout, a client retries the same transaction on another validator until it gets a
response. After a rejection it signs a new transaction with the same nonce, because the rejected one
must never appear on the ledger.
"""

import asyncio
import contextlib
from dataclasses import dataclass
from random import Random
from time import monotonic_ns

from gridpact.core.codec import sha256
from gridpact.core.errors import GridpactError, InputError
from gridpact.core.model import Party, Side, Verdict
from gridpact.lab.faults.history import History, Read, Write
from gridpact.lab.workload import MARKET, TARIFF, Signed, Workload, start_of
from gridpact.ledger.kernel.blocks import Receipt
from gridpact.ledger.rules.keys import party_key
from gridpact.ledger.rules.transactions import CancelOrder, Kind, OrderPayload, PlaceOrder
from gridpact.node.devnet import Devnet
from gridpact.node.rpc import RemoteEngine

SLOTS = 8
"""Number of open slots in which members place and cancel orders."""
READS, HEIGHTS = 0.3, 0.1
"""Shares of operations that read a nonce and that read the height; the rest are writes."""
BURSTS = (1, 1, 1, 2, 8)
"""Possible numbers of transactions that a client submits together."""
TIMEOUT_RANGE_S = (0.5, 3.0)
"""Range from which the timeout of each request is drawn."""
PAUSE_S = 0.02
"""Mean idle time after an operation."""
RETRY_DELAY_S = 0.1
"""Delay before a retry after a rejection or a failure."""
ADMITTED = (Verdict.ACCEPTED, Verdict.NONCE_USED)
"""Submission verdicts after which `receipts` gives the final outcome."""


@dataclass(slots=True)
class _Pending:
    """A transaction that has no final outcome yet."""

    write: Write
    signed: Signed
    tried: bool = False
    """Whether an earlier submission ended with an unknown outcome."""

    def __str__(self) -> str:
        return f"nonce {self.write.nonce}, {self.write.transaction.hex()[:16]}"


class FaultClient:
    """A client that signs for one member of a workload whose market is open."""

    def __init__(
        self, number: int, devnet: Devnet, workload: Workload, history: History, rng: Random
    ) -> None:
        self.doing = ""
        """Description of the current operation; empty while the client is idle."""
        self.faults: list[str] = []
        """Responses that a correct network must never give."""
        self.allowed = asyncio.Event()
        """Set while the client may start new operations."""
        self.idle = asyncio.Event()
        self._number, self._devnet, self._workload = number, devnet, workload
        self._member = workload.members[number]
        self._history, self._rng = history, rng
        self._engine: RemoteEngine | None = None
        self._validator = "nowhere"
        self._placed: tuple[int, int] | None = None
        """(slot, nonce) of the order to cancel next."""
        self._answered = asyncio.Event()

    async def run(self) -> None:
        """Run operations until cancelled."""
        try:
            while True:
                self.idle.set()
                await self.allowed.wait()
                self.idle.clear()
                await self._run_operation()
                self.doing = ""
                self._answered.set()
                await asyncio.sleep(2 * PAUSE_S * self._rng.random())
        finally:
            self.idle.set()
            await self._disconnect()

    async def until_answered(self) -> None:
        """Wait until an operation that started after this call has completed."""
        # The first completion may belong to an operation that was already in progress.
        for _ in range(2):
            self._answered.clear()
            await self._answered.wait()

    async def _run_operation(self) -> None:
        draw = self._rng.random()
        if draw < READS:
            await self._read(self._rng.choice(self._workload.members))
        elif draw < READS + HEIGHTS:
            await self._read("")
        else:
            await self._write()

    # Reading

    async def _read(self, sender: str) -> None:
        """Read the last nonce of `sender`, or the height if `sender` is empty."""
        self.doing = f"read nonce of {sender}" if sender else "read the height"
        while True:
            began_us = _now_us()
            try:
                async with asyncio.timeout(self._draw_timeout_s()):
                    engine = await self._connect()
                    if sender:
                        (party,) = await engine.values([party_key(sender)])
                        value = party.nonce if isinstance(party, Party) else 0
                    else:
                        value = (await engine.query(party_key(self._member))).record.height
            except TimeoutError, GridpactError:
                await self._disconnect()
                continue
            self._history.reads.append(Read(self._number, sender, value, began_us, _now_us()))
            return

    # Writing

    async def _write(self) -> None:
        """Submit a burst of transactions and retry until each nonce is in a block."""
        nonce = self._workload.wallet.next_nonce(self._member)
        count = self._rng.choice(BURSTS)
        pending = [self._new_write(at) for at in range(nonce, nonce + count)]
        while pending:
            self.doing = f"write {', '.join(str(item) for item in pending)}"
            with contextlib.suppress(TimeoutError, GridpactError):
                async with asyncio.timeout(self._draw_timeout_s()):
                    engine = await self._connect()
                    verdicts = [await engine.submit(*item.signed) for item in pending]
                    for item, verdict in zip(pending, verdicts, strict=True):
                        await self._record_outcome(item, verdict, engine)
            pending = [self._prepare_retry(item) for item in pending if item.write.receipt is None]
            if pending:
                await self._disconnect()
                await asyncio.sleep(RETRY_DELAY_S)

    async def _record_outcome(
        self, pending: _Pending, verdict: Verdict, engine: RemoteEngine
    ) -> None:
        """Record the receipt or final rejection of a submitted transaction."""
        if verdict in ADMITTED:
            try:
                (outcome,) = await engine.receipts([pending.write.transaction])
            except InputError as error:
                if verdict == Verdict.NONCE_USED:
                    self.faults.append(
                        f"{self._validator} committed another transaction for {pending}: {error}"
                    )
                raise
            if isinstance(outcome, Receipt):
                pending.write.receipt, pending.write.ended_us = outcome, _now_us()
                return
            verdict = Verdict(outcome.verdict)
        # A rejection is final only on the first attempt: an earlier one may still commit.
        if not pending.tried:
            pending.write.refusal, pending.write.ended_us = verdict, _now_us()

    def _prepare_retry(self, pending: _Pending) -> _Pending:
        """Return the transaction to retry, or a replacement if it was finally rejected.

        Some validator may have admitted an earlier attempt, so a retried transaction is resubmitted
        until it is in a block, regardless of later rejections.
        """
        if pending.write.refusal is not None:
            return self._new_write(pending.write.nonce)
        pending.tried = True
        return pending

    def _new_write(self, nonce: int) -> _Pending:
        """Sign and record the next transaction: an order, or a cancellation of the last order."""
        wallet = self._workload.wallet
        last = wallet.next_nonce(self._member) - 1
        wallet.resume(self._member, nonce - 1)
        signed = self._sign_next()
        wallet.resume(self._member, max(last, nonce))
        write = Write(self._number, self._member, nonce, sha256(signed[0]), _now_us())
        self._history.writes.append(write)
        return _Pending(write, signed)

    def _sign_next(self) -> Signed:
        sign = self._workload.sign
        placed, self._placed = self._placed, None
        if placed is not None:
            body = CancelOrder(MARKET, *placed)
            return sign(self._member, Kind.CANCEL, body)
        start_s = start_of(self._rng.randrange(SLOTS))
        price = self._rng.randint(TARIFF.feed_in_micro_per_kwh, TARIFF.retail_micro_per_kwh)
        payload = OrderPayload(Side.BID, price, 1, price, self._rng.randrange(10**9))
        order = PlaceOrder(MARKET, start_s)
        signed = sign(self._member, Kind.ORDER, order, payload)
        self._placed = (start_s, self._workload.wallet.next_nonce(self._member) - 1)
        return signed

    # Connections

    def _draw_timeout_s(self) -> float:
        min_s, max_s = TIMEOUT_RANGE_S
        return min_s + (max_s - min_s) * self._rng.random()

    async def _connect(self) -> RemoteEngine:
        """Return the current connection, or connect to a random validator."""
        if self._engine is None:
            names = list(self._devnet.homes)
            self._rng.shuffle(names)
            self._validator = names[0]
            self._engine = await self._devnet.connect(*names)
        return self._engine

    async def _disconnect(self) -> None:
        """Close the connection, so that the next request picks a validator anew."""
        engine, self._engine = self._engine, None
        if engine is not None:
            await engine.close()


def _now_us() -> int:
    return monotonic_ns() // 1000
