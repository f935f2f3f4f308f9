"""Dated memberships, which assign each metering point to one member per day."""

from __future__ import annotations

from collections import defaultdict

from gridpact.core.model import Verdict
from gridpact.ledger.days.types import Membership, SetMembership, membership_key, midnight_s
from gridpact.ledger.kernel import Account, Draft, account_key
from gridpact.ledger.rules.interfaces import Call, DeferredContext, rules_version
from gridpact.ledger.rules.terms import StateReader

EVERY_MARKET_SINCE = 6
"""First rules version in which every market has memberships, daily readings and invoices."""


def keeps_days(call: Call, market: str) -> bool:
    """Return whether a market exists and accepts memberships, daily readings and invoices."""
    return market in call.rules.markets and (
        call.rules.mechanism(market).membership_problems is not None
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
    staged = draft.fork()
    key = membership_key(body.participant, body.market)
    staged.put(key, payload)
    find_problems = claimed.rules.mechanism(body.market).membership_problems
    if _has_double_holder(staged, body.market) or (find_problems and find_problems(staged, market)):
        return Verdict.MEMBERSHIP_WRONG
    draft.put(key, payload)
    return Verdict.ACCEPTED


def _has_double_holder(draft: Draft, market: str) -> bool:
    """Return whether a metering point has two participations that overlap in time."""
    spans: dict[str, list[tuple[int, int]]] = defaultdict(list)
    for key in draft.group(f"membership/{market}"):
        for term in draft.require(key, Membership).participations:
            spans[term.meter].append((term.since_s, term.until_s))
    return any(map(has_overlap, spans.values()))


def has_overlap(times: list[tuple[int, int]]) -> bool:
    """Return whether two intervals overlap, or one is empty or reversed."""
    ordered = sorted(times)
    ends = [0, *(until_s for _, until_s in ordered)]
    return any(
        since_s < before_s or until_s <= since_s
        for before_s, (since_s, until_s) in zip(ends, ordered, strict=False)
    )
