"""The ledger bounds grid limits, waits only briefly for them, and shares nothing beyond them."""

import pytest
from msgspec.structs import replace
from tests.support.grid_cases import GRID_OPERATOR, LIMIT, LIMITS, RULES, build_genesis
from tests.support.ledger_harness import (
    DAY,
    LENGTH_S,
    MARKET,
    METERING,
    OPERATOR,
    SLOT,
    Bench,
    with_one_seat,
)
from tests.support.real_market import RealBench
from tests.support.timetables import TERMS, TIMETABLE, TimedBench

from gridpact.core.model import AccountMode, Phase, Side, Verdict
from gridpact.ledger.days.types import EndDay
from gridpact.ledger.grid.handlers import Bottleneck, DeclareGridRules, LimitsPayload, PublishLimits
from gridpact.ledger.orderbook.rules import book_market
from gridpact.ledger.rules.device_limits import Rating, SetRating
from gridpact.ledger.rules.grid_limits import read_connection_limit_wh
from gridpact.ledger.rules.terms import ReadingSource
from gridpact.ledger.rules.transactions import Kind

OPENING_S = SLOT - TIMETABLE.open_s
BOTTLENECK = LIMITS.bottlenecks[0]


class GridBench(TimedBench, RealBench):
    """A market with grid limits, whose first day of four slots is due to open."""

    def __init__(self, *, enabled=1, priced_s=OPENING_S, rules=None, parties=()):
        self.members, self.slots, self.now_s = ("ann", "bob"), 4, priced_s
        self.lines, self.versions = {}, dict.fromkeys(self.members, 0)
        self.terms = replace(TERMS, own_supplier=1, readings=ReadingSource.METERING_OPERATOR)
        self.market = book_market(MARKET, LENGTH_S, orders_per_slot=4)
        genesis = with_one_seat(build_genesis(parties))
        Bench.__init__(
            self, replace(genesis, terms=[self.terms], markets=[self.market]), rules=rules
        )
        self.accept(declare(self, enabled=enabled))
        for name in self.members:
            self.accept(
                self.register(name, AccountMode.POSTPAID, 10**12),
                self.meter(name, reporter=METERING),
            )
            self.pass_barrier()
            self.enrol(name)
        self.price_day()

    _execute = Bench._execute

    def sign_limits(self, payload=LIMITS, day=DAY):
        return self.write(GRID_OPERATOR, Kind.GRID_LIMITS, PublishLimits(MARKET, day, 0), payload)

    def publish(self, payload=LIMITS):
        self.accept(self.sign_limits(payload))
        self.pass_barrier()
        self.run_until(OPENING_S)

    def settle(self, net_wh):
        """Deliver the day with these readings, make it final and bill it."""
        self.run_until(SLOT + 4 * LENGTH_S)
        self.report(net_wh)
        self.run_until(SLOT + 86_400)
        assert self.bill_day() == Verdict.ACCEPTED

    def sum_sold_wh(self):
        return self.member_day("ann").points[0].sold_wh


def declare(bench, **changes):
    return bench.write(
        OPERATOR, Kind.GRID_RULES, DeclareGridRules(MARKET, replace(RULES, **changes))
    )


def with_limits(*changes):
    bottlenecks = [replace(BOTTLENECK, limit=replace(LIMIT, **change)) for change in changes]
    return LimitsPayload(LIMITS.members, bottlenecks)


def test_a_day_opens_with_its_limits_and_orders_stay_within_them():
    bench = GridBench()
    assert bench.run_until(OPENING_S) == []
    bench.publish()
    assert bench.slot().phase == Phase.OPEN
    bench.accept(bench.offer("ann", 100_000, 600), bench.bid("ann", 100_000, 5000))
    bench.refuse(bench.offer("ann", 100_000, 401), Verdict.BEYOND_GRID_LIMIT)
    bench.accept(bench.offer("ann", 100_000, 400), bench.offer("bob", 100_000, 5000))
    bench.accept(bench.offer("ann", 100_000, 5000, slot_s=LIMIT.end_s))


@pytest.mark.parametrize(
    ("plant_w", "verdict"), [(1, Verdict.BEYOND_DEVICES), (10**6, Verdict.BEYOND_GRID_LIMIT)]
)
def test_the_tighter_of_plant_and_grid_limits_an_offer(plant_w, verdict):
    bench = GridBench()
    rating = Rating(plant_w, 0, plant_w)
    bench.accept(bench.write(OPERATOR, Kind.RATING, SetRating("ann", 0), rating))
    bench.run_until(OPENING_S)
    bench.publish()
    bench.refuse(bench.offer("ann", 100_000, 1001), verdict)


def test_without_limits_the_day_opens_late_and_takes_none_afterwards():
    bench = GridBench()
    (opening,) = bench.run_until(SLOT - TIMETABLE.gate_s - 1)
    assert opening.due_s == OPENING_S + (TIMETABLE.open_s - TIMETABLE.gate_s) // 4
    bench.refuse(bench.sign_limits(), Verdict.GRID_CHECK_NOT_DUE)
    bench.settle({"ann": [3000] * 4, "bob": [-3000] * 4})
    assert bench.sum_sold_wh() == 12_000


@pytest.mark.parametrize(
    ("priced_s", "wait_s"), [(SLOT - TIMETABLE.gate_s - 400, 100), (SLOT + 3 * LENGTH_S - 40, 10)]
)
def test_a_day_with_a_late_tariff_still_waits_for_its_limits(priced_s, wait_s):
    bench = GridBench(priced_s=priced_s)
    assert bench.run_until(priced_s + wait_s - 1) == []
    assert bench.run_until(priced_s + wait_s)[0].phase == Phase.OPEN


def test_limits_come_once_before_the_last_slot_and_only_with_the_option():
    off, late, bench = GridBench(enabled=0), GridBench(), GridBench()
    off.refuse(off.sign_limits(), Verdict.GRID_CHECK_NOT_DUE)
    assert len(off.run_until(OPENING_S)) == 1
    late.now_s = SLOT + 3 * LENGTH_S
    late.refuse(late.sign_limits(), Verdict.GRID_CHECK_NOT_DUE)
    bench.refuse(bench.sign_limits(day="2030-01-01"), Verdict.GRID_CHECK_NOT_DUE)
    bench.accept(bench.sign_limits(), bench.sign_limits(with_limits({"limit_w": 500})))
    bench.pass_barrier()
    assert list(bench.events.values())[-2:] == [Verdict.ACCEPTED, Verdict.GRID_CHECK_NOT_DUE]
    bench.run_until(OPENING_S)
    assert read_connection_limit_wh(bench.view, bench.market, "ann", SLOT, Side.OFFER) == 1000


@pytest.mark.parametrize(
    ("late_s", "limits_wh"), [(0, [1000, 1000]), (1, [None, 1000]), (LENGTH_S + 1, [None, None])]
)
def test_limits_of_a_day_that_opens_late_spare_the_slots_that_have_begun(late_s, limits_wh):
    bench = GridBench()
    bench.now_s = SLOT + late_s
    bench.accept(bench.sign_limits())
    bench.run_until(bench.now_s)
    assert limits_wh == [
        read_connection_limit_wh(bench.view, bench.market, "ann", start_s, Side.OFFER)
        for start_s in (SLOT, SLOT + LENGTH_S)
    ]


def test_invalid_limits_are_rejected():
    bench = GridBench()
    for payload in (
        with_limits({"limit_w": RULES.guaranteed_w - 1}),
        with_limits({"start_s": SLOT + 1}),
        with_limits({"end_s": SLOT}),
        with_limits({"end_s": SLOT + 5 * LENGTH_S}),
        with_limits({}, {"start_s": SLOT + LENGTH_S}),
        with_limits({"start_s": SLOT + LENGTH_S, "side": Side.BID}, {}),
        LimitsPayload(["bob", "ann"], [BOTTLENECK]),
        LimitsPayload(["ann"], [replace(BOTTLENECK, members=b"\x02")]),
        LimitsPayload(["ann"], [replace(BOTTLENECK, members=b"")]),
    ):
        bench.refuse(bench.sign_limits(payload), Verdict.GRID_LIMITS_WRONG)


def test_a_stranger_among_the_limited_gets_no_entry():
    bench = GridBench()
    bench.publish(LimitsPayload(["ann", "zoe"], [replace(BOTTLENECK, members=b"\x03")]))
    assert bench.view.group(f"grid-limits/{MARKET}/{DAY}") == [f"grid-limits/ann/{MARKET}/{DAY}"]


@pytest.mark.parametrize(("side", "mask"), [(Side.OFFER, b"\x01"), (Side.BID, b"\x02")])
def test_energy_beyond_a_limit_is_not_shared_even_after_a_correction(side, mask):
    bench = GridBench()
    bench.publish(LimitsPayload(["ann", "bob"], [Bottleneck(replace(LIMIT, side=side), "", mask)]))
    bench.settle({"ann": [3000, 400, 3000, 0], "bob": [-5000] * 4})
    assert bench.sum_sold_wh() == 1000 + 400 + 3000
    bench.import_file({"ann": [4000, 4000, 4000, 0], "bob": [-5000] * 4})
    assert bench.bill_day() == Verdict.ACCEPTED
    assert bench.sum_sold_wh() == 1000 + 1000 + 4000
    assert bench.apply(Kind.END_DAY, EndDay(MARKET, DAY, 0)) == Verdict.ACCEPTED
    keys = [key for key in bench.application.state.entries if key.startswith("grid-")]
    assert keys == [f"grid-rules/{MARKET}"]


def test_the_grid_operators_allocation_is_billed_in_full():
    bench = GridBench()
    bench.publish()
    net_wh = {"ann": [3000] * 4, "bob": [-3000] * 4}
    bench.settle(net_wh)
    bench.import_file(net_wh, stated_wh=net_wh)
    assert bench.bill_day() == Verdict.ACCEPTED
    assert bench.sum_sold_wh() == 12_000


def test_several_validators_keep_the_choice_once_a_member_has_a_meter():
    bench = Bench(build_genesis())
    bench.accept(declare(bench))
    bench.accept(bench.register("ann", AccountMode.POSTPAID), bench.meter("ann"))
    TimedBench.pass_barrier(bench)
    bench.refuse(declare(bench, enabled=0), Verdict.PROPOSAL_REQUIRED)


def test_a_market_without_a_grid_model_cannot_choose_limits():
    bench = TimedBench()
    bench.refuse(declare(bench), Verdict.UNKNOWN_MARKET)
