"""Reader for the tables that banks export as CSV or as a workbook."""

import re
from collections import Counter
from collections.abc import Sequence
from contextlib import suppress
from dataclasses import replace
from datetime import date

from gridpact.community.banking.items import BankRow, SkippedRow, Statement, date_balances
from gridpact.community.banking.readers.amounts import (
    currencies_of,
    find_decimal_mark,
    parse_amount,
)
from gridpact.community.banking.readers.cells import Row
from gridpact.community.banking.readers.columns import ask_for_columns, find_layout, split_unit
from gridpact.community.banking.readers.dates import ORDERS, parse_booking_date, parse_date
from gridpact.community.banking.readers.direction import sign_amounts
from gridpact.community.banking.readers.layout import Layout
from gridpact.community.banking.readers.mapping import format_mapping
from gridpact.community.banking.readers.options import (
    ReadOptions,
    parse_iban,
    reference_or_empty,
    rejection,
)
from gridpact.community.banking.readers.row_kinds import (
    SortedRows,
    invalid_amount,
    is_blank,
    sort_rows,
)
from gridpact.community.banking.readers.table_balances import check_table, read_running_balance
from gridpact.community.banking.readers.vocabulary import TRANSFER_TYPES, normalize_word
from gridpact.core.errors import InputError, Problem, shown
from gridpact.core.text.translation import Message

_DECIMAL_MARKS = {"comma": ",", "point": "."}
_IBAN = re.compile(r"\b[A-Z]{2}\d\d(?: ?[A-Z\d]{4}){2,7}(?: ?\d{1,3})?\b")
_EURO_AMOUNT = re.compile(
    r"[+\u2212-]?([1-9]\d{0,2}([., '\u2019])\d{3}(\2\d{3})*|\d+)([.,]\d\d?)?[+-]?( ?(eur|€))?",
    re.IGNORECASE,
)
_TIME = re.compile(
    r"(?:(?:19|2[01])\d\d([-./]?)\d\d?\1\d\d?"
    r"|\d\d?(\. |[-./ ])(?:\d\d?|[A-Za-z]{3,9})\2(?:\d{4}|\d\d))"
    r"(?:(?:T|,? +)\d\d?[:.]\d\d(?::\d\d(?:[.,]0{1,9})?)?(?: ?[AaPp]\.?[Mm]\.?)?)?"
    r"(?: ?(?:Z|UTC)| ?[+-]\d\d:?\d\d)?(?: [-\u2013] .*)?",
    re.ASCII,
)
"""The dates that an entry's text omits. A further notation would change stored payments' texts."""


def read_table(rows: list[Row], name: str, options: ReadOptions) -> Statement:
    """Read a table in which every row but the header becomes a transaction or a skipped row.

    Raises:
        InputError: a row is invalid, the file is ambiguous, the account or the currency is
            another one, or the amounts contradict the balances.
    """
    layout = find_layout(rows, name, options)
    try:
        return _read_rows(layout, name, options)
    except InputError as error:
        is_mapped = layout.key and (options.columns or layout.key in options.mappings)
        if not (is_mapped or "doubtful_balance" in layout.roles):
            raise
        message = Message(
            "The columns were read as {columns}. If that is wrong, name them with --column.",
            columns=", ".join(format_mapping(layout.mapping).splitlines()),
        ).in_browser(Message("Check that the right columns are chosen."))
        raise ask_for_columns(layout, [*error.problems, Problem(name, message)]) from None


def _read_rows(layout: Layout, name: str, options: ReadOptions) -> Statement:
    kinds = sort_rows(layout)
    transactions = kinds.transactions
    _check_currency(layout, transactions, options)
    number, iban_columns = _check_account(layout, transactions, options)
    booked = [row for row in transactions if row not in kinds.released]
    days = dict(zip(booked, _read_days(layout, booked, options), strict=True))
    mark = _choose_decimal_mark(layout, transactions, options)
    if "amount" in layout.roles:
        written = [_cents(row, layout.column("amount"), mark) for row in transactions]
        amounts = sign_amounts(layout, transactions, written, options)
    else:
        amounts = _read_debits_and_credits(layout, transactions, mark)
    fees = [_cents(row, layout.column("fee"), mark) for row in transactions]
    amounts = _apply_fees(layout, kinds, amounts, fees, mark, options)
    openings = check_table(layout, kinds, amounts, mark)
    entries, skipped = [], {row.place: row for row in kinds.skipped}

    def build_entry(row: Row, day: date, cents: int, fee: int) -> BankRow:
        # A returned direct debit exceeds its original amount by the banks' charges.
        original = abs(_cents(row, layout.column("original"), mark))
        ibans = {parse_iban(row.cell(column)) for column in iban_columns} - {""}
        ibans = {iban for iban in ibans if not options.owns(iban)}
        party = "name" if "name" in layout.roles else "payer" if cents > 0 else "payee"
        types = map(row.cell, (*layout.columns("text"), *layout.other_columns))
        return BankRow(
            day,
            cents,
            _join_text(row),
            place=row.place,
            iban=ibans.pop() if len(ibans) == 1 else "",
            name=row.cell(layout.column(party)),
            remittance=" ".join(filter(None, map(row.cell, layout.columns("remittance")))),
            end_to_end_id=reference_or_empty(row.cell(layout.column("end_to_end_id"))),
            mandate_id=reference_or_empty(row.cell(layout.column("mandate_id"))),
            batch_id=reference_or_empty(row.cell(layout.column("batch_id"))),
            charge_cents=cents + original if 0 < original < -cents else -abs(fee),
            is_transfer=cents > 0 and not TRANSFER_TYPES.isdisjoint(map(normalize_word, types)),
            balance_cents=read_running_balance(layout, row, mark),
        )

    for row, cents, fee in zip(transactions, amounts, fees, strict=True):
        if row in kinds.released:
            continue
        entry, parts = build_entry(row, days[row], cents, fee), kinds.parts.get(row, [])
        is_split = len(parts) > 1 and not fee and sum(part for _, part in parts) == abs(cents)
        if is_split or not cents:
            skipped[row.place] = SkippedRow(row.place, "no_transaction", row.text)
        elif len(parts) == 1 and not entry.remittance:
            # The text stays that of the booking, by which a stored entry is recognized.
            entries.append(replace(entry, remittance=_join_text(parts[0][0])))
        else:
            entries.append(entry)
        for position, (detail, share) in enumerate(parts if is_split else (), start=1):
            del skipped[detail.place]
            part = build_entry(detail, entry.day, share if cents > 0 else -share, 0)
            # The places 7.1 and 7.2 link the parts, should their total be in the books already.
            place, batch_id = f"{row.place}.{position}", part.batch_id or entry.batch_id
            entries.append(replace(part, place=place, batch_id=batch_id))
    account, balances = options.identify(number), []
    if openings and len(openings) == 1:
        (opening,) = openings
        closing = opening + sum(entry.cents for entry in entries)
        balances = date_balances(account, entries, opening, closing)
    places = (row.place for row in (*layout.preamble, *layout.body))
    return Statement(
        name,
        tuple(entries),
        tuple(skipped[place] for place in places if place in skipped),
        openings is not None,
        tuple(balances),
        (account,) * len(entries),
        {layout.key: format_mapping(layout.mapping)} if layout.key else {},
        tuple(map(layout.describe, (layout.mapping["date"], *layout.amount_columns))),
    )


def _check_currency(layout: Layout, rows: Sequence[Row], options: ReadOptions) -> None:
    """Reject another currency in the table, or in the preamble if the table names none."""
    columns = layout.amount_columns
    named = layout.columns("currency")
    if len(named) > 1:  # The currency of an amount stands next to it.
        named = [min(named, key=lambda column: (abs(column - columns[0]), -column))]
    units: dict[str, str] = {}
    for row in rows:
        amounts = filter(None, (parse_amount(row.cell(column)) for column in columns))
        for unit in (
            *(split_unit(layout.title(column))[1] for column in columns),
            *(amount.unit for amount in amounts),
            *(row.cell(column).upper() for column in named),
        ):
            units.setdefault(unit, row.place)
    units.pop("", None)
    if not units:
        for row in layout.preamble:
            for cell in row.cells:
                unit = amount.unit if (amount := parse_amount(cell)) else cell
                if currencies_of(unit):
                    units[unit] = row.place
    for unit, place in units.items():
        if options.currency not in currencies_of(unit):
            options.check_currency(unit, place)


def _check_account(
    layout: Layout, rows: Sequence[Row], options: ReadOptions
) -> tuple[str, list[int]]:
    """Reject the statement of another account.

    Returns:
        the account's IBAN if the table names it, and the columns with counterparties' IBANs.
    """
    above = {
        iban: row.place
        for row in layout.preamble
        for text in _IBAN.findall(row.text)
        if (iban := parse_iban(text))
    }
    if above and not any(map(options.owns, above)):
        options.check_account(*next(iter(above.items())))
    ibans = {
        column: [parse_iban(row.cell(column)) for row in rows]
        for column in (*layout.columns("account", "iban"), *layout.other_columns)
    }
    columns = sorted(column for column, cells in ibans.items() if any(cells))
    own = [column for column in columns if column in layout.columns("account")]
    counts = Counter(iban for column in columns for iban in ibans[column] if iban)
    is_stated = any(map(options.owns, counts))
    if counts and not own and not is_stated:
        first = columns[0]
        is_unknown = first in layout.other_columns and (first == 0 or len(rows) > 2)
        if len(set(ibans[first])) == 1 and (is_unknown or len(columns) > 1):
            own = [first]  # One IBAN throughout is the statement's own account.
        elif any(sum(map(bool, set(cells))) > 1 for cells in zip(*ibans.values(), strict=True)):
            # Rows name both parties, and the community is neither of them.
            options.check_account(counts.most_common(1)[0][0], rows[0].place)
    for column in own:
        for row, iban in zip(rows, ibans[column], strict=True):
            options.check_account(iban, row.place)
    # An unknown column holds the counterparty only if the own account is elsewhere.
    certain = columns if own or is_stated else layout.columns("iban")
    named = [*filter(options.owns, above), *(iban for column in own for iban in ibans[column])]
    return next(filter(None, named), ""), [column for column in certain if column not in own]


def _read_days(layout: Layout, rows: Sequence[Row], options: ReadOptions) -> list[date]:
    """Read the booking dates in the only order of day and month that fits the whole table."""
    cells = [row.cell(layout.column("date")) for row in rows]
    readings = [parse_booking_date(cell) for cell in cells]
    orders: Sequence[str] = ORDERS
    for row, cell, reading in zip(rows, cells, readings, strict=True):
        if not (orders := [order for order in orders if order in reading]):
            message = Message(
                "The date {value} has another order of day and month than the rows above. "
                "Download the file again, and do not save it in a spreadsheet program.",
                value=shown(cell),
            )
            raise rejection(row.place, message)
    for row in layout.body:
        for column in layout.columns("date", "other_dates"):
            orders = [order for order in orders if order in parse_date(row.cell(column))] or orders
    answer = options.date_order
    if answer and answer in orders:
        orders = [answer]
    for row, cell, reading in zip(rows, cells, readings, strict=True):
        if len({reading[order] for order in orders}) > 1:
            message = Message(
                "The date {value} is ambiguous. In which order are day, month and year? "
                "Add one of these: {choices}.",
                value=shown(cell),
                choices=", ".join(f"--date-order {order} ({reading[order]})" for order in orders),
            ).in_browser(Message("The date {value} is ambiguous.", value=shown(cell)))
            raise rejection(row.place, message)
    return [reading[orders[0]] for reading in readings]


def _choose_decimal_mark(layout: Layout, rows: Sequence[Row], options: ReadOptions) -> str:
    """Return the decimal mark for amounts such as 1.250; empty if no amount needs one."""
    columns = [*layout.amount_columns, *layout.columns("fee", "balance", "original")]
    amounts = [
        (row, amount)
        for row in rows
        for column in columns
        if (amount := parse_amount(row.cell(column)))
    ]
    mark = find_decimal_mark(amount for _, amount in amounts)
    mark = mark or _DECIMAL_MARKS.get(options.decimal_mark or "", "")
    for row, amount in amounts:
        if amount.is_ambiguous and not mark:
            message = Message(
                "The amount {value} is ambiguous. Is the decimal mark a comma or a point? "
                "Add --decimal-mark comma or --decimal-mark point.",
                value=shown(amount.number),
            ).in_browser(Message("The amount {value} is ambiguous.", value=shown(amount.number)))
            raise rejection(row.place, message)
    return mark


def _cents(row: Row, column: int | None, mark: str) -> int:
    cell = row.cell(column)
    if is_blank(cell):
        return 0
    amount = parse_amount(cell)
    if amount is None or (cents := amount.cents(mark)) is None:
        raise rejection(row.place, invalid_amount(cell))
    return cents


def _read_debits_and_credits(layout: Layout, rows: Sequence[Row], mark: str) -> list[int]:
    received, debits = (
        [_cents(row, column, mark) for row in rows] for column in layout.amount_columns
    )
    # Banks write debits with or without a minus sign. The opposite sign may be a reversal.
    first = next(filter(None, debits), 0)
    for row, credit, debit in zip(rows, received, debits, strict=True):
        if credit < 0 or debit * first < 0 or (credit and debit):
            message = Message(
                "The debit and credit columns do not give this row a certain direction. Write the "
                "amount like the others in only one of them, or download CAMT.053."
            )
            raise rejection(row.place, message)
    return [credit - abs(debit) for credit, debit in zip(received, debits, strict=True)]


def _apply_fees(
    layout: Layout,
    rows: SortedRows,
    amounts: list[int],
    fees: Sequence[int],
    mark: str,
    options: ReadOptions,
) -> list[int]:
    """Return the amounts that left or reached the account, including the fees."""
    if not any(fees) or "net" in layout.roles:
        return amounts
    readings = {
        "included": amounts,
        "separate": [cents - abs(fee) for cents, fee in zip(amounts, fees, strict=True)],
    }
    possible = []
    for name, reading in readings.items():
        with suppress(InputError):
            check_table(layout, rows, reading, mark)
            possible.append(name)
    if len(possible) < 2:  # If neither fits, the final check reports the contradiction.
        return readings[possible[0]] if possible else amounts
    if options.fees:
        return readings[options.fees]
    message = Message(
        "The row has a fee. Does the amount already include it? "
        "Add --fees included or --fees separate."
    ).in_browser(Message("The row has a fee, which its amount may already include."))
    place = next(row.place for row, fee in zip(rows.transactions, fees, strict=True) if fee)
    raise rejection(place, message)


def _join_text(row: Row) -> str:
    """Join the cells other than dates and amounts. Stored payments are recognized by this text."""
    cells = (
        cell
        for cell in row.cells
        if cell not in {"", "EUR", "NOTPROVIDED"}
        and not _TIME.fullmatch(cell)
        and (cell.isdecimal() or not _EURO_AMOUNT.fullmatch(cell))
    )
    return " | ".join(dict.fromkeys(cells))
