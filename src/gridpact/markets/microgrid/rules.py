"""Access to the genesis parameters of a microgrid market, and their validation."""

from __future__ import annotations

from gridpact.ledger.rules.bargain_rules import BargainRules, BargainWeight
from gridpact.ledger.rules.genesis import Market

__all__ = ["BargainRules", "BargainWeight", "bargain_rules", "rule_problems"]


def bargain_rules(market: Market) -> BargainRules | None:
    """Return a market's bargaining rules, or None for another kind of market."""
    return market.rules if isinstance(market.rules, BargainRules) else None


def rule_problems(market: Market) -> list[str]:
    """Return the inconsistencies in a market's bargaining rules."""
    rules = bargain_rules(market)
    named = [entry.party for entry in rules.weights] if rules is not None else []
    if len(set(named)) == len(named):
        return []
    return [f"weights of market {market.market}: each party once; found {named}"]
