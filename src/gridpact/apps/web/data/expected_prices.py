"""The prices that a member can expect in a coming hour, from neighbours and from the grid."""

from collections.abc import Collection
from dataclasses import dataclass
from datetime import date, datetime
from statistics import fmean
from typing import TYPE_CHECKING, NamedTuple

from gridpact.apps.web.data.market_prices import (
    NO_SHIFT,
    PriceShift,
    compute_middle,
    get_cleared_price,
)
from gridpact.community.database.supplier_prices import NO_HISTORY, SupplierHistory
from gridpact.community.members.contract_parties import list_contracts
from gridpact.community.tariffs.prices import GRID_KEYS, Comparison, get_grid_price, get_price
from gridpact.community.tariffs.time_of_day import STEP_S
from gridpact.community.views.contracts.savings import add_vat, get_vat_permille
from gridpact.core.errors import InputError
from gridpact.core.model import FeePayer, SlotState, SlotTariff
from gridpact.core.units import SECONDS_PER_HOUR
from gridpact.ledger.days.types import Membership, membership_key, midnight_s
from gridpact.ledger.rules.keys import slot_key, tariff_key
from gridpact.ledger.rules.own_prices import get_own_tariff
from gridpact.ledger.rules.terms import get_terms
from gridpact.ledger.settlement.network_fees import price_limits

if TYPE_CHECKING:
    from gridpact.community.settings import Settings
    from gridpact.community.tariffs.prices import Prices
    from gridpact.community.tariffs.time_of_day import TimePrice
    from gridpact.community.views.snapshot import Snapshot
    from gridpact.operations.view import LedgerView


def average_contract_prices(snapshot: Snapshot, buyer: str, days: list[date]) -> dict[date, int]:
    """Return a buyer's price with VAT on each day with contracts, weighted by their shares.

    The result is empty if a seller's tax rate is unknown.
    """
    office, people, prices = snapshot.office, snapshot.people, {}
    contracts = [contract for contract in list_contracts(office) if contract.buyer == buyer]
    for day in days:
        if current := [contract for contract in contracts if contract.supplies_on(str(day))]:
            try:
                rates = [
                    get_vat_permille(office, people[c.seller], people[buyer], day) for c in current
                ]
            except InputError:
                return {}
            gross = map(
                add_vat, (contract.get_price(str(day)) for contract in current), rates, strict=True
            )
            prices[day] = round(fmean(gross, [contract.terms.share_ppm for contract in current]))
    return prices


class HourTariff(NamedTuple):
    """The prices of an hour in micro-currency per kWh."""

    local: int
    """Energy from neighbours, with the network fee and any VAT."""
    retail: int
    """Energy from the grid, on the same basis."""
    feed_in: int
    """Energy to the grid, without VAT."""


@dataclass(frozen=True, slots=True)
class ExpectedPrices:
    """Combines agreed prices, cleared slots and past prices."""

    view: LedgerView
    settings: Settings | None
    member: str
    shows_everything: bool
    shift: PriceShift = NO_SHIFT
    supplier: SupplierHistory = NO_HISTORY
    """The prices that the member has entered at the office."""

    def compare(
        self, settings: Settings, time: datetime, length_s: int = SECONDS_PER_HOUR
    ) -> Comparison:
        """Return the member's prices without the community, on a day that is not traded."""
        start_s = int(time.timestamp())
        common = settings.get_comparison(time.date())
        return self.supplier.compare(common, start_s, start_s + length_s, settings.zone)

    def predict(
        self, time: datetime, usual_price: float | None, interval_s: int = SECONDS_PER_HOUR
    ) -> HourTariff | None:
        """Return the prices of an hour from neighbours, and from and to the grid.

        Args:
            time: start of the hour in the members' time zone.
            usual_price: the net price that was paid at this time on recent days.
            interval_s: a sharing community's interval, over which the supplier's prices count.

        Returns:
            None if the tariff or the tax rate is unknown.
        """
        settings, day, with_vat = self.settings, time.date(), 1.0
        if settings is not None:
            try:
                with_vat += settings.get_vat_permille(day) / 1000
            except InputError:
                return None
            if settings.has_own_prices(day):
                comparison = self.compare(settings, time, interval_s)  # it includes VAT already
                local = self._get_agreed_price(settings, time) * with_vat + comparison.network_fee
                # A price at which the community bills grid energy is the one that the member pays.
                retail, feed_in = (_get_grid_price(settings, time, key) for key in GRID_KEYS)
                return HourTariff(
                    round(local),
                    round(retail * with_vat) or comparison.retail,
                    round(feed_in) or comparison.feed_in,
                )
        start_s, length_s = int(time.timestamp()), self.view.genesis.markets[0].slot_length_s
        starts = range(start_s - start_s % length_s, start_s + SECONDS_PER_HOUR, length_s)
        slots = [
            prices for at_s in starts if (prices := self._predict_slot(at_s, usual_price, with_vat))
        ]
        if not slots:
            return None
        local, retail, feed_in = (fmean(prices) for prices in zip(*slots, strict=True))
        return HourTariff(round(local), round(retail), round(feed_in))

    def continue_price(self, start_s: int, usual_price: float) -> float:
        """Return a usual net price at the level of the latest ones, within a market's band."""
        tariff = self._find_tariff(self.view.genesis.markets[0].market, start_s)
        if tariff is None or self.shift == NO_SHIFT:
            return usual_price
        lowest, highest = price_limits(FeePayer.BUYER, tariff)
        return min(max(usual_price + self.shift.predict(start_s), lowest), highest)

    def get_sale_price(self, settings: Settings, time: datetime, points: Collection[str]) -> int:
        """Return the mean net price that a sharing community pays for an hour's shared energy.

        Args:
            points: the ledger ids of the member's metering points that feed in.
        """
        day = time.date()
        own = [price for point, price in self._list_own_prices(day) if point in points]
        common = [get_price(table.delivered, day) for table in _list_tables(settings, time)]
        return round(fmean(own or common))

    def _list_own_prices(self, day: date) -> list[tuple[str, int]]:
        """Return the member's metering points that have a price of their own, with that price."""
        membership = self._get_membership()
        return [
            (price.point, price.price_micro_per_kwh)
            for price in (membership.prices if membership else ())
            if price.since_s <= midnight_s(day.isoformat()) < price.until_s
        ]

    def _get_membership(self) -> Membership | None:
        market = self.view.genesis.markets[0].market
        return self.view.get(membership_key(self.member, market), Membership)

    def _get_agreed_price(self, settings: Settings, time: datetime) -> float:
        """Return a sharing community's mean net price of an hour."""
        day = time.date()
        membership = self._get_membership()
        own = [price for _, price in self._list_own_prices(day)]
        # With several metering points, the membership does not say which of them consume.
        if own and membership and len({term.meter for term in membership.participations}) == 1:
            return own[0]
        return fmean(get_price(table.shared, day) for table in _list_tables(settings, time))

    def _predict_slot(
        self, start_s: int, usual_price: float | None, with_vat: float
    ) -> tuple[float, int, int] | None:
        """Return a market slot's prices as in `HourTariff`, given the factor that adds VAT."""
        market = self.view.genesis.markets[0].market
        slot = self.view.get(slot_key(market, start_s), SlotState)
        tariff = slot.tariff if slot else self._find_tariff(market, start_s)
        if tariff is None:
            return None
        lowest, highest = price_limits(FeePayer.BUYER, tariff)
        price = get_cleared_price(slot, shows_everything=self.shows_everything)
        if price is None:
            price = compute_middle(tariff) if usual_price is None else usual_price
            price += self.shift.predict(start_s)
        price = min(max(price, lowest), highest)
        own = get_own_tariff(self.view, market, self.member, start_s, tariff)
        # A member whose supplier is cheaper stays out, and so pays its supplier's price.
        local = min(price + tariff.network_fee_micro_per_kwh, own.retail_micro_per_kwh)
        grid = Comparison(round(own.retail_micro_per_kwh * with_vat), own.feed_in_micro_per_kwh, 0)
        if own is tariff and self.settings is not None:  # The ledger has no prices of the member.
            end_s = start_s + self.view.genesis.markets[0].slot_length_s
            grid = self.supplier.compare(grid, start_s, end_s, self.settings.zone)
        return local * with_vat, grid.retail, grid.feed_in

    def _find_tariff(self, market: str, start_s: int) -> SlotTariff | None:
        """Return the tariff of a slot that is not open: published, standing or yesterday's."""
        if tariff := self.view.get(tariff_key(market, start_s), SlotTariff):
            return tariff
        if (terms := get_terms(self.view, market, start_s)) and terms.has_trading:
            return terms.build_slot_tariff(terms.first_day, start_s)
        earlier = self.view.get(slot_key(market, start_s - 24 * SECONDS_PER_HOUR), SlotState)
        return earlier.tariff if earlier else None


def _list_tables(settings: Settings, time: datetime) -> list[Prices | TimePrice]:
    """Return the table of the settings that has the prices of each quarter of an hour."""
    timed = [price for price in settings.time_of_day.values() if price.applies_on(time.date())]
    clocks = (f"{time:%H}:{minute:02}" for minute in range(0, 60, STEP_S // 60))
    return [next((p for p in timed if p.includes(clock)), settings.prices) for clock in clocks]


def _get_grid_price(settings: Settings, time: datetime, key: str) -> float:
    """Return the mean net price at which the community bills an hour's grid energy, or 0."""
    common = get_grid_price(getattr(settings.prices, key), time.date())
    own = (getattr(table, key) for table in _list_tables(settings, time))
    return fmean(get_grid_price(price, time.date()) or common for price in own)
