"""Identification of the engine that created a ledger, and its initial engine state."""

from gridpact.consensus.engines import ENGINES
from gridpact.core.errors import InputError, Problem, StoreError
from gridpact.ledger.kernel.blocks import EngineState
from gridpact.ledger.kernel.versions import newer_gridpact
from gridpact.ledger.rules.genesis import Genesis
from gridpact.node.storage.tables import LedgerTables

EMBEDDED = "embedded"
MEMORY = "memory"
COMETBFT = "cometbft"


def engine_state(genesis: Genesis, engine: str) -> EngineState:
    """Return the state of an engine at height 0."""
    validators = sorted((v.party, v.weight) for v in genesis.validators)
    return EngineState(engine, 0, 0, validators)


def require_engine(store: LedgerTables, engine: str) -> None:
    """Raise InputError if another engine created the ledger's blocks."""
    if store.height() and (creator := stored_engine(store)) != engine:
        text = f"was created by the engine {creator}, not by {engine}; start with an empty folder"
        raise InputError([Problem(str(store.folder), text)])


def stored_engine(store: LedgerTables) -> str:
    """Return the engine that the last block names; the embedded one before the first block.

    Raises:
        StoreError: an engine that this release does not know, or a damaged record.
    """
    tip = store.tip()
    engine = EMBEDDED if tip is None else store.record(tip[0]).engine
    if engine not in ENGINES:
        raise StoreError(
            f"{store.folder}: was created by the unknown engine {engine!r}; the known engines are "
            f"{', '.join(ENGINES)}; {newer_gridpact(store.last_writer)}"
        )
    return engine
