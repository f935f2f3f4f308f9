"""The VAT that a seller has received, which bounds what a correction can take back under rules 8.

The ledger knows no member's VAT status. So it takes as VAT whatever documents have paid a seller on
top of the billed sales, up to the highest plausible rate.
"""

from gridpact.core.model import Bill
from gridpact.ledger.limits.tally import add_vat, split_sums
from gridpact.ledger.limits.types import BookingHistory


def get_seller_sign(seller: str) -> int:
    """Return the sign of amounts in the seller's favour. A contract's bill is its buyer's."""
    return -1 if seller else 1


def compute_vat_bounds(bill: Bill | None, seller: str) -> tuple[int, int]:
    """Return the highest VAT on the sales that a bill takes back, and on those that it adds."""
    if bill is None:
        return 0, 0
    sales = [-bill.purchases_nano] if seller else [bill.sales_nano, bill.grid_export_nano]
    lowered_nano, added_nano = split_sums(sales)
    return _compute_vat(lowered_nano), _compute_vat(added_nano)


def estimate_earlier_vat(history: BookingHistory, seller: str) -> int:
    """Return the most VAT that documents from before an upgrade or a move can have paid."""
    sign, tally = get_seller_sign(seller), history.tally
    items = [item for item in history.items if item.seller == seller]
    valid_nano = sum(max(0, sign * item.total_nano) for item in items)
    cancelled_nano = sum(max(0, sign * item.cancelled_nano) for item in items)
    vat_nano = _compute_vat(valid_nano + cancelled_nano)
    if seller:  # The tally does not separate a buyer's sellers.
        return vat_nano
    debits_nano, credits_nano = split_sums(tally.bills_nano)
    lowest_nano = credits_nano - add_vat(debits_nano) - tally.other_debits_nano
    return min(vat_nano, max(0, tally.documents_nano + cancelled_nano - lowest_nano))


def _compute_vat(amount_nano: int) -> int:
    return add_vat(amount_nano) - amount_nano
