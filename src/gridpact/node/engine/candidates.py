"""Cache of decoded transactions and their signature checks."""

from collections.abc import Callable, Iterable, Sequence

from gridpact.core.codec import sha256
from gridpact.core.model import Verdict
from gridpact.ledger.app.application import Application, Candidate, UndecodableTransaction
from gridpact.ledger.kernel.envelope import Transaction
from gridpact.node.engine.signature_worker import verify_signature

CHECKED_MAX = 100_000
CHECKED_BYTES_MAX = 256 * 2**20
"""Cache size. The oldest entry is evicted, because some transactions are never committed."""


class CandidateCache:
    """Caches decoded and verified transactions until they are committed or rejected."""

    def __init__(self, application: Callable[[], Application]) -> None:
        """Start empty; `application` returns the state with the senders' current keys."""
        self._application = application
        self._known: dict[bytes, Candidate] = {}
        self._bytes = 0

    def readable(self, raw: bytes) -> Transaction | Verdict:
        """Decode a transaction, or return the verdict that rejects it."""
        known = self._known.get(sha256(raw))
        return known.transaction if known is not None else self._application().readable(raw)

    def candidate(self, raw: bytes, sealed: bytes) -> Candidate | UndecodableTransaction:
        """Decode a transaction and `verify` it."""
        return self.candidates([(raw, sealed)])[0]

    def candidates(
        self, items: Sequence[tuple[bytes, bytes]]
    ) -> list[Candidate | UndecodableTransaction]:
        """Decode and `verify` envelopes with their payloads."""
        # Two passes are faster than one, because libsodium displaces the interpreter from the CPU's
        # caches.
        decoded = [self.readable(raw) for raw, _ in items]
        return [
            self.verify(transaction, sealed)
            if isinstance(transaction, Transaction)
            else UndecodableTransaction(sha256(raw), transaction)
            for transaction, (raw, sealed) in zip(decoded, items, strict=True)
        ]

    def verify(self, transaction: Transaction, sealed: bytes) -> Candidate:
        """Return a transaction with its payload and the result of its signature check.

        A cached result is reused only if it was computed under the sender's current key.
        """
        known = self._known.get(transaction.id)
        party = self._application().party(transaction.envelope.sender)
        key = party.public_key if party is not None else b""
        if known is not None and known.checked_key == key:
            if known.sealed == sealed:
                return known
            good = known.signature_good
        else:
            signature = transaction.envelope.signature
            good = bool(key) and verify_signature(key, transaction.digest, signature)
        candidate = Candidate(transaction, sealed, key, good)
        if key:
            self._bytes += len(sealed)
            self._bytes += len(transaction.raw) if known is None else -len(known.sealed)
            self._known[transaction.id] = candidate
            while len(self._known) > CHECKED_MAX or self._bytes > CHECKED_BYTES_MAX:
                self.forget([next(iter(self._known))])
        return candidate

    def forget(self, ids: Iterable[bytes]) -> None:
        """Remove transactions that will not be needed again."""
        for transaction_id in ids:
            if (known := self._known.pop(transaction_id, None)) is not None:
                self._bytes -= len(known.transaction.raw) + len(known.sealed)
