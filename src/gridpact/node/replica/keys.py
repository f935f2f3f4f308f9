"""The signing keys that a replica must use and certify, according to the ledger's seats."""

from __future__ import annotations

from pathlib import Path

from gridpact.consensus.engines import ENGINES
from gridpact.consensus.state_machine import Keys, Signer
from gridpact.ledger.rules.seat_keys import list_retired_keys
from gridpact.ledger.rules.seats import get_seats
from gridpact.node.membership.settings import ReplicaSettings
from gridpact.node.replica.replicated_ledger import ReplicatedLedger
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


def list_rotated_keys(ledger: ReplicatedLedger) -> Keys:
    """Return the current keys of the active seats that have replaced their first key."""
    application = ledger.application
    state = application.state.draft(application.phase)
    names = {retired.name for retired in list_retired_keys(state)}
    if not names or not ENGINES[ledger.engine].changes_seats:
        return ()
    seats = get_seats(application.genesis, state).active
    return tuple(sorted((seat.name, seat.consensus_key) for seat in seats if seat.name in names))
