"""Households' price expectations, based on the previous day's local deficit or surplus."""

from dataclasses import replace
from typing import TYPE_CHECKING

from gridpact.core.model import Side
from gridpact.core.units import SECONDS_PER_DAY
from gridpact.ledger.settlement.network_fees import fee_micro_per_kwh
from gridpact.markets.requests.suggested_price import band_of

if TYPE_CHECKING:
    from collections.abc import Sequence

    from gridpact.core.model import Profiles, Scenario, SlotPrices

PLENTY_PERCENT = 90
"""Households prefer slots with at least this share of the day's largest surplus."""


class ExpectedPrices:
    """Planning prices of households: the tariff, adjusted where local trade is expected.

    The ledger publishes the previous day's feed-in and consumption per slot. In slots with a
    deficit, a household expects to sell at the suggested price. Among slots with the same tariff,
    it shifts deferrable demand to those with the largest surplus.
    """

    def __init__(
        self, scenario: Scenario, profiles: Profiles, tariff: Sequence[SlotPrices]
    ) -> None:
        self.prices = list(tariff)
        self._tariff, self._payer, self._history = tariff, scenario.fee_payer, profiles.history
        self._net_wh: list[int] = (profiles.pv_wh - profiles.load_wh).sum(axis=0).tolist()
        self._per_day = SECONDS_PER_DAY // scenario.slot_length_s

    def look_ahead(self, first: int, suggested_micro_per_kwh: int | None) -> None:
        """Update the planning prices from slot `first` on, by the previous day's net energy."""
        day_before = self._history + first - self._per_day
        if day_before < 0:
            return
        net_wh = self._net_wh[day_before : day_before + self._per_day]
        plenty_wh = max(1, PLENTY_PERCENT * max(net_wh) // 100)
        for index in range(first, len(self.prices)):
            spare_wh = net_wh[(index - first) % self._per_day]
            self.prices[index] = self._adjust_tariff(
                self._tariff[index], suggested_micro_per_kwh, spare_wh, plenty_wh
            )

    def _adjust_tariff(
        self, tariff: SlotPrices, suggested: int | None, spare_wh: int, plenty_wh: int
    ) -> SlotPrices:
        band = band_of(tariff, self._payer)
        if not band:
            return tariff
        if spare_wh < 0:
            price = (band[0] + band[-1]) // 2 if suggested is None else suggested
            fee = fee_micro_per_kwh(self._payer, Side.OFFER, tariff)
            return replace(tariff, feed_in_micro_per_kwh=min(max(price, band[0]), band[-1]) - fee)
        if spare_wh >= plenty_wh and tariff.retail_micro_per_kwh:
            # Only the smallest step below retail: a request that nobody serves costs retail, so
            # a home that waited for a slot with a higher tariff could pay more than without it.
            return replace(tariff, retail_micro_per_kwh=tariff.retail_micro_per_kwh - 1)
        return tariff
