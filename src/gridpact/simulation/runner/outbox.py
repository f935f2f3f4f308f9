"""Sending: everything that a simulated population says to the ledger goes over this outbox."""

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
"""Expiry of what does not belong to a slot: never, in practice."""

Signed = tuple[bytes, bytes]
"""(envelope, salt || payload)"""


@dataclass(slots=True)
class Outbox:
    """Signs for the population, sends, and counts what it was told."""

    engine: EnginePort
    wallet: Wallet
    market: str
    verdicts: Counter[str] = field(default_factory=Counter)
    """What became of every transaction sent."""
    clearing_s: float = 0.0
    """Time from closing gates to the receipt of `cleared`, over all slots."""
    moved: int = 0
    """Number of the last phase."""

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
        """Write what moves a range of slots one phase on; send it in the order written."""
        self.moved += 1
        body = MovePhase(self.market, self.moved, phase, first_start_s, slots, 0)
        return self.by_operator(Kind.PHASE, body)

    async def move(self, slots: Sequence[Slot], *phases: Phase) -> None:
        """Walk slots that follow each other through phases between which nobody sends anything."""
        started = time.perf_counter()
        await self.send_sound([self.phase(phase, slots[0].start_s, len(slots)) for phase in phases])
        if Phase.CLEARED in phases:
            self.clearing_s += time.perf_counter() - started

    async def send_sound(self, transactions: Iterable[Signed]) -> None:
        """Send what the rules cannot refuse a careful operator or meter."""
        for verdict in await self.send(transactions):
            invariant(verdict == Verdict.ACCEPTED, f"refused in a simulated run: {verdict.name}")

    async def send(self, transactions: Iterable[Signed]) -> list[Verdict]:
        """Submit, wait until all are durable or refused, and count what they were told.

        What signs as it is asked, such as a generator, signs while others are already checked.
        """
        order, taken = [], []
        if isinstance(self.engine, RemoteEngine):  # sends in one request what is asked together
            sent = list(transactions)
            order = [sha256(envelope) for envelope, _ in sent]
            taken = await asyncio.gather(*(self.engine.submit(*signed) for signed in sent))
        else:
            for envelope, sealed in transactions:
                order.append(sha256(envelope))
                taken.append(await self.engine.submit(envelope, sealed))
        verdicts = dict(zip(order, taken, strict=True))
        waiting = [key for key, verdict in verdicts.items() if verdict == Verdict.ACCEPTED]
        answers = await self.engine.receipts(waiting)
        for transaction_id, receipt in zip(waiting, answers, strict=True):
            verdicts[transaction_id] = Verdict(receipt.verdict)
        told = [verdicts[transaction_id] for transaction_id in order]
        self.verdicts.update(verdict.name for verdict in told)
        return told
