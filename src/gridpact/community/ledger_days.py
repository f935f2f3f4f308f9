"""Lookups of a day's readings, prices and settlement in the ledger; None if there are none."""

from datetime import date, timedelta
from typing import TYPE_CHECKING

from gridpact.community.office import MARKET
from gridpact.energy.tables.calendar import FIRST_DATE
from gridpact.ledger.days.types import (
    CommunityDay,
    DayEnergy,
    DayMarks,
    GridPrices,
    MarkedEnergy,
    MemberDay,
    TimedPrices,
    day_key,
    energy_key,
    grid_prices_key,
    join_marks,
    marks_key,
    member_day_key,
    timed_prices_key,
)

if TYPE_CHECKING:
    from gridpact.community.office import Office


def settled_day(office: Office, day: date) -> CommunityDay | None:
    """Return sums and prices of a day that is settled."""
    return office.value(day_key(MARKET, day.isoformat()), CommunityDay)


def settled_windows(office: Office, day: date) -> TimedPrices | None:
    """Return the prices by time of day at which a day was settled."""
    return office.value(timed_prices_key(MARKET, day.isoformat()), TimedPrices)


def settled_grid_prices(office: Office, day: date) -> GridPrices | None:
    """Return the prices at which a day's energy from and to the grid was settled."""
    return office.value(grid_prices_key(MARKET, day.isoformat()), GridPrices)


def energy_of(office: Office, member: str, day: date) -> MarkedEnergy | None:
    """Return a member's readings with their quality marks, until the day has ended."""
    place = member, MARKET, day.isoformat()
    energy = office.value(energy_key(*place), DayEnergy)
    marks = office.value(marks_key(*place), DayMarks)
    return None if energy is None else join_marks(energy, marks)


def member_day(office: Office, member: str, day: date) -> MemberDay | None:
    """Return a member's charges and credits for a settled day, until the day has ended."""
    return office.value(member_day_key(member, MARKET, day.isoformat()), MemberDay)


def unsettled_days(office: Office) -> set[date]:
    """Return the days that were not settled since their readings changed."""
    return set(filter(office.entries.is_unsettled, office.entries.list_days("energy")))


def find_first_correctable_day(office: Office) -> date:
    """Return the day after the last one whose settlement is final."""
    ended = [day for day in office.entries.days if day not in office.entries.open_days]
    return ended[-1] + timedelta(days=1) if ended else FIRST_DATE


def list_ended_days(office: Office) -> list[date]:
    """Return the billed days that have ended, and so are final, in order."""
    days = filter(office.settings.bills_day, office.entries.days)
    return [day for day in days if day not in office.entries.open_days]
