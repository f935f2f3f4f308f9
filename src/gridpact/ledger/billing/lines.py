"""The summary lines of a member's trading day on the bill of a period."""

from collections.abc import Iterable, Sequence
from itertools import repeat

from gridpact.core.model import Bill, BillLine, LineKind, Side
from gridpact.core.units import floor_divide, money_nano
from gridpact.ledger.allowances.fines import PENALTY_PARTS
from gridpact.ledger.billing.line_details import SlotDetails
from gridpact.ledger.days.corrections import SlotShare
from gridpact.ledger.days.goods import GoodsDay, GoodsSum
from gridpact.ledger.days.penalties import Reassessment
from gridpact.ledger.days.trading import DayPrices
from gridpact.ledger.days.types import midnight_s
from gridpact.ledger.settlement import NO_BILL, add_lines
from gridpact.ledger.settlement.network_fees import fee_micro_per_kwh

ENERGY_KINDS = (
    LineKind.PURCHASE,
    LineKind.SALE,
    LineKind.NETWORK_FEE,
    LineKind.GRID_IMPORT,
    LineKind.GRID_EXPORT,
)
"""Line kinds that follow from the readings, and that a correction can therefore change."""
TRANSFER_LINES_SINCE = 10
"""First version of the rules that bills a bargain's transfer without a sale on its own line."""
_Row = tuple[LineKind, str, int, int]
"""The kind of a line, the end of its reference, its energy and its amount."""


def get_part(line: BillLine) -> str:
    """Return the category that ends a summary line's reference, such as `traded` or `shared`."""
    return line.reference.rpartition(".")[2]


def is_transfer(line: BillLine) -> bool:
    """Return whether a summary line has a bargain's transfers of slots without an agreed sale."""
    return line.kind == LineKind.SALE and get_part(line) == "transfer"


def sum_transfers_nano(lines: Sequence[BillLine]) -> int:
    """Return the part of a bill's sales that is a bargain's transfer in slots without a sale."""
    # A daily bill has a line for each slot's transfer, whose reference starts those of its flows.
    sales = {line.reference.partition("/")[0] for line in lines if line.kind == LineKind.SALE}
    transfers = [
        line
        for line in lines
        if is_transfer(line) or (line.kind == LineKind.TRANSFER and line.reference not in sales)
    ]
    return add_lines(NO_BILL, transfers, []).sales_nano if transfers else 0


def sum_energy_lines(
    market: str,
    prices: DayPrices,
    shares: Sequence[SlotShare],
    details: Sequence[SlotDetails] = (),
    *,
    splits_transfers: bool = False,
) -> list[BillLine]:
    """Return the lines for a member's energy of a day, each with its mean price.

    Args:
        details: those of each share, which split the lines without changing their sums.
        splits_transfers: whether money that is received for no energy gets its own line.
    """
    rows: list[_Row] = []
    for share, detail in zip(shares, details or repeat(SlotDetails()), strict=False):
        tariff, energy, bought, sold = share
        sides = (LineKind.PURCHASE, bought, detail.purchase), (LineKind.SALE, sold, detail.sale)
        for kind, exchange, prefix in sides:
            is_bare = splits_transfers and kind == LineKind.SALE and not exchange.traded_wh
            part = "transfer" if is_bare else "traded"
            rows.append((kind, prefix + part, exchange.traded_wh, exchange.traded_nano))
            rows.append((kind, prefix + "shared", exchange.shared_wh, exchange.shared_nano))
        if prices.own_supplier:
            continue
        for side, energy_wh in ((Side.BID, bought.total_wh), (Side.OFFER, sold.total_wh)):
            if fee := fee_micro_per_kwh(prices.payer, side, tariff):
                part = detail.network_fee + "network"
                rows.append((LineKind.NETWORK_FEE, part, energy_wh, -money_nano(fee, energy_wh)))
        import_wh, export_wh = energy.import_wh - bought.total_wh, energy.export_wh - sold.total_wh
        import_nano = -money_nano(tariff.retail_micro_per_kwh, import_wh)
        export_nano = money_nano(tariff.feed_in_micro_per_kwh, export_wh)
        rows.append((LineKind.GRID_IMPORT, detail.grid_import + "grid", import_wh, import_nano))
        rows.append((LineKind.GRID_EXPORT, detail.grid_export + "grid", export_wh, export_nano))
    return _sum_rows(market, prices.day, rows)


def sum_other_lines(
    market: str, day: str, bills: Iterable[Bill], energy_lines: Sequence[BillLine]
) -> list[BillLine]:
    """Return the lines for everything on a member's daily bill that is not energy.

    Args:
        bills: the totals of the daily bill and of its credit note.
        energy_lines: the lines for the energy on them.
    """
    rows: list[_Row] = []
    signed = [(1, bill) for bill in bills] + [(-1, add_lines(NO_BILL, energy_lines, []))]
    for sign, bill in signed:
        rows += [
            (LineKind.HANDLING_FEE, "fees", 0, sign * bill.fees_nano),
            (LineKind.DAMAGES, "penalties", 0, sign * bill.lost_deposits_nano),
            (LineKind.PREMIUM, "premiums-paid", 0, sign * bill.purchases_nano),
            (LineKind.PREMIUM, "premiums-received", 0, sign * bill.sales_nano),
        ]
    return _sum_rows(market, day, rows)


def sum_goods_lines(market: str, day: str, goods: GoodsDay) -> list[BillLine]:
    """Return the lines for a member's trades of goods, whose `energy_wh` is their quantity."""
    lines = []
    for item in goods.sums:
        if item.quantity_milli or item.amount_nano:
            sign, part = _classify_goods(item)
            reference, quantity = f"{market}.{day}.{part}", item.quantity_milli
            price_sum = floor_divide(2 * item.amount_nano, quantity) if quantity else 0
            amounts = quantity, price_sum, sign * item.amount_nano
            kind = LineKind.DAMAGES if item.register in PENALTY_PARTS else LineKind.PREMIUM
            lines.append(BillLine(midnight_s(day), kind, 0, reference, *amounts))
    return lines


def sum_unbilled_goods_nano(goods: GoodsDay, billed: Iterable[BillLine]) -> int:
    """Return the amount of a member's goods that the billed lines of the same day lack."""
    amounts = {}
    for item in goods.sums:
        sign, part = _classify_goods(item)
        amounts[part] = sign * item.amount_nano
    billed_nano = sum(line.amount_nano for line in billed if get_part(line) in amounts)
    return sum(amounts.values()) - billed_nano


def _classify_goods(item: GoodsSum) -> tuple[int, str]:
    """Return the sign of a sum on the bill, and the last part of its line's reference."""
    sign, direction = (1, "received") if item.side == Side.OFFER else (-1, "paid")
    return sign, f"{item.register}-{direction}"


def add_refund(
    market: str, day: str, lines: list[BillLine], penalties: Reassessment | None
) -> list[BillLine]:
    """Return a member's lines of a day with its penalties reduced by corrections."""
    if penalties is None or not (refund_nano := penalties.refund_nano):
        return lines
    amount_nano = sum(line.amount_nano for line in lines if line.kind == LineKind.DAMAGES)
    row = LineKind.DAMAGES, "penalties", 0, amount_nano + refund_nano
    others = (line for line in lines if line.kind != LineKind.DAMAGES)
    return [*others, *_sum_rows(market, day, [row])]


def _sum_rows(market: str, day: str, rows: Iterable[_Row]) -> list[BillLine]:
    sums: dict[tuple[LineKind, str], tuple[int, int]] = {}
    for kind, part, energy_wh, amount_nano in rows:
        sum_wh, sum_nano = sums.get((kind, part), (0, 0))
        sums[kind, part] = sum_wh + energy_wh, sum_nano + amount_nano
    lines = []
    for (kind, part), (energy_wh, amount_nano) in sums.items():
        if energy_wh or amount_nano:
            sign = 1 if kind in {LineKind.SALE, LineKind.GRID_EXPORT} else -1
            price_sum = floor_divide(2 * sign * amount_nano, energy_wh) if energy_wh else 0
            reference = f"{market}.{day}.{part}"
            lines.append(
                BillLine(midnight_s(day), kind, 0, reference, energy_wh, price_sum, amount_nano)
            )
    return lines
