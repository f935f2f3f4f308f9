"""Receipts, reads and proofs, shared by all engines that hold the ledger in their own process."""

from abc import ABC, abstractmethod
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, field

from gridpact.consensus.protocol import Leadership
from gridpact.core.codec import Wire
from gridpact.core.errors import InputError, Problem
from gridpact.core.model import Verdict
from gridpact.ledger.app.application import Application
from gridpact.ledger.app.transaction_types import LEAVES
from gridpact.ledger.kernel import Entry
from gridpact.ledger.kernel.blocks import Receipt
from gridpact.ledger.kernel.envelope import Transaction
from gridpact.ledger.kernel.namespaces import of_slot
from gridpact.node.engine.clock import describe_lag, read_header_time_s
from gridpact.node.engine.identity import engine_state
from gridpact.node.engine.intake import Intake, Outcome
from gridpact.node.engine.port import QueryResult
from gridpact.node.engine.signature_worker import verify_signature
from gridpact.node.storage.integrity import check_root, check_soundness
from gridpact.node.storage.store import LedgerStore

PACKED_NAMESPACES = frozenset(name for name, leaf in LEAVES.items() if leaf.group is of_slot)
"""Namespaces whose entries the state keeps encoded until they are read."""


@dataclass(slots=True)
class ResidentState:
    """The state of an idle ledger, which a program keeps in memory between its writes."""

    application: Application | None = None
    """The application after the last write. It is used only if no other block has followed."""
    known: Mapping[str, Entry] = field(default_factory=dict)
    """Entries that the program has decoded, and that need not be decoded again if unchanged."""


class LiveLedger:
    """A store, and the in-memory state at its last block."""

    def __init__(
        self, store: LedgerStore, engine: str, resident: ResidentState | None = None
    ) -> None:
        """Load the application at the height of a store, which may be new.

        Args:
            store: a store that no other process writes.
            engine: the name of the engine that builds its blocks.
            resident: the state of an earlier write, which saves checking and loading the store.

        Raises:
            StoreError: the ledger is corrupt; the message gives the location and the remedy.
        """
        self.engine, self.store = engine, store
        resident = resident or ResidentState()
        # A write that fails may leave the application ahead of the store, so it is taken away.
        earlier, resident.application = resident.application, None
        if earlier is not None and (earlier.height, earlier.last_hash) == store.tip():
            self.application = earlier
        else:
            self._known = resident.known
            self._load()
        self._known = {}

    def _load(self) -> None:
        """Load the state from the store, which may have been replaced."""
        store, genesis = self.store, self.store.genesis
        application = Application(genesis, engine_state(genesis, self.engine), verify_signature)
        self.application = application
        if not store.is_initialised:
            store.save_initial(application.init_chain())
            return
        check_soundness(store)
        tip = store.tip() or (0, application.genesis_hash)
        time_s = store.record(tip[0]).time_s if tip[0] else 0
        # The root covers every byte, so values need not be decoded to find damage.
        application.restore(store.entries(self._known, PACKED_NAMESPACES), *tip, time_s)
        check_root(store, application.state_map.root)


class LocalEngine(ABC):
    """The part of the engine port that needs only a ledger and the pending transactions."""

    def __init__(self, ledger: LiveLedger) -> None:
        self.ledger = ledger
        self._intake = Intake(lambda: ledger.application, self._find_receipt)

    @property
    def store(self) -> LedgerStore:
        """The ledger's store."""
        return self.ledger.store

    @property
    def application(self) -> Application:
        """The ledger's in-memory application."""
        return self.ledger.application

    @property
    def genesis_hash(self) -> bytes:
        """Genesis hash, which identifies the chain."""
        return self.application.genesis_hash

    @property
    def leadership(self) -> Leadership:
        """The current leader and voters; empty for an engine that does not report them."""
        return Leadership(0, "", ready=False)

    @property
    def waiting(self) -> int:
        """Number of admitted transactions without an outcome."""
        return len(self._intake)

    def find_oldest_request(self) -> bytes | int | None:
        """Return the id of the oldest request that waits only for consensus, or None."""
        return next((transaction.id for transaction in self.iterate_due()), None)

    def iterate_due(self) -> Iterator[Transaction]:
        """Yield the pending transactions that wait only for consensus, the oldest first.

        A transaction behind a nonce gap, or before its time, also waits in a healthy network.
        """
        application, time_s = self.application, self.read_time_s()
        for waiting in self._intake:
            transaction, party = waiting.transaction, application.party(waiting.sender)
            is_next = party is not None and transaction.envelope.nonce == party.nonce + 1
            if is_next and not application.is_early(transaction, time_s):
                yield transaction

    def read_time_s(self) -> int:
        """Return the market time, which a block built now would have in its header."""
        return read_header_time_s(self.application)

    def describe_clock_problem(self) -> str:
        """Return a warning if the last block is dated ahead of the local clock, otherwise ""."""
        return describe_lag(self.application)

    def fail(self, error: Exception) -> None:
        """Fail all pending requests and keep the first error."""
        self._intake.fail(error)

    @abstractmethod
    async def submit(self, envelope: bytes, payload: bytes) -> Verdict:
        """Admit a transaction, or return the verdict that rejects it."""

    async def receipts(self, ids: Sequence[bytes]) -> list[Outcome]:
        """Wait until each transaction is durable in a block or rejected."""
        return [await self._intake.outcome(transaction_id) for transaction_id in ids]

    async def values(self, keys: Sequence[str]) -> list[Wire | None]:
        """Return the state value of each key, or None where there is none."""
        await self._until_readable()
        return self._look_up(keys)

    async def read_local_values(self, keys: Sequence[str]) -> list[Wire | None]:
        """Return `values` as of this node's last block, without asking other nodes for theirs."""
        await self._until_between_blocks()
        return self._look_up(keys)

    def _look_up(self, keys: Sequence[str]) -> list[Wire | None]:
        entries = map(self.application.state.entries.get, keys)
        return [None if entry is None else entry.value for entry in entries]

    async def query(self, key: str) -> QueryResult:
        """Return a state entry with its proof; raise InputError before the first block."""
        await self._until_readable()
        height = self.application.height
        if height == 0:
            raise InputError([Problem(key, "nothing can be proved before the first block")])
        entry, proof = self.application.query(key)
        return QueryResult(self.store.record(height), entry, proof)

    async def wait_for_block(self, height: int) -> int:
        """Wait until the ledger is higher than `height`, and return its height."""
        while self.application.height <= height:
            self._intake.check()
            self._intake.block_settled.clear()
            await self._intake.block_settled.wait()
        return self.application.height

    def _find_receipt(self, transaction_id: bytes) -> tuple[int, Receipt] | None:
        return self.store.find_transaction(transaction_id)

    async def _until_readable(self) -> None:
        """Wait until the in-memory state may be read, or raise the engine's error."""
        self._intake.check()

    async def _until_between_blocks(self) -> None:
        """Wait until no block is partly executed; an engine with local reads needs nothing else."""
        await self._until_readable()
