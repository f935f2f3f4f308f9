"""Access to the genesis parameters of a microgrid market, and their validation."""

from __future__ import annotations

from gridpact.ledger.rules.bargain_rules import BargainRules, BargainWeight
from gridpact.ledger.rules.genesis import Market

__all__ = ["BargainRules", "BargainWeight", "bargain_rules", "rule_problems"]


def bargain_rules(market: Market) -> BargainRules | None:
    """Return the market's rules of bargains; None where nobody bargains."""
    return market.rules if isinstance(market.rules, BargainRules) else None


def rule_problems(market: Market) -> list[str]:
    """Return what does not fit together in the rules of a market of bargains."""
    rules = bargain_rules(market)
    named = [each.party for each in rules.weights] if rules is not None else []
    if len(set(named)) == len(named):
        return []
    return [f"weights of market {market.market}: each party once; found {named}"]
