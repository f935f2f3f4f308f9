"""The signing keys that a replica must use and certify, according to the ledger's seats."""

from pathlib import Path

from gridpact.consensus.engines import ENGINES, protocol_of
from gridpact.consensus.state_machine import Finality, Keys, Signer
from gridpact.ledger.app.application import Application
from gridpact.ledger.rules.interfaces import rules_version
from gridpact.ledger.rules.seat_keys import list_retired_keys
from gridpact.ledger.rules.seats import get_seats
from gridpact.ledger.scores.voting import first_weights
from gridpact.node.membership.settings import ReplicaSettings
from gridpact.node.signer.key_ring import select_key


class SwitchingSigner:
    """Implements the consensus `RotatingSigner` with the keys in a signer's folder."""

    def __init__(self, signer: Signer, folder: Path, settings: ReplicaSettings) -> None:
        self._signer, self._folder = signer, folder
        self._first = bytes.fromhex(settings.own.public_key)

    def sign(self, data: bytes) -> bytes:
        """Return the active key's signature over the data."""
        return self._signer.sign(data)

    def use_key(self, key: bytes | None) -> None:
        """Activate a certified key, or on None the key in `node.json`."""
        select_key(self._folder, key or self._first)


def follows_seats(application: Application) -> bool:
    """Return whether the ledger now determines the engine's validators and their keys."""
    version = rules_version(application.rules, application.state.draft(application.phase))
    return ENGINES[application.engine.engine].follows_seats(version)


def list_newcomer_keys(application: Application, weights: tuple[tuple[str, int], ...]) -> Keys:
    """Return the ledger's consensus keys of those voters that the genesis does not name."""
    if not ENGINES[application.engine.engine].weighted:
        return ()  # see `list_rotated_keys`
    return _list_keys(application, dict(weights).keys() - first_weights(application.genesis).keys())


def list_rotated_keys(application: Application) -> Keys:
    """Return the current keys of the active seats that have replaced their first key.

    An engine that selects a committee also lists its newcomers, which may be in reserve at first.
    Raft certifies no keys, because it passes no signature on.
    """
    engine = application.engine.engine
    if not follows_seats(application) or protocol_of(engine).finality is Finality.CRASH:
        return ()
    names = {key.name for key in list_retired_keys(application.state.draft(application.phase))}
    if not ENGINES[engine].weighted:
        seats = dict(application.engine_state.validators)
        names |= seats.keys() - first_weights(application.genesis).keys()
    return _list_keys(application, names)


def _list_keys(application: Application, names: set[str]) -> Keys:
    seats = get_seats(application.genesis, application.state.draft(application.phase)).active
    return tuple(sorted((seat.name, seat.consensus_key) for seat in seats if seat.name in names))
