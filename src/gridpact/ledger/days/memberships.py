"""Dated memberships, which assign each metering point to one member per day."""

from gridpact.core.model import Verdict
from gridpact.ledger.days.membership_index import MembershipIndex
from gridpact.ledger.days.types import Membership, SetMembership, membership_key, midnight_s
from gridpact.ledger.kernel import Account, account_key
from gridpact.ledger.rules.interfaces import Call, DeferredContext, rules_version
from gridpact.ledger.rules.terms import StateReader

EVERY_MARKET_SINCE = 6
"""First rules version in which every market has memberships, daily readings and invoices."""
NO_MEMBERSHIP = Membership([], [], [])


def keeps_days(call: Call, market: str) -> bool:
    """Return whether a market exists and accepts memberships, daily readings and invoices."""
    return market in call.rules.markets and (
        call.rules.mechanism(market).has_plant_shares is not None
        or rules_version(call.rules, call.draft) >= EVERY_MARKET_SINCE
    )


def takes_part(state: StateReader, market: str, member: str, day: str) -> bool:
    """Return whether a day lies within a membership; without one, every day does."""
    membership = state.get(membership_key(member, market), Membership)
    return membership is None or any(
        term.since_s <= midnight_s(day) < term.until_s for term in membership.participations
    )


def set_membership(call: Call, body: SetMembership, _: Membership) -> Verdict:
    """Validate new participation factors, shares and prices for a member's metering points.

    Rejections: UNKNOWN_MARKET.
    """
    return Verdict.ACCEPTED if keeps_days(call, body.market) else Verdict.UNKNOWN_MARKET


def apply_membership(claimed: DeferredContext, body: SetMembership, payload: Membership) -> Verdict:
    """Apply the terms, which also cover non-final days that are settled again.

    Rejections: UNKNOWN_PARTY, MEMBERSHIP_WRONG.
    """
    draft, market = claimed.draft, claimed.rules.markets[body.market]
    if draft.get(account_key(body.participant), Account) is None:
        return Verdict.UNKNOWN_PARTY
    key = membership_key(body.participant, body.market)
    before = draft.get(key, Membership) or NO_MEMBERSHIP
    index = _open_index(claimed, body.market)
    index.replace(before, payload)
    has_plant_shares = claimed.rules.mechanism(body.market).has_plant_shares
    if index.has_double_holder() or (
        has_plant_shares and index.has_wrong_shares(per_plant=has_plant_shares(market))
    ):
        index.replace(payload, before)
        return Verdict.MEMBERSHIP_WRONG
    draft.put(key, payload)
    return Verdict.ACCEPTED


def _open_index(claimed: DeferredContext, market: str) -> MembershipIndex:
    """Return the index of a market's memberships, which a barrier builds only once."""
    draft, group = claimed.draft, f"membership/{market}"
    index: MembershipIndex | None = claimed.cache.get(group)
    if index is None:
        index = MembershipIndex(draft.require(key, Membership) for key in draft.group(group))
        claimed.cache[group] = index
    return index
