"""The arithmetic that divides a booking into the part that earlier facts explain, and the rest.

It reads neither the texts of charges nor the names of periods, because the office chooses both.
"""

from collections.abc import Iterable, Sequence
from typing import NamedTuple

from msgspec.structs import replace

from gridpact.core.model import Bill
from gridpact.core.units import SECONDS_PER_DAY
from gridpact.ledger.days.types import Issued
from gridpact.ledger.limits.seller_vat import compute_vat_bounds, get_seller_sign
from gridpact.ledger.limits.tally import (
    VAT_MAX_PERMILLE,
    add_to_tally,
    add_vat,
    add_vat_to_debits,
    begin_tally,
    list_sums,
    split_sums,
    take_rounding,
)
from gridpact.ledger.limits.types import BookingHistory, Item

ITEM_S = 400 * SECONDS_PER_DAY
"""Time for which a document explains payments. SEPA lets a debit be returned for 13 months."""
ITEMS_MAX = 256
MANUAL_S = 100 * SECONDS_PER_DAY
"""Time for which manual bookings stay listed."""
FEES_S = 330 * SECONDS_PER_DAY
"""Time for which charged fees count. It is under a year, because some communities bill yearly."""


class FeeRoom(NamedTuple):
    """Upper bounds on the agreed fees that a member can owe, with VAT."""

    recurring_nano: int
    one_off_nano: int
    vat_permille: int = VAT_MAX_PERMILLE
    """The highest rate that the issuer may add to these fees and to the member's purchases."""


NO_FEES = FeeRoom(0, 0)


class Explanation(NamedTuple):
    """A member's history after a booking, and the amounts that it does not explain."""

    history: BookingHistory
    credit_nano: int = 0
    debit_nano: int = 0
    items: Sequence[Item] = ()
    """The items that documents have added to the history."""
    seller_vat_nano: int = 0
    """VAT that documents have paid the seller; negative if they have taken it back."""


def begin_history(earlier: Iterable[tuple[str, Issued]], time_s: int) -> BookingHistory:
    """Return the history of a member whose documents, given with their sellers, precede the limit.

    The ledger has not recorded which of them are paid, so each may be both paid and returned.
    """
    items = [
        Item(time_s, seller, total, 0, abs(total), abs(total))
        for seller, issued in earlier
        for total in (document.total_nano for document in issued.documents)
    ]
    return BookingHistory(items, [], [], 0, begin_tally(item.total_nano for item in items))


def drop_old_rows(history: BookingHistory, time_s: int) -> BookingHistory:
    """Return a history without the rows that have no effect any more."""
    items = [
        item
        for item in history.items
        if time_s < item.time_s + ITEM_S
        and (item.total_nano or item.cancelled_nano or item.deposit_nano or item.payout_nano)
    ]
    return replace(
        history,
        items=items[-ITEMS_MAX:],
        manual=[row for row in history.manual if time_s < row.time_s + MANUAL_S],
        fees=[row for row in history.fees if time_s < row[0] + FEES_S],
    )


def add_room(
    history: BookingHistory, deposit_nano: int, payout_nano: int, time_s: int
) -> BookingHistory:
    """Allow deposits and payouts that belong to none of the member's own documents."""
    items = list(history.items)
    last = items[-1] if items else None
    if last and is_same_day(last.time_s, time_s) and not (last.total_nano or last.cancelled_nano):
        items.pop()
        deposit_nano, payout_nano = deposit_nano + last.deposit_nano, payout_nano + last.payout_nano
    return replace(history, items=[*items, Item(time_s, "", 0, 0, deposit_nano, payout_nano)])


def explain_transfer(history: BookingHistory, amount_nano: int, time_s: int) -> Explanation:
    """Match a deposit (positive) or a payout with the member's items, the latest first.

    What is paid on an item can be returned, and what is returned can be paid again. So no sequence
    of transfers moves the balance further than the items' sum.
    """
    sign, rest_nano, items = (1 if amount_nano > 0 else -1), abs(amount_nano), []
    for item in reversed(history.items):
        part_nano = min(rest_nano, item.deposit_nano if sign > 0 else item.payout_nano)
        rest_nano -= part_nano
        deposit_nano = item.deposit_nano - sign * part_nano
        payout_nano = item.payout_nano + sign * part_nano
        items.append(replace(item, deposit_nano=deposit_nano, payout_nano=payout_nano))
    history = replace(history, items=items[::-1])
    credit_nano, debit_nano = (rest_nano, 0) if sign > 0 else (0, rest_nano)
    if rest_nano:  # An overpayment may be refunded, and an opening balance paid.
        history = add_room(history, debit_nano, credit_nano, time_s)
    return Explanation(history, credit_nano, debit_nano)


def explain_documents(
    history: BookingHistory,
    bill: Bill | None,
    totals: Sequence[int],
    seller: str,
    fees: FeeRoom,
    time_s: int,
    *,
    received_vat_nano: int | None,
) -> Explanation:
    """Compare the totals of documents with the bill that they close, and with all earlier ones.

    VAT and rounding on the bills, documents that were cancelled, and agreed fees explain a
    difference, in this order.

    Args:
        received_vat_nano: the seller's VAT so far; None before rules 8, which do not record it.
    """
    tally, rounding_nano = take_rounding(history.tally, bill, time_s)
    history, credit_nano, debit_nano, items, vat_nano = _compare(
        history,
        bill,
        totals,
        seller,
        time_s,
        rounding_nano=rounding_nano,
        vat_permille=fees.vat_permille,
        received_vat_nano=received_vat_nano,
    )
    tally, over_nano, under_nano = add_to_tally(
        tally, bill, sum(totals), credit_nano + rounding_nano, debit_nano + rounding_nano
    )
    # A fee that passed as VAT shows again once the energy is refunded, so fees explain both parts.
    debit_nano += under_nano
    history, fees_nano = _charge_fees(replace(history, tally=tally), debit_nano, fees, time_s)
    return Explanation(history, credit_nano + over_nano, debit_nano - fees_nano, items, vat_nano)


def _compare(
    history: BookingHistory,
    bill: Bill | None,
    totals: Sequence[int],
    seller: str,
    time_s: int,
    *,
    rounding_nano: int,
    vat_permille: int,
    received_vat_nano: int | None,
) -> Explanation:
    """Return the part of documents that neither their own bill nor cancellations explain."""
    if bill is None and len(totals) == 1 and (after := _cancel(history, -totals[0], seller)):
        return Explanation(after)
    debits_nano, credits_nano = split_sums(list_sums(bill))
    gross_nano = {1: add_vat(credits_nano), -1: add_vat_to_debits(bill, vat_permille)}
    to_seller = get_seller_sign(seller)
    reclaimable_nano, payable_nano = compute_vat_bounds(bill, seller)
    if received_vat_nano is not None and received_vat_nano < reclaimable_nano:
        gross_nano[-to_seller] -= reclaimable_nano - received_vat_nano
        reclaimable_nano = received_vat_nano
    if not totals:  # Its lines go to another period's documents, like those of a cancelled one.
        debit_nano, credit_nano = gross_nano[-1], gross_nano[1]
        moved = [
            Item(time_s, seller, 0, -debit_nano, debit_nano, 0),
            Item(time_s, seller, 0, credit_nano, 0, credit_nano),
        ]
        history = replace(history, items=[*history.items, *moved])
        return Explanation(history, items=moved, seller_vat_nano=-reclaimable_nano)
    charged_nano = sum(totals) - (credits_nano - debits_nano)
    unexplained, rebilled, vat_nano = {}, {}, 0
    for sign, billed_nano in ((1, credits_nano), (-1, debits_nano)):
        # Each side is checked on its own, or a huge invoice and credit note could cancel out.
        side_nano = sum(sign * total for total in totals if sign * total > 0)
        extra_nano = max(side_nano - billed_nano, sign * charged_nano)
        room_nano = gross_nano[sign] - billed_nano
        if sign == to_seller:
            vat_nano += min(payable_nano, max(0, extra_nano))
        else:  # The VAT on the bill's other amounts explains the difference first.
            other_vat_nano = room_nano - reclaimable_nano
            vat_nano -= min(reclaimable_nano, max(0, extra_nano - other_vat_nano))
        extra_nano = max(0, extra_nano - room_nano - rounding_nano)
        history, rebilled[sign] = _bill_again(history, sign, extra_nano, seller)
        unexplained[sign] = extra_nano - rebilled[sign]
    items = []
    for total in totals:
        sign = 1 if total > 0 else -1
        # The cancelled document's item still allows the payment of what is billed again.
        inherited_nano = min(abs(total), rebilled[sign])
        rebilled[sign] -= inherited_nano
        new_nano = abs(total) - inherited_nano
        rooms = (0, new_nano) if sign > 0 else (new_nano, 0)
        items.append(Item(time_s, seller, total, 0, *rooms))
    history = replace(history, items=[*history.items, *items])
    # VAT that is paid late, after a corrected VAT status, looks like a manual row.
    vat_nano += unexplained[to_seller]
    return Explanation(history, unexplained[1], unexplained[-1], items, vat_nano)


def _cancel(history: BookingHistory, total_nano: int, seller: str) -> BookingHistory | None:
    """Mark the latest document with this total as cancelled; return None if there is none."""
    items = list(history.items)
    for index, item in reversed(list(enumerate(items))):
        if total_nano and (item.total_nano, item.seller) == (total_nano, seller):
            items[index] = replace(item, total_nano=0, cancelled_nano=total_nano)
            return replace(history, items=items)
    return None


def _bill_again(
    history: BookingHistory, sign: int, amount_nano: int, seller: str
) -> tuple[BookingHistory, int]:
    """Take up to an amount from the cancelled documents of one side; return the part taken."""
    rest_nano, items = amount_nano, []
    for item in reversed(history.items):
        available_nano = max(0, sign * item.cancelled_nano) if item.seller == seller else 0
        part_nano = min(rest_nano, available_nano)
        rest_nano -= part_nano
        items.append(replace(item, cancelled_nano=item.cancelled_nano - sign * part_nano))
    return replace(history, items=items[::-1]), amount_nano - rest_nano


def sum_unreplaced(history: BookingHistory, tolerance_nano: int) -> int:
    """Return the amount of cancelled documents that is not billed again, without a sign.

    A replacement may be a little lower, for example without VAT. Such a rest does not count if it
    is within `tolerance_nano` and a quarter of the document's own room for payments. A replacement
    has no room of its own, so repeated replacements cannot shrink a document step by step.
    """
    return sum(
        abs(item.cancelled_nano)
        for item in history.items
        if abs(item.cancelled_nano)
        > min(tolerance_nano, (item.deposit_nano + item.payout_nano) // 4)
    )


def _charge_fees(
    history: BookingHistory, amount_nano: int, room: FeeRoom, time_s: int
) -> tuple[BookingHistory, int]:
    """Take up to an amount from the agreed fees that are not charged yet; return the part taken."""
    one_off_nano = min(amount_nano, max(0, room.one_off_nano - history.one_off_nano))
    left_nano = max(0, room.recurring_nano - sum(amount for _, amount in history.fees))
    recurring_nano = min(amount_nano - one_off_nano, left_nano)
    fees = list(history.fees)
    if recurring_nano:
        earlier_nano = fees.pop()[1] if fees and is_same_day(fees[-1][0], time_s) else 0
        fees.append((time_s, earlier_nano + recurring_nano))
    history = replace(history, fees=fees, one_off_nano=history.one_off_nano + one_off_nano)
    return history, one_off_nano + recurring_nano


def is_same_day(first_s: int, second_s: int) -> bool:
    """Return whether two times share a UTC day. Rows of one day merge, which bounds the lists."""
    return first_s // SECONDS_PER_DAY == second_s // SECONDS_PER_DAY
