"""Going on with a ledger: its trader trades the stored part once more, in memory.

Simulated homes, batteries and forecasts are no part of a ledger. They come to where they were by
living through the same slots again: the same transactions get the answers that they got then.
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
    """The engine port for a trader that begins again on a ledger that goes on.

    What it sends and the ledger has is answered from there. What it reads is the state as it was
    then, until it sends something new.
    """

    def __init__(self, engine: EmbeddedEngine) -> None:
        self._engine = engine
        self._past: MemoryEngine | None = MemoryEngine(engine.store.genesis)
        """State at `_height`; None once the trader has caught up."""
        self._height = 0
        self._told: dict[bytes, tuple[int, Receipt]] = {}
        """Height and receipt of what was sent again, until it is asked for."""

    @property
    def genesis_hash(self) -> bytes:
        """Name of the chain."""
        return self._engine.genesis_hash

    async def is_behind(self) -> bool:
        """Tell whether the trader has not yet come to the ledger's last phase."""
        return self._past is not None and await _phase(self._past) < await _phase(self._engine)

    async def submit(self, envelope: bytes, payload: bytes) -> Verdict:
        """See `EnginePort.submit`."""
        verdict = await self._engine.submit(envelope, payload)
        if verdict == Verdict.NONCE_USED:
            transaction_id = sha256(envelope)
            found = self._engine.store.find_transaction(transaction_id)
            if found is not None:
                self._told[transaction_id] = found
                return Verdict.ACCEPTED
        elif verdict == Verdict.ACCEPTED:
            self._past = None
        return verdict

    async def receipts(self, ids: Sequence[bytes]) -> list[Receipt | Refusal]:
        """See `EnginePort.receipts`."""
        known = {name: self._told.pop(name) for name in ids if name in self._told}
        if known and self._past is not None:
            await self._execute(self._past, max(height for height, _ in known.values()))
        new = iter(await self._engine.receipts([name for name in ids if name not in known]))
        return [known[name][1] if name in known else next(new) for name in ids]

    async def _execute(self, past: MemoryEngine, height: int) -> None:
        """Bring the past state to a height."""
        while self._height < height:
            self._height += 1
            for row in self._engine.store.transactions(self._height):
                await past.submit(row.envelope, row.sealed or b"")
                await past.receipts([row.id])

    async def values(self, keys: Sequence[str]) -> list[Wire | None]:
        """See `EnginePort.values`."""
        return await (self._past or self._engine).values(keys)

    async def query(self, key: str) -> QueryResult:
        """See `EnginePort.query`."""
        return await self._engine.query(key)


async def _phase(engine: EnginePort) -> int:
    """Return the number of the last phase."""
    (clock,) = await engine.values([CLOCK])
    return clock.phase if isinstance(clock, Clock) else 0
