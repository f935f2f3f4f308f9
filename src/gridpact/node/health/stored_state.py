"""The state of a stored ledger, as the conditions read it."""

import time
from typing import cast

from msgspec.structs import replace

from gridpact.core.codec import Wire, decode, encode
from gridpact.ledger.days.checks import CHECK, NO_CHECK, MemberCheck
from gridpact.ledger.rules.witness import get_witness
from gridpact.node.engine.clock import compute_market_time_s
from gridpact.node.storage.store import LedgerStore


class StoredState:
    """Implements `KeyReader` on a store that the caller holds at one moment."""

    def __init__(self, store: LedgerStore) -> None:
        self.store, self.genesis = store, store.genesis
        self._values: dict[str, Wire | None] = {}

    def get[WireType: Wire](self, key: str, wire_type: type[WireType]) -> WireType | None:
        """Return the value under a key, or None."""
        if key not in self._values:
            encoded = self.store.encoded_value(key)
            self._values[key] = None if encoded is None else decode(wire_type, encoded)
        return cast("WireType | None", self._values[key])

    def keys(self, prefix: str) -> list[str]:
        """Return the keys that start with a prefix, sorted."""
        return self.store.keys_with_prefix(prefix)

    def read_time_s(self) -> int:
        """Return the market time, which also advances while the ledger is idle."""
        store = self.store
        header_s = store.record(store.height()).time_s if store.height() else 0
        return compute_market_time_s(self.genesis, time.time(), header_s)

    def read_irregular_checks(self) -> dict[str, MemberCheck]:
        """Return the checks by key, except for the present witness's plain confirmations."""
        # There is a check for each member and open day. Plain confirmations differ only in their
        # hash, so SQLite can skip them by the bytes around it, and nothing has to be decoded.
        digest = bytes(32)
        plain = encode(replace(NO_CHECK, seen=digest, witness=get_witness(self)))
        head, _, tail = plain.partition(digest)
        rows = self.store.stream_rows(
            "SELECT key, value FROM private_state WHERE key > ?1 || '/' AND key < ?1 || '0' "
            "AND NOT (substr(value, 1, length(?2)) = ?2 AND substr(value, ?3) = ?4)",
            *(CHECK, head, len(head + digest) + 1, tail),
        )
        return {key: decode(MemberCheck, value) for key, value in rows}
