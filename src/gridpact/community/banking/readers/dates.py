"""Dates as banks and spreadsheets write them in tables."""

import re
from contextlib import suppress
from datetime import date, timedelta
from functools import cache, lru_cache

from babel.dates import get_month_names

ORDERS = ("dmy", "mdy", "ymd")
_DATE = re.compile(
    r"(?:(?P<compact>20\d{6})(?:\d{6})?"
    r"|(?P<first>\d{1,4}|[^\W\d]{3,10})(?P<separator>[-./ ]) ?"
    r"(?P<second>\d\d?|[^\W\d]{3,10})[-./, ]{1,2}(?P<third>\d{4}|\d\d?)\.?)"
    r"(?:(?:T|,? )\d\d?[:.]\d\d[\d:.,+\- APMZUTCGES]*)?",
    re.IGNORECASE,
)
_SERIAL = re.compile(r"([3-6]\d{4})(?:[.,]\d+)?", re.ASCII)
_SERIAL_EPOCH = date(1899, 12, 30)
_YEARS = range(1970, 2100)


@lru_cache(maxsize=4096)
def parse_date(text: str) -> dict[str, date]:
    """Return the date that a cell means in each order of day, month and year that fits it.

    >>> sorted(parse_date("03/04/2026")), parse_date("13/04/2026")
    (['dmy', 'mdy'], {'dmy': datetime.date(2026, 4, 13)})
    """
    match = _DATE.fullmatch(text)
    if match is None:
        return {}
    digits = match["compact"]
    fields = (digits[:4], digits[4:6], digits[6:]) if digits else match.group(2, 4, 5)
    if len(fields[0]) == 4 and fields[0].isdecimal():
        fixed = "ymd"
    elif not fields[0].isdecimal():
        fixed = "mdy"
    elif not fields[1].isdecimal():
        fixed = "dmy"
    elif match["separator"] == " ":
        return {}
    else:
        fixed = ""
    # Only dates with dashes start with a two-digit year in practice.
    orders = [fixed] if fixed else ORDERS[: 3 if match["separator"] == "-" else 2]
    dates = {}
    for order in orders:
        day, month, year = (fields[order.index(letter)] for letter in "dmy")
        with suppress(ValueError):
            number = _month_numbers().get(month.casefold()) or int(month)
            result = date(int(year) + (2000 if len(year) == 2 else 0), number, int(day))
            if result.year in _YEARS:
                dates[order] = result
    if fixed and dates:
        return dict.fromkeys(ORDERS, dates[fixed])
    if match["separator"] == "." and "dmy" in dates:  # Dots imply that the day comes first.
        return {"dmy": dates["dmy"]}
    return dates


def parse_booking_date(text: str) -> dict[str, date]:
    """Parse a cell of the date column, where a number is a spreadsheet's serial date."""
    if serial := _SERIAL.fullmatch(text):
        return dict.fromkeys(ORDERS, _SERIAL_EPOCH + timedelta(days=int(serial[1])))
    return parse_date(text)


@cache
def _month_numbers() -> dict[str, int]:
    numbers = {"sep": 9, "mrz": 3}
    for locale in ("en", "de", "de_AT", "fr", "it", "es", "nl"):
        for names in (
            get_month_names("wide", locale=locale),
            get_month_names("abbreviated", locale=locale),
        ):
            numbers |= {name.casefold().rstrip("."): month for month, name in names.items()}
    return numbers
