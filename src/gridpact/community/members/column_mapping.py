"""The meanings that a person gives to a member table's columns, and the questions about them."""

import re
from typing import TYPE_CHECKING, NamedTuple

import msgspec

from gridpact.community.json_lists import read_list, write_list
from gridpact.community.members.cells import parse_day
from gridpact.community.members.columns import (
    FIELDS,
    IGNORE,
    KNOWN_COLUMNS,
    column_key,
    columns_of,
    plain_name,
)
from gridpact.community.members.payment_methods import is_payment_column
from gridpact.core.errors import InputError, Problem, shown
from gridpact.core.text.translation import Message, verbatim
from gridpact.energy.tables.calendar import FIRST_DATE, LAST_DATE
from gridpact.energy.tables.problems import ProblemLog
from gridpact.energy.tables.reader import open_table
from gridpact.energy.tables.row_tables import filled_rows
from gridpact.energy.tables.table import missing_columns

if TYPE_CHECKING:
    from collections.abc import Iterator, Mapping, Sequence
    from pathlib import Path

    from gridpact.energy.tables.table import Table

FILE = "member-columns.json"
FEE = "fee"
"""The field of a column with fee groups."""
MANDATE_DATE = "mandate date"
_LEAVING = re.compile(
    r"austritt|ausgetreten|ausgeschieden|auszug|kündig|abmeld|abgemeldet|beendet|(?<!sp)ende\b"
    r"|\bbis\b|\b(end|exit|left|until|last day)\b|leav|terminat|cancel"
)
_JOINING = re.compile(
    r"(ein|bei)(tritt|getreten)|beginn|mitglied (seit|ab)|\b(start|first day|member since)\b|join"
)
_FEE_GROUP = re.compile(
    r"beitr(a|ä|ae)g|geb(ü|ue)hr|mitglied(s|er|schafts)? ?(tarif|art|typ|kategorie|gruppe|klasse)"
    r"|\b(fees?|dues)\b|member(ship)? (tariff|type|class|category|group|level|plan|tier)"
)
_TERMS = {
    "participation": re.compile(r"participation factor|teilnahme ?faktor"),
    "share": re.compile(r"(fixed|static) share|(fester|fixer|statischer) anteil"),
    "price": re.compile(r"\b(own|individual) price|(eigener|individueller) preis"),
}
"""Patterns of other names for a point's terms, such as the labels of the member form, by field."""


class ColumnMapping(msgspec.Struct, frozen=True):
    """A table's header, and the field that a person has chosen for some of its columns."""

    header: list[str]
    fields: dict[str, str]


class ColumnQuestion(NamedTuple):
    """An unused column that looks like a field on which money depends."""

    column: str
    field: str
    """The field that it looks like: `from`, `to`, `payment`, `FEE`, `MANDATE_DATE` or a term."""

    @property
    def doubt(self) -> Message:
        """The sentences that say what happens without the column."""
        if self.field == FEE:
            return Message(
                "Column {column} looks like a fee group, but is not used. It has no effect on "
                "the fees.",
                column=shown(self.column),
            )
        if self.field in _TERMS:
            return Message(
                "Column {column} looks like a share, a participation factor or a price, but is "
                "not used. It has no effect on the bills.",
                column=shown(self.column),
            )
        if self.field == MANDATE_DATE:
            return Message(
                "Column {column} looks like the date of a mandate, but is not used. Members "
                "without that date are not debited.",
                column=shown(self.column),
            )
        if self.field == "payment":
            return Message(
                "Column {column} looks like a payment method, but is not used. Everybody with a "
                "mandate date is debited.",
                column=shown(self.column),
            )
        if self.field == "from":
            return Message(
                "Column {column} looks like a joining date, but is not used. Members can be "
                "billed before it.",
                column=shown(self.column),
            )
        return Message(
            "Column {column} looks like a leaving date, but is not used. Members are billed "
            "beyond it.",
            column=shown(self.column),
        )

    @property
    def message(self) -> Message:
        """The doubt, with the options that answer it in a terminal."""
        fields = self.field, IGNORE
        column = " ".join(self.column.split())  # Nobody can type a heading's line break.
        answers = " or ".join(f'--column "{column}={field}"' for field in fields)
        return verbatim(f"{self.doubt} Add {answers}.").in_browser(self.doubt)


def read_mappings(folder: Path) -> list[ColumnMapping]:
    """Return the mappings of earlier imports, the latest first."""
    return read_list(folder / FILE, ColumnMapping)


def remember_mapping(folder: Path, mapping: ColumnMapping) -> None:
    """Store the mapping of an imported table in place of that of the same header."""
    stored = read_mappings(folder)
    others = [item for item in stored if set(item.header) != set(mapping.header)]
    if mapping.fields or others != stored:
        write_list(folder / FILE, [mapping, *others])


def open_member_table(
    path: Path, chosen: Mapping[str, str], remembered: Sequence[ColumnMapping]
) -> tuple[Table, ColumnMapping]:
    """Open a table, and combine the chosen fields with the remembered ones.

    Args:
        chosen: a key of `FIELDS` or `IGNORE` by column; an empty text forgets an earlier choice.
    Raises:
        InputError: the file is unreadable, or a chosen column or field is unknown.
    """
    names = [*KNOWN_COLUMNS, *chosen, *(name for item in remembered for name in item.fields)]
    table = open_table(path, known_columns=names, keeps_zeros=True)
    problems = list(missing_columns(table, set(chosen) - set(table.header)).values())
    problems += [
        Message(
            "{value} is not allowed. Choose one of these: {choices}.",
            value=shown(field),
            choices=", ".join([*FIELDS, IGNORE]),
        )
        for field in chosen.values()
        if field not in {*FIELDS, IGNORE, ""}
    ]
    if problems:
        raise InputError([Problem(path.name, text) for text in problems])
    fields = _recall_fields(table, remembered)
    fields |= {table.header[table.column_index(name)]: field for name, field in chosen.items()}
    fields = {name: field for name, field in fields.items() if field}
    keys = [FIELDS[field] for field in fields.values() if field != IGNORE]
    if repeated := [name for name in fields if keys.count(FIELDS.get(fields[name], "")) > 1]:
        text = Message(
            "The columns {columns} have the same meaning. Ignore all but one.",
            columns=", ".join(repeated),
        )
        raise InputError([Problem(path.name, text)])
    return table, ColumnMapping(table.header, fields)


def _recall_fields(table: Table, remembered: Sequence[ColumnMapping]) -> dict[str, str]:
    for item in remembered:
        if set(item.header) == set(table.header):
            return item.fields
    # In another table, such as an export, a known name has its usual meaning.
    names, points, _ = columns_of(table, {})
    unknown = set(table.header) - {*names.values(), *points}
    pairs = (pair for item in reversed(remembered) for pair in item.fields.items())
    return {name: field for name, field in pairs if name in unknown}


def ask_about_columns(
    table: Table, unused: Sequence[str], columns: Mapping[str, str]
) -> Iterator[ColumnQuestion]:
    """Yield a question for each unused column that may decide what or how members pay."""

    def read_values(name: str) -> set[str]:
        rows = filled_rows(table, [name], ProblemLog(table.name)).iter_rows()
        return {text.strip() for _, text in rows}

    def has_days(name: str) -> bool:
        return any(
            FIRST_DATE < (parse_day(text) or LAST_DATE) < LAST_DATE for text in read_values(name)
        )

    def has_missing_days(name: str, field: str) -> bool:
        return has_days(name) and not (field in columns and has_days(columns[field]))

    def differs_between_rows(name: str) -> bool:
        # The names keep the rows in which this column is empty, which is a group too.
        names = [columns[key] for key in ("name", "first", "last") if key in columns]
        rows = filled_rows(table, [name, *names], ProblemLog(table.name)).iter_rows()
        return len({row[1].strip() for row in rows}) > 1

    may_debit_all = "signed" in columns and "debit" not in columns
    for name in unused:
        spellings = f"{plain_name(name)}, {column_key(name)}"
        term = next((key for key, words in _TERMS.items() if words.search(spellings)), "")
        if term and FIELDS[term] not in columns and any(read_values(name)):
            yield ColumnQuestion(name, term)
        elif may_debit_all and is_payment_column(name, read_values(name)):
            yield ColumnQuestion(name, "payment")
        elif _LEAVING.search(spellings) and has_missing_days(name, "to"):
            yield ColumnQuestion(name, "to")
        elif _JOINING.search(spellings) and has_missing_days(name, "from"):
            yield ColumnQuestion(name, "from")
        elif "mandat" in spellings and has_missing_days(name, "signed"):
            yield ColumnQuestion(name, MANDATE_DATE)
        # A column such as "Beitrag bezahlt am" records payments, and says nothing about fees.
        elif _FEE_GROUP.search(spellings) and differs_between_rows(name) and not has_days(name):
            yield ColumnQuestion(name, FEE)
