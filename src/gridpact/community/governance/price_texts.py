"""Readable texts for the agreed prices of shared days, and for their changes."""

from datetime import date
from decimal import Decimal
from typing import TYPE_CHECKING

from gridpact.community.tariffs.agreed import WEEKDAYS, format_hours
from gridpact.community.tariffs.prices import GRID_SUBJECTS, cents_text
from gridpact.core.text.translation import Message, join_messages
from gridpact.energy.tables.calendar import FIRST_DATE

if TYPE_CHECKING:
    from collections.abc import Iterator

    from gridpact.ledger.policy.prices import PriceStep, PriceTable, TimeOfDayPrices

_SUBJECTS = {
    "shared": Message("Price for consumers"),
    "delivered": Message("Price for producers"),
    **GRID_SUBJECTS,
}


def describe_price(price_micro_per_kwh: int) -> Message:
    """Write a price in cents per kWh."""
    return Message("{price} ct/kWh", price=Decimal(cents_text(price_micro_per_kwh)))


def describe_prices(table: PriceTable | None) -> list[Message]:
    """Describe each price of a table."""
    return [join_messages(": ", *row) for row in _list_rows(table)]


def describe_price_changes(old: PriceTable | None, new: PriceTable) -> Iterator[Message]:
    """Describe each price that a table adds, changes or removes."""
    before = {str(subject): (subject, value) for subject, value in _list_rows(old)}
    for subject, value in _list_rows(new):
        _, earlier = before.pop(str(subject), (subject, None))
        if earlier is None:
            yield join_messages(": ", subject, value)
        elif str(earlier) != str(value):
            yield Message(
                "{subject}: {new} (before: {old})", subject=subject, new=value, old=earlier
            )
    for subject, earlier in before.values():
        yield Message("{subject}: removed (before: {old})", subject=subject, old=earlier)


def _list_rows(table: PriceTable | None) -> Iterator[tuple[Message, Message]]:
    """Yield the subject and the value of everything in a table that can change an amount."""
    if table is None:
        return
    for item in (None, *table.time_of_day):
        if item:
            yield Message("Hours of “{name}”", name=item.name), _describe_hours(item)
        for key, label in _SUBJECTS.items():
            steps = getattr(item.prices if item else table.common, key)
            if key not in GRID_SUBJECTS or any(step.price_micro_per_kwh for step in steps):
                subject = (
                    Message("{price} in “{name}”", price=label, name=item.name) if item else label
                )
                # Voters must see that such a first price also holds before its date.
                reaches_back = key == "delivered" or (key == "shared" and item is None)
                first = _describe_step(steps[0], reaches_back=reaches_back)
                yield subject, join_messages(", ", first, *map(_describe_step, steps[1:]))
    if len(names := [item.name for item in table.time_of_day]) > 1:
        yield Message("Precedence where hours overlap"), join_messages(", ", *names)


def _describe_step(step: PriceStep, *, reaches_back: bool = False) -> Message:
    price = describe_price(step.price_micro_per_kwh)
    if step.first_day <= FIRST_DATE.isoformat():
        return price
    day = date.fromisoformat(step.first_day)
    if reaches_back:
        return Message("{amount} from {day} and before", amount=price, day=day)
    return Message("{amount} from {day}", amount=price, day=day)


def _describe_hours(item: TimeOfDayPrices) -> Message:
    parts: list[Message | str] = [format_hours(item)]
    if len(set(item.weekdays)) < len(WEEKDAYS):
        numbers = ", ".join(str(index + 1) for index in item.weekdays)
        parts.append(Message("on weekdays {numbers} (Monday is 1)", numbers=numbers))
    if set(item.months) != set(range(1, 13)):
        parts.append(Message("in months {numbers}", numbers=", ".join(map(str, item.months))))
    if (last_day := date.fromisoformat(item.last_day)) < date.max:
        parts.append(Message("until {day}", day=last_day))
    return join_messages(", ", *parts)
