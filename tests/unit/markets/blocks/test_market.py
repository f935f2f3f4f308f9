"""Blocks on the ledger by hand: a day of four slots, its prices, refusals and bills.

Import 0.30, export 0.08, network fee 0.02 per kWh, so prices lie between 0.08 and 0.28.
"""

from collections.abc import Callable

import msgspec
import pytest
from tests.support.block_harness import LEAST, BlockBench, at, block, proposal, quotes
from tests.support.ledger_harness import TARIFF, Signed

from gridpact.core.model import Phase, Side, Verdict
from gridpact.core.units import QUANTITY_MAX


def sunny() -> BlockBench:
    """Sol has 500 Wh to spare in the two slots in the middle, and Ann needs 100 Wh always."""
    bench = BlockBench("ann", "sol", "tom")
    bench.accept(quotes(bench, "sol", 0, 500, 500, 0), quotes(bench, "ann", *[-100] * 4))
    return bench


def test_a_block_trades_whole_at_one_price_a_slot() -> None:
    bench = sunny()
    bench.accept(block(bench, "tom", 300, 300, slot=1))
    bench.day(Phase.CLOSED)
    bench.accept(proposal(bench, 0))
    bench.day(Phase.CLEARED)
    assert bench.net_wh("tom") == [0, -300, -300, 0]
    assert bench.net_wh("sol") == [0, 400, 400, 0]
    assert [bench.state(slot).reference_price_micro_per_kwh for slot in range(4)] == [
        -1,
        LEAST,
        LEAST,
        -1,
    ]
    bench.settle({"ann": [-100] * 4, "sol": [0, 500, 500, 0], "tom": [0, -300, -300, 0]})
    assert bench.bill("tom").total_nano == -600 * (LEAST + 20_000)
    assert bench.bill("ann").bought_wh == 200
    assert bench.bill("sol").total_nano == 1_000 * LEAST


def test_without_a_proposal_no_block_is_accepted_and_the_ledger_goes_on() -> None:
    bench = sunny()
    bench.accept(block(bench, "tom", 300, 300, slot=1))
    bench.day(Phase.CLOSED, Phase.CLEARED)
    assert bench.net_wh("tom") == [0] * 4
    assert bench.net_wh("ann") == [0, -100, -100, 0]


def test_the_proposal_with_the_highest_welfare_wins_in_any_order() -> None:
    """Tom's 400 Wh gain more than Ann's 300 Wh, and 500 Wh are there."""
    roots = set()
    for first in ((0, 1), (1, 0)):
        bench = BlockBench("ann", "sol", "tom")
        bench.accept(quotes(bench, "sol", 500), block(bench, "ann", 300), block(bench, "tom", 400))
        bench.day(Phase.CLOSED)
        bench.accept(*(proposal(bench, place, sender=f"val-{place + 1}") for place in first))
        bench.refuse(proposal(bench, 0, 1), Verdict.BLOCK_UNSERVED)
        bench.day(Phase.CLEARED)
        assert (bench.net_wh("ann")[0], bench.net_wh("tom")[0]) == (0, -400)
        roots.add(bench.market_root)
    assert len(roots) == 1


def test_a_block_begins_later_where_energy_is() -> None:
    bench = sunny()
    bench.accept(block(bench, "tom", 300, 100, later=2))
    bench.day(Phase.CLOSED)
    bench.refuse(proposal(bench, 0), Verdict.BLOCK_UNSERVED)
    bench.refuse(proposal(bench, (0, 3)), Verdict.ACCEPTED_WRONG)
    bench.accept(proposal(bench, (0, 1)))
    bench.day(Phase.CLEARED)
    assert bench.net_wh("tom") == [0, -300, -100, 0]


def test_prices_move_just_as_far_as_an_accepted_block_needs() -> None:
    """All 500 Wh are sold, so any price up to 0.28 balances the slot; Tom pays up to 0.10."""
    bench = BlockBench("sol", "tom", slots=1)
    bench.accept(quotes(bench, "sol", 500), block(bench, "tom", 500, price=100_000))
    bench.day(Phase.CLOSED)
    bench.accept(proposal(bench, 0))
    bench.day(Phase.CLEARED)
    assert bench.state(0).reference_price_micro_per_kwh == 100_000


def test_a_linked_block_needs_its_parent() -> None:
    """A plant starts with 300 Wh at 0.20, and could then give 100 Wh more at 0.10."""
    bench = BlockBench("ann", "sol")
    parent = bench.party("sol").nonce + 1
    plant = {"side": Side.OFFER}
    bench.accept(
        quotes(bench, "ann", -400, -400),
        block(bench, "sol", 300, 300, price=200_000, **plant),
        block(bench, "sol", 100, slot=1, price=100_000, parent=parent, **plant),
    )
    bench.refuse(block(bench, "ann", 100, parent=parent), Verdict.PARENT_MISSING)
    bench.day(Phase.CLOSED)
    bench.refuse(proposal(bench, 1), Verdict.PARENT_LEFT_OUT)
    bench.accept(proposal(bench, 0, 1))
    bench.day(Phase.CLEARED)
    assert bench.net_wh("sol") == [300, 400, 0, 0]


def test_orders_are_cancelled_by_their_first_slot() -> None:
    bench = BlockBench("ann", "sol")
    first = bench.party("ann").nonce + 1
    bench.accept(
        block(bench, "ann", 300, slot=1),
        block(bench, "ann", 100, slot=2, parent=first),
        quotes(bench, "sol", 0, 500, 500),
    )
    bench.refuse(bench.cancel("ann", first), Verdict.UNKNOWN_ORDER)
    bench.accept(bench.cancel("ann", first, slot_s=at(1)))
    bench.refuse(bench.cancel("ann", first, slot_s=at(1)), Verdict.UNKNOWN_ORDER)
    bench.day(Phase.CLOSED)
    bench.refuse(proposal(bench, 0), Verdict.ACCEPTED_WRONG)  # the child can never be accepted


def test_slots_may_be_cleared_one_by_one_and_in_any_order() -> None:
    """The first one clears the day; nothing that comes afterwards changes it."""
    bench = sunny()
    bench.accept(block(bench, "tom", 300, 300, slot=1))
    bench.move(Phase.CLOSED, first_s=at(0), slots=3)
    bench.refuse(proposal(bench, 0), Verdict.NOT_CLEARING)
    bench.move(Phase.CLOSED, first_s=at(3))
    bench.accept(proposal(bench, 0))
    for slot in (2, 0, 3, 1):
        bench.move(Phase.CLEARED, first_s=at(slot))
        bench.refuse(proposal(bench), Verdict.NOT_CLEARING)
    assert bench.net_wh("tom") == [0, -300, -300, 0]


def test_a_slot_that_is_still_open_when_the_day_clears_takes_no_more_orders() -> None:
    bench = sunny()
    placed = bench.party("sol").nonce
    bench.move(Phase.CLOSED, first_s=at(0))
    bench.move(Phase.CLEARED, first_s=at(0))
    bench.refuse(quotes(bench, "tom", -100, slot=1), Verdict.SLOTS_APART)
    bench.refuse(bench.cancel("sol", placed, slot_s=at(1)), Verdict.UNKNOWN_ORDER)
    assert bench.net_wh("ann") == [0, -100, -100, 0]


@pytest.mark.parametrize(("wanted_wh", "got_wh"), [(200, 100), (400, 66)])
def test_overbidding_the_demand_gains_nothing(wanted_wh: int, got_wh: int) -> None:
    """Ann and Tom each need 200 Wh, and 200 Wh are there."""
    bench = BlockBench("ann", "sol", "tom", slots=1)
    bench.accept(
        quotes(bench, "ann", -wanted_wh), quotes(bench, "tom", -200), quotes(bench, "sol", 200)
    )
    bench.day(Phase.CLOSED, Phase.CLEARED)
    bench.settle({"ann": [-200], "tom": [-200], "sol": [200]})
    assert bench.bill("ann").bought_wh == got_wh


def test_an_overflowing_slot_trades_nothing() -> None:
    """Three orders on each side of the largest energy, at nearly the largest price."""
    dear = msgspec.structs.replace(TARIFF, retail_micro_per_kwh=QUANTITY_MAX)
    bench = BlockBench("ann", "sol", slots=1, prices=dear)
    for _ in range(3):
        bench.accept(
            quotes(bench, "ann", -QUANTITY_MAX, price=2_000_000_000),
            quotes(bench, "sol", QUANTITY_MAX, price=2_000_000_000),
        )
    bench.day(Phase.CLOSED, Phase.CLEARED)
    assert (bench.state(0).traded_wh, bench.net_wh("ann")) == (0, [0])


@pytest.mark.parametrize("order", [quotes, block])
def test_other_markets_take_no_blocks(order: Callable[..., Signed]) -> None:
    bench = BlockBench("ann")
    later = {"first_s": at(200), "market": "lv2"}
    bench.accept(bench.tariff(**later), bench.phase(Phase.OPEN, **later))
    bench.refuse(order(bench, "ann", 100, slot=200, market="lv2"), Verdict.MECHANISM_WRONG)
