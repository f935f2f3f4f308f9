"""What a genesis file fixes about a market of requests."""

from __future__ import annotations

from typing import Annotated

from msgspec import Meta

from gridpact.core.codec import Wire
from gridpact.core.model import FeePayer, TieRule
from gridpact.ledger.rules.genesis import Market

GATES_MAX = 1000


class RequestRules(Wire, frozen=True):
    """Who is served first among equal prices, and what the suggested price follows."""

    tie: TieRule
    recent_gates: Annotated[int, Meta(ge=1, le=GATES_MAX)]
    """Gates with trades whose mean prices make the suggested price."""
    scarcity_percent: Annotated[int, Meta(ge=0, le=100)]
    """How far missing energy raises the suggested price, and spare energy lowers it, in percent of
    half the band; 0 leaves it to recent prices alone."""
    fee_payer: FeePayer


DEFAULT_RULES = RequestRules(
    TieRule.PRO_RATA, recent_gates=4, scarcity_percent=0, fee_payer=FeePayer.BUYER
)


def request_rules(market: Market) -> RequestRules:
    """Return the market's rules of requests."""
    if not isinstance(market.rules, RequestRules):
        raise TypeError(market.market)
    return market.rules


def request_market(market: str, slot_length_s: int, rules: RequestRules = DEFAULT_RULES) -> Market:
    """Return a market of requests, for a genesis file."""
    return Market(market, slot_length_s, "requests", rules)
