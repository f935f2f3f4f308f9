"""Collective bookings, and the rows below them that list their single payments."""

from collections.abc import Sequence

from gridpact.community.banking.readers.cells import Row
from gridpact.community.banking.readers.layout import Layout

Parts = list[tuple[Row, int]]
"""The single payments with their cents, which are positive in the direction of the booking."""


def find_parts(layout: Layout, checked: range) -> dict[Row, Parts]:
    """Return the payments of each booking whose following rows add up to it in one column.

    Args:
        checked: the indexes of the rows between two balances, counted with the preamble.
    """
    groups: dict[int, list[Row]] = {}
    group: list[Row] = []
    for index, row in enumerate(layout.body, len(layout.preamble)):
        if layout.has_date(row) and layout.has_amount(row):
            group = groups[index] = [row]
        elif len(row.cells) <= layout.width and not row.cell(layout.column("balance")):
            group.append(row)
    splits = {}
    for index, (booking, *rows) in groups.items():
        # Undated amounts in the booking's own column may be further bookings of the same day.
        # Only the running balance rules that out.
        columns = [*layout.other_columns, *(layout.amount_columns if index in checked else ())]
        total = abs(layout.read_written_cents(booking))
        for column in columns if rows and total else ():
            if parts := _add_up(rows, column, total):
                splits[booking] = parts
                break
    return splits


def _add_up(rows: Sequence[Row], column: int, total_cents: int) -> Parts:
    parts = [(row, cents) for row in rows if (cents := row.read_cents(column))]
    written = sum(cents for _, cents in parts)
    # Some banks write the parts of a debit with a minus sign, and others without.
    sign = 1 if written > 0 else -1
    return [(row, sign * cents) for row, cents in parts] if abs(written) == total_cents else []
