"""An in-memory ledger with block orders, whose slots are cleared together."""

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
    AcceptedBlock,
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
    rng = Random(seed)

    def price() -> int:
        return rng.randrange(80, 281) * 1000

    ladders = [
        Ladder(
            [
                (rng.choice(list(Side)), price(), rng.randrange(1, 20) * 100)
                for _ in range(rng.randrange(2, 12))
            ],
            BAND,
        )
        for _ in range(slots)
    ]
    orders: list[Block] = []
    for index in range(blocks):
        length = rng.randrange(1, slots + 1)
        first = rng.randrange(slots - length + 1)
        orders.append(
            Block(
                rng.choice(list(Side)),
                price(),
                first,
                [rng.randrange(1, 6) * 100 for _ in range(length)],
                rng.randrange(slots - length - first + 1),
                rng.choice([None, None, *range(index)]),
            )
        )
    return Day(ladders, orders)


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
    """Sign a proposal that accepts blocks, each given as an index or as (index, delay in slots)."""
    rows = [
        AcceptedBlock(*(choice if isinstance(choice, tuple) else (choice, 0)))
        for choice in accepted
    ]
    return bench.write(sender, Kind.BLOCK_PROPOSAL, ProposalBody(market, at(slot), rows))


class BlockBench(Bench):
    """A block order market with the slots of a short day open."""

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
        """Move all slots through these phases."""
        for phase in phases:
            self.accept(self.phase(phase, slots=self.slots))

    @property
    def starts(self) -> range:
        return range(SLOT, at(self.slots), LENGTH_S)

    @property
    def draft(self) -> Draft:
        """A view of the current state, for reading."""
        return Draft(self.application.state, 0)

    def state(self, slot: int) -> SlotState:
        return self.value(slot_key(MARKET, at(slot)), SlotState)

    def net_wh(self, name: str) -> list[int]:
        """Return a member's net traded energy in each slot; + is a sale."""
        keys = [position_key("positions", name, MARKET, at(slot)) for slot in range(self.slots)]
        return [self.value(key, Position).net_wh if self.entry(key) else 0 for key in keys]

    def settle(self, metered_wh: dict[str, Sequence[int]], last: Phase = Phase.FINAL) -> None:
        """Deliver and settle the day with these net readings; + is export, and the default is 0."""
        self.day(Phase.DELIVERED)
        for slot in range(self.slots):
            for name in self.members:
                wh = metered_wh[name][slot] if name in metered_wh else 0
                reading = self.reading(name, max(0, -wh), max(0, wh), slot_s=at(slot))
                self.accept(reading)
        phases = (Phase.METERED, Phase.SETTLED, Phase.FINAL)
        self.day(*phases[: phases.index(last) + 1])
