"""The sharing terms of a community's members."""

from __future__ import annotations

from gridpact.ledger.days.types import (
    Membership,
)
from gridpact.ledger.kernel import Draft
from gridpact.ledger.rules.genesis import Market
from gridpact.ledger.rules.interfaces import Rules
from gridpact.markets.sharing.rules import SharingRules, rule_problems, sharing_rules


def is_community(rules: Rules, name: str) -> bool:
    """Check whether a market exists and allocates energy by a sharing key."""
    market = rules.markets.get(name)
    return market is not None and isinstance(market.rules, SharingRules)


def terms_of(draft: Draft, market: Market) -> SharingRules:
    """Return the market's key and price with the terms of all members."""
    memberships = [
        draft.require(key, Membership) for key in draft.group(f"membership/{market.market}")
    ]
    rules = sharing_rules(market)
    return SharingRules(
        rules.key,
        rules.price_micro_per_kwh,
        [term for member in memberships for term in member.participations],
        [term for member in memberships for term in member.shares],
    )


def membership_problems(draft: Draft, market: Market) -> list[str]:
    """Return the inconsistencies between the members' terms and the sharing key."""
    return rule_problems(terms_of(draft, market))
