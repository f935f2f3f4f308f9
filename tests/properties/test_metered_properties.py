"""Under metered settlement, nobody pays more than without the market.

Method: random slots run on a ledger, each with its own tariff: time-of-use, without a price band,
or with a negative feed-in price. Orders are unrelated to the readings, and some are sealed and
never revealed. Members may buy at one gate and sell at the next. Trades are curtailed, and readings
arrive late. Each bill is then compared with the same readings at the tariff, and the total gain
with the value of the shared energy. Mutants with one fault must fail these checks.
"""

from collections import defaultdict
from collections.abc import Callable
from dataclasses import dataclass, field
from random import Random
from typing import Any

import msgspec
import pytest
from tests.support.ledger_harness import (
    LENGTH_S,
    MARKET,
    PRICES,
    SLOT,
    UNIT,
    Bench,
    Signed,
    genesis_with,
    settled_by,
)

from gridpact.core.errors import InvariantError
from gridpact.core.model import (
    AccountMode,
    BillLine,
    CreditNote,
    FeePayer,
    Phase,
    Reading,
    Settlement,
    SharedEnergy,
    Side,
    SlotTariff,
    Verdict,
)
from gridpact.ledger.orderbook.rules import book_rules
from gridpact.ledger.rules.keys import credit_key, shared_key
from gridpact.ledger.rules.postings import SlotPostings
from gridpact.ledger.rules.transactions import Kind, OrderPayload, SetDayTariff
from gridpact.ledger.settlement import Registers, deliverable_wh
from gridpact.ledger.settlement.network_fees import price_limits
from gridpact.markets.order_book.ledger import metered_volume
from gridpact.node import SimulatedKeys

MEMBERS = ("ann", "bob", "dan", "eve", "zoe")
METERS = {name: (f"{name}.meter",) for name in MEMBERS} | {"zoe": ("zoe.meter", "zoe.b")}
DAY = "2023-11-14"
TARIFFS = [
    SlotTariff(320_000, 80_000, 50_000, "north", DAY),
    SlotTariff(380_001, 80_000, 50_000, "north", DAY),
    SlotTariff(120_000, 80_000, 50_000, "north", DAY),
    SlotTariff(320_000, -20_001, 0, "north", DAY),
    SlotTariff(80_000, 320_000, 50_000, "north", DAY),
]
"""Tariffs: normal, evening, empty price band, negative feed-in, and feed-in above retail."""
DEPOSIT = UNIT // 100
SEEDS = range(6)
PAYERS = (FeePayer.BUYER, FeePayer.SELLER, FeePayer.SHARED)


@dataclass
class Day:
    """One slot for each tariff, and the last reading of each meter in it."""

    chance: Random
    sealed: bool
    gates: int = 1
    payer: FeePayer = FeePayer.BUYER
    seen: dict[tuple[int, str], Registers] = field(default_factory=dict)
    bench: Bench = field(init=False)

    def __post_init__(self) -> None:
        keys = SimulatedKeys(7)
        genesis = genesis_with(keys, sealed_deposit_nano=DEPOSIT * self.sealed)
        genesis = settled_by(Settlement.METERED, genesis)
        market = genesis.markets[0]
        rules = msgspec.structs.replace(book_rules(market), fee_payer=self.payer)
        markets = [msgspec.structs.replace(market, rules=rules), *genesis.markets[1:]]
        self.bench = Bench(msgspec.structs.replace(genesis, markets=markets), keys)

    def play(self) -> None:
        """Run the day from registration to the end of corrections."""
        bench = self.bench
        for member in MEMBERS:
            bench.accept(
                bench.register(member, AccountMode.POSTPAID),
                *(bench.meter(member, meter) for meter in METERS[member]),
            )
        bench.accept(*(self._tariff(place) for place in range(len(TARIFFS))))
        for _ in range(self.gates):
            self._move(Phase.OPEN)
            orders = self._orders()
            self._move(Phase.CLOSED)
            if self.sealed:
                shown = [entry for entry in orders if self.chance.random() < 0.8]
                bench.decide(*(bench.reveal(*order, slot_s=start_s) for start_s, order in shown))
                self._move(Phase.REVEALED)
            self._move(Phase.CLEARED)
        for start_s in self.starts:
            cuts = [(trade, self.chance.choice([1, 50]), "line-7") for trade in range(2)]
            bench.decide(*(bench.curtailment(cut, slot_s=start_s) for cut in cuts))
        self._move(Phase.DELIVERED)
        bench.accept(*self._readings(1, 1.0))
        self._move(Phase.METERED)
        self._move(Phase.SETTLED)
        self.check()
        bench.accept(*self._readings(2, 0.3))
        self._move(Phase.FINAL)
        self.check()

    @property
    def starts(self) -> range:
        return range(SLOT, SLOT + len(TARIFFS) * LENGTH_S, LENGTH_S)

    def _tariff(self, place: int) -> Signed:
        body = SetDayTariff(MARKET, self.starts[place], 1, LENGTH_S, TARIFFS[place], 0)
        return self.bench.write(PRICES, Kind.DAY_TARIFF, body)

    def _move(self, phase: Phase) -> None:
        self.bench.move(phase, slots=len(TARIFFS))

    def _orders(self) -> list[tuple[int, tuple[str, int, OrderPayload]]]:
        """Submit random orders and return (slot, (member, nonce, order)) for each."""
        chance, bench, taken = self.chance, self.bench, []
        for start_s, tariff in zip(self.starts, TARIFFS, strict=True):
            low, high = price_limits(self.payer, tariff)
            low = max(0, low)
            for member in MEMBERS * 2:
                price, side = chance.randint(low, max(low, high)), chance.choice(list(Side))
                order = OrderPayload(side, price, chance.choice([1, 99, 700, 5_000]), price, 0)
                sent = (
                    bench.seal(member, order, slot_s=start_s)
                    if self.sealed
                    else bench.order(member, side, price, order.energy_wh, slot_s=start_s)
                )
                (verdict,) = bench.told(sent)
                full = verdict == Verdict.TOO_MANY_ORDERS and self.gates > 1
                assert self.sealed or full or (verdict == Verdict.ACCEPTED) == (low < high)
                taken.append((start_s, (member, bench.party(member).nonce, order)))
        return taken

    def _readings(self, version: int, share: float) -> list[Signed]:
        sent = []
        for start_s in self.starts:
            for member, meters in METERS.items():
                for meter in meters:
                    if self.chance.random() < share:
                        took, gave = (self.chance.choice([0, 0, 70, 333, 2_001]) for _ in range(2))
                        self.seen[start_s, meter] = Registers(gave, took)
                        sent.append(
                            self.bench.reading(
                                member, took, gave, meter=meter, version=version, slot_s=start_s
                            )
                        )
        return sent

    def check(self) -> None:
        """Check all bills against the readings so far."""
        alone: dict[str, int] = defaultdict(int)
        worth = 0
        for start_s, tariff in zip(self.starts, TARIFFS, strict=True):
            surplus_wh = need_wh = 0
            for member, meters in METERS.items():
                for meter in meters:
                    seen = self.seen[start_s, meter]
                    alone[member] += seen.surplus_wh * tariff.feed_in_micro_per_kwh
                    alone[member] -= seen.need_wh * tariff.retail_micro_per_kwh
                    surplus_wh += seen.surplus_wh
                    need_wh += seen.need_wh
            room = tariff.retail_micro_per_kwh - tariff.network_fee_micro_per_kwh
            room = max(0, room - tariff.feed_in_micro_per_kwh)
            worth += min(surplus_wh, need_wh) * room
            shared = self.bench.value(shared_key(MARKET, start_s), SharedEnergy)
            shared_wh = min(surplus_wh, need_wh) if room else 0
            told = shared.surplus_wh, shared.need_wh, shared.shared_wh
            assert told == (surplus_wh, need_wh, shared_wh)
        billed = {member: self._billed_nano(member) for member in MEMBERS}
        lost = sum(self.bench.bill(member).lost_deposits_nano for member in MEMBERS)
        assert all(billed[member] >= alone[member] for member in MEMBERS), "somebody pays more"
        gained = sum(billed.values()) - sum(alone.values()) + self.bench.system("fund") + lost
        assert gained == worth, "the gain is not what was shared"

    def _billed_nano(self, member: str) -> int:
        """Return a member's total billed amount, excluding forfeited deposits."""
        bill = self.bench.bill(member)
        note = self.bench.entry(credit_key(member, DAY))
        change = note.value.change.total_nano if note and isinstance(note.value, CreditNote) else 0
        return bill.total_nano - bill.lost_deposits_nano + change


@pytest.mark.parametrize("sealed", [False, True])
@pytest.mark.parametrize("seed", SEEDS)
def test_nobody_pays_more_and_the_gain_equals_the_shared_value(seed: int, sealed: bool) -> None:
    """Source: the theorem of docs/adr/markets.md."""
    day = Day(Random(seed), sealed, 1 + seed % 3, PAYERS[seed // 2 % 3])
    day.play()
    assert all(day.bench.account(member)[1] == 0 for member in MEMBERS)


# Mutants

Patch = pytest.MonkeyPatch


def registers_by_their_difference(patch: Patch) -> None:
    honest = metered_volume.registers_of

    def net_registers(readings: list[Reading]) -> Registers:
        net_wh = honest(readings).surplus_wh - honest(readings).need_wh
        return Registers(max(0, net_wh), max(0, -net_wh))

    patch.setattr(metered_volume, "registers_of", net_registers)


def contracts_that_are_firm(patch: Patch) -> None:
    def in_full(*arguments: object) -> dict[int, int]:
        contracts = arguments[3]
        assert isinstance(contracts, dict)
        return {
            contract.trade: deliverable_wh(contract)
            for held in contracts.values()
            for contract in held
        }

    patch.setattr(metered_volume, "_counted_wh", in_full)


def a_price_beyond_the_band(patch: Patch) -> None:
    """Price shared energy at retail, so that the network fee comes on top."""
    honest = metered_volume.exchange_lines

    def at_retail(*arguments: Any) -> list[BillLine]:
        return honest(*arguments[:4], 2 * arguments[5].retail_micro_per_kwh, arguments[5])

    patch.setattr(metered_volume, "exchange_lines", at_retail)


def late_readings_that_settle_nothing(patch: Patch) -> None:
    patch.setattr(SlotPostings, "correct", lambda *_: None)


def late_readings_that_settle_one_member(patch: Patch) -> None:
    honest = SlotPostings.replace

    def replace(
        self: SlotPostings, owner: str, before: list[BillLine], after: list[BillLine]
    ) -> None:
        honest(self, owner, before, before if owner == "ann" else after)

    patch.setattr(SlotPostings, "replace", replace)


@pytest.mark.parametrize(
    "twin",
    [
        registers_by_their_difference,
        contracts_that_are_firm,
        a_price_beyond_the_band,
        late_readings_that_settle_nothing,
        late_readings_that_settle_one_member,
    ],
)
def test_a_mutant_is_caught(twin: Callable[[Patch], None], monkeypatch: Patch) -> None:
    twin(monkeypatch)
    with pytest.raises((AssertionError, InvariantError)):
        Day(Random(1), sealed=False).play()
