"""The columns of an uploaded member table, and the fields that a person can map them to."""

from collections.abc import Mapping
from pathlib import Path
from typing import NamedTuple

from gridpact.community.members.column_mapping import open_member_table, read_mappings
from gridpact.community.members.columns import FIELDS, IGNORE
from gridpact.community.members.fields import LABELS, SITE_LABELS
from gridpact.community.members.table import find_columns
from gridpact.community.modes.base import PRICE_FIELDS
from gridpact.community.modes.lookup import get_mode
from gridpact.community.office import Office
from gridpact.core.text.translation import Message

_LABELS = {
    "first name": Message("First name"),
    "last name": Message("Last name"),
    "house number": Message("House number"),
    "payment": Message("Payment method"),
    "price ct/kWh": Message("Individual price in cents"),
    "plant kW": Message("Power of the plant in kW"),
    "battery kW": Message("Power of the battery in kW"),
    "CO2 g/kWh": Message("CO₂ of the fuel in g/kWh"),
    "consumption point": Message("Metering point for consumption"),
    "generation point": Message("Metering point for feed-in"),
}


class Column(NamedTuple):
    """A column of a member table."""

    name: str
    examples: list[str]
    field: str
    """The field that a person has chosen, or an empty text."""
    is_recognised: bool
    """Whether the column is read without a choice."""


def list_columns(office: Office, path: Path, chosen: Mapping[str, str]) -> list[Column]:
    """Return a table's columns, also if the choices contradict each other.

    Raises:
        InputError: the file is unreadable, or lacks a chosen column.
    """
    table, mapping = open_member_table(
        path, dict.fromkeys(chosen, ""), read_mappings(office.folder)
    )
    fields = {**mapping.fields, **chosen}
    recognised = find_columns(table, {}, get_mode(office).site_fields).names.values()
    columns = []
    for index, name in enumerate(table.header):
        cells = dict.fromkeys(row[index].strip() for row in table.sample if row[index:])
        examples = list(filter(None, cells))[:3]
        columns.append(Column(name, examples, fields.get(name, ""), name in recognised))
    return columns


def list_fields(office: Office) -> list[tuple[str, Message]]:
    """Return the fields that this community uses, with their labels."""
    mode = get_mode(office)
    unused = {*SITE_LABELS, *PRICE_FIELDS} - {*mode.site_fields, *mode.price_fields}
    return [
        (IGNORE, Message("Not used")),
        *(
            (name, _LABELS.get(name) or LABELS[key])
            for name, key in FIELDS.items()
            if key not in unused
        ),
    ]
