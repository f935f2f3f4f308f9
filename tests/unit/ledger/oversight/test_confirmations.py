"""With a witness, only readings that it has confirmed or a third validator released are billed."""

import pytest
from msgspec.structs import replace
from tests.support.governance import adopt, adopt_policy, changes
from tests.support.ledger_harness import DAY, MARKET, METERING, OPERATOR, SLOT
from tests.support.oversight_cases import (
    BANK,
    DEADLINE_S,
    END_S,
    FILE,
    FILE_TERMS,
    NODE,
    OVERSIGHT_BODIES,
    SEATS,
    TOWN,
    WITNESS,
    WitnessBench,
)
from tests.support.price_cases import declare_flat_prices
from tests.support.real_market import NEXT_PERIOD, PERIOD
from tests.support.timetables import TERMS, TIMETABLE

from gridpact.core.model import Verdict
from gridpact.ledger.days.checks import Reason, Status
from gridpact.ledger.days.derived_readings import FILES_WAIT_S, compute_estimates_due_s
from gridpact.ledger.days.types import (
    BillDay,
    EndDay,
    Issued,
    IssuedDocument,
    IssueDocuments,
    SettleDay,
)
from gridpact.ledger.governance.types import KeyChange
from gridpact.ledger.oversight.types import (
    CheckDay,
    DayProvenance,
    MemberRelease,
    Provenance,
    Releases,
    provenance_key,
)
from gridpact.ledger.policy.office import Deputy
from gridpact.ledger.rules.transactions import Kind
from gridpact.ledger.rules.witness import WITNESS_KEY, WitnessKey

OK, UNCONFIRMED = Verdict.ACCEPTED, Verdict.READINGS_UNCONFIRMED
FALSE_FILE = {"sun": [500] * 4}
SHARED_DAY = "2023-11-10"
"""A day before the market's first, which is settled by the sharing key."""


@pytest.fixture
def bench():
    """A ledger with the first day's true readings, which the witness has not seen yet."""
    bench = WitnessBench()
    bench.import_file(FILE)
    return bench


def read_values(bench):
    """Return the state without the nonces and the clock, which every barrier changes."""
    entries = bench.application.state.entries.items()
    return {key: entry for key, entry in entries if not key.startswith(("party/", "clock"))}


def require_rejection(bench, kind, body, payload=None):
    before = read_values(bench)
    assert bench.apply(kind, body, payload) == UNCONFIRMED
    assert read_values(bench) == before


def require_unbilled(bench, period=PERIOD):
    require_rejection(bench, Kind.BILL_DAY, BillDay(MARKET, DAY, period, 0))


def bill(bench, period=PERIOD):
    """Bill the day, and return who had confirmed and who had released it."""
    assert bench.bill_day(period) == OK
    (day,) = bench.value(provenance_key(period), Provenance).days
    return day.witnesses, day.releasers


def test_a_confirmed_day_is_billed_like_one_without_a_witness(bench):
    alone = WitnessBench(witnesses=())
    alone.import_file(FILE)
    bench.accept(bench.confirm())
    for ledger in (bench, alone):
        ledger.finish_day()
        assert ledger.bill_day() == OK
    assert bench.sum_period("ann") == alone.sum_period("ann") < 0
    assert bill(bench) == ([WITNESS], [])
    assert alone.entry(provenance_key(PERIOD)) is None


def test_slots_get_a_file_before_the_deadline_only_once_it_is_accepted(bench):
    bench.run_until(END_S)
    for member, accept in (("ann", bench.confirm), ("sun", bench.release)):
        bench.refuse(*bench.sign_batches(member), Verdict.NOT_DERIVED)
        bench.accept(accept(member))
        bench.accept(*bench.sign_batches(member))
        assert bench.read_check(member).check.used == []


def test_the_wait_for_monthly_files_includes_their_confirmation():
    bench = WitnessBench(terms=replace(FILE_TERMS, timetable=replace(TIMETABLE, grace_s=0)))
    bench.import_file(FILE)
    bench.run_until(DEADLINE_S)
    for member, due_s in (("ann", END_S + FILES_WAIT_S), ("sun", DEADLINE_S)):
        bench.accept(bench.confirm(member))
        assert compute_estimates_due_s(bench.view, bench.plan(), FILE, DEADLINE_S) == due_s


def test_the_office_cannot_give_slots_other_readings_than_the_files(bench):
    bench.accept(bench.confirm())
    bench.run_until(DEADLINE_S)
    bench.refuse(bench.batch("sun", [900] * 4, version=99), Verdict.NOT_DERIVED)
    bench.refuse(bench.reading("sun", 0, 900, sender=METERING), Verdict.DUTY_KEY_FORBIDDEN)
    bench.accept(bench.batch("sun", [900] * 4, sender="sun.meter", version=99))
    bench.finish_day()
    assert bill(bench) == ([WITNESS], [])
    assert bench.member_day("sun").points[0].given_wh == 1200


def test_a_late_witness_confirms_a_final_day_without_a_release(bench):
    bench.finish_day()
    assert bench.read_check("ann").check.used == [bench.read_check("ann").digest]
    bench.accept(bench.confirm("ann"))
    require_unbilled(bench)
    bench.accept(bench.confirm("sun"))
    assert bill(bench) == ([WITNESS], [])


@pytest.mark.parametrize("reason", [None, Reason.DIFFERENT], ids=["absent", "dishonest"])
def test_a_witness_delays_a_day_only_until_its_release(bench, reason):
    bench.finish_day()
    bench.accept(bench.confirm("ann"), *([bench.confirm("sun", reason=reason)] if reason else []))
    assert bench.read_check("sun").status == (Status.DIFFERS if reason else Status.WAITING)
    require_unbilled(bench)
    bench.accept(bench.release("sun"), bench.confirm("sun", reason=Reason.NOT_IN_FILES))
    assert bill(bench) == ([WITNESS], [TOWN])


@pytest.mark.parametrize("accept", [WitnessBench.confirm, WitnessBench.release])
def test_a_correction_is_checked_like_first_readings(bench, accept):
    bench.accept(accept(bench))
    bench.finish_day()
    first = bill(bench)
    bench.import_file(FALSE_FILE)
    require_unbilled(bench, NEXT_PERIOD)
    bench.accept(accept(bench, "sun"))
    assert bill(bench, NEXT_PERIOD) == first
    assert bench.sum_period("ann", NEXT_PERIOD) < 0


def test_only_other_values_marks_or_points_end_a_confirmation(bench):
    bench.accept(bench.confirm())
    bench.import_file(FILE)
    assert bench.read_check("ann").status == Status.CONFIRMED
    bench.import_file({"ann": FILE["ann"]}, provisional=[0])
    bench.enrol("sun", until="2023-02-01")
    assert not any(bench.read_check(member).is_accepted for member in FILE)


def test_false_readings_that_slots_have_used_need_a_release_after_their_correction(bench):
    bench.import_file(FALSE_FILE)
    bench.finish_day()
    bench.import_file(FILE)
    bench.accept(bench.confirm())
    assert bench.read_check("sun").status == Status.SETTLED_UNCONFIRMED
    require_unbilled(bench)
    bench.accept(bench.release("sun"))
    assert bench.bill_day() == OK


def test_a_false_allocation_needs_a_release_although_the_office_takes_it_back(bench):
    bench.accept(bench.confirm())
    bench.run_until(END_S)
    bench.accept(*bench.sign_batches())
    bench.import_file({"ann": FILE["ann"]}, stated_wh={"ann": [-1] * 4})
    bench.run_until(DEADLINE_S + TIMETABLE.grace_s)
    bench.import_file(FILE)
    assert bench.read_check("ann").status == Status.SETTLED_UNCONFIRMED
    assert bench.read_check("sun").status == Status.CONFIRMED


def test_an_invented_producer_needs_a_release_even_after_it_is_removed():
    bench = WitnessBench(members=(*FILE, "hydro"))
    bench.import_file(FILE | {"hydro": [900] * 4})
    bench.accept(bench.confirm(*FILE), bench.confirm("hydro", reason=Reason.NOT_IN_FILES))
    bench.finish_day()
    bench.enrol("hydro", until="2023-02-01")
    bench.refuse(bench.confirm("hydro"), Verdict.READINGS_CHANGED)
    require_unbilled(bench)
    bench.accept(bench.release("hydro"))
    assert bill(bench) == ([WITNESS], [TOWN])
    assert bench.member_day("ann").points[0].allocated_wh == 1200


@pytest.mark.parametrize("accept", [WitnessBench.confirm, WitnessBench.release])
def test_a_point_that_is_taken_out_and_put_back_is_checked_again(bench, accept):
    bench.accept(accept(bench))
    bench.enrol("sun", until="2030-01-01", percent=90)
    assert bench.read_check("sun").is_accepted
    bench.enrol("sun", until="2023-02-01")
    bench.enrol("sun")
    assert [bench.read_check(name).is_accepted for name in FILE] == [True, False]


def test_a_device_without_a_membership_is_not_billed_without_a_release():
    bench = WitnessBench(members=())
    bench.admit(*FILE)
    bench.admit("hydro", since="")
    bench.open_day()
    bench.import_file(FILE)
    bench.run_until(END_S)
    bench.accept(bench.confirm(*FILE), bench.batch("hydro", [900] * 4, sender="hydro.meter"))
    bench.finish_day()
    require_unbilled(bench)
    bench.accept(bench.release("hydro"))
    assert bill(bench) == ([WITNESS], [TOWN])


def test_estimates_need_a_release_but_a_late_file_does_not():
    bench = WitnessBench()
    bench.finish_day()
    bench.import_file({"ann": FILE["ann"]})
    bench.accept(bench.confirm("ann"), bench.confirm("sun", reason=Reason.NOT_ON_LEDGER))
    require_unbilled(bench)
    bench.accept(bench.release("sun"))
    assert bill(bench) == ([WITNESS], [TOWN])
    bench.import_file(FILE)
    bench.accept(bench.confirm("sun"))
    assert bill(bench) == ([WITNESS], [])


def test_a_shared_day_is_checked_like_a_traded_one(bench):
    declare_flat_prices(bench, 150_000)
    body = SettleDay(MARKET, SHARED_DAY, PERIOD, 150_000, 150_000, 0, 0)
    bench.import_file(FILE, day=SHARED_DAY)
    require_rejection(bench, Kind.SETTLE_DAY, body)
    bench.accept(bench.confirm("ann", day=SHARED_DAY), bench.release("sun", day=SHARED_DAY))
    assert bench.apply(Kind.SETTLE_DAY, body) == OK
    expected = Provenance([DayProvenance(SHARED_DAY, [WITNESS], [TOWN])])
    assert bench.value(provenance_key(PERIOD), Provenance) == expected


def test_a_day_before_the_market_may_cost_50_cents_however_low_the_retail_price_is():
    bench = WitnessBench(terms=replace(FILE_TERMS, retail_micro_per_kwh=200_000))
    bench.import_file(FILE, day=SHARED_DAY)
    bench.accept(bench.confirm(day=SHARED_DAY))
    declare_flat_prices(bench, 500_000)
    for price, verdict in ((500_001, Verdict.PRICE_OUT_OF_BAND), (500_000, OK)):
        body = SettleDay(MARKET, SHARED_DAY, PERIOD, price, price, 0, 0)
        assert bench.apply(Kind.SETTLE_DAY, body) == verdict


def test_a_daily_bill_cannot_be_invoiced_in_place_of_the_period(bench):
    bench.finish_day()
    issued = Issued(1, [], [IssuedDocument(bytes(32), bench.bill("ann").total_nano)])
    require_rejection(bench, Kind.ISSUE_DOCUMENTS, IssueDocuments(MARKET, "ann", DAY, 1, 0), issued)


def test_a_correction_without_a_witness_ends_the_claim_of_a_confirmation(bench):
    bench.accept(bench.confirm())
    bench.finish_day()
    bill(bench)
    bench.adopt(removes_witness=1)
    bench.import_file(FALSE_FILE)
    assert bill(bench) == ([], [])


def test_a_day_that_bills_devices_is_never_called_confirmed():
    bench = WitnessBench(witnesses=(), terms=TERMS)
    bench.import_file(FILE)
    bench.run_until(END_S)
    bench.report(FILE | FALSE_FILE, by_device=True)
    bench.run_until(SLOT + 86_400)
    later = replace(FILE_TERMS, first_day="2023-11-15", start_s=END_S)
    adopt(bench, changes(terms=[later]), bench.now_s)
    bench.adopt(witness=WITNESS)
    bench.accept(bench.confirm())
    assert bench.bill_day() == OK
    assert bench.entry(provenance_key(PERIOD)) is None


def test_checks_leave_the_state_with_their_day(bench):
    bench.accept(bench.confirm())
    bench.finish_day()
    bill(bench)
    late = bench.release(), bench.confirm()
    assert bench.apply(Kind.END_DAY, EndDay(MARKET, DAY, 0)) == OK
    for transaction in late:
        bench.refuse(transaction, Verdict.DAY_ENDED)
    assert not [key for key in bench.application.state.entries if key.startswith("check/")]


def test_a_rejected_confirmation_or_release_changes_nothing(bench):
    for sender in (NODE, TOWN):
        bench.refuse(bench.confirm(sender=sender), Verdict.WITNESS_WRONG)
    for sender in (NODE, WITNESS):
        bench.refuse(bench.release(sender=sender), Verdict.APPROVER_WRONG)
    for sign, sender in ((bench.confirm, WITNESS), (bench.release, TOWN)):
        bench.refuse(sign(sender=OPERATOR), Verdict.ROLE_MISSING)
        bench.refuse(sign(day="2023-11-15"), Verdict.RANGE_WRONG)
        bench.refuse(sign("ann", "nobody"), Verdict.READINGS_CHANGED)
        # The first member's readings are still the same, and its check must not be stored either.
        stale = sign("ann", "sun")
        bench.import_file({"sun": [len(sender) + bench.versions["sun"]] * 4})
        bench.refuse(stale, Verdict.READINGS_CHANGED)
    payload = Releases([MemberRelease("ann", bytes(32))])
    for body, verdict in (
        (CheckDay("lv9", DAY), Verdict.UNKNOWN_MARKET),
        (CheckDay(MARKET, "2023-02-30"), Verdict.RANGE_WRONG),
    ):
        bench.refuse(bench.write(TOWN, Kind.RELEASE_READINGS, body, payload), verdict)


def test_without_a_witness_nothing_is_confirmed_or_released():
    bench = WitnessBench(witnesses=())
    bench.import_file(FILE)
    key = bench.write(OPERATOR, Kind.WITNESS_KEY, *OVERSIGHT_BODIES[Kind.WITNESS_KEY])
    for transaction in (key, bench.confirm(), bench.release()):
        bench.refuse(transaction, Verdict.WITNESS_WRONG)


def test_the_key_of_the_pseudonyms_is_only_for_the_present_witness(bench):
    def share(name):
        return bench.write(OPERATOR, Kind.WITNESS_KEY, WitnessKey(bench.keys.pair(name)[0], b"box"))

    bench.refuse(share(TOWN), Verdict.WITNESS_WRONG)
    bench.accept(share(WITNESS))
    assert bench.value(WITNESS_KEY, WitnessKey).box == b"box"
    bench.adopt(removes_witness=1)
    assert bench.entry(WITNESS_KEY) is None


def test_a_witness_that_takes_the_office_over_neither_confirms_nor_releases(bench):
    key = bench.keys.pair("deputy")[0]
    adopt_policy(bench, bench.now_s, deputy=Deputy(WITNESS, key))
    adopt(bench, changes(keys=[KeyChange(OPERATOR, key)]), bench.now_s)
    bench.refuse(bench.confirm(), Verdict.WITNESS_WRONG)
    bench.refuse(bench.release(sender=WITNESS), Verdict.APPROVER_WRONG)
    bench.accept(bench.release())
    assert bench.read_check("ann").status == Status.RELEASED


def test_a_release_takes_two_partners_once_the_office_s_node_has_left():
    bench = WitnessBench(engine="pbft", names=(*SEATS, "fifth"))
    bench.import_file(FILE)
    adopt(bench, changes(remove=[NODE]), bench.now_s)
    bench.accept(bench.release(), bench.release())
    assert bench.read_check("ann").status == Status.WAITING
    bench.import_file(FALSE_FILE)
    bench.accept(bench.release(sender=BANK))
    assert [bench.read_check(name).status for name in FILE] == [Status.RELEASED, Status.WAITING]
