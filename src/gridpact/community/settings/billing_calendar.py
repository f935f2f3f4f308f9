"""The billing periods of a community, whose length may change from a date."""

import re
from collections.abc import Collection
from datetime import date, timedelta
from functools import lru_cache
from itertools import pairwise
from typing import TYPE_CHECKING, Literal

from gridpact.core.errors import InputError, Problem
from gridpact.core.text.translation import Message

if TYPE_CHECKING:
    from collections.abc import Iterator, Mapping

Length = Literal["month", "two-months", "quarter", "year"]
MONTHS: dict[Length, int] = {"month": 1, "two-months": 2, "quarter": 3, "year": 12}
"""Months per billing period. The first period of a year begins in January."""
_DAY = timedelta(days=1)


class BillingCalendar:
    """Names and dates of billing periods.

    Args:
        billing: one length, or lengths by their first day. The first also holds before its day.

    >>> calendar = BillingCalendar({date(2026, 1, 1): "month", date(2026, 7, 1): "quarter"})
    >>> calendar.name_period(date(2026, 6, 30)), calendar.name_period(date(2026, 8, 1))
    ('2026-06', '2026-q3')
    """

    def __init__(self, billing: Length | Mapping[date, Length]) -> None:
        self._steps = [(date.min, billing)] if isinstance(billing, str) else sorted(billing.items())

    def __contains__(self, period: str) -> bool:
        """Return whether this is the name of a billing period."""
        first_day = parse_first_day(period)
        return first_day is not None and self.name_period(first_day) == period

    def name_period(self, day: date) -> str:
        """Return the name of a day's billing period: `2026-11`, `2026-q4` or `2026`."""
        return _name_period(day.year, day.month, self._length_on(day))

    def choose_open_period(self, day: date, closed: Collection[str]) -> str:
        """Return the period that bills a day: its own if that is open, else the next to be billed.

        >>> calendar = BillingCalendar("month")
        >>> [calendar.choose_open_period(date(2026, m, 9), {"2026-06", "2026-08"}) for m in (6, 7)]
        ['2026-09', '2026-07']
        """
        if (own := self.name_period(day)) not in closed:
            return own
        return self.name_period(max(self.days_of(name)[1] for name in closed) + timedelta(days=1))

    def days_of(self, period: str) -> tuple[date, date]:
        """Return the first and the last day of a billing period.

        Raises:
            InputError: the community has no such period.
        """
        first_day = parse_first_day(period)
        if first_day is not None and period in self:
            return first_day, _next_start(first_day, self._length_on(first_day)) - _DAY
        text = Message(
            "{period} is not a billing period of this community. Name one such as {example}.",
            period=repr(period),
            example=self.name_period(first_day or date(2026, 11, 1)),
        )
        raise InputError([Problem(Message("period"), text)])

    def check_changes(self) -> Iterator[Message]:
        """Yield an error for each change of length that would cut a period in two."""
        for (_, old), (day, new) in pairwise(self._steps):
            if day != (boundary := _next_boundary(day, old, new)):
                yield Message(
                    "`billing` cannot change from {old} to {new} on {day}, which is in the middle "
                    "of a period. The next possible day is {boundary}.",
                    old=f'"{old}"',
                    new=f'"{new}"',
                    day=str(day),
                    boundary=str(boundary),
                )

    def check_closed(self, closed: Mapping[str, date | None]) -> Iterator[Message]:
        """Yield an error if the calendar contradicts the closed periods.

        Args:
            closed: the last day of each period as its documents state it; None without documents.
        """
        lengths = self._infer_lengths(closed)
        wrong = [
            (period, length)
            for period, (first_day, length) in lengths.items()
            if self._length_on(first_day) != length
        ]
        if not wrong:
            return
        steps: list[tuple[date, Length]] = []
        end = date.min
        for first_day, length in lengths.values():
            if not steps or steps[-1][1] != length:
                day = _next_boundary(end, steps[-1][1], length) if steps else first_day
                steps.append((day, length))
            end = _next_start(first_day, length)
        if (wanted := self._steps[-1][1]) != steps[-1][1]:
            steps.append((_next_boundary(end, steps[-1][1], wanted), wanted))
        table = ", ".join(f'{day} = "{length}"' for day, length in steps)
        yield Message(
            "`billing` contradicts the period {period}, which was closed with the length {length}. "
            "Give each length its first day: {setting}",
            period=wrong[0][0],
            length=f'"{wrong[0][1]}"',
            setting=f"billing = {{{table}}}",
        )

    def _infer_lengths(self, closed: Mapping[str, date | None]) -> dict[str, tuple[date, Length]]:
        """Return the first day and the length of each closed period, the earliest first."""
        starts = sorted((day, period) for period in closed if (day := parse_first_day(period)))
        lengths: dict[str, tuple[date, Length]] = {}
        for first_day, period in starts:
            last_day = closed[period]
            length: Length
            if "q" in period:
                length = "quarter"
            elif "-" not in period:
                length = "year"
            elif last_day is None:  # the name alone fits both a month and two months
                is_double = self._length_on(first_day) == "two-months" and period in self
                length = "two-months" if is_double else "month"
            else:
                # Version 0.1 could close the second of two months again, as a period of its own.
                is_double = last_day.month != first_day.month and f"{last_day:%Y-%m}" not in closed
                length = "two-months" if is_double else "month"
            lengths[period] = first_day, length
        return lengths

    def _length_on(self, day: date) -> Length:
        for since, length in reversed(self._steps):
            if since <= day:
                return length
        return self._steps[0][1]


@lru_cache(maxsize=1024)  # Checks of the past ask for every day and bill since the founding.
def _name_period(year: int, month: int, length: Length) -> str:
    if length == "year":
        return f"{year}"
    first = _start_of(date(year, month, 1), length).month
    return f"{year}-q{first // 3 + 1}" if length == "quarter" else f"{year}-{first:02}"


@lru_cache(maxsize=1024)
def parse_first_day(period: str) -> date | None:
    """Return the first day of a period of any length, or None if the text names no period."""
    match = re.fullmatch(r"([1-8]\d{3})(?:-q([1-4])|-(0[1-9]|1[0-2]))?", period, re.ASCII)
    if match is None:
        return None
    return date(int(match[1]), 3 * int(match[2]) - 2 if match[2] else int(match[3] or 1), 1)


def _start_of(day: date, length: Length) -> date:
    return date(day.year, day.month - (day.month - 1) % MONTHS[length], 1)


def _next_start(day: date, length: Length) -> date:
    years, month = divmod(_start_of(day, length).month - 1 + MONTHS[length], 12)
    return date(day.year + years, month + 1, 1)


def _next_boundary(day: date, old: Length, new: Length) -> date:
    """Return the first day from `day` on which periods of both lengths begin."""
    while day != _start_of(day, old) or day != _start_of(day, new):
        day = _next_start(day, new)
    return day
