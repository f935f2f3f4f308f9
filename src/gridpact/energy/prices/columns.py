"""The column of a file that holds the prices, with its unit and its decimal mark."""

import re
from statistics import median_low
from typing import TYPE_CHECKING

import polars as pl

from gridpact.core.errors import shown
from gridpact.core.text.amounts import HIGHEST_PRICES
from gridpact.core.units import MICRO_PER_CURRENCY, QUANTITY_MAX
from gridpact.energy.prices.units import CENT, PriceUnit, find_currencies, find_units
from gridpact.energy.tables.fixed_point import decimal_point, parse_number

if TYPE_CHECKING:
    from gridpact.energy.series.columns import Columns

_PRICE = re.compile(r"(?i)price|preis|prix|prijs")
_DAY_AHEAD = re.compile(r"(?i)day.?ahead")
_SPIKE_FACTOR = 5
"""Margin by which a spike on the exchange may exceed the highest plausible tariff."""


def choose_prices(columns: Columns, wanted: str, currency: str) -> str:
    """Return the name of the price column: the wanted one, the day-ahead price, or the only one.

    Raises:
        InputError: the wanted column is missing, or none is wanted and the choice is open.
    """
    labels = {name: f"{name} {columns.units.get(name, '')}" for name in columns.cells}
    words = columns.select(re.compile("[A-Z]{2}").match)  # as in a column PriceArea
    names = [name for name, label in labels.items() if _PRICE.search(label) or find_units(label)]
    names = [name for name in names if name not in words] or columns.select(_is_number)
    names = list(filter(_DAY_AHEAD.search, names)) or names
    own = [name for name in names if currency in (find_currencies(labels[name]) or {currency})]
    return columns.choose(wanted, own or names, "prices")


def choose_unit(columns: Columns, name: str, wanted: PriceUnit | None, currency: str) -> PriceUnit:
    """Return the unit that the file or its user states.

    Raises:
        InputError: neither states one, they disagree, or the file has another currency.
    """
    unit_cells = {*columns.get("unit"), *columns.get("einheit")}
    label = " ".join((name, str(columns.units.get(name, "")), *unit_cells))
    cells = {cell.upper() for cell in columns.get("currency") + columns.get("währung")} - {"NAN"}
    codes = set(filter(re.compile("[A-Z]{3}").fullmatch, cells))
    # For some areas, ENTSO-E's old platform writes [Currency/MWh] and has a column of currencies.
    label = " ".join(label.replace("Currency/", f"{code}/") for code in codes or {currency})
    units = find_units(label) or find_units(columns.title)
    # In free text, only codes and units count: "Sek." means seconds.
    title = " ".join(re.findall(r"\b[A-Z]{3}\b|\S{1,9} ?/ ?[kM]Wh", columns.title))
    named = find_currencies(label) or codes or find_currencies(title)
    foreign = [str(unit) for unit in units if unit.money not in {currency, CENT}]
    if others := foreign or codes - {currency} or (named if currency not in named else ()):
        raise columns.reject(
            f"has prices in {' or '.join(sorted(others))}, but the scenario is in {currency}; "
            "gridpact converts no currency, so use prices in the scenario's currency"
        )
    if wanted is None:
        if len(units) != 1:
            raise columns.reject(f'does not state one unit; add it, as in unit = "{currency}/MWh"')
        (wanted,) = units
        columns.choices.append(f"the unit is {wanted}, as the file states")
    if listed := " and ".join(map(str, sorted(units - {wanted}))):
        raise columns.reject(
            f'has prices in {listed}, but the series is in "{wanted}"; correct unit, or the file'
        )
    return wanted


def choose_decimal_mark(columns: Columns, name: str, unit: PriceUnit, currency: str) -> str:
    """Return the decimal mark of the prices, or raise InputError if it may separate thousands."""
    texts = list(filter(_is_number, dict.fromkeys(columns.cells[name])))
    point = decimal_point([pl.Series(texts, dtype=pl.String)])
    marked = [text for text in texts if "," in text or "." in text]
    # Beside 150, `decimal_point` takes 98.125 for 98125, but prices do have three decimals.
    if point and (not marked or any(point in text for text in marked)):
        return point
    as_thousands = median_low(int(re.sub(r"\D", "", text)) for text in marked)
    highest = _SPIKE_FACTOR * HIGHEST_PRICES.get(currency, QUANTITY_MAX) * MICRO_PER_CURRENCY
    if as_thousands * unit.micro_per_kwh <= highest:
        raise columns.reject(
            f"has prices such as {shown(marked[0])}, whose mark may separate decimals or "
            "thousands; save them with two or four decimals"
        )
    columns.choices.append(f"{shown(marked[0])} has three decimals")
    return "," if "," in marked[0] else "."


def _is_number(cell: str) -> bool:
    return any(parse_number(cell, point) is not None for point in ".,")
