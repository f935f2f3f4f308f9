"""Requests and offers as they are sent, and what the state holds of them."""

from __future__ import annotations

from gridpact.core.codec import Name, Natural, Quantity, Wire
from gridpact.core.model import Side

WHAT = {Side.BID: "requests", Side.OFFER: "supplies"}
"""State entries of each side."""


class RequestBody(Wire, frozen=True):
    """What everybody sees of a request or an offer."""

    market: Name
    slot_start_s: Natural


class RequestPayload(Wire, frozen=True):
    """Energy at a price."""

    energy_wh: Quantity
    price_micro_per_kwh: Quantity
    """Of a request the most that its sender pays, before the network fee; of an offer what its
    sender gets, before it too."""
    submitted_ms: Natural
    """Decides among equal prices where the market serves the earlier first."""


class Asked(Wire, frozen=True):
    """What a member requests in a slot, or what it offers."""

    nonce: Natural
    energy_wh: Natural
    """At the gate that is open; 0 when the gate is over."""
    price_micro_per_kwh: Natural
    submitted_ms: Natural
    agreed_wh: Natural
    """Traded at earlier gates of the slot."""
    most_wh: Natural
    """The most that was agreed and asked for at once, over all gates that are over. Contracts of a
    buyer count in proportion to it, so requesting more than is needed gains nothing."""


class SupplyCall(Wire, frozen=True):
    """What suppliers answer between the gate of requests and the clearing."""

    requested_wh: Natural
    """By all members together."""
    suggested_micro_per_kwh: Natural


class RecentTrades(Wire, frozen=True):
    """What the next suggested price follows from."""

    prices_micro_per_kwh: list[Natural]
    """Mean prices of the last gates with trades, the latest last."""
    requested_wh: Natural
    """At the last gate with a request."""
    offered_wh: Natural
    """The same."""


NOTHING_RECENT = RecentTrades([], 0, 0)


def call_key(market: str, start_s: int) -> str:
    """Demand and suggested price of a slot while offers are taken."""
    return f"call/{market}/{start_s}"


def recent_key(market: str) -> str:
    """RecentTrades prices of a market; absent before its first gate."""
    return f"recent/{market}"
