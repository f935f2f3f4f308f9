"""The form for prices, and the dated values that it writes into the settings."""

from __future__ import annotations

import re
from datetime import date
from decimal import Decimal
from typing import TYPE_CHECKING

from gridpact.apps.web.data.jobs import PageError
from gridpact.apps.web.layout import field
from gridpact.apps.web.office.settings.settings_text import with_values
from gridpact.community.tariffs.validation import ENERGY_PRICES
from gridpact.core.text.markup import Html, joined
from gridpact.energy.tables.calendar import FIRST_DATE, LAST_DATE

if TYPE_CHECKING:
    from collections.abc import Iterator, Mapping

    from gridpact.apps.web.words import Words
    from gridpact.community.settings import Settings
    from gridpact.community.tariffs.prices import Prices

FEE = "fee_per_month"
NAMES = (*ENERGY_PRICES, FEE)
_TYPED = re.compile(r"\d{1,7}([.,]\d{1,4})?", re.ASCII)


def price_fields(words: Words, settings: Settings, unbilled: date | None, proposed: date) -> Html:
    """Render a field for each price and one for the effective date of changes.

    Args:
        unbilled: first day that is not invoiced; None if there are no readings yet.
        proposed: default effective date.
    """
    fields = [
        field(
            words(f"office.settings.{name}", words.currency),
            name,
            inputmode="decimal",
            required=True,
            value=f"{list_steps(settings.prices, name)[-1][1]:f}".replace(
                ".", "," if words.language == "de" else "."
            ),
        )
        for name in _list_names(settings)
    ]
    if unbilled is not None:
        first, usual = unbilled.isoformat(), max(unbilled, proposed).isoformat()
        since = field(words("office.settings.since"), "since", "date", value=usual, min=first)
        fields.append(since)
    return joined(*fields)


def _list_names(settings: Settings) -> tuple[str, ...]:
    """Return the editable prices; those of a market are terms on its ledger."""
    return (FEE,) if settings.is_trading else NAMES


def with_prices(
    text: str, settings: Settings, typed: Mapping[str, str], unbilled: date | None
) -> str:
    """Return the text of the settings file with the submitted prices.

    Args:
        text: current file contents, with LF line endings.
        settings: the parsed contents.
        typed: submitted form fields.
        unbilled: first day that is not invoiced; None if there are no readings yet.

    Raises:
        PageError: a price is not a number or too high, the date is invalid or already invoiced,
            or the text has no `prices` table.
    """
    return with_values(text, "prices", _list_changes(settings, typed, unbilled))


def _list_changes(
    settings: Settings, typed: Mapping[str, str], unbilled: date | None
) -> Iterator[tuple[str, str]]:
    prices, profile = settings.prices, settings.general_profile
    for name in _list_names(settings):
        value = typed.get(name, "").strip()
        if not _TYPED.fullmatch(value):
            raise PageError("office.settings.no_number", value)
        number = Decimal(value.replace(",", "."))
        limit = profile.max_fee if name == FEE else profile.max_price
        if number > limit:
            raise PageError("office.settings.range", value, f"{limit:.10g}")
        if number == list_steps(prices, name)[-1][1]:
            continue
        if unbilled is None:  # Without readings there is no earlier price to keep.
            yield name, f"{number}"
        else:
            day = _first_day(typed.get("since", ""), unbilled)
            yield name, _format_price_steps(prices, name, number, day)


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


def _format_price_steps(prices: Prices, name: str, value: Decimal, day: date) -> str:
    """Return a TOML inline table with the earlier price steps and a new one from `day`."""
    steps = list_steps(prices, name)
    before = [step for step in steps if step[0] < day]
    if (
        not before and name != FEE
    ):  # A first price applies before its day too, a first fee does not.
        before = [(FIRST_DATE, steps[0][1])]
    return f"{{{', '.join(f'{start} = {number:f}' for start, number in [*before, (day, value)])}}}"


def list_steps(prices: Prices, name: str) -> list[tuple[date, Decimal]]:
    """Return the (first day, value) steps of a price or the fee, as given in the settings."""
    value = getattr(prices, name)
    steps = value if isinstance(value, dict) else {FIRST_DATE: value}
    return [(day, Decimal(str(number)).normalize()) for day, number in sorted(steps.items())]
