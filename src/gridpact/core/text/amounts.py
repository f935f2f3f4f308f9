"""Conventions for amounts in English reports and terminal output: decimals, units and `n/a`.

Rounding and digits come from `formatting`.
"""

from collections.abc import Iterable, Sequence
from math import isfinite

from gridpact.core.text.formatting import ENGLISH, MINUS, NO_BREAK, round_fraction, round_money
from gridpact.core.units import MICRO_PER_CURRENCY, NANO_PER_CURRENCY, WH_PER_KWH

NOT_AVAILABLE = "n/a"


_SMALL_NANO = NANO_PER_CURRENCY // 10
"""Amounts below a tenth of a currency unit are shown with four decimals in sentences."""


fixed = ENGLISH.format_fraction

HIGHEST_PRICES = {
    **dict.fromkeys(
        ("AUD", "BGN", "CAD", "CHF", "EUR", "GBP", "ILS", "NZD", "PLN", "RON", "SGD", "USD"), 3
    ),
    **dict.fromkeys(("DKK", "NOK", "SEK"), 20),
}
"""Highest plausible price per kWh, for currencies whose prices are often quoted in hundredths.
Others are not listed, because 30 JPY, 70 HUF and 8 INR are normal prices."""
LOWEST_RETAIL_MICRO_PER_KWH = 1000
"""Lowest plausible retail price, 0.001 per kWh. A lower one was given in the wrong unit."""


def count_text(number: int) -> str:
    """Format an integer with thousands separators.

    >>> count_text(19_790)
    '19,790'
    """
    return fixed(number, 1, 0)


def counted(number: int, noun: str) -> str:
    """Format a count with its noun, adding an s for the plural.

    >>> counted(1, "trade"), counted(4_206, "trade")
    ('1 trade', '4,206 trades')
    """
    return f"{count_text(number)} {noun}" + ("" if number == 1 else "s")


def money_digits(amounts_nano: Iterable[int]) -> int:
    """Choose the decimals of a table of amounts: two, or four when all are below one.

    >>> money_digits([95_000_000, -150_000_000]), money_digits([1_000_000_000]), money_digits([])
    (4, 2, 2)
    """
    largest = max((abs(nano) for nano in amounts_nano), default=NANO_PER_CURRENCY)
    return 4 if 0 < largest < NANO_PER_CURRENCY else 2


def money_text(amount_nano: int, digits: int = 2, *, signed: bool = False) -> str:
    """Format an amount without its currency, for a table column.

    If a non-zero amount would round to zero, it gets four decimals, or else all nine. It thus never
    looks like zero and keeps its sign.

    >>> money_text(14_563_154_877), money_text(4_000_000), money_text(31_480), money_text(0)
    ('14.56', '0.0040', '0.000031480', '0.00')
    """
    for decimals in (digits, 4):
        if amount_nano == 0 or round_money(amount_nano, decimals):
            return money_fixed(amount_nano, decimals, signed=signed)
    return money_fixed(amount_nano, 9, signed=signed)


def money_fixed(amount_nano: int, digits: int, *, signed: bool = False) -> str:
    """Format an amount with a fixed number of decimals, even if it rounds to zero.

    >>> money_fixed(-14_565_000_000, 2), money_fixed(4_000_000, 2, signed=True)
    ('\N{MINUS SIGN}14.57', '0.00')
    """
    shown_nano = round_money(amount_nano, digits)
    return fixed(shown_nano, NANO_PER_CURRENCY, digits, signed=signed)


def money_parts(parts_nano: Sequence[int], digits: int) -> tuple[str, ...]:
    """Format money amounts, rounded by `rounded_parts` to add up to their rounded sum.

    >>> money_parts([3_333_333_333, 3_333_333_333, 3_333_333_334], 2)
    ('3.33', '3.33', '3.34')
    >>> money_parts([-5_000_000, 12_000_000], 2)
    ('0.00', '0.01')
    """
    parts = rounded_parts(parts_nano, digits)
    return tuple(money_fixed(part, digits) for part in parts)


def rounded_parts(parts_nano: Sequence[int], digits: int) -> tuple[int, ...]:
    """Round money amounts so that they add up to their rounded sum.

    The units that are left over go to the largest remainders, as on a printed invoice.

    >>> rounded_parts([3_333_333_333, 3_333_333_333, 3_333_333_334], 2)
    (3330000000, 3330000000, 3340000000)
    """
    unit_nano = NANO_PER_CURRENCY // 10**digits
    floors = [part // unit_nano for part in parts_nano]
    missing = round_money(sum(parts_nano), digits) // unit_nano - sum(floors)
    by_remainder = sorted(range(len(floors)), key=lambda i: (-(parts_nano[i] % unit_nano), i))
    for index in by_remainder[:missing]:
        floors[index] += 1
    return tuple(units * unit_nano for units in floors)


def money_exact(amount_nano: int) -> str:
    """Format an amount with all nine decimals.

    >>> money_exact(1005)
    '0.000001005'
    """
    return money_fixed(amount_nano, 9)


def money_with_code(amount_nano: int, currency: str, *, signed: bool = False) -> str:
    """Format an amount with its currency code, for use in a sentence.

    >>> money_with_code(73_823_974_943, "EUR").replace(NO_BREAK, " ")
    '73.82 EUR'
    """
    digits = 4 if 0 < abs(amount_nano) < _SMALL_NANO else 2
    return f"{money_text(amount_nano, digits, signed=signed)}{NO_BREAK}{currency}"


def kwh_text(energy_wh: int, digits: int = 1) -> str:
    """Format energy in kWh, without the unit.

    >>> kwh_text(344_695), kwh_text(82, 3)
    ('344.7', '0.082')
    """
    return fixed(energy_wh, WH_PER_KWH, digits)


def energy_text(energy_wh: float | None) -> str:
    """Format energy in kWh with its unit, with three decimals below 1 kWh.

    >>> [energy_text(each).replace(NO_BREAK, " ") for each in (344_695, 82, 0, -12.4, None)]
    ['344.7 kWh', '0.082 kWh', '0.0 kWh', '\N{MINUS SIGN}0.012 kWh', 'n/a']
    """
    if energy_wh is None or not isfinite(energy_wh):
        return NOT_AVAILABLE
    digits = 3 if 0 < abs(energy_wh) < WH_PER_KWH else 1
    return ENGLISH.format_energy(round(energy_wh), digits)


def price_text(price_micro_per_kwh: int) -> str:
    """Format a price in currency per kWh exactly, with at least two decimals.

    >>> price_text(320_000), price_text(176_422)
    ('0.32', '0.176422')
    """
    return ENGLISH.format_number(round_fraction(price_micro_per_kwh, MICRO_PER_CURRENCY, 6), 2)


def mean_price_text(turnover_nano: int, energy_wh: int, currency: str) -> str:
    """Format the mean price, turnover divided by energy, in currency per kWh.

    >>> mean_price_text(1_874_151_951, 10_600, "EUR").replace(NO_BREAK, " ")
    '0.1768 EUR/kWh'
    >>> mean_price_text(0, 0, "EUR")
    'n/a'
    """
    if energy_wh == 0:
        return NOT_AVAILABLE
    mean = fixed(turnover_nano, energy_wh * MICRO_PER_CURRENCY, 4)
    return f"{mean}{NO_BREAK}{currency}/kWh"


def percent_text(part: int, whole: int, *, signed: bool = False) -> str:
    """Format a share in percent, or `n/a` if `whole` is not positive.

    >>> percent_text(1, 3).replace(NO_BREAK, " "), percent_text(1, 0)
    ('33.3 %', 'n/a')
    """
    if whole <= 0:
        return NOT_AVAILABLE
    return f"{fixed(100 * part, whole, 1, signed=signed)}{NO_BREAK}%"


def real_text(value: float | None, digits: int, *, signed: bool = False) -> str:
    """Format a float, or `n/a` if it is missing or not finite.

    >>> real_text(1234.56, 1), real_text(-0.04, 1), real_text(None, 1), real_text(float("nan"), 1)
    ('1,234.6', '0.0', 'n/a', 'n/a')
    """
    if value is None or not isfinite(value):
        return NOT_AVAILABLE
    text = f"{abs(value):,.{digits}f}"
    if not any(digit in text for digit in "123456789"):
        return text
    if value < 0:
        return MINUS + text
    return f"+{text}" if signed else text


def seconds_text(seconds: float) -> str:
    """Format a duration in seconds or milliseconds.

    >>> seconds_text(5.5127).replace(NO_BREAK, " "), seconds_text(0.0139).replace(NO_BREAK, " ")
    ('5.5 s', '14 ms')
    """
    if seconds < 1:
        return f"{1000 * seconds:.0f}{NO_BREAK}ms"
    return f"{seconds:,.1f}{NO_BREAK}s"
