"""Verdict table rows for routes and trade paths, in a market with a known grid topology."""

from collections.abc import Callable
from typing import Any

import msgspec
from tests.support.ledger_harness import (
    AUDITOR,
    LENGTH_S,
    MARKET,
    OPERATOR,
    OTHER_MARKET,
    PRICES,
    SLOT,
    Bench,
)

from gridpact.core.codec import Wire
from gridpact.core.model import AccountMode, Phase
from gridpact.core.model.routes import PathPart, PathQueue, TradePaths
from gridpact.energy.routing import queue_hash
from gridpact.ledger.rules.paths import PathsPayload, Routes, RoutesPayload, SetRoutes
from gridpact.ledger.rules.transactions import Curtail, Kind

ROUTES = RoutesPayload(Routes([0, 1], [("line-7", 0, 1, 10_000, 40)]), [("ann", 0), ("dan", 1)])
SENT = PathsPayload(queue_hash(PathQueue([TradePaths(0, [PathPart(500, ["line-7"])])])))
"""Hash of the paths that carry 500 of the 600 Wh that Ann sells to Dan."""
PATH_BODIES: dict[Kind, tuple[Wire, Wire]] = {
    Kind.ROUTES: (SetRoutes(MARKET, 7), ROUTES),
    Kind.PATHS: (Curtail(MARKET, SLOT, 7), SENT),
}
NEXT_S, OPEN_S = SLOT + LENGTH_S, SLOT + 2 * LENGTH_S
"""Slot starts: one with the same trade and its paths already stated, and an open one."""
Make = Callable[..., Any]


def world() -> Bench:
    """Build the fixture: Ann sold to Dan in two slots, each curtailed by 100 Wh.

    The other market has no routes.
    """
    bench = Bench(rules=5)  # two markets have slots at the same time
    bench.join("ann", "dan", mode=AccountMode.POSTPAID)
    bench.accept(bench.write(OPERATOR, Kind.ROUTES, *PATH_BODIES[Kind.ROUTES]))
    bench.open(slots=3)
    for start_s in (SLOT, NEXT_S):
        bench.accept(
            bench.offer("ann", 100_000, 600, slot_s=start_s),
            bench.bid("dan", 200_000, 600, slot_s=start_s),
        )
    bench.walk(Phase.CLEARED, slots=2)
    bench.accept(*(bench.curtailment((0, 100, "line-7"), slot_s=at) for at in (SLOT, NEXT_S)))
    bench.move(Phase.DELIVERED, slots=2)
    bench.accept(state(bench, SENT, NEXT_S))
    bench.accept(bench.tariff(market=OTHER_MARKET))
    for phase in (Phase.OPEN, Phase.CLOSED, Phase.CLEARED, Phase.DELIVERED):
        bench.accept(bench.phase(phase, market=OTHER_MARKET))
    return bench


def state(bench: Bench, payload: PathsPayload, start_s: int = SLOT) -> tuple[bytes, bytes]:
    """Sign the operator's statement of a slot's path hash."""
    return bench.write(OPERATOR, Kind.PATHS, Curtail(MARKET, start_s, 0), payload)


def routes(make: Make, odd: Wire) -> list[Any]:
    """Rows of routes; `make` builds a row and `odd` is an invalid payload."""
    nowhere, here = SetRoutes("lv9", 0), SetRoutes(MARKET, 0)
    twice = msgspec.structs.replace(ROUTES, routes=Routes([], ROUTES.routes.branches * 2))
    return [
        make("expired, odd payload, no role, no market", AUDITOR, nowhere, odd, 0),
        make("odd payload, no role, no market", AUDITOR, nowhere, odd),
        make("no role, no market", AUDITOR, nowhere, twice),
        make("no market, a branch twice", OPERATOR, nowhere, twice),
        make("a branch twice", OPERATOR, here, twice),
        make(
            "members not by name",
            OPERATOR,
            here,
            RoutesPayload(Routes([], []), ROUTES.members[::-1]),
        ),
        make("", OPERATOR, here, ROUTES),
    ]


def paths(make: Make, odd: Wire) -> list[Any]:
    """Rows of path hashes."""
    none, other = Curtail("lv9", 1, 0), PathsPayload(bytes(32))
    return [
        make("expired, odd payload, no role, no slot", PRICES, none, odd, 0),
        make("odd payload, no role, no slot", PRICES, none, odd),
        make("no role, no slot", PRICES, none, other),
        make("no slot", OPERATOR, none, other),
        make("not delivered", OPERATOR, Curtail(MARKET, OPEN_S, 0), other),
        make("no routes, another hash", OPERATOR, Curtail(OTHER_MARKET, SLOT, 0), other),
        make("stated, another hash", OPERATOR, Curtail(MARKET, NEXT_S, 0), other),
        make("another hash", OPERATOR, Curtail(MARKET, SLOT, 0), other),
        make("", OPERATOR, Curtail(MARKET, SLOT, 0), SENT),
    ]


ROWS: dict[Kind, Callable[[Make, Wire], list[Any]]] = {Kind.ROUTES: routes, Kind.PATHS: paths}
