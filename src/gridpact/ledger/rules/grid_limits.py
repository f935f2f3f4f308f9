"""The stored limits of members' connections, and the functions that read them.

A day's limits are published before the day opens and never change. No order or contract can
therefore precede a limit, and obeying one never causes a default.
"""

from collections.abc import Iterable
from enum import IntEnum
from typing import Annotated, Literal, Protocol

from msgspec import Meta

from gridpact.core.codec import Natural, Quantity, Text, Wire
from gridpact.core.model import Side, SlotState
from gridpact.core.units import SECONDS_PER_HOUR, floor_divide
from gridpact.ledger.rules.calendar import end_of_slot_s
from gridpact.ledger.rules.genesis import Market
from gridpact.ledger.rules.keys import slot_key
from gridpact.ledger.rules.terms import StateReader

GUARANTEED_MIN_W = 100
"""Lowest guaranteed power, so that no duty key can shut a member out of the market."""


class Cause(IntEnum):
    """The operating limit that would be broken without a connection limit."""

    LINE = 1
    TRANSFORMER = 2
    VOLTAGE = 3


class GridRules(Wire, frozen=True):
    """A market's choice of grid limits, with the operating limits of its grid."""

    enabled: Literal[0, 1]
    voltage_permille: Annotated[int, Meta(ge=10, le=200)]
    """Allowed deviation from the nominal voltage, in either direction."""
    loading_percent: Annotated[int, Meta(ge=10, le=150)]
    """Allowed current of lines and transformers, relative to their rating."""
    guaranteed_w: Annotated[int, Meta(ge=GUARANTEED_MIN_W, le=1_000_000)]
    """Power below which no connection is limited."""


class Limit(Wire, frozen=True):
    """The highest mean power of a connection in each of some consecutive slots."""

    start_s: Natural
    end_s: Natural
    side: Side
    """OFFER limits the export, and BID the import."""
    limit_w: Quantity
    cause: Cause


class MemberLimits(Wire, frozen=True):
    """A member's limits of one day, by start. They stay as long as the day can be corrected."""

    limits: list[Limit]


class Congestion(Wire, frozen=True):
    """A place and time at which the forecast flows would break an operating limit."""

    start_s: Natural
    end_s: Natural
    side: Side
    cause: Cause
    element: Text
    """Id of the branch or bus; empty if it is unknown."""
    connections: Natural
    """Number of connections that are limited for it."""


class GridCheck(Wire, frozen=True):
    """The record that a day's flows were checked, with the congestion that was found."""

    congestion: list[Congestion]


class KeyReader(StateReader, Protocol):
    """A state that can also list its keys, such as a view of a ledger."""

    def keys(self, prefix: str) -> list[str]:
        """Return the keys that start with a prefix, sorted."""


def grid_rules_key(market: str) -> str:
    """Return the key of a market's `GridRules`; it is absent unless the option was chosen."""
    return f"grid-rules/{market}"


def limits_key(owner: str, market: str, day: str) -> str:
    """Return the key of a member's `MemberLimits`; it is absent on a day without limits."""
    return f"grid-limits/{owner}/{market}/{day}"


def grid_check_key(market: str, day: str) -> str:
    """Return the key of a day's `GridCheck`."""
    return f"grid-check/{market}/{day}"


def has_grid_limits(state: StateReader, market: str) -> bool:
    """Return whether the grid operator checks a market's coming days."""
    rules = state.get(grid_rules_key(market), GridRules)
    return rules is not None and bool(rules.enabled)


def awaits_grid_check(state: StateReader, market: str, day: str) -> bool:
    """Return whether a day should get limits, and has not been checked."""
    return has_grid_limits(state, market) and not state.get(grid_check_key(market, day), GridCheck)


def list_limits(view: KeyReader, market: str, member: str, from_s: int = 0) -> list[Limit]:
    """Return a member's limits that end after a time, in chronological order."""
    days = (view.get(key, MemberLimits) for key in view.keys(limits_key(member, market, "")))
    return [limit for day in days if day for limit in day.limits if limit.end_s > from_s]


def find_limit_wh(limits: Iterable[Limit], slot: range, side: Side) -> int | None:
    """Return the energy that limits allow in a slot, given its Unix seconds; None if unlimited."""
    for limit in limits:
        if limit.side == side and limit.start_s <= slot.start < limit.end_s:
            return floor_divide(limit.limit_w * len(slot), SECONDS_PER_HOUR)
    return None


def read_connection_limit_wh(
    state: StateReader, market: Market, member: str, start_s: int, side: Side
) -> int | None:
    """Return the energy that a member may export or import in an opened slot; None if unlimited."""
    if state.get(grid_rules_key(market.market), GridRules) is None:
        return None
    slot = state.get(slot_key(market.market, start_s), SlotState)
    key = slot and limits_key(member, market.market, slot.tariff.billing_day)
    if not key or (stored := state.get(key, MemberLimits)) is None:
        return None
    return find_limit_wh(stored.limits, range(start_s, end_of_slot_s(state, market, start_s)), side)
