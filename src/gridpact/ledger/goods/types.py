"""Transactions and state entries of the order book for goods.

They are stored on the ledger, so their schemas never change once released.
"""

from __future__ import annotations

from typing import Annotated

from msgspec import Meta

from gridpact.core.codec import Name, Natural, PositiveQuantity, Quantity, Wire
from gridpact.core.model import Side

ORDERS_MAX = 16
"""Maximum number of open orders per member and good."""
GoodName = Annotated[
    str, Meta(pattern=r"^[a-z0-9][a-z0-9._-]{0,47}(/[a-z0-9][a-z0-9._-]{0,47}){0,2}\Z")
]
"""Up to three slash-separated names, whose meaning the registry defines."""


class PlaceGoodsOrder(Wire, frozen=True):
    """Places an order for a good; its terms are in the payload."""

    register: Name
    good: GoodName


class GoodsOrderPayload(Wire, frozen=True):
    """The private terms of an order."""

    side: Side
    price_micro: Quantity
    """Price in micro-currency per allowance, or per kWh of certified energy."""
    quantity: PositiveQuantity
    """Number of units to buy or sell."""
    submitted_ms: Natural


class CancelGoodsOrder(Wire, frozen=True):
    """Cancels the unfilled remainder of one of the sender's orders."""

    register: Name
    good: GoodName
    order_nonce: Natural


class MatchGoods(Wire, frozen=True):
    """Matches the order book of a good at the next barrier."""

    register: Name
    good: GoodName
    submitted_ms: Natural


class GoodsOrder(Wire, frozen=True):
    """The unfilled remainder of an order in the book."""

    nonce: Natural
    """Nonce of the transaction that placed the order."""
    price_micro: Quantity
    quantity: PositiveQuantity
    submitted_ms: Natural


class GoodsOrders(Wire, frozen=True):
    """A member's open orders for one good, all on one side."""

    side: Side
    unit_nano: PositiveQuantity
    """Cost in nano-currency of one unit of the good at a `price_micro` of 1."""
    orders: Annotated[list[GoodsOrder], Meta(min_length=1)]

    @property
    def held_nano(self) -> int:
        """Escrow reserved for the bids."""
        if self.side != Side.BID:
            return 0
        return sum(order.price_micro * order.quantity for order in self.orders) * self.unit_nano


class GoodsTrades(Wire, frozen=True):
    """The public result of a good's most recent matching that produced trades."""

    matchings: Natural
    """Number of matchings that have produced trades."""
    price_micro: Quantity
    quantity: Natural
