"""Transactions of grid limits, with their golden cases."""

from msgspec.structs import replace
from tests.support.ledger_harness import (
    AUDITOR,
    DAY,
    LENGTH_S,
    MARKET,
    OPERATOR,
    SLOT,
    Bench,
    genesis_with,
    with_one_seat,
)
from tests.support.timetables import TERMS, with_terms

from gridpact.core.model import Role, Side
from gridpact.ledger.grid.handlers import Bottleneck, DeclareGridRules, LimitsPayload, PublishLimits
from gridpact.ledger.orderbook.rules import book_market
from gridpact.ledger.rules.grid_limits import (
    Cause,
    Congestion,
    GridCheck,
    GridRules,
    Limit,
    MemberLimits,
)
from gridpact.ledger.rules.transactions import Kind
from gridpact.node import SimulatedKeys

GRID_OPERATOR = "gridco"
RULES = GridRules(enabled=1, voltage_permille=100, loading_percent=100, guaranteed_w=500)
LIMIT = Limit(SLOT, SLOT + 2 * LENGTH_S, Side.OFFER, 4_000, Cause.VOLTAGE)
LIMITS = LimitsPayload(["ann", "bob"], [Bottleneck(LIMIT, "bus-7", b"\x01")])
"""Ann may export 1,000 Wh in each of the first two slots."""
GRID_BODIES = {
    Kind.GRID_RULES: (DeclareGridRules(MARKET, RULES), None),
    Kind.GRID_LIMITS: (PublishLimits(MARKET, DAY, 7), LIMITS),
}
GRID_VALUES = (
    RULES,
    MemberLimits([LIMIT]),
    GridCheck([Congestion(SLOT, SLOT + LENGTH_S, Side.BID, Cause.LINE, "line-7", 5)]),
)


def build_genesis(parties=()):
    """Return the genesis of a real market with a grid model and three validators."""
    genesis = genesis_with(SimulatedKeys(7), parties=[(GRID_OPERATOR, Role.GRID_COMPANY), *parties])
    markets = [book_market(MARKET, LENGTH_S)]
    return with_terms(replace(genesis, network="csv:grid", markets=markets), TERMS)


def world():
    return Bench(with_one_seat(build_genesis()))


def _rule_rows(make, _):
    nowhere = DeclareGridRules("lv9", RULES)
    return [
        make("no role, no market", AUDITOR, nowhere),
        make("no market", OPERATOR, nowhere),
        make("", OPERATOR, DeclareGridRules(MARKET, RULES)),
    ]


def _limit_rows(make, odd):
    nowhere = PublishLimits("lv9", DAY, 0)
    return [
        make("odd payload, no role, no market", OPERATOR, nowhere, odd),
        make("no role, no market", OPERATOR, nowhere, LIMITS),
        make("no market", GRID_OPERATOR, nowhere, LIMITS),
        make("no grid limits", GRID_OPERATOR, PublishLimits(MARKET, DAY, 0), LIMITS),
    ]


ROWS = {Kind.GRID_RULES: _rule_rows, Kind.GRID_LIMITS: _limit_rows}
