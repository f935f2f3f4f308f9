"""Checks of client histories against the final ledgers: durability and linearizability.

A ledger is a single sequence of transactions. A write takes effect at the index of its transaction,
and a read of the height takes effect after the last transaction of that block. Each sender's nonces
form a second, finer sequence. Both orders are known, so they can be compared exactly with real-time
order.
"""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from math import inf
from pathlib import Path

from gridpact.core.codec import sha256
from gridpact.core.model import Verdict
from gridpact.lab.simulator import Violation
from gridpact.lab.simulator.linearizability import Operation, check_linearizable
from gridpact.ledger.kernel.blocks import Receipt, record_hash
from gridpact.node import LedgerStore

SHOWN_MAX = 5
"""Maximum number of violations listed per type; the rest are only counted."""


@dataclass(slots=True)
class Write:
    """A submitted transaction and the outcome that its client received."""

    client: int
    sender: str
    nonce: int
    transaction: bytes
    """Transaction id."""
    began_us: int
    ended_us: float = inf
    receipt: Receipt | None = None
    """Receipt, if the transaction was acknowledged as committed."""
    refusal: Verdict | None = None
    """Verdict, if the transaction was rejected and must never be committed."""


@dataclass(frozen=True, slots=True)
class Read:
    """A completed read and its result."""

    client: int
    sender: str
    """Party whose last nonce was read; empty for a read of the height of a proof's record."""
    found: int
    began_us: int
    ended_us: int


@dataclass(slots=True)
class Chain:
    """The block hashes of a ledger and the position of each transaction."""

    first: int = 1
    """Height of the first stored block; above 1 if the ledger started from a snapshot."""
    records: list[bytes] = field(default_factory=list)
    """Block hashes, starting at the first stored block."""
    places: dict[bytes, tuple[int, Receipt]] = field(default_factory=dict)
    """Maps a transaction id to (position among all transactions, receipt)."""
    lengths: list[int] = field(default_factory=lambda: [0])
    """Cumulative transaction count: 0 before the first block, then one entry per block."""

    @property
    def height(self) -> int:
        """Height of the last block."""
        return self.first - 1 + len(self.records)


def read_chain(ledger: Path) -> Chain:
    """Read the chain of a ledger, which a validator may be using.

    Raises:
        GridpactError: no ledger, or it cannot be read.
    """
    chain = Chain()
    store = LedgerStore.open(ledger, writable=False)
    try:
        with store.one_moment():
            base = store.base()
            chain.first = 1 if base is None else base.first
            for height in range(chain.first, store.height() + 1):
                chain.records.append(record_hash(store.record(height)))
                for row in store.transactions(height):
                    transaction = sha256(row.envelope)
                    receipt = Receipt(transaction, row.verdict, row.postings_hash)
                    chain.places[transaction] = (len(chain.places) + 1, receipt)
                chain.lengths.append(len(chain.places))
    finally:
        store.close()
    return chain


def whole_chain(chains: Mapping[str, Chain]) -> Chain:
    """Return the chain whose stored blocks reach back furthest, ideally to block 1."""
    return min(chains.values(), key=lambda chain: chain.first)


def list_divergences(chains: Mapping[str, Chain]) -> list[str]:
    """Describe each chain that differs from the others; at least one must have all blocks."""
    first = whole_chain(chains)
    # The ledgers are read one after another, so a later one may have an extra block.
    last = min(chain.height for chain in chains.values())
    return [
        f"blocks: {name} diverges from the other validators"
        for name, chain in chains.items()
        if chain.records[: last + 1 - chain.first] != first.records[chain.first - 1 : last]
    ]


class History:
    """All writes and reads of the clients."""

    def __init__(self) -> None:
        self.writes: list[Write] = []
        self.reads: list[Read] = []

    @property
    def acknowledged(self) -> int:
        """Number of transactions for which a client received a receipt."""
        return sum(write.receipt is not None for write in self.writes)

    def list_lost_writes(self, chain: Chain, whole: Chain) -> list[Write]:
        """Return acknowledged writes that a ledger lacks or holds with a different receipt.

        Args:
            chain: the ledger to check.
            whole: a chain with all blocks; its transactions below `chain.first` do not count as
                lost.
        """
        before = whole.lengths[chain.first - 1]
        return [
            write
            for write in self.writes
            if write.receipt is not None
            and chain.places.get(write.transaction, (0, None))[1] != write.receipt
            and not 0 < whole.places.get(write.transaction, (0, None))[0] <= before
        ]

    def rejected_but_committed(self, chain: Chain) -> list[Write]:
        """Return finally rejected transactions that a ledger nevertheless contains."""
        return [
            write
            for write in self.writes
            if write.refusal is not None and write.transaction in chain.places
        ]

    def violations(self, chains: Mapping[str, Chain]) -> list[str]:
        """Return contradictions between the history and ledgers that have reached the same height.

        Args:
            chains: chain of each validator; at least one has all blocks.
        """
        problems, first = list_divergences(chains), whole_chain(chains)
        for name, chain in chains.items():
            problems += _format_violations(
                f"lost: {name} lacks an acknowledged transaction",
                self.list_lost_writes(chain, first),
            )
            problems += _format_violations(
                f"rejected, but in a block of {name}", self.rejected_but_committed(chain)
            )
        try:
            check_linearizable(self._list_operations(first))
            for sender in sorted({write.sender for write in self.writes}):
                check_linearizable(self._nonce_operations(sender, first))
        except Violation as error:
            problems.append(str(error))
        except IndexError:
            problems.append(f"a read saw a height above {first.height}, the last one")
        return problems

    def _list_operations(self, chain: Chain) -> list[Operation]:
        """Model the history as operations on an append-only list of transactions."""
        operations = []
        for write in self.writes:
            place, _ = chain.places.get(write.transaction, (-1, None))
            operations.append(_operation(write, place, b"w"))
        operations += [
            _operation(read, chain.lengths[read.found], b"")
            for read in self.reads
            if not read.sender
        ]
        return operations

    def _nonce_operations(self, sender: str, chain: Chain) -> list[Operation]:
        """Model the history of one sender's nonce as operations on a register."""
        operations = [
            _operation(write, write.nonce, b"w")
            for write in self.writes
            if write.sender == sender and write.transaction in chain.places
        ]
        operations += [
            _operation(read, read.found, b"") for read in self.reads if read.sender == sender
        ]
        return operations


def _operation(event: Write | Read, position: int, payload: bytes) -> Operation:
    operation = Operation(event.client, event.began_us, payload)
    operation.ended_us, operation.height = event.ended_us, position
    return operation


def _format_violations(title: str, writes: Sequence[Write]) -> list[str]:
    lines = [
        f"{title}: {write.sender} nonce {write.nonce}, {write.transaction.hex()[:16]}, client "
        f"{write.client}, {write.began_us}..{write.ended_us} us"
        for write in writes[:SHOWN_MAX]
    ]
    if len(writes) > SHOWN_MAX:
        lines.append(f"{title}: {len(writes) - SHOWN_MAX} more")
    return lines
