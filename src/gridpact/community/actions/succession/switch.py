"""A stopped validator's change from a frozen chain to its successor, which survives a crash."""

from contextlib import closing, suppress
from typing import TYPE_CHECKING

from gridpact.community.actions.succession.move import install_files
from gridpact.community.actions.succession.successor import derive_genesis
from gridpact.community.office import LEDGER, is_moving
from gridpact.core.codec import CodecError, Wire, decode, encode
from gridpact.core.files import sync_folder, write_durably, written_aside
from gridpact.core.log import get_logger
from gridpact.ledger.policy.moves import PAUSE, Pause
from gridpact.node.engine.identity import stored_engine
from gridpact.node.membership.layout import ENDING
from gridpact.node.relocation import install_home, retire_chain, write_successor_home
from gridpact.node.replica.blocks import Block
from gridpact.node.replica.replicated_ledger import ReplicatedLedger
from gridpact.node.storage.errors import store_errors
from gridpact.node.storage.store import LedgerStore
from gridpact.operations.view import StoreView

if TYPE_CHECKING:
    from pathlib import Path

STAGING = ".successor"
"""Folder in which a validator prepares its move. It has personal data until the import ends."""
CONFIRMATION = "confirmation"
_PREPARED = "prepared"
_INSTALLING = "installing"
"""The name that the prepared folder gets once the old chain's files are gone."""
_ENDING_BYTES_MAX = 2**19

_log = get_logger(__name__)


class Ending(Wire, frozen=True):
    """The blocks after the pause, up to the freeze. They have no personal data."""

    blocks: list[Block]


def switch_chain(home: Path) -> None:
    """Continue with the successor if the validator's ledger is frozen, or finish doing so."""
    prepared = home / STAGING / _PREPARED
    installing = home / STAGING / _INSTALLING
    with store_errors(home):
        is_begun = prepared.exists() or installing.exists()
        if not is_begun and (home / STAGING).is_dir() and (home / LEDGER).is_dir():
            with closing(LedgerStore.open(home / LEDGER)) as store:
                _prepare(home, store)
        if prepared.exists():
            retire_chain(home)
            prepared.rename(installing)
            sync_folder(home / STAGING)
        if installing.exists():
            # The successor's own move may pause at the same height, and needs a new confirmation.
            (home / STAGING / CONFIRMATION).unlink(missing_ok=True)
            install_home(home, installing)
            if is_moving(home):
                install_files(home)
            installing.rmdir()
            _log.info("validator moved to the successor chain")


def _prepare(home: Path, store: LedgerStore) -> None:
    if store.encoded_value(PAUSE) is None:
        return
    ledger = ReplicatedLedger(store, stored_engine(store))
    if (fetched := home / STAGING / ENDING).is_file():
        with suppress(CodecError):
            for block in decode(Ending, fetched.read_bytes()).blocks:
                ledger.execute(block)
        fetched.unlink()
    view = StoreView(store)
    pause = view.get(PAUSE, Pause)
    if pause is None or not pause.is_complete:
        return
    height, previous = store.last_filled() or (0, b"")
    if not (record := store.record(height)).transactions:  # a snapshot of the proving block
        previous = record.parent
    genesis = derive_genesis(view, pause.changes, pause.confirmations, previous)
    blocks = ledger.blocks(pause.height + 1, height - pause.height, _ENDING_BYTES_MAX)
    with written_aside(home / STAGING / _PREPARED) as aside:
        write_successor_home(home, aside, genesis, pause.changes.engine)
        write_durably(aside / ENDING, encode(Ending(blocks)) if blocks else b"")
        for folder in filter(lambda path: path.is_dir(), (aside, *aside.rglob("*"))):
            sync_folder(folder)
