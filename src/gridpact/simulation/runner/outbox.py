"""The outbox that signs and submits all transactions of a simulated population."""

from __future__ import annotations

import asyncio
import time
from collections import Counter
from collections.abc import Iterable, Sequence
from dataclasses import dataclass, field

from gridpact.core.codec import Wire, sha256
from gridpact.core.errors import invariant
from gridpact.core.model import OPERATOR, Phase, Slot, Verdict
from gridpact.ledger.rules.transactions import Kind, MovePhase
from gridpact.node import EnginePort, Wallet
from gridpact.node.rpc import RemoteEngine

NEVER_S = 2**40
"""An expiry time far in the future, for transactions that are not tied to a slot."""

Signed = tuple[bytes, bytes]
"""(envelope, salt || payload)"""


@dataclass(slots=True)
class Outbox:
    """Signs and submits the population's transactions, and counts their verdicts."""

    engine: EnginePort
    wallet: Wallet
    market: str
    verdicts: Counter[str] = field(default_factory=Counter)
    """Number of submitted transactions by verdict name."""
    clearing_s: float = 0.0
    """Total time from gate closure to the receipt of `cleared`, in seconds."""
    moved: int = 0
    """Sequence number of the latest phase transaction."""

    def by(
        self,
        sender: str,
        kind: Kind,
        body: Wire,
        payload: Wire | None = None,
        *,
        expiry_s: int = NEVER_S,
    ) -> Signed:
        """Sign the sender's next transaction."""
        return self.wallet.write(sender, kind, body, payload, expiry_s=expiry_s)

    def by_operator(self, kind: Kind, body: Wire, payload: Wire | None = None) -> Signed:
        """Sign the operator's next transaction."""
        return self.by(OPERATOR, kind, body, payload)

    def phase(self, phase: Phase, first_start_s: int, slots: int) -> Signed:
        """Sign a phase change for a range of slots; submit phase changes in signing order."""
        self.moved += 1
        body = MovePhase(self.market, self.moved, phase, first_start_s, slots, 0)
        return self.by_operator(Kind.PHASE, body)

    async def move(self, slots: Sequence[Slot], *phases: Phase) -> None:
        """Advance consecutive slots through phases that need no transactions between them."""
        started = time.perf_counter()
        await self.send_sound([self.phase(phase, slots[0].start_s, len(slots)) for phase in phases])
        if Phase.CLEARED in phases:
            self.clearing_s += time.perf_counter() - started

    async def send_sound(self, transactions: Iterable[Signed]) -> None:
        """Submit transactions and raise InvariantError if any is rejected."""
        for verdict in await self.send(transactions):
            invariant(verdict == Verdict.ACCEPTED, f"refused in a simulated run: {verdict.name}")

    async def send(self, transactions: Iterable[Signed]) -> list[Verdict]:
        """Submit transactions, wait until all are durable or rejected, and count the verdicts.

        If `transactions` is a generator, signing overlaps with the validation of earlier ones.
        """
        order, admissions = [], []
        # A remote engine batches concurrent submissions into one request.
        if isinstance(self.engine, RemoteEngine):
            batch = list(transactions)
            order = [sha256(envelope) for envelope, _ in batch]
            admissions = await asyncio.gather(*(self.engine.submit(*signed) for signed in batch))
        else:
            for envelope, sealed in transactions:
                order.append(sha256(envelope))
                admissions.append(await self.engine.submit(envelope, sealed))
        verdicts = dict(zip(order, admissions, strict=True))
        pending = [key for key, verdict in verdicts.items() if verdict == Verdict.ACCEPTED]
        receipts = await self.engine.receipts(pending)
        for transaction_id, receipt in zip(pending, receipts, strict=True):
            verdicts[transaction_id] = Verdict(receipt.verdict)
        results = [verdicts[transaction_id] for transaction_id in order]
        self.verdicts.update(verdict.name for verdict in results)
        return results
