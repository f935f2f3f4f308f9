"""Shapes of the order book for goods: its transactions, and what it holds in the state.

They are on the ledger, so they never change once released.
"""

from __future__ import annotations

from typing import Annotated

from msgspec import Meta

from gridpact.core.codec import Name, Natural, PositiveQuantity, Quantity, Wire
from gridpact.core.model import Side

ORDERS_MAX = 16
"""Most open orders of one member for one good."""
GoodName = Annotated[
    str, Meta(pattern=r"^[a-z0-9][a-z0-9._-]{0,47}(/[a-z0-9][a-z0-9._-]{0,47}){0,2}\Z")
]
"""Up to three names with slashes between them; what they say, the register knows."""


class PlaceGoodsOrder(Wire, frozen=True):
    """An order for a good; what it says is in the payload."""

    register: Name
    good: GoodName


class GoodsOrderPayload(Wire, frozen=True):
    """The order itself."""

    side: Side
    price_micro: Quantity
    """For one allowance; for a kWh of the energy of certificates."""
    quantity: PositiveQuantity
    """Whole units."""
    submitted_ms: Natural


class CancelGoodsOrder(Wire, frozen=True):
    """Takes back what is left of one of the sender's orders for a good."""

    register: Name
    good: GoodName
    order_nonce: Natural


class MatchGoods(Wire, frozen=True):
    """Matches the order book of a good at the next barrier."""

    register: Name
    good: GoodName
    submitted_ms: Natural


class GoodsOrder(Wire, frozen=True):
    """What is left of an order in the book."""

    nonce: Natural
    """Of the transaction that placed it."""
    price_micro: Quantity
    quantity: PositiveQuantity
    submitted_ms: Natural


class GoodsOrders(Wire, frozen=True):
    """A member's open orders for one good, all on one side."""

    side: Side
    unit_nano: PositiveQuantity
    """What a unit of the good costs at a price of 1."""
    orders: Annotated[list[GoodsOrder], Meta(min_length=1)]

    @property
    def held_nano(self) -> int:
        """Money that is held for bids."""
        if self.side != Side.BID:
            return 0
        return sum(order.price_micro * order.quantity for order in self.orders) * self.unit_nano


class GoodsTrades(Wire, frozen=True):
    """What the last matching of a good that traded anything came to, over all members."""

    matchings: Natural
    """So many have traded anything."""
    price_micro: Quantity
    quantity: Natural
