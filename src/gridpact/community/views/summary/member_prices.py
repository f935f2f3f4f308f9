"""The prices that members would have without the community, by interval and by day."""

from contextlib import suppress
from functools import cache, partial
from itertools import groupby
from typing import TYPE_CHECKING
from weakref import finalize

from gridpact.community.database.supplier_prices import read_supplier_history
from gridpact.community.members.directory import read_people
from gridpact.community.office import LEDGER
from gridpact.community.tariffs.prices import Comparison
from gridpact.community.trading.own_prices import format_supplier_prices
from gridpact.community.views.energy.reader import CacheReader, read_office_terms
from gridpact.core.errors import InputError
from gridpact.core.units import PERMILLE
from gridpact.energy.tables.calendar import days_between
from gridpact.operations.view import read_ledger

if TYPE_CHECKING:
    from datetime import date

    from gridpact.community.office import Office


class MemberPrices:
    """Gives pages and new documents the same comparison prices.

    It knows the community's prices and those that members have entered. Where prices have applied
    to a member's trades, the bill lines name them, and callers use those instead.
    """

    def __init__(self, office: Office) -> None:
        self._office = office
        self.histories = read_supplier_history(office.folder)
        ledger = office.folder / LEDGER
        get_terms = cache(lambda: read_office_terms(office, read_people(office.folder)))
        self.energy = CacheReader(ledger, partial(read_ledger, ledger), get_terms)
        """The members' energy, which is read only if their prices vary."""
        finalize(self, self.energy.close)
        self.list_common = cache(partial(_list_common_prices, office))
        """Divides a range into runs of days with the same comparison prices of the community."""
        self._means: dict[tuple[str, date, bool], int] = {}

    def get(
        self, member: str, day: date, start_s: int | None = None, length_s: int = 1
    ) -> Comparison:
        """Return a member's prices in an interval of a day; by default outside the windows."""
        ((_, _, common),) = self.list_common(day, day)
        history = self.histories[member]
        if start_s is None:
            return history.on(day).apply(common)
        settings = self._office.settings
        if not settings.has_own_prices(day):
            terms = self._office.terms.on(day.isoformat())
            tariff = terms.build_slot_tariff(day.isoformat(), start_s)
            with suppress(InputError):  # `close` reports the missing tax rate.
                permille = PERMILLE + settings.get_vat_permille(day)
                common = Comparison(
                    tariff.retail_micro_per_kwh * permille // PERMILLE,
                    tariff.feed_in_micro_per_kwh,
                    tariff.network_fee_micro_per_kwh * permille // PERMILLE,
                )
        return history.compare(common, start_s, start_s + length_s, settings.zone)

    def apply(self, member: str, day: date, prices: Comparison, *, is_sale: bool) -> Comparison:
        """Replace the retail or the feed-in price by the mean for the member's energy of a day."""
        key = member, day, is_sale
        if key not in self._means:
            self._means[key] = self._average(member, day, is_sale=is_sale)
        price = self._means[key]
        return prices._replace(feed_in=price) if is_sale else prices._replace(retail=price)

    def has_entered(self, member: str, day: date, *, is_sale: bool) -> bool:
        """Return whether a member has entered a feed-in price or a retail price for a day."""
        return self.histories[member].on(day).has_price(is_sale=is_sale)

    def name_tariff(self, member: str, day: date, *, is_sale: bool) -> str:
        """Return a member's feed-in or retail price as entered if it has windows, or else ""."""
        own = self.histories[member].on(day)
        if not own.get_windows(is_sale=is_sale):
            return ""
        return format_supplier_prices(own)["feed_in" if is_sale else "retail"]

    def has_windows(self, member: str, day: date, *, is_sale: bool) -> bool:
        """Return whether a member's feed-in price or retail price depends on the time of day."""
        own = self.histories[member].on(day)
        if own.has_price(is_sale=is_sale):
            return bool(own.get_windows(is_sale=is_sale))
        office = self._office
        is_traded = not office.settings.has_own_prices(day)
        return is_traded and office.terms.on(day.isoformat()).time_of_day is not None

    def _average(self, member: str, day: date, *, is_sale: bool) -> int:
        parts = []
        if self.has_windows(member, day, is_sale=is_sale):
            parts = [
                (energy_wh, self.get(member, day, slot.start_s, slot.end_s - slot.start_s))
                for slot in self.energy.read_days(member, [day])[day]
                if (energy_wh := slot.sold_wh if is_sale else slot.bought_wh)
            ]
        # If a correction has taken all energy back, any price gives its documents a sum of zero.
        parts = parts or [(1, self.get(member, day))]
        total_nano = sum(wh * (own.feed_in if is_sale else own.retail) for wh, own in parts)
        return round(total_nano / sum(wh for wh, _ in parts))


def _list_common_prices(
    office: Office, first: date, last: date
) -> list[tuple[date, date, Comparison]]:
    settings, runs = office.settings, []

    def get_prices(day: date) -> Comparison:
        try:
            return settings.get_comparison(day)
        except InputError:  # `close` reports the missing tax rate.
            return settings.prices.get_comparison(day)

    for prices, group in groupby(days_between(first, last), get_prices):
        days = list(group)
        runs.append((days[0], days[-1], prices))
    return runs
