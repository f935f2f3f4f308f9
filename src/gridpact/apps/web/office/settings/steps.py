"""The history of dated settings, and the withdrawal of a change."""

from collections.abc import Iterable
from datetime import date
from typing import Any, NamedTuple

from gridpact.apps.web.office.settings.controls import Choice, Number
from gridpact.apps.web.office.settings.fields import Field, list_changes, list_steps
from gridpact.community.office import Office
from gridpact.community.settings import Settings
from gridpact.core.text.translation import Message, Translator
from gridpact.energy.tables.calendar import FIRST_DATE


class StepRow(NamedTuple):
    """A value of a dated setting."""

    field: Field
    first_day: date | None
    """None if the value has always applied."""
    text: Message | str
    is_removable: bool


def list_step_rows(
    fields: Iterable[Field],
    settings: Settings,
    translator: Translator,
    entry: str = "",
) -> list[StepRow]:
    """Return the values of all settings that have dates, the earliest of each first."""
    return [
        StepRow(
            field,
            None if day == FIRST_DATE else day,
            format_value(field, value, translator),
            day > min(stored),
        )
        for field in fields
        if isinstance(stored := field.get_value(settings, entry), dict)
        and stored.keys() - {FIRST_DATE}
        for day, value in ({min(stored): stored[min(stored)]} | list_changes(stored)).items()
    ]


def format_value(field: Field, value: Any, translator: Translator) -> Message | str:
    """Return a value as text, with its unit."""
    control = field.control
    if isinstance(control, Choice):
        return control.options.get(value, value)
    unit = translator.render(control.unit) if isinstance(control, Number) else ""
    return f"{control.show(value, translator)}\N{NO-BREAK SPACE}{unit}".strip()


def remove_step(field: Field, day: date, office: Office, entry: str = "") -> Any:
    """Return a dated setting without its change on `day`, so that the previous value continues."""
    steps = list_steps(field.get_value(office.settings, entry))
    # A later step that repeats the withdrawn value would bring it back.
    kept = {min(steps), *list_changes(steps)} - {day}
    rest = {start: value for start, value in steps.items() if start in kept}
    # Settled days are priced again only from the first date in the settings, so that date stays.
    if any(settled >= day for settled in office.entries.days):
        return rest | {day: rest[max(start for start in rest if start < day)]}
    return rest  # A value without a date would raise the question from which day it holds.
