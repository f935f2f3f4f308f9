"""Tables of typed cells, written as text, CSV or XLSX."""

import csv
import io
from dataclasses import dataclass, replace
from datetime import date
from decimal import Decimal
from typing import TYPE_CHECKING, NamedTuple

from gridpact.community.invoicing.labels import REHEARSAL
from gridpact.core.spreadsheets import cell_text
from gridpact.core.text.translation import Energy, Message

if TYPE_CHECKING:
    from collections.abc import Sequence

    from gridpact.core.text.translation import Translator


class Cents(NamedTuple):
    """An amount in the community's currency."""

    cents: int


Cell = str | Message | date | Cents | Energy | Decimal


@dataclass(frozen=True, slots=True)
class Table:
    """A table in no particular language or format."""

    title: Message
    header: Sequence[Message | str]
    rows: Sequence[Sequence[Cell]]
    total: Sequence[Cell] = ()
    """A last row that is emphasized."""
    subtotals: Sequence[int] = ()
    """The indexes of the other rows that are emphasized."""

    @property
    def all_rows(self) -> list[Sequence[Cell]]:
        """The header, the rows and the total."""
        return [self.header, *self.rows, *([self.total] if self.total else [])]

    @property
    def numeric_columns(self) -> list[bool]:
        """Whether each column holds numbers, which are aligned to the right."""
        columns = zip(*self.all_rows, strict=True)
        numbers = Cents | Energy | Decimal
        return [any(isinstance(cell, numbers) for cell in column) for column in columns]


def mark_rehearsal(table: Table) -> Table:
    """Add a last column, which stays with rows that are copied or imported into other books."""
    header = (*table.header, Message("Rehearsal", context="column"))
    rows = [(*row, REHEARSAL) for row in table.rows]
    return replace(table, header=header, rows=rows, total=table.total and (*table.total, REHEARSAL))


def format_cell(cell: Cell, translator: Translator, currency: str) -> str:
    """Return a cell as people read it, on one line and without control characters."""
    if isinstance(cell, Cents):
        return translator.format_cents(cell.cents, currency)
    if isinstance(cell, Energy):
        return translator.format_energy(cell.energy_wh, 3)
    text = translator.render(cell)
    return "".join(" " if ord(char) < 32 or 127 <= ord(char) < 160 else char for char in text)


def format_table(table: Table, translator: Translator, currency: str) -> str:
    """Return a table with aligned columns, for a terminal."""
    rows = [
        [str(c) if isinstance(c, date) else format_cell(c, translator, currency) for c in row]
        for row in table.all_rows
    ]
    widths = [max(map(len, column)) for column in zip(*rows, strict=True)]
    aligns = [str.rjust if is_numeric else str.ljust for is_numeric in table.numeric_columns]
    lines = [
        "  ".join(
            align(cell, width) for align, cell, width in zip(aligns, row, widths, strict=True)
        ).rstrip()
        for row in rows
    ]
    return "\n".join([format_cell(table.title, translator, currency), *lines])


def write_csv(table: Table, translator: Translator) -> bytes:
    """Return a table as a CSV file that a spreadsheet in the reader's language opens."""
    point = translator.decimal_symbol
    text = io.StringIO()
    writer = csv.writer(text, delimiter=translator.list_separator)
    for row in table.all_rows:
        values = (_to_value(cell, translator) for cell in row)
        writer.writerow(
            cell_text(value) if isinstance(value, str) else str(value).replace(".", point)
            for value in values
        )
    return text.getvalue().encode("utf-8-sig")


def write_workbook(tables: Sequence[Table], translator: Translator) -> bytes:
    """Return an XLSX file with one sheet for each table."""
    from xlsxwriter import Workbook

    content = io.BytesIO()
    with Workbook(content, {"in_memory": True}) as book:
        bold = book.add_format({"bold": True})
        day = book.add_format({"num_format": "yyyy-mm-dd", "align": "left"})
        amount = book.add_format({"num_format": "#,##0.00"})
        for table in tables:
            sheet = book.add_worksheet(translator.render(table.title)[:31])
            typed = table.all_rows
            rows = [[_to_value(cell, translator) for cell in row] for row in typed]
            for row, values in enumerate(rows):
                for column, value in enumerate(values):
                    if isinstance(value, str):  # `write` would turn "=1+1" into a formula
                        sheet.write_string(row, column, value, None if row else bold)
                    elif isinstance(value, date):
                        sheet.write_datetime(row, column, value, day)
                    else:
                        is_amount = not isinstance(typed[row][column], Decimal)
                        sheet.write_number(row, column, value, amount if is_amount else None)
            for column, cells in enumerate(zip(*rows, strict=True)):
                sheet.set_column(column, column, min(60, 3 + max(len(str(c)) for c in cells)))
            sheet.freeze_panes(1, 0)
    return content.getvalue()


def _to_value(cell: Cell, translator: Translator) -> str | date | Decimal:
    if isinstance(cell, Cents):
        return Decimal(cell.cents).scaleb(-2)
    if isinstance(cell, Energy):
        return Decimal(cell.energy_wh).scaleb(-3)
    return cell if isinstance(cell, date | Decimal) else translator.render(cell)
