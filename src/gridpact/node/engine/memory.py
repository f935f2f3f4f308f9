"""The engine `memory`: the rules without a ledger, for runs of which only the outcome counts.

Transactions are executed one by one as they come. Nothing is signed, hashed into a tree or
written to a disk, so nothing can be proved, audited or continued afterwards.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterable, Sequence
from functools import partialmethod
from typing import cast

from gridpact.core.codec import Wire, WireType
from gridpact.core.errors import InputError, Problem
from gridpact.core.model import LedgerResult, Verdict, uses_nonce
from gridpact.ledger.app.application import Application, Candidate, is_early
from gridpact.ledger.app.decoder import judge_payload
from gridpact.ledger.kernel import Entry
from gridpact.ledger.kernel.blocks import Receipt
from gridpact.ledger.kernel.envelope import SALT_BYTES
from gridpact.ledger.kernel.memory_state import PlainDraft, PlainState
from gridpact.ledger.rules.genesis import Genesis
from gridpact.node.client.wallet import Wallet
from gridpact.node.engine.identity import MEMORY, engine_state
from gridpact.node.engine.port import QueryResult, Refusal


class UnsignedWallet(Wallet):
    """Writes transactions with zeros in place of signatures and salts."""

    write = partialmethod(Wallet.write, salt=bytes(SALT_BYTES))

    def signed(self, sender: str, unsigned: bytes) -> bytes:
        """Leave the zeros."""
        return unsigned


class MemoryEngine:
    """The engine port over a state in this process, and what a finished run is read from."""

    def __init__(self, genesis: Genesis) -> None:
        """Begin a market."""
        self._application = Application(
            genesis, engine_state(genesis, MEMORY), lambda *_: True, PlainState
        )
        self._application.init_chain()
        self._receipts: dict[bytes, Receipt | Refusal] = {}
        """Not asked for yet."""
        self._records: dict[str, list[Wire]] = defaultdict(list)
        """Personal records by series."""
        self._transactions = self._envelope_bytes = self._payload_bytes = 0

    @property
    def genesis_hash(self) -> bytes:
        """Name of the chain."""
        return self._application.genesis_hash

    async def submit(self, envelope: bytes, payload: bytes) -> Verdict:
        """See `EnginePort.submit`; the transaction is executed before this returns."""
        application = self._application
        transaction = application.readable(envelope)
        if isinstance(transaction, Verdict):
            return transaction
        verdict = judge_payload(transaction, payload, application.rules)
        if verdict != Verdict.ACCEPTED:
            return verdict
        if is_early(transaction, 0):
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
        """See `EnginePort.receipts`; each is given once."""
        return [self._receipts.pop(transaction_id) for transaction_id in ids]

    async def values(self, keys: Sequence[str]) -> list[Wire | None]:
        """See `EnginePort.values`."""
        entries = map(self._application.state.entries.get, keys)
        return [None if entry is None else entry.value for entry in entries]

    async def query(self, key: str) -> QueryResult:
        """Refuse: nothing here is provable."""
        raise InputError([Problem(key, f"the engine {MEMORY} proves nothing; use another")])

    def entries(self) -> Iterable[tuple[str, Entry]]:
        """See `RunLedger.entries`."""
        return self._application.state.entries.items()

    def read(self, series: str, line_type: type[WireType]) -> Sequence[WireType]:
        """See `RunLedger.read`."""
        return cast("list[WireType]", self._records[series])

    def lines(self, series: str, length: int, line_type: type[WireType]) -> Sequence[WireType]:
        """See `RunLedger.lines`."""
        return self.read(series, line_type)

    def summary(self) -> LedgerResult:
        """See `RunLedger.summary`: there is no chain, so no height, no root and no folder."""
        return LedgerResult(None, 0, self._transactions, "", "", "")

    def sizes(self) -> dict[str, int]:
        """See `RunLedger.sizes`."""
        return {"envelopes": self._envelope_bytes, "payloads": self._payload_bytes, "store": 0}
