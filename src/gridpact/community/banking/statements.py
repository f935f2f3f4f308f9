"""Files that people download from their bank: CAMT.053, also zipped, and tables of any bank.

A table needs a date and an amount. Everything else in a row is kept as one text, in which payments
are found by references and IBANs, so that it does not matter how a bank names its columns.
"""

from __future__ import annotations

import re
import zipfile
from datetime import UTC, datetime
from typing import TYPE_CHECKING

from gridpact.community.banking.camt import read_camt
from gridpact.community.banking.items import BankRow, Statement
from gridpact.core.errors import InputError, Problem, shown
from gridpact.core.model import IntervalLabel
from gridpact.energy.tables.problems import Complaints
from gridpact.energy.tables.reader import open_table, unreadable
from gridpact.energy.tables.timestamps import Clock, looks_like_a_time, month_first

if TYPE_CHECKING:
    from collections.abc import Sequence
    from pathlib import Path

    from gridpact.energy.tables.reader import MeterTable

_DATES = (
    "buchungstag", "buchungsdatum", "buchung", "datum",
    "booking date", "transaction date", "completed date", "date",
)  # fmt: skip
_AMOUNTS = ("betrag", "umsatz", "zahlungsbetrag", "amount", "payment amount", "transaction amount")
_RECEIVED = ("haben", "gutschrift", "credit", "paid in", "money in")
_SPENT = ("soll", "lastschrift", "debit", "paid out", "money out")
_CURRENCIES = ("währung", "waehrung", "currency", "payment currency")
"""Names of columns, the first one found counts; `_SPENT` and `_RECEIVED` where no amount is."""
_UNIT = re.compile(r"\s*(in |\(|\[)?(eur|€)[)\]]?$")
_SPENT_MARKS = {"S", "DBIT", "DEBIT"}
"""What some banks write into a column of its own instead of a sign."""
_PENDING = {"umsatz vorgemerkt", "vorgemerkt", "pending"}
_MONEY = re.compile(
    r"([+-]?)(?:([1-9]\d{0,2}(?:([., '\u2019])\d{3})(?:\3\d{3})*)|(\d+))(?:[.,](\d\d?))?([+-]?)",
    re.ASCII,
)
"""Three digits after a point or comma are thousands: cents have at most two."""


def read_statements(
    path: Path, *, currency: str = "EUR", own_iban: str = "", direction: str | None = None
) -> list[Statement]:
    """Read a file from the bank; a ZIP file can hold several statements."""
    del currency, own_iban, direction
    return [Statement(path.name, tuple(read_bank_file(path)))]


def read_bank_file(path: Path) -> list[BankRow]:
    """Read the booked rows of a file from the bank, in the file's order.

    Raises:
        InputError: all rows that cannot be read; or it is no such file.
    """
    try:
        with path.open("rb") as stream:
            start = stream.read(100).lstrip(b"\xef\xbb\xbf \r\n\t")
        if start.startswith(b"<"):
            return read_camt(path.read_bytes(), path.name)
        if zipfile.is_zipfile(path):
            with zipfile.ZipFile(path) as archive:
                names = archive.namelist()
                if "xl/workbook.xml" not in names:
                    statements = [name for name in names if name.lower().endswith(".xml")]
                    return [
                        row for name in statements for row in read_camt(archive.read(name), name)
                    ]
    except (OSError, zipfile.BadZipFile) as error:
        raise InputError([unreadable(path, error)]) from error
    return _read_table(open_table(path, landmarks=(*_DATES, *_AMOUNTS, *_RECEIVED)))


def cents_of(text: str) -> int | None:
    """Read an amount as banks write it; None for anything else.

    >>> [cents_of(text) for text in ("-1.077,75", "1,234.5", "1.234", "9,90-", "12 EUR", "0,123")]
    [-107775, 123450, 123400, -990, 1200, None]
    """
    found = _MONEY.fullmatch(_without_unit(text).replace("\u2212", "-"))
    if found is None or (found[1] and found[6]):
        return None
    whole = re.sub(r"\D", "", found[2] or found[4])
    cents = int(whole) * 100 + int((found[5] or "0").ljust(2, "0"))
    return -cents if "-" in (found[1], found[6]) else cents


def _read_table(table: MeterTable) -> list[BankRow]:
    """Read all rows of a table, or complain about those that cannot be read."""
    day_place, money = _columns(table)
    frame, unread = table.rows(table.header, Complaints(table.path.name))
    complaints = Complaints(table.path.name, table.place)
    labels = frame[str(day_place)].fill_null("")
    # What follows the last row with a date is a sum or a balance.
    count = max((i for i, text in enumerate(labels, 1) if looks_like_a_time(text)), default=0)
    frame, labels = frame.head(count), labels.head(count)
    for line in unread:
        if count and line < frame["line"][-1]:
            complaints.note(line, "has another number of fields than the header; correct the row")
    clock = Clock(UTC, IntervalLabel.START, 0, month_first=bool(month_first(labels)))
    currencies = [i for i, name in enumerate(table.header) if name.casefold() in _CURRENCIES]
    times = clock.times(labels).tolist()
    rows = []
    for time_s, (line, *fields) in zip(times, frame.iter_rows(), strict=True):
        cells = [" ".join((cell or "").split()) for cell in fields]
        written = [(cells[place], sign) for place, sign in money if cells[place]]
        amounts = [cents_of(text) for text, _ in written]
        if (not written and time_s < 0) or _PENDING.intersection(map(str.casefold, cells)):
            continue
        if time_s < 0:
            complaints.note(line, f"{shown(cells[day_place])} is no date; write 2026-06-01")
        if not written or None in amounts:
            found = shown(written[0][0]) if written else "an empty field"
            complaints.note(line, f"{found} is no amount; write 12,50 or -12,50")
        for place in currencies:
            if cells[place] not in {"", "EUR", "€"}:
                message = f"currency {shown(cells[place])} is not allowed; allowed: EUR"
                complaints.note(line, f"{message}; remove the row")
        if complaints.count:
            continue
        cents = sum(
            (amount or 0) if sign == 0 else sign * abs(amount or 0)
            for amount, (_, sign) in zip(amounts, written, strict=True)
        )
        if _SPENT_MARKS.intersection(map(str.upper, cells)):
            cents = -abs(cents)
        day = datetime.fromtimestamp(time_s, UTC).date()
        rows.append(BankRow(day, cents, _told(cells), place=complaints.place(line)))
    if complaints.count:
        raise InputError(complaints.problems())
    return [row for row in rows if row.cents]


def _columns(table: MeterTable) -> tuple[int, list[tuple[int, int]]]:
    """Find the place of the date, and the places of amounts, each with the sign that it means.

    Columns are known by their names, and by their cells where no other can be meant.
    A sign of 0 says that the amount has its own.
    """
    names = [_without_unit(name) for name in table.header]

    def first(known: Sequence[str]) -> int:
        return next((names.index(name) for name in known if name in names), -1)

    day, amount = first(_DATES), first(_AMOUNTS)
    received, spent = first(_RECEIVED), first(_SPENT)
    columns = list(enumerate(zip(*table.sample, strict=False)))
    if day < 0:
        day = next((i for i, cells in columns if all(map(looks_like_a_time, cells))), -1)
    if amount < 0 and min(received, spent) < 0:
        sums = [i for i, cells in columns if None not in map(cents_of, cells)]
        # Whole numbers count something else, and of two amounts one may be a balance.
        sums = [i for i in sums if re.search("[.,]", "".join(columns[i][1]))]
        amount = sums[0] if len(sums) == 1 else -1
    if day >= 0 and amount >= 0:
        return day, [(amount, 0)]
    if day >= 0 and min(received, spent) >= 0:
        return day, [(received, 1), (spent, -1)]
    lacking = "a date" if day < 0 else "an amount"
    message = f"has no column with {lacking}; its columns: {shown(', '.join(table.header))}"
    remedy = "download CAMT.053, or a CSV with columns such as Buchungsdatum and Betrag"
    raise InputError([Problem(table.path.name, f"{message}; {remedy}")])


def _without_unit(text: str) -> str:
    """Reduce an amount, or the name of a column with amounts, to what stands before the euro."""
    return _UNIT.sub("", " ".join(text.casefold().split()))


def _told(cells: Sequence[str]) -> str:
    """Join what a row says, without dates, amounts and balances."""
    kept = (
        cell
        for cell in cells
        if cell not in {"", "EUR", "NOTPROVIDED"}
        and not looks_like_a_time(cell)
        and (cell.isdecimal() or cents_of(cell) is None)
    )
    return " | ".join(dict.fromkeys(kept))
