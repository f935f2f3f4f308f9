"""Damages, fines and scores of a real market under estimates and corrections, computed by hand."""

from datetime import date
from types import SimpleNamespace

import pytest
from msgspec.structs import replace
from tests.support.balances import balance_violations
from tests.support.bargain_harness import RULES, TRANSFERS, bid_of, bids_of, certified
from tests.support.bilateral_harness import deal, set_limits, terms_of
from tests.support.ledger_harness import DAY, LENGTH_S, MARKET
from tests.support.real_market import NEXT_PERIOD, PERIOD, RealBench, slot_start

from gridpact.community.views.trading.standing import _read_day
from gridpact.core.errors import InputError
from gridpact.core.model import Phase, Verdict
from gridpact.ledger.app.genesis_files import genesis_from_json, genesis_to_json
from gridpact.ledger.days.corrections import divide_day
from gridpact.ledger.days.intervals import DayReadings
from gridpact.ledger.days.penalties import reassess_penalties
from gridpact.ledger.days.trading import DayPrices, day_prices_key
from gridpact.ledger.days.types import EndDay
from gridpact.ledger.orderbook.rules import book_market
from gridpact.ledger.rules.fulfilment import Fulfilment, fulfilment_key
from gridpact.ledger.rules.genesis import HOUSEHOLD_SCORING, Deviations, Market
from gridpact.ledger.rules.keys import composite_key
from gridpact.ledger.rules.transactions import Kind, RaiseRules
from gridpact.ledger.scores import scoring
from gridpact.ledger.settlement.composite_score import CompositeParts
from gridpact.ledger.settlement.score_parts import POINT_MICRO
from gridpact.markets.bilateral.rules import COMMUNITY_RULES, DEFAULT_RULES, bilateral_market

CENT = 10**7
BILATERAL = replace(bilateral_market(MARKET, LENGTH_S), scores=HOUSEHOLD_SCORING)
NETTING = replace(BILATERAL, rules=COMMUNITY_RULES)
MICROGRID = Market(MARKET, LENGTH_S, "microgrid", RULES, None, HOUSEHOLD_SCORING, Deviations())
OTHERS = {"ada": [-4_000], "ben": [-1_000], "mill": [1_000]}


@pytest.fixture(autouse=True)
def _start_with_credit(monkeypatch):
    parts = replace(scoring.NEW_MEMBER, credit_micro=80 * POINT_MICRO)
    monkeypatch.setattr(scoring, "NEW_MEMBER", parts)


def sign_contracts(slots=1, rules=None, market=BILATERAL):
    """Sun sells 4 kWh to Ada at 0.13, so a missing kWh costs 0.15. Mill sells one to Ben."""
    bench = RealBench("ada", "ben", "mill", "sun", market=market, slots=slots, rules=rules)
    bench.accept(set_limits(bench, "sun"), set_limits(bench, "mill"))
    bench.pass_barrier()
    bench.accept(deal(bench, "sun", terms_of("sun", "ada", *[4_000] * slots, price=130_000)))
    bench.accept(deal(bench, "mill", terms_of("mill", "ben", *[1_000] * slots, price=130_000)))
    return bench


def agree(market=MICROGRID, **more_bids):
    """Sun sells 3 kWh to Ann at 0.22 and one to Bob at 0.04; their compensation is 0.36."""
    bids = bids_of() | more_bids
    bench = RealBench(*bids, market=market, rules=8)
    bench.accept(*(bench.microgrid(name, bid) for name, bid in bids.items()))
    bench.advance(Phase.CLOSED)
    bench.accept(bench.clearing(certified(bids)))
    # The harness's bargain has the fee on both sides. It is settled under the newest rules.
    assert bench.apply(Kind.RAISE_RULES, RaiseRules(9, 0)) == Verdict.ACCEPTED
    return bench


def get_record(bench, name):
    return bench.view.get(fulfilment_key(name, MARKET, DAY), Fulfilment)


def get_credit(bench, name):
    return scoring.scores_of(bench.view, MARKET)[name].credit_micro / POINT_MICRO


def bill_penalties(bench, period=PERIOD):
    """Bill the day, check the books and records against it, and return the penalties in cents."""
    assert bench.bill_day(period) == Verdict.ACCEPTED
    assert balance_violations(bench.application.state) == []
    cents = {}
    for name in bench.members:
        billed_nano = bench.sum_period(name) + bench.sum_period(name, NEXT_PERIOD)
        assert bench.account(name) == (billed_nano, 0)
        _, amount_nano = bench.summarize(name).get("damages penalties", (0, 0))
        record = get_record(bench, name)
        assert amount_nano == (record.sum_nano(name) if record else 0)
        cents |= {name: amount_nano / CENT} if amount_nano else {}
    return cents


def correct(bench, **net_wh):
    bench.import_file({name: [wh] for name, wh in net_wh.items()})
    return bill_penalties(bench, NEXT_PERIOD)


def reassess(bench):
    prices = bench.view.get(day_prices_key(MARKET, DAY), DayPrices)
    day = DayReadings.read(bench.view, MARKET, prices)
    return reassess_penalties(bench.view, MARKET, day, divide_day(bench.view, BILATERAL, day))


def test_a_correction_gives_the_penalties_that_the_right_reading_would_have():
    right, late = sign_contracts(), sign_contracts()
    right.deliver(OTHERS | {"sun": [2_000]})
    late.deliver(OTHERS | {"sun": [0]})
    # The fine is the loss times the lost credit, and goes to the two who are not involved.
    first = {"sun": -60 - 48, "ada": 60, "ben": 24, "mill": 24}
    assert (bill_penalties(late), get_credit(late, "sun")) == (first, 0)
    second = {"sun": -30 - 12, "ada": 30, "ben": 6, "mill": 6}
    assert correct(late, sun=2_000) == bill_penalties(right) == second
    assert get_credit(late, "sun") == get_credit(right, "sun") == 40
    # Within the tolerance only damages remain.
    assert correct(late, sun=3_000) == {"sun": -15, "ada": 15}
    assert (correct(late, sun=9_000), get_credit(late, "sun")) == ({}, 80)
    assert (correct(late, sun=0), get_credit(late, "sun")) == (first, 80)
    assert late.sum_period("sun", NEXT_PERIOD) == 0
    assert late.apply(Kind.END_DAY, EndDay(MARKET, DAY, 0)) == Verdict.ACCEPTED
    assert get_record(late, "sun") is None


def test_corrected_energy_first_covers_an_earlier_contract_with_an_estimated_buyer():
    right, late = sign_contracts(), sign_contracts()
    for bench, sun_wh in ((right, 5_000), (late, 0)):
        bench.accept(deal(bench, "sun", terms_of("sun", "ben", 4_000, price=130_000)))
        bench.deliver(OTHERS | {"sun": [sun_wh], "ben": [-5_000]}, estimated=["ada"])
    assert bill_penalties(late)["ben"] == 60
    assert correct(late, sun=5_000) == bill_penalties(right)
    assert bill_penalties(right)["ben"] == 45


@pytest.mark.parametrize("is_billed", [True, False])
def test_a_late_last_day_takes_back_penalties_and_fees_until_it_is_withdrawn(is_billed):
    market = replace(BILATERAL, rules=replace(DEFAULT_RULES, handling_fee_nano=CENT))
    bench = sign_contracts(market=market)
    bench.deliver(OTHERS | {"sun": [2_000]})
    balances = list(map(bench.account, bench.members))
    first = {"sun": -30 - 12, "ada": 30, "ben": 6, "mill": 6}
    if is_billed:
        assert bill_penalties(bench) == first
    for name, cents in (("sun", {}), ("ada", {}), ("ben", {"sun": -42, "ada": 30, "mill": 12})):
        bench.enrol(name, until=DAY)
        assert (correct(bench), bench.account(name)) == (cents, (0, 0))
        bench.enrol(name)
    assert (correct(bench), list(map(bench.account, bench.members))) == (first, balances)


def test_a_microgrid_that_has_left_keeps_no_share_of_the_gain():
    bench = agree(eve=bid_of([0], [0], [0]))
    bench.deliver({"sun": [4_000], "ann": [-3_000], "bob": [-1_000]})
    bill_penalties(bench)
    gain = bench.account("eve")
    bench.enrol("eve", until=DAY)
    assert (correct(bench), bench.account("eve")) == ({}, (0, 0))
    bench.enrol("eve")
    assert (correct(bench), bench.account("eve")) == ({}, gain) != ({}, (0, 0))


def test_energy_beyond_a_contract_costs_no_composite_score(monkeypatch):
    """Agents contract half of their forecast, so an honest meter shows twice the contract."""
    monkeypatch.setattr(scoring, "has_composite_scores", lambda *_: True)
    bench = sign_contracts()
    bench.deliver({"sun": [2_000], "ada": [-8_000], "mill": [2_000], "ben": [-2_000]})
    parts = {n: bench.view.get(composite_key(n, MARKET), CompositeParts) for n in bench.members}
    points = {name: own.reputation_micro / POINT_MICRO for name, own in parts.items()}
    assert points == {"sun": 50, "ada": 100, "mill": 100, "ben": 100}


def test_a_correction_creates_no_penalty():
    bench = sign_contracts()
    bench.deliver(OTHERS | {"sun": [4_000]})
    assert bill_penalties(bench) == correct(bench, sun=0, ada=0) == {}
    assert get_credit(bench, "sun") > 80


def test_nothing_is_refunded_before_it_is_charged():
    bench = sign_contracts()
    bench.deliver(OTHERS | {"sun": [0]}, last=Phase.SETTLED)
    bench.import_file({"sun": [4_000]})
    assert not any(item.refund_nano for item in reassess(bench).values())


def test_a_day_keeps_its_tolerance_after_a_move_to_a_market_without_scores():
    bench = sign_contracts()
    bench.deliver(OTHERS | {"sun": [0]})
    bench.application.rules.markets[MARKET] = book_market(MARKET, LENGTH_S)
    assert correct(bench, sun=3_000) == {"sun": -15, "ada": 15}


def test_a_shortfall_from_before_an_upgrade_keeps_its_part_of_the_fine():
    bench = sign_contracts(slots=2, rules=6)
    others = {name: values * 2 for name, values in OTHERS.items()}
    bench.deliver(others | {"sun": [0, 0]}, last=Phase.SETTLED)
    bench.move(Phase.FINAL)
    assert bench.apply(Kind.RAISE_RULES, RaiseRules(7, 0)) == Verdict.ACCEPTED
    bench.move(Phase.FINAL, first_s=slot_start(1))
    bench.import_file({"sun": [0, 4_000]})
    assert bench.bill_day() == Verdict.ACCEPTED
    assert balance_violations(bench.application.state) == []
    cents = {name: bench.summarize(name)["damages penalties"][1] / CENT for name in bench.members}
    assert cents == {"sun": -60 - 24, "ada": 60, "ben": 12, "mill": 12}
    assert get_credit(bench, "sun") == 40
    view = SimpleNamespace(get=bench.view.get, genesis=bench.genesis)
    assert _read_day(view, "sun", date.fromisoformat(DAY)).total_nano == -84 * CENT


def test_a_joint_default_is_refunded_by_those_who_shared_it():
    bench = sign_contracts()
    bench.deliver(OTHERS | {"sun": [3_000], "ada": [-3_000]})
    assert bill_penalties(bench) == {"sun": -15, "ada": -5, "ben": 10, "mill": 10}
    assert correct(bench, sun=4_000) == {"ada": -5, "ben": 2.5, "mill": 2.5}


def list_damages(bench, member):
    """Return the cents of damages that a member sees, and whether each is marked as corrected."""
    view = SimpleNamespace(get=bench.view.get, genesis=bench.genesis)
    penalties = _read_day(view, member, date.fromisoformat(DAY)).penalties
    return [(item.amount_nano / CENT, item.is_corrected) for item in penalties if item.shortfall]


def test_corrections_net_the_shortfalls_again_and_leave_the_fines_whole():
    bench = sign_contracts(market=NETTING)
    bench.deliver(OTHERS | {"sun": [0], "ada": [-3_000]})
    # Sun pays damages for 3 kWh, and a fine of 80 % of Ada's loss on all 4.
    first = {"sun": -45 - 48, "ada": 45, "ben": 24, "mill": 24}
    assert bill_penalties(bench) == first
    assert (list_damages(bench, "sun"), list_damages(bench, "ada")) == (
        [(-45, False)],
        [(0, False), (45, False)],
    )
    assert correct(bench, ada=-4_000) == first | {"sun": -60 - 48, "ada": 60}
    assert correct(bench, ada=-1_000) == first | {"sun": -15 - 48, "ada": 15}
    # Ada now lacks 3 kWh and Sun nothing, but only 1 kWh was held against her in time.
    assert correct(bench, sun=4_000) == {"sun": 5, "ada": -5}
    assert list_damages(bench, "sun") == [(5, True), (0, True)]
    assert correct(bench, sun=0, ada=-3_000) == first


def test_a_shortfall_that_only_a_correction_shows_lowers_the_damages_but_costs_nothing():
    bench = sign_contracts(market=NETTING)
    bench.deliver(OTHERS | {"sun": [3_000]})
    assert bill_penalties(bench) == {"sun": -15, "ada": 15}
    assert correct(bench, ada=0) == {}


def test_a_slot_that_opened_under_rules_10_is_never_netted():
    bench = sign_contracts(slots=2, rules=10, market=NETTING)
    others = {name: values * 2 for name, values in OTHERS.items()}
    bench.deliver(others | {"sun": [0, 0], "ada": [-3_000] * 2}, last=Phase.SETTLED)
    bench.move(Phase.FINAL)
    assert bench.apply(Kind.RAISE_RULES, RaiseRules(11, 0)) == Verdict.ACCEPTED
    bench.move(Phase.FINAL, first_s=slot_start(1))
    first = {"sun": -96, "ben": 48, "mill": 48}
    assert bill_penalties(bench) == first
    bench.import_file({"ada": [-4_000] * 2})
    assert bill_penalties(bench, NEXT_PERIOD) == first


@pytest.mark.parametrize("estimated", ["sun", "ada"])
def test_an_estimate_costs_nothing_even_if_it_replaces_a_measured_default(estimated):
    bench = sign_contracts()
    bench.deliver(OTHERS | {"sun": [0]}, last=Phase.SETTLED)
    assert get_record(bench, "sun").sum_nano("sun") == -60 * CENT
    bench.report(OTHERS | {"sun": [0]}, estimated=[estimated], version=2)
    bench.advance(Phase.FINAL)
    assert (bill_penalties(bench), get_credit(bench, "sun")) == ({}, 80)


@pytest.mark.parametrize(("estimated", "is_scored"), [((), True), (("sun",), False)])
def test_an_estimate_changes_no_score_in_an_auction(estimated, is_scored):
    market = replace(book_market(MARKET, LENGTH_S), scores=HOUSEHOLD_SCORING)
    bench = RealBench("ada", "sun", market=market)
    bench.accept(bench.offer("sun", 100_000, 2_000), bench.bid("ada", 160_000, 2_000))
    bench.deliver({"ada": [-2_000], "sun": [0]}, estimated=estimated)
    assert (get_record(bench, "sun") is not None) == is_scored
    assert (get_credit(bench, "sun") < 80) == is_scored


def test_a_microgrid_that_sends_nothing_pays_as_in_the_paper_out_of_its_deposit():
    bench = agree()
    bench.deliver({"ann": [-3_000], "bob": [-1_000]}, last=Phase.METERED)
    _, deposit_nano = bench.account("sun")
    bench.advance(Phase.SETTLED, Phase.FINAL)
    # Eq. (19): all transfers are paid, and the seller compensates 0.36 for each kWh.
    compensation = {"ann": 3 * 36, "bob": 36, "sun": -4 * 36}
    paper = {name: TRANSFERS[name] / CENT + compensation[name] for name in compensation}
    assert bill_penalties(bench) == paper == {"ann": 42, "bob": 32, "sun": -74}
    assert deposit_nano >= 74 * CENT
    assert correct(bench, sun=2_000) == {"ann": 21, "bob": 16, "sun": -37}


def test_a_microgrid_pays_for_sent_energy_that_it_does_not_use():
    bench = agree()
    bench.deliver({"sun": [4_000], "ann": [-1_000], "bob": [-1_000]})
    assert bill_penalties(bench) == {"ann": -2 * (22 - 8), "sun": 2 * (22 - 8)}
    assert get_credit(bench, "ann") < 80 < get_credit(bench, "bob")
    assert correct(bench, ann=-3_000) == {}


def test_a_microgrid_does_not_pay_for_unused_energy_that_was_never_sent():
    bench = agree()
    bench.deliver({"sun": [4_000], "ann": [-1_000], "bob": [-1_000]})
    # Ann now got 1.5 kWh, and used one of them.
    assert correct(bench, sun=2_000) == {"ann": -7, "sun": 7}
    assert (correct(bench, sun=0), get_credit(bench, "ann")) == ({}, 80)


@pytest.mark.parametrize("late", [{"estimated": ["sun"]}, {}])
def test_a_reading_before_final_replaces_the_damages_of_a_microgrid(late):
    bench, used = agree(), {"ann": [-3_000], "bob": [-1_000]}
    bench.deliver(used, last=Phase.SETTLED)
    assert bench.account("sun") == (-74 * CENT, 0)
    bench.report(used | {"sun": [0 if late else 4_000]}, version=2, **late)
    bench.advance(Phase.FINAL)
    assert bill_penalties(bench) == {}


def test_a_microgrid_pays_no_damages_unless_its_market_has_chosen_them():
    bench = agree(replace(MICROGRID, deviations=None))
    bench.deliver({"ann": [-3_000], "bob": [-1_000]})
    assert bill_penalties(bench) == {}


def test_only_a_real_microgrid_market_under_rules_7_can_settle_deviations():
    genesis = RealBench(market=MICROGRID).application.rules.genesis
    assert genesis_from_json(genesis_to_json(genesis), "file").markets == [MICROGRID]
    for change in (
        {"app_version": 6},
        {"terms": []},
        {"markets": [replace(MICROGRID, scores=None)]},
        {"markets": [replace(BILATERAL, deviations=Deviations())]},
    ):
        with pytest.raises(InputError, match="deviations"):
            genesis_from_json(genesis_to_json(replace(genesis, **change)), "file")
