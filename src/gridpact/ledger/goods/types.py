"""Transactions and state entries of the order book for goods.

They are stored on the ledger, so their schemas never change once released.
"""

from typing import Annotated

from msgspec import Meta

from gridpact.core.codec import Name, Natural, PositiveQuantity, Quantity, Wire
from gridpact.core.model import Side

ORDERS_MAX = 16
"""Maximum number of open orders per member and good."""
STANDING = 0
"""Value of `GoodsOrder.nonce` in a standing order; no transaction has this nonce."""
STANDING_ORDERS_MAX = 512
"""Maximum number of standing orders in one transaction."""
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
    """Nonce of the transaction that placed the order, or `STANDING`."""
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


class SetStandingOrders(Wire, frozen=True):
    """Replaces the sender's standing orders for some goods of a registry."""

    register: Name


class StandingOrder(Wire, frozen=True):
    """The terms of a standing order, of which a member has at most one per good."""

    good: GoodName
    side: Side
    price_micro: Quantity
    quantity: Quantity
    """Number of units to buy or sell; 0 withdraws the order."""


class StandingOrders(Wire, frozen=True):
    """The private payload of `SetStandingOrders`."""

    orders: Annotated[list[StandingOrder], Meta(min_length=1, max_length=STANDING_ORDERS_MAX)]


class MatchBooks(Wire, frozen=True):
    """Matches the books of a registry that have changed, at the next barrier."""

    register: Name
    submitted_ms: Natural


class Books(Wire, frozen=True):
    """The public state of a registry's order books. All lists are sorted by good."""

    changed: list[GoodName]
    """Goods whose orders have changed since the current or last round of matchings began."""
    due: list[GoodName]
    """Goods that the current round has still to match."""
    waiting: list[GoodName]
    """Goods with trades that a limit held back. They are matched again once a day."""
    asks: list[tuple[GoodName, Quantity]]
    """The lowest asking price of each good that was on offer after its last matching."""
    matched_s: Natural
    """Block time at which the last round ended."""


class Turnover(Wire, frozen=True):
    """A member's recent purchases and sales of goods, which count against its limit."""

    days: list[tuple[Natural, Natural]]
    """Pairs of a UTC day since 1970, by block time, and its amount in nano-currency."""
