"""Grouping of a member table's rows by member: by member number, and else by name."""

from collections import defaultdict
from typing import TYPE_CHECKING

from gridpact.community.member_types import key_of, normalize_number
from gridpact.community.members.columns import plain_name
from gridpact.core.errors import shown
from gridpact.core.text.translation import Message

if TYPE_CHECKING:
    from collections.abc import Sequence

    from gridpact.community.members.rows import Row

ADDRESS = ("street", "number", "postcode", "town")
_SINGLE_VALUED = (
    *("email", "iban", "bic", "holder", "debit", "mandate", "signed", "last_used"),
    *("vat_id", "tax_number", "role", "group"),
)
"""Columns in which the filled cells of one member must agree."""


def group_rows(rows: Sequence[Row]) -> list[tuple[str, list[Row]]]:
    """Return each member's name and rows in table order, and report ambiguous rows."""
    owners = _index_numbers(rows)
    numbers_by_name = defaultdict(list)
    for number, row in owners.items():
        numbers_by_name[row.name].append(number)
    groups: dict[tuple[str, str], list[Row]] = {}
    key = None
    for row in rows:
        if number := normalize_number(row.text("id")):
            key = (number, row.name or owners[number].name) if number in owners else None
        elif row.name:
            number, *others = numbers_by_name.get(row.name) or [""]
            if others:
                row.reject(
                    Message(
                        "Several members are called {name}. Enter the member number in this row.",
                        name=row.name,
                    )
                )
                continue
            key = number, row.name
        # A row with neither number nor name continues the one above, as merged cells do.
        if key is None:
            row.reject(Message("has no name; enter the member who owns this metering point"))
        else:
            groups.setdefault(key, []).append(row)
    for (_, name), group in groups.items():
        _check_addresses(name, group)
        _check_single_values(name, group)
    return [(name, group) for (_, name), group in groups.items()]


def find_row(rows: Sequence[Row], *keys: str) -> Row:
    """Return the first row in which one of these cells is filled, or else the first row."""
    return next((row for row in rows if any(map(row.text, keys))), rows[0])


def _index_numbers(rows: Sequence[Row]) -> dict[str, Row]:
    """Return the first named row of each member number."""
    owners: dict[str, Row] = {}
    namesakes: dict[str, Row] = {}
    for row in rows:
        if not (row.name and (number := normalize_number(row.text("id")))):
            continue
        owner, namesake = owners.setdefault(number, row), namesakes.setdefault(row.name, row)
        if owner.name != row.name:
            row.reject(
                Message(
                    "{name} has member number {number}, and so does {other} in row {row}. "
                    "Give each member a number of their own.",
                    name=row.name,
                    number=row.text("id"),
                    other=owner.name,
                    row=str(owner.line),
                )
            )
        elif owner is row is not namesake and plain_name(row.columns["id"]) == "nr":
            # A column with this name may just count the rows.
            row.reject(
                Message(
                    "{name} has another number in row {row}. For one member, use the same number "
                    "in both rows. For two members, call the column 'Mitgliedsnummer' or "
                    "'member number'.",
                    name=row.name,
                    row=str(namesake.line),
                )
            )
    return owners


def _check_addresses(name: str, rows: Sequence[Row]) -> None:
    """Report rows with another address, unless a number, IBAN or e-mail shows the same member."""
    home = find_row(rows, *ADDRESS)
    for row in rows:
        is_linked = any(
            row.text(key) and home.text(key) and not _differs(row, home, key)
            for key in ("iban", "email")
        )
        if not (is_linked or row.text("id")) and any(_differs(row, home, key) for key in ADDRESS):
            row.reject(
                Message(
                    "{name} has another address in row {row}. Enter member numbers in both rows: "
                    "the same number for one member, or different numbers for two.",
                    name=name,
                    row=str(home.line),
                )
            )


def _check_single_values(name: str, rows: Sequence[Row]) -> None:
    for key in _SINGLE_VALUED:
        first = find_row(rows, key)
        if row := next((row for row in rows if _differs(row, first, key)), None):
            row.reject(
                Message(
                    "{name} has {column} {value}, but {other} in row {row}. "
                    "Correct one of them, or give two members different member numbers.",
                    name=name,
                    column=row.columns[key],
                    value=shown(row.text(key)),
                    other=shown(first.text(key)),
                    row=str(first.line),
                )
            )


def _differs(row: Row, other: Row, key: str) -> bool:
    left, right = key_of(row.text(key)), key_of(other.text(key))
    return bool(left and right) and left != right
