"""The values behind differences to invoiced periods, in the words and units that people use."""

from __future__ import annotations

from datetime import date, datetime, time, timedelta
from decimal import Decimal
from typing import TYPE_CHECKING, Any, NamedTuple

from gridpact.community.database.period_facts import (
    FEES,
    GROUP,
    MEMBER,
    PRICES,
    TARIFF,
    FeeSchedule,
)
from gridpact.community.membership.timeline import GRID_SUBJECTS
from gridpact.community.tariffs.prices import get_fee_micro
from gridpact.core.model import LineKind
from gridpact.core.text.formatting import get_price_unit
from gridpact.core.text.translation import DayRange, Message, Money, join_messages
from gridpact.core.units import MICRO_PER_CENT, MICRO_PER_CURRENCY, NANO_PER_CENT
from gridpact.markets.sharing.days.pricing import GRID_KINDS

if TYPE_CHECKING:
    from collections.abc import Iterator, Mapping, Sequence

    from gridpact.community.invoicing import Vat
    from gridpact.community.periods.differences import Difference
    from gridpact.community.readings.day_prices import DayPrices
    from gridpact.community.settings import Settings
    from gridpact.core.text.translation import Parameter

_WINDOW = "time_of_day"
_PRICE_KEYS = {
    LineKind.PURCHASE: ("shared", Message("Price for consumers")),
    LineKind.SALE: ("delivered", Message("Price for producers")),
    **dict(zip(GRID_KINDS, GRID_SUBJECTS.items(), strict=True)),
}


class Value(NamedTuple):
    """One side of a change."""

    text: Parameter
    price_micro_per_kwh: int | None = None


class ValueChange(NamedTuple):
    """A value that differs in the same way on consecutive days."""

    key: tuple[str, ...]
    """The value's place in the settings, or else the name of its fact."""
    subject: Message
    billed: Value
    present: Value
    first_day: date
    last_day: date

    @property
    def days(self) -> Parameter:
        """The days as people name them."""
        return name_days(self.first_day, self.last_day)


_Pair = tuple[tuple[str, ...], Message, Value, Value]


def list_value_changes(
    settings: Settings, differences: Mapping[str, Sequence[Difference]]
) -> list[ValueChange]:
    """Return the changes behind the differences of some periods, which are given in order."""
    changes: dict[tuple[str, ...], list[ValueChange]] = {}
    for period, items in differences.items():
        for item in items:
            daily = [
                ValueChange(*pair, day, day)
                for day, sides in item.by_day.items()
                for pair in _split(settings, item, day, sides)
                if pair[2] != pair[3]
            ]
            # Fees that an earlier release has invoiced otherwise have no values by day.
            sides = Value(Message("other amounts")), Value(Message("those of the settings"))
            whole = ValueChange((item.fact,), item.subject, *sides, *settings.days_of(period))
            for change in daily or [whole]:
                _append(changes.setdefault(change.key, []), change)
    return [change for own in changes.values() for change in own]


def name_days(first_day: date, last_day: date) -> Parameter:
    """Return a range of days for a message, in which whole months have only their names."""
    first_end = (first_day.replace(day=1) + timedelta(days=31)).replace(day=1) - timedelta(days=1)
    if first_day.day > 1 or (last_day + timedelta(days=1)).day > 1 or last_day == first_end:
        return DayRange(first_day, last_day)
    first, last = DayRange(first_day, first_end), DayRange(last_day.replace(day=1), last_day)
    if last.first_day == first_end + timedelta(days=1):
        return Message("{first} and {last}", context="period", first=first, last=last)
    return Message("{first} to {last}", context="period", first=first, last=last)


def describe_price(price_micro_per_kwh: int | None, currency: str) -> Value:
    """Return a price of energy; None stands for the common price."""
    if price_micro_per_kwh is None:
        return Value(Message("the common price"))
    number, unit = Decimal(price_micro_per_kwh) / MICRO_PER_CENT, get_price_unit(currency)
    return Value(Message("{number} {unit}", number=number, unit=unit), price_micro_per_kwh)


def describe_fee(amount_micro: int, currency: str) -> Value:
    """Return a fee, without rounding it."""
    if amount_micro * 1000 % NANO_PER_CENT:
        number = Decimal(amount_micro) / MICRO_PER_CURRENCY
        return Value(Message("{number} {unit}", number=number, unit=currency))
    return Value(Money(amount_micro * 1000, currency))


def _append(earlier: list[ValueChange], change: ValueChange) -> None:
    # A time window may hold on only one day of the week.
    step = timedelta(days=7 if change.key[0] == _WINDOW else 1)
    if (
        earlier
        and (earlier[-1].billed, earlier[-1].present) == (change.billed, change.present)
        and change.first_day - earlier[-1].last_day <= step
    ):
        earlier[-1] = earlier[-1]._replace(last_day=change.last_day)
    else:
        earlier.append(change)


def _split(
    settings: Settings, item: Difference, day: date, sides: Sequence[Any]
) -> Iterator[_Pair]:
    """Yield the values of which a fact consists on one day."""
    old, new = sides
    if item.fact == PRICES:
        yield from _split_prices(settings, day, old, new)
    elif item.fact == FEES:
        yield from _split_fees(settings.currency, day, old, new)
    elif item.fact.startswith(TARIFF):
        name = item.fact.removeprefix(TARIFF)
        billed, present = (describe_price(price, settings.currency) for price in sides)
        yield ("tariffs", name), Message("Tariff “{name}”", name=name), billed, present
    elif item.fact.startswith(GROUP):
        billed, present = (Value(name or Message("no group")) for name in sides)
        yield (item.fact,), item.subject, billed, present
    elif item.fact.startswith(MEMBER):
        none = Message("no metering point")
        billed, present = (Value(none if points == "-" else points) for points in sides)
        yield (item.fact,), item.subject, billed, present
    else:
        yield (item.fact,), item.subject, _describe_vat(old), _describe_vat(new)


def _split_prices(settings: Settings, day: date, old: DayPrices, new: DayPrices) -> Iterator[_Pair]:
    def get_label(name: str) -> str:
        return settings.time_of_day[name].label if name in settings.time_of_day else name

    for kind, (key, subject) in _PRICE_KEYS.items():
        rates = old.get_rate(kind), new.get_rate(kind)
        billed, present = (describe_price(r.price_micro_per_kwh, settings.currency) for r in rates)
        yield (PRICES, key), subject, billed, present
        # One text has both prices of shared energy in a window, with its hours.
        names = {w.name for rate in rates for w in rate.windows} if key in GRID_SUBJECTS else ()
        for name in sorted(names):
            own = ({w.name: w.price_micro_per_kwh for w in rate.windows} for rate in rates)
            billed, present = (
                Value(describe_price(p.get(name), settings.currency).text) for p in own
            )
            label = Message("{price} in “{name}”", price=subject, name=get_label(name))
            yield (_WINDOW, f"{name}.{key}"), label, billed, present
    for name in sorted({w.name for p in (old, new) if p.timed for w in p.timed.windows}):
        billed, present = (_describe_window(settings, day, prices, name) for prices in (old, new))
        yield (
            (_WINDOW, name),
            Message("Time window “{name}”", name=get_label(name)),
            billed,
            present,
        )


def _describe_window(settings: Settings, day: date, prices: DayPrices, name: str) -> Value:
    windows = [item for item in (prices.timed.windows if prices.timed else ()) if item.name == name]
    if not windows:
        return describe_price(None, settings.currency)
    midnight_s = datetime.combine(day, time.min, settings.zone).timestamp()

    def read_clock(elapsed_s: int) -> str:
        return f"{datetime.fromtimestamp(midnight_s + elapsed_s, settings.zone):%H:%M}"

    hours = (f"{read_clock(w.start_s)}\N{EN DASH}{read_clock(w.end_s)}" for w in windows)
    return Value(
        Message(
            "{shared} for consumers and {delivered} for producers ({hours})",
            shared=describe_price(windows[0].price_micro_per_kwh, settings.currency).text,
            delivered=describe_price(windows[0].paid_micro_per_kwh, settings.currency).text,
            hours=join_messages(", ", *hours),
        )
    )


def _split_fees(currency: str, day: date, old: FeeSchedule, new: FeeSchedule) -> Iterator[_Pair]:
    billed, present = (describe_fee(get_fee_micro(s.per_month, day), currency) for s in (old, new))
    yield (PRICES, "fee_per_month"), Message("Monthly fee"), billed, present
    for key, fee in (old.others | new.others).items():
        amounts = (s.others[key].amount if key in s.others else 0 for s in (old, new))
        billed, present = (describe_fee(get_fee_micro(item, day), currency) for item in amounts)
        yield (FEES, key), Message("Fee “{name}”", name=fee.text), billed, present


def _describe_vat(vat: Vat) -> Value:
    if vat.category == "AE":
        return Value(Message("reverse charge"))
    if not vat.rate_permille:
        return Value(Message("no VAT"))
    return Value(Message("{number} {unit}", number=Decimal(vat.rate_permille) / 10, unit="%"))
