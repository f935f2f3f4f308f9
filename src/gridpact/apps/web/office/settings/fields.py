"""Form fields that are bound to keys of the settings, and the changes that a form makes."""

from collections.abc import Iterable, Sequence
from dataclasses import dataclass
from datetime import date
from enum import Enum, auto
from itertools import pairwise
from typing import Any, NamedTuple

from gridpact.apps.web.framework.forms import Form
from gridpact.apps.web.office.settings.controls import Control, Day
from gridpact.community.settings import Settings
from gridpact.core.text.translation import Message, Translator
from gridpact.energy.tables.calendar import FIRST_DATE

ENTRY = "NAME"
"""Placeholder in a key for the name of a fee, a tariff or a price by time of day."""
SINCE = "since"
"""Name of the field with the first day of changed values."""

_PLANNED = Message(
    "No value has changed. To move a change to another day, withdraw it and enter it again."
)


class Dating(Enum):
    """The ways in which a setting's values depend on dates."""

    EXTENDS_BACK = auto()
    """The setting's first value also applies before its first day."""
    STARTS = auto()
    """The setting has no value before its first day."""
    REQUIRED = auto()
    """The value applies from its first day, as with STARTS, and that day is required."""
    SINGLE = auto()
    """The setting has a single value for a single day, as a one-off fee does."""


@dataclass(frozen=True, slots=True)
class Field:
    """A labelled control for one setting."""

    key: str
    """Dotted key in the settings file; its last part is the field's name in forms."""
    label: Message
    control: Control
    hint: Message | str = ""
    dating: Dating | None = None
    is_fixed: bool = False
    """Whether the setting is only shown, because it can no longer change."""

    @property
    def name(self) -> str:
        """The field's name in forms."""
        return self.key.rpartition(".")[2]

    def locate(self, entry: str = "") -> tuple[str, ...]:
        """Return the path of the key in the settings file."""
        return tuple(entry if part == ENTRY else part for part in self.key.split("."))

    def get_value(self, settings: Settings, entry: str = "") -> Any:
        """Return the setting's stored value; None if the named fee or tariff does not exist."""
        value: Any = settings
        for part in self.locate(entry):
            value = value.get(part) if isinstance(value, dict) else getattr(value, part, None)
        return value


class Group(NamedTuple):
    """Fields under one heading."""

    title: Message | str
    fields: Sequence[Field]
    note: Message | str = ""


def list_fields(groups: Iterable[Group]) -> list[Field]:
    """Return the fields of all groups."""
    return [field for group in groups for field in group.fields]


def list_steps(value: Any) -> dict[date, Any]:
    """Return a setting's values by their first day, the earliest first."""
    if value is None:
        return {}
    return dict(sorted(value.items())) if isinstance(value, dict) else {FIRST_DATE: value}


def list_changes(value: Any) -> dict[date, Any]:
    """Return the steps after a setting's first one, without those that repeat a value."""
    pairs = pairwise(list_steps(value).items())
    return {day: new for (_, old), (day, new) in pairs if new != old}


def show_values(
    fields: Iterable[Field], settings: Settings, translator: Translator, entry: str = ""
) -> dict[str, str]:
    """Return the texts with which a form starts. A dated setting shows its latest value."""
    return {
        field.name: field.control.show(value, translator)
        for field in fields
        for value in list_steps(field.get_value(settings, entry)).values()
    }


def read_values(fields: Iterable[Field], form: Form) -> dict[str, Any]:
    """Return the submitted values by field name, and record errors in the form."""
    return {
        field.name: field.control.read(form, field.name) for field in fields if not field.is_fixed
    }


class Timeline(NamedTuple):
    """The state of the records that decides how a dated setting changes."""

    unbilled: date = FIRST_DATE
    """First day that is not invoiced."""
    has_energy: bool = False
    """Whether any day has readings. Until then, there is no earlier value to keep."""


def read_since(form: Form) -> date | None:
    """Return the first day of changed values."""
    day = Day().read(form, SINCE)
    if day is None:
        form.reject(SINCE, Message("Enter the day from which the change applies."))
    return day


def read_changes(
    fields: Iterable[Field], form: Form, settings: Settings, timeline: Timeline, entry: str = ""
) -> dict[tuple[str, ...], Any]:
    """Return the submitted values that differ from the settings, by the path of their key."""
    changes, dated = {}, {}
    for field in fields:
        stored = field.get_value(settings, entry)
        # A request that omits a field must not clear its setting.
        is_omitted = field.name not in form.values and field.control.kind not in {"flag", "choices"}
        if field.is_fixed or (is_omitted and stored is not None):
            continue
        value = field.control.read(form, field.name)
        if field.dating is not None:
            value = _apply_dating(field.dating, stored, value, form, timeline)
            dated[field.locate(entry)] = field.dating, stored
        if value != (None if stored == date.max else stored):
            changes[field.locate(entry)] = value
    if changes or not (dated and form.values.get(SINCE)):
        return changes
    return _move_change(dated, form, timeline)


def _move_change(
    dated: dict[tuple[str, ...], tuple[Dating, Any]], form: Form, timeline: Timeline
) -> dict[tuple[str, ...], Any]:
    """Return the changes of a form that has the latest values again, but an earlier first day."""
    if (day := read_since(form)) is None:
        return {}
    # The form proposes a day that is not invoiced, so only an invoiced one was surely entered.
    is_meant = day < timeline.unbilled
    changes, later_days = {}, set()
    for key, (dating, stored) in dated.items():
        steps = list_steps(stored)
        # The start of a fee or a tariff is a change too.
        has_start = is_meant and dating in {Dating.STARTS, Dating.REQUIRED}
        starts = [*list_changes(stored), *list(steps)[: 1 if has_start else 0]]
        if later := {start for start in starts if start > day}:
            earlier = {start: old for start, old in steps.items() if start < day}
            changes[key] = earlier | {day: steps[max(steps)]}
            later_days |= later
    if changes and not (is_meant and len(later_days) == 1):
        form.reject(SINCE, _PLANNED)
    return changes


def _apply_dating(dating: Dating, stored: Any, value: Any, form: Form, timeline: Timeline) -> Any:
    """Return a dated setting with a new value from the form's first day on."""
    steps = list_steps(stored)
    if dating is Dating.STARTS and value is None:  # An optional price was left empty.
        if not steps:
            return None
        value = 0
    if dating is Dating.EXTENDS_BACK and value is None:  # An empty field removes all values.
        return None
    if dating is Dating.SINGLE:
        return {read_since(form): value}
    if steps and value == steps[max(steps)]:
        return stored
    if not steps and dating is Dating.EXTENDS_BACK:
        return value
    if dating is not Dating.REQUIRED and not (timeline.has_energy or form.values.get(SINCE)):
        # No day has used the value that the form has shown, so it can simply be replaced.
        return steps | {max(steps): value} if isinstance(stored, dict) and steps else value
    if (day := read_since(form)) is None:
        return stored
    earlier = {start: old for start, old in steps.items() if start < day}
    if not earlier and dating is Dating.EXTENDS_BACK:
        earlier = {FIRST_DATE: steps[min(steps)]}
    # Correcting last year's price must not undo this year's, whereas a new plan replaces the old.
    later = list_changes(stored) if day < timeline.unbilled else {}
    return earlier | {day: value} | {start: new for start, new in later.items() if start > day}
