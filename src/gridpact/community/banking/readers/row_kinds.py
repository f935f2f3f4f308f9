"""Classification of a table's rows into transactions, balances and rows that move no money."""

import re
from collections import Counter
from dataclasses import dataclass, field

from gridpact.community.banking.items import SkippedRow
from gridpact.community.banking.readers import vocabulary
from gridpact.community.banking.readers.amounts import currencies_of, parse_amount
from gridpact.community.banking.readers.cells import Row
from gridpact.community.banking.readers.collective import Parts, find_parts
from gridpact.community.banking.readers.dates import parse_booking_date, parse_date
from gridpact.community.banking.readers.direction import sign_of_mark
from gridpact.community.banking.readers.holds import pair_releases
from gridpact.community.banking.readers.layout import Layout
from gridpact.community.banking.readers.vocabulary import normalize_word
from gridpact.core.errors import InputError, Problem, shown
from gridpact.core.text.translation import Message
from gridpact.energy.tables.problems import PROBLEMS_SHOWN


@dataclass(slots=True)
class SortedRows:
    """The rows of a table. Each row but the header is either a transaction or skipped."""

    transactions: list[Row] = field(default_factory=list)
    skipped: list[SkippedRow] = field(default_factory=list)
    released: set[Row] = field(default_factory=set)
    """The transactions that only the balances include: pending rows, and their releases."""
    parts: dict[Row, Parts] = field(default_factory=dict)
    """The single payments of collective bookings. Their rows are among the skipped ones."""
    openings: list[Row] = field(default_factory=list)
    """The skipped rows with an opening balance."""
    closings: list[Row] = field(default_factory=list)
    """The skipped rows with a closing balance."""


def sort_rows(layout: Layout) -> SortedRows:
    """Classify every row.

    Raises:
        InputError: rows may be transactions but cannot be read as such.
    """
    result, problems, unexecuted = SortedRows(), [], []
    impact = layout.find(vocabulary.BALANCE_IMPACT)
    rows = [*layout.preamble, *layout.body]
    dated = [i for i, row in enumerate(rows) if layout.has_date(row)]
    first, last = len(layout.preamble), max(dated, default=0)
    counts = Counter(cell for index in dated for cell in set(rows[index].cells))
    parties = {row.cell(column) for row in layout.body for column in layout.columns("name", "iban")}
    constants = {cell for cell, count in counts.items() if count == len(dated) > 2} - parties
    balance = layout.column("balance")
    booked = [index for index in dated if index >= first and layout.has_amount(rows[index])]
    balanced = [index for index in booked if rows[index].read_cents(balance) is not None]
    checked = range(min(balanced, default=0), max(balanced, default=0))
    result.parts = find_parts(layout, checked)
    details = {row for parts in result.parts.values() for row, _ in parts}
    totals = _sum_columns(layout, [rows[index] for index in booked])
    for index, row in enumerate(rows):
        label = _find_label(row, layout, constants)
        if label == "total" and row in result.parts:
            label = ""  # A collective booking may be called "Total 3".
        if label == "opening":
            result.openings.append(row)
        elif label == "closing" or (label == "balance" and index == len(rows) - 1):
            result.closings.append(row)
        has_date, has_amount = layout.has_date(row), layout.has_amount(row)
        if index < first:
            # A summary above the table can have the period and the balance in these columns.
            titles = (rows[index - 1].cell(column) for column in layout.amount_columns if index)
            is_summary = any(vocabulary.BALANCE.fullmatch(normalize_word(t)) for t in titles)
            is_candidate = has_date and has_amount and not is_summary
        else:
            # Between transactions, any text in the date column is a damaged date.
            is_inside = index < last and bool(row.cell(layout.column("date")))
            is_inside = is_inside and (layout.header is not None or index > dated[0])
            is_candidate = has_date or has_amount or is_inside or _resembles_entry(row, bool(dated))
            is_candidate = is_candidate and not (
                row in details
                or _is_note(row, layout, index in checked, bool(checked))
                or _is_total(row, totals)
            )
        if label or not is_candidate or row.cell(impact) == "Memo":
            result.skipped.append(SkippedRow(row.place, "no_transaction", row.text))
        elif index < first or (layout.header and row.cells == layout.header.cells):
            message = Message("The file has several tables. Save each one as a file of its own.")
            problems.append(Problem(row.place, message))
        elif layout.fits(row) and _is_not_executed(row, layout):
            unexecuted.append(row)
        elif _awaits_booking(row, layout):
            result.released.add(row)
        elif fault := _find_fault(row, layout):
            problems.append(Problem(row.place, fault))
        else:
            result.transactions.append(row)
    if problems:
        raise InputError(problems[:PROBLEMS_SHOWN])
    holds = [row for row in unexecuted if _is_pending(row, layout)]
    result.released |= set(pair_releases(layout, holds, result.transactions))
    moving = result.released.union(result.transactions)
    result.transactions = [row for row in rows if row in moving]
    result.skipped += [
        SkippedRow(row.place, "not_executed", row.text) for row in result.released.union(unexecuted)
    ]
    return result


def is_blank(cell: str) -> bool:
    """Return whether an amount cell is empty or holds a placeholder."""
    return not cell.strip("-")


def _resembles_entry(row: Row, table_has_dates: bool) -> bool:
    """Return whether a row may be a transaction with shifted cells or an unknown date format."""
    has_money = any(amount.decimal_mark for amount in filter(None, map(parse_amount, row.cells)))
    if sum(map(bool, row.cells)) > 2:
        return has_money or not table_has_dates
    return has_money and any(map(parse_date, row.cells))


def _is_note(row: Row, layout: Layout, is_checked: bool, has_balances: bool) -> bool:
    """Return whether a row without an amount certainly moves no money.

    Args:
        is_checked: whether it lies between two balances, which would expose a lost amount.
    """
    # Some banks drop the empty fields at the end, but a short last row may be a broken download.
    is_short = has_balances and len(row.cells) < layout.width and row is not layout.body[-1]
    is_empty = all(is_blank(row.cell(column)) for column in layout.amount_columns)
    if not (is_empty and (is_short or layout.fits(row))):
        return False
    has_number = any(parse_amount(row.cell(column)) for column in layout.other_columns)
    is_undated = not (row.cell(layout.column("date")) or any(map(parse_date, row.cells)))
    return is_checked or is_undated or (has_balances and not has_number)


def _sum_columns(layout: Layout, rows: list[Row]) -> list[int]:
    """Return the totals of the credits and the debits, unless one payment could pass as them."""
    sums = (abs(sum(row.read_cents(c) or 0 for row in rows)) for c in layout.amount_columns)
    totals = sorted(filter(None, sums))
    return totals if "debit" in layout.roles and (len(totals) == 2 or len(rows) > 2) else []


def _is_total(row: Row, totals: list[int]) -> bool:
    """Return whether a row has the totals and no date, whatever the language of its label."""
    amounts = sorted(abs(cents) for c in range(len(row.cells)) if (cents := row.read_cents(c)))
    return bool(totals) and amounts == totals and not any(map(parse_date, row.cells))


def _awaits_booking(row: Row, layout: Layout) -> bool:
    """Return whether a row is in the running balance but has no booking date yet.

    Booked under another of its dates, it would come again with the next statement.
    """
    has_other_date = any(parse_date(row.cell(column)) for column in layout.columns("other_dates"))
    has_money = layout.has_amount(row) and row.read_cents(layout.column("balance")) is not None
    return layout.fits(row) and not row.cell(layout.column("date")) and has_other_date and has_money


def _find_label(row: Row, layout: Layout, constants: set[str]) -> str:
    """Return the kind of a balance or total row, or an empty string for other rows."""
    texts = [
        cell
        for cell in row.cells
        if re.search(r"[^\W\d]", cell)
        and not (parse_amount(cell) or parse_date(cell) or currencies_of(cell))
        and not (sign_of_mark(cell) or re.fullmatch(r"[A-Z][A-Z\d]?", cell))
    ]
    # A payer can write "Saldo" too, but a payment also has a name or another text.
    if len(texts) > 1:
        texts = [text for text in texts if text not in constants]
    if len(texts) != 1:
        return ""
    words = normalize_word(texts[0])
    label = next(
        (kind for kind, pattern in vocabulary.LABELS.items() if pattern.fullmatch(words)), ""
    )
    is_complete = layout.fits(row) and not _find_fault(row, layout)
    return "" if words == "total" and is_complete else label  # Total is also a company.


def _is_not_executed(row: Row, layout: Layout) -> bool:
    states = (row.cell(column) for column in layout.columns("status", "date"))
    others = (row.cell(column) for column in layout.other_columns)
    return any(normalize_word(cell) in vocabulary.NOT_EXECUTED for cell in states) or any(
        normalize_word(cell) in vocabulary.PENDING for cell in others
    )


def _is_pending(row: Row, layout: Layout) -> bool:
    """Return whether a row that was not executed has a date and may still reserve its amount."""
    states = (row.cell(column) for column in (*layout.columns("status"), *layout.other_columns))
    return layout.has_date(row) and any(
        normalize_word(cell) in vocabulary.OUTSTANDING for cell in states
    )


def _find_fault(row: Row, layout: Layout) -> Message | None:
    """Return the reason why a row is not a valid transaction."""
    if not layout.fits(row):
        return Message(
            "The row has {count} fields, which do not fit the table's columns. Correct the row.",
            count=len(row.cells),
        )
    day = row.cell(layout.column("date"))
    if not parse_booking_date(day):
        return Message(
            "{value} is not a date. Write it as 2026-06-01, or delete the row if it is not a "
            "booked transaction.",
            value=shown(day),
        )
    cells = [row.cell(column) for column in layout.amount_columns]
    amounts = [cell for cell in cells if not is_blank(cell)]
    fee = row.cell(layout.column("fee"))
    for cell in [*amounts, *([] if is_blank(fee) else [fee])] if amounts else [""]:
        if parse_amount(cell) is None:
            return invalid_amount(cell)
    status = row.cell(layout.column("status"))
    if status and normalize_word(status) not in vocabulary.EXECUTED:
        return Message(
            "The status {value} is unknown. Change it to 'booked' if the bank has booked the row, "
            "or else to 'pending'.",
            value=shown(status),
        )
    return None


def invalid_amount(cell: str) -> Message:
    """Return the message for a cell that is not a whole number of cents."""
    return Message("{value} is not an amount. Write it as 12.50 or -12.50.", value=shown(cell))
