"""Edits of a stored block behind its validator's back, as a dishonest administrator would make."""

import sqlite3
from contextlib import closing
from typing import TYPE_CHECKING, NamedTuple

from msgspec.structs import replace

from gridpact.core.codec import Wire, decode
from gridpact.core.errors import StoreError
from gridpact.ledger.kernel.envelope import SALT_BYTES, Envelope, open_payload, sealed_payload
from gridpact.ledger.rules.transactions import BidPayload, Kind, OrderBatchPayload, OrderPayload
from gridpact.markets.bilateral.acceptance import Acceptance
from gridpact.markets.requests.terms import RequestPayload
from gridpact.node.storage.errors import store_errors
from gridpact.node.storage.store import DATABASE

if TYPE_CHECKING:
    from pathlib import Path

LOCK_WAIT_S = 20.0
"""How long to wait while the validator stores a block."""
_PRICED: dict[int, type[OrderPayload | RequestPayload | Acceptance]] = {
    Kind.ORDER: OrderPayload,
    Kind.REQUEST: RequestPayload,
    Kind.ACCEPT_OFFER: Acceptance,
}


class BlockEdit(NamedTuple):
    """A changed price of an order in one copy of a ledger."""

    ledger: Path
    height: int
    row: int
    original: bytes
    """The order's sealed payload before the edit."""
    price_micro_per_kwh: int
    forged_micro_per_kwh: int

    def undo(self) -> None:
        """Put the original bytes back."""
        _store_payload(self.ledger, self.row, self.original)


def double_first_price(ledger: Path) -> BlockEdit:
    """Double the price of a ledger's first order, which an audit reaches soon.

    Raises:
        StoreError: the ledger has no order, or cannot be written.
    """
    query = (
        "SELECT height, seq, envelope, sealed FROM transactions JOIN private_payloads USING (seq) "
        "ORDER BY seq"
    )
    with store_errors(ledger), closing(_connect(ledger)) as database:
        for height, row, envelope, sealed in database.execute(query):
            price, forged = _double_price(decode(Envelope, envelope).kind, sealed)
            if price and forged:
                edit = BlockEdit(ledger, height, row, sealed, price, 2 * price)
                break
        else:
            raise StoreError(f"{ledger}: has no order that could be edited")
    _store_payload(ledger, edit.row, sealed_payload(edit.original[:SALT_BYTES], forged))
    return edit


def _double_price(kind: int, sealed: bytes) -> tuple[int, Wire | None]:
    """Return a payload's first price and a copy with twice that, or 0 and None if it has none."""
    if kind == Kind.ORDER_BATCH:
        order, *others = open_payload(OrderBatchPayload, sealed).orders
        price = order.price_micro_per_kwh
        return price, OrderBatchPayload([replace(order, price_micro_per_kwh=2 * price), *others])
    if kind == Kind.BID:
        bid = open_payload(BidPayload, sealed).bid
        price = bid.shortage_micro_per_kwh
        return price, BidPayload(replace(bid, shortage_micro_per_kwh=2 * price))
    if kind in _PRICED:
        payload = open_payload(_PRICED[kind], sealed)
        price = payload.price_micro_per_kwh
        return price, replace(payload, price_micro_per_kwh=2 * price)
    return 0, None


def _store_payload(ledger: Path, row: int, sealed: bytes) -> None:
    with store_errors(ledger), closing(_connect(ledger)) as database:
        database.execute("UPDATE private_payloads SET sealed = ? WHERE seq = ?", (sealed, row))


def _connect(ledger: Path) -> sqlite3.Connection:
    return sqlite3.connect(ledger / DATABASE, timeout=LOCK_WAIT_S, isolation_level=None)
