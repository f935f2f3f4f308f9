"""The question about a price for grid energy that covers only some hours."""

from datetime import date, timedelta
from itertools import product
from typing import TYPE_CHECKING, get_args

from gridpact.community.findings import Finding, Level
from gridpact.community.office import SETTINGS
from gridpact.community.question_types import Question
from gridpact.community.readings.day_prices import first_unbilled_day
from gridpact.community.tariffs.prices import GRID_KEYS, get_grid_price, steps_of
from gridpact.community.tariffs.time_of_day import Weekday
from gridpact.core.text.translation import Message, join_messages, verbatim

if TYPE_CHECKING:
    from collections.abc import Iterator

    from gridpact.community.office import Office
    from gridpact.community.settings import Settings

_CLOCKS = [f"{hour:02}:{minute:02}" for hour in range(24) for minute in range(0, 60, 15)]


def ask_about_grid_prices(office: Office) -> Iterator[Question]:
    """Yield a question for each direction in which unbilled days have such a price."""
    settings = office.settings
    if not settings.time_of_day:
        return
    start = max(first_unbilled_day(office), settings.first_billed_day or date.min)
    for key in GRID_KEYS:
        days = sorted({max(start, day) for day in _list_changes(settings, key)})
        if gaps := [day for day in days if _has_unpriced_hours(settings, key, day)]:
            text = (
                Message(
                    "Energy from the grid has a price only at some times, and is free at all "
                    "others."
                )
                if key == "grid_import"
                else Message(
                    "The surplus has a price only at some times, and is not paid for at all others."
                )
            )
            remedy = verbatim(f"Enter {key} under [prices] in {SETTINGS}.")
            message = join_messages(" ", text, remedy).in_browser(text)
            finding = Finding("grid_price_partial", Level.CONFIRM, message)
            names = [name for name, table in settings.time_of_day.items() if getattr(table, key)]
            yield Question(f"hours:{key}", finding, " ".join(sorted(names)), first_day=gaps[0])


def _list_changes(settings: Settings, key: str) -> Iterator[date]:
    """Yield the days on which a grid price changes, or a time-of-day price begins or has ended."""
    yield from dict(steps_of(getattr(settings.prices, key)))
    for table in settings.time_of_day.values():
        yield from dict(steps_of(getattr(table, key)))
        yield min(table.shared)
        if table.last_day < date.max:
            yield table.last_day + timedelta(1)


def _has_unpriced_hours(settings: Settings, key: str, day: date) -> bool:
    """Tell whether the prices in force on a day cover some, but not all times of a year."""
    if not settings.bills_own_prices(day) or get_grid_price(getattr(settings.prices, key), day):
        return False
    tables = [
        (table, get_grid_price(getattr(table, key), day) > 0)
        for table in settings.time_of_day.values()
        if min(table.shared) <= day <= table.last_day
    ]
    if not any(has_price for _, has_price in tables):
        return False
    for month, weekday, clock in product(range(1, 13), get_args(Weekday), _CLOCKS):
        applicable = (
            has_price
            for table, has_price in tables
            if month in table.months and weekday in table.weekdays and table.includes(clock)
        )
        if not next(applicable, False):  # The first table that applies wins.
            return True
    return False
