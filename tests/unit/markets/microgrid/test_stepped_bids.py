"""Escrow, clearing, compensation and archiving of bids with stepped green demand.

The sun has 2,000 Wh to sell. Ann would lose 0.20 per kWh of her first 1,000 green Wh and 0.01 for
the rest; Bob loses 0.06 for each of his 1,500. Prices are those of `bargain_harness`.
"""

import msgspec
import pytest
from tests.support.bargain_harness import (
    DEPOSIT,
    bargain_bench,
    bid_of,
    certified,
    closed_bench,
)
from tests.support.ledger_harness import MARKET, SLOT, Bench

from gridpact.core.model import MicrogridBid, Phase, SlotBid, Verdict
from gridpact.core.model.microgrids import Column, GreenStep, SlotSteps, SteppedBid
from gridpact.ledger.rules.keys import position_key
from gridpact.markets.microgrid.demand_steps import with_steps
from gridpact.markets.microgrid.exact import plan_of

ANN = bid_of([3_000], [2_000], [0], shortage=200_000)
STEPS = [GreenStep([1_000], 10_000)]
STEPPED = with_steps(ANN, STEPS)
BIDS = {
    "ann": STEPPED,
    "bob": bid_of([1_500], [1_500], [0]),
    "sun": bid_of([0], [0], [2_000]),
}
METERED = {"ann": (3_000, 0), "bob": (1_500, 0), "sun": (0, 2_000)}
"""(consumed, generated) as everybody had bid."""


def met_demand_wh(bids: dict[str, MicrogridBid]) -> list[int]:
    """Return each microgrid's met green demand, in name order."""
    plan = plan_of(certified(bids), len(bids), 1)
    return [int(wh) for wh in plan[Column.GREEN_DEMANDED, :, 0]]


def cleared_bench(bids: dict[str, MicrogridBid]) -> Bench:
    bench = closed_bench(bids)
    bench.accept(bench.clearing(certified(bids)))
    bench.walk(Phase.CLEARED)
    return bench


def test_the_highest_steps_are_served_first_across_microgrids() -> None:
    assert met_demand_wh(BIDS) == [1_000, 1_000, 0]
    assert met_demand_wh(BIDS | {"ann": ANN}) == [2_000, 0, 0], "with one loss Ann takes all"


def test_a_bid_escrows_the_cost_of_its_steps_and_releases_it_at_the_end() -> None:
    """1,000 x 0.20 + 1,000 x 0.01, 3,000 x 0.30 and fees of 3,000 x 0.02."""
    bench = bargain_bench("ann")
    bench.accept(bench.microgrid("ann", STEPPED))
    held = 200_000_000 + 10_000_000 + 900_000_000 + 60_000_000
    assert bench.account("ann") == (DEPOSIT - held, held)
    bids, steps = (position_key(what, "ann", MARKET, SLOT) for what in ("bids", "steps"))
    assert bench.value(bids, SlotBid) == SlotBid(1, ANN, held)
    assert bench.value(steps, SlotSteps) == SlotSteps(STEPS)
    bench.refuse(bench.microgrid("ann", ANN), Verdict.TOO_MANY_ORDERS)
    bench.accept(bench.cancel("ann", 1))
    assert (bench.entry(bids), bench.entry(steps)) == (None, None)
    assert bench.account("ann") == (DEPOSIT, 0)
    bench.accept(bench.microgrid("ann", ANN))
    assert bench.entry(steps) is None


WRONG = {
    "rising": [GreenStep([1], 10_000), GreenStep([1], 20_000)],
    "equal": [GreenStep([1], 200_000)],
    "more than the demand": [GreenStep([1_500], 10_000), GreenStep([501], 5_000)],
}


@pytest.mark.parametrize("name", list(WRONG))
def test_steps_that_do_not_fall_or_fit_are_refused(name: str) -> None:
    bench = bargain_bench("ann")
    bench.refuse(bench.microgrid("ann", with_steps(ANN, WRONG[name])), Verdict.BID_WRONG)


def test_steps_have_a_number_for_each_slot_and_are_few() -> None:
    bench = bargain_bench("ann")
    long = with_steps(ANN, [GreenStep([1, 1], 10_000)])
    bench.refuse(bench.microgrid("ann", long), Verdict.WINDOW_WRONG)
    many = with_steps(ANN, [GreenStep([1], 10 - place) for place in range(4)])
    bench.refuse(bench.microgrid("ann", many), Verdict.MALFORMED_PAYLOAD)


def test_a_plan_that_serves_a_lower_step_first_is_refused() -> None:
    """It would be the best if all of Ann's demand were worth 0.20."""
    bench = closed_bench(BIDS)
    one_loss = certified(BIDS | {"ann": ANN})
    bench.refuse(bench.clearing(one_loss), Verdict.CLEARING_GAP_TOO_WIDE)


def test_compensation_is_the_mean_of_the_steps_that_purchases_serve() -> None:
    """With 3,500 Wh to sell Ann has 2,000: half are worth 0.20 to her and half 0.01; with import at
    0.30 a kWh that does not come is worth 0.405. Bob has one loss, so 0.36."""
    bids = BIDS | {"sun": bid_of([0], [0], [3_500])}
    bench = cleared_bench(bids)
    agreed = bench.agreement("sun")
    assert agreed is not None
    result = [(flow.energy_wh, flow.compensation_micro_per_kwh) for flow in agreed.sales]
    assert result == [(2_000, 405_000), (1_500, 360_000)]


@pytest.mark.parametrize("missing_wh", [100, 1_750, 3_500])
def test_a_buyer_loses_nothing_by_a_shortfall(missing_wh: int) -> None:
    """For any shortfall, Ann's compensation covers her loss, lowest step first."""
    bids = BIDS | {"sun": bid_of([0], [0], [3_500])}
    totals = []
    for short_wh in (0, missing_wh):
        bench = cleared_bench(bids)
        bench.walk(Phase.DELIVERED)
        for name, (consumed, generated) in (METERED | {"sun": (0, 3_500 - short_wh)}).items():
            bench.accept(bench.reading(name, consumed, generated))
        bench.walk(Phase.SETTLED)
        available, escrow = bench.account("ann")
        assert escrow == 0
        totals.append(available)
    lost_wh = missing_wh * 2_000 // 3_500
    low, high = min(lost_wh, 1_000), max(0, lost_wh - 1_000)
    assert totals[1] - totals[0] >= 10_000 * low + 200_000 * high


@pytest.mark.parametrize("last", [Phase.OPEN, Phase.CLEARED, Phase.FINAL])
def test_one_step_leaves_the_state_of_a_bid_with_one_loss(last: Phase) -> None:
    """Up to the archive of the slot: the kind of the transaction is the only difference."""
    roots = set()
    one_step = SteppedBid(*msgspec.structs.astuple(ANN), lower_steps=[])
    for bid in (ANN, one_step):
        bids = BIDS | {"ann": bid}
        bench = bargain_bench(*bids)
        bench.accept(*(bench.microgrid(name, own_bid) for name, own_bid in bids.items()))
        if last > Phase.OPEN:
            bench.move(Phase.CLOSED)
            bench.accept(bench.clearing(certified(bids)))
            bench.walk(min(last, Phase.DELIVERED))
        if last == Phase.FINAL:
            bench.accept(*(bench.reading(name, *seen) for name, seen in METERED.items()))
            bench.walk(last)
        roots.add(bench.market_root)
    assert len(roots) == 1


def test_the_archive_of_a_slot_has_the_steps() -> None:
    roots = []
    for bid in (STEPPED, with_steps(ANN, [GreenStep([1_000], 9_999)])):
        bids = BIDS | {"ann": bid}
        bench = cleared_bench(bids)
        bench.walk(Phase.DELIVERED)
        bench.accept(*(bench.reading(name, *seen) for name, seen in METERED.items()))
        bench.walk(Phase.FINAL)
        assert bench.entry(position_key("steps", "ann", MARKET, SLOT)) is None
        roots.append(bench.slot().archive)
    assert roots[0] != roots[1]
