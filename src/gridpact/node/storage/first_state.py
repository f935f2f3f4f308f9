"""The first state: the public entries from which blocks without payloads are verified."""

from collections.abc import Mapping

import msgspec

from gridpact.core.codec import encode
from gridpact.ledger.kernel import Entry
from gridpact.ledger.rules.seats import SEATS
from gridpact.ledger.rules.transactions import Claim

PUBLIC_START = ("party", "metering", "endorsement", "schedule", SEATS)
"""State namespaces that an audit without payloads tracks, besides deferred transactions."""


def first_state_of(entries: Mapping[str, Entry]) -> dict[str, Entry]:
    """Return the subset of the state from which an audit without payloads starts."""
    state: dict[str, Entry] = {}
    for key, entry in entries.items():
        if isinstance(entry.value, Claim):
            claim = msgspec.structs.replace(entry.value, payload=b"")
            state[key] = Entry(claim, b"", -1, encode(claim))
        elif key.partition("/")[0] in PUBLIC_START:
            state[key] = entry
    return state
