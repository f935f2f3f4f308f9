"""Rotation of the key with which a validator signs consensus messages.

It needs both keys of the validator: the duty key sends the transaction, and the signing key
endorses its successor. A thief of one of them can neither take the seat nor cost it its vote.
"""

from typing import Annotated

from msgspec import Meta
from msgspec.structs import replace

from gridpact.core.codec import Name, Natural, PublicKey, Wire
from gridpact.core.model import Role, Verdict
from gridpact.ledger.kernel import Privacy
from gridpact.ledger.rules.interfaces import Call, KindRule
from gridpact.ledger.rules.keys import Leaf
from gridpact.ledger.rules.kinds import Kind
from gridpact.ledger.rules.seats import SEATS, get_seats
from gridpact.ledger.rules.terms import StateReader

RETIRED_KEYS = "retired-keys"
ROTATION_SINCE = 7
"""First version of the rules in which a seat's key can change."""
ROTATIONS_MAX = 50
"""Maximum number of rotations of one seat, because each lengthens all later commit proofs."""
_TAG = b"gridpact/seat-key/v1"

_Signature = Annotated[bytes, Meta(min_length=64, max_length=64)]


class RotateSeatKey(Wire, frozen=True):
    """Replaces the signing key of the sender's seat."""

    consensus_key: PublicKey
    endorsement: _Signature
    """The current signing key's countersignature of `format_statement`."""
    possession: _Signature
    """The new key's countersignature of the same statement, which shows that it can sign."""


class RetiredKey(Wire, frozen=True):
    """A signing key that a validator has replaced."""

    name: Name
    key: PublicKey
    height: Natural
    """Height of the block that replaced it."""


class RetiredKeys(Wire, frozen=True):
    """All replaced signing keys, oldest first; absent until the first rotation."""

    keys: list[RetiredKey]


def list_retired_keys(state: StateReader) -> list[RetiredKey]:
    """Return the signing keys that validators have replaced, oldest first."""
    stored = state.get(RETIRED_KEYS, RetiredKeys)
    return [] if stored is None else stored.keys


def format_statement(name: str, old_key: bytes, new_key: bytes) -> bytes:
    """Return the bytes that both signing keys countersign; only the name varies in length."""
    return b"".join((_TAG, old_key, new_key, name.encode()))


def rotate_seat_key(call: Call, body: RotateSeatKey, _: None) -> Verdict:
    """Replace the signing key of the sender's seat at once.

    Rejections: NOT_A_VALIDATOR without an active seat, KEY_NOT_ENDORSED, SEAT_WRONG if a validator
    has or had the new key, TOO_MANY_ROTATIONS.
    """
    seats, new_key = get_seats(call.rules.genesis, call.draft), body.consensus_key
    own = next((seat for seat in seats.active if seat.name == call.sender), None)
    if own is None:
        return Verdict.NOT_A_VALIDATOR if call.roles else Verdict.ROLE_MISSING
    statement = format_statement(own.name, own.consensus_key, new_key)
    if not (
        own.consensus_key  # the seats of a fixed validator set have no keys
        and call.verify_countersignature(own.consensus_key, statement, body.endorsement)
        and call.verify_countersignature(new_key, statement, body.possession)
    ):
        return Verdict.KEY_NOT_ENDORSED
    retired = list_retired_keys(call.draft)
    used = {seat.consensus_key for seat in (*seats.active, *seats.joining, *seats.former)}
    if new_key in used or any(item.key == new_key for item in retired):
        return Verdict.SEAT_WRONG
    if sum(item.name == own.name for item in retired) >= ROTATIONS_MAX:
        return Verdict.TOO_MANY_ROTATIONS
    active = [replace(own, consensus_key=new_key) if seat is own else seat for seat in seats.active]
    call.draft.put(SEATS, replace(seats, active=active))
    old = RetiredKey(own.name, own.consensus_key, call.height)
    call.draft.put(RETIRED_KEYS, RetiredKeys([*retired, old]))
    return Verdict.ACCEPTED


SEAT_KEY_KINDS: dict[int, KindRule] = {
    Kind.ROTATE_SEAT_KEY: KindRule(Role(0), rotate_seat_key, since=ROTATION_SINCE)
}
RETIRED_KEYS_LEAF = Leaf(RETIRED_KEYS, RetiredKeys, Privacy.PUBLIC)
