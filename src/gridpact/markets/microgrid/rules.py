"""Access to the genesis parameters of a microgrid market, and their validation."""

from gridpact.core.units import MICRO_PER_CURRENCY
from gridpact.ledger.rules.bargain_rules import BargainRules, BargainWeight
from gridpact.ledger.rules.genesis import Market

__all__ = ["BargainRules", "BargainWeight", "bargain_rules", "rule_problems"]

LONGEST_DAY_S = 25 * 3600
PLACES_MAX = 2_500
"""Limit on members x slots per day; each such pair takes up to 98 of a certificate's 250 kB."""


def microgrid_market(market: str, slot_length_s: int) -> Market:
    """Return the definition of a microgrid market with default rules, for a genesis file."""
    # Imported here, because `verify` and the meter program load these rules without NumPy.
    from gridpact.markets.microgrid.exact import GAP_PPB_DEFAULT

    rules = BargainRules(GAP_PPB_DEFAULT, MICRO_PER_CURRENCY, MICRO_PER_CURRENCY, [])
    return Market(market, slot_length_s, "microgrid", rules)


def bargain_rules(market: Market) -> BargainRules | None:
    """Return a market's bargaining rules, or None for another kind of market."""
    return market.rules if isinstance(market.rules, BargainRules) else None


def rule_problems(market: Market) -> list[str]:
    """Return the inconsistencies in a market's bargaining rules."""
    rules = bargain_rules(market)
    named = [entry.party for entry in rules.weights] if rules is not None else []
    if len(set(named)) == len(named):
        return []
    return [f"weights of market {market.market} must name each party once; found {named}"]
