"""A chain in memory whose members order energy of several slots, which clear together."""

from __future__ import annotations

from collections.abc import Sequence
from random import Random

import msgspec
from tests.support.ledger_harness import (
    LENGTH_S,
    MARKET,
    OPERATOR,
    SLOT,
    TARIFF,
    Bench,
    Signed,
    genesis_with,
)

from gridpact.core.model import AccountMode, Phase, Side, SlotState, SlotTariff
from gridpact.ledger.kernel import Draft
from gridpact.ledger.rules.keys import position_key, slot_key
from gridpact.ledger.rules.transactions import Kind, PlaceOrder
from gridpact.markets.blocks.clearing import Block, Day
from gridpact.markets.blocks.ladder import Ladder
from gridpact.markets.blocks.terms import (
    Accepted,
    BlockPayload,
    Position,
    ProposalBody,
    Quote,
    QuotesPayload,
    block_market,
)
from gridpact.node import SimulatedKeys

LEAST, MOST = 80_000, 280_000
"""Feed-in tariff, and retail less the network fee."""


BAND = range(LEAST, MOST + 1)


def random_day(seed: int, slots: int = 4, blocks: int = 7) -> Day:
    """Return quotes and blocks, some linked, without a ledger."""
    chance = Random(seed)

    def price() -> int:
        return chance.randrange(80, 281) * 1000

    ladders = [
        Ladder(
            [
                (chance.choice(list(Side)), price(), chance.randrange(1, 20) * 100)
                for _ in range(chance.randrange(2, 12))
            ],
            BAND,
        )
        for _ in range(slots)
    ]
    found: list[Block] = []
    for place in range(blocks):
        length = chance.randrange(1, slots + 1)
        first = chance.randrange(slots - length + 1)
        found.append(
            Block(
                chance.choice(list(Side)),
                price(),
                first,
                [chance.randrange(1, 6) * 100 for _ in range(length)],
                chance.randrange(slots - length - first + 1),
                chance.choice([None, None, *range(place)]),
            )
        )
    return Day(ladders, found)


def at(slot: int) -> int:
    """Return the start of a slot of the day."""
    return SLOT + slot * LENGTH_S


def quotes(
    bench: Bench,
    sender: str,
    *energies_wh: int,
    price: int | None = None,
    slot: int = 0,
    market: str = MARKET,
) -> Signed:
    """Quote energy slot by slot, + to sell and - to buy, at the limit of each side."""
    payload = QuotesPayload(
        [
            Quote(
                Side.OFFER if wh > 0 else Side.BID,
                price if price is not None else LEAST if wh > 0 else MOST,
                abs(wh),
            )
            for wh in energies_wh
        ]
    )
    return bench.write(sender, Kind.SLOT_QUOTES, PlaceOrder(market, at(slot)), payload)


def block(
    bench: Bench,
    sender: str,
    *energy_wh: int,
    side: Side = Side.BID,
    price: int = MOST,
    slot: int = 0,
    later: int = 0,
    parent: int = 0,
    market: str = MARKET,
) -> Signed:
    payload = BlockPayload(side, price, list(energy_wh), later, parent)
    return bench.write(sender, Kind.BLOCK_ORDER, PlaceOrder(market, at(slot)), payload)


def proposal(
    bench: Bench,
    *accepted: int | tuple[int, int],
    sender: str = OPERATOR,
    market: str = MARKET,
    slot: int = 0,
) -> Signed:
    """Accept blocks by their place, with how much later they begin."""
    rows = [Accepted(*(one if isinstance(one, tuple) else (one, 0))) for one in accepted]
    return bench.write(sender, Kind.BLOCK_PROPOSAL, ProposalBody(market, at(slot), rows))


class BlockBench(Bench):
    """One such chain with the slots of a short day open."""

    def __init__(self, *members: str, slots: int = 4, prices: SlotTariff = TARIFF) -> None:
        keys = SimulatedKeys(7)
        genesis = genesis_with(keys)
        markets = [block_market(MARKET, LENGTH_S), *genesis.markets[1:]]
        super().__init__(msgspec.structs.replace(genesis, markets=markets), keys)
        self.members, self.slots = members, slots
        self.join(*members, mode=AccountMode.POSTPAID)
        self.accept(self.tariff(prices, slots=slots))
        self.day(Phase.OPEN)

    def day(self, *phases: Phase) -> None:
        """Walk all slots through phases."""
        for phase in phases:
            self.accept(self.phase(phase, slots=self.slots))

    @property
    def starts(self) -> range:
        return range(SLOT, at(self.slots), LENGTH_S)

    @property
    def draft(self) -> Draft:
        """Return the state to read from."""
        return Draft(self.application.state, 0)

    def state(self, slot: int) -> SlotState:
        return self.value(slot_key(MARKET, at(slot)), SlotState)

    def net_wh(self, name: str) -> list[int]:
        """Return what a member sells less what it buys, slot by slot."""
        keys = [position_key("positions", name, MARKET, at(slot)) for slot in range(self.slots)]
        return [self.value(key, Position).net_wh if self.entry(key) else 0 for key in keys]

    def settle(self, metered_wh: dict[str, Sequence[int]], last: Phase = Phase.FINAL) -> None:
        """Deliver the day: each meter sees a net energy in each slot, + = export, or nothing."""
        self.day(Phase.DELIVERED)
        for slot in range(self.slots):
            for name in self.members:
                wh = metered_wh[name][slot] if name in metered_wh else 0
                seen = self.reading(name, max(0, -wh), max(0, wh), slot_s=at(slot))
                self.accept(seen)
        way = (Phase.METERED, Phase.SETTLED, Phase.FINAL)
        self.day(*way[: way.index(last) + 1])
