"""Certificate orders that simulated members place after retiring for their own consumption.

A member offers its remaining certificates of a slot, or bids for its uncovered consumption.
"""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from fractions import Fraction

from gridpact.core.model import Side
from gridpact.core.model.certificates import DailyUse, Holding
from gridpact.simulation.scenario.price_level import scale_default

BID_MICRO_PER_KWH = 5_000
"""Bid at a retail price of 0.32: 5 per MWh, typical of guarantees of origin. Offers ask half."""


@dataclass(frozen=True, slots=True)
class SlotOrder:
    """An order of a member for certificates of one slot."""

    member: str
    place: int
    """Index of the slot within its day."""
    side: Side
    quantity: int

    def compute_price(self, scale: Fraction) -> int:
        """Return the limit price at a scenario's price level, in micro-currency per kWh."""
        bid = scale_default(BID_MICRO_PER_KWH, scale)
        return bid if self.side == Side.BID else bid // 2


def orders_of(
    holdings: Mapping[str, Holding],
    uses: Mapping[str, DailyUse],
    *,
    technology: str,
    certificate_wh: int,
) -> list[SlotOrder]:
    """Return a day's certificate orders for the slots that have both supply and demand."""
    by_slot: dict[int, list[SlotOrder]] = {}
    for member, holding in holdings.items():
        bundles = [
            bundle.counts for bundle in holding.bundles if bundle.origin.technology == technology
        ]
        _add_orders(
            by_slot, member, Side.OFFER, [sum(counts) for counts in zip(*bundles, strict=True)]
        )
    for member, use in uses.items():
        missing = [
            max(0, used - retired) // certificate_wh
            for used, retired in zip(use.used_wh, use.retired_wh, strict=True)
        ]
        _add_orders(by_slot, member, Side.BID, missing)
    return [
        order
        for orders in by_slot.values()
        if len({order.side for order in orders}) == len(Side)
        for order in _drop_bids_of_sellers(orders)
    ]


def _add_orders(
    found: dict[int, list[SlotOrder]], member: str, side: Side, quantities: Sequence[int]
) -> None:
    for index, quantity in enumerate(quantities):
        if quantity:
            found.setdefault(index, []).append(SlotOrder(member, index, side, quantity))


def _drop_bids_of_sellers(orders: Sequence[SlotOrder]) -> list[SlotOrder]:
    """Drop the bids of members that also offer; the order book allows one side per member."""
    sellers = {order.member for order in orders if order.side == Side.OFFER}
    return [order for order in orders if order.side == Side.OFFER or order.member not in sellers]
