"""The common prices at which a day is settled: those of the settings, or those that it has."""

from datetime import date, timedelta
from itertools import groupby
from typing import TYPE_CHECKING

from gridpact.community.database.answers import encode_by_day
from gridpact.community.database.period_facts import read_period_facts
from gridpact.community.ledger_days import settled_day, settled_grid_prices, settled_windows
from gridpact.community.settings.billing_calendar import parse_first_day
from gridpact.community.tariffs.prices import cents_text
from gridpact.community.tariffs.time_of_day import plan_grid_prices, plan_windows
from gridpact.core.model import FeePayer
from gridpact.core.units import floor_divide
from gridpact.energy.tables.calendar import FIRST_DATE, LAST_DATE, days_between
from gridpact.ledger.app.transaction_types import rules_of
from gridpact.ledger.policy.day_prices import protects_settled_days
from gridpact.ledger.policy.prices import get_binding_prices
from gridpact.ledger.settlement.network_fees import price_limits
from gridpact.markets.sharing.days.pricing import CommonPrices

if TYPE_CHECKING:
    from collections.abc import Collection, Iterable

    from gridpact.community.office import Office
    from gridpact.community.settings import Settings


class DayPrices(CommonPrices):
    """A day's common prices, whose text is their released notation."""

    __slots__ = ()

    def __str__(self) -> str:
        windows = (
            f"{item.name} {item.start_s / 3600:g}-{item.end_s / 3600:g} h "
            f"{cents_text(item.price_micro_per_kwh)}/{cents_text(item.paid_micro_per_kwh)}"
            for item in (self.timed.windows if self.timed else ())
        )
        text = ", ".join([f"{cents_text(self.shared)}/{cents_text(self.delivered)}", *windows])
        if (grid := self.grid) is None:
            return text
        own = DayPrices(grid.price_micro_per_kwh, grid.paid_micro_per_kwh, grid.timed)
        return f"{text}, grid {own}"


def first_unbilled_day(office: Office) -> date:
    """Return the day after the last closed period, or the earliest date if none is closed."""
    last = max(
        office.issued_periods(), key=lambda name: parse_first_day(name) or FIRST_DATE, default=""
    )
    return office.settings.days_of(last)[1] + timedelta(days=1) if last else FIRST_DATE


def get_settled_prices(office: Office, day: date) -> DayPrices | None:
    """Return the prices at which a day is settled, if it is."""
    if (known := settled_day(office, day)) is None:
        return None
    timed, grid = settled_windows(office, day), settled_grid_prices(office, day)
    return DayPrices(known.price_micro_per_kwh, known.paid_micro_per_kwh, timed, grid)


def compute_own_prices(settings: Settings, day: date) -> DayPrices:
    """Return the prices that some settings give for a day."""
    timed = plan_windows(settings.time_of_day, day, settings.zone)
    grid = plan_grid_prices(settings.prices, settings.time_of_day, timed, day)
    return DayPrices(*settings.prices.on(day), timed, grid)


def get_present_prices(office: Office, day: date) -> DayPrices:
    """Return a day's prices by the settings, or by the validators if they decide on them."""
    if office.settings.has_own_prices(day):
        return compute_own_prices(office.billed_settings, day)
    # The middle of the band, at which the market also shares a slot without trades.
    tariff = office.terms.terms[0].build_tariff(day.isoformat())
    middle = floor_divide(sum(price_limits(FeePayer.BUYER, tariff)), 2)
    return DayPrices(middle, middle, None)


def describe_by_day(values: Iterable[tuple[date, object]]) -> str:
    """Write a value that may change from day to day, with the first days if it does.

    >>> describe_by_day([(date(2026, 11, 1), 5), (date(2026, 11, 2), 5), (date(2026, 11, 3), 6)])
    '2026-11-01: 5; 2026-11-03: 6'
    """
    runs = [next(run) for _, run in groupby(values, lambda pair: str(pair[1]))]
    return "; ".join(f"{day}: {value}" if len(runs) > 1 else str(value) for day, value in runs)


def list_present_prices(office: Office, period: str) -> dict[date, DayPrices]:
    """Return the settings' prices for a period, so that a later edit can be noticed."""
    days = filter(office.settings.has_own_prices, days_between(*office.settings.days_of(period)))
    return {day: get_present_prices(office, day) for day in days}


def _are_present_prices(office: Office, period: str, stored: str | None) -> bool:
    prices = list_present_prices(office, period)
    # Up to version 0.4.0, they were stored as text.
    return stored in (encode_by_day(prices), describe_by_day(prices.items()))


class PriceRule:
    """Decides whether a settled day keeps its prices.

    Args:
        corrected: periods whose days get the settings' prices, even if they are invoiced.
    """

    def __init__(self, office: Office, corrected: Collection[str] = ()) -> None:
        self._office, self._unbilled = office, first_unbilled_day(office)
        self._facts = read_period_facts(office.folder)
        view, market = office.view, office.market.market
        self._is_protected = protects_settled_days(rules_of(office.genesis), view, market)
        self._has_binding_prices = get_binding_prices(view) is not None
        # A price that is edited between a cancellation and its replacement is a correction.
        self._corrected = {*corrected} | {
            period
            for period, facts in self._facts.items()
            if facts.cancelled
            and not _are_present_prices(office, period, facts.cancelled.earlier_prices)
        }

    def get_billed(self, day: date) -> DayPrices | None:
        """Return a settled day's prices, including corrections that were made after it ended."""
        facts = self._facts.get(self._office.settings.period(day))
        if facts and day in facts.ended_prices:
            return DayPrices(*facts.ended_prices[day])
        return get_settled_prices(self._office, day)

    def choose(self, day: date) -> DayPrices:
        """Return the prices at which to settle a day."""
        may_change = self._has_binding_prices and self._office.settings.has_own_prices(day)
        if self._is_protected and not may_change and (settled := self.get_billed(day)):
            return settled
        return self._choose_freely(day)

    def needs_vote(self, day: date) -> bool:
        """Return whether a settled day keeps its prices only because no vote covers it."""
        return self.choose(day) != self._choose_freely(day)

    def _choose_freely(self, day: date) -> DayPrices:
        office, first_day = self._office, self._office.billed_settings.prices.first_day
        settled = self.get_billed(day)
        is_corrected = office.settings.period(
            day
        ) in self._corrected and office.settings.has_own_prices(day)
        if settled is not None and day < self._unbilled and not is_corrected:
            return settled
        present = get_present_prices(office, day)
        # A plain number is for days that are settled later, and so is a first price before its day.
        if settled is None or day >= first_day or (is_corrected and first_day == LAST_DATE):
            return present
        return settled._replace(timed=present.timed, grid=present.grid)

    def list_repriced_days(self) -> list[date]:
        """Return the days that would get other prices if they were settled again."""
        office = self._office
        days = filter(office.settings.has_own_prices, office.open_days())
        return [day for day in days if self.choose(day) != get_settled_prices(office, day)]
