"""The limits on shares and dates of supply contracts, which the ledger and its clients share."""

from collections import Counter
from collections.abc import Iterable
from itertools import accumulate

from gridpact.ledger.supply.types import WHOLE_PPM, SupplyContract, add_days

INCREASE_NOTICE_DAYS = 31
"""Minimum notice of a price increase: the month that Austrian and German law require."""


def compute_free_share_ppm(
    contracts: Iterable[SupplyContract], plant: str, first_day: str, last_day: str
) -> int:
    """Return the share of a plant that is neither offered nor sold on any of these days."""
    steps: Counter[str] = Counter()
    for contract in contracts:
        first, last = max(contract.first_day, first_day), min(contract.last_day, last_day)
        if contract.terms.plant == plant and first <= last:
            steps[first] += contract.terms.share_ppm
            steps[add_days(last, 1)] -= contract.terms.share_ppm
    return WHOLE_PPM - max(accumulate(steps[day] for day in sorted(steps)), default=0)


def compute_earliest_start(offer: SupplyContract, signed_day: str) -> str:
    """Return the earliest first day of a contract that is accepted on `signed_day`."""
    # A seller may have sold past energy elsewhere, so only its own offer can cover past days.
    if offer.terms.buyer and offer.first_day <= offer.offered.day:
        return offer.first_day
    return max(offer.first_day, add_days(signed_day, 1))


def compute_earliest_price_change(
    contract: SupplyContract, signed_day: str, price_micro_per_kwh: int | None = None
) -> str:
    """Return the earliest first day of a price that is announced on `signed_day`.

    A price above the current one, or above an announced one, counts as an increase.
    """
    days = (signed_day, *(change.first_day for change in contract.price_changes))
    lowest = min(contract.get_price(day) for day in days if day >= signed_day)
    notice_days = contract.terms.notice_days
    if price_micro_per_kwh is not None and price_micro_per_kwh > lowest:
        notice_days = max(notice_days, INCREASE_NOTICE_DAYS)
    return max(contract.first_day, add_days(signed_day, notice_days + 1))


def compute_earliest_end(contract: SupplyContract, party: str, signed_day: str) -> str:
    """Return the earliest last day for a party that gives notice on `signed_day`.

    A buyer never has to pay a price increase that has not begun yet, so it can leave before it.
    """
    days = [add_days(signed_day, contract.terms.notice_days)]
    if party == contract.buyer:
        eves = ((add_days(change.first_day, -1), change) for change in contract.price_changes)
        days += [
            eve
            for eve, change in eves
            if eve >= signed_day and change.price_micro_per_kwh > contract.get_price(eve)
        ]
    return max(min(days), add_days(contract.first_day, -1))
