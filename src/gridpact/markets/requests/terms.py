"""Transaction types and state entries of requests and offers."""

from gridpact.core.codec import Name, Natural, Quantity, Wire
from gridpact.core.model import Side

KEY_PREFIXES = {Side.BID: "requests", Side.OFFER: "supplies"}
"""State key prefix of each side."""


class RequestBody(Wire, frozen=True):
    """Public part of a request or an offer."""

    market: Name
    slot_start_s: Natural


class RequestPayload(Wire, frozen=True):
    """Private part of a request or an offer: energy and price."""

    energy_wh: Quantity
    price_micro_per_kwh: Quantity
    """A request's maximum price or an offer's asking price, both before the network fee."""
    submitted_ms: Natural
    """Submission time, which breaks price ties under time priority."""


class SlotRequest(Wire, frozen=True):
    """A member's request or offer in one slot."""

    nonce: Natural
    energy_wh: Natural
    """Energy at the open gate; 0 once the gate has cleared."""
    price_micro_per_kwh: Natural
    submitted_ms: Natural
    agreed_wh: Natural
    """Energy traded at earlier gates of the slot."""
    most_wh: Natural
    """Peak of traded plus ordered energy over all cleared gates. A buyer's contracts are settled
    relative to it, so requesting more than is needed gains nothing."""


class SupplyCall(Wire, frozen=True):
    """Call for offers, which is open between gate closure for requests and clearing."""

    requested_wh: Natural
    """Total energy requested by all members."""
    suggested_micro_per_kwh: Natural


class RecentTrades(Wire, frozen=True):
    """Inputs of the next suggested price."""

    prices_micro_per_kwh: list[Natural]
    """Mean prices of the last gates with trades, the latest last."""
    requested_wh: Natural
    """Energy requested at the last gate that had a request."""
    offered_wh: Natural
    """Energy offered at the last gate that had a request."""


NOTHING_RECENT = RecentTrades([], 0, 0)


def call_key(market: str, start_s: int) -> str:
    """Return the state key of a slot's open call for offers."""
    return f"call/{market}/{start_s}"


def recent_key(market: str) -> str:
    """Return the state key of a market's recent trades; absent before its first gate."""
    return f"recent/{market}"
