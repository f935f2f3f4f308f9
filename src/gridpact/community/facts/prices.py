"""The common prices of shared energy and of grid energy, which the ledger has for each day."""

from datetime import date, datetime, time
from typing import TYPE_CHECKING

from msgspec.structs import replace

from gridpact.community.facts.base import Adoption, Comparison, Difference, FactKind, Scope, Sides
from gridpact.community.facts.descriptions import Part, ShownValue, describe_price
from gridpact.community.governance.price_checks import require_agreed_prices
from gridpact.community.ledger_days import list_ended_days
from gridpact.community.members.timeline import Entry, list_price_entries
from gridpact.community.readings.day_prices import DayPrices, PriceRule
from gridpact.community.tariffs.prices import GRID_SUBJECTS, micro_per_kwh
from gridpact.core.model import LineKind
from gridpact.core.text.translation import Message, join_messages
from gridpact.energy.tables.calendar import days_between
from gridpact.markets.sharing.days.pricing import GRID_KINDS

if TYPE_CHECKING:
    from collections.abc import Iterator, Mapping

    from gridpact.community.billing.facts import BillingFacts
    from gridpact.community.office import Office
    from gridpact.community.settings import Settings
    from gridpact.core.text.translation import Parameter

_WINDOW = "time_of_day"
_PRICE_KEYS = {
    LineKind.PURCHASE: ("shared", Message("Price for consumers")),
    LineKind.SALE: ("delivered", Message("Price for producers")),
    **dict(zip(GRID_KINDS, GRID_SUBJECTS.items(), strict=True)),
}
_WEEK_DAYS = 7


class Prices(FactKind[DayPrices]):
    """The fact `prices`. It is fixed when a day is settled, and so before its period is closed."""

    name = "prices"
    subject = Message("Prices for consumers/producers, in cents per kWh")
    is_energy = True

    def read(self, billing: BillingFacts, period: str) -> Iterator[Comparison[DayPrices]]:
        settings = billing.office.settings
        if days := list(filter(settings.bills_own_prices, days_between(*settings.days_of(period)))):
            rule = PriceRule(billing.office, [period])
            by_day = {
                day: Sides(billed, rule.choose(day))
                for day in days
                if (billed := rule.get_billed(day))
            }
            yield Comparison("", self.subject, by_day)

    def adopt(
        self, plan: Adoption, billing: BillingFacts, item: Difference[DayPrices], today: date
    ) -> None:
        prices = {day: sides.present for day, sides in item.by_day.items()}
        plan.prices |= prices
        if ended := {day: prices[day] for day in list_ended_days(billing.office) if day in prices}:
            recorded = plan.facts[item.period]
            plan.facts[item.period] = replace(recorded, ended_prices=recorded.ended_prices | ended)

    def require_agreed_settings(self, office: Office, period: str) -> None:
        require_agreed_prices(office, period)

    def describe(
        self, settings: Settings, item: Difference[DayPrices], day: date
    ) -> Iterator[Part]:
        sides = item.by_day[day]
        for kind in _PRICE_KEYS:
            yield from _describe_rate(settings, kind, sides)
        for name in sorted({w.name for p in sides if p.timed for w in p.timed.windows}):
            billed, present = (_describe_window(settings, day, prices, name) for prices in sides)
            subject = Message("Time window “{name}”", name=_get_label(settings, name))
            yield Part((_WINDOW, name), subject, billed, present, _WEEK_DAYS)

    def list_entries(self, scope: Scope) -> Iterator[Entry]:
        return (entry._replace(fact=self.name) for entry in list_price_entries(scope.office))

    def describe_entry(
        self, value: float | str | None, currency: str, statuses: Mapping[str, Message]
    ) -> Parameter:
        # A missing grid price is written as 0.
        return describe_price(micro_per_kwh(float(value or 0)), currency).text


PRICES = Prices()


def _get_label(settings: Settings, window: str) -> str:
    return settings.time_of_day[window].label if window in settings.time_of_day else window


def _describe_rate(settings: Settings, kind: LineKind, sides: Sides[DayPrices]) -> Iterator[Part]:
    key, subject = _PRICE_KEYS[kind]
    rates = [prices.get_rate(kind) for prices in sides]
    billed, present = (describe_price(r.price_micro_per_kwh, settings.currency) for r in rates)
    yield Part(("prices", key), subject, billed, present)
    if kind not in GRID_KINDS:  # `_describe_window` has both prices of shared energy.
        return
    windows = [{w.name: w.price_micro_per_kwh for w in rate.windows} for rate in rates]
    for name in sorted(windows[0] | windows[1]):
        billed, present = (
            ShownValue(describe_price(own.get(name), settings.currency).text) for own in windows
        )
        label = Message("{price} in “{name}”", price=subject, name=_get_label(settings, name))
        yield Part((_WINDOW, f"{name}.{key}"), label, billed, present, _WEEK_DAYS)


def _describe_window(settings: Settings, day: date, prices: DayPrices, name: str) -> ShownValue:
    windows = [item for item in (prices.timed.windows if prices.timed else ()) if item.name == name]
    if not windows:
        return describe_price(None, settings.currency)
    midnight_s = datetime.combine(day, time.min, settings.zone).timestamp()

    def read_clock(elapsed_s: int) -> str:
        return f"{datetime.fromtimestamp(midnight_s + elapsed_s, settings.zone):%H:%M}"

    hours = (f"{read_clock(w.start_s)}\N{EN DASH}{read_clock(w.end_s)}" for w in windows)
    return ShownValue(
        Message(
            "{shared} for consumers and {delivered} for producers ({hours})",
            shared=describe_price(windows[0].price_micro_per_kwh, settings.currency).text,
            delivered=describe_price(windows[0].paid_micro_per_kwh, settings.currency).text,
            hours=join_messages(", ", *hours),
        )
    )
