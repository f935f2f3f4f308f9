"""The interface that every engine offers to the pipeline and to clients."""

from collections.abc import Sequence
from dataclasses import dataclass
from typing import Protocol

from gridpact.core.codec import Wire
from gridpact.core.model import Verdict
from gridpact.ledger.kernel import Entry
from gridpact.ledger.kernel.blocks import Receipt, Record
from gridpact.ledger.kernel.statemap import MapProof


@dataclass(frozen=True, slots=True)
class Refusal:
    """A rejected transaction, which is in no block and changed nothing."""

    transaction: bytes
    """sha256 of the envelope."""
    verdict: Verdict


@dataclass(frozen=True, slots=True)
class QueryResult:
    """A state entry with its proof against the last block."""

    record: Record
    entry: Entry | None
    proof: MapProof


class EnginePort(Protocol):
    """Asynchronous interface of an engine."""

    @property
    def genesis_hash(self) -> bytes:
        """Genesis hash, which identifies the chain in signatures."""

    async def submit(self, envelope: bytes, payload: bytes) -> Verdict:
        """Submit a transaction with its sealed payload.

        Returns:
            ACCEPTED if it was admitted; `receipts` then gives its outcome under the id
            sha256(envelope). Any other verdict is final.
        """

    async def receipts(self, ids: Sequence[bytes]) -> list[Receipt | Refusal]:
        """Wait until each transaction is durable in a block or rejected."""

    async def values(self, keys: Sequence[str]) -> list[Wire | None]:
        """Return the state value of each key without proof, or None where there is none."""

    async def query(self, key: str) -> QueryResult:
        """Return a state entry, or its absence, with proof."""
