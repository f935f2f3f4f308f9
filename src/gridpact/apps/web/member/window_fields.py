"""The fields for the hours in which a supplier has another price."""

import re
from datetime import date
from typing import TYPE_CHECKING

from gridpact.community.tariffs.prices import cents_text
from gridpact.community.tariffs.window_notation import (
    MONTHS,
    WEEKDAYS,
    format_hours,
    get_window_prices,
)
from gridpact.core.text.translation import Message
from gridpact.ledger.rules.time_of_day import WINDOWS_MAX

if TYPE_CHECKING:
    from collections.abc import Sequence

    from gridpact.apps.web.framework.forms import Form
    from gridpact.core.text.translation import Translator
    from gridpact.ledger.rules.time_of_day import Window

_QUARTER_HOUR = re.compile(r"([01][0-9]|2[0-3]):(00|15|30|45)")
_MONDAY = date(2024, 1, 1)


def list_rows(key: str) -> list[str]:
    """Return the prefix of the fields of each window that the price `key` can have."""
    return [f"{key}-{index}" for index in range(WINDOWS_MAX)]


def list_options(translator: Translator) -> dict[str, dict[str, str]]:
    """Return the labels of the checkboxes for `weekdays` and `months`, by their values."""
    days = (translator.format_weekday(_MONDAY.replace(day=day)) for day in range(1, 8))
    months = (translator.format_month(_MONDAY.replace(month=n), short=True) for n in range(1, 13))
    return {
        "weekdays": dict(zip(WEEKDAYS, days, strict=True)),
        "months": dict(zip(MONTHS, months, strict=True)),
    }


def fill_windows(form: Form, key: str, windows: Sequence[Window], decimal_symbol: str) -> None:
    """Put the stored windows of the price `key` into a form."""
    for row, window in zip(list_rows(key), windows, strict=False):
        start, end = format_hours(window).split("-")
        form.values[f"{row}-start"] = start
        form.values[f"{row}-end"] = end.replace("24:00", "00:00")  # A time field has no 24:00.
        price = cents_text(get_window_prices(window)[key])
        form.values[f"{row}-price"] = price.replace(".", decimal_symbol)
        if len(window.weekdays) < len(WEEKDAYS):
            form.selections[f"{row}-weekdays"] = [WEEKDAYS[day] for day in window.weekdays]
        if len(window.months) < len(MONTHS):
            form.selections[f"{row}-months"] = [MONTHS[month - 1] for month in window.months]


def read_windows(form: Form, key: str) -> list[str]:
    """Return the filled-in windows of the price `key`, in the notation of the action."""
    windows = []
    for row in list_rows(key):
        if not any(form.read_text(f"{row}-{name}") for name in ("start", "end", "price")):
            continue
        start = _read_time(form, f"{row}-start")
        end = _read_time(form, f"{row}-end").replace("00:00", "24:00")
        if start == end:
            form.reject(f"{row}-end", Message("For the whole day, enter midnight in both fields."))
        price = form.read_decimal(f"{row}-price", 4, required=True)
        if price is not None and price.is_signed():
            form.reject(f"{row}-price", Message("Enter a price without a minus sign."))
        ticked = (
            *form.selections.get(f"{row}-weekdays", ()),
            *form.selections.get(f"{row}-months", ()),
        )
        names = (name for name in (*WEEKDAYS, *MONTHS) if name in ticked)
        windows.append(" ".join((f"{start}-{end}", *names, str(price))))
    return windows


def _read_time(form: Form, name: str) -> str:
    text = form.read_text(name, required=True)
    if not _QUARTER_HOUR.fullmatch(text):
        form.reject(name, Message("Enter a full quarter hour, such as 22:00 or 06:15."))
    return text
