"""Sharing on the ledger by hand: from registers to bills, corrections and public totals.

Import 0.30, export 0.08, network fee 0.02 per kWh, so shared energy costs 0.18; nobody pays in.
"""

import msgspec
import pytest
from tests.support.ledger_harness import LENGTH_S, MARKET, PRICES, SLOT, TARIFF, Bench, genesis_with

from gridpact.core.codec import decode
from gridpact.core.model import (
    AccountMode,
    Phase,
    Quality,
    Reading,
    SharedEnergy,
    SlotPrices,
    SlotTariff,
    Verdict,
)
from gridpact.ledger.app import genesis4
from gridpact.ledger.days.types import Participation, Share
from gridpact.ledger.kernel import Draft
from gridpact.ledger.rules.genesis import Market
from gridpact.ledger.rules.keys import shared_key
from gridpact.ledger.rules.transactions import Kind, SetDayTariff
from gridpact.markets.sharing.market import SHARING, divide, price_of
from gridpact.markets.sharing.rules import ALWAYS_S, MIDDLE, SharingKey, SharingRules
from gridpact.node import SimulatedKeys

DYNAMIC = SharingRules(SharingKey.DYNAMIC, MIDDLE, [], [])
UP_TO_METERED = (Phase.CLOSED, Phase.DELIVERED)


def community(rules: SharingRules = DYNAMIC, prices: SlotTariff = TARIFF) -> Bench:
    """Ann and Ben take, Sun feeds in; the slot is delivered."""
    keys = SimulatedKeys(7)
    genesis = genesis_with(keys)
    markets = [Market(MARKET, LENGTH_S, "sharing", rules), *genesis.markets[1:]]
    bench = Bench(msgspec.structs.replace(genesis, markets=markets), keys)
    bench.join("ann", "ben", "sun", mode=AccountMode.POSTPAID)
    bench.accept(
        bench.write(PRICES, Kind.DAY_TARIFF, SetDayTariff(MARKET, SLOT, 1, LENGTH_S, prices, 0))
    )
    for phase in (Phase.OPEN, *UP_TO_METERED):
        bench.move(phase)
    return bench


def report(bench: Bench, **registers: tuple[int, int]) -> None:
    """Import and export of each member."""
    bench.accept(*(bench.reading(name, *seen) for name, seen in registers.items()))


def settle(bench: Bench) -> None:
    bench.move(Phase.METERED)
    bench.move(Phase.SETTLED)


def test_a_slot_by_hand() -> None:
    """900 Wh for needs of 600 and 400: 540 and 360 at 0.18 and 0.02, the rest at 0.30."""
    bench = community()
    report(bench, ann=(600, 0), ben=(400, 0), sun=(0, 900))
    settle(bench)
    assert bench.bill("ann").total_nano == -(540 * 200_000 + 60 * 300_000)
    assert bench.bill("ben").total_nano == -(360 * 200_000 + 40 * 300_000)
    assert bench.bill("sun").total_nano == 900 * 180_000
    shared = bench.value(shared_key(MARKET, SLOT), SharedEnergy)
    assert shared == SharedEnergy(900, 1000, 900, 0, 900 * 180_000, 180_000)
    slot = bench.slot()
    assert (slot.grid_import_wh, slot.grid_export_wh) == (100, 0)


def test_totals_at_a_negative_price_can_be_read_after_a_restart() -> None:
    bench = community(prices=msgspec.structs.replace(TARIFF, feed_in_micro_per_kwh=-400_000))
    report(bench, ann=(600, 0), ben=(400, 0), sun=(0, 900))
    settle(bench)
    stored = decode(SharedEnergy, bench.entry(shared_key(MARKET, SLOT)).encoded)
    assert stored == SharedEnergy(900, 1000, 900, 0, 900 * -60_000, -60_000)


def test_a_member_that_takes_and_feeds_in_shares_by_both_registers() -> None:
    bench = community()
    report(bench, ann=(500, 300), ben=(500, 0), sun=(0, 0))
    settle(bench)
    ann, ben = bench.bill("ann"), bench.bill("ben")
    assert (ann.bought_wh, ann.sold_wh, ben.bought_wh) == (150, 300, 150)


def test_shares_and_participation_are_those_of_the_genesis_file() -> None:
    half = [Participation("sun.meter", 0, ALWAYS_S, 50, 1)]
    shares = [Share("ann.meter", "", 0, ALWAYS_S, 250_000)]
    bench = community(SharingRules(SharingKey.STATIC, 100_000, half, shares))
    report(bench, ann=(600, 0), ben=(400, 0), sun=(0, 900))
    settle(bench)
    # a quarter of half of 900 Wh is 112.5; the unshared part has the larger remainder's place
    assert bench.bill("ann").bought_wh == 113
    assert bench.bill("ben").bought_wh == 0
    assert bench.bill("sun").total_nano == 113 * 100_000 + 787 * 80_000


def test_a_late_reading_settles_everybody_again() -> None:
    bench = community()
    report(bench, ann=(600, 0), ben=(400, 0), sun=(0, 900))
    settle(bench)
    bench.accept(bench.reading("ann", 100, 0, version=2))
    bench.move(Phase.FINAL)
    # 500 Wh of need: all is shared, and 400 Wh of the sun go to the grid
    owed = {
        name: bench.bill(name).total_nano + bench.credit(name).change.total_nano
        for name in ("ann", "ben", "sun")
    }
    assert owed == {
        "ann": -100 * 200_000,
        "ben": -400 * 200_000,
        "sun": 500 * 180_000 + 400 * 80_000,
    }
    assert bench.value(shared_key(MARKET, SLOT), SharedEnergy).shared_wh == 500


def test_a_slot_without_room_for_a_price_is_with_the_grid() -> None:
    bench = community()
    prices = msgspec.structs.replace(TARIFF, feed_in_micro_per_kwh=290_000)
    slot = msgspec.structs.replace(bench.slot(), tariff=prices)
    seen = {
        name: [Reading(f"{name}.meter", name, 1, Quality.MEASURED, *energies)]
        for name, energies in (("ann", (600, 0)), ("sun", (0, 900)))
    }
    draft = Draft(bench.application.state, 0)
    result = divide(draft, bench.genesis.markets[0], SLOT, slot, seen)
    assert (result.lines, result.price_micro_per_kwh) == ({}, None)


def test_orders_are_refused() -> None:
    bench = community()
    refused = bench.offer("sun", 100_000, 10, slot_s=SLOT)
    assert bench.told(refused) != [Verdict.ACCEPTED]
    assert bench.told(bench.phase(Phase.CLEARED)) == [Verdict.PHASE_STEP_WRONG]
    assert bench.told(bench.cancel("sun", 1)) != [Verdict.ACCEPTED]


@pytest.mark.parametrize(
    ("agreed", "feed_in", "price"),
    [
        (MIDDLE, 80_000, 180_000),
        (MIDDLE, 80_001, 180_000),
        (100_000, 80_000, 100_000),
        (50_000, 80_000, 80_000),
        (300_000, 80_000, 280_000),
        (100_000, 279_999, 279_999),
        (100_000, 280_000, None),
        (MIDDLE, -40_000, 120_000),
    ],
)
def test_the_price_lies_where_both_sides_gain(agreed: int, feed_in: int, price: int | None) -> None:
    rules = SharingRules(SharingKey.DYNAMIC, agreed, [], [])
    assert price_of(rules, SlotPrices(300_000, feed_in, 20_000)) == price


def test_rules_survive_the_genesis_file_and_are_checked() -> None:
    shares = [Share("a", "p", 0, 9, 10**6), Share("b", "p", 8, 9, 1)]
    market = Market("local", 900, "sharing", SharingRules(SharingKey.PAIRS, 7, [], shares))
    genesis = msgspec.structs.replace(genesis_with(SimulatedKeys(7)), markets=[market])
    assert genesis4.read(genesis4.write(genesis)).markets == [market]
    (problem,) = SHARING.problems(market)
    assert problem.startswith("market local: shares of p sum to 1000001 ppm")
