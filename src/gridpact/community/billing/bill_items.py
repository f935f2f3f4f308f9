"""The mapping of a ledger's bill lines to a kind of invoice and an invoice item."""

from datetime import UTC, date, datetime
from typing import TYPE_CHECKING

from gridpact.core.model import BillLine, LineKind
from gridpact.ledger.allowances.keys import REGISTER as ALLOWANCES

if TYPE_CHECKING:
    from gridpact.community.invoicing.types import Item, Purpose

_FIXED: dict[LineKind, tuple[Purpose, Item]] = {
    LineKind.PURCHASE: ("invoice", "energy"),
    LineKind.SALE: ("self_billed", "energy"),
    LineKind.GRID_IMPORT: ("invoice", "grid-energy"),
    LineKind.GRID_EXPORT: ("self_billed", "grid-energy"),
    LineKind.NETWORK_FEE: ("invoice", "network-fee"),
    LineKind.HANDLING_FEE: ("invoice", "handling-fee"),
    LineKind.DAMAGES: ("penalties", "penalty"),
}
"""The kind of invoice and the item for each kind of bill line, except premiums."""


def classify_line(line: BillLine) -> tuple[Purpose, Item] | None:
    """Return the kind of invoice and the invoice item under which a bill line appears.

    Returns:
        None for a line without a day: a fee or tax that was added when the period was closed.
    """
    if not line.slot_start_s:
        return None
    if line.kind == LineKind.PREMIUM:
        sells = line.reference.endswith("-received")
        item: Item = "allowances" if get_subject(line) == ALLOWANCES else "certificates"
        return "self_billed" if sells else "invoice", item
    return _FIXED.get(line.kind)


def get_subject(line: BillLine) -> str:
    """Return the thing that a line between members pays for, such as `allowances`; else ""."""
    if line.kind not in (LineKind.PREMIUM, LineKind.DAMAGES):
        return ""
    return line.reference.rpartition(".")[2].rpartition("-")[0]


def get_purpose(line: BillLine) -> Purpose | None:
    """Return the kind of invoice on which a bill line appears; see `classify_line`."""
    target = classify_line(line)
    return target[0] if target else None


def get_day(line: BillLine) -> date:
    """Return the day of a line on a period's bill."""
    return datetime.fromtimestamp(line.slot_start_s, UTC).date()


def get_energy_wh(line: BillLine) -> int:
    """Return the energy that a line bills; it is negative if the line reverses an earlier one."""
    return -line.energy_wh if line.correction < 0 else line.energy_wh
