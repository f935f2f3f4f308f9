"""The roles that the cells of a table give to columns with unknown names."""

import re
from collections.abc import Mapping, Sequence

from gridpact.community.banking.readers.amounts import cents_of, currencies_of, parse_amount
from gridpact.community.banking.readers.arithmetic import find_reading, follows_amounts
from gridpact.community.banking.readers.cells import Row
from gridpact.community.banking.readers.dates import parse_date
from gridpact.community.banking.readers.direction import sign_of_mark
from gridpact.community.banking.readers.layout import Layout

_WHOLE_AMOUNT = re.compile(r"(?!0\d|\d{7})[^-.,]*")
"""An unsigned amount without cents. A number with a leading zero or seven digits is a reference."""
_ODD_AMOUNT = re.compile(r"[-+]?(\d(?:[\d.,]*\d)?)\D{1,6}")
"""A number in a notation that is not read, such as `12,=` or `12 lei`."""


def add_dates_and_currency(layout: Layout, sample: Sequence[Row]) -> None:
    """Assign the columns that hold only dates, and the one that holds only currencies."""
    roles, filled = layout.roles, _list_cells(sample, layout.other_columns)
    complete = [column for column, cells in filled.items() if len(cells) == len(sample)]
    dates = [column for column, cells in filled.items() if all(map(parse_date, cells))]
    if dates:
        roles["other_dates"] = dates
        candidates = [column for column in dates if column in complete] or dates
        if len(candidates) > 2 and len({filled[column][0] for column in candidates}) > 1:
            # Beside the booking and the value date, every row may repeat the statement's period.
            candidates = [column for column in candidates if len(set(filled[column])) > 1]
        if candidates:
            roles.setdefault("date", candidates[:1])
    currencies = [column for column in complete if all(map(currencies_of, filled[column]))]
    if currencies:
        roles.setdefault("currency", currencies[:1])


def add_money(layout: Layout, sample: Sequence[Row], names: Mapping[str, int]) -> bool:
    """Assign the amounts and the balance if only one reading is possible.

    Args:
        names: the columns whose titles mean `credit`, `debit` or `balance`.
    Returns:
        whether the rows prove both directions, so that the roles hold for later statements.
    """
    roles = layout.roles
    if "amount" in roles or "debit" in roles:
        return False
    filled = _list_cells(sample, [*layout.other_columns, *layout.columns("balance")[:1]])
    numeric = [
        column
        for column, cells in filled.items()
        if 2 * sum(parse_amount(cell) is not None for cell in cells) > len(cells)
    ]
    # Whole numbers without a sign may be ids, and a counter adds up like a balance.
    certain = [column for column in numeric if re.search("[-.,]", "".join(filled[column]))]
    money = {column: [row.read_cents(column) for row in sample] for column in numeric}
    reading = find_reading(money, names, layout.find_date_step(sample))
    if reading is None or not {reading.credit, reading.debit, reading.balance} & {*certain}:
        # A second money column may be the real amount, and whole numbers may be the other half.
        columns = [column for column in certain if column != names.get("balance")]
        gaps = [row for row in sample if len(columns) == 1 and not row.cell(columns[0])]
        others = set(numeric) - {names.get("balance")}
        if len(columns) == 1 and not any(row.cell(c) for row in gaps for c in others):
            roles["amount"] = roles["unnamed_amount"] = columns
        return False
    pair = {"credit": reading.credit, "debit": reading.debit}
    used = sorted({column for column in pair.values() if column is not None})
    if reading.balance is not None and "balance" not in roles:
        roles["balance"] = [reading.balance]
        if reading.balance not in certain:  # References may grow by the amounts by chance.
            roles["doubtful_balance"] = [reading.balance]
    # Unsigned amounts are half of a pair only beside an empty column. Otherwise a word in each
    # row may give its direction, which the balance cannot tell for the oldest row.
    unused = [
        c for c in (used[0] + 1, used[0] - 1) if c in layout.other_columns and c not in filled
    ]
    has_marks = any(all(map(sign_of_mark, cells)) for cells in filled.values())
    if len(used) == 2 or (None in pair.values() and unused and reading.is_exact and not has_marks):
        roles.update({role: unused[:1] if c is None else [c] for role, c in pair.items()})
    else:
        roles["amount"] = roles["unnamed_amount"] = used
    return min(reading.amounts) < 0 < max(reading.amounts)


def is_amount_a_balance(layout: Layout, sample: Sequence[Row]) -> bool:
    """Tell whether the amount column, which no balance checks, runs like a balance itself."""
    if "amount" not in layout.mapping or "balance" in layout.roles:
        return False
    columns = layout.column("amount"), *layout.other_columns
    amounts, *others = ([row.read_cents(column) for row in sample] for column in columns)
    return follows_amounts(amounts, others)


def is_amount_uncertain(layout: Layout, sample: Sequence[Row]) -> bool:
    """Tell whether the columns that `add_money` has found allow a second reading."""
    moved = [row for row in sample if layout.read_written_cents(row)]
    zeros = [row for row in sample if layout.has_amount(row) and not layout.read_written_cents(row)]
    for column in (*layout.other_columns, *layout.columns("balance")) if moved else ():
        # With `0;12,50` and `12;0`, the rows of a pair's other half would be skipped as zeros.
        has_rest = any(row.read_cents(column) for row in zeros)
        if has_rest and not any(row.read_cents(column) for row in moved):
            return True
    whole = {
        column
        for column, cells in _list_cells(sample, range(layout.width)).items()
        if all(map(_WHOLE_AMOUNT.fullmatch, cells)) and any(map(cents_of, cells))
    }
    if "balance" in layout.roles:
        # The rows `1;12,00` and `2;14,00` may as well have a counter and an amount.
        return len(sample) < 3 and whole.issuperset(_list_cells(sample, layout.amount_columns))
    if "unnamed_amount" not in layout.roles:
        return False
    for cells in _list_cells(sample, layout.other_columns).values():
        numbers = [_ODD_AMOUNT.fullmatch(cell) for cell in cells]
        if all(n and parse_amount(n[1]) for n in numbers) and not any(map(parse_amount, cells)):
            return True
    if whole.isdisjoint(layout.other_columns):
        return False
    # Whole amounts leave a balance's cents as they are, even if rows are missing in between.
    values = [c for row in sample if (c := row.read_cents(layout.column("amount"))) is not None]
    fractions = {cents % 100 for cents in values}
    return len(values) == 1 or (len(fractions) == 1 and fractions != {0})


def _list_cells(rows: Sequence[Row], columns: Sequence[int]) -> dict[int, list[str]]:
    """Return the filled cells of each column that has any."""
    return {
        column: cells
        for column in columns
        if (cells := [row.cell(column) for row in rows if row.cell(column)])
    }
