"""The transaction that rotates a validator's signing key, with its golden cases."""

from tests.support.ledger_harness import AUDITOR

from gridpact.ledger.rules.kinds import Kind
from gridpact.ledger.rules.seat_keys import RetiredKey, RetiredKeys, RotateSeatKey

KEY = b"\xa5" * 32
ROTATION = RotateSeatKey(KEY, b"\x01" * 64, b"\x02" * 64)
SEAT_KEY_BODIES = {Kind.ROTATE_SEAT_KEY: (ROTATION, None)}
SEAT_KEY_VALUES = (RetiredKeys([RetiredKey("val-1", KEY, 12)]),)


def list_rows(make):
    return [make("no seat", AUDITOR, ROTATION), make("not endorsed", "val-1", ROTATION)]
