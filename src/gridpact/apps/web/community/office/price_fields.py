"""Prices as fields of a form, and as the settings' file has them."""

from __future__ import annotations

import re
from datetime import date
from decimal import Decimal
from typing import TYPE_CHECKING

from gridpact.apps.web.community.office.jobs import PageError
from gridpact.apps.web.community.office.settings_text import with_values
from gridpact.apps.web.layout import field
from gridpact.community.tariffs.prices import CENTS_MAX, FEE_MAX, cents_text, steps_of
from gridpact.core.text.markup import Html, joined
from gridpact.energy.tables.calendar import FIRST_DATE, LAST_DATE

if TYPE_CHECKING:
    from collections.abc import Iterator, Mapping

    from gridpact.apps.web.words import Words
    from gridpact.community.tariffs.prices import Prices

COMMON = ("shared", "delivered")
NAMES = (*COMMON, "retail", "feed_in", "network_fee", "fee_per_month")
_TYPED = re.compile(r"\d{1,4}([.,]\d{1,4})?", re.ASCII)


def price_fields(words: Words, prices: Prices, unbilled: date | None, proposed: date) -> Html:
    """Write a field for each price, and one for the day from which common prices change.

    Args:
        unbilled: the first day without a document; None before there are readings.
        proposed: day that the field has at first.
    """
    fields = [
        field(
            words(f"office.settings.{name}"),
            name,
            inputmode="decimal",
            required=True,
            value=f"{_held(prices, name):f}".replace(".", "," if words.language == "de" else "."),
        )
        for name in NAMES
    ]
    if unbilled is not None:
        first, usual = unbilled.isoformat(), max(unbilled, proposed).isoformat()
        since = field(words("office.settings.since"), "since", "date", value=usual, min=first)
        fields.insert(len(COMMON), since)
    return joined(*fields)


def with_prices(text: str, prices: Prices, typed: Mapping[str, str], unbilled: date | None) -> str:
    """Return the settings' text with other prices.

    Args:
        text: what the file has, with plain line ends.
        prices: what it says.
        typed: fields of the form.
        unbilled: as `price_fields` has it.
    Raises:
        PageError: one is no number or too high, the day is none or has documents, or the text has
            no table of prices.
    """
    return with_values(text, "prices", _changed(prices, typed, unbilled))


def _changed(
    prices: Prices, typed: Mapping[str, str], unbilled: date | None
) -> Iterator[tuple[str, str]]:
    for name in NAMES:
        value = typed.get(name, "").strip()
        if not _TYPED.fullmatch(value):
            raise PageError("office.settings.no_number", value)
        number = Decimal(value.replace(",", "."))
        most = FEE_MAX if name == "fee_per_month" else CENTS_MAX
        if number > most:
            raise PageError("office.settings.range", value, most)
        if number == _held(prices, name):
            continue
        if name in COMMON and unbilled is not None:
            day = _first_day(typed.get("since", ""), unbilled)
            yield name, _from_day(prices, name, f"{number}", day)
        else:
            yield name, f"{number}"


def _first_day(typed: str, unbilled: date) -> date:
    try:
        day = date.fromisoformat(typed.strip())
    except ValueError as error:
        raise PageError("office.settings.no_day", typed) from error
    if day > LAST_DATE:
        raise PageError("office.settings.no_day", typed)
    if day < unbilled:
        raise PageError("office.settings.billed")
    return day


def _from_day(prices: Prices, name: str, value: str, day: date) -> str:
    """Write a price that changes on a day, after those that hold before it."""
    steps = steps_of(getattr(prices, name))
    before = [one for one in steps if one[0] < day] or [(FIRST_DATE, steps[0][1])]
    texts = [f"{since} = {cents_text(price)}" for since, price in before]
    return f"{{{', '.join([*texts, f'{day} = {value}'])}}}"


def _held(prices: Prices, name: str) -> Decimal:
    """Return a price, the latest one where it changes."""
    if name in COMMON:
        return Decimal(cents_text(steps_of(getattr(prices, name))[-1][1]))
    return Decimal(str(getattr(prices, name))).normalize()
