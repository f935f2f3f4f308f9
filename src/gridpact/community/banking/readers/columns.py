"""The header of a bank's table and the roles of its columns."""

from __future__ import annotations

import re
from collections import Counter
from collections.abc import Container
from dataclasses import dataclass

from gridpact.community.banking.readers.amounts import currencies_of, parse_amount
from gridpact.community.banking.readers.cells import Row
from gridpact.community.banking.readers.dates import parse_date
from gridpact.community.banking.readers.options import rejection
from gridpact.community.banking.readers.vocabulary import COLUMNS, LABELS, normalize_word
from gridpact.core.errors import shown
from gridpact.core.text.translation import Message
from gridpact.energy.tables.header import HEAD_ROWS

_ROLES = {name: role for role, names in COLUMNS.items() for name in names}
_UNIT = re.compile(
    r"(.+?)(?: in (?![(\[])| |\(|\[|_)[(\[ ]*([A-Za-z]{3}|euros?|[€£$]) ?[)\]]?", re.IGNORECASE
)


@dataclass(frozen=True, slots=True)
class Layout:
    """A table split at its header, with the columns of each role."""

    preamble: list[Row]
    header: Row | None
    body: list[Row]
    width: int
    """Number of cells in a transaction row."""
    roles: dict[str, list[int]]
    """Columns by role, the preferred one first."""

    def column(self, role: str) -> int | None:
        """Return the preferred column of a role."""
        return next(iter(self.roles.get(role, ())), None)

    def columns(self, *roles: str) -> list[int]:
        """Return all columns with any of the roles."""
        return [column for role in roles for column in self.roles.get(role, ())]

    def find(self, names: Container[str]) -> int | None:
        """Return the first column that has one of these normalized names."""
        titles = map(normalize_word, self.header.cells if self.header else ())
        return next((column for column, title in enumerate(titles) if title in names), None)

    def title(self, column: int | None) -> str:
        """Return the name of a column, or an empty string if it has none."""
        return self.header.cell(column) if self.header else ""

    @property
    def amount_columns(self) -> list[int]:
        """The amount column, or the credit column and the debit column."""
        roles = ("amount",) if "amount" in self.roles else ("credit", "debit")
        return [self.roles[role][0] for role in roles]

    @property
    def other_columns(self) -> list[int]:
        """The columns without a known role."""
        known = self.columns(*self.roles)
        return [column for column in range(self.width) if column not in known]


def find_layout(rows: list[Row], name: str, currency: str) -> Layout:
    """Find the header, and the columns by their names or else by their contents.

    Raises:
        InputError: the date column or the amount column is missing or not certain.
    """
    start = _find_header(rows)
    header = rows[start] if start is not None else None
    preamble, body = (rows[:start], rows[start + 1 :]) if start is not None else ([], rows)
    roles = _roles_by_name(header, currency) if header else {}
    body = _join_spread_text(header, body, roles) if header else body
    widths = Counter(len(row.cells) for row in body if row.has_date_and_amount)
    if len(widths) > 1:  # Balances and totals may be shorter than transactions, and outnumber them.
        entries = (row for row in body if row.has_date_and_amount and not _has_label(row))
        widths = Counter(len(row.cells) for row in entries) or widths
    if header and (len(header.cells) in widths or not widths):
        width = len(header.cells)
    else:
        width = max(widths, key=widths.__getitem__, default=0)
    sample = [row for row in body if len(row.cells) == width and row.has_date_and_amount]
    pair = [*roles.get("credit", ())[:1], *roles.get("debit", ())[:1]]
    if len(pair) == 2 and ("amount" not in roles or _is_pair_used(sample, pair)):
        roles["unused"] = [*roles.pop("amount", ()), *roles.pop("net", ())]
    elif "net" in roles and ("fee" in roles or "amount" not in roles):
        roles["unused"] = roles.get("amount", [])
        roles["amount"] = roles["net"]
    else:
        for role in ("credit", "debit", "net"):
            roles.pop(role, None)
    layout = Layout(preamble, header, body, width, roles)
    _add_roles_by_content(layout, sample)
    has_amount = len(roles.get("amount", ())) > 0 or "debit" in roles
    if "date" not in roles or not has_amount:
        message = Message(
            "The columns of the date and the amount are not certain in {columns}. Download "
            "CAMT.053, or name the columns Date and Amount, or Date, Debit and Credit.",
            columns=shown(", ".join((header or next(iter(rows), Row("", ()))).cells)),
        )
        raise rejection(name, message)
    return layout


def find_header_roles(rows: list[Row]) -> tuple[int | None, set[str]]:
    """Return the index of a table's header, and the roles that its column names have."""
    index = _find_header(rows)
    return index, set() if index is None else set(_roles_by_name(rows[index], ""))


def split_unit(title: str) -> tuple[str, str]:
    """Split a column name into its normalized words and its currency.

    >>> split_unit("Betrag (€)"), split_unit("Umsatz in CHF"), split_unit("Paid in (EUR)")
    (('betrag', '€'), ('umsatz', 'CHF'), ('paid in', 'EUR'))
    """
    match = _UNIT.fullmatch(title)
    if match and currencies_of(match[2].upper()):
        return normalize_word(match[1]), match[2].upper()
    return normalize_word(title), ""


def _find_header(rows: list[Row]) -> int | None:
    """Return the index of the header, or None if the table has none."""
    head = rows[:HEAD_ROWS]
    scores = {}
    for index, row in enumerate(head):
        roles = {_ROLES.get(split_unit(cell)[0]) for cell in row.cells}
        if "date" in roles and roles & {"amount", "debit", "net"} and _has_only_words(row):
            scores[index] = len(roles)
    if scores:
        return max(scores, key=scores.__getitem__)
    widths = Counter(len(row.cells) for row in head if row.has_date_and_amount)
    if not widths:
        return 0 if rows else None
    width = widths.most_common(1)[0][0]
    first = next(
        i for i, row in enumerate(head) if row.has_date_and_amount and len(row.cells) == width
    )
    for index, row in reversed(list(enumerate(head[:first]))):
        is_full = sum(map(bool, row.cells)) >= max(2, width // 2)
        if is_full and _has_only_words(row) and abs(len(row.cells) - width) <= 1:
            return index
    return None


def _has_label(row: Row) -> bool:
    words = map(normalize_word, row.cells)
    return any(label.fullmatch(word) for word in words for label in LABELS.values())


def _has_only_words(row: Row) -> bool:
    return not any(parse_date(cell) or parse_amount(cell) for cell in row.cells)


def _roles_by_name(header: Row, currency: str) -> dict[str, list[int]]:
    ranked = []
    for column, title in enumerate(header.cells):
        words, unit = split_unit(title)
        if role := _ROLES.get(words):
            is_foreign = bool(unit) and currency not in currencies_of(unit)
            ranked.append((role, (is_foreign, COLUMNS[role].index(words), not unit), column))
    roles: dict[str, list[int]] = {}
    for role, _, column in sorted(ranked):
        roles.setdefault(role, []).append(column)
    ranks = sorted(rank for role, rank, _ in ranked if role == "amount")
    if len(ranks) > 1 and ranks[0] == ranks[1]:
        roles["amount"] = []  # Either of two columns with the same name could be meant.
    return roles


def _join_spread_text(header: Row, body: list[Row], roles: dict[str, list[int]]) -> list[Row]:
    """Join the surplus fields of a bank that writes each line of its last column as a field.

    A stray delimiter before or inside an amount gives surplus fields too. A row in which that is
    possible stays as it is, and is rejected later.
    """
    width = len(header.cells)
    last = max(column for column, title in enumerate(header.cells) if title)
    role = next((role for role, columns in roles.items() if last in columns), "text")
    money = [
        column for role in ("amount", "net", "credit", "debit") for column in roles.get(role, ())
    ]
    is_spread = any(any(row.cells[width:]) for row in body)
    if not (is_spread and money and "date" in roles and role in {"text", "remittance"}):
        return body

    def may_be_shifted(row: Row) -> bool:
        following = row.cells[max(money) + 1 :][: len(row.cells) - width]
        written = (parse_amount(row.cell(column)) for column in money)
        has_decimals = any(amount and amount.decimal_mark for amount in written)
        # Beside an amount with decimals, an integer is a reference. An empty field may be the
        # unused half of a debit and a credit column.
        return ("debit" in roles and not all(cell.strip("-0") for cell in following)) or any(
            amount.decimal_mark or not has_decimals
            for amount in filter(None, map(parse_amount, following))
        )

    def join(row: Row) -> Row:
        text = " ".join(filter(None, row.cells[last:]))
        return Row(row.place, (*row.cells[:last], text, *header.cells[last + 1 :]))

    return [
        join(row) if len(row.cells) > width and not may_be_shifted(row) else row for row in body
    ]


def _is_pair_used(sample: list[Row], pair: list[int]) -> bool:
    return all(any(parse_amount(row.cell(column)) for column in pair) for row in sample)


def _add_roles_by_content(layout: Layout, sample: list[Row]) -> None:
    """Assign the date, the amount and the currency where only one column can be meant."""
    roles = layout.roles
    filled = {
        column: cells
        for column in layout.other_columns
        if (cells := [row.cell(column) for row in sample if row.cell(column)])
    }
    complete = [column for column, cells in filled.items() if len(cells) == len(sample)]
    dates = [column for column, cells in filled.items() if all(map(parse_date, cells))]
    if dates:
        roles.setdefault("date", [next((c for c in dates if c in complete), dates[0])])
        roles["other_dates"] = dates
    currencies = [column for column in complete if all(map(currencies_of, filled[column]))]
    if currencies:
        roles.setdefault("currency", currencies[:1])
    if "amount" in roles or "debit" in roles:
        return
    # Whole numbers without a sign are ids, and a second money column may be the real amount.
    money = [
        column
        for column, cells in filled.items()
        if column not in dates
        and 2 * sum(parse_amount(cell) is not None for cell in cells) > len(cells)
        and re.search("[-.,]", "".join(cells))
    ]
    if len(money) == 1:
        roles["amount"] = roles["unnamed_amount"] = money
