"""The `memory` engine: the market rules without a ledger, for runs that need only the outcome.

Transactions are executed on submission. Nothing is signed, hashed into a tree or written to disk,
so a run cannot be proved, audited or continued.
"""

from collections import defaultdict
from collections.abc import Iterable, Sequence
from typing import cast

from nacl.bindings import crypto_sign_BYTES

from gridpact.core.codec import Wire
from gridpact.core.errors import InputError, Problem
from gridpact.core.model import LedgerResult, Verdict, uses_nonce
from gridpact.ledger.app.application import Application, Candidate
from gridpact.ledger.app.decoder import verify_payload_hash
from gridpact.ledger.kernel import Entry
from gridpact.ledger.kernel.blocks import Receipt
from gridpact.ledger.kernel.envelope import SALT_BYTES
from gridpact.ledger.kernel.memory_state import PlainDraft, PlainState
from gridpact.ledger.rules.genesis import Genesis
from gridpact.node.engine.identity import MEMORY, engine_state
from gridpact.node.engine.port import QueryResult, Refusal
from gridpact.node.transactions.wallet import Wallet


class UnsignedWallet(Wallet):
    """Writes transactions with zeros in place of signatures and salts."""

    def sign(self, sender: str, digest: bytes) -> bytes:
        """Return a signature of zeros."""
        return bytes(crypto_sign_BYTES)

    def salt(self, sender: str, nonce: int) -> bytes:
        """Return a salt of zeros."""
        return bytes(SALT_BYTES)


class MemoryEngine:
    """The engine port over an in-memory state; it also serves as the `RunLedger` of a run."""

    def __init__(self, genesis: Genesis) -> None:
        """Initialise the state from the genesis."""
        self._application = Application(
            genesis, engine_state(genesis, MEMORY), lambda *_: True, PlainState
        )
        self._application.init_chain()
        self._receipts: dict[bytes, Receipt | Refusal] = {}
        """Receipts that have not been collected yet."""
        self._records: dict[str, list[Wire]] = defaultdict(list)
        """Personal records by series."""
        self._transactions = self._envelope_bytes = self._payload_bytes = 0

    @property
    def genesis_hash(self) -> bytes:
        """Genesis hash, which identifies the chain."""
        return self._application.genesis_hash

    @property
    def application(self) -> Application:
        """The in-memory application."""
        return self._application

    async def submit(self, envelope: bytes, payload: bytes) -> Verdict:
        """Execute a transaction immediately, or return the verdict that rejects it."""
        application = self._application
        transaction = application.readable(envelope)
        if isinstance(transaction, Verdict):
            return transaction
        verdict = verify_payload_hash(transaction, payload, application.rules)
        if verdict != Verdict.ACCEPTED:
            return verdict
        if application.is_early(transaction, 0):
            return Verdict.TOO_EARLY
        candidate = Candidate(transaction, payload, b"", signature_good=True)
        verdict, draft, postings = application.execute(candidate)
        if not uses_nonce(verdict):
            return verdict
        if isinstance(draft, PlainDraft):
            for series, values in draft.records:
                self._records[series].extend(values)
        self._receipts[transaction.id] = Receipt(transaction.id, int(verdict), postings)
        self._transactions += 1
        self._envelope_bytes += len(envelope)
        self._payload_bytes += len(payload)
        return Verdict.ACCEPTED

    async def receipts(self, ids: Sequence[bytes]) -> list[Receipt | Refusal]:
        """Return the receipts of transactions; each can be collected only once."""
        return [self._receipts.pop(transaction_id) for transaction_id in ids]

    async def values(self, keys: Sequence[str]) -> list[Wire | None]:
        """Return the state value of each key, or None where there is none."""
        entries = map(self._application.state.entries.get, keys)
        return [None if entry is None else entry.value for entry in entries]

    async def query(self, key: str) -> QueryResult:
        """Raise InputError, because this engine has no proofs."""
        raise InputError(
            [Problem(key, f"the engine {MEMORY} cannot create proofs; use another engine")]
        )

    def entries(self) -> Iterable[tuple[str, Entry]]:
        """Return all state entries with their keys."""
        return self._application.state.entries.items()

    def read[WireType: Wire](self, series: str, line_type: type[WireType]) -> Sequence[WireType]:
        """Return the personal records of one series, such as a bill's lines, in order."""
        return cast("list[WireType]", self._records[series])

    def lines[WireType: Wire](
        self, series: str, length: int, line_type: type[WireType]
    ) -> Sequence[WireType]:
        """Return all lines of a series, such as one bill; `length` is ignored."""
        return self.read(series, line_type)

    def summary(self) -> LedgerResult:
        """Return the transaction count; without a chain there is no height, root or folder."""
        return LedgerResult(None, 0, self._transactions, "", "", "")

    def sizes(self) -> dict[str, int]:
        """Return the bytes of all envelopes and payloads; the store size is zero."""
        return {"envelopes": self._envelope_bytes, "payloads": self._payload_bytes, "store": 0}
