"""The own price or the tariff of each of a member's metering points, as values of the timeline.

A row's first day says when the member joined, and not when its price began. So a price has a date
only if the point has rows with different prices.
"""

from __future__ import annotations

from collections import defaultdict
from dataclasses import replace
from datetime import date, timedelta
from decimal import Decimal
from itertools import pairwise
from typing import TYPE_CHECKING

import msgspec

from gridpact.community.database.answers import read_answers
from gridpact.community.member_types import key_of
from gridpact.community.tariffs.prices import cents_text
from gridpact.core.units import MICRO_PER_CENT
from gridpact.energy.tables.calendar import FIRST_DATE

if TYPE_CHECKING:
    from collections.abc import Iterator, Mapping, Sequence
    from pathlib import Path

    from gridpact.community.database.timeline import Value
    from gridpact.community.member_types import Holding, Person

_UNIT = " ct/kWh"
_DAY = timedelta(days=1)


def name_price(person: Person, holding: Holding) -> str:
    """Return the key of a metering point's price in the timeline."""
    return f"price:{person.id}:{key_of(holding.point)}"


def write_price(holding: Holding) -> str:
    """Write a row's own price, or its tariff in quotation marks; the common price is empty."""
    if holding.price_micro_per_kwh is not None:
        return f"{cents_text(holding.price_micro_per_kwh)}{_UNIT}"
    return f"“{holding.tariff}”" if holding.tariff else ""


def group_rows(person: Person) -> dict[str, list[Holding]]:
    """Return a member's rows in order, by the key of their price."""
    rows = defaultdict(list)
    for holding in sorted(person.member.holdings, key=lambda holding: holding.first_day):
        rows[name_price(person, holding)].append(holding)
    return rows


def list_prices(rows: list[Holding]) -> Value:
    """Return the price of a point's rows, or its prices by first day."""
    first = write_price(rows[0])
    changes = {
        b.first_day: write_price(b) for a, b in pairwise(rows) if write_price(a) != write_price(b)
    }
    return {FIRST_DATE: first} | changes if changes else first


def date_prices(person: Person, earlier: Mapping[str, tuple[Value, date]]) -> Person:
    """Return a member whose points have other prices before a day; `earlier` has both by key."""
    holdings = tuple(
        part
        for holding in person.member.holdings
        for change in (earlier.get(name_price(person, holding)),)
        for part in (_restore_prices(holding, *change) if change else (holding,))
    )
    return msgspec.structs.replace(person, member=replace(person.member, holdings=holdings))


def keep_first_days(folder: Path, known: Sequence[Person], people: list[Person]) -> list[Person]:
    """Return the members of a table, with the first days that answers have given their prices.

    The treasurer's own table still has one row where an answer has made two.
    """
    answers = read_answers(folder)
    stored = {key: rows for person in known for key, rows in group_rows(person).items()}
    earlier = {
        key: (list_prices(stored[key]), first_day)
        for person in people
        for key, rows in group_rows(person).items()
        if key in stored and (answer := answers.get(key))
        if list_prices(rows) == write_price(stored[key][-1]) == answer.value
        for first_day in (date.fromisoformat(answer.answer),)
        # A table with both rows, and one price in them, corrects the earlier row on purpose.
        if not any(a.last_day + _DAY == b.first_day == first_day for a, b in pairwise(rows))
    }
    return [date_prices(person, earlier) for person in people] if earlier else people


def _restore_prices(holding: Holding, earlier: Value, first_day: date) -> Iterator[Holding]:
    """Divide a row, so that it has the `earlier` prices before a first day."""
    steps = {FIRST_DATE: earlier} if isinstance(earlier, str | int | float) else earlier
    starts = [*sorted(day for day in steps if day < first_day), first_day]
    for start, end in pairwise(starts):
        last_day = min(holding.last_day, end - _DAY)
        if (since := max(holding.first_day, start)) <= last_day:
            part = _read_price(holding, str(steps[start]))
            yield replace(part, first_day=since, last_day=last_day)
    if first_day <= holding.last_day:
        yield replace(holding, first_day=max(holding.first_day, first_day))


def _read_price(holding: Holding, text: str) -> Holding:
    if text.endswith(_UNIT):
        micro = int(Decimal(text.removesuffix(_UNIT)) * MICRO_PER_CENT)
        return replace(holding, price_micro_per_kwh=micro)
    return replace(holding, price_micro_per_kwh=None, tariff=text[1:-1])
