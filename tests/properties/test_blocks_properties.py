"""Blocks trade in full, with their parents and never at a loss, and nobody is worse off.

Method: random block selections are cleared on random days, and an independent check compares each
clearing with the orders. Whole days then run on a ledger, with readings that differ from the
trades. For each rule, a mutant without it must fail.
"""

from collections.abc import Callable, Sequence
from random import Random
from typing import Any

import pytest
from tests.support.block_harness import LEAST, MOST, BlockBench, block, proposal, quotes, random_day
from tests.support.ledger_harness import TARIFF

from gridpact.core.model import Phase, Side, Verdict
from gridpact.ledger.settlement import Registers
from gridpact.markets.blocks import clearing, settlement
from gridpact.markets.blocks.clearing import Day, DayClearing, clear_day
from gridpact.markets.blocks.ladder import Ladder
from gridpact.markets.blocks.solver.branch_and_bound import choose_blocks
from gridpact.markets.blocks.terms import AcceptedBlock

SEEDS = range(60)
Clear = Callable[[Day, Sequence[AcceptedBlock]], DayClearing | Verdict]


def some_blocks(day: Day, chance: Random) -> list[AcceptedBlock]:
    return [
        AcceptedBlock(place, chance.randrange(block.later_slots + 1))
        for place, block in enumerate(day.blocks)
        if chance.random() < 0.2
    ]


def check(day: Day, accepted: Sequence[AcceptedBlock], cleared: DayClearing) -> None:
    """Check a clearing against the orders."""
    chosen = {selection.block for selection in accepted}
    net_wh = [0] * len(day.slots)
    for selection in accepted:
        block = day.blocks[selection.block]
        assert block.parent is None or block.parent in chosen, "without its parent"
        begin, sign = block.first + selection.later_slots, 1 if block.side == Side.BID else -1
        price_nano = 0
        for slot, wh in enumerate(block.energy_wh, begin):
            net_wh[slot] += sign * wh
            price_nano += wh * cleared.prices_micro_per_kwh[slot]
        limit_nano = block.price_micro_per_kwh * sum(block.energy_wh)
        assert sign * (limit_nano - price_nano) >= 0, "a block loses"
    without = clear_day(day, [])
    assert isinstance(without, DayClearing)
    assert cleared.gain_nano >= without.gain_nano, "gains less than without blocks"
    for slot, ladder in enumerate(day.slots):
        price = cleared.prices_micro_per_kwh[slot]
        given_wh = 0
        filled = ladder.filled_wh(cleared.blocks_wh[slot])
        for (side, quoted, energy_wh), wh in zip(ladder._quotes, filled, strict=True):
            assert 0 <= wh <= energy_wh
            better = quoted - price if side == Side.BID else price - quoted
            assert better >= 0 or wh == 0, "a quote loses"
            assert better <= 0 or wh == energy_wh, "a quote would have traded more"
            given_wh += wh if side == Side.OFFER else -wh
        assert given_wh == net_wh[slot], "bought is not sold"


def check_days(clear: Clear = clear_day) -> int:
    """Check random choices on random days; return how many had blocks."""
    with_blocks = 0
    for seed in SEEDS:
        day, chance = random_day(seed), Random(seed)
        for _ in range(20):
            accepted = some_blocks(day, chance)
            cleared = clear(day, accepted)
            if isinstance(cleared, DayClearing):
                check(day, accepted, cleared)
                with_blocks += bool(accepted)
    return with_blocks


def test_every_clearing_satisfies_all_rules() -> None:
    assert check_days() > 100


def test_a_clearing_that_ignores_parents_is_caught(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(clearing, "_validate_selection", lambda *_: Verdict.ACCEPTED)
    with pytest.raises(AssertionError, match="without its parent"):
        check_days()


def test_a_clearing_that_always_takes_the_middle_price_is_caught(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    def middle(points: Sequence[clearing.Point], _: object) -> list[int]:
        return [(low + high) // 2 for low, high, _ in points]

    monkeypatch.setattr(clearing, "_prices", middle)
    with pytest.raises(AssertionError, match="a block loses"):
        check_days()


def test_a_clearing_that_trades_blocks_in_part_is_caught() -> None:
    def in_part(day: Day, accepted: Sequence[AcceptedBlock]) -> DayClearing | Verdict:
        halves = [
            order._replace(energy_wh=[wh // 2 for wh in order.energy_wh]) for order in day.blocks
        ]
        return clear_day(day._replace(blocks=halves), accepted)

    with pytest.raises(AssertionError, match="bought is not sold"):
        check_days(in_part)


def test_a_ladder_that_rounds_shares_down_is_caught(monkeypatch: pytest.MonkeyPatch) -> None:
    exact = Ladder.filled_wh

    def round_down(ladder: Ladder, blocks_wh: int) -> list[int]:
        return [wh - wh % 100 for wh in exact(ladder, blocks_wh)]

    monkeypatch.setattr(Ladder, "filled_wh", round_down)
    with pytest.raises(AssertionError, match="bought is not sold"):
        check_days()


MEMBERS = ("ann", "bob", "sky", "sol")
SLOTS = 3


def play(seed: int) -> None:
    """Trade a day, meter different energies, and compare the bills with the tariff."""
    chance = Random(seed)
    bench = BlockBench(*MEMBERS, slots=SLOTS)
    for name in MEMBERS:
        wishes = [chance.randrange(-900, 900) for _ in range(SLOTS)]
        bench.accept(quotes(bench, name, *wishes, price=chance.choice((None, 150_000))))
        energies = [chance.randrange(1, 300) for _ in range(chance.randrange(1, SLOTS))]
        side, price = chance.choice(list(Side)), chance.randrange(LEAST, MOST + 1)
        later = SLOTS - len(energies)
        bench.accept(block(bench, name, *energies, side=side, price=price, later=later))
    bench.day(Phase.CLOSED)
    day = settlement.book_of(bench.draft, bench.genesis.markets[0], bench.starts).day
    choice = choose_blocks(day)
    bench.accept(
        proposal(
            bench, *((selection.block, selection.later_slots) for selection in choice.accepted)
        )
    )
    bench.day(Phase.CLEARED)
    metered_wh = {name: [chance.randrange(-900, 900) for _ in range(SLOTS)] for name in MEMBERS}
    bench.settle(metered_wh)
    bills = [bench.bill(name) for name in MEMBERS]
    assert sum(bill.purchases_nano + bill.sales_nano for bill in bills) == 0, "money appears"
    for name in MEMBERS:
        without_nano = sum(
            wh * (TARIFF.feed_in_micro_per_kwh if wh > 0 else TARIFF.retail_micro_per_kwh)
            for wh in metered_wh[name]
        )
        bill = bench.bill(name)
        assert min(bill.grid_import_wh, bill.grid_export_wh) >= 0, "more than meters saw"
        assert bill.total_nano >= without_nano, "pays more than without the market"


def play_all() -> None:
    for seed in range(10):
        play(seed)


@pytest.mark.parametrize("seed", range(10))
def test_nobody_pays_more_than_without_the_market(seed: int) -> None:
    play(seed)


def test_a_settlement_that_ignores_readings_is_caught(monkeypatch: pytest.MonkeyPatch) -> None:
    """The mutant assumes that every traded Wh was also metered."""
    monkeypatch.setattr(settlement, "registers_of", lambda _: Registers(10**6, 10**6))
    with pytest.raises(AssertionError, match="more than meters saw"):
        play_all()


def test_a_settlement_that_pays_sellers_more_is_caught(monkeypatch: pytest.MonkeyPatch) -> None:
    exact = settlement.exchange_lines

    def generous(at_s: int, side: Side, name: str, wh: int, price_sum: int, *more: Any) -> Any:
        return exact(at_s, side, name, wh, price_sum + 2 * (side == Side.OFFER), *more)

    monkeypatch.setattr(settlement, "exchange_lines", generous)
    with pytest.raises(AssertionError, match="money appears"):
        play_all()


@pytest.mark.parametrize("seed", range(5))
def test_the_order_in_which_members_send_changes_nothing(seed: int) -> None:
    roots = set()
    for shuffled in range(3):
        chance, order = Random(seed), Random(shuffled)
        bench = BlockBench(*MEMBERS, slots=SLOTS)
        sent = {
            name: (
                quotes(bench, name, *(chance.randrange(-900, 900) for _ in range(SLOTS))),
                block(bench, name, chance.randrange(1, 400), later=1),
            )
            for name in MEMBERS
        }
        bench.accept(
            *(
                transaction
                for name in order.sample(MEMBERS, len(MEMBERS))
                for transaction in sent[name]
            )
        )
        bench.day(Phase.CLOSED)
        tried = [proposal(bench, place, sender=f"val-{place + 1}") for place in range(3)]
        bench.told(*order.sample(tried, len(tried)))
        bench.day(Phase.CLEARED)
        roots.add(bench.market_root)
    assert len(roots) == 1
