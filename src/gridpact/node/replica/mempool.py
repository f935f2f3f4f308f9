"""The leader's mempool: candidates for the next block, in order of arrival.

The node that admitted a transaction keeps it and forwards it again. The mempool may therefore
silently drop transactions when it is full or when they are invalid.
"""

from collections.abc import Iterable

from gridpact.core.model import Verdict
from gridpact.ledger.app.application import Application, Candidate
from gridpact.node.replica.blocks import BLOCK_BYTES_MAX, ITEM_BYTES, Block

POOL_MAX = 50_000
POOL_BYTES_MAX = 256 * 2**20
TRIES_MAX = 8
"""Maximum number of batches examined for one block."""


class Pool:
    """Candidates by transaction id."""

    def __init__(self) -> None:
        self._candidates: dict[bytes, Candidate] = {}
        self._bytes = 0
        self._later: set[bytes] = set()
        """Transactions that the last block could not include; retried after the next block."""

    def __len__(self) -> int:
        return len(self._candidates)

    def __contains__(self, transaction_id: bytes) -> bool:
        return transaction_id in self._candidates

    def add(self, candidate: Candidate) -> bool:
        """Add a candidate; return False if the mempool is full."""
        if candidate.transaction.id in self._candidates:
            return True
        size = _size(candidate)
        if len(self._candidates) >= POOL_MAX or self._bytes + size > POOL_BYTES_MAX:
            return False
        self._candidates[candidate.transaction.id] = candidate
        self._bytes += size
        return True

    def clear(self) -> None:
        """Drop all candidates, after a change of leader."""
        self._candidates.clear()
        self._later.clear()
        self._bytes = 0

    def drop(self, transaction_id: bytes) -> None:
        """Remove a transaction that was committed or can never be."""
        candidate = self._candidates.pop(transaction_id, None)
        if candidate is not None:
            self._bytes -= _size(candidate)
            self._later.discard(transaction_id)

    def after_block(self) -> None:
        """Make the deferred transactions eligible again."""
        self._later.clear()

    def next_block(self, application: Application, time_s: int) -> Block | None:
        """Build the next block, or return None if no transaction can be included now.

        Permanently invalid transactions are dropped.
        """
        for _ in range(TRIES_MAX):
            batch = self._batch()
            if not batch:
                return None
            proposal, chosen = application.prepare_proposal(batch, time_s)
            in_block = {candidate.transaction.id for candidate in chosen}
            for candidate in batch:
                if candidate.transaction.id not in in_block:
                    self._defer_or_drop(application, candidate)
            if chosen:
                items = [(candidate.transaction.raw, candidate.sealed) for candidate in chosen]
                return Block(proposal.height, proposal.time_s, proposal.parent, items)
        return None

    def _batch(self) -> list[Candidate]:
        return fill_block(
            candidate
            for transaction_id, candidate in self._candidates.items()
            if transaction_id not in self._later
        )

    def _defer_or_drop(self, application: Application, candidate: Candidate) -> None:
        verdict = application.check_tx(candidate)
        if verdict in (Verdict.ACCEPTED, Verdict.NONCE_AHEAD):
            self._later.add(candidate.transaction.id)
        else:
            self.drop(candidate.transaction.id)


def fill_block(candidates: Iterable[Candidate]) -> list[Candidate]:
    """Return the first candidates, as many as fit into one block."""
    batch: list[Candidate] = []
    size = 0
    for candidate in candidates:
        size += _size(candidate)
        if batch and size > BLOCK_BYTES_MAX:
            break
        batch.append(candidate)
    return batch


def _size(candidate: Candidate) -> int:
    return len(candidate.transaction.raw) + len(candidate.sealed) + ITEM_BYTES
