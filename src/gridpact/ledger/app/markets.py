"""Every kind of market that a ledger can have."""

from gridpact.core.registry import MARKETS, load
from gridpact.ledger.rules.interfaces import Mechanism

MECHANISMS: dict[str, Mechanism] = {name: load(market.ledger) for name, market in MARKETS.items()}
"""By name, as genesis files have it."""
