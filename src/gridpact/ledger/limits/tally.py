"""The comparison of all of a member's documents with all of its bills, after their corrections.

Each document can look right by itself while a series does not. An office could invoice false
readings with VAT and refund them without it, or cancel their invoice and refund them as well.
"""

from collections.abc import Iterable, Sequence

from msgspec.structs import replace

from gridpact.core.model import Bill
from gridpact.core.units import NANO_PER_CENT, SECONDS_PER_DAY, floor_divide
from gridpact.ledger.limits.types import Tally

VAT_MAX_PERCENT = 27
"""The highest standard rate in Europe."""
VAT_MAX_PERMILLE = 10 * VAT_MAX_PERCENT
ROUNDING_NANO = 5 * NANO_PER_CENT
ROUNDED_BILLS_MAX = 60
"""Bills that can be rounded at once. After them, one more can be rounded each day."""
_FEES, _PENALTIES = 2, 5
"""Indices in the result of `list_sums`."""


def add_vat(amount_nano: int, permille: int = VAT_MAX_PERMILLE) -> int:
    """Return an amount with VAT, by default at the highest plausible rate."""
    return floor_divide(amount_nano * (1000 + permille), 1000)


def add_vat_to_debits(bill: Bill | None, permille: int) -> int:
    """Return a bill's debits with the community's VAT, without a sign."""
    debits_nano, _ = split_sums(list_sums(bill))
    if bill is None or permille == VAT_MAX_PERMILLE:
        return add_vat(debits_nano)
    # A correction that lowers a member's sales takes back the member's own VAT.
    sales_nano, _ = split_sums([bill.sales_nano, bill.grid_export_nano])
    return add_vat(debits_nano - sales_nano, permille) + add_vat(sales_nano)


def list_sums(bill: Bill | None) -> list[int]:
    """Return a bill's sums by kind, positive in the member's favour."""
    if bill is None:
        return [0] * 6
    return [
        *(bill.purchases_nano, bill.sales_nano, bill.fees_nano),
        *(bill.grid_import_nano, bill.grid_export_nano, bill.lost_deposits_nano),
    ]


def split_sums(sums: Sequence[int]) -> tuple[int, int]:
    """Return the total of the debits and that of the credits, both without a sign."""
    credits_nano = sum(amount for amount in sums if amount > 0)
    return credits_nano - sum(sums), credits_nano


def find_implausible(
    tally: Tally, bill: Bill | None, *, has_contract_fees: bool
) -> tuple[int, int]:
    """Return the credit and the debit of a bill's penalties that its energy does not explain.

    Penalties and handling fees follow from contracts, which an office can sign for members in any
    size and number. So each is plausible only up to the value of the metered energy.

    Args:
        tally: that of the earlier bills.
    """
    earlier, added = tally.bills_nano, list_sums(bill)
    total = [old + new for old, new in zip(earlier, added, strict=True)]
    excesses = []
    for kind in (_PENALTIES, _FEES) if has_contract_fees else (_PENALTIES,):
        sign = 1 if total[kind] > 0 else -1
        # The part that only takes earlier amounts back, such as a refund, needs no explanation.
        standing_nano = max(0, sign * earlier[kind])
        of_bill_nano = abs(total[kind]) - standing_nano - _sum_energy_nano(added)
        # Without the totals, false readings could explain penalties and then be corrected.
        counted_nano = max(0, standing_nano - _sum_energy_nano(earlier))
        of_total_nano = abs(total[kind]) - _sum_energy_nano(total) - counted_nano
        excesses.append(sign * max(0, of_bill_nano, of_total_nano))
    debit_nano, credit_nano = split_sums(excesses)
    return credit_nano, debit_nano


def _sum_energy_nano(sums: Sequence[int]) -> int:
    """Return the value of the energy that was bought and sold, from the result of `list_sums`."""
    purchases, sales, _, grid_import, grid_export, _ = sums
    return max(0, -purchases - grid_import) + max(0, sales + grid_export)


def begin_tally(earlier_totals: Iterable[int]) -> Tally:
    """Return a tally that takes the documents from before the limit as correct."""
    totals = list(earlier_totals)
    return Tally(list_sums(None), sum(totals), *split_sums(totals), 0)


def take_rounding(tally: Tally, bill: Bill | None, time_s: int) -> tuple[Tally, int]:
    """Return the new tally, and the amount by which a bill's documents may be rounded.

    The office can close any number of tiny bills, so the rounding must be limited by time.
    """
    used_s = max(tally.rounded_until_s, time_s - ROUNDED_BILLS_MAX * SECONDS_PER_DAY)
    if bill is None or not bill.lines or used_s + SECONDS_PER_DAY > time_s:
        return tally, 0
    return replace(tally, rounded_until_s=used_s + SECONDS_PER_DAY), ROUNDING_NANO


def add_to_tally(
    tally: Tally, bill: Bill | None, total_nano: int, credit_nano: int, debit_nano: int
) -> tuple[Tally, int, int]:
    """Add a bill, the total of its documents, and their charges that are accounted for elsewhere.

    Returns:
        The new tally, and the credit and the debit by which the documents now exceed all bills
        with VAT. The new tally accepts these amounts, so that they count only once.
    """
    sums = [old + new for old, new in zip(tally.bills_nano, list_sums(bill), strict=True)]
    tally = Tally(
        sums,
        tally.documents_nano + total_nano,
        tally.other_debits_nano + debit_nano,
        tally.other_credits_nano + credit_nano,
        tally.rounded_until_s,
    )
    debits_nano, credits_nano = map(add_vat, split_sums(sums))
    over_nano = max(0, tally.documents_nano - credits_nano - tally.other_credits_nano)
    under_nano = max(0, -tally.documents_nano - debits_nano - tally.other_debits_nano)
    tally = replace(
        tally,
        other_debits_nano=tally.other_debits_nano + under_nano,
        other_credits_nano=tally.other_credits_nano + over_nano,
    )
    return tally, over_nano, under_nano
