"""A metering point's own price, fixed share and participation factor, as values of the timeline.

A row's first day says when the member joined, and not when its terms began. So a value has a date
only if a new row begins for it.
"""

from collections import defaultdict
from dataclasses import dataclass, replace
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
    from collections.abc import Callable, Iterator, Mapping, Sequence
    from pathlib import Path

    from gridpact.community.database.timeline import Value
    from gridpact.community.member_types import Holding, Person

_UNIT = " ct/kWh"
_DAY = timedelta(days=1)


@dataclass(frozen=True, slots=True)
class PointTerm:
    """A column of the member table whose value can change from one row of a point to the next."""

    name: str
    get_value: Callable[[Holding], float | str]
    set_value: Callable[[Holding, float | str], Holding]

    def name_entry(self, person: Person, holding: Holding) -> str:
        """Return the key of a metering point's value in the timeline."""
        return f"{self.name}:{person.id}:{key_of(holding.point)}"

    def group_rows(self, person: Person) -> dict[str, list[Holding]]:
        """Return a member's rows in order, by their key in the timeline."""
        rows = defaultdict(list)
        for holding in sorted(person.member.holdings, key=lambda holding: holding.first_day):
            rows[self.name_entry(person, holding)].append(holding)
        return rows

    def list_values(self, rows: list[Holding]) -> Value:
        """Return the value of a point's only row, or that of each row by its first day."""
        # Equal values keep their days, so that an overwritten row is not taken for a new one.
        first = self.get_value(rows[0])
        later = {row.first_day: self.get_value(row) for row in rows[1:]}
        return {FIRST_DATE: first} | later if later else first

    def date_rows(self, person: Person, earlier: Mapping[str, tuple[Value, date]]) -> Person:
        """Return a member whose points have other values before a day; `earlier` has both."""
        holdings = tuple(
            part
            for holding in person.member.holdings
            for change in (earlier.get(self.name_entry(person, holding)),)
            for part in (self._divide_row(holding, *change) if change else (holding,))
        )
        return msgspec.structs.replace(person, member=replace(person.member, holdings=holdings))

    def _divide_row(self, holding: Holding, earlier: Value, first_day: date) -> Iterator[Holding]:
        steps = to_steps(drop_repeats(earlier))
        starts = [*sorted(day for day in steps if day < first_day), first_day]
        for start, end in pairwise(starts):
            last_day = min(holding.last_day, end - _DAY)
            if (since := max(holding.first_day, start)) <= last_day:
                part = self.set_value(holding, steps[start])
                yield replace(part, first_day=since, last_day=last_day)
        if first_day <= holding.last_day:
            yield replace(holding, first_day=max(holding.first_day, first_day))


def _get_price(holding: Holding) -> str:
    """Write a row's own price, or its tariff in quotation marks; the common price is empty."""
    if holding.price_micro_per_kwh is not None:
        return f"{cents_text(holding.price_micro_per_kwh)}{_UNIT}"
    return f"“{holding.tariff}”" if holding.tariff else ""


def _set_price(holding: Holding, value: float | str) -> Holding:
    if (text := str(value)).endswith(_UNIT):
        micro = int(Decimal(text.removesuffix(_UNIT)) * MICRO_PER_CENT)
        return replace(holding, price_micro_per_kwh=micro)
    return replace(holding, price_micro_per_kwh=None, tariff=text[1:-1])


PRICE = PointTerm("price", _get_price, _set_price)
SHARE = PointTerm(
    "share",
    lambda row: row.share_ppm / 10_000,
    lambda row, percent: replace(row, share_ppm=round(float(percent) * 10_000)),
)
FACTOR = PointTerm(
    "factor",
    lambda row: float(row.percent),
    lambda row, percent: replace(row, percent=int(percent)),
)
POINT_TERMS = PRICE, SHARE, FACTOR


def to_steps(value: Value) -> Mapping[date, float | str]:
    """Return the values by first day, also of a value that never changes."""
    return {FIRST_DATE: value} if isinstance(value, str | int | float) else value


def drop_repeats(value: Value) -> Value:
    """Return a value without the first days on which it stays the same."""
    steps = to_steps(value)
    changes = {day: new for (_, old), (day, new) in pairwise(steps.items()) if new != old}
    return {FIRST_DATE: steps[FIRST_DATE]} | changes if changes else steps[FIRST_DATE]


def lacks_first_day(old: Value, new: Value, since: date, until: date) -> bool:
    """Return whether a value differs on one of some days, although no new row begins for it.

    That includes a later row that was overwritten, and one that an older table lacks.
    """
    before, after = to_steps(old), to_steps(new)
    if list(before.values()) == list(after.values()):  # Only first days were moved.
        return False
    for day in (day for day in (since, *before, *after) if since <= day <= until):
        was, now = (max(start for start in steps if start <= day) for steps in (before, after))
        if before[was] != after[now] and now in before:
            return True
    return False


def keep_first_days(folder: Path, known: Sequence[Person], people: list[Person]) -> list[Person]:
    """Return the members of a table, with the first days that answers have given their terms.

    The treasurer's own table still has one row where an answer has made two.
    """
    answers, dated = read_answers(folder), people
    for term in POINT_TERMS:
        stored = {key: rows for person in known for key, rows in term.group_rows(person).items()}
        earlier = {
            key: (term.list_values(stored[key]), first_day)
            for person in people
            for key, rows in term.group_rows(person).items()
            if key in stored and (answer := answers.get(key))
            if str(drop_repeats(term.list_values(rows))) == answer.value
            if term.get_value(rows[-1]) == term.get_value(stored[key][-1])
            for first_day in (_find_first_day(answer.answer, term.list_values(stored[key]), rows),)
            # A table with both rows, and one value in them, corrects the earlier row on purpose.
            if not any(a.last_day + _DAY == b.first_day == first_day for a, b in pairwise(rows))
        }
        if earlier:
            dated = [term.date_rows(person, earlier) for person in dated]
    return dated


def _find_first_day(answer: str, stored: Value, rows: Sequence[Holding]) -> date:
    """Return the answered day, unless the only row's value has been given another one since."""
    latest = max(to_steps(drop_repeats(stored)))
    return latest if len(rows) == 1 and latest > FIRST_DATE else date.fromisoformat(answer)
