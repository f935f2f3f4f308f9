"""The day, month or year that a member's energy page shows."""

from calendar import monthrange
from dataclasses import dataclass
from datetime import date, timedelta
from typing import Literal

Length = Literal["day", "month", "year"]


@dataclass(frozen=True, slots=True)
class Period:
    """The calendar period around a day, which is kept when the member switches the length."""

    length: Length
    day: date

    @property
    def first(self) -> date:
        """The first day."""
        if self.length == "day":
            return self.day
        return self.day.replace(month=1 if self.length == "year" else self.day.month, day=1)

    @property
    def last(self) -> date:
        """The last day."""
        if self.length == "day":
            return self.day
        month = 12 if self.length == "year" else self.day.month
        return date(self.day.year, month, monthrange(self.day.year, month)[1])

    @property
    def query(self) -> str:
        """The query with which a page shows it."""
        return f"?period={self.length}&day={self.day}"

    def find_neighbours(self, span: tuple[date, date]) -> tuple[Period | None, Period | None]:
        """Return the previous and the next period within the days that have data.

        >>> span = date(2026, 3, 5), date(2026, 4, 9)
        >>> earlier, later = Period("month", date(2026, 4, 2)).find_neighbours(span)
        >>> earlier.query, later
        ('?period=month&day=2026-03-31', None)
        """
        earlier = later = None
        if span[0] < self.first:
            earlier = Period(self.length, min(self.first - timedelta(1), span[1]))
        if self.last < span[1]:
            later = Period(self.length, max(self.last + timedelta(1), span[0]))
        return earlier, later
