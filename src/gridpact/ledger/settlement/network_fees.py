"""What each side of a trade pays of the network fee, and which prices that leaves."""

from __future__ import annotations

from gridpact.core.model import BillLine, FeePayer, LineKind, Side, SlotPrices, SlotTariff
from gridpact.core.units import money_nano

_SELLER, _SHARED = FeePayer.SELLER, FeePayer.SHARED
"""Python looks members of an enumeration up anew each time, and each line of a bill asks here."""


def fee_micro_per_kwh(payer: FeePayer, side: Side, tariff: SlotTariff | SlotPrices) -> int:
    """Return what one side pays for each kWh. What both pay sums to the fee.

    The price per kWh is split, not the amount, so no trade is rounded.
    """
    fee = tariff.network_fee_micro_per_kwh
    of_seller = fee if payer is _SELLER else fee // 2 if payer is _SHARED else 0
    return of_seller if side == Side.OFFER else fee - of_seller


def price_limits(payer: FeePayer, tariff: SlotTariff | SlotPrices) -> tuple[int, int]:
    """Return the lowest and the highest price at which neither side does worse than with the grid.

    The lowest is above the highest where the fee leaves no room.
    """
    lowest = tariff.feed_in_micro_per_kwh + fee_micro_per_kwh(payer, Side.OFFER, tariff)
    return lowest, tariff.retail_micro_per_kwh - fee_micro_per_kwh(payer, Side.BID, tariff)


def resold_lines(
    slot_start_s: int, reference: str, resold_wh: int, tariff: SlotTariff
) -> list[BillLine]:
    """Return the line that takes back the fee of what a member bought and sold again in a slot.

    Both of its trades had a fee, each that of its side. Together these are the whole fee, which the
    energy pays once: on the way from its first seller to its last buyer.
    """
    fee = tariff.network_fee_micro_per_kwh
    if not fee or not resold_wh:
        return []
    amount_nano = money_nano(fee, resold_wh)
    return [
        BillLine(slot_start_s, LineKind.NETWORK_FEE, 0, reference, resold_wh, 2 * fee, amount_nano)
    ]
