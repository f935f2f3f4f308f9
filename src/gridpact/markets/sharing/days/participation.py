"""The sharing terms of a community's members."""

from __future__ import annotations

from gridpact.ledger.days.types import (
    Membership,
)
from gridpact.ledger.kernel import Draft
from gridpact.ledger.rules.genesis import Market
from gridpact.ledger.rules.interfaces import Call
from gridpact.ledger.rules.terms import get_terms_on
from gridpact.markets.sharing.rules import MIDDLE, SharingKey, SharingRules, rule_problems

_BEFORE_TRADING = SharingRules(SharingKey.DYNAMIC, MIDDLE, [], [])
"""Pro rata, as a real market shares the energy that no trade covers."""


def shares_by_key(call: Call, name: str, day: str) -> bool:
    """Return whether a market exists and allocates a day's energy by a sharing key.

    A real market does so on the days before its first trading day.
    """
    if (market := call.rules.markets.get(name)) is None:
        return False
    terms = get_terms_on(call.draft, name, day)
    return isinstance(market.rules, SharingRules) or (terms is not None and day < terms.first_day)


def terms_of(draft: Draft, market: Market) -> SharingRules:
    """Return the market's key and price with the terms of all members."""
    memberships = [
        draft.require(key, Membership) for key in draft.group(f"membership/{market.market}")
    ]
    rules = market.rules if isinstance(market.rules, SharingRules) else _BEFORE_TRADING
    return SharingRules(
        rules.key,
        rules.price_micro_per_kwh,
        [term for member in memberships for term in member.participations],
        [term for member in memberships for term in member.shares],
    )


def membership_problems(draft: Draft, market: Market) -> list[str]:
    """Return the inconsistencies between the members' terms and the sharing key."""
    return rule_problems(terms_of(draft, market))
