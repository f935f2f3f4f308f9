"""Creation of a community's folder, with its key, database and ledger."""

from __future__ import annotations

from collections.abc import Callable, Iterator
from contextlib import closing, contextmanager
from typing import TYPE_CHECKING

from gridpact.community.database.connection import write_database
from gridpact.community.database.consistency import record_ledger_position
from gridpact.community.database.pseudonyms import Pseudonyms, save_pseudonyms
from gridpact.community.office import INTERVAL_S, KEY, LEDGER, MARKET, OFFICE, SETTINGS
from gridpact.community.settings import PROFILE_FILE, SHARING, read_settings
from gridpact.core.errors import InputError, Problem
from gridpact.core.files import write_atomically, written_aside
from gridpact.core.model import Role
from gridpact.ledger.app.genesis_files import GENESIS_VERSION
from gridpact.ledger.rules.genesis import (
    FallbackRule,
    Genesis,
    GenesisParty,
    Limits,
    Market,
    Validator,
)
from gridpact.ledger.rules.interfaces import RULES_VERSION
from gridpact.markets.sharing.rules import (
    MIDDLE,
    SharingKey,
    SharingRules,
)
from gridpact.node.engine.identity import EMBEDDED
from gridpact.node.engine.local import LiveLedger
from gridpact.node.signer.keyfile import new_key, public_key
from gridpact.node.storage.store import LedgerStore

if TYPE_CHECKING:
    from pathlib import Path


_ROLES = Role.OPERATOR | Role.METERING_OPERATOR | Role.VALIDATOR


LIMITS = Limits(
    envelope_bytes=4096, payload_bytes=250_000, block_transactions=10_000, slots_per_phase=4096
)


def create(
    folder: Path,
    settings: str,
    key: SharingKey,
    passphrase: bytes | None,
    finish: Callable[[Path], None] = lambda _: None,
    profile: Path | None = None,
) -> None:
    """Create a community's folder atomically.

    Args:
        settings: text of its `community.toml`.
        key: the permanent key by which energy is shared.
        passphrase: encrypts the office's key; with None, anyone who can read the folder can sign.
        finish: called with the temporary folder just before it is renamed.
        profile: the community's own tax profile, which is copied into the folder.
    Raises:
        InputError: the folder is not empty, or the passphrase is empty.
    """
    with create_folder(folder, settings, passphrase, profile) as aside:
        market = Market(MARKET, INTERVAL_S, SHARING, SharingRules(key, MIDDLE, [], []))
        genesis = Genesis(
            version=GENESIS_VERSION,
            app_version=RULES_VERSION,
            chain=MARKET,
            currency=read_settings(aside / SETTINGS).currency,
            network="",
            previous=b"",
            markets=[market],
            parties=[GenesisParty(OFFICE, public_key(aside / KEY), int(_ROLES))],
            validators=[Validator(OFFICE, 1)],
            limits=LIMITS,
            fallback=FallbackRule(quorum=1, delay_s=86_400),
        )
        create_ledger(aside, genesis, EMBEDDED)
        finish(aside)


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
