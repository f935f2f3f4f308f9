"""Notes on a trading community's documents: mean prices, side payments and replaced readings."""

from typing import TYPE_CHECKING

from gridpact.community.invoicing.labels import SIDE_PAYMENT_ROW
from gridpact.community.office import MARKET
from gridpact.core.text.translation import DayRange, Message, Translator
from gridpact.energy.tables.calendar import days_between
from gridpact.ledger.days.overrides import is_device_overridden

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator, Sequence
    from datetime import date

    from gridpact.community.billing.drafts import Row
    from gridpact.community.invoicing.types import Day
    from gridpact.community.office import Office

SIDE_PAYMENT_NOTE = Message(
    "The side payment is your share of the joint gain at times when you sold nothing in the "
    "bargain. At other times, your share is in the price."
)


def note_market(
    office: Office, member: str, rows: Sequence[Row], days: Sequence[Day]
) -> Iterator[Message]:
    """Yield the notes below the rows of an invoice or a credit note."""
    if any(row.item == "energy" for row in rows):
        yield Message("Energy prices are means, weighted by the energy of each interval.")
    settings = office.settings
    translator = Translator(settings.language, settings.country, settings.currency)
    if any(translator.render(SIDE_PAYMENT_ROW) in row.what for row in rows):
        yield SIDE_PAYMENT_NOTE
    billed = [day.day for day in days]
    for first, last in {(row.first_day, row.last_day) for row in rows}:
        if first and last:  # A correction names its own days.
            billed += days_between(first, last)
    yield from note_replaced_days(office, member, billed)


def note_replaced_days(office: Office, member: str, days: Iterable[date]) -> Iterator[Message]:
    """Name those days on which imported readings replace the member's device, if there are any."""
    view = office.view
    replaced = {day for day in days if is_device_overridden(view, MARKET, member, str(day))}
    if not replaced:
        return
    first, last = min(replaced), max(replaced)
    if len(replaced) > (last - first).days:
        yield Message(
            "For {days}, the grid operator's readings replace those of your meter reader.",
            days=DayRange(first, last),
        )
    else:
        yield Message(
            "On {replaced} days within {days}, the grid operator's readings replace those of your "
            "meter reader.",
            replaced=len(replaced),
            days=DayRange(first, last),
        )
