"""An in-memory ledger whose members request and offer energy."""

import msgspec
from tests.support.ledger_harness import LENGTH_S, MARKET, SLOT, Bench, Signed, genesis_with

from gridpact.core.model import AccountMode, Phase
from gridpact.ledger.rules.transactions import Kind
from gridpact.markets.requests.rules import DEFAULT_RULES, RequestRules, request_market
from gridpact.markets.requests.terms import (
    RecentTrades,
    RequestBody,
    RequestPayload,
    SupplyCall,
    call_key,
    recent_key,
)
from gridpact.node import SimulatedKeys

MOST = 280_000
"""Retail price minus the network fee in the default tariff."""


def request(
    bench: Bench,
    sender: str,
    energy_wh: int,
    price: int = MOST,
    *,
    kind: Kind = Kind.REQUEST,
    market: str = MARKET,
    slot_s: int = SLOT,
    submitted_ms: int = 0,
) -> Signed:
    body, payload = RequestBody(market, slot_s), RequestPayload(energy_wh, price, submitted_ms)
    return bench.write(sender, kind, body, payload)


def supply(bench: Bench, sender: str, energy_wh: int, price: int, **more: object) -> Signed:
    return request(bench, sender, energy_wh, price, kind=Kind.SUPPLY_OFFER, **more)


class RequestBench(Bench):
    """A request market with one open slot and postpaid members."""

    def __init__(self, *members: str, rules: RequestRules = DEFAULT_RULES) -> None:
        keys = SimulatedKeys(7)
        genesis = genesis_with(keys)
        markets = [request_market(MARKET, LENGTH_S, rules), *genesis.markets[1:]]
        super().__init__(msgspec.structs.replace(genesis, markets=markets), keys)
        self.members = members
        self.join(*members, mode=AccountMode.POSTPAID)
        self.open()

    def gate(
        self, requests: dict[str, tuple[int, int]], offers: dict[str, tuple[int, int]]
    ) -> None:
        """Run one round of requests and offers, given (energy, price) for each member."""
        if self.slot().phase == Phase.CLEARED:
            self.move(Phase.OPEN)
        self.accept(*(request(self, name, *asked) for name, asked in requests.items()))
        self.move(Phase.CLOSED)
        self.accept(*(supply(self, name, *asked) for name, asked in offers.items()))
        self.move(Phase.CLEARED)

    def settle(self, metered_wh: dict[str, int], last: Phase = Phase.FINAL) -> None:
        """Deliver and settle the slot with these net readings (+ is export, default 0)."""
        self.move(Phase.DELIVERED)
        net_wh = {name: metered_wh.get(name, 0) for name in self.members}
        self.accept(*(self.reading(name, max(0, -wh), max(0, wh)) for name, wh in net_wh.items()))
        self.walk(last)

    def call(self) -> SupplyCall | None:
        key = call_key(MARKET, SLOT)
        return self.value(key, SupplyCall) if self.entry(key) is not None else None

    def recent(self) -> RecentTrades:
        return self.value(recent_key(MARKET), RecentTrades)
