"""Verification of a table's amounts against its opening, closing and running balances."""

from collections import Counter
from collections.abc import Sequence
from itertools import accumulate, pairwise

from gridpact.community.banking.readers.amounts import parse_amount
from gridpact.community.banking.readers.cells import Row
from gridpact.community.banking.readers.dates import parse_date
from gridpact.community.banking.readers.direction import sign_of_mark
from gridpact.community.banking.readers.layout import Layout
from gridpact.community.banking.readers.options import check_balances, rejection
from gridpact.community.banking.readers.row_kinds import SortedRows
from gridpact.core.text.translation import Message


def check_table(
    layout: Layout, rows: SortedRows, amounts: Sequence[int], mark: str
) -> set[int] | None:
    """Verify the signed amounts of the transactions.

    Returns:
        the opening balances that fit the table, or None if it has no balances.
    Raises:
        InputError: the amounts contradict the balances.
    """
    running = _check_running(layout, rows.transactions, amounts, mark)
    openings, closings = (
        {cents: row for row in labelled if (cents := _balance_of(row, mark)) is not None}
        for labelled in (rows.openings, rows.closings)
    )
    # Several different balances belong to parts of the table whose limits are unknown.
    if len(openings) != 1 or len(closings) != 1:
        return running
    (opening,), (closing,) = openings, closings
    check_balances(opening, sum(amounts), closing, closings[closing].place)
    return {opening}


def _balance_of(row: Row, mark: str) -> int | None:
    amounts = [
        amount for cell in row.cells if not parse_date(cell) if (amount := parse_amount(cell))
    ]
    amounts = [amount for amount in amounts if amount.decimal_mark] or amounts
    values = {amount.cents(mark) for amount in amounts}
    values = values - {0} or values  # Unused debit and credit cells may hold zeros.
    if len(values) != 1 or (cents := values.pop()) is None:
        return None
    is_overdrawn = any(sign_of_mark(cell) < 0 for cell in row.cells if cell != "-")
    return -abs(cents) if is_overdrawn else cents


def read_running_balance(layout: Layout, row: Row, mark: str) -> int | None:
    """Return the cents in a row's column of balances, if it has any."""
    amount = parse_amount(row.cell(layout.column("balance")))
    return amount.cents(mark) if amount else None


def _check_running(
    layout: Layout, rows: Sequence[Row], amounts: Sequence[int], mark: str
) -> set[int] | None:
    balances = [read_running_balance(layout, row, mark) for row in rows]
    if sum(balance is not None for balance in balances) < 2:
        return None
    steps = list(zip(rows, amounts, balances, strict=True))
    orders = [(order, _find_breaks(order)) for order in (steps, steps[::-1])]
    breaks = min((breaks for _, breaks in orders), key=len)
    if not breaks:
        return {_find_opening(order) for order, others in orders if not others}
    if None not in balances:
        # In any order of rows, each balance but the last is the starting point of another row.
        before = Counter((balance or 0) - cents for _, cents, balance in steps)
        if (starts := before - Counter(balance or 0 for balance in balances)).total() <= 1:
            return set(starts)
    for order, _ in orders if len(set(balances) - {None}) > 1 else ():
        # Some banks give all rows of one booking run the balance after the last of them.
        ends = [
            (row, cents, None if balance == after[2] else balance)
            for (row, cents, balance), after in pairwise(order)
        ]
        if not _find_breaks(ends := [*ends, order[-1]]):
            return {_find_opening(ends)}
    message = Message(
        "The balance of this row does not follow from the previous balance and the amount. "
        "Download the complete statement again, without filters."
    )
    raise rejection(breaks[0].place, message)


def _find_opening(steps: Sequence[tuple[Row, int, int | None]]) -> int:
    """Return the first balance less the amounts that lead to it."""
    totals = zip(steps, accumulate(cents for _, cents, _ in steps), strict=True)
    return next(balance - total for (*_, balance), total in totals if balance is not None)


def _find_breaks(steps: Sequence[tuple[Row, int, int | None]]) -> list[Row]:
    """List the rows whose balance is not the previous balance plus the amounts since then."""
    breaks = []
    expected = None
    for row, cents, balance in steps:
        if expected is not None:
            expected += cents
        if balance is not None:
            if expected not in {None, balance}:
                breaks.append(row)
            expected = balance
    return breaks
