"""The audit's check that a billed day of a real market balances, computed from the state alone."""

from collections.abc import Iterable

from gridpact.core.model import LineKind
from gridpact.ledger.days.records import read_by_member
from gridpact.ledger.days.slot_settlement import BILLED_BY_OTHERS
from gridpact.ledger.days.trading import DayPrices, day_prices_key
from gridpact.ledger.days.types import CommunityDay, MemberDay, day_key
from gridpact.ledger.kernel import Draft, State
from gridpact.ledger.settlement.sharing import exchanged_wh


def find_billing_violations(state: State, keys: Iterable[str]) -> list[str]:
    """Return a message for each day or member whose billed energy is inconsistent.

    No member may be billed for more than was metered, or for items that its own supplier bills, and
    purchases must equal sales.

    Args:
        keys: the state keys that changed.
    """
    draft, violations = Draft(state, 0), []
    days = {tuple(key.split("/")[-2:]) for key in keys if key.startswith(("day/", "member-day/"))}
    for market, day in sorted(days):
        prices = draft.get(day_prices_key(market, day), DayPrices)
        totals = draft.get(day_key(market, day), CommunityDay)
        if prices is None or totals is None or totals.ended:
            continue
        bought_wh = sold_wh = 0
        for owner, own in read_by_member(draft, "member-day", market, day, MemberDay).items():
            own_bought_wh = exchanged_wh(own.lines, LineKind.PURCHASE)
            own_sold_wh = exchanged_wh(own.lines, LineKind.SALE)
            bought_wh, sold_wh = bought_wh + own_bought_wh, sold_wh + own_sold_wh
            taken_wh = sum(point.taken_wh for point in own.points)
            if own_bought_wh > taken_wh or own_sold_wh > sum(p.given_wh for p in own.points):
                violations.append(f"{day}: {owner} is billed for more energy than was metered")
            if prices.own_supplier and any(line.kind in BILLED_BY_OTHERS for line in own.lines):
                violations.append(f"{day}: {owner} is billed for grid energy or network fees")
        if not bought_wh == sold_wh == sum(totals.shared_wh):
            violations.append(
                f"{day}: members bought {bought_wh} Wh and sold {sold_wh} Wh, "
                f"but the day's total is {sum(totals.shared_wh)} Wh"
            )
    return violations
