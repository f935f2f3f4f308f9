"""Every kind of market that a ledger can have."""

from gridpact.contracts.call import Mechanism
from gridpact.mechanisms import MARKETS, load

MECHANISMS: dict[str, Mechanism] = {name: load(market.ledger) for name, market in MARKETS.items()}
"""By name, as genesis files have it."""
