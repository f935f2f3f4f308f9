"""Price band and collateral of orders, as derived from a market's rules."""

from functools import lru_cache
from typing import NamedTuple

from gridpact.core.model import FeePayer, Settlement, Side, SlotTariff
from gridpact.core.units import money_nano
from gridpact.ledger.orderbook.rules import book_rules
from gridpact.ledger.rules.genesis import Market
from gridpact.ledger.rules.tariffs import leaves_room
from gridpact.ledger.settlement.network_fees import fee_micro_per_kwh, price_limits


class Terms(NamedTuple):
    """Settlement mode and fee payer of one market."""

    settlement: Settlement
    payer: FeePayer

    @lru_cache(maxsize=256)  # noqa: B019 - `self` is two enum members, so nothing leaks
    def band(self, tariff: SlotTariff) -> range:
        """Return the range of valid order prices and limits.

        Within it neither side does worse than with the grid, with one exception: if contracts are
        firm and buyers pay the fee, they may bid up to retail, and the fee is added.
        """
        lowest, highest = price_limits(self.payer, tariff)
        if self.settlement is Settlement.FIRM and self.payer <= FeePayer.BUYER:
            highest = tariff.retail_micro_per_kwh
        return range(lowest, highest + 1) if leaves_room(tariff) else range(0)

    def exposure_nano(
        self, side: Side, tariff: SlotTariff, energy_wh: int, amount_nano: int
    ) -> int:
        """Return one side's worst-case cost of the energy, over all possible meter readings.

        Args:
            amount_nano: the buyer's maximum payment, or the seller's minimum revenue.
        """
        fee_nano = money_nano(fee_micro_per_kwh(self.payer, side, tariff), energy_wh)
        if side == Side.BID:
            return amount_nano + fee_nano
        if self.settlement is Settlement.FIRM:  # a seller buys any shortfall at retail
            return money_nano(tariff.retail_micro_per_kwh, energy_wh) + fee_nano - amount_nano
        return max(0, fee_nano - amount_nano)


def terms_of(market: Market) -> Terms:
    """Return the terms of a market."""
    rules = book_rules(market)
    return Terms(rules.settlement, rules.fee_payer)
