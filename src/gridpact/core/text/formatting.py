"""Locale-aware formatting of numbers, money, energy, prices, shares, dates and times.

Quantities arrive as integers and are rounded once, without floats: money half away from zero, as on
invoices, and everything else half to even. Patterns and names come from Babel's CLDR data. Babel is
imported on first use, and English numbers do not need it, so that light commands start quickly.
"""

import re
from dataclasses import dataclass
from decimal import Decimal, localcontext
from functools import cache
from typing import TYPE_CHECKING

from gridpact.core.errors import invariant
from gridpact.core.units import (
    MICRO_PER_CENT,
    MICRO_PER_CURRENCY,
    NANO_PER_CENT,
    NANO_PER_CURRENCY,
    WH_PER_KWH,
)

if TYPE_CHECKING:
    from datetime import date, datetime, time

    from babel import Locale

MINUS = "\N{MINUS SIGN}"
NO_BREAK = "\N{NO-BREAK SPACE}"


def round_fraction(numerator: int, denominator: int, digits: int) -> Decimal:
    """Round a fraction half to even, to exactly `digits` decimals.

    >>> round_fraction(1, 8, 2), round_fraction(-1, 1000, 2)
    (Decimal('0.12'), Decimal('0.00'))
    """
    invariant(denominator > 0, f"the denominator {denominator} is not positive")
    units, remainder = divmod(numerator * 10**digits, denominator)
    if 2 * remainder > denominator or (2 * remainder == denominator and units % 2):
        units += 1
    return Decimal(f"{units}e-{digits}")  # Unlike arithmetic, parsing keeps every digit.


def round_money(amount_nano: int, digits: int) -> int:
    """Round an amount half away from zero to `digits` decimals; the result is in nano again.

    >>> round_money(1_004_000_000, 2), round_money(-5_000_000, 2)
    (1000000000, -10000000)
    """
    unit_nano: int = NANO_PER_CURRENCY // 10**digits
    rounded_nano = (abs(amount_nano) + unit_nano // 2) // unit_nano * unit_nano
    return rounded_nano if amount_nano > 0 else -rounded_nano


@dataclass(frozen=True, slots=True)
class Formatter:
    """Formats values for readers of one language.

    >>> german, english = Formatter("de", "AT"), Formatter("en")
    >>> german.format_money(1_234_560_000_000, "EUR"), english.format_money(-50_000_000, "EUR")
    ('1.234,56\N{NO-BREAK SPACE}€', '\N{MINUS SIGN}€0.05')
    """

    language: str
    """Locale identifier, such as `de` or `pt_BR`."""
    country: str = ""
    """ISO 3166 code. It selects month names, such as Jänner in Austria, and Swiss numbers."""
    currency: str = "EUR"
    """ISO 4217 code of amounts and prices that are given without one."""

    @property
    def decimal_symbol(self) -> str:
        """The character between the integer part and the decimals."""
        return self.format_fraction(1, 2, 1)[1]

    @property
    def list_separator(self) -> str:
        """The separator of CSV cells that a spreadsheet expects; `;` also in Switzerland."""
        return ";" if Formatter(self.language).decimal_symbol == "," else ","

    @property
    def _number_locale(self) -> Locale:
        # Other regions keep their language's numbers: CLDR would group Austria's with spaces.
        return _load_locale(self.language, self.country if self.country == "CH" else "")

    def format_number(self, value: int | Decimal, min_digits: int = 0) -> str:
        """Format a number with all its significant decimals, and at least `min_digits`."""
        value = Decimal(value)
        return self._format_decimal(value, max(min_digits, _count_decimals(value)))

    def format_fraction(
        self, numerator: int, denominator: int, digits: int, *, signed: bool = False
    ) -> str:
        """Format a fraction with `digits` decimals; `signed` puts a plus before positive values."""
        value = round_fraction(numerator, denominator, digits)
        text = self._format_decimal(value, digits)
        return f"+{text}" if signed and value > 0 else text

    def format_money(self, amount_nano: int, currency: str, digits: int | None = None) -> str:
        """Format an amount, by default rounded to the currency's minor unit."""
        from babel.numbers import format_currency, get_currency_precision, get_currency_symbol

        locale = self._number_locale
        if digits is None:
            digits = get_currency_precision(currency)
        value = round_fraction(round_money(amount_nano, digits), NANO_PER_CURRENCY, digits)
        if self.country == "CH" and currency == "CHF":
            return f"CHF{NO_BREAK}{self._format_decimal(value, digits)}"
        if len(get_currency_symbol(currency, locale)) > 1:
            # Babel would set the code against the digits, as in CHF1.50.
            return f"{self._format_decimal(value, digits)}{NO_BREAK}{currency}"
        pattern = _set_decimals(locale.currency_formats["standard"].pattern, digits)
        with localcontext(prec=len(str(value)) + digits):
            text = format_currency(value, currency, pattern, locale, currency_digits=False)
        return text.replace("-", MINUS)

    def format_cents(self, amount_cents: int, currency: str = "") -> str:
        """Format an amount that is given in hundredths of the currency."""
        return self.format_money(amount_cents * NANO_PER_CENT, currency or self.currency, 2)

    def format_price(self, price_micro: int, currency: str) -> str:
        """Format a unit price without rounding, with at least two decimals."""
        digits = _count_decimals(round_fraction(price_micro, MICRO_PER_CURRENCY, 6))
        return self.format_money(price_micro * 1000, currency, max(2, digits))

    def format_cents_per_kwh(self, price_micro_per_kwh: int) -> str:
        """Format an energy price without rounding: in cents or Rappen, else in the currency."""
        if self.currency not in {"EUR", "CHF"}:  # Hundredths have another name in most currencies.
            return f"{self.format_price(price_micro_per_kwh, self.currency)}/kWh"
        cents = round_fraction(price_micro_per_kwh, MICRO_PER_CENT, 4)
        return f"{self.format_number(cents, 2)} {get_price_unit(self.currency)}"

    def format_energy(self, energy_wh: int, digits: int | None = None) -> str:
        """Format energy in kWh, by default without rounding and without trailing zeros."""
        if digits is None:
            digits = _count_decimals(round_fraction(energy_wh, WH_PER_KWH, 3))
        return f"{self.format_fraction(energy_wh, WH_PER_KWH, digits)}{NO_BREAK}kWh"

    def format_percent(self, part: int, whole: int, digits: int = 0) -> str:
        """Format the share of a positive `whole` as a percentage."""
        from babel.numbers import format_percent

        locale = self._number_locale
        pattern = _set_decimals(locale.percent_formats[None].pattern, digits)
        share = round_fraction(part, whole, digits + 2)
        with localcontext(prec=len(str(share)) + digits + 2):
            return format_percent(share, pattern, locale).replace("-", MINUS)

    def format_date(self, day: date, *, year: bool = True) -> str:
        """Format a date with the month's name."""
        from babel.dates import format_date

        locale = _load_locale(self.language, self.country)
        pattern = locale.date_formats["long"] if year else locale.datetime_skeletons["MMMMd"]
        # A line must not break between the day and the month.
        return format_date(day, pattern.pattern, locale).replace(" ", NO_BREAK, 1)

    def format_month(self, day: date, *, year: bool = True, short: bool = False) -> str:
        """Format the month of a date; `short` abbreviates the name and omits the year."""
        from babel.dates import format_date

        locale = _load_locale(self.language, self.country)
        if year and not short:
            return format_date(day, locale.datetime_skeletons["yMMMM"].pattern, locale)
        return format_date(day, "LLL" if short else "LLLL", locale)

    def format_weekday(self, day: date) -> str:
        """Return the abbreviated name of a date's weekday."""
        from babel.dates import format_date

        return format_date(day, "EEE", _load_locale(self.language, self.country))

    def format_time(self, moment: datetime | time) -> str:
        """Format hours and minutes, in the time zone that `moment` has."""
        from babel.dates import format_time

        return format_time(moment, "short", locale=_load_locale(self.language, self.country))

    def _format_decimal(self, value: Decimal, digits: int) -> str:
        """Format a value that has at most `digits` significant decimals."""
        if not value:
            value = value.copy_abs()  # Decimal has a negative zero.
        if self.language == "en":  # Reports format many thousands of cells; this is much faster.
            return f"{value:,.{digits}f}".replace("-", MINUS)
        from babel.numbers import format_decimal

        locale = self._number_locale
        pattern = _set_decimals(locale.decimal_formats[None].pattern, digits)
        with localcontext(prec=len(f"{value:f}") + digits):  # The default rounds to 28 digits.
            return format_decimal(value, pattern, locale).replace("-", MINUS)


ENGLISH = Formatter("en")


def _count_decimals(value: Decimal) -> int:
    return len(f"{value:f}".partition(".")[2].rstrip("0"))


def _set_decimals(pattern: str, digits: int) -> str:
    """Give a CLDR number pattern, such as `#,##0.###`, a fixed number of decimals."""
    return re.sub(r"0(\.[0#]+)?", "0." + "0" * digits if digits else "0", pattern)


@cache
def _load_locale(language: str, country: str = "") -> Locale:
    from babel import Locale, localedata

    if language == "en":
        return Locale("en", "GB")  # The day before the month, and a 24-hour clock.
    regional = f"{language}_{country}"
    return Locale.parse(regional if country and localedata.exists(regional) else language)


def get_price_unit(currency: str) -> str:
    """Return the unit of energy prices, which pages give in hundredths of the currency."""
    return {"EUR": "ct/kWh", "CHF": "Rp./kWh", "GBP": "p/kWh"}.get(currency, f"{currency}/100 kWh")
