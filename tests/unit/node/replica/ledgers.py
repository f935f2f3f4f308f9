"""Validators' ledgers on disk, their blocks, and the bench that signs their transactions."""

from collections.abc import Iterable
from pathlib import Path

from tests.support.ledger_harness import Bench, Signed
from tests.unit.node.cometbft.dialogue import blocks_of_a_slot

from gridpact.ledger.app.application import Candidate
from gridpact.ledger.kernel.blocks import Receipt
from gridpact.node import LedgerStore
from gridpact.node.replica.blocks import Block
from gridpact.node.replica.mempool import Pool
from gridpact.node.replica.replicated_ledger import ReplicatedLedger


def new_ledger(folder: Path, bench: Bench, engine: str = "raft") -> ReplicatedLedger:
    return ReplicatedLedger(LedgerStore.create(folder, bench.genesis), engine)


def reopen(ledger: ReplicatedLedger) -> ReplicatedLedger:
    """Close a ledger and open its folder again."""
    ledger.close()
    return ReplicatedLedger(LedgerStore.open(ledger.store.folder), "raft")


def block_of(ledger: ReplicatedLedger, *transactions: Signed, time_s: int = 1) -> Block:
    """Build the next block from these transactions, without validating them."""
    point = ledger.point
    return Block(point.height + 1, time_s, point.record, list(transactions))


def propose_block(ledger: ReplicatedLedger, *transactions: Signed, time_s: int = 1) -> Block | None:
    """Build the next block as a leader would."""
    pool = Pool()
    for signed in transactions:
        candidate = ledger.checked.candidate(*signed)
        assert isinstance(candidate, Candidate)
        pool.add(candidate)
    return pool.next_block(ledger.application, time_s)


def a_slot_of_blocks(ledger: ReplicatedLedger, bench: Bench) -> list[Block]:
    """Execute a slot of two members on a ledger, block by block."""
    return [execute_block(ledger, transactions) for transactions in blocks_of_a_slot(bench)]


def execute_block(ledger: ReplicatedLedger, transactions: Iterable[Signed]) -> Block:
    block = block_of(ledger, *transactions, time_s=ledger.application.height + 1)
    assert ledger.execute(block) is not None
    return block


def receipt_in(ledger: ReplicatedLedger, transaction_id: bytes) -> Receipt | None:
    location = ledger.store.find_transaction(transaction_id)
    return None if location is None else location[1]


def on_disk(ledger: ReplicatedLedger) -> list[str]:
    """Return the complete contents of the ledger's database."""
    return list(ledger.store._db.iterdump())
