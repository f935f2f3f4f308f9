"""What a market's rules mean for its orders: prices they may name, money they need."""

from __future__ import annotations

from typing import NamedTuple

from gridpact.core.model import FeePayer, Settlement, Side, SlotTariff
from gridpact.core.units import money_nano
from gridpact.ledger.orderbook.rules import book_rules
from gridpact.ledger.rules.genesis import Market
from gridpact.ledger.rules.tariffs import leaves_room
from gridpact.ledger.settlement.network_fees import fee_micro_per_kwh, price_limits


class Terms(NamedTuple):
    """Of one market."""

    settlement: Settlement
    payer: FeePayer

    def band(self, tariff: SlotTariff) -> range:
        """Return the prices and limits that orders may have.

        At these neither side does worse than with the grid, with one exception: where contracts are
        firm and buyers pay the fee, they may bid up to retail, and the fee comes on top.
        """
        lowest, highest = price_limits(self.payer, tariff)
        if self.settlement is Settlement.FIRM and self.payer <= FeePayer.BUYER:
            highest = tariff.retail_micro_per_kwh
        return range(lowest, highest + 1) if leaves_room(tariff) else range(0)

    def exposure_nano(
        self, side: Side, tariff: SlotTariff, energy_wh: int, amount_nano: int
    ) -> int:
        """Return the most that energy can cost one side, whatever its meters see.

        Args:
            amount_nano: the most that it pays for it, or the least that it is paid.
        """
        fee_nano = money_nano(fee_micro_per_kwh(self.payer, side, tariff), energy_wh)
        if side == Side.BID:
            return amount_nano + fee_nano
        if self.settlement is Settlement.FIRM:  # what it does not deliver, it buys at retail
            return money_nano(tariff.retail_micro_per_kwh, energy_wh) + fee_nano - amount_nano
        return max(0, fee_nano - amount_nano)


def terms_of(market: Market) -> Terms:
    """Return the terms of a market."""
    rules = book_rules(market)
    return Terms(rules.settlement, rules.fee_payer)
