"""The next 24 hours as the horizontal axis that the charts of prices and schedules share."""

from dataclasses import dataclass
from datetime import datetime

from gridpact.apps.web.data.forecast import HOURS
from gridpact.core.text.formatting import NO_BREAK
from gridpact.core.text.translation import Message, Translator
from gridpact.core.units import SECONDS_PER_HOUR

_LABEL_EVERY_HOURS = 6
_LABEL_GAP_S = 4 * SECONDS_PER_HOUR
"""The room that "Now" and the next label need on a phone."""


@dataclass(frozen=True, slots=True)
class TimeAxis:
    """An axis in Unix seconds from the start of the current hour, with local times as labels."""

    now: datetime
    translator: Translator

    @property
    def now_s(self) -> int:
        """The market time."""
        return int(self.now.timestamp())

    @property
    def bounds(self) -> tuple[int, int]:
        """The start and the end."""
        start_s = self.now_s - 60 * self.now.minute - self.now.second
        return start_s, start_s + HOURS * SECONDS_PER_HOUR

    @property
    def ticks(self) -> list[tuple[float, str]]:
        """The labels, with their positions."""
        times = (
            (time_s, self.format_time(time_s))
            for time_s in range(*self.bounds, SECONDS_PER_HOUR)
            if self.localize(time_s).hour % _LABEL_EVERY_HOURS == 0
            and time_s - self.bounds[0] >= _LABEL_GAP_S
        )
        return [(self.bounds[0], self.translator.gettext("Now")), *times]

    def localize(self, time_s: int) -> datetime:
        """Return a moment in the members' time zone."""
        return datetime.fromtimestamp(time_s, self.now.tzinfo)

    def is_today(self, time_s: int) -> bool:
        """Return whether a moment is on the current day."""
        return self.localize(time_s).date() == self.now.date()

    def format_time(self, time_s: int) -> str:
        """Format a time of day, with its zone if the end of summer time repeats it."""
        moment = self.localize(time_s)
        text = self.translator.format_time(moment)
        is_repeated = moment.replace(fold=0).utcoffset() != moment.replace(fold=1).utcoffset()
        return f"{text}{NO_BREAK}{moment.tzname()}" if is_repeated else text

    def format_span(self, start_s: int, end_s: int) -> str:
        """Format a span of time; one that has begun starts with "Now"."""
        has_begun = start_s <= self.now_s
        start = self.translator.gettext("Now") if has_begun else self.format_time(start_s)
        span = f"{start}\N{EN DASH}{self.format_time(end_s)}"
        if has_begun or self.is_today(start_s):
            return span
        return f"{self.translator.format_weekday(self.localize(start_s).date())} {span}"

    def announce(self, start_s: int, end_s: int) -> Message:
        """Return a span of time as a headline, such as "Now until 17:00"."""
        start, end = self.format_time(start_s), self.format_time(end_s)
        if start_s <= self.now_s:
            if self.is_today(end_s - 1):
                return Message("Now until {end}", end=end)
            return Message("Now until {end} tomorrow", end=end)
        if self.is_today(start_s):
            return Message("Today, {start} to {end}", start=start, end=end)
        return Message("Tomorrow, {start} to {end}", start=start, end=end)
