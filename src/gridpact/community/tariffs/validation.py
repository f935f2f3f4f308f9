"""Check the prices and fees of the settings against each other and against the tax profile."""

from decimal import Decimal
from typing import TYPE_CHECKING

from gridpact.community.tariffs.prices import GRID_KEYS, cents_text, get_price, steps_of
from gridpact.core.text.translation import Message
from gridpact.energy.tables.calendar import FIRST_DATE

if TYPE_CHECKING:
    from collections.abc import Iterator, Mapping
    from datetime import date

    from gridpact.community.invoicing.tax_profile import TaxProfile
    from gridpact.community.tariffs.fees import Fee
    from gridpact.community.tariffs.prices import Cents, Prices, Steps
    from gridpact.community.tariffs.time_of_day import TimePrice

ENERGY_PRICES = ("shared", "delivered", "retail", "feed_in", "network_fee")


def check_dates(table: Mapping[str, object]) -> Iterator[tuple[str, Message]]:
    """Yield an error for each plain number in the parsed TOML that needs a first day."""
    for section, key in (("fees", "amount"), ("time_of_day", "shared")):
        entries = table.get(section)
        for name, entry in entries.items() if isinstance(entries, dict) else ():
            if isinstance(entry, dict) and type(value := entry.get(key)) in {int, float}:
                message = Message(
                    "{setting} needs the day from which it applies; write {example} with that day",
                    setting=f"{key} = {value}",
                    example=f"{key} = {{YYYY-MM-DD = {value}}}",
                )
                yield f"{section}.{name}", message


def check_tariffs(
    prices: Prices,
    tariffs: Mapping[str, Cents | Steps],
    time_of_day: Mapping[str, TimePrice],
    fees: Mapping[str, Fee],
    profile: TaxProfile,
) -> Iterator[tuple[str, Message]]:
    """Yield each error with the key or day at fault."""
    max_price, max_fee = profile.max_price, profile.max_fee
    for name in (*ENERGY_PRICES, *GRID_KEYS):
        yield from _check_limit(f"prices.{name}", getattr(prices, name), max_price)
    for name, price in tariffs.items():
        yield from _check_limit(f"tariffs.{name}", price, max_price)
    yield from _check_limit("prices.fee_per_month", prices.fee_per_month, max_fee)
    for name, fee in fees.items():
        yield from _check_limit(f"fees.{name}", fee.amount, max_fee)
        if fee.per == "once" and len(fee.amount) > 1:
            message = Message(
                "a one-off fee can have only one date; add a separate fee for each other date"
            )
            yield f"fees.{name}", message
    for name, time_price in time_of_day.items():
        yield from _check_time_price(f"time_of_day.{name}", time_price, max_price)
    days = {day for price in (prices.shared, prices.delivered) for day, _ in steps_of(price)}
    for day in sorted(days):
        yield from _check_margin("" if day == FIRST_DATE else f"{day}", *prices.on(day))


def _check_time_price(key: str, price: TimePrice, limit: float) -> Iterator[tuple[str, Message]]:
    for steps in (price.shared, price.grid_import, price.grid_export):
        yield from _check_limit(key, steps, limit)
    start, end = price.hours.split("-")
    if start == end:
        yield (
            key,
            Message("the hours begin and end at {time}; a whole day is 00:00-24:00", time=start),
        )
    if price.last_day < min(price.shared):
        yield (
            key,
            Message(
                "{last} is before the first day, {first}",
                last=price.last_day,
                first=min(price.shared),
            ),
        )
    days = {day for steps in (price.shared, price.delivered) for day, _ in steps_of(steps)}
    for day in sorted({max(day, min(price.shared)) for day in days}):
        yield from _check_margin(
            f"{key}, {day}", get_price(price.shared, day), get_price(price.delivered, day)
        )


def _check_limit(
    key: str, value: float | dict[date, float], limit: float
) -> Iterator[tuple[str, Message]]:
    highest = max(value.values(), default=0) if isinstance(value, dict) else value
    if highest > limit:
        yield (
            key,
            Message(
                "{value} is too high; the limit is {limit}",
                value=f"{highest:.10g}",
                limit=f"{limit:.10g}",
            ),
        )


def _check_margin(key: str, shared: int, delivered: int) -> Iterator[tuple[str, Message]]:
    if delivered > shared:
        yield (
            key,
            Message(
                "delivered = {delivered} is above shared = {shared} cents; "
                "the community would pay the difference",
                delivered=cents_text(delivered),
                shared=cents_text(shared),
            ).in_browser(
                Message(
                    "Producers would receive {delivered} cents per kWh, but consumers pay "
                    "only {shared}, so the community would lose money. Both prices are in "
                    "cents, such as 12.5.",
                    delivered=Decimal(cents_text(delivered)),
                    shared=Decimal(cents_text(shared)),
                )
            ),
        )
