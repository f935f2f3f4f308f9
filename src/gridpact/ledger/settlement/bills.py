"""Bills: sums over lines, so that every number of a bill can be taken apart again."""

from __future__ import annotations

from collections.abc import Sequence

from gridpact.core.model import Bill, BillLine, LineKind

_BY_SIDE = (LineKind.TRANSFER, LineKind.COMPENSATION, LineKind.PREMIUM)
"""Paid by some members to others: their amounts count as purchases or as sales."""
SUMMED_WITH = {
    LineKind.HANDLING_FEE: LineKind.NETWORK_FEE,
    LineKind.DAMAGES: LineKind.LOST_DEPOSIT,
    LineKind.FINE: LineKind.LOST_DEPOSIT,
    LineKind.FINE_SHARE: LineKind.LOST_DEPOSIT,
}
"""Lines without a sum of their own in bills, and the kind whose sum has them."""
_SUMS = LineKind.LOST_DEPOSIT + 1
"""Kinds below it have sums of their own."""
NO_BILL = Bill(0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, [])
"""A bill before its first line."""


def add_lines(bill: Bill, lines: Sequence[BillLine], frontier: list[bytes]) -> Bill:
    """Return the bill with more lines.

    A line with a negative correction takes its energy back from the total; its amount has the
    other sign already.

    Args:
        frontier: that tree's subtree hashes after these lines.
    """
    money, energy = [0] * _SUMS, [0] * _SUMS  # by kind, from 0
    for line in lines:
        kind = line.kind
        money[kind if kind < _SUMS else _side_of(line)] += line.amount_nano
        if kind < _SUMS:
            energy[kind] += line.energy_wh if line.correction >= 0 else -line.energy_wh
    _, purchases, sales, fees, grid_import, grid_export, _, lost_deposits = money
    _, bought_wh, sold_wh, _, import_wh, export_wh, _, _ = energy
    return Bill(
        total_nano=bill.total_nano + sum(money),
        purchases_nano=bill.purchases_nano + purchases,
        sales_nano=bill.sales_nano + sales,
        fees_nano=bill.fees_nano + fees,
        grid_import_nano=bill.grid_import_nano + grid_import,
        grid_export_nano=bill.grid_export_nano + grid_export,
        lost_deposits_nano=bill.lost_deposits_nano + lost_deposits,
        bought_wh=bill.bought_wh + bought_wh,
        sold_wh=bill.sold_wh + sold_wh,
        grid_import_wh=bill.grid_import_wh + import_wh,
        grid_export_wh=bill.grid_export_wh + export_wh,
        lines=bill.lines + len(lines),
        frontier=frontier,
    )


def _side_of(line: BillLine) -> LineKind:
    """Return the sum that a line counts in; payments between members are purchases or sales."""
    if line.kind not in _BY_SIDE:
        return SUMMED_WITH.get(line.kind, line.kind)
    gets = (line.amount_nano > 0) == (line.correction >= 0)
    sells = gets == (line.kind != LineKind.COMPENSATION)
    return LineKind.SALE if sells else LineKind.PURCHASE
