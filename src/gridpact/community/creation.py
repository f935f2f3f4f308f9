"""Creation of a community's folder, with its key, database and ledger."""

from collections.abc import Iterator
from contextlib import closing, contextmanager
from typing import TYPE_CHECKING

from gridpact.community.database.connection import write_database
from gridpact.community.database.consistency import record_ledger_position
from gridpact.community.database.pseudonyms import Pseudonyms, save_pseudonyms
from gridpact.community.office import KEY, LEDGER, SETTINGS
from gridpact.community.settings import PROFILE_FILE
from gridpact.core.errors import InputError, Problem
from gridpact.core.files import write_atomically, written_aside
from gridpact.ledger.rules.genesis import (
    Genesis,
    Limits,
)
from gridpact.node.engine.local import LiveLedger
from gridpact.node.signer.keyfile import new_key
from gridpact.node.storage.store import LedgerStore

if TYPE_CHECKING:
    from pathlib import Path


LIMITS = Limits(
    envelope_bytes=4096, payload_bytes=250_000, block_transactions=10_000, slots_per_phase=4096
)


def require_empty(folder: Path) -> None:
    """Raise InputError unless the folder is absent or empty."""
    if folder.exists() and (not folder.is_dir() or any(folder.iterdir())):
        raise InputError([Problem(str(folder), "is not empty; choose a new folder")])


@contextmanager
def create_folder(
    folder: Path, settings: str, passphrase: bytes | None, profile: Path | None
) -> Iterator[Path]:
    """Yield a temporary folder with the settings and a new office key, which becomes `folder`."""
    require_empty(folder)
    with written_aside(folder) as aside:
        write_atomically(aside / SETTINGS, settings.encode())
        if profile is not None:
            write_atomically(aside / PROFILE_FILE, profile.read_bytes())
        new_key(aside / KEY, passphrase)
        yield aside


def create_ledger(folder: Path, genesis: Genesis, engine: str) -> None:
    """Create a community's ledger and the office's database."""
    with closing(LedgerStore.create(folder / LEDGER, genesis)) as store:
        LiveLedger(store, engine)  # writes the first state
        record_ledger_position(folder, store)
    if len(genesis.validators) > 1:
        with write_database(folder) as db:
            save_pseudonyms(db, Pseudonyms.create())
