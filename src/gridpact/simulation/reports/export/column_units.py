"""The suffixes of columns in exact units, and the everyday units that they convert to."""

from collections.abc import Iterable
from dataclasses import dataclass
from decimal import Decimal

from gridpact.core.units import (
    MICRO_PER_CURRENCY,
    NANO_PER_CURRENCY,
    PERMILLE,
    UG_PER_KG,
    UWH_PER_KWH,
    W_PER_KW,
    WH_PER_KWH,
)


@dataclass(frozen=True, slots=True)
class Conversion:
    """Conversion of the columns whose names end in `suffix`."""

    suffix: str
    new_suffix: str
    """Suffix in the everyday unit; `{currency}` marks the position of the currency."""
    divisor: int
    """Number of exact units per everyday unit."""

    def rename(self, column: str, currency: str = "") -> str:
        """Return the name of a converted column, which includes the currency if one is given.

        >>> PRICE.rename("retail_micro_per_kwh"), PRICE.rename("retail_micro_per_kwh", "EUR")
        ('retail_per_kwh', 'retail_eur_per_kwh')
        """
        code = f"_{currency.lower()}" if currency else ""
        return column.removesuffix(self.suffix) + self.new_suffix.format(currency=code)


MONEY = Conversion("_nano", "{currency}", NANO_PER_CURRENCY)
PRICE = Conversion("_micro_per_kwh", "{currency}_per_kwh", MICRO_PER_CURRENCY)
ENERGY = Conversion("_wh", "_kwh", WH_PER_KWH)

CONVERSIONS = (
    # A trade stores its price doubled, as bid plus offer. The suffix ends in that of `PRICE`, so
    # it must come first.
    Conversion("_sum_micro_per_kwh", PRICE.new_suffix, 2 * MICRO_PER_CURRENCY),
    PRICE,
    MONEY,
    Conversion("_micro", "", 10**6),
    ENERGY,
    Conversion("_uwh", "_kwh", UWH_PER_KWH),
    Conversion("_w", "_kw", W_PER_KW),
    Conversion("_mkh", "_kh", 1000),
    Conversion("_mg_per_kwh", "_g_per_kwh", 1000),
    Conversion("_ug", "_kg", UG_PER_KG),
    Conversion("_permille", "_percent", PERMILLE // 100),
)

_NUMBER_FORMATS = {MONEY: "#,##0.00", PRICE: "0.0000", ENERGY: "#,##0.000"}
"""The conversions that the workbook applies, with their spreadsheet number formats."""


def find_conversion(
    column: str, conversions: Iterable[Conversion] = CONVERSIONS
) -> Conversion | None:
    """Return the first conversion whose suffix ends the column's name, or None.

    >>> find_conversion("bought_wh") is ENERGY, find_conversion("cost_per_wh")
    (True, None)
    """
    for conversion in conversions:
        # In `cost_per_wh` the unit is a denominator, so a division would give a wrong number.
        if column.endswith(conversion.suffix) and not column.endswith(f"_per{conversion.suffix}"):
            return conversion
    return None


@dataclass(frozen=True, slots=True)
class PeopleUnit:
    """Display unit of a column, such as EUR for nano-currency."""

    name: str
    """Name of the converted column."""
    whole: int
    """Number of exact units per display unit; a power of ten."""
    number_format: str
    """Spreadsheet number format; the application applies the separators of the user's locale."""

    def text(self, value: object) -> str:
        """Format a value exactly, or as an empty string if it is missing.

        >>> unit = PeopleUnit("to_pay_eur", NANO_PER_CURRENCY, "0.00")
        >>> unit.text(-1_250_000_000), unit.text(3), unit.text(0), unit.text(None)
        ('-1.25', '0.000000003', '0', '')
        """
        if not isinstance(value, int):
            return ""
        exact = f"{Decimal(value) / self.whole:f}"
        return exact.rstrip("0").rstrip(".") if "." in exact else exact


def in_people_units(column: str, currency: str) -> PeopleUnit | None:
    """Return the display unit for amounts, prices and energies; None for other columns.

    >>> in_people_units("bought_wh", "EUR").name
    'bought_kwh'
    """
    conversion = find_conversion(column, _NUMBER_FORMATS)
    if conversion is None:
        return None
    name = conversion.rename(column, currency)
    return PeopleUnit(name, conversion.divisor, _NUMBER_FORMATS[conversion])


def in_currency(column: str, currency: str) -> PeopleUnit | None:
    """Return the currency unit for a column of amounts or prices; None for other columns.

    >>> in_currency("total_nano", "EUR").name, in_currency("retail_micro_per_kwh", "EUR").name
    ('total_eur', 'retail_eur_per_kwh')
    """
    return in_people_units(column, currency) if find_conversion(column, (MONEY, PRICE)) else None
