"""Reader of the amounts that another billing program has computed for a period.

The table has a row per member, per document or per item. The billing export of eegfaktura has the
last two on its sheets "Liste" and "Details"; the one with more known columns is read.
"""

import re
from decimal import ROUND_HALF_UP, Decimal
from typing import TYPE_CHECKING, NamedTuple

from gridpact.community.banking.readers.amounts import (
    currencies_of,
    find_decimal_mark,
    parse_amount,
)
from gridpact.community.members.cells import clean_text
from gridpact.community.members.columns import column_key, plain_name
from gridpact.core.errors import InputError, Problem, shown
from gridpact.core.text.translation import Message
from gridpact.energy.tables.problems import ProblemLog
from gridpact.energy.tables.reader import open_tables
from gridpact.energy.tables.row_tables import filled_rows

if TYPE_CHECKING:
    from collections.abc import Iterator, Mapping
    from pathlib import Path

    from gridpact.community.billing.drafts import Kind
    from gridpact.energy.tables.table import Table

_COLUMNS = {
    "id": ("empfänger mitgliedsnummer", "mitgliedsnummer", "mitgliedsnr", "member number"),
    "name": ("empfänger name", "name", "mitglied", "teilnehmer", "member"),
    "first": ("vorname", "first name"),
    "last": ("nachname", "last name"),
    "kind": ("dokumenttyp", "belegart", "document type"),
    "period": ("abrechnung", "zeitraum", "period"),
    "text": ("pos. text", "position", "item"),
    "quantity": ("pos. menge", "menge", "quantity", "verbrauch", "consumption"),
    "unit": ("pos. mengeneinheit", "einheit", "unit"),
    "net": (
        *("pos. nettobetrag", "rechnungsbetrag netto", "nettobetrag", "betrag netto", "netto"),
        *("net", "net amount", "amount net"),
    ),
    "gross": (
        *("pos. bruttobetrag", "rechnungsbetrag brutto", "bruttobetrag", "betrag brutto", "brutto"),
        *("gross", "gross amount", "amount gross"),
    ),
    "amount": ("betrag", "rechnungsbetrag", "amount"),
}
_TOTALS = ("summe", "gesamt", "total")
"""Names of a column of amounts, or of a last row. So they must not mark a row as the header."""
_KINDS: dict[str, Kind] = {
    "rechnung": "invoice",
    "invoice": "invoice",
    "gutschrift": "self_billed",
    "credit note": "self_billed",
    "information": "self_billed",  # eegfaktura's statement for a producer that invoices by itself
}


class TrialRow(NamedTuple):
    """A row of the table. Amounts and energy are positive if the member pays for them."""

    line: int
    number: str
    name: str
    kind: Kind | None
    """The kind of the row's document, if the table states it."""
    text: str
    energy_wh: int
    net_cents: int
    cents: int
    """The amount that is compared: with VAT, unless the table has only net amounts."""


class TrialTable(NamedTuple):
    """The rows of a table, and how they were read."""

    rows: list[TrialRow]
    columns: Mapping[str, str]
    """The names of the columns that were read, by their keys in `_COLUMNS`."""
    notes: list[Message]

    @property
    def has_vat(self) -> bool:
        """Whether the compared amounts include VAT."""
        return "gross" in self.columns or "amount" in self.columns


def read_trial_table(path: Path, currency: str) -> TrialTable:
    """Read a table of another program.

    Raises:
        InputError: the file is unreadable, lacks members or amounts, or has an invalid cell.
    """
    known = [name for names in _COLUMNS.values() for name in names]
    sheets = open_tables(path, known_columns=known, keeps_zeros=True)
    table = max(sheets, key=lambda sheet: sum(sheet.column_index(name) >= 0 for name in known))
    columns, log = _find_columns(table), ProblemLog(path.name, table.row_term)
    raw = list(filled_rows(table, list(columns.values()), log).iter_rows())
    if parse_amount(columns.get("amount", "")):  # The first row is no header.
        raw.insert(0, (table.header_line, *table.header))
        columns = {"name": "A", "amount": "B"}
    cells = {line: dict(zip(columns, map(clean_text, row), strict=True)) for line, *row in raw}
    money = [key for key in ("gross", "amount", "net") if key in columns]  # The first is compared.
    amounts = (parse_amount(row[key]) for row in cells.values() for key in money)
    # A workbook's numbers arrive with a decimal point, however they are shown.
    mark = find_decimal_mark(filter(None, amounts)) or ("" if table.row_term == "line" else ".")

    def read_number(line: int, key: str, factor: int) -> int:
        number = _parse_number(cells[line][key], mark, currency)
        if number is None:
            text = Message(
                "{column}: {value} is no clear number. Write it like -1250.00.",
                column=columns[key],
                value=shown(cells[line][key]),
            )
            log.note(line, text)
        return int(((number or Decimal(0)) * factor).to_integral_value(ROUND_HALF_UP))

    rows, notes = [], list(_describe_reading(table, columns, cells))
    if sheets[1:]:
        notes.append(Message("Only this sheet is read: {sheet}", sheet=table.name))
    for line, row in cells.items():
        name = f"{row.get('first', '')} {row.get('last') or row.get('name', '')}".strip()
        if plain_name(name or row.get("id", "")) in _TOTALS:
            notes.append(Message("Skipped as totals or instructions: row {rows}", rows=str(line)))
            continue
        kind = _KINDS.get(row.get("kind", "").casefold())
        if "kind" in row and kind is None:
            text = Message(
                "{value} is neither an invoice nor a credit note.", value=shown(row["kind"])
            )
            log.note(line, text)
        cents = read_number(line, money[0], 100)
        net_cents = read_number(line, "net", 100) if "net" in row else 0
        is_energy = row.get("quantity") and row.get("unit", "kwh").casefold() == "kwh"
        energy_wh = abs(read_number(line, "quantity", 1000)) if is_energy else 0
        label = row.get("id", ""), name, kind, row.get("text", "")
        rows.append(
            TrialRow(line, *label, -energy_wh if cents < 0 else energy_wh, net_cents, cents)
        )
    if not rows:
        log.note_file(Message("The table has no amounts."))
    if log.count:
        raise InputError(log.problems())
    # Some programs list a credit note with its printed total, and others with a minus sign.
    if any(row.kind == "self_billed" and row.cents > 0 for row in rows):
        rows = [_negate(row) if row.kind == "self_billed" else row for row in rows]
        signs = Message("Credit notes count as negative, since the member receives them.")
    else:
        signs = Message("Members pay positive amounts, and receive negative ones.")
    return TrialTable(rows, columns, [signs, *notes])


def _find_columns(table: Table) -> dict[str, str]:
    keys = {column_key(name): key for key, names in _COLUMNS.items() for name in names}
    keys |= dict.fromkeys(map(column_key, _TOTALS), "amount")
    columns: dict[str, str] = {}
    for name in table.header:
        # `column_key` drops brackets with their contents, which matter in "Betrag (netto)".
        words = column_key(re.sub(r"[()\[\]]", " ", name))
        key = keys.get(words, "")
        if re.search(r"(?<!/)kwh", name.casefold()) and (not words or key == "amount"):
            key = "quantity"
        if key in columns:
            text = Message(
                "The columns {columns} have the same meaning. Remove all but one.",
                columns=f"{columns[key]}, {name}",
            )
            raise InputError([Problem(table.name, text)])
        if key:
            columns[key] = name
    if "unit" not in columns and "kwh" not in columns.get("quantity", "").casefold():
        columns.pop("quantity", None)  # It may count months.
    has_members = columns.keys() & {"id", "name", "last"}
    if has_members and columns.keys() & {"gross", "amount", "net"}:
        return columns
    if len(table.header) == 2 and parse_amount(table.header[1]):
        return dict(zip(("name", "amount"), table.header, strict=True))
    text = Message(
        "The table needs a column “Member” and a column “Amount”, “Gross” or “Net”. "
        "Its columns: {columns}",
        columns=shown(", ".join(table.header)),
    )
    raise InputError([Problem(table.name, text)])


def _parse_number(text: str, decimal_mark: str, currency: str) -> Decimal | None:
    """Return a cell's number, unless it is unclear or in another currency."""
    amount = parse_amount(text)
    if amount is None or (amount.is_ambiguous and not decimal_mark):
        return None
    # A bank's S and H mean the opposite on a member's account.
    has_letters = re.search("[A-Z]", text.upper().replace(amount.unit, ""))
    if has_letters or (amount.unit and currency not in currencies_of(amount.unit)):
        return None
    units, _, fraction = amount.number.partition(amount.decimal_mark or decimal_mark or ".")
    return (amount.sign or 1) * Decimal(re.sub(r"\D", "", units) + f".{fraction}")


def _negate(row: TrialRow) -> TrialRow:
    return row._replace(energy_wh=-row.energy_wh, net_cents=-row.net_cents, cents=-row.cents)


def _describe_reading(
    table: Table, columns: Mapping[str, str], cells: Mapping[int, Mapping[str, str]]
) -> Iterator[Message]:
    if name := columns.get("gross") or columns.get("amount"):
        yield Message("The column “{column}” is read as amounts with VAT.", column=name)
    else:
        yield Message("The column “{column}” is compared without VAT.", column=columns["net"])
    if periods := sorted({row.get("period", "") for row in cells.values()} - {""}):
        yield Message("The table names this period: {periods}", periods=", ".join(periods))
    if above := ", ".join(filter(None, table.preamble)):
        yield Message("Not read, because it is outside the table: {cells}", cells=shown(above))
