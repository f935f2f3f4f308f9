"""What simulated members order on the book of certificates when their own use is covered.

Whose certificates of a slot are left offers them, who has fewer than it used bids for the rest.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import dataclass

from gridpact.core.model import Side
from gridpact.core.model.certificates import DailyUse, Holding

BID_MICRO_PER_KWH = 5_000
"""5 for a MWh, as guarantees of origin cost; sellers ask half of it."""


@dataclass(frozen=True, slots=True)
class SlotOrder:
    """An order of a member for certificates of one slot."""

    member: str
    place: int
    """Of the slot in its day."""
    side: Side
    quantity: int

    @property
    def price_micro_per_kwh(self) -> int:
        """Return what is bid or asked."""
        return BID_MICRO_PER_KWH if self.side == Side.BID else BID_MICRO_PER_KWH // 2


def orders_of(
    holdings: Mapping[str, Holding],
    uses: Mapping[str, DailyUse],
    *,
    technology: str,
    certificate_wh: int,
) -> list[SlotOrder]:
    """Return the orders for a day's certificates, in slots where some have and others need them."""
    found: dict[int, list[SlotOrder]] = {}
    for member, holding in holdings.items():
        bundles = [one.counts for one in holding.bundles if one.origin.technology == technology]
        _add(found, member, Side.OFFER, [sum(counts) for counts in zip(*bundles, strict=True)])
    for member, use in uses.items():
        missing = [
            max(0, used - retired) // certificate_wh
            for used, retired in zip(use.used_wh, use.retired_wh, strict=True)
        ]
        _add(found, member, Side.BID, missing)
    return [
        order
        for orders in found.values()
        if len({order.side for order in orders}) == len(Side)
        for order in _one_side_each(orders)
    ]


def _add(
    found: dict[int, list[SlotOrder]], member: str, side: Side, quantities: Sequence[int]
) -> None:
    for place, quantity in enumerate(quantities):
        if quantity:
            found.setdefault(place, []).append(SlotOrder(member, place, side, quantity))


def _one_side_each(orders: Sequence[SlotOrder]) -> list[SlotOrder]:
    """Leave out bids of members who offer: the book takes one side of each."""
    sellers = {order.member for order in orders if order.side == Side.OFFER}
    return [order for order in orders if order.side == Side.OFFER or order.member not in sellers]
