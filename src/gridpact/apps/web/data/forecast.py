"""Forecast of the next 24 hours from recent days: surplus, share from neighbours and price.

It needs no device and no weather service. It reads only the public sums and the member's own
slots, so it reveals nothing that the member cannot see already.
"""

from collections.abc import Callable, Mapping, Sequence
from datetime import date, datetime, timedelta, tzinfo
from functools import cache, partial
from itertools import groupby
from typing import TYPE_CHECKING, NamedTuple

from gridpact.apps.web.data.expected_prices import (
    ExpectedPrices,
    HourTariff,
    average_contract_prices,
)
from gridpact.apps.web.data.market_prices import (
    SlotPrice,
    compute_window_effect,
    list_cleared_prices,
    measure_shift,
)
from gridpact.community.database.supplier_prices import NO_HISTORY, read_supplier_history
from gridpact.community.views.energy.types import Slot
from gridpact.community.views.energy_history.visible_days import AGE_DAYS_MAX
from gridpact.core.units import SECONDS_PER_HOUR
from gridpact.operations.agents.forecast import predict_from_recent_days

if TYPE_CHECKING:
    from gridpact.apps.web.data.folder import MarketFolder
    from gridpact.operations.view import LedgerView

HOURS = 24
DAYS_MIN, DAYS_MAX = 3, 14
"""Minimum and maximum number of days with data on which a forecast is based."""
WINDOW_TOLERANCE = 0.15
"""Fraction of the price range by which an hour in the best window may exceed the lowest price."""
SAVING_MICRO_PER_KWH_MIN = 10_000
"""Minimum saving for which a time window is recommended: one cent per kWh."""


class ForecastHour(NamedTuple):
    """Expected values of one hour."""

    start_s: int
    end_s: int
    surplus_wh: int | None
    """The community's export minus its import; None if the sums are not public."""
    share_permille: int
    """Part of the member's import that neighbours cover."""
    price_micro_per_kwh: int
    """Mean price of imported energy at that share, with the network fee and any VAT."""
    retail_micro_per_kwh: int
    """Price without the community, on the same basis."""
    local_micro_per_kwh: int | None = None
    """Expected price between members, without fee and VAT; None if they usually share nothing."""
    neighbours_micro_per_kwh: int | None = None
    """Expected price from neighbours, with the network fee and any VAT; None without a contract."""
    export_micro_per_kwh: int = 0
    """Mean price of exported energy, at the usual share that neighbours take, without VAT."""


class Forecast(NamedTuple):
    """The next 24 hours, starting with the current one."""

    hours: list[ForecastHour]
    best: list[ForecastHour]
    """The consecutive hours around the lowest price; empty if prices hardly differ."""
    days: int
    """Number of days on which the forecast is based; 0 if it has only the tariffs."""


_Days = Mapping[date, Mapping[int, Slot]]
"""Hourly energy and money totals by day, the latest first, and by local hour of the day."""


def forecast(
    folder: MarketFolder, now: datetime, member: str = "", published: Sequence[SlotPrice] = ()
) -> Forecast | None:
    """Return the forecast for a member, or for an average one; None with too little history.

    A producer gets the average, if that is public.

    Args:
        now: the market time in the members' time zone.
        published: today's prices as visitors see them, which the average member's price continues.
    """
    expected = _recall(folder, now, member, tuple(published))
    return expected if expected and expected.days else None


def forecast_prices(folder: MarketFolder, now: datetime, member: str) -> list[ForecastHour]:
    """Return a member's next 24 hours, which with too little history have only the tariffs."""
    expected = _recall(folder, now, member)
    return expected.hours if expected else []


def _recall(
    folder: MarketFolder, now: datetime, member: str, published: Sequence[SlotPrice] = ()
) -> Forecast | None:
    if folder.history.is_far_behind():
        return None  # The server catches up in the background.
    hour = now.replace(minute=0, second=0, microsecond=0).isoformat()
    return folder.history.remember(
        ("forecast", member, hour, published), partial(_compute, folder, now, member, published)
    )


def _compute(
    folder: MarketFolder, now: datetime, member: str, published: Sequence[SlotPrice]
) -> Forecast | None:
    history, today, zone = folder.history, now.date(), now.tzinfo
    known = history.sum_days(today - timedelta(days=AGE_DAYS_MAX), today)
    days = list(known)[-DAYS_MAX - 1 :]  # the last one may be today, and incomplete
    now_s = int(now.timestamp())
    public = _index_hours(history.read_public_days(days, hourly=True), zone, now_s)
    if not any(hour.bought_wh for day in public.values() for hour in day.values()):
        public = {}  # withheld sums are zero, and must not pass for a community without sharing
    own = _index_hours(history.read_days(member, days, hourly=True), zone, now_s) if member else {}
    if (count := len({*public, *own} - {today})) < DAYS_MIN:
        public, own, count = {}, {}, 0
    first_s = now_s - 60 * now.minute - now.second
    starts = range(first_s, first_s + HOURS * SECONDS_PER_HOUR, SECONDS_PER_HOUR)
    # A producer imports by day only when nobody has sun, so its own share would mislead.
    is_producer = any(hour.export_wh for day in own.values() for hour in day.values())
    sources = [public, own] if is_producer else [own, public]
    hours, contract_prices = [], None
    if folder.community is not None and folder.has_contracts:
        sources = [own]  # other members' contracts say nothing about this one's share
        days = [today, today + timedelta(days=1)]
        contract_prices = average_contract_prices(folder.community.read(), member, days)
        count = count if contract_prices else 0  # There is no best time without a contract.
    with folder.read_ledger() as view:
        settings = folder.community.read().office.billed_settings if folder.community else None
        is_complete = history.shows_everything
        latest = (
            list_cleared_prices(view, first_s, shows_everything=is_complete)
            if member
            else published
        )
        # Today's prices count through the shift, and must not count a second time as usual ones.
        usual = _UsualPrices(view, now, counts_today=not latest)
        shift = measure_shift(view, latest, partial(usual.predict, sources, _get_price))
        supplier = read_supplier_history(folder.path)[member] if settings else NO_HISTORY
        prices = ExpectedPrices(view, settings, member, is_complete, shift, supplier)
        sellers = [own] if is_producer else sources
        for start_s in starts:
            time = datetime.fromtimestamp(start_s, zone)
            share = _predict_first(sources, time, _get_share) or 0.0
            surplus_wh = _predict_first([public], time, _get_surplus_wh)
            usual_price = usual.predict(sources, _get_price, start_s)
            has_supply = contract_prices is None or time.date() in contract_prices
            if settings is not None and contract_prices is not None:
                comparison = prices.compare(settings, time)
                share = share if has_supply else 0.0
                gross = contract_prices.get(time.date(), 0)
                expected = HourTariff(
                    gross + comparison.network_fee, comparison.retail, comparison.feed_in
                )
            elif (predicted := prices.predict(time, usual_price)) is None:
                return None
            else:
                expected = predicted
            local, retail, feed_in = expected
            export_price: float = feed_in
            if (sale_price := usual.predict(sellers, _get_sale_price, start_s)) is not None:
                sold_share = _predict_first(sellers, time, _get_export_share) or 0.0
                export_price += sold_share * (prices.continue_price(start_s, sale_price) - feed_in)
            hours.append(
                ForecastHour(
                    start_s,
                    start_s + SECONDS_PER_HOUR,
                    None if surplus_wh is None else round(surplus_wh),
                    round(1000 * share),
                    round(share * local + (1 - share) * retail),
                    retail,
                    None
                    if usual_price is None
                    else round(prices.continue_price(start_s, usual_price)),
                    local if has_supply else None,
                    round(export_price),
                )
            )
    return Forecast(hours, find_best_hours(hours), count)


def find_best_hours(hours: Sequence[ForecastHour]) -> list[ForecastHour]:
    """Return the earliest run of hours priced near the minimum; empty if prices hardly differ."""
    windows = list_cheapest_windows([hour.price_micro_per_kwh for hour in hours])
    return [hours[index] for index in windows[0]] if windows else []


def list_cheapest_windows(prices: Sequence[int]) -> list[range]:
    """Return the indices of each run of prices near the minimum; none if they hardly differ."""
    lowest, highest = min(prices), max(prices)
    if highest - lowest < SAVING_MICRO_PER_KWH_MIN:
        return []
    limit = lowest + WINDOW_TOLERANCE * (highest - lowest)
    groups = groupby(range(len(prices)), lambda index: prices[index] <= limit)
    runs = (list(indices) for is_cheap, indices in groups if is_cheap)
    return [range(run[0], run[-1] + 1) for run in runs]


def _index_hours(days: Mapping[date, Sequence[Slot]], zone: tzinfo | None, now_s: int) -> _Days:
    """Index the hours that are complete and over. A repeated hour counts only once."""
    indexed = {
        day: {
            datetime.fromtimestamp(hour.start_s, zone).hour: hour
            for hour in hours
            if hour.start_s + SECONDS_PER_HOUR == hour.end_s <= now_s
        }
        for day, hours in sorted(days.items(), reverse=True)
    }
    return {day: hours for day, hours in indexed.items() if hours}


def _predict_first(
    sources: Sequence[_Days], time: datetime, get_value: Callable[[Slot], float | None]
) -> float | None:
    """Predict an hour's value from the first set of past days with data at that time of day."""
    for days in sources:
        profiles = {
            (time.date() - day).days: [get_value(hours[time.hour])]
            for day, hours in days.items()
            if time.hour in hours
        }
        if profiles and (value := predict_from_recent_days(profiles)[0]) is not None:
            return value
    return None


class _UsualPrices:
    """The prices of recent days, moved from those days' time windows to the predicted day's."""

    def __init__(self, view: LedgerView, now: datetime, *, counts_today: bool) -> None:
        self._now = now
        self._end = now.date() + timedelta(days=counts_today)
        self._get_window_effect = cache(partial(compute_window_effect, view))

    def predict(
        self, sources: Sequence[_Days], get_price: Callable[[Slot], float | None], time_s: int
    ) -> float | None:
        """Return the usual net price in the hour that includes a time; None if there is none."""

        def remove_windows(hour: Slot) -> float | None:
            price = get_price(hour)
            return None if price is None else price - self._get_window_effect(hour.start_s)

        time = datetime.fromtimestamp(time_s, self._now.tzinfo).replace(minute=0)
        past = [{day: days[day] for day in days if day < self._end} for days in sources]
        # An hour of yesterday is compared with the same days as the coming hours.
        aligned = datetime.combine(max(time.date(), self._now.date()), time.timetz())
        price = _predict_first(past, aligned, remove_windows)
        return None if price is None else price + self._get_window_effect(int(time.timestamp()))


def _get_sale_price(hour: Slot) -> float | None:
    return hour.sale_price_micro_per_kwh


def _get_export_share(hour: Slot) -> float | None:
    return hour.sold_wh / hour.export_wh if hour.export_wh else None


def _get_share(hour: Slot) -> float | None:
    return hour.bought_wh / hour.import_wh if hour.import_wh else None


def _get_surplus_wh(hour: Slot) -> float | None:
    # A public sum is zero if it is withheld. For export, that mostly means night.
    return hour.export_wh - hour.import_wh if hour.import_wh else None


def _get_price(hour: Slot) -> float | None:
    return hour.paid_nano / hour.bought_wh if hour.bought_wh else None
