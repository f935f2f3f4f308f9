"""The split of the network fee between buyer and seller, and the resulting price range."""

from gridpact.core.model import BillLine, FeePayer, LineKind, Side, SlotPrices, SlotTariff
from gridpact.core.units import money_nano

_SELLER, _SHARED = FeePayer.SELLER, FeePayer.SHARED
"""Aliases that avoid the slow enum attribute lookup for every bill line."""


def fee_micro_per_kwh(payer: FeePayer, side: Side, tariff: SlotTariff | SlotPrices) -> int:
    """Return one side's share of the fee per kWh; the two shares sum to the whole fee.

    The rate is split rather than the amount, so no trade is rounded. If a shared fee is odd, the
    buyer pays the extra micro-unit.
    """
    fee = tariff.network_fee_micro_per_kwh
    if payer is _SELLER:
        seller_share = fee
    elif payer is _SHARED:
        seller_share = fee // 2
    else:
        seller_share = 0
    return seller_share if side == Side.OFFER else fee - seller_share


def price_limits(payer: FeePayer, tariff: SlotTariff | SlotPrices) -> tuple[int, int]:
    """Return the price range in which neither side is worse off than with the grid.

    The lower bound exceeds the upper bound if the fee is larger than the tariff's spread.
    """
    lowest = tariff.feed_in_micro_per_kwh + fee_micro_per_kwh(payer, Side.OFFER, tariff)
    return lowest, tariff.retail_micro_per_kwh - fee_micro_per_kwh(payer, Side.BID, tariff)


def resold_lines(
    slot_start_s: int, reference: str, resold_wh: int, tariff: SlotTariff
) -> list[BillLine]:
    """Return the line that refunds the fee on energy that a member bought and resold in a slot.

    The member paid the buyer's share and the seller's share, which add up to one whole fee. The
    energy should bear the fee only once between its first seller and its last buyer.
    """
    fee = tariff.network_fee_micro_per_kwh
    if not fee or not resold_wh:
        return []
    amount_nano = money_nano(fee, resold_wh)
    return [
        BillLine(slot_start_s, LineKind.NETWORK_FEE, 0, reference, resold_wh, 2 * fee, amount_nano)
    ]
