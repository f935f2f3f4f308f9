"""The market mechanisms available to a ledger."""

from gridpact.core.registry import MARKETS, load
from gridpact.ledger.rules.interfaces import Mechanism

MECHANISMS: dict[str, Mechanism] = {name: load(market.ledger) for name, market in MARKETS.items()}
"""Mechanisms by their name in genesis files."""
