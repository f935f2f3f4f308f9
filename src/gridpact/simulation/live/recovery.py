"""Resuming a live market by replaying the stored slots in memory.

The ledger does not hold the state of simulated homes, batteries and forecasts. That state is
rebuilt by simulating the same slots again, with each transaction getting its original receipt.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from gridpact.core.codec import Wire, sha256
from gridpact.core.model import Clock, Verdict
from gridpact.ledger.rules.keys import CLOCK
from gridpact.node.engine.memory import MemoryEngine

if TYPE_CHECKING:
    from collections.abc import Sequence

    from gridpact.ledger.kernel.blocks import Receipt
    from gridpact.node import EmbeddedEngine, EnginePort, Refusal
    from gridpact.node.engine.port import QueryResult


class ResumedEngine:
    """Engine port for a trader that replays from the start of an existing ledger.

    A transaction that the ledger already holds gets its stored receipt. Reads return the historical
    state until the trader submits a new transaction.
    """

    def __init__(self, engine: EmbeddedEngine) -> None:
        self._engine = engine
        self._past: MemoryEngine | None = MemoryEngine(engine.store.genesis)
        """State at `_height`; None once the trader has caught up."""
        self._height = 0
        self._told: dict[bytes, tuple[int, Receipt]] = {}
        """Height and receipt of each replayed transaction, kept until its receipt is requested."""

    @property
    def genesis_hash(self) -> bytes:
        """Hash that identifies the chain."""
        return self._engine.genesis_hash

    async def is_behind(self) -> bool:
        """Return whether the replay has not yet reached the ledger's latest phase."""
        return self._past is not None and await _read_phase_number(
            self._past
        ) < await _read_phase_number(self._engine)

    async def submit(self, envelope: bytes, payload: bytes) -> Verdict:
        """Submit a transaction; one that the ledger already holds counts as accepted."""
        verdict = await self._engine.submit(envelope, payload)
        if verdict == Verdict.NONCE_USED:
            transaction_id = sha256(envelope)
            stored = self._engine.store.find_transaction(transaction_id)
            if stored is not None:
                self._told[transaction_id] = stored
                return Verdict.ACCEPTED
        elif verdict == Verdict.ACCEPTED:
            self._past = None
        return verdict

    async def receipts(self, ids: Sequence[bytes]) -> list[Receipt | Refusal]:
        """Return stored receipts for replayed transactions and wait for those of new ones."""
        known = {name: self._told.pop(name) for name in ids if name in self._told}
        if known and self._past is not None:
            await self._execute(self._past, max(height for height, _ in known.values()))
        new = iter(await self._engine.receipts([name for name in ids if name not in known]))
        return [known[name][1] if name in known else next(new) for name in ids]

    async def _execute(self, past: MemoryEngine, height: int) -> None:
        """Execute stored blocks on the historical state up to a height."""
        while self._height < height:
            self._height += 1
            for row in self._engine.store.transactions(self._height):
                await past.submit(row.envelope, row.sealed or b"")
                await past.receipts([row.id])

    async def values(self, keys: Sequence[str]) -> list[Wire | None]:
        """Read values from the historical state during replay, and from the current one after."""
        return await (self._past or self._engine).values(keys)

    async def query(self, key: str) -> QueryResult:
        """Query the current ledger, even during replay."""
        return await self._engine.query(key)


async def _read_phase_number(engine: EnginePort) -> int:
    """Return the sequence number of the latest phase transaction."""
    (clock,) = await engine.values([CLOCK])
    return clock.phase if isinstance(clock, Clock) else 0
