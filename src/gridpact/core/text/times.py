"""Formatting of dates, slots and durations for English reports and terminal output."""

from datetime import UTC, date, datetime, timedelta, timezone, tzinfo
from functools import lru_cache
from zoneinfo import ZoneInfo

from gridpact.core.model import RunResult, Scenario, Slot
from gridpact.core.text.formatting import ENGLISH

ODD_SLOTS_NAMED = 2
"""Maximum number of irregular slots that are listed by date; clocks change twice a year."""


@lru_cache(maxsize=64)
def zone_of(text: str) -> tzinfo:
    """Return the time zone of a scenario: an IANA name, or an offset such as `+01:00`.

    It was checked when the scenario was read.
    """
    if text[0] in "+-":
        return datetime.fromisoformat(f"1970-01-01T00:00{text}").tzinfo or UTC
    return ZoneInfo(text)


def date_text(day: date) -> str:
    """Format a date with its weekday.

    >>> date_text(date(2016, 6, 9))
    'Thu 9 June 2016'
    """
    return f"{ENGLISH.format_weekday(day)} {day.day} {ENGLISH.format_month(day)}"


def period_text(period: str) -> str:
    """Format a day without its year, or a month with its year.

    >>> period_text("2016-06-09"), period_text("2016-06")
    ('9 June', 'June 2016')
    """
    year, month, *day = period.split("-")
    name = ENGLISH.format_month(date(int(year), int(month), 1), year=False)
    return f"{int(day[0])} {name}" if day else f"{name} {year}"


def slot_text(slot: Slot, zone: tzinfo) -> str:
    """Format a slot, adding its length if the clocks change during it.

    >>> slot_text(Slot(1_465_470_900, 900), zone_of("Europe/Berlin"))
    'Thu 9 June 2016, 13:15 to 13:30'
    >>> slot_text(Slot(1_477_778_400, 90_000), zone_of("Europe/Berlin"))
    'Sun 30 October 2016, 00:00 to 24:00, 25 hours'
    """
    start = datetime.fromtimestamp(slot.start_s, zone)
    end = datetime.fromtimestamp(slot.end_s, zone)
    until = "24:00" if end.date() > start.date() and f"{end:%H:%M}" == "00:00" else f"{end:%H:%M}"
    changed = start.utcoffset() != end.utcoffset()
    length = f", {duration_text(slot.length_s)}" if changed else ""
    return f"{date_text(start)}, {start:%H:%M} to {until}{length}"


def start_text(instant_s: int, zone: tzinfo) -> str:
    """Format an instant, adding its UTC offset if the local time is ambiguous.

    >>> start_text(1_465_423_200, UTC)
    '2016-06-08 22:00'
    >>> start_text(1_477_789_200, zone_of("Europe/Berlin"))
    '2016-10-30 02:00 UTC+01:00'
    """
    start = datetime.fromtimestamp(instant_s, zone)
    is_ambiguous = start.replace(fold=0).utcoffset() != start.replace(fold=1).utcoffset()
    return f"{start:%Y-%m-%d %H:%M}" + (f" {offset_of(start)}" if is_ambiguous else "")


def offset_of(instant: datetime) -> timezone:
    """Return the UTC offset of an instant as a fixed time zone."""
    return timezone(instant.utcoffset() or timedelta(0))


def days_text(result: RunResult) -> str:
    """Format the range of traded days."""
    return scenario_days_text(result.scenario)


def scenario_days_text(scenario: Scenario) -> str:
    """Format the range of a scenario's days."""
    first = scenario.first_day
    if scenario.days == 1:
        return date_text(first)
    last = first + timedelta(days=scenario.days - 1)
    return f"{date_text(first)} to {date_text(last)}"


def duration_text(length_s: int) -> str:
    """Format a slot length.

    >>> duration_text(900), duration_text(3600), duration_text(90)
    ('15 minutes', '1 hour', '90 seconds')
    """
    for unit_s, name in ((3600, "hour"), (60, "minute"), (1, "second")):
        if length_s % unit_s == 0:
            count = length_s // unit_s
            return f"{count} {name}" + ("s" if count != 1 else "")
    return f"{length_s} seconds"


def lengths_text(result: RunResult) -> str:
    """Describe the slot length and any irregular slots caused by clock changes.

    The text continues a slot count: `of 4 hours (the last of 13 March 3 hours)`.
    """
    slots = [slot_result.slot for slot_result in result.slots]
    usual_s = result.scenario.slot_length_s
    irregular = [slot for slot in slots if slot.length_s != usual_s]
    if len(irregular) == len(slots):
        return f"of {duration_text(slots[0].length_s)}"
    if not irregular:
        return f"of {duration_text(usual_s)}"
    zone = zone_of(result.scenario.time_zone)
    descriptions = [
        f"{start.day} {ENGLISH.format_month(start, year=False)} {duration_text(slot.length_s)}"
        for slot in irregular
        for start in [datetime.fromtimestamp(slot.start_s, zone)]
    ]
    if len(irregular) > ODD_SLOTS_NAMED:
        descriptions = [f"{len(irregular)} days longer or shorter"]
    return f"of {duration_text(usual_s)} (the last of {', of '.join(descriptions)})"
