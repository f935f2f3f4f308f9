"""The prices that participants have with suppliers of their own, slot by slot."""

from datetime import datetime
from typing import TYPE_CHECKING, NamedTuple

import numpy as np

from gridpact.core.model import Side, SlotPrices
from gridpact.core.units import MINUTES_PER_DAY, QUANTITY_MAX
from gridpact.energy.tables.calendar import parse_zone
from gridpact.ledger.settlement.network_fees import fee_micro_per_kwh, price_limits
from gridpact.simulation.scenario.series_prices import average_series
from gridpact.simulation.scenario.tariffs import OWN_PRICES, prices_of, slot_prices

if TYPE_CHECKING:
    from collections.abc import Sequence

    from gridpact.core.model import FeePayer, Profiles, Scenario, Slot, SlotTariff, Tariff
    from gridpact.core.quantize import IntArray


class SupplierPrices(NamedTuple):
    """The prices of the members' suppliers in one slot, with one entry per member."""

    retail_micro_per_kwh: IntArray
    feed_in_micro_per_kwh: IntArray

    def compute_limits(self, payer: FeePayer, tariff: SlotTariff | SlotPrices) -> OwnLimits:
        """Return the members' `price_limits`, given the slot's network fee."""
        return OwnLimits(
            self.feed_in_micro_per_kwh + fee_micro_per_kwh(payer, Side.OFFER, tariff),
            self.retail_micro_per_kwh - fee_micro_per_kwh(payer, Side.BID, tariff),
        )


class OwnLimits(NamedTuple):
    """The local prices at which each member does as well as with its supplier."""

    lowest_micro_per_kwh: IntArray
    """As a seller."""
    highest_micro_per_kwh: IntArray
    """As a buyer."""


class MemberPrices:
    """The supplier prices of all members in a run: their own, or else the scenario's."""

    def __init__(self, scenario: Scenario, profiles: Profiles) -> None:
        self._common = prices_of(scenario, profiles)
        self._indices = {slot.start_s: index for index, slot in enumerate(profiles.slots)}
        self.rows = [row for row, member in enumerate(scenario.members) if member.tariff]
        """Rows of the members with a tariff of their own."""
        common = [(p.retail_micro_per_kwh, p.feed_in_micro_per_kwh) for p in self._common]
        self.table: IntArray = np.array(common).T[:, None].repeat(len(scenario.members), axis=1)
        """Retail and feed-in prices in micro-currency per kWh, with shape (2, members, slots)."""
        for tariff, own in price_own_tariffs(scenario, profiles.slots).items():
            rows = [row for row in self.rows if scenario.members[row].tariff == tariff]
            for price, values in own.items():
                self.table[OWN_PRICES.index(price), rows] = values

    def get_index(self, slot: Slot) -> int:
        """Return the index of a slot in the run."""
        return self._indices[slot.start_s]

    def get_slot(self, slot: Slot) -> SupplierPrices:
        """Return all members' prices in a slot."""
        return SupplierPrices(*self.table[:, :, self.get_index(slot)])

    def get_prices(self, row: int, index: int) -> SlotPrices:
        """Return one member's prices in a slot."""
        retail, feed_in = self.table[:, row, index].tolist()
        return SlotPrices(retail, feed_in, self._common[index].network_fee_micro_per_kwh)

    def get_limits(self, payer: FeePayer, index: int) -> tuple[tuple[int, int], OwnLimits]:
        """Return the market's price band in a slot, and the members' own ends of it."""
        common, suppliers = self._common[index], SupplierPrices(*self.table[:, :, index])
        return price_limits(payer, common), suppliers.compute_limits(payer, common)

    def adapt_expected(
        self, row: int, first: int, expected: Sequence[SlotPrices]
    ) -> list[SlotPrices]:
        """Return a member's prices for planning, from those of a home on the scenario's tariff.

        Args:
            expected: the scenario's prices from slot `first` on, or better ones from a market.
        """
        adapted = []
        for index, prices in enumerate(expected, first):
            common, own = self._common[index], self.get_prices(row, index)
            discount = common.retail_micro_per_kwh - prices.retail_micro_per_kwh
            feed_in = own.feed_in_micro_per_kwh
            if prices.feed_in_micro_per_kwh != common.feed_in_micro_per_kwh:
                feed_in = max(feed_in, prices.feed_in_micro_per_kwh)
            retail = max(min(0, own.retail_micro_per_kwh), own.retail_micro_per_kwh - discount)
            adapted.append(SlotPrices(retail, feed_in, own.network_fee_micro_per_kwh))
        return adapted


def price_members(scenario: Scenario, profiles: Profiles) -> MemberPrices | None:
    """Return the members' supplier prices, or None if all have the scenario's tariff."""
    return MemberPrices(scenario, profiles) if scenario.own_tariffs else None


def price_own_tariffs(
    scenario: Scenario, slots: Sequence[Slot]
) -> dict[Tariff, dict[str, IntArray]]:
    """Return the prices that each participant's tariff states, by their name and the slot.

    Raises:
        InputError: a series lacks a slot's price, or has one out of range.
    """
    zone = parse_zone(scenario.time_zone)
    # Windows repeat every week, so one slot stands for all at the same time of the week.
    starts = (datetime.fromtimestamp(slot.start_s, zone) for slot in slots)
    minutes = [
        start.weekday() * MINUTES_PER_DAY + start.hour * 60 + start.minute for start in starts
    ]
    _, samples, positions = np.unique(minutes, return_index=True, return_inverse=True)
    priced: dict[Tariff, dict[str, IntArray]] = {}
    for tariff in scenario.own_tariffs:
        week = [slot_prices(tariff, scenario.time_zone, slots[index]) for index in samples.tolist()]
        priced[tariff] = {
            price: np.array([getattr(own, f"{price}_micro_per_kwh") for own in week])[positions]
            for price in OWN_PRICES
            if price not in tariff.inherited
        }
        for series in tariff.series:
            values = average_series(series, slots, zone, -QUANTITY_MAX)
            priced[tariff][series.price] = np.array(values)
    return priced
