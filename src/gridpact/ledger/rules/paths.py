"""Paths of traded energy: the operator states their hash, and every replica works it out itself.

The hash tells nobody but those who hold its payload anything about a slot's trades. Replicas need
the branches and who is connected where for it, which come in a transaction of their own.
"""

from __future__ import annotations

from functools import lru_cache

from gridpact.core.codec import Hash, Name, Natural, Text, Wire, decode, encode
from gridpact.core.model import Phase, Side, SlotContracts, SlotState, Verdict
from gridpact.core.model.grid import BusTrade
from gridpact.core.model.routes import RouteBranch, RouteNetwork
from gridpact.energy.routing import Ways, queue_hash, route_greedily
from gridpact.ledger.kernel import Draft, Privacy, account_key, owner_of
from gridpact.ledger.rules.calendar import end_of_slot_s
from gridpact.ledger.rules.interfaces import Call, Claimed, Rules
from gridpact.ledger.rules.keys import Leaf, of_slot, position_group, slot_key
from gridpact.ledger.rules.transactions import Curtail

KEPT_MAX = 4
"""Networks whose ways are kept in memory; they are the same for all slots of a market."""


class SetRoutes(Wire, frozen=True):
    """Over which branches a market's energy can go. In force from the next barrier."""

    market: Name
    submitted_ms: Natural


class Routes(Wire, frozen=True):
    """The branches of a network, and what they join."""

    busbars: list[Natural]
    """Those with supply."""
    branches: list[tuple[Text, Natural, Natural, Natural, Natural]]
    """(id, busbar, busbar, W that it may carry in each direction, ppm that it loses for each MW),
    by id."""


class Connection(Wire, frozen=True):
    """Where a member is connected, which is its own affair."""

    busbar: Natural


class RoutesPayload(Wire, frozen=True):
    """The branches, and where members are connected."""

    routes: Routes
    members: list[tuple[Name, Natural]]
    """(member, its busbar), by name; who has no supply is missing."""


class PathsPayload(Wire, frozen=True):
    """What the paths of a slot's trades hash to: see `routing.queue_hash`."""

    queue_hash: Hash


LEAVES = (
    Leaf("routes", Routes, Privacy.SEALED),
    Leaf("connection", Connection, Privacy.OWNED, of_slot),
    Leaf("paths", PathsPayload, Privacy.SEALED),
)


def routes_key(market: str) -> str:
    """Return the key of a market's network."""
    return f"routes/{market}"


def paths_key(market: str, start_s: int) -> str:
    """Return the key of what a slot's paths hash to."""
    return f"paths/{market}/{start_s}"


def connection_key(member: str, market: str) -> str:
    """Return the key of where a member is connected."""
    return f"connection/{member}/{market}"


def members_of(payload: RoutesPayload) -> list[str]:
    """Return whom such a payload is about."""
    return [name for name, _ in payload.members]


def set_routes(call: Call, body: SetRoutes, payload: RoutesPayload) -> Verdict:
    """Let other branches count from the next barrier on. Refusals: UNKNOWN_MARKET, ROUTES_WRONG."""
    if body.market not in call.rules.markets:
        return Verdict.UNKNOWN_MARKET
    for names in ([one[0] for one in payload.routes.branches], members_of(payload)):
        if names != sorted(set(names)):
            return Verdict.ROUTES_WRONG
    return Verdict.ACCEPTED


def apply_set_routes(claimed: Claimed, body: SetRoutes, payload: RoutesPayload) -> Verdict:
    """Note branches and connections in place of those before. Refusal: UNKNOWN_PARTY."""
    draft, market = claimed.draft, body.market
    if any(draft.entry(account_key(name)) is None for name in members_of(payload)):
        return Verdict.UNKNOWN_PARTY
    for key in draft.group(f"connection/{market}"):
        draft.delete(key)
    for name, busbar in payload.members:
        draft.put(connection_key(name, market), Connection(busbar))
    draft.put(routes_key(market), payload.routes, claimed.salt)
    return Verdict.ACCEPTED


def state_paths(call: Call, body: Curtail, payload: PathsPayload) -> Verdict:
    """State what the paths of a delivered slot hash to. Refusals: as of `apply_state_paths`."""
    return _judge(call.draft, call.rules, body, payload)


def apply_state_paths(claimed: Claimed, body: Curtail, payload: PathsPayload) -> Verdict:
    """Note the hash.

    Refusals: UNKNOWN_SLOT, NOT_DELIVERED, ROUTES_MISSING, PATHS_KNOWN, PATHS_WRONG.
    """
    verdict = _judge(claimed.draft, claimed.rules, body, payload)
    if verdict == Verdict.ACCEPTED:
        key = paths_key(body.market, body.slot_start_s)
        claimed.draft.put(key, payload, claimed.salt)
    return verdict


def contradicts(draft: Draft, rules: Rules, body: Curtail, payload: PathsPayload) -> bool:
    """Return whether this replica has worked out another hash, so that it must not vote for this.

    Source: [WANG24], 3.3.2: a delegate approves a block if its own hash is the same.
    """
    return _judge(draft, rules, body, payload) == Verdict.PATHS_WRONG


def _judge(draft: Draft, rules: Rules, body: Curtail, payload: PathsPayload) -> Verdict:
    slot = draft.get(slot_key(body.market, body.slot_start_s), SlotState)
    if slot is None:
        return Verdict.UNKNOWN_SLOT
    if slot.phase != Phase.DELIVERED:
        return Verdict.NOT_DELIVERED
    routes = draft.get(routes_key(body.market), Routes)
    if routes is None:
        return Verdict.ROUTES_MISSING
    if draft.entry(paths_key(body.market, body.slot_start_s)) is not None:
        return Verdict.PATHS_KNOWN
    start_s = body.slot_start_s
    length_s = end_of_slot_s(draft, rules.markets[body.market], start_s) - start_s
    found = route_greedily(_ways(encode(routes)), _trades(draft, body), length_s)
    same = not found.undelivered and queue_hash(found.queue) == payload.queue_hash
    return Verdict.ACCEPTED if same else Verdict.PATHS_WRONG


def _trades(draft: Draft, body: Curtail) -> list[BusTrade]:
    """Return what was to be delivered of each trade, from its seller's copy."""

    def bus(member: str) -> str:
        held = draft.get(connection_key(member, body.market), Connection)
        return "" if held is None else str(held.busbar)

    return [
        BusTrade(
            str(sold.trade),
            bus(owner_of(key)),
            bus(sold.counterparty),
            sold.energy_wh - sold.curtailed_wh,
            sold.trade,
        )
        for key in draft.group(position_group("contracts", body.market, body.slot_start_s))
        for sold in draft.require(key, SlotContracts).contracts
        if sold.side == Side.OFFER
    ]


@lru_cache(maxsize=KEPT_MAX)
def _ways(routes: bytes) -> Ways:
    """Return the ways over branches; buses are named after their busbars."""
    network = decode(Routes, routes)
    branches = tuple(RouteBranch(*branch) for branch in network.branches)
    return Ways(RouteNetwork({str(busbar): busbar for busbar in network.busbars}, branches))
