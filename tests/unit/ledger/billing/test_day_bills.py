"""Settlement, billing and correction of a real market's day, with amounts computed by hand."""

import pytest
from msgspec.structs import replace
from tests.support.bargain_harness import RULES, TRANSFERS, bid_of, bids_of, certified, certify_real
from tests.support.bilateral_harness import deal, set_limits, terms_of
from tests.support.block_harness import quotes
from tests.support.call_counts import count_calls
from tests.support.governance import adopt, changes
from tests.support.ledger_harness import (
    AUDITOR,
    DAY,
    LENGTH_S,
    MARKET,
    METERING,
    OPERATOR,
    SLOT,
    Bench,
)
from tests.support.real_market import NEXT_PERIOD, PERIOD, RealBench, slot_start
from tests.support.request_harness import request, supply
from tests.support.timetables import TERMS, TimedBench

from gridpact.core.codec import decode
from gridpact.core.model import AccountMode, BillLine, LineKind, Phase, Role, Settlement, Verdict
from gridpact.core.model.certificate_schemes import SCHEMES
from gridpact.core.units import INT64_MAX, QUANTITY_MAX
from gridpact.ledger.billing.day_bills import is_due
from gridpact.ledger.certificates.transactions import CorrectionPayload, CorrectReading, OpenZone
from gridpact.ledger.days.balance import find_billing_violations
from gridpact.ledger.days.intervals import locate_slot, slot_wh
from gridpact.ledger.days.trading import traded_key
from gridpact.ledger.days.types import (
    BillDay,
    CommunityDay,
    DayEnergy,
    EndDay,
    Issued,
    IssuedDocument,
    IssueDocuments,
    PointDay,
    ReportDay,
    day_key,
    member_day_key,
)
from gridpact.ledger.orderbook.rules import book_market
from gridpact.ledger.rules.genesis import PAPER_SCORING, Market
from gridpact.ledger.rules.postings import SlotPostings
from gridpact.ledger.rules.terms import ReadingSource
from gridpact.ledger.rules.timetable import has_lapsed
from gridpact.ledger.rules.transactions import CloseAccount, GrantRole, Kind
from gridpact.markets.bilateral.rules import DEFAULT_RULES, bilateral_market
from gridpact.markets.blocks.terms import block_market
from gridpact.markets.requests.rules import DEFAULT_RULES as REQUEST_RULES
from gridpact.markets.requests.rules import request_market

CENT = 10**7
METERED = {"sun": [5_000], "ada": [-3_000], "ben": [-4_000]}
"""The example of docs/explanation/real-settlement.md."""


def open_example(**options):
    """Ada buys 2 kWh from Sun at 0.13; Ben orders nothing."""
    bench = RealBench("ada", "ben", "sun", **options)
    bench.accept(bench.offer("sun", 100_000, 2_000), bench.bid("ada", 160_000, 2_000))
    return bench


def bill_example(**options):
    bench = open_example(**options)
    bench.deliver(METERED)
    assert bench.bill_day() == Verdict.ACCEPTED
    return bench


def issue(bench, name, number=1):
    issued = Issued(number, [], [IssuedDocument(bytes(32), bench.sum_period(name))])
    return bench.apply(
        Kind.ISSUE_DOCUMENTS, IssueDocuments(MARKET, name, PERIOD, number, 0), issued
    )


def snapshot(bench):
    entries = bench.application.state.entries
    return {key: entries[key] for key in entries if not key.startswith(("party/", "clock"))}


@pytest.mark.parametrize("settlement", list(Settlement))
def test_the_example_of_the_manual(settlement):
    bench = bill_example(market=book_market(MARKET, LENGTH_S, settlement=settlement))
    # The remainder of 3 kWh costs (2 x 0.13 + 3 x 0.18) / 5 = 0.16.
    assert bench.summarize("ada") == {
        "purchase traded": (2_000, -26 * CENT),
        "purchase shared": (600, -96 * CENT // 10),
    }
    assert bench.summarize("ben") == {"purchase shared": (2_400, -384 * CENT // 10)}
    assert bench.summarize("sun") == {
        "sale traded": (2_000, 26 * CENT),
        "sale shared": (3_000, 48 * CENT),
    }
    assert bench.member_day("ben").points == [PointDay("ben.point", 4_000, 0, 2_400, 0)]
    totals = bench.value(day_key(MARKET, DAY), CommunityDay)
    assert totals == CommunityDay([7_000], [5_000], [5_000], 148_000, 148_000, 0, 0)
    assert (bench.bill("ben").grid_import_wh, bench.bill("ben").grid_import_nano) == (1_600, 0)
    assert [bench.account(name) for name in bench.members] == [
        (bench.sum_period(name), 0) for name in bench.members
    ]


def test_the_correction_of_the_manual_goes_to_the_open_period():
    bench = bill_example()
    assert issue(bench, "ben") == Verdict.ACCEPTED
    bench.import_file({"ben": [-2_000]})
    before = snapshot(bench)
    assert bench.bill_day() == Verdict.BILL_ISSUED
    assert snapshot(bench) == before
    assert bench.bill_day(NEXT_PERIOD) == Verdict.ACCEPTED
    assert bench.sum_period("ben", NEXT_PERIOD) == 64 * CENT // 10
    assert bench.sum_period("ada", NEXT_PERIOD) == -64 * CENT // 10
    assert bench.list_lines("sun", NEXT_PERIOD) == []
    assert [line.correction for line in bench.list_lines("ben", NEXT_PERIOD)] == [-1, 1]


def test_a_community_that_supplies_its_members_bills_grid_energy_and_network_fees():
    bench = bill_example(own_supplier=0)
    bench.import_file({"ben": [-5_000]})
    bench.bill_day()
    assert bench.summarize("ben") == {
        "purchase shared": (2_500, -40 * CENT),
        "network_fee network": (2_500, -5 * CENT),
        "grid_import grid": (2_500, -75 * CENT),
    }
    assert bench.account("ben") == (-120 * CENT, 0)
    assert bench.system("grid") == 90 * CENT


def test_one_wh_does_not_set_the_price_of_the_remainder():
    bench = RealBench("ada", "ben", "sun")
    bench.accept(bench.offer("sun", 280_000, 1), bench.bid("ada", 280_000, 1))
    bench.deliver({"sun": [10_000], "ada": [-1], "ben": [-9_999]})
    bench.bill_day()
    assert bench.summarize("ben") == {"purchase shared": (9_999, -9_999 * 180_010)}


def test_one_wh_does_not_set_the_price_of_a_large_correction():
    bench = RealBench("ada", "ben", "sun")
    bench.accept(bench.offer("sun", 280_000, 1), bench.bid("ada", 280_000, 1))
    bench.deliver({"sun": [10_001], "ada": [-1]})
    bench.bill_day()
    bench.import_file({"ben": [-10_000]})
    bench.bill_day()
    assert bench.summarize("ben") == {"purchase shared": (10_000, -10_000 * 180_010)}


@pytest.mark.parametrize("in_time", [True, False])
def test_the_allocation_of_the_grid_operator_limits_what_counts(in_time):
    bench = open_example()
    stated = {"sun": [2_500], "ada": [-1_500], "ben": [-1_000]}
    if in_time:
        bench.import_file(METERED, stated)
    bench.deliver(METERED)
    bench.import_file(METERED, stated)
    bench.bill_day()
    # In time, 1.5 kWh at 0.13 and 1 kWh at 0.18 give 0.15. Afterwards 0.16 is frozen.
    assert bench.summarize("ben") == {"purchase shared": (1_000, (-15 if in_time else -16) * CENT)}
    assert bench.summarize("ada") == {"purchase traded": (1_500, -195 * CENT // 10)}
    assert bench.member_day("sun").points == [PointDay("sun.point", 0, 5_000, 0, 2_500)]


def test_a_member_that_the_allocation_omits_shares_nothing():
    bench = open_example()
    bench.import_file(METERED, {"sun": [5_000], "ada": [-3_000]})
    bench.deliver(METERED)
    bench.bill_day()
    assert bench.summarize("ben") == {}


@pytest.mark.parametrize("span", [{"since": "2023-11-15"}, {"until": DAY}])
@pytest.mark.parametrize("in_time", [True, False])
def test_a_member_shares_only_on_the_days_of_its_membership(span, in_time):
    bench = open_example()
    if in_time:
        bench.enrol("ben", **span)
    bench.deliver(METERED)
    bench.bill_day()
    bench.enrol("ben", **span)
    bench.bill_day()
    assert (bench.summarize("ben"), bench.account("ben")) == ({}, (0, 0))
    assert bench.summarize("ada")["purchase shared"][0] == 1_000


def test_a_member_that_is_admitted_retroactively_gets_its_share():
    bench = bill_example()
    bench.accept(bench.register("eve", AccountMode.POSTPAID))
    bench.pass_barrier()
    bench.enrol("eve")
    bench.import_file({"eve": [-1_000]})
    bench.bill_day()
    assert bench.summarize("eve") == {"purchase shared": (500, -8 * CENT)}
    assert bench.account("eve") == (-8 * CENT, 0)


@pytest.mark.parametrize("with_file", [True, False])
def test_the_participation_factor_limits_the_share(with_file):
    bench = open_example()
    bench.enrol("ben", percent=25)
    if with_file:
        bench.import_file(METERED)
    bench.deliver(METERED)
    bench.bill_day()
    assert bench.summarize("ben")["purchase shared"][0] == 1_000


def test_readings_of_a_point_that_the_member_does_not_hold_are_not_billed():
    bench = bill_example()
    before = bench.summarize("ben")
    bench.import_file({"ben": [-3_000]}, point="ada.point")
    bench.bill_day()
    assert bench.summarize("ben") == before


def test_a_file_replaces_the_estimate_for_a_dead_device_and_no_measurement():
    bench = open_example(readings=ReadingSource.DEVICES)
    bench.deliver(METERED, estimated=["ben"], by_device=True)
    bench.bill_day()
    bench.import_file({"ben": [-2_000], "sun": [1], "ada": [-1]})
    bench.bill_day(NEXT_PERIOD)
    assert bench.summarize("ben") == {"purchase shared": (2_000, -32 * CENT)}
    assert bench.list_lines("sun", NEXT_PERIOD) == []


def test_a_file_corrects_the_values_that_an_earlier_file_gave_for_a_silent_device():
    bench = bill_example(readings=ReadingSource.DEVICES)  # the metering operator sends all readings
    bench.import_file({"ben": [-2_000]})
    bench.bill_day()
    assert bench.summarize("ben") == {"purchase shared": (2_000, -32 * CENT)}


def test_a_metering_point_without_values_is_not_corrected_to_zero():
    bench = bill_example()
    bench.import_file({"ben": []})
    bench.bill_day(NEXT_PERIOD)
    assert bench.list_lines("ben", NEXT_PERIOD) == []


def test_a_provisional_value_replaces_no_measurement():
    bench = bill_example()
    bench.import_file({"ben": [-1]}, provisional=[0])
    bench.bill_day(NEXT_PERIOD)
    assert bench.list_lines("ben", NEXT_PERIOD) == []


def test_energy_is_taken_back_at_the_price_that_the_member_paid():
    bench = bill_example()
    bench.import_file({"ada": [0]})
    bench.bill_day(NEXT_PERIOD)
    assert (bench.summarize("ada"), bench.account("ada")) == ({}, (0, 0))


def test_billing_an_unchanged_day_again_writes_nothing():
    bench = open_example()
    bench.deliver(METERED, last=Phase.SETTLED)
    assert not is_due(bench.view, bench.market, DAY)
    assert bench.bill_day() == Verdict.DAY_NOT_FINAL
    bench.advance(Phase.FINAL)
    assert is_due(bench.view, bench.market, DAY)
    bench.bill_day()
    before = snapshot(bench)
    assert not is_due(bench.view, bench.market, DAY)
    assert bench.bill_day(NEXT_PERIOD) == Verdict.ACCEPTED
    assert snapshot(bench) == before
    bench.enrol("ben", percent=50)
    assert is_due(bench.view, bench.market, DAY)


def test_a_premium_that_is_paid_after_billing_reaches_the_next_bill_without_a_second_posting():
    bench = bill_example()

    def pay_premium(draft):
        postings = SlotPostings(draft, bench.slot().tariff)
        for name, amount_nano in (("ben", -CENT), ("sun", CENT)):
            postings.correct(name, [BillLine(SLOT, LineKind.PREMIUM, 0, "", 1, 0, amount_nano)])
        postings.close()

    tamper(bench, pay_premium)
    assert is_due(bench.view, bench.market, DAY)
    bench.bill_day(NEXT_PERIOD)
    assert bench.summarize("ben")["premium premiums-paid"] == (0, -CENT)
    assert bench.summarize("sun")["premium premiums-received"] == (0, CENT)
    assert bench.sum_period("ben", NEXT_PERIOD) == -CENT
    assert bench.account("ben") == (bench.sum_period("ben") - CENT, 0)


def test_a_certificate_correction_after_final_posts_no_grid_energy():
    bench = RealBench("ada", "sun", slots=2)
    bench.apply(Kind.GRANT_ROLE, GrantRole(AUDITOR, Role.ISSUER, 1, 0))
    bench.apply(Kind.OPEN_ZONE, OpenZone(MARKET, MARKET, AUDITOR, SCHEMES["granular"], 0))
    bench.deliver({"sun": [5, 5], "ada": [-9, -9]})
    before = bench.account("ada")
    body = CorrectReading(MARKET, SLOT, "ada", 0)
    payload = CorrectionPayload("ada.meter", None, 900, 0)
    bench.accept(bench.write(METERING, Kind.CORRECT_READING, body, payload))
    bench.pass_barrier()
    assert list(bench.events.values())[-1] == Verdict.ACCEPTED
    assert (bench.account("ada"), bench.system("grid")) == (before, 0)


def test_any_metering_operator_corrects_a_reading_when_the_reporter_has_left():
    bench = RealBench("ada", "sun", slots=2)
    for role in (Role.ISSUER, Role.METERING_OPERATOR):
        bench.apply(Kind.GRANT_ROLE, GrantRole(AUDITOR, role, 1, 0))
    bench.apply(Kind.OPEN_ZONE, OpenZone(MARKET, MARKET, AUDITOR, SCHEMES["granular"], 0))
    bench.deliver({"sun": [5, 5], "ada": [-9, -9]})
    bench.apply(Kind.GRANT_ROLE, GrantRole(METERING, Role.METERING_OPERATOR, 0, 0))
    correction = CorrectReading(MARKET, SLOT, "ada", 0), CorrectionPayload("ada.meter", None, 8, 0)
    for sender, verdict in (("ada.meter", Verdict.METER_FOREIGN), (AUDITOR, Verdict.ACCEPTED)):
        assert bench.told(bench.write(sender, Kind.CORRECT_READING, *correction)) == [verdict]


def test_a_day_with_an_unsettled_slot_is_not_billed():
    bench = open_example(slots=2)
    bench.slots = 1
    bench.deliver(METERED)
    assert bench.bill_day() == Verdict.DAY_NOT_FINAL


def test_a_period_is_never_named_like_a_day_and_needs_terms():
    bench, without_terms = bill_example(), Bench()
    body = BillDay(MARKET, DAY, DAY, 0)
    bench.refuse(bench.write(OPERATOR, Kind.BILL_DAY, body), Verdict.RANGE_WRONG)
    without_terms.refuse(without_terms.write(OPERATOR, Kind.BILL_DAY, body), Verdict.UNKNOWN_MARKET)


def test_the_state_has_one_record_per_member_until_the_day_ends():
    def list_keys(bench):
        return sorted(key for key in bench.application.state.entries if "/ben/" in key)

    bench = RealBench("ada", "ben", slots=6)
    bench.deliver({"ada": [5] * 6, "ben": [-5] * 6})
    bench.bill_day()
    bills = [f"bill/ben/{PERIOD}", f"bill/ben/{DAY}"]
    days = [f"member-day/ben/{MARKET}/{DAY}", f"membership/ben/{MARKET}"]
    assert list_keys(bench) == [*bills, *days, f"traded-day/ben/{MARKET}/{DAY}"]
    assert bench.apply(Kind.CLOSE_ACCOUNT, CloseAccount("ben", 0)) == Verdict.ACCOUNT_IN_USE
    assert bench.apply(Kind.END_DAY, EndDay(MARKET, DAY, 0)) == Verdict.ACCEPTED
    assert list_keys(bench) == [*bills, days[1]]
    assert bench.bill_day() == Verdict.DAY_ENDED


def test_a_day_ends_only_once_its_latest_readings_are_billed():
    bench = bill_example()
    bench.import_file({"ben": [-2_000]})
    before, end = snapshot(bench), EndDay(MARKET, DAY, 0)
    assert bench.apply(Kind.END_DAY, end) == Verdict.CORRECTION_PENDING
    assert snapshot(bench) == before
    bench.bill_day(NEXT_PERIOD)
    assert bench.apply(Kind.END_DAY, end) == Verdict.ACCEPTED


def test_a_billed_day_does_not_end_while_an_added_slot_is_unfinished():
    bench = bill_example()
    bench.open(first_s=slot_start(1))
    bench.walk(Phase.DELIVERED, first_s=slot_start(1))
    bench.accept(*(bench.batch(*item, first_s=slot_start(1)) for item in METERED.items()))
    bench.walk(Phase.SETTLED, first_s=slot_start(1))
    assert bench.apply(Kind.END_DAY, EndDay(MARKET, DAY, 0)) == Verdict.DAY_NOT_FINAL


def test_a_seller_without_a_membership_cannot_block_the_day_by_leaving():
    bench = RealBench("ada")
    bench.accept(bench.register("sun", AccountMode.POSTPAID), bench.meter("sun", reporter=METERING))
    bench.open(first_s=slot_start(1))
    bench.deliver({})
    bench.walk(Phase.DELIVERED, first_s=slot_start(1))
    readings = {"ada": [-1_000], "sun": [1_000]}
    bench.accept(*(bench.batch(*item, first_s=slot_start(1)) for item in readings.items()))
    bench.walk(Phase.FINAL, first_s=slot_start(1))
    assert bench.apply(Kind.CLOSE_ACCOUNT, CloseAccount("sun", 0)) == Verdict.ACCOUNT_IN_USE
    assert bench.bill_day() == Verdict.ACCEPTED
    bench.apply(Kind.END_DAY, EndDay(MARKET, DAY, 0))
    assert bench.apply(Kind.CLOSE_ACCOUNT, CloseAccount("sun", 0)) == Verdict.ACCEPTED


def tamper(bench, change):
    """Change the state behind the rules' back, and switch off the checks that would notice."""
    draft = bench.view
    change(draft)
    draft.commit()
    bench.check = lambda: None


def test_a_day_whose_records_contradict_its_slots_is_not_billed():
    bench = open_example()
    bench.deliver(METERED)
    tamper(bench, lambda draft: draft.delete(traded_key("sun", MARKET, DAY)))
    before = snapshot(bench)
    assert bench.bill_day() == Verdict.DAY_UNBALANCED
    assert snapshot(bench) == before


def test_a_correction_that_overflows_an_account_changes_nothing():
    bench = bill_example()
    bench.import_file({"ben": [-2_000]})
    account = replace(bench.entry("account/ben").value, available_nano=INT64_MAX)
    tamper(bench, lambda draft: draft.put("account/ben", account))
    before = snapshot(bench)
    assert bench.bill_day(NEXT_PERIOD) == Verdict.OVERFLOW
    assert (snapshot(bench), bench.result.documents) == (before, [])


def test_totals_beyond_the_range_of_one_reading_can_be_read_back():
    bench = RealBench("ada", "ben")
    bench.deliver({"ada": [-QUANTITY_MAX], "ben": [-1]})
    bench.bill_day()
    assert decode(CommunityDay, bench.entry(day_key(MARKET, DAY)).encoded).taken_wh == [2**31]


@pytest.mark.parametrize("day", ["today", "2023-02-30", "20231115", "1969-12-31"])
def test_the_billing_day_of_a_real_market_is_a_date(day):
    bench = RealBench("ada")
    bench.accept(bench.tariff(TERMS.build_tariff(day), first_s=slot_start(1)))
    bench.pass_barrier()
    assert list(bench.events.values())[-1] == Verdict.RANGE_WRONG


def test_readings_of_an_impossible_day_are_rejected():
    bench = RealBench("ada")
    body = ReportDay(MARKET, "ada", "2026-13-45", 1)
    report = bench.write(METERING, Kind.DAY_ENERGY, body, DayEnergy(1, []))
    bench.refuse(report, Verdict.RANGE_WRONG)


def test_documents_need_an_open_account():
    assert issue(bill_example(), "eve") == Verdict.UNKNOWN_PARTY


def test_a_metering_point_has_one_holder_at_a_time():
    bench = RealBench("ada", "ben")
    terms = bench.entry(f"membership/ada/{MARKET}").value
    body = bench.application.rules.kinds[Kind.MEMBERSHIP].body(MARKET, "ben", 0)
    assert bench.apply(Kind.MEMBERSHIP, body, terms) == Verdict.MEMBERSHIP_WRONG


@pytest.mark.parametrize(
    ("change", "violation"),
    [
        ({"energy_wh": 4_001}, "more energy than was metered"),
        ({"energy_wh": 2_401}, "bought 5001 Wh and sold 5000 Wh"),
        ({"kind": LineKind.GRID_IMPORT}, "billed for grid energy"),
    ],
)
def test_the_audit_finds_a_wrong_line(change, violation):
    bench, key = bill_example(), member_day_key("ben", MARKET, DAY)
    draft, day = bench.view, bench.member_day("ben")
    draft.put(key, replace(day, lines=[replace(day.lines[0], **change)]))
    draft.commit()
    assert violation in " ".join(find_billing_violations(bench.application.state, [key]))


def test_the_conservation_check_finds_energy_that_is_not_metered():
    bench = open_example()
    bench.deliver(METERED, last=Phase.SETTLED)
    draft, key = bench.view, f"shared/{MARKET}/{SLOT}"
    draft.put(key, replace(bench.entry(key).value, shared_wh=5_001))
    draft.commit()
    with pytest.raises(AssertionError, match="2 Wh from balancing"):
        bench.check()


def test_bilateral_shares_the_remainder_and_bills_fees_and_penalties():
    rules = replace(DEFAULT_RULES, handling_fee_nano=CENT)
    market = replace(bilateral_market(MARKET, LENGTH_S, rules), scores=PAPER_SCORING)
    bench = RealBench("ada", "ben", "sun", market=market)
    bench.accept(set_limits(bench, "sun"))
    bench.pass_barrier()
    bench.accept(deal(bench, "sun", terms_of("sun", "ada", 4_000, price=130_000)))
    bench.deliver(METERED)
    bench.bill_day()
    ada = bench.summarize("ada")
    assert ada["purchase traded"] == (3_000, -39 * CENT)
    assert ada["handling_fee fees"] == (0, -CENT)
    assert ada["damages penalties"][1] <= -5 * CENT  # Sun's loss of 0.05 on 1 kWh, and a fine
    assert bench.summarize("sun")["damages penalties"] == (0, 5 * CENT)
    assert bench.summarize("ben") == {"purchase shared": (2_000, -30 * CENT)}
    assert all(bench.account(name) == (bench.sum_period(name), 0) for name in bench.members)


def test_requests_share_the_remainder():
    bench = RealBench("ada", "ben", "sun", market=request_market(MARKET, LENGTH_S, REQUEST_RULES))
    bench.accept(request(bench, "ada", 2_000))
    bench.advance(Phase.CLOSED)
    bench.accept(supply(bench, "sun", 2_000, 130_000))
    bench.deliver(METERED)
    bench.bill_day()
    assert bench.summarize("ada")["purchase traded"] == (2_000, -26 * CENT)
    assert bench.summarize("ben") == {"purchase shared": (2_400, -384 * CENT // 10)}


def test_blocks_share_the_remainder_even_if_its_line_equals_that_of_the_trade():
    bench = RealBench("ada", "sun", market=block_market(MARKET, LENGTH_S))
    bench.accept(quotes(bench, "sun", 1_000), quotes(bench, "ada", -1_000))
    bench.deliver({"sun": [2_000], "ada": [-2_000]}, last=Phase.SETTLED)
    assert bench.account("ada") == (-36 * CENT, 0)
    bench.report({"sun": [2_000], "ada": [-1_000]}, version=2)
    bench.advance(Phase.FINAL)
    bench.bill_day()
    assert bench.summarize("ada") == {"purchase traded": (1_000, -18 * CENT)}
    assert bench.account("ada") == (-18 * CENT, 0)


def test_microgrids_are_settled_by_the_meters_at_their_connections():
    bids = bids_of()
    bench = RealBench(*bids, market=Market(MARKET, LENGTH_S, "microgrid", RULES), rules=8)
    bench.accept(*(bench.microgrid(name, bid) for name, bid in bids.items()))
    bench.advance(Phase.CLOSED)
    bench.accept(bench.clearing(certified(bids)))
    # Sun exports the agreed 4 kWh. Bob takes only half of his, which Ann can use.
    bench.deliver({"sun": [4_000], "ann": [-3_600], "bob": [-500]})
    bench.bill_day()
    # The agreed gains of 18, 24 and 38 cents shrink to 18, 12 and 33.25, and share 70 cents.
    assert TRANSFERS == {"ann": -66 * CENT, "bob": -4 * CENT, "sun": 70 * CENT}
    bob_nano = round((-14 + 70 * 12 / 63.25) * CENT)
    assert bench.summarize("bob") == {"purchase traded": (500, bob_nano)}
    assert bench.summarize("ann") == {
        "purchase traded": (3_000, round((-84 + 70 * 18 / 63.25) * CENT)),
        "purchase shared": (500, -500 * 184_496),
    }
    assert all(bench.account(name) == (bench.sum_period(name), 0) for name in bids)


def bill_bargain_with_idle_member(rules):
    """Return a bench with a billed day, on which Eve got a share of the gain without energy."""
    bids = bids_of() | {"eve": bid_of([0], [0], [0])}
    bench = RealBench(*bids, market=Market(MARKET, LENGTH_S, "microgrid", RULES), rules=rules)
    bench.accept(*(bench.microgrid(name, bid) for name, bid in bids.items()))
    bench.advance(Phase.CLOSED)
    bench.accept(bench.clearing(certify_real(bids)))
    bench.deliver({"sun": [4_000], "ann": [-3_000], "bob": [-1_000], "eve": [0]})
    bench.bill_day()
    return bench


@pytest.mark.parametrize(("rules", "part"), [(9, "traded"), (10, "transfer")])
def test_the_share_of_an_idle_microgrid_has_its_own_line_from_rules_10(rules, part):
    bench = bill_bargain_with_idle_member(rules)
    share_nano, _ = bench.account("eve")
    assert share_nano > 0
    assert bench.summarize("eve") == {f"sale {part}": (0, share_nano)}
    assert list(bench.summarize("sun")) == ["sale traded"]


def test_a_transfer_that_rules_9_have_billed_is_not_billed_again_under_rules_10():
    bench = bill_bargain_with_idle_member(9)
    billed, balance = bench.summarize("eve"), bench.account("eve")
    adopt(bench, changes(rules=10))
    # Bob took more than he had bought. That changes no share, but the day is computed again.
    bench.import_file({"bob": [-1_500]})
    assert bench.bill_day(NEXT_PERIOD) == Verdict.ACCEPTED
    assert bench.member_day("bob").settled == 2
    assert bench.list_lines("eve", NEXT_PERIOD) == []
    assert (bench.summarize("eve"), bench.account("eve")) == (billed, balance)


def test_the_work_of_settling_a_slot_does_not_grow_with_the_slots_of_its_day():
    # Like the times of some slots, this number contains the bytes that start one beyond 64 bits.
    energy_wh, calls_per_slot = 0xCF80, []
    for slots in (24, 96):
        bench = RealBench("ada", "sun", slots=slots)
        bench.deliver({"ada": [-energy_wh] * slots, "sun": [energy_wh] * slots}, Phase.METERED)
        with count_calls() as calls:
            bench.advance(Phase.SETTLED)
        calls_per_slot.append(calls.total() / slots)
    assert calls_per_slot[1] <= calls_per_slot[0]


def test_a_lapsed_slot_is_shared_at_the_middle_of_the_band():
    bench = TimedBench(terms=replace(TERMS, own_supplier=1))
    for name in ("ada", "sun"):
        bench.accept(
            bench.register(name, AccountMode.POSTPAID, 10**12), bench.meter(name, reporter=METERING)
        )
    bench.price_day(slots=1)
    bench.run_until(SLOT - 3_600)
    bench.accept(bench.offer("sun", 100_000, 1_000), bench.bid("ada", 100_000, 1_000))
    bench.now_s = slot_start(2)  # the operator returns after the slot's end
    bench.run_until(bench.now_s)
    bench.accept(bench.reading("ada", 1_000), bench.reading("sun", 0, 1_000))
    bench.run_until(SLOT + 86_400)
    assert has_lapsed(bench.view, MARKET, SLOT)
    assert bench.account("ada") == (-18 * CENT, 0)


@pytest.mark.parametrize("hours", [23, 24, 25])
def test_a_first_day_that_starts_after_midnight_uses_the_end_of_the_file(hours):
    energies = list(range(4 * hours))
    day, slot = range(SLOT, SLOT + 7_200), range(SLOT + 3_600, SLOT + 7_200)
    span = locate_slot(len(energies), day, slot, is_first=True)
    assert slot_wh(energies, *span) == sum(energies[-4:])
