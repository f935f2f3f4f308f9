"""The audit of the link between a successor chain and its frozen predecessor."""

from collections.abc import Iterator

from gridpact.core.codec import decode
from gridpact.ledger.app.genesis_files import genesis_hash
from gridpact.ledger.rules.genesis import Genesis
from gridpact.ledger.succession.types import HANDOVER, Handover
from gridpact.node.storage.store import LedgerStore


def check_link(successor: Genesis, predecessor: LedgerStore) -> Iterator[str]:
    """Yield the mismatches between a successor's genesis and its predecessor's final state.

    The replays of the two ledgers prove the rest: the predecessor's that its root is that of its
    final state, and the successor's that it imported exactly the entries under that root.
    """
    link = successor.succession
    tip = predecessor.last_filled()  # Validators may prove the freeze with an empty block.
    if link is None or link.chain != genesis_hash(predecessor.genesis):
        yield "it is not the predecessor that its successor's genesis names"
        return
    if tip is None or tip[1] != successor.previous:
        yield f"its last block is not {successor.previous.hex()}, which its successor names"
    if (handover := predecessor.encoded_value(HANDOVER)) is None:
        yield "it is not frozen"
    elif decode(Handover, handover).root != link.root:
        yield "the entries that its successor carries over differ from its final state"
