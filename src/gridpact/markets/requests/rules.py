"""Genesis parameters of the request market."""

from typing import Annotated

from msgspec import Meta

from gridpact.core.codec import Wire
from gridpact.core.model import FeePayer, TieRule
from gridpact.ledger.rules.genesis import Market

GATES_MAX = 1000


class RequestRules(Wire, frozen=True):
    """Tie-break rule, fee payer and parameters of the suggested price."""

    tie: TieRule
    recent_gates: Annotated[int, Meta(ge=1, le=GATES_MAX)]
    """Number of recent gates with trades whose mean prices form the suggested price."""
    scarcity_percent: Annotated[int, Meta(ge=0, le=100)]
    """Effect of a deficit (up) or surplus (down) on the suggested price, in percent of half the
    price band. With 0, only recent prices count."""
    fee_payer: FeePayer


DEFAULT_RULES = RequestRules(
    TieRule.PRO_RATA, recent_gates=4, scarcity_percent=0, fee_payer=FeePayer.BUYER
)


def request_rules(market: Market) -> RequestRules:
    """Return the rules of a request market."""
    if not isinstance(market.rules, RequestRules):
        raise TypeError(market.market)
    return market.rules


def request_market(market: str, slot_length_s: int, rules: RequestRules = DEFAULT_RULES) -> Market:
    """Return the definition of a request market for a genesis file."""
    return Market(market, slot_length_s, "requests", rules)
