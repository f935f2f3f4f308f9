"""The frozen ledgers that a ledger continues. They are stored beside it."""

from collections.abc import Iterator
from pathlib import Path

from gridpact.ledger.app.genesis_files import genesis_from_json
from gridpact.ledger.rules.genesis import Genesis
from gridpact.node.storage.store import GENESIS

PREDECESSORS = "predecessors"
_NAME_DIGITS = 16


def name_predecessor(chain: bytes) -> str:
    """Return the name of the folder of the frozen ledger with this genesis hash."""
    return chain.hex()[:_NAME_DIGITS]


def locate_predecessor(ledger: Path, genesis: Genesis) -> Path | None:
    """Return the folder in which a ledger's predecessor belongs, or None if it has none."""
    if genesis.succession is None:
        return None
    parent = ledger.resolve().parent
    shelf = parent if parent.name == PREDECESSORS else parent / PREDECESSORS
    return shelf / name_predecessor(genesis.succession.chain)


def list_predecessors(ledger: Path, genesis: Genesis) -> Iterator[Path]:
    """Yield the folders of a ledger's predecessors, the latest first, until one is missing."""
    seen = set()
    while (folder := locate_predecessor(ledger, genesis)) and (folder / GENESIS).is_file():
        if folder in seen:  # only edited files form a cycle
            return
        seen.add(folder)
        yield folder
        genesis = genesis_from_json((folder / GENESIS).read_bytes(), str(folder / GENESIS))
