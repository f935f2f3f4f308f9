"""Bill totals, computed as sums of lines so that every figure can be itemized."""

from collections.abc import Sequence

from gridpact.core.model import Bill, BillLine, LineKind

_BY_SIDE = (LineKind.TRANSFER, LineKind.COMPENSATION, LineKind.PREMIUM)
"""Payments between members, which count as purchases or sales depending on their direction."""
SUMMED_WITH = {
    LineKind.HANDLING_FEE: LineKind.NETWORK_FEE,
    LineKind.DAMAGES: LineKind.LOST_DEPOSIT,
    LineKind.FINE: LineKind.LOST_DEPOSIT,
    LineKind.FINE_SHARE: LineKind.LOST_DEPOSIT,
}
"""Line kinds without their own bill total, mapped to the kind whose total includes them."""
_SUMS = LineKind.LOST_DEPOSIT + 1
"""Kinds below this value index the totals directly."""
NO_BILL = Bill(0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, [])
"""An empty bill."""


def add_lines(bill: Bill, lines: Sequence[BillLine], frontier: list[bytes]) -> Bill:
    """Return the bill with the lines added to its totals.

    A line with a negative `correction` subtracts its energy; its amount is already negated.

    Args:
        frontier: Merkle frontier of the bill's lines, including these.
    """
    money, energy = [0] * _SUMS, [0] * _SUMS  # indexed by `LineKind` value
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
    """Return the kind whose total includes the line."""
    if line.kind not in _BY_SIDE:
        return SUMMED_WITH.get(line.kind, line.kind)
    # A reversal has the opposite sign but belongs to the same total as its original. Compensation
    # is a refund to a buyer, so its direction is inverted.
    receives = (line.amount_nano > 0) == (line.correction >= 0)
    sells = receives == (line.kind != LineKind.COMPENSATION)
    return LineKind.SALE if sells else LineKind.PURCHASE
