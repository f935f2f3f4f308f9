"""The arithmetic within a document's XML, which ties each of its numbers to the others."""

from collections import defaultdict
from decimal import Decimal
from typing import TYPE_CHECKING

from gridpact.ledger.kernel.proofs import ProofError

if TYPE_CHECKING:
    from collections.abc import Iterable

    from gridpact.community.views.proofs.invoice_data import InvoiceData

CENT = Decimal("0.01")


def sum_by_key[Key](pairs: Iterable[tuple[Key, Decimal]]) -> dict[Key, Decimal]:
    """Add up the values of each key, and omit sums of zero."""
    sums: dict[Key, Decimal] = defaultdict(Decimal)
    for key, value in pairs:
        sums[key] += value
    return {key: value for key, value in sums.items() if value}


def require_sums(data: InvoiceData) -> None:
    """Raise ProofError unless all amounts follow from the rows and the prepaid amount."""
    nets = sum_by_key((row.vat, row.amount) for row in data.rows)
    groups = data.vat_groups
    agreements = {
        # Rows are rounded together, so one of them can get the cent that another loses.
        "a row's amount": all(
            abs(row.quantity * row.price - row.amount) <= CENT for row in data.rows
        ),
        "the net total": set(data.net_totals) == {sum(nets.values())},
        "the basis of VAT": sum_by_key((group.vat, group.basis) for group in groups) == nets,
        "the VAT": data.parts["VAT"] == sum(group.amount for group in groups)
        and all(
            abs(group.basis * group.vat.percent / 100 - group.amount) <= CENT / 2
            for group in groups
        ),
        "the amount due": data.due == data.total - data.prepaid,
    }
    require_agreement(data, agreements)


def require_agreement(data: InvoiceData, agreements: dict[str, bool]) -> None:
    """Raise ProofError for the first subject on which a document's data contradict each other."""
    for subject, holds in agreements.items():
        if not holds:
            raise ProofError(f"the data in {data.number} disagree on {subject}")
