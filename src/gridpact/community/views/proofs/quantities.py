"""Comparison of a document's kWh and kg with the lines of its proved bills."""

from collections import Counter
from decimal import Decimal
from typing import TYPE_CHECKING, NamedTuple

from gridpact.community.billing.bill_items import get_energy_wh, get_subject
from gridpact.community.views.proofs.sums import sum_by_key
from gridpact.ledger.allowances.fines import FINES, MG_PER_ALLOWANCE, PENALTY_PARTS

if TYPE_CHECKING:
    from collections.abc import Sequence
    from datetime import date

    from gridpact.community.views.proofs.invoice_data import Row
    from gridpact.core.model import BillLine

_ITEMS_IN_KWH = ("energy", "certificates", "grid-energy", "network-fee")


class ProvedLine(NamedTuple):
    """A line of a proved bill that belongs on a document."""

    bill: str
    day: date
    part: str
    item: str
    line: BillLine


class Measure(NamedTuple):
    """The rows and lines whose quantities are added up together."""

    part: str
    item: str
    unit: str


def find_excess_quantities(
    rows: Sequence[Row], lines: Sequence[ProvedLine]
) -> dict[Measure, Decimal]:
    """Return the document's quantities less the ledger's, where they differ."""
    stated = [
        (Measure(row.part, row.item, row.unit), row.quantity)
        for row in rows
        if row.item and row.unit in ("kWh", "kg")
    ]
    proved = [pair for pair in map(_measure_line, lines) if pair]
    counts = Counter(measure for measure, _ in proved)
    differences = sum_by_key([*stated, *((measure, -quantity) for measure, quantity in proved)])
    # The ledger counts milligrams. A row drops less than a gram, and has at least one line.
    return {
        measure: difference
        for measure, difference in differences.items()
        if measure.unit == "kWh" or abs(difference) * 1000 >= counts[measure]
    }


def _measure_line(proved: ProvedLine) -> tuple[Measure, Decimal] | None:
    """Return the quantity that a line adds to its row; None if that row is a lump sum."""
    quantity, subject = Decimal(get_energy_wh(proved.line)).scaleb(-3), get_subject(proved.line)
    if proved.item in _ITEMS_IN_KWH:
        return Measure(proved.part, proved.item, "kWh"), quantity
    if proved.item != "allowances" and subject not in PENALTY_PARTS:
        return None
    is_credit = proved.item == "penalty" and subject != FINES
    mass_kg = quantity / MG_PER_ALLOWANCE
    return Measure(proved.part, proved.item, "kg"), -mass_kg if is_credit else mass_kg
