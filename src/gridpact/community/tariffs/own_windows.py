"""The windows of one price of a member's supplier: `22:00-06:00 19; 17:00-21:00 mon-fri 42`.

This is the notation of a market's windows, in which the name of the price can be left out.
"""

import re
from datetime import date
from itertools import product
from math import inf
from typing import TYPE_CHECKING

from gridpact.community.tariffs.prices import cents_text
from gridpact.community.tariffs.window_notation import (
    format_times,
    get_window_prices,
    parse_time_of_day,
)
from gridpact.core.units import SECONDS_PER_DAY
from gridpact.ledger.rules.time_of_day import Window

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator, Sequence

_BARE_PRICE = re.compile(r"(?<=\s)[0-9.,]+(?=\s*(;|$))")


def parse_own_windows(text: str, key: str) -> tuple[Window, ...]:
    """Return the windows of the price `retail` or `feed_in`, or raise ValueError.

    >>> format_own_windows(parse_own_windows("22:00-06:00 19,5; 17:00-21:00 retail=42", "retail"))
    '22:00-06:00 19.5; 17:00-21:00 42'
    """
    if not text.strip():
        return ()
    named = _BARE_PRICE.sub(rf"{key}=\g<0>", text)
    time_of_day = parse_time_of_day(named, "UTC", date(2000, 1, 1), inf, (key,))
    return time_of_day.windows if time_of_day else ()


def format_own_windows(windows: Iterable[Window]) -> str:
    """Return the form that `parse_own_windows` reads."""
    return "; ".join(
        f"{format_times(window)} {cents_text(price)}"
        for window in windows
        for price in get_window_prices(window).values()
    )


def merge_windows(retail: Sequence[Window], feed_in: Sequence[Window]) -> tuple[Window, ...]:
    """Return one list for both prices. Only a slot's first window applies, so overlaps lead."""
    overlaps = (window for pair in product(retail, feed_in) for window in _intersect(*pair))
    return (*overlaps, *retail, *feed_in)


def _intersect(retail: Window, feed_in: Window) -> Iterator[Window]:
    weekdays = tuple(day for day in retail.weekdays if day in feed_in.weekdays)
    months = tuple(month for month in retail.months if month in feed_in.months)
    prices = retail.retail_micro_per_kwh, feed_in.feed_in_micro_per_kwh
    for first, second in product(_list_spans_s(retail), _list_spans_s(feed_in)):
        start_s = max(first[0], second[0])
        end_s = min(first[1], second[1])
        if weekdays and months and start_s < end_s:
            yield Window(start_s, end_s, weekdays, months, *prices, None)


def _list_spans_s(window: Window) -> list[tuple[int, int]]:
    if window.start_s < window.end_s:
        return [(window.start_s, window.end_s)]
    return [(0, window.end_s), (window.start_s, SECONDS_PER_DAY)]
