"""A microgrid market's transfers for the energy that the meters confirm."""

from collections.abc import Mapping

from gridpact.core.codec import Int64, Natural, Wire
from gridpact.core.model import FeePayer, SlotTariff
from gridpact.core.units import floor_divide, money_nano, split_by_largest_remainder
from gridpact.ledger.settlement.network_fees import price_limits


class AgreedTransfer(Wire, frozen=True):
    """The parts of a microgrid's agreement on which its transfer depends."""

    transfer_nano: Int64
    """Amount for full delivery; + = the member receives it."""
    sold_wh: Natural
    bought_wh: Natural
    compensation_micro_per_kwh: Int64
    """The retail price plus the buyer's premium for green or stored energy; 0 without purchases."""


def split_transfers(
    tariff: SlotTariff, agreements: Mapping[str, AgreedTransfer], sold_wh: Mapping[str, int]
) -> dict[str, int]:
    """Return the transfers for the confirmed energy; they sum to zero, and + is received.

    Confirmed energy is first valued at the grid's prices. What buyers then pay more than sellers
    get is the gain from trade, which is split in proportion to the confirmed part of each member's
    agreed gain. With full delivery these are the agreed transfers, unless one of them leaves a
    member worse off than the grid by more than its own premium.

    Args:
        sold_wh: the confirmed energy of each member; negative if it bought.
    """
    total_wh = sum(wh for wh in sold_wh.values() if wh > 0)
    if not total_wh:
        return {}
    feed_in, retail = price_limits(FeePayer.BUYER, tariff)

    def value_nano(net_wh: int) -> int:
        return money_nano(feed_in if net_wh > 0 else retail, net_wh)

    agreed_total_wh = sum(own.sold_wh for own in agreements.values())
    amounts, claims = {}, []
    for owner, own in agreements.items():
        agreed_wh = own.sold_wh - own.bought_wh
        # A member that trades nothing has a share of the gain too, which follows the whole slot.
        part, whole = (sold_wh[owner], agreed_wh) if agreed_wh else (total_wh, agreed_total_wh)
        gain_nano = floor_divide(
            (own.transfer_nano - value_nano(agreed_wh)) * abs(part), abs(whole)
        )
        premium_max_nano = 0
        if own.bought_wh:
            premium = own.compensation_micro_per_kwh - tariff.retail_micro_per_kwh
            premium_max_nano = money_nano(premium, -sold_wh[owner])
        amounts[owner] = value_nano(sold_wh[owner]) - min(max(0, -gain_nano), premium_max_nano)
        claims.append(max(0, gain_nano))
    if not any(claims):
        claims = [abs(sold_wh[owner]) for owner in agreements]
    # The gain is positive, because this market accepts only tariffs that leave a price band.
    shares = split_by_largest_remainder(-sum(amounts.values()), claims)
    return {owner: amounts[owner] + share for owner, share in zip(amounts, shares, strict=True)}
