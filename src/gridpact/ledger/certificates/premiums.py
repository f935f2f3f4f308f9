"""Premiums for certified energy, and the reallocation of certificates that they pay for.

Certificates accompany energy to its buyer at no extra cost. A member that bought uncertified energy
may take over the certificates of a member with a lower premium, up to its purchase in the slot. No
member pays for certificates that it would have received anyway or gives any up for less than its
own premium, so all are at least as well off as without premiums.
"""

from collections import Counter
from collections.abc import Mapping, Sequence
from typing import NamedTuple

from gridpact.core.model import Clock, SlotState, Verdict
from gridpact.core.model.certificates import DatedPremium, Premiums
from gridpact.ledger.certificates.keys import PREMIUM, premium_key
from gridpact.ledger.certificates.transactions import PremiumPayload, StatePremium
from gridpact.ledger.certificates.zones import certified_market
from gridpact.ledger.kernel import Account, Draft, account_key, owner_of
from gridpact.ledger.rules.interfaces import Call, Rules, Sale
from gridpact.ledger.rules.keys import CLOCK, slot_key
from gridpact.ledger.rules.seats import separates_duties
from gridpact.ledger.rules.terms import get_terms_on


def state_premium(call: Call, body: StatePremium, payload: PremiumPayload) -> Verdict:
    """Set the sender's premium from a given day, replacing its entries for all future days.

    Days that have begun keep their premium, so that one premium applies to all their certificates.

    Rejections: UNKNOWN_PARTY, UNKNOWN_ZONE, PREMIUM_LATE.
    """
    draft = call.draft
    if draft.get(account_key(call.sender), Account) is None:
        return Verdict.UNKNOWN_PARTY
    market = certified_market(call.rules, draft)
    if market is None:
        return Verdict.UNKNOWN_ZONE
    closed_s = draft.require(CLOCK, Clock).closed_s[call.rules.places[market]]
    closed = draft.get(slot_key(market, closed_s), SlotState)
    current_day = closed.tariff.billing_day if closed is not None else ""
    if body.day <= current_day:
        return Verdict.PREMIUM_LATE
    key = premium_key(call.sender)
    stored = draft.get(key, Premiums)
    before = (
        [premium for premium in stored.dated if premium.day <= current_day]
        if stored is not None
        else []
    )
    dated = [*before, DatedPremium(body.day, payload.premium_micro_per_kwh)]
    is_paid = any(premium.premium_micro_per_kwh for premium in dated)
    draft.put_or_delete(key, Premiums(dated) if is_paid else None)
    return Verdict.ACCEPTED


def premiums_on(rules: Rules, draft: Draft, market: str, day: str) -> dict[str, int]:
    """Return the premium of each member that pays one on a day, in micro-currency per kWh."""
    by_member = {}
    for key in sorted(draft.group(PREMIUM)):
        stated = [premium for premium in draft.require(key, Premiums).dated if premium.day <= day]
        if stated and stated[-1].premium_micro_per_kwh:
            by_member[owner_of(key)] = stated[-1].premium_micro_per_kwh
    terms = get_terms_on(draft, market, day)
    if terms is None or not separates_duties(rules, draft):
        return by_member
    # The office holds some members' keys and can state any premium for them. The cap applies here,
    # so that it also covers premiums that were stated under earlier rules or terms.
    return {name: min(premium, terms.retail_micro_per_kwh) for name, premium in by_member.items()}


class Share(NamedTuple):
    """Part of a sale whose certificates go to one member."""

    taker: str
    energy_wh: int
    is_taken_over: bool
    """Whether the recipient is not the energy's buyer, and pays a premium for the certificates."""


def shares_of(
    sales: Sequence[Sale], certified_wh: Mapping[str, int], premiums: Mapping[str, int]
) -> list[list[Share]]:
    """Divide each sale's certificates between its buyer and members with a higher premium.

    The highest premium is served first, with ties broken by id. It takes from the buyer with the
    lowest premium, in the order of sales. Members with equal premiums take nothing from each other.

    Args:
        sales: sales of one slot, in order.
        certified_wh: certifiable energy by seller, which is attributed to its earliest sales.
        premiums: premiums of the day by member; omitted members pay none.

    Returns:
        For each sale, shares that sum to its energy, with the taken-over shares first.
    """
    left_wh, free_wh = dict(certified_wh), []
    # Energy that members with a premium bought without certificates.
    missing_wh: Counter[str] = Counter()
    for sale in sales:
        free_wh.append(min(left_wh.get(sale.seller, 0), sale.energy_wh))
        left_wh[sale.seller] = left_wh.get(sale.seller, 0) - free_wh[-1]
        if sale.buyer in premiums:
            missing_wh[sale.buyer] += sale.energy_wh - free_wh[-1]
    shares: list[list[Share]] = [[] for _ in sales]
    cheapest = sorted(range(len(sales)), key=lambda index: premiums.get(sales[index].buyer, 0))
    for taker in sorted(missing_wh, key=lambda name: (-premiums[name], name)):
        for index in cheapest:
            if premiums.get(sales[index].buyer, 0) >= premiums[taker]:
                break
            energy_wh = min(missing_wh[taker], free_wh[index])
            if energy_wh:
                shares[index].append(Share(taker, energy_wh, is_taken_over=True))
                missing_wh[taker] -= energy_wh
                free_wh[index] -= energy_wh
    for sale, sale_shares in zip(sales, shares, strict=True):
        rest_wh = sale.energy_wh - sum(share.energy_wh for share in sale_shares)
        if rest_wh:
            sale_shares.append(Share(sale.buyer, rest_wh, is_taken_over=False))
    return shares
