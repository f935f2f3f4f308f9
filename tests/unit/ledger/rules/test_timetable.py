"""Gates, phases and lapsed slots of a market with a timetable."""

import pytest
from msgspec.structs import replace
from tests.support import bargain_harness as bargain
from tests.support import block_harness as blocks
from tests.support.bilateral_harness import contract_offer, deal, terms_of
from tests.support.ledger_harness import LENGTH_S, MARKET, OPERATOR, PRICES, SLOT, TARIFF, Bench
from tests.support.request_harness import request, supply
from tests.support.timetables import TERMS, TIMETABLE, TimedBench

from gridpact.core.model import AccountMode, CarbonRules, Phase, Verdict
from gridpact.ledger.orderbook.rules import book_market
from gridpact.ledger.rules.genesis import Market
from gridpact.ledger.rules.terms_changes import SetTerms
from gridpact.ledger.rules.timetable import CARBON_WAIT_S, find_next_tariff, has_lapsed
from gridpact.ledger.rules.transactions import Kind, SetDayTariff
from gridpact.markets.bilateral.rules import bilateral_market
from gridpact.markets.blocks.terms import block_market
from gridpact.markets.requests.rules import request_market

GATE_S = SLOT - TIMETABLE.gate_s
CLEARING_S = GATE_S + TIMETABLE.clearing_s
END_S = SLOT + 4 * LENGTH_S
PRICE = 200_000
MEMBERS = ("ann", "bob", "sun")
MARKETS = {
    "auction": book_market(MARKET, LENGTH_S),
    "bilateral": bilateral_market(MARKET, LENGTH_S),
    "requests": request_market(MARKET, LENGTH_S),
    "blocks": block_market(MARKET, LENGTH_S),
    "microgrid": Market(MARKET, LENGTH_S, "microgrid", bargain.RULES),
}
CONTRACT = terms_of("sun", "ann", 1_000, price=PRICE)
ORDERS = {
    "auction": lambda bench: [bench.bid("ann", PRICE, 1_000), bench.offer("sun", PRICE, 1_000)],
    "bilateral": lambda bench: [
        deal(bench, "sun", CONTRACT),
        contract_offer(bench, "bob", price=PRICE),
    ],
    "requests": lambda bench: [request(bench, "ann", 1_000)],
    "blocks": lambda bench: [blocks.quotes(bench, "sun", 1_000), blocks.block(bench, "ann", 1_000)],
    "microgrid": lambda bench: [bench.microgrid(*item) for item in bargain.bids_of(4).items()],
}
IN_WINDOW = {
    "requests": lambda bench: supply(bench, "sun", 1_000, PRICE),
    "blocks": lambda bench: blocks.proposal(bench, 0),
    "microgrid": lambda bench: bench.clearing(bargain.certify_real(bargain.bids_of(4))),
}


def open_day(name="auction", members=MEMBERS):
    """Return a bench whose first day is open, one second before its first gate."""
    timetable = replace(TIMETABLE, day_ahead=int(name == "blocks"))
    bench = TimedBench(MARKETS[name], replace(TERMS, timetable=timetable))
    bench.join(*members, mode=AccountMode.POSTPAID)
    bench.price_day()
    bench.run_until(GATE_S - 1)
    return bench


def trade_until_clearing(name):
    bench = open_day(name)
    bench.accept(*ORDERS[name](bench))
    bench.run_until(GATE_S, "val-1")
    if name in IN_WINDOW:
        bench.accept(IN_WINDOW[name](bench))
    return bench


def report_readings(bench):
    for name, net_wh in zip(MEMBERS, (-1_000, 0, 1_000), strict=True):
        bench.accept(bench.batch(name, [net_wh] * 4, sender=f"{name}.meter"))


@pytest.mark.parametrize("name", MARKETS)
def test_late_order_is_rejected_although_nobody_closed_the_gate(name):
    bench = open_day(name)
    bench.now_s = GATE_S
    assert bench.slot().phase == Phase.OPEN
    for order in ORDERS[name](bench):
        bench.refuse(order, Verdict.GATE_CLOSED)


def test_late_cancellation_is_rejected_and_later_slots_stay_open():
    bench = open_day()
    bench.accept(bench.bid("ann", PRICE, 1_000))
    bench.now_s = GATE_S
    bench.refuse(bench.cancel("ann", 1), Verdict.GATE_CLOSED)
    bench.accept(bench.bid("ann", PRICE, 1_000, slot_s=SLOT + LENGTH_S))


def test_contract_cannot_be_ended_after_its_gate():
    bench = open_day("bilateral")
    bench.accept(deal(bench, "sun", CONTRACT))
    bench.pass_barrier()
    bench.now_s = GATE_S
    bench.refuse(deal(bench, "sun", CONTRACT, end=True), Verdict.GATE_CLOSED)


def test_late_gate_closure_leaves_suppliers_their_whole_window():
    bench = open_day("requests")
    bench.accept(request(bench, "ann", 1_000))
    bench.now_s = CLEARING_S + 1
    assert [due.phase for due in bench.run_until(bench.now_s)] == [Phase.CLOSED]
    bench.now_s += TIMETABLE.clearing_s - 1
    bench.accept(supply(bench, "sun", 1_000, PRICE))
    bench.now_s += 1
    bench.refuse(supply(bench, "bob", 1_000, PRICE), Verdict.GATE_CLOSED)
    bench.run_until(bench.now_s)
    assert bench.slot().traded_wh == 1_000


@pytest.mark.parametrize("sender", [OPERATOR, "val-1"])
def test_early_phase_is_in_no_valid_block(sender):
    bench = open_day()
    early = bench.phase(Phase.CLOSED, sender=sender)
    candidates = bench.candidates([early])
    for time_s, is_due in ((GATE_S - 1, False), (GATE_S, True)):
        assert bool(bench.application.prepare_proposal(candidates, time_s)[1]) is is_due
        assert (
            bench.application.process_proposal(bench.proposal([early], time_s), candidates)
            is is_due
        )
    # Raft followers execute without validating, so the handler checks the time as well.
    assert bench.decide(early, time_s=GATE_S - 1).receipts[0].verdict == Verdict.TOO_EARLY
    assert bench.slot().phase == Phase.OPEN


def test_overdue_closure_and_clearing_cannot_share_a_block():
    bench = open_day()
    bench.now_s = CLEARING_S
    number = bench.application.phase + 2
    verdicts = bench.told(bench.phase(Phase.CLOSED), bench.phase(Phase.CLEARED, number=number))
    assert verdicts == [Verdict.ACCEPTED, Verdict.TOO_EARLY]


def test_header_time_never_decreases():
    bench = open_day()
    bench.accept(bench.bid("ann", PRICE, 1))
    order = bench.bid("ann", PRICE, 2)
    candidates = bench.candidates([order])
    assert not bench.application.process_proposal(bench.proposal([order], GATE_S - 2), candidates)
    assert bench.application.prepare_proposal(candidates, GATE_S - 3_600)[0].time_s == GATE_S - 1


def test_slots_pass_a_phase_in_order_and_a_day_ahead_gate_closes_whole():
    bench = open_day()
    bench.now_s = END_S
    bench.refuse(bench.phase(Phase.CLOSED, first_s=SLOT + LENGTH_S), Verdict.PHASE_STEP_WRONG)
    bench = open_day("blocks")
    bench.now_s = GATE_S
    bench.refuse(bench.phase(Phase.CLOSED, slots=3), Verdict.PHASE_STEP_WRONG)


def test_cleared_slot_cannot_reopen():
    bench = open_day("requests")
    bench.run_until(CLEARING_S)
    bench.refuse(bench.phase(Phase.OPEN), Verdict.PHASE_STEP_WRONG)


@pytest.mark.parametrize("name", MARKETS)
@pytest.mark.parametrize("lapses", [False, True])
def test_slot_trades_until_its_delivery_begins_and_lapses_from_then_on(name, lapses):
    bench = trade_until_clearing(name)
    bench.now_s = SLOT if lapses else SLOT - 1
    bench.run_until(bench.now_s, "val-2")
    assert bench.slot().phase == Phase.CLEARED
    assert has_lapsed(bench.view, MARKET, SLOT) is lapses
    assert (bench.slot().traded_wh == 0) is lapses
    if lapses and name != "bilateral":  # a day's pledge against defaults stays until it is final
        assert [bench.account(member) for member in MEMBERS] == [(0, 0)] * 3
    bench.run_until(END_S)
    report_readings(bench)
    assert bench.run_until(END_S + TIMETABLE.readings_s)[-1].phase == Phase.FINAL
    if lapses:
        assert (bench.slot().grid_import_wh, bench.slot().grid_export_wh) == (0, 0), "all is shared"
    assert [bench.account(member)[1] for member in MEMBERS] == [0] * 3
    namespaces = {key.partition("/")[0] for key in bench.application.state.entries}
    assert not namespaces & {"orders", "deals", "call", "clearing", "best", "bids", "placed"}


def test_meters_get_a_grace_period_after_a_late_delivery_phase():
    bench = open_day()
    bench.now_s = END_S + 10 * TIMETABLE.readings_s
    sent = bench.run_until(bench.now_s)
    assert [due.phase for due in sent] == [Phase.CLOSED, Phase.CLEARED, Phase.DELIVERED]
    assert bench.plan().readings_deadline_s == bench.now_s + TIMETABLE.grace_s


def test_day_waits_for_its_carbon_but_not_for_ever():
    bench = TimedBench(replace(MARKETS["auction"], carbon=CarbonRules(40_000, 400_000)))
    bench.price_day()
    deadline_s = END_S + TIMETABLE.readings_s
    bench.run_until(deadline_s)
    bench.refuse(bench.phase(Phase.FINAL, slots=4, sender="val-1"), Verdict.TOO_EARLY)
    assert [due.phase for due in bench.run_until(deadline_s + CARBON_WAIT_S)] == [Phase.FINAL]


@pytest.mark.parametrize(
    ("first_s", "slots", "day", "verdict"),
    [
        (END_S, 4, "2023-11-15", Verdict.ACCEPTED),
        (SLOT + LENGTH_S, 2, "2023-11-14", Verdict.ACCEPTED),
        (END_S + LENGTH_S, 4, "2023-11-15", Verdict.RANGE_WRONG),
        (END_S, 4, "2023-11-14", Verdict.RANGE_WRONG),
        (END_S, 4, "2032-11-15", Verdict.RANGE_WRONG),
        (END_S, 105, "2023-11-15", Verdict.RANGE_WRONG),
        (SLOT + LENGTH_S, 2, "2023-11-15", Verdict.RANGE_WRONG),
        (SLOT + LENGTH_S, 4, "2023-11-14", Verdict.RANGE_WRONG),
    ],
)
def test_tariff_adds_the_next_day_or_reprices_part_of_one(first_s, slots, day, verdict):
    bench = TimedBench()
    bench.price_day()
    body = SetDayTariff(MARKET, first_s, slots, LENGTH_S, replace(TARIFF, billing_day=day), 0)
    bench.accept(bench.write(PRICES, Kind.DAY_TARIFF, body))
    bench.pass_barrier()
    assert bench.events[f"claim/{PRICES}/2"] == verdict
    added = verdict == Verdict.ACCEPTED and first_s == END_S
    assert find_next_tariff(bench.view, MARKET)[0] == END_S + (4 * LENGTH_S if added else 0)


def test_day_that_opens_at_the_barrier_of_the_first_terms_enters_the_schedule():
    bench = Bench()
    terms = bench.write(OPERATOR, Kind.MARKET_TERMS, SetTerms(TERMS, 0))
    bench.accept(terms, bench.tariff(slots=4), bench.phase(Phase.OPEN, slots=4), time_s=GATE_S)
    bench.accept(bench.phase(Phase.CLOSED), time_s=GATE_S)


def test_only_an_operator_sends_a_barrier_that_moves_no_slot():
    bench = open_day(members=())
    bench.run_until(END_S + TIMETABLE.readings_s)
    bench.refuse(bench.phase(Phase.FINAL, sender="val-1"), Verdict.PHASE_STEP_WRONG)
    bench.accept(bench.phase(Phase.FINAL))


def test_longer_last_slot_is_delivered_only_when_the_day_ends():
    bench = TimedBench()
    bench.price_day(last_length_s=LENGTH_S + 60)
    bench.run_until(END_S + 59)
    assert bench.slot(END_S - LENGTH_S).phase == Phase.CLEARED
    bench.run_until(END_S + 60)
    assert bench.slot(END_S - LENGTH_S).phase > Phase.CLEARED
