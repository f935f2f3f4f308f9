"""Price windows as people write them: `17:00-21:00 mon-fri retail=42; 10:00-16:00 feed_in=4`.

A window has the hours, weekdays and months of a table `[time_of_day.KEY]`, followed by its prices.
"""

import re
from datetime import date
from decimal import Decimal
from itertools import groupby, product
from typing import TYPE_CHECKING, get_args

from gridpact.community.tariffs.prices import cents_text
from gridpact.community.tariffs.time_of_day import HOURS_PATTERN, Weekday
from gridpact.core.text.translation import Message
from gridpact.core.units import MICRO_PER_CENT, SECONDS_PER_DAY
from gridpact.ledger.rules.time_of_day import WINDOWS_MAX, TimeOfDay, Window
from gridpact.operations.local_clock import build_clock

if TYPE_CHECKING:
    from collections.abc import Collection, Sequence

PRICE_FIELDS = {
    "retail": "retail_micro_per_kwh",
    "feed_in": "feed_in_micro_per_kwh",
    "network_fee": "network_fee_micro_per_kwh",
}
"""The fields of a window, of terms and of a tariff, by the names that people write."""
NO_WINDOWS = "none"
WEEKDAYS: tuple[str, ...] = get_args(Weekday)
MONTHS = ("jan", "feb", "mar", "apr", "may", "jun", "jul", "aug", "sep", "oct", "nov", "dec")


def parse_price_micro(text: str, max_price_cents: float) -> int:
    """Return a price in cents per kWh as millionths, or raise ValueError with the remedy."""
    number = text.replace(",", ".")
    if not re.fullmatch(r"[0-9]+(\.[0-9]{1,4})?", number) or float(number) > max_price_cents:
        raise ValueError(
            f"invalid price; give 0 to {max_price_cents:g} cents per kWh, such as 12.5"
        )
    return int(Decimal(number) * MICRO_PER_CENT)


def parse_time_of_day(
    text: str,
    time_zone: str,
    first_day: date,
    max_price_cents: float,
    keys: Collection[str] = PRICE_FIELDS.keys(),
) -> TimeOfDay | None:
    """Return the windows of a text with the clock from a day on, or None for `none`.

    Args:
        keys: the prices that a window may have.

    Raises:
        ValueError: the text is wrong; the message has the remedy.
    """
    if text.strip() == NO_WINDOWS:
        return None
    parts = text.strip().removesuffix(";").split(";")
    if len(parts) > WINDOWS_MAX:
        raise ValueError(f"has {len(parts)} windows; give at most {WINDOWS_MAX}")
    windows = tuple(_parse_window(part, max_price_cents, keys) for part in parts)
    _check_reachable(windows)
    return TimeOfDay(build_clock(time_zone, first_day), windows)


def _check_reachable(windows: Sequence[Window]) -> None:
    """Raise ValueError if earlier windows cover all times of another, whose prices they hide."""
    days = [date(2001, month, day) for month in range(1, 13) for day in range(1, 8)]
    edges_s = {at_s % SECONDS_PER_DAY for item in windows for at_s in (0, item.start_s, item.end_s)}
    for index, window in enumerate(windows):
        times = (time for time in product(days, edges_s) if window.includes(*time))
        if all(any(other.includes(*time) for other in windows[:index]) for time in times):
            text = Message(
                "The window {times} would never apply, because earlier ones cover it. Put it "
                "first, or give one window all the prices of these hours.",
                times=format_times(window),
            )
            raise ValueError(text)


def _parse_window(text: str, max_price_cents: float, keys: Collection[str]) -> Window:
    hours, *words = text.split() or [""]
    remedy = f'write a window such as "17:00-21:00 mon-fri oct-mar retail=42", or {NO_WINDOWS}'
    if not re.match(HOURS_PATTERN, hours) or hours[:5] == hours[6:]:
        raise ValueError(f"{hours!r} is not a span of quarter hours; {remedy}")
    weekdays: set[int] = set()
    months: set[int] = set()
    prices: dict[str, int] = {}
    for word in words:
        key, _, value = word.partition("=")
        if key in prices:
            raise ValueError(f"{hours} has {key} twice; put a semicolon between windows")
        if key in keys:
            prices[key] = parse_price_micro(value, max_price_cents)
        elif indices := _parse_names(word, WEEKDAYS):
            weekdays |= indices
        elif indices := _parse_names(word, MONTHS):
            months |= indices
        else:
            names = ", ".join(keys)
            raise ValueError(f"{word!r} is not a weekday, a month or a price ({names}); {remedy}")
    if not prices:
        raise ValueError(f"{hours} has no price; {remedy}")
    start_s, end_s = (60 * (60 * int(clock[:2]) + int(clock[3:])) for clock in hours.split("-"))
    return Window(
        start_s,
        end_s,
        tuple(sorted(weekdays or range(len(WEEKDAYS)))),
        tuple(index + 1 for index in sorted(months or range(len(MONTHS)))),
        *(prices.get(key) for key in PRICE_FIELDS),
    )


def _parse_names(text: str, names: Sequence[str]) -> set[int]:
    """Return the indices of a list such as `mon-wed,sat` or `oct-mar`; empty if it is none."""
    indices: set[int] = set()
    for span in text.lower().split(","):
        ends = span.split("-", 1)
        if not set(ends) <= set(names):
            return set()
        first, last = names.index(ends[0]), names.index(ends[-1])
        indices |= {(first + n) % len(names) for n in range((last - first) % len(names) + 1)}
    return indices


def check_fit(time_of_day: TimeOfDay | None, slot_length_s: int) -> None:
    """Raise ValueError, with the remedy, if a window begins or ends within a slot."""
    for window in time_of_day.windows if time_of_day else ():
        if not window.fits(slot_length_s):
            text = Message(
                "The window {times} begins or ends within a slot, which has only one price. Give "
                "times that are multiples of {minutes} minutes.",
                times=format_hours(window),
                minutes=slot_length_s // 60,
            )
            raise ValueError(text)


def format_hours(window: Window) -> str:
    """Return the hours of a window, such as `17:00-21:00`."""
    times_s = (window.start_s, window.end_s)
    return "-".join(f"{at_s // 3600:02}:{at_s // 60 % 60:02}" for at_s in times_s)


def format_times(window: Window) -> str:
    """Return when a window applies, such as `17:00-21:00 mon-fri`."""
    weekdays = format_names(window.weekdays, WEEKDAYS)
    months = format_names([month - 1 for month in window.months], MONTHS)
    return " ".join(filter(None, (format_hours(window), weekdays, months)))


def format_names(indices: Collection[int], names: Sequence[str]) -> str:
    """Return weekdays or months as a window has them, such as `mon-fri`; "" for all."""
    if len(set(indices)) == len(names):
        return ""
    groups = groupby(names, lambda name: names.index(name) in indices)
    spans = [list(group) for is_included, group in groups if is_included]
    return ",".join("-".join(dict.fromkeys((span[0], span[-1]))) for span in spans) or "never"


def get_window_prices(window: Window) -> dict[str, int]:
    """Return the prices that a window has, in millionths per kWh, by the names in the notation."""
    prices = {key: getattr(window, field) for key, field in PRICE_FIELDS.items()}
    return {key: price for key, price in prices.items() if price is not None}


def format_window(window: Window) -> str:
    """Return a window with its prices."""
    prices = (f"{key}={cents_text(price)}" for key, price in get_window_prices(window).items())
    return " ".join((format_times(window), *prices))


def format_time_of_day(time_of_day: TimeOfDay | None) -> str:
    """Return the form that `parse_time_of_day` reads."""
    return "; ".join(map(format_window, time_of_day.windows)) if time_of_day else NO_WINDOWS
