"""The rules that a witness adds to the office's writes: its key, and the days that must wait."""

from typing import TYPE_CHECKING

from nacl.exceptions import CryptoError

from gridpact.ledger.days.types import BillDay, SettleDay
from gridpact.ledger.rules.witness import WITNESS_KEY, WitnessKey, get_witness
from gridpact.node.office_copy.encryption import seal_box

if TYPE_CHECKING:
    from gridpact.core.codec import Wire
    from gridpact.operations.view import LedgerView


def find_keyless_witness(view: LedgerView) -> bytes | None:
    """Return the witness's duty key if the ledger lacks the pseudonyms' secret for it."""
    witness = get_witness(view)
    if not witness or (party := view.party(witness)) is None:
        return None
    stored = view.get(WITNESS_KEY, WitnessKey)
    return None if stored is not None and stored.reader == party.public_key else party.public_key


def seal_witness_key(reader: bytes | None, secret: bytes) -> WitnessKey | None:
    """Seal the pseudonyms' secret for the result of `find_keyless_witness`.

    An empty secret is sent too, since it tells the witness that the ledger has the plain ids.
    """
    try:
        return None if reader is None else WitnessKey(reader, seal_box(secret, reader))
    except CryptoError:  # A witness with an unusable key must not stop the office's writes.
        return None


def get_billed_day(body: Wire) -> str:
    """Return the day that a transaction puts on the bills, or "" for any other transaction."""
    return body.day if isinstance(body, BillDay | SettleDay) else ""
