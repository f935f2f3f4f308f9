"""The values behind differences to invoiced periods, in the words and units that people use."""

from datetime import date, timedelta
from typing import TYPE_CHECKING, Any, NamedTuple

from gridpact.community.facts.descriptions import Part, ShownValue
from gridpact.core.text.translation import DayRange, Message

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence

    from gridpact.community.facts.base import Difference
    from gridpact.community.settings import Settings
    from gridpact.core.text.translation import Parameter


class ValueChange(NamedTuple):
    """A value that differs in the same way on consecutive days."""

    key: tuple[str, ...]
    """The value's place in the settings, or else the name of its fact."""
    subject: Message
    billed: ShownValue
    present: ShownValue
    first_day: date
    last_day: date

    @property
    def days(self) -> Parameter:
        """The days as people name them."""
        return name_days(self.first_day, self.last_day)


def list_value_changes(
    settings: Settings, differences: Mapping[str, Sequence[Difference[Any]]]
) -> list[ValueChange]:
    """Return the changes behind the differences of some periods, which are given in order."""
    changes: dict[tuple[str, ...], list[ValueChange]] = {}
    for period, items in differences.items():
        for item in items:
            parts = [
                (part, day, day)
                for day in item.by_day
                for part in item.kind.describe(settings, item, day)
                if part.billed != part.present
            ]
            # For example, a fee has kept its amount, and is now charged for something else.
            sides = (
                ShownValue(Message("other amounts")),
                ShownValue(Message("those of the settings")),
            )
            whole = Part((item.fact,), item.subject, *sides), *settings.days_of(period)
            for part, first_day, last_day in parts or [whole]:
                _append(changes.setdefault(part.key, []), part, first_day, last_day)
    return [change for own in changes.values() for change in own]


def name_days(first_day: date, last_day: date) -> Parameter:
    """Return a range of days for a message, in which whole months have only their names."""
    first_end = (first_day.replace(day=1) + timedelta(days=31)).replace(day=1) - timedelta(days=1)
    if first_day.day > 1 or (last_day + timedelta(days=1)).day > 1 or last_day == first_end:
        return DayRange(first_day, last_day)
    first, last = DayRange(first_day, first_end), DayRange(last_day.replace(day=1), last_day)
    if last.first_day == first_end + timedelta(days=1):
        return Message("{first} and {last}", context="period", first=first, last=last)
    return Message("{first} to {last}", context="period", first=first, last=last)


def _append(earlier: list[ValueChange], part: Part, first_day: date, last_day: date) -> None:
    if (
        earlier
        and (earlier[-1].billed, earlier[-1].present) == (part.billed, part.present)
        and (first_day - earlier[-1].last_day).days <= part.interval_days
    ):
        earlier[-1] = earlier[-1]._replace(last_day=last_day)
    else:
        earlier.append(
            ValueChange(part.key, part.subject, part.billed, part.present, first_day, last_day)
        )
