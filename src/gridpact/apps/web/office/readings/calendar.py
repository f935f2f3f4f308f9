"""A month of the completeness calendar, which `office/readings/calendar.html` lays out."""

from calendar import monthrange
from datetime import date, timedelta
from typing import TYPE_CHECKING, NamedTuple

from gridpact.community.views.readings.completeness import (
    DayCoverage,
    assess_days,
    group_incomplete_days,
)
from gridpact.energy.tables.calendar import days_between

if TYPE_CHECKING:
    from gridpact.community.views.snapshot import Snapshot


class CalendarMonth(NamedTuple):
    """The days of a month with the completeness of their readings."""

    days: list[date]
    coverage: dict[date, DayCoverage]
    """The days on which readings are expected."""
    today: date

    @property
    def weekdays(self) -> list[date]:
        """Seven days from Monday on, for the column headings."""
        monday = self.days[0] - timedelta(self.days[0].weekday())
        return days_between(monday, monday + timedelta(6))

    @property
    def problems(self) -> list[tuple[DayCoverage, date]]:
        """Ranges of days with missing or estimated readings: (first day's coverage, last day)."""
        return list(group_incomplete_days(list(self.coverage.values())))


def build_month(snapshot: Snapshot, day: date, today: date) -> CalendarMonth:
    """Assess the month that contains a day."""
    first, last = day.replace(day=1), day.replace(day=monthrange(day.year, day.month)[1])
    coverage = assess_days(snapshot.office, snapshot.members, first, last, today)
    return CalendarMonth(days_between(first, last), {item.day: item for item in coverage}, today)
