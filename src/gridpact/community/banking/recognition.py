"""The recognition of bank statements among other files, by their content alone.

The reader of tables accepts almost any columns of dates and numbers, also those of a meter file.
It therefore cannot tell what a file is.
"""

import re
from collections import Counter
from enum import IntEnum
from itertools import groupby, pairwise, takewhile
from typing import TYPE_CHECKING

from gridpact.community.banking.readers.amounts import currencies_of, parse_amount
from gridpact.community.banking.readers.cells import read_csv_rows, read_workbook_rows
from gridpact.community.banking.readers.columns import find_header_roles, split_unit
from gridpact.community.banking.readers.options import parse_iban
from gridpact.community.banking.readers.swift import is_mt940, remove_frame
from gridpact.community.banking.readers.vocabulary import COLUMNS, normalize_word
from gridpact.community.banking.statements import is_spreadsheet, list_parts
from gridpact.core.errors import InputError
from gridpact.energy.tables.dialect import decode_text
from gridpact.energy.tables.header import HEAD_ROWS

if TYPE_CHECKING:
    from gridpact.community.banking.readers.cells import Row

_HEAD_BYTES = 64_000
_WORKBOOK_BYTES_MAX = 2_000_000
"""Room for more than 10,000 transactions. A larger workbook would take long to open."""
_CAMT = re.compile(r"<(?:[\w.-]+:)?BkToCstmr(?:Stmt|AcctRpt|DbtCdtNtfctn)\b")
_UNIT = r"[km]?wh|kw|kvarh?"
_ENERGY = re.compile(
    rf"\b({_UNIT}|obis|zahlpunkt\w*|messpunkt\w*|zahlerstand|metering point|meter reading)\b"
)
"""Words in a meter file's head, in the spelling of `normalize_word`."""
_CLOCK = re.compile(r"(?<![\d:+])(\d\d?):(\d\d)")
_INTERVALS_MIN = {1, 5, 10, 15, 30, 60}
_BANK_ROLES = {"balance", "currency", "iban", "payer", "payee", "remittance", "text"}
_BOOKING_DATES = set(takewhile("datum".__ne__, COLUMNS["date"]))
"""The names of a date column that only banks use."""


class Resemblance(IntEnum):
    """The degree to which a file resembles a bank statement."""

    NONE = 0
    UNKNOWN_TABLE = 1
    """A table with signs of money and none of energy, but without a bank's column names."""
    BANK_TABLE = 2
    STANDARD = 3
    """CAMT or MT940."""


def recognize_statement(data: bytes) -> Resemblance:
    """Examine a file. An archive is no more a statement than any of its files, apart from PDFs."""
    least = None
    try:
        for part in list_parts(data):
            resemblance = _recognize_part(part)
            least = resemblance if least is None else min(least, resemblance)
            if not least:
                break
    except InputError:
        return Resemblance.NONE
    return least or Resemblance.NONE


def _recognize_part(data: bytes) -> Resemblance:
    if is_spreadsheet(data):
        rows = read_workbook_rows(data, "") if len(data) <= _WORKBOOK_BYTES_MAX else []
        return _recognize_table(rows[:HEAD_ROWS])
    text = decode_text(remove_frame(data[:_HEAD_BYTES]), "")
    if text.lstrip().startswith("<"):
        return Resemblance.STANDARD if _CAMT.search(text) else Resemblance.NONE
    if is_mt940(text):
        return Resemblance.STANDARD
    return _recognize_table(read_csv_rows("\n".join(text.splitlines()[:HEAD_ROWS]), ""))


def _recognize_table(rows: list[Row]) -> Resemblance:
    index, roles = find_header_roles(rows)
    first = next((n for n, row in enumerate(rows) if row.has_date_and_amount), len(rows))
    head = [cell for row in rows[: first if index is None else index + 1] for cell in row.cells]
    body = [cell for row in rows if row.has_date_and_amount for cell in row.cells]
    # A payment's text may mention kWh or a metering point, so only a cell of its own counts there.
    if (
        any(_ENERGY.search(normalize_word(cell)) for cell in head)
        or any(re.fullmatch(_UNIT, cell.lower()) for cell in body)
        or _has_intervals(rows)
    ):
        return Resemblance.NONE
    if "date" in roles and roles & {"amount", "debit", "net"}:
        is_bank = roles & _BANK_ROLES or _BOOKING_DATES.intersection(map(normalize_word, head))
        return Resemblance.BANK_TABLE if is_bank else Resemblance.UNKNOWN_TABLE
    has_money = {"date", "balance"} <= roles or any(map(_shows_money, body))
    has_money = has_money or any(split_unit(cell)[1] for cell in head)
    return Resemblance.UNKNOWN_TABLE if has_money else Resemblance.NONE


def _has_intervals(rows: list[Row]) -> bool:
    """Tell whether most rows follow each other at a meter's interval, as payments never do."""
    clocks = filter(None, (_CLOCK.search(row.text) for row in rows))
    minutes = [minute for minute, _ in groupby(int(c[1]) * 60 + int(c[2]) for c in clocks)]
    steps = Counter(abs(later - earlier) for earlier, later in pairwise(minutes))
    return any(steps[step] >= max(3, 0.8 * steps.total()) for step in _INTERVALS_MIN)


def _shows_money(cell: str) -> bool:
    unit = amount.unit if (amount := parse_amount(cell)) else cell
    return bool(currencies_of(unit) or parse_iban(cell))
