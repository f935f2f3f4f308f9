"""The way of fines, their refunds and their shares to the bills of a real market.

They are booked on a market day like trades of goods. They pay for no supply, so their bill lines
are penalties.
"""

from gridpact.core.model import Side
from gridpact.core.units import NANO_PER_MICRO, floor_divide
from gridpact.ledger.days.goods import BookingDay, GoodsSum, add_to_goods_day
from gridpact.ledger.kernel import Draft
from gridpact.ledger.policy.allowances import AllowanceTerms

FINES, REFUNDS, SHARES = PENALTY_PARTS = "allowance-fines", "allowance-refunds", "allowance-shares"
"""Names in the references of bill lines, where a trade has that of its registry."""
MG_PER_ALLOWANCE = 1000
"""A bill line's quantity is in thousandths of an allowance."""


def bill_amount(
    draft: Draft, member: str, booking: BookingDay, part: str, side: Side, units: int, nano: int
) -> None:
    """Note an amount for some allowances on a member's day; a bid pays and an offer receives."""
    add_to_goods_day(draft, member, booking, GoodsSum(part, side, units * MG_PER_ALLOWANCE, nano))


def bill_fine(
    draft: Draft, member: str, booking: BookingDay, part: str, terms: AllowanceTerms, nano: int
) -> None:
    """Note a fine (negative) or a refund, with the allowances that it pays at the full rate."""
    if nano:
        units = floor_divide(abs(nano), terms.fine_micro * NANO_PER_MICRO)
        bill_amount(
            draft, member, booking, part, Side.OFFER if nano > 0 else Side.BID, units, abs(nano)
        )
