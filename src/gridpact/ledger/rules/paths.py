"""Routing of traded energy: the operator submits a hash, which every replica recomputes.

The hash is in the private payload, so it reveals nothing about a slot's trades. A separate
transaction provides the branches and member connections that replicas need to recompute it.
"""

from collections.abc import Iterable
from functools import lru_cache
from typing import cast

from gridpact.core.codec import Hash, Name, Natural, Text, Wire, decode, encode
from gridpact.core.model import Phase, Side, SlotContracts, SlotState, Verdict
from gridpact.core.model.grid import BusTrade
from gridpact.core.model.routes import RouteBranch, RouteNetwork
from gridpact.energy.routing import Ways, queue_hash, route_greedily
from gridpact.ledger.kernel import Draft, Privacy, account_key, owner_of
from gridpact.ledger.rules.calendar import end_of_slot_s
from gridpact.ledger.rules.genesis import Market
from gridpact.ledger.rules.interfaces import Call, DeferredContext, Rules
from gridpact.ledger.rules.keys import Leaf, of_slot, position_group, slot_key
from gridpact.ledger.rules.terms import StateReader
from gridpact.ledger.rules.transactions import Curtail

CACHED_NETWORKS_MAX = 4
"""Number of networks whose routes are cached; all slots of a market share one network."""


class SetRoutes(Wire, frozen=True):
    """Sets the network over which a market's energy is routed, from the next barrier."""

    market: Name
    submitted_ms: Natural


class Routes(Wire, frozen=True):
    """The busbars and branches of a network."""

    busbars: list[Natural]
    """Energized busbars."""
    branches: list[tuple[Text, Natural, Natural, Natural, Natural]]
    """Branches as (id, busbar, busbar, limit in W per direction, losses in ppm per MW), by id."""


class Connection(Wire, frozen=True):
    """A member's connection point, which is personal data."""

    busbar: Natural


class RoutesPayload(Wire, frozen=True):
    """The network and the members' connection points."""

    routes: Routes
    members: list[tuple[Name, Natural]]
    """Pairs of member and busbar, sorted by name; members without supply are omitted."""


class PathsPayload(Wire, frozen=True):
    """The `routing.queue_hash` of the paths of a slot's trades."""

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
    """Return the key of a slot's path hash."""
    return f"paths/{market}/{start_s}"


def connection_key(member: str, market: str) -> str:
    """Return the key of a member's connection point."""
    return f"connection/{member}/{market}"


def members_of(payload: RoutesPayload) -> list[str]:
    """Return the members whose grid connection points the payload lists."""
    return [name for name, _ in payload.members]


def set_routes(call: Call, body: SetRoutes, payload: RoutesPayload) -> Verdict:
    """Submit a network for the next barrier. Rejections: UNKNOWN_MARKET, ROUTES_WRONG."""
    if body.market not in call.rules.markets:
        return Verdict.UNKNOWN_MARKET
    for names in ([branch[0] for branch in payload.routes.branches], members_of(payload)):
        if names != sorted(set(names)):
            return Verdict.ROUTES_WRONG
    return Verdict.ACCEPTED


def apply_set_routes(claimed: DeferredContext, body: SetRoutes, payload: RoutesPayload) -> Verdict:
    """Replace the market's branches and connections. Rejections: UNKNOWN_PARTY."""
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
    """Submit the path hash of a delivered slot. Rejections: those of `apply_state_paths`."""
    return _validate(call.draft, call.rules, body, payload)


def apply_state_paths(claimed: DeferredContext, body: Curtail, payload: PathsPayload) -> Verdict:
    """Store the path hash.

    Rejections: UNKNOWN_SLOT, NOT_DELIVERED, ROUTES_MISSING, PATHS_KNOWN, PATHS_WRONG.
    """
    verdict = _validate(claimed.draft, claimed.rules, body, payload)
    if verdict == Verdict.ACCEPTED:
        key = paths_key(body.market, body.slot_start_s)
        claimed.draft.put(key, payload, claimed.salt)
    return verdict


def contradicts(draft: Draft, rules: Rules, body: Curtail, payload: PathsPayload) -> bool:
    """Return whether this replica computes a different hash and must therefore withhold its vote.

    Source: [WANG24], 3.3.2: a delegate approves a block if its own hash is the same.
    """
    return _validate(draft, rules, body, payload) == Verdict.PATHS_WRONG


def _validate(draft: Draft, rules: Rules, body: Curtail, payload: PathsPayload) -> Verdict:
    slot = draft.get(slot_key(body.market, body.slot_start_s), SlotState)
    if slot is None:
        return Verdict.UNKNOWN_SLOT
    if slot.phase != Phase.DELIVERED:
        return Verdict.NOT_DELIVERED
    if draft.entry(routes_key(body.market)) is None:
        return Verdict.ROUTES_MISSING
    if draft.entry(paths_key(body.market, body.slot_start_s)) is not None:
        return Verdict.PATHS_KNOWN
    keys = draft.group(position_group("contracts", body.market, body.slot_start_s))
    expected = compute_paths(draft, rules.markets[body.market], body.slot_start_s, keys)
    return Verdict.ACCEPTED if expected == payload else Verdict.PATHS_WRONG


def compute_paths(
    state: StateReader, market: Market, start_s: int, keys: Iterable[str]
) -> PathsPayload | None:
    """Return the path hash of a slot, given the keys of its contracts; None if they do not fit."""
    routes = state.get(routes_key(market.market), Routes)
    if routes is None:
        return None
    length_s = end_of_slot_s(state, market, start_s) - start_s
    trades = _list_trades(state, market.market, keys)
    routing = route_greedily(_route_table(encode(routes)), trades, length_s)
    return None if routing.undelivered else PathsPayload(queue_hash(routing.queue))


def _list_trades(state: StateReader, market: str, keys: Iterable[str]) -> list[BusTrade]:
    """Return each trade net of curtailment, read from the seller's contract."""

    def bus(member: str) -> str:
        connection = state.get(connection_key(member, market), Connection)
        return "" if connection is None else str(connection.busbar)

    return [
        BusTrade(
            str(contract.trade),
            bus(owner_of(key)),
            bus(contract.counterparty),
            contract.energy_wh - contract.curtailed_wh,
            contract.trade,
        )
        for key in keys
        for contract in cast("SlotContracts", state.get(key, SlotContracts)).contracts
        if contract.side == Side.OFFER
    ]


@lru_cache(maxsize=CACHED_NETWORKS_MAX)
def _route_table(routes: bytes) -> Ways:
    """Return the routes of an encoded network, with buses named by busbar number."""
    network = decode(Routes, routes)
    branches = tuple(RouteBranch(*branch) for branch in network.branches)
    return Ways(RouteNetwork({str(busbar): busbar for busbar in network.busbars}, branches))
