"""Members join and leave a running market, and meters are replaced."""

import pytest
from msgspec.structs import replace
from tests.support.ledger_harness import (
    AUDITOR,
    DAY,
    METERING,
    OPERATOR,
    SLOT,
    TARIFF,
    UNIT,
    Bench,
)
from tests.support.lifecycle_cases import apply, pass_barrier, serve
from tests.support.timetables import TERMS, TimedBench

from gridpact.core.model import AccountMode, Phase, Verdict
from gridpact.core.units import SECONDS_PER_DAY
from gridpact.ledger.rules.meters import LAST_DAY
from gridpact.ledger.rules.transactions import CloseAccount, Kind, RegisterMeter

NEXT_DAY, NEXT_S = "2023-11-15", SLOT + SECONDS_PER_DAY


@pytest.fixture
def bench():
    bench = Bench()
    bench.join("ann", "bob", deposit_nano=UNIT)
    bench.open()
    return bench


def open_next_day(bench):
    bench.open(first_s=NEXT_S, prices=replace(TARIFF, billing_day=NEXT_DAY))


def finalize(bench, start_s, *members):
    bench.walk(Phase.DELIVERED, first_s=start_s)
    bench.accept(*(bench.reading(member, 100, slot_s=start_s) for member in members))
    bench.walk(Phase.FINAL, first_s=start_s)


def close(bench, member):
    return apply(bench, bench.write(OPERATOR, Kind.CLOSE_ACCOUNT, CloseAccount(member, 0)))


def test_member_leaves_once_its_own_slots_are_final(bench):
    assert apply(bench, serve(bench, "bob", ("2023-01-01", DAY))) == Verdict.ACCEPTED
    open_next_day(bench)
    bench.refuse(bench.bid("bob", 200_000, 1, slot_s=NEXT_S), Verdict.METER_MISSING)
    assert close(bench, "bob") == Verdict.ACCOUNT_IN_USE
    finalize(bench, SLOT, "ann", "bob")
    assert bench.slot(NEXT_S).phase == Phase.OPEN
    assert close(bench, "bob") == Verdict.ACCEPTED
    assert not [key for key in bench.application.state.entries if key.startswith("service/")]
    finalize(bench, NEXT_S, "ann")


def test_ending_a_meter_does_not_reach_a_slot_that_is_open(bench):
    bench.accept(bench.bid("bob", 200_000, 100))
    apply(bench, serve(bench, "bob"))
    bench.walk(Phase.DELIVERED)
    bench.accept(bench.reading("ann"))
    bench.refuse(bench.phase(Phase.METERED), Verdict.READINGS_MISSING)
    bench.accept(bench.reading("bob"))
    bench.walk(Phase.FINAL)


def test_member_joins_on_a_later_day():
    bench = Bench()
    bench.join("ann", "bob", deposit_nano=UNIT)
    bench.accept(serve(bench, "bob", (NEXT_DAY, LAST_DAY)))
    bench.open()
    open_next_day(bench)
    bench.refuse(bench.bid("bob", 200_000, 1), Verdict.METER_MISSING)
    bench.accept(bench.bid("bob", 200_000, 1, slot_s=NEXT_S))
    bench.walk(Phase.DELIVERED)
    bench.refuse(bench.reading("bob", 5), Verdict.METER_FOREIGN)
    finalize(bench, SLOT, "ann")
    finalize(bench, NEXT_S, "ann", "bob")
    assert bench.bill("bob", NEXT_DAY).grid_import_wh == 100


def test_service_of_an_unknown_meter_is_rejected(bench):
    assert apply(bench, serve(bench, "eve")) == Verdict.UNKNOWN_PARTY


def replace_meter(bench, owner="ann", reporter=METERING):
    body = RegisterMeter("ann.meter", bench.keys.pair("spare")[0], owner, reporter, 0)
    return bench.write(OPERATOR, Kind.REPLACE_METER, body)


def test_replaced_meter_reports_open_slots_with_its_new_key_only(bench):
    bench.walk(Phase.DELIVERED)
    bench.accept(bench.rotate("ann.meter", "thief"))
    assert apply(bench, replace_meter(bench)) == Verdict.ACCEPTED
    for key in ("ann.meter", "thief"):
        stolen = bench.sign(
            "ann.meter", Kind.CLOSE_ACCOUNT, CloseAccount("a", 0), nonce=2, key_of=key
        )
        assert bench.decide(stolen).receipts[0].verdict == Verdict.BAD_SIGNATURE
    bench.use_key("ann.meter", "spare")
    bench.accept(bench.reading("ann", 5), bench.reading("ann", 6, sender=METERING))


@pytest.mark.parametrize(
    ("owner", "reporter"), [("bob", METERING), (AUDITOR, METERING), ("ann", "x")]
)
def test_replacement_needs_the_owner_and_a_known_reporter(bench, owner, reporter):
    before = bench.party("ann.meter")
    assert apply(bench, replace_meter(bench, owner, reporter)) == Verdict.UNKNOWN_PARTY
    assert bench.party("ann.meter") == before


def test_real_market_registers_postpaid_accounts_only():
    bench = TimedBench(terms=replace(TERMS, timetable=None))
    for mode in (AccountMode.PREPAID, AccountMode.CREDIT_LIMIT):
        assert apply(bench, bench.register("ann", mode)) == Verdict.ACCOUNT_MODE_WRONG
        assert bench.entry("party/ann") is None
    assert apply(bench, bench.register("ann", AccountMode.POSTPAID)) == Verdict.ACCEPTED


def test_member_without_funds_blocks_nobody():
    bench = Bench()
    bench.join("ann", "sun", deposit_nano=UNIT)
    bench.join("broke")
    pass_barrier(bench)
    bench.open()
    bench.refuse(bench.bid("broke", 200_000, 1_000), Verdict.INSUFFICIENT_FUNDS)
    bench.accept(bench.bid("ann", 200_000, 1_000), bench.offer("sun", 100_000, 1_000))
    bench.walk(Phase.DELIVERED)
    bench.accept(
        bench.reading("ann", 1_000), bench.reading("sun", 0, 1_000), bench.reading("broke", 1_000)
    )
    bench.walk(Phase.FINAL)
    assert bench.slot().traded_wh == 1_000
    assert bench.account("broke") == (-300_000_000, 0)
