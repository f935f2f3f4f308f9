"""The form for a market's standing instructions, derived from their schema."""

import re
from collections.abc import Collection, Iterator, Mapping
from dataclasses import dataclass, field
from datetime import date, timedelta
from decimal import Decimal
from typing import Any, Literal, NamedTuple

import msgspec
from msgspec import inspect

from gridpact.apps.web.framework.forms import Form
from gridpact.apps.web.member.agent import format_input
from gridpact.apps.web.member.instruction_labels import LABELS, SIDES, Label
from gridpact.apps.web.member.limits import FIELDS as LIMITS
from gridpact.apps.web.member.limits import QUOTES
from gridpact.core.errors import InputError, Problem
from gridpact.core.text.translation import Message, Translator
from gridpact.operations.agents.instructions import Instructions, encode_instructions

DIGITS = 2
"""Maximum number of decimals. With three, a German 3.500 would be misread as 3.5."""
CERTIFICATE_KEYS = {
    "prefer_green",
    "retire_certificates",
    "certificate_premium",
    "sell_certificates_above",
    "buy_certificates_below",
}
_ALLOWANCE_KEYS = {"buy_allowances_below", "sell_allowances_above"}
_MONDAY = date(2024, 1, 1)
Kind = Literal["flag", "number", "text", "choice", "weekdays", "numbers", "members"]


class Field(NamedTuple):
    """One control of the form."""

    name: str
    """The path of its key, such as `blocks-0-power_kw`."""
    key: str
    kind: Kind
    label: Label
    schema: Any
    """The inspected type of its value, or of the items of a list."""
    stored: Any
    is_required: bool
    options: list[tuple[str, Message | str]]


@dataclass(slots=True)
class Group:
    """Form fields for the top-level standing instructions, or for one nested TOML table."""

    key: str = ""
    number: int | None = None
    """Position in a list of tables, from 1; None for a single table."""
    is_new: bool = False
    fields: list[Field] = field(default_factory=list)

    @property
    def label(self) -> Label:
        """The heading of this group of fields."""
        return LABELS[self.key]


def list_groups(
    instructions: Instructions,
    translator: Translator,
    *,
    has_certificates: bool,
    has_allowances: bool = False,
) -> list[Group]:
    """Return the form's field groups: top-level keys, each stored TOML table, and blank tables."""
    hidden = {*LIMITS, *QUOTES}
    if not has_certificates:
        hidden |= CERTIFICATE_KEYS
    if not has_allowances:
        hidden |= _ALLOWANCE_KEYS
    schema: Any = inspect.type_info(type(instructions))
    values, groups = msgspec.to_builtins(instructions), [Group()]
    for entry in schema.fields:
        key, info = entry.name, _unwrap(entry.type)
        item = getattr(info, "item_type", None)
        if isinstance(info, inspect.StructType):
            groups.append(_build_group(key, None, info, values[key], translator))
        elif isinstance(item, inspect.StructType):
            tables = [*values[key], None][: info.max_length]
            groups += (
                _build_group(key, number, item, table, translator)
                for number, table in enumerate(tables, 1)
            )
        elif key not in hidden:
            groups[0].fields.append(_build_field(key, entry, values[key], translator))
    groups[0].fields.sort(key=lambda control: list(LABELS).index(control.key))
    return groups


def _unwrap(info: Any) -> Any:
    """Return `T` for an optional type `T | None`, and any other type unchanged."""
    return info.types[0] if isinstance(info, inspect.UnionType) else info


def _build_group(
    key: str,
    number: int | None,
    schema: Any,
    table: Mapping[str, Any] | None,
    translator: Translator,
) -> Group:
    group = Group(key, number, is_new=table is None)
    for entry in schema.fields:
        default = None if entry.required else entry.default
        stored = default if table is None else table[entry.name]
        name = f"{key}-{number or 1}-{entry.name}"
        group.fields.append(_build_field(name, entry, stored, translator))
    return group


def _build_field(name: str, entry: inspect.Field, stored: Any, translator: Translator) -> Field:
    info = _unwrap(entry.type)
    item = getattr(info, "item_type", None)
    options: list[tuple[str, Message | str]] = []
    kind: Kind = "number"
    if isinstance(item, inspect.LiteralType):
        kind, days = "weekdays", ("mon", "tue", "wed", "thu", "fri", "sat", "sun")
        names = (translator.format_weekday(_MONDAY + timedelta(index)) for index in range(7))
        options += zip(days, names, strict=True)
    elif item is not None:
        kind = "members" if isinstance(item, inspect.StrType) else "numbers"
    elif isinstance(info, inspect.LiteralType):
        kind = "choice"
        options += SIDES.items()
    elif isinstance(info, inspect.BoolType | inspect.StrType):
        kind = "flag" if isinstance(info, inspect.BoolType) else "text"
    label = LABELS[entry.name]
    return Field(name, entry.name, kind, label, item or info, stored, entry.required, options)


def build_form(groups: list[Group], translator: Translator) -> Form:
    """Return the form with the stored instructions."""
    form = Form()
    for control in (control for group in groups for control in group.fields):
        form.values[control.name] = _format_value(control.stored, translator)
        if control.kind == "weekdays":
            form.selections[control.name] = list(control.stored)
    return form


def _format_value(value: Any, translator: Translator) -> str:
    if isinstance(value, list | tuple):
        return " ".join(_format_value(item, translator) for item in value)
    if isinstance(value, bool) or value is None:
        return "on" if value else ""
    return value if isinstance(value, str) else format_input(translator, value)


def read_changes(
    form: Form,
    instructions: Instructions,
    groups: list[Group],
    translator: Translator,
    members: Collection[str],
) -> dict[str, Any]:
    """Return the keys that a submitted form changes, with None for an emptied one.

    Args:
        members: the ledger ids that lists of members may name.
    """
    top, *tables = groups
    values = dict(_read_fields(form, top, translator, members))
    for group in tables:
        texts = (
            form.values.get(item.name, "").strip() for item in group.fields if item.is_required
        )
        table = None
        if any(texts):  # Emptying its required fields removes a table.
            pairs = _read_fields(form, group, translator, members)
            table = {key: value for key, value in pairs if value is not None}
        if group.number is None:
            values[group.key] = table
        else:
            values[group.key] = [*values.get(group.key, ()), *([table] if table else [])]
    if not form.is_valid:
        return {}
    schema, stored = type(instructions), msgspec.to_builtins(instructions)
    table = {key: value for key, value in values.items() if value is not None}
    try:
        encode_instructions(schema, table)
    except InputError as error:
        form.problems += (Problem(_name_key(item.where), item.message) for item in error.problems)
        return {}
    new = msgspec.to_builtins(msgspec.convert(table, schema))
    return {key: value for key, value in values.items() if new[key] != stored[key]}


def _name_key(path: str) -> Message | str:
    label = LABELS.get(re.split(r"\W", path)[0])
    return label.text if label else ""


def _read_fields(
    form: Form, group: Group, translator: Translator, members: Collection[str]
) -> Iterator[tuple[str, Any]]:
    for control in group.fields:
        name = control.name
        if control.kind == "flag":
            yield control.key, form.read_flag(name)
        elif control.kind == "weekdays":
            yield (
                control.key,
                [day for day, _ in control.options if day in form.selections.get(name, ())],
            )
        elif not (text := form.read_text(name, required=control.is_required, max_length=2000)):
            yield control.key, None
        elif text == _format_value(control.stored, translator):
            # A command may have stored more decimals, or a member who has been erased since.
            yield control.key, control.stored
        else:
            yield control.key, _parse_text(form, control, text, members)


def _parse_text(form: Form, control: Field, text: str, members: Collection[str]) -> Any:
    match control.kind:
        case "number":
            return _parse_number(form, control, text)
        case "numbers":
            return [_parse_number(form, control, part) for part in text.replace(";", " ").split()]
        case "choice":
            return form.read_choice(control.name, SIDES)
        case "members":
            # Names are not accepted, or the form would reveal who else is a member.
            ids = re.findall(r"[^\s,;]+", text)
            for unknown in (name for name in ids if name not in members):
                form.reject(control.name, Message("{text} is not a member's ID.", text=unknown))
            return ids
    return text


def _parse_number(form: Form, control: Field, text: str) -> float | int | None:
    is_whole = isinstance(control.schema, inspect.IntType)
    part = Form({control.name: text})
    number = part.read_decimal(control.name, 0 if is_whole else DIGITS)
    if number is None:
        form.reject(control.name, part.errors[control.name])
        return None
    low, high = Decimal(str(control.schema.ge)), Decimal(str(control.schema.le))
    if not low <= number <= high:
        form.reject(
            control.name, Message("Enter a number from {low} to {high}.", low=low, high=high)
        )
    return int(number) if is_whole else float(number)
