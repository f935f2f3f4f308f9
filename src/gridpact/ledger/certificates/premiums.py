"""What members pay on top for energy that comes with certificates, and who gets them for it.

Certificates go with energy to its buyer at no extra cost. A member who bought energy without them
may take over those of a member with a lower premium, up to what it bought in the slot. Nobody pays
for certificates that would have come anyway, and nobody gives any up for less than its own premium:
so all are at least as well off as without premiums.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Mapping, Sequence
from typing import NamedTuple

from gridpact.core.model import Clock, SlotState, Verdict
from gridpact.core.model.certificates import DatedPremium, Premiums
from gridpact.ledger.certificates.keys import PREMIUM, premium_key
from gridpact.ledger.certificates.transactions import PremiumPayload, StatePremium
from gridpact.ledger.certificates.zones import certified_market
from gridpact.ledger.kernel import Account, Draft, account_key, owner_of
from gridpact.ledger.rules.interfaces import Call, Sale
from gridpact.ledger.rules.keys import CLOCK, slot_key


def state_premium(call: Call, body: StatePremium, payload: PremiumPayload) -> Verdict:
    """Write what the sender pays from a day on. What it stated for later days is replaced.

    Days that have begun keep their premium, so that all their certificates go by the same.

    Refusals: UNKNOWN_PARTY, UNKNOWN_ZONE, PREMIUM_LATE.
    """
    draft = call.draft
    if draft.get(account_key(call.sender), Account) is None:
        return Verdict.UNKNOWN_PARTY
    market = certified_market(call.rules, draft)
    if market is None:
        return Verdict.UNKNOWN_ZONE
    closed_s = draft.require(CLOCK, Clock).closed_s[call.rules.places[market]]
    closed = draft.get(slot_key(market, closed_s), SlotState)
    begun = closed.tariff.billing_day if closed is not None else ""
    if body.day <= begun:
        return Verdict.PREMIUM_LATE
    key = premium_key(call.sender)
    held = draft.get(key, Premiums)
    before = [one for one in held.dated if one.day <= begun] if held is not None else []
    dated = [*before, DatedPremium(body.day, payload.premium_micro_per_kwh)]
    is_paid = any(one.premium_micro_per_kwh for one in dated)
    draft.put_or_delete(key, Premiums(dated) if is_paid else None)
    return Verdict.ACCEPTED


def premiums_on(draft: Draft, day: str) -> dict[str, int]:
    """Return the premium of each member that pays one on a day, in micro-currency per kWh."""
    found = {}
    for key in sorted(draft.group(PREMIUM)):
        stated = [one for one in draft.require(key, Premiums).dated if one.day <= day]
        if stated and stated[-1].premium_micro_per_kwh:
            found[owner_of(key)] = stated[-1].premium_micro_per_kwh
    return found


class Share(NamedTuple):
    """Part of a sale whose certificates go to one member."""

    taker: str
    energy_wh: int
    is_taken_over: bool
    """From the buyer, for a premium."""


def shares_of(
    sales: Sequence[Sale], certified_wh: Mapping[str, int], premiums: Mapping[str, int]
) -> list[list[Share]]:
    """Divide the certificates of each sale of a slot between its buyer and members who pay more.

    The highest premium is served first, equal ones by id. It takes from the lowest one, of several
    sales from the first. Equal premiums take nothing from each other.

    Args:
        sales: of a slot, in order.
        certified_wh: energy by seller that can get certificates. It is what was sold first.
        premiums: of the day, by member; others pay none.
    Returns:
        For each sale shares that sum to it; what is taken over comes first.
    """
    left_wh, free_wh = dict(certified_wh), []
    missing_wh: Counter[str] = Counter()
    """Energy that members with a premium bought without certificates."""
    for sale in sales:
        free_wh.append(min(left_wh.get(sale.seller, 0), sale.energy_wh))
        left_wh[sale.seller] = left_wh.get(sale.seller, 0) - free_wh[-1]
        if sale.buyer in premiums:
            missing_wh[sale.buyer] += sale.energy_wh - free_wh[-1]
    shares: list[list[Share]] = [[] for _ in sales]
    cheapest = sorted(range(len(sales)), key=lambda at: premiums.get(sales[at].buyer, 0))
    for taker in sorted(missing_wh, key=lambda name: (-premiums[name], name)):
        for at in cheapest:
            if premiums.get(sales[at].buyer, 0) >= premiums[taker]:
                break
            energy_wh = min(missing_wh[taker], free_wh[at])
            if energy_wh:
                shares[at].append(Share(taker, energy_wh, is_taken_over=True))
                missing_wh[taker] -= energy_wh
                free_wh[at] -= energy_wh
    for sale, mine in zip(sales, shares, strict=True):
        rest_wh = sale.energy_wh - sum(share.energy_wh for share in mine)
        if rest_wh:
            mine.append(Share(sale.buyer, rest_wh, is_taken_over=False))
    return shares
