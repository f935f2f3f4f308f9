"""The embedded engine's batch mode, for simulations that read their ledger only afterwards.

A transaction is executed on submission, and its receipt is returned before its block is stored.
Blocks are sealed as late as their validity allows. The ledger is an ordinary embedded one, but a
killed process loses the open block, so nothing that serves real members may use this engine.
"""

import time
from collections.abc import AsyncIterator, Sequence
from contextlib import asynccontextmanager, closing
from pathlib import Path

from gridpact.core.codec import Wire
from gridpact.core.errors import InputError, Problem
from gridpact.core.model import Verdict
from gridpact.ledger.app.application import Application, Candidate
from gridpact.ledger.kernel.blocks import FORMAT_VERSION, Proposal, Receipt
from gridpact.ledger.kernel.envelope import Transaction
from gridpact.ledger.rules.genesis import Genesis
from gridpact.ledger.rules.keys import RULES, VOTING
from gridpact.node.engine.identity import EMBEDDED, engine_state
from gridpact.node.engine.port import QueryResult, Refusal
from gridpact.node.engine.signature_worker import verify_signature
from gridpact.node.storage.store import LedgerStore
from gridpact.node.transactions.keys import SimulatedKeys
from gridpact.node.transactions.wallet import Wallet

BLOCK_BYTES_MAX = 4 * 2**20
"""Maximum size of a block's envelopes and payloads, which bounds the memory of run and audit."""
HEADER_TIME_S = 0
"""Header time of all blocks, because a simulation has no clock."""


class BatchEngine:
    """The engine port over a new ledger, with few and large blocks."""

    def __init__(self, store: LedgerStore) -> None:
        """Initialise an empty store from its genesis."""
        self.store = store
        self.application, self._at_last_block = (
            Application(store.genesis, engine_state(store.genesis, EMBEDDED), verify_signature)
            for _ in range(2)
        )
        store.save_initial(self.application.init_chain())
        self._at_last_block.init_chain()
        self.execution_s = 0.0
        """Time spent executing transactions and storing blocks."""
        self._own_signatures: dict[bytes, tuple[bytes, bytes]] = {}
        """(public key, digest) of each signature that a `BatchWallet` has made for submission."""
        self._receipts: dict[bytes, Receipt] = {}
        """Receipts that have not been collected yet."""
        self._open_block()

    def _open_block(self) -> None:
        self._block = self.application.open_block(HEADER_TIME_S)
        self._candidates: list[Candidate] = []
        self._block_bytes = 0

    @property
    def genesis_hash(self) -> bytes:
        """Genesis hash, which identifies the chain."""
        return self.application.genesis_hash

    def trust(self, public_key: bytes, digest: bytes, signature: bytes) -> None:
        """Skip the verification of a signature that this process has just made with this key."""
        self._own_signatures[signature] = (public_key, digest)

    async def submit(self, envelope: bytes, payload: bytes) -> Verdict:
        """Execute a transaction immediately, or return the verdict that rejects it.

        Raises:
            StoreError: the previous block could not be stored; the transaction was not executed.
        """
        started = time.perf_counter()
        verdict = self._execute(envelope, payload)
        self.execution_s += time.perf_counter() - started
        return verdict

    def _execute(self, envelope: bytes, payload: bytes) -> Verdict:
        application = self.application
        transaction = application.readable(envelope)
        if isinstance(transaction, Verdict):
            return transaction
        candidate = self._check_signature(transaction, payload)
        if application.is_early(transaction, HEADER_TIME_S):
            return Verdict.TOO_EARLY
        if verdict := application.validate_candidate(candidate, None):
            return verdict
        size = len(envelope) + len(payload)
        if not self._fits_block(candidate, size):
            self._seal()
        application.execute_in(self._block, candidate)
        self._candidates.append(candidate)
        self._block_bytes += size
        self._receipts[transaction.id] = self._block.receipts[-1]
        return Verdict.ACCEPTED

    def _check_signature(self, transaction: Transaction, payload: bytes) -> Candidate:
        signature = transaction.envelope.signature
        key, digest = self._own_signatures.pop(signature, (b"", b""))
        if digest == transaction.digest:
            # If the ledger has a different key for the sender, the application verifies again.
            return Candidate(transaction, payload, key, signature_good=True)
        party = self.application.party(transaction.envelope.sender)
        if party is None:
            return Candidate(transaction, payload, b"", signature_good=False)
        is_good = verify_signature(party.public_key, transaction.digest, signature)
        return Candidate(transaction, payload, party.public_key, is_good)

    def _fits_block(self, candidate: Candidate, size: int) -> bool:
        """Return whether a replica would vote for the open block with this transaction added.

        Replicas and auditors validate a block against the state before it. For example, a key
        that the open block registers or rotates can sign only in the next block.
        """
        before, transaction = self._at_last_block, candidate.transaction
        return (
            len(self._candidates) < before.genesis.limits.block_transactions
            and self._block_bytes + size <= BLOCK_BYTES_MAX
            and RULES not in self._block.changes  # the former rules lack the newer types
            and VOTING not in self._block.changes  # a record names one validator set
            and not before.is_early(transaction, HEADER_TIME_S)
            and before.check_tx(candidate, transaction.envelope.nonce - 1) == Verdict.ACCEPTED
        )

    def seal(self) -> None:
        """Store the open block, unless it is empty.

        Raises:
            StoreError: the block could not be stored, and stays open.
        """
        started = time.perf_counter()
        self._seal()
        self.execution_s += time.perf_counter() - started

    def _seal(self) -> None:
        if not self._candidates:
            return
        application = self.application
        envelopes = [candidate.transaction.raw for candidate in self._candidates]
        height, parent = application.height + 1, application.last_hash
        proposal = Proposal(FORMAT_VERSION, height, HEADER_TIME_S, parent, envelopes)
        stored = self._at_last_block.state
        # Many entries, such as orders, are created and deleted within the block and need no work.
        self._block.changes = {
            key: entry
            for key, entry in self._block.changes.items()
            if entry is not None or key in stored.entries
        }
        result = application.seal_block(self._block, proposal)
        self.store.save_block(proposal, self._candidates, result)
        application.commit(result)
        draft = stored.draft(application.phase)
        for key, entry in result.changes.items():
            if entry is None:
                draft.delete(key)
            else:
                draft.adopt(key, entry)
        draft.commit()
        self._open_block()

    async def receipts(self, ids: Sequence[bytes]) -> list[Receipt | Refusal]:
        """Return the receipts of transactions, stored or not; each can be collected only once."""
        return [self._receipts.pop(transaction_id) for transaction_id in ids]

    async def values(self, keys: Sequence[str]) -> list[Wire | None]:
        """Return the state value of each key, or None where there is none."""
        entries = map(self.application.state.entries.get, keys)
        return [None if entry is None else entry.value for entry in entries]

    async def query(self, key: str) -> QueryResult:
        """Seal the open block, and return a state entry with its proof against that block."""
        self.seal()
        if self.application.height == 0:
            raise InputError([Problem(key, "nothing can be proved before the first block")])
        return QueryResult(self.store.record(self.application.height), *self.application.query(key))


class BatchWallet(Wallet):
    """A wallet whose signatures its engine need not verify."""

    def __init__(self, keys: SimulatedKeys, engine: BatchEngine) -> None:
        super().__init__(keys, engine.genesis_hash)
        self._engine = engine

    def sign(self, sender: str, digest: bytes) -> bytes:
        """Return the sender's signature of a digest, and announce it to the engine."""
        signature = super().sign(sender, digest)
        self._engine.trust(self.keys.pair(sender)[0], digest, signature)
        return signature


@asynccontextmanager
async def batch_engine(folder: Path, genesis: Genesis) -> AsyncIterator[BatchEngine]:
    """Run a batch engine on a new ledger; the last block is stored when the `with` block ends.

    After an error or an interrupt, the open block is dropped, because it may hold half a
    transaction. The ledger then ends with the previous block.

    Raises:
        InputError: the folder is not empty.
        StoreError: a write failed.
    """
    with closing(LedgerStore.create(folder, genesis)) as store:
        store.sync_late()
        engine = BatchEngine(store)
        yield engine
        engine.seal()
