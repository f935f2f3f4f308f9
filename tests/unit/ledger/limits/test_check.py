"""The office's key alone moves no more than documents, VAT, agreed fees and the limit explain."""

from itertools import count
from types import SimpleNamespace

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st
from msgspec.structs import replace
from tests.support.governance import admission, adopt, adopt_policy, changes, take_seat
from tests.support.ledger_harness import (
    MARKET,
    OPERATOR,
    SLOT,
    UNIT,
    Bench,
    genesis_with,
    with_one_seat,
)

from gridpact.core.model import Bill, Verdict
from gridpact.ledger.days.types import (
    Issued,
    IssuedDocument,
    Membership,
    Participation,
    membership_key,
)
from gridpact.ledger.governance.types import KeyChange
from gridpact.ledger.limits.check import LimitCheck
from gridpact.ledger.limits.types import (
    APPROVAL_S,
    PERIOD_S,
    DecideApproval,
    Purpose,
    RequestApproval,
    RequestedBooking,
    get_requests,
)
from gridpact.ledger.policy.office import Deputy, FeeBasis, FeeRate, FeeTable, MemberFee
from gridpact.ledger.policy.oversight import DeclareVat, VatRate, VatTable
from gridpact.ledger.rules.keys import claim_key
from gridpact.ledger.rules.transactions import Barrier, CloseAccount, Deposit, Kind, MoneyPayload
from gridpact.ledger.settlement import NO_BILL
from gridpact.node import SimulatedKeys

OK, MISSING = Verdict.ACCEPTED, Verdict.APPROVAL_MISSING
LIMIT, DAY_S = 250, 86_400


class Ledger(Bench):
    """Three validators, of which val-1 is the office's node, and the members Ann and Bob."""

    def __init__(self, shape=lambda genesis: genesis, rules=None):
        super().__init__(shape(genesis_with(SimulatedKeys(7))), rules=rules, engine="pbft")
        self.now_s, self._references = SLOT, count()
        self.join("ann", "bob")
        self.pass_barrier()

    def read(self):
        return self.application.state.draft(self.application.phase)

    def pass_barrier(self):
        barrier = self.write(OPERATOR, Kind.BARRIER, Barrier(self.application.phase + 1))
        self.accept(barrier, time_s=self.now_s)

    def apply(self, kind, body, payload=None, sender=OPERATOR):
        self.accept(self.write(sender, kind, body, payload), time_s=self.now_s)
        key = claim_key(sender, self.party(sender).nonce)
        self.pass_barrier()
        return self.events[key]

    def book(self, units, member="ann", note=""):
        payload = MoneyPayload(abs(units) * UNIT, f"{note} {next(self._references)}")
        before = self.account(member)
        verdict = self.apply(
            Kind.DEPOSIT if units > 0 else Kind.PAYOUT, Deposit(member, 0), payload
        )
        assert self.account(member)[0] - before[0] == (units * UNIT if verdict == OK else 0)
        return verdict

    def ask(self, units, member="ann", purpose=Purpose.PAYMENT):
        booking = RequestedBooking(purpose, units * UNIT)
        request = self.write(OPERATOR, Kind.REQUEST_APPROVAL, RequestApproval(member), booking)
        self.accept(request, time_s=self.now_s)

    def answer(self, sender, approves=1, member="ann"):
        body = DecideApproval(member, get_requests(self.read(), member).last_number, approves)
        return self.told(self.write(sender, Kind.DECIDE_APPROVAL, body), time_s=self.now_s)[0]

    def check_limit(self, issued=()):
        return LimitCheck(self.genesis, self.read(), self.now_s, lambda _: issued)


def make_bill(purchases=0, sales=0) -> Bill:
    amounts = {"purchases_nano": -purchases * UNIT, "sales_nano": sales * UNIT}
    return replace(NO_BILL, total_nano=(sales - purchases) * UNIT, lines=1, **amounts)


def issue(check, *totals, bill=None, member="ann", seller=""):
    """Return the amounts of the approvals that documents need."""
    excesses = check.book_documents(member, seller, bill, [total * UNIT for total in totals])
    return [excess.booking.amount_nano // UNIT for excess in excesses]


def pay(check, *amounts):
    return not any(check.book_transfer("ann", amount * UNIT) for amount in amounts)


@pytest.fixture(params=[7, 8])
def ledger(request):
    """A ledger that allows 27 % of VAT: always under rules 7, and by its status under rules 8."""
    ledger = Ledger(rules=request.param)
    if request.param == 8:
        table = VatTable([VatRate("", "standard", 270)])
        ledger.accept(ledger.write(OPERATOR, Kind.DECLARE_VAT, DeclareVat(table)))
    return ledger


def test_split_bookings_count_together_for_thirty_days(ledger):
    assert [ledger.book(-100) for _ in range(3)] == [OK, OK, MISSING]
    assert ledger.book(-LIMIT, "bob") == OK
    ledger.now_s += PERIOD_S - 1
    assert ledger.book(-51) == MISSING
    ledger.now_s += 1
    assert (ledger.book(-LIMIT), ledger.book(-1)) == (OK, MISSING)


def test_a_reversal_is_free_but_restores_none_of_the_limit(ledger):
    assert [ledger.book(units) for units in (200, -200, -51, -50)] == [OK, OK, MISSING, OK]


@pytest.mark.parametrize("options", [{"rules": 6}, {"shape": with_one_seat}])
def test_older_rules_and_a_single_validator_have_no_limit(options):
    ledger = Ledger(**options)
    assert ledger.book(-1_000_000) == OK
    assert ledger.entry("bookings/ann") is None


def test_an_approval_serves_once_for_its_member_direction_purpose_and_amount(ledger):
    ledger.ask(-1000)
    assert ledger.book(-1000) == MISSING
    assert ledger.answer("val-2") == OK
    others = ledger.book(-1000, "bob"), ledger.book(1000), ledger.book(-1001)
    assert {*others, ledger.book(-1000, note="written off")} == {MISSING}
    assert (ledger.book(-1000), ledger.book(-1000)) == (OK, MISSING)
    assert ledger.answer("val-2") == Verdict.APPROVAL_UNKNOWN
    assert ledger.book(-LIMIT) == OK


def test_an_approval_expires_and_can_be_taken_back(ledger):
    ledger.ask(-1000)
    assert (ledger.answer("val-2"), ledger.answer("val-2", 0)) == (OK, OK)
    assert ledger.book(-1000) == MISSING
    ledger.answer("val-2")
    ledger.now_s += APPROVAL_S
    assert (ledger.book(-1000), ledger.answer("val-3")) == (MISSING, Verdict.APPROVAL_UNKNOWN)


def test_a_rejection_is_no_veto_and_the_office_may_withdraw(ledger):
    ledger.ask(-1000)
    ledger.answer("val-3", 0), ledger.answer("val-2")
    assert ledger.book(-1000) == OK
    for sender in (OPERATOR, "val-1"):
        ledger.ask(-1000)
        ledger.answer("val-2"), ledger.answer(sender, 0)
        assert ledger.book(-1000) == MISSING


def test_a_node_that_may_have_replaced_the_office_s_cannot_approve_alone(ledger):
    adopt(ledger, changes(admit=[admission(ledger, "new")]), SLOT)
    ledger.accept(take_seat(ledger, "new"), time_s=SLOT)
    adopt(ledger, changes(remove=["val-1"]), SLOT)
    ledger.ask(-1000)
    assert (ledger.answer("new"), ledger.book(-1000)) == (OK, MISSING)
    assert (ledger.answer("val-2"), ledger.book(-1000)) == (OK, OK)


def test_a_deputy_s_approval_ends_when_it_takes_over(ledger):
    key = ledger.keys.pair("deputy")[0]
    adopt_policy(ledger, SLOT, deputy=Deputy("val-2", key))
    ledger.ask(-1000)
    assert ledger.answer("val-2") == OK
    adopt(ledger, changes(keys=[KeyChange(OPERATOR, key)]), SLOT)
    ledger.use_key(OPERATOR, "deputy")
    assert ledger.book(-1000) == MISSING
    assert {ledger.answer("val-1"), ledger.answer("val-2")} == {Verdict.APPROVER_WRONG}
    assert (ledger.answer("val-3"), ledger.book(-1000)) == (OK, OK)


def test_withdrawals_and_closures_are_payouts_and_a_closure_erases_the_history(ledger):
    ledger.ask(1000)
    ledger.answer("val-2"), ledger.book(1000)
    ledger.now_s += 400 * DAY_S
    ledger.accept(ledger.withdraw("ann", 1000 * UNIT), time_s=ledger.now_s)
    assert ledger.apply(Kind.CLOSE_ACCOUNT, CloseAccount("ann", 0)) == MISSING
    assert ledger.account("ann") == (1000 * UNIT, 0)
    ledger.ask(-1000)
    ledger.answer("val-2")
    assert ledger.apply(Kind.CLOSE_ACCOUNT, CloseAccount("ann", 0)) == OK
    assert (ledger.entry("bookings/ann"), ledger.entry("approvals/ann")) == (None, None)


def test_documents_explain_their_payments_returns_cancellations_and_replacements(ledger):
    adopt_policy(ledger, SLOT, limit_nano=0)
    check = ledger.check_limit()
    assert issue(check, -6000, 4800, bill=make_bill(5000, 4000)) == []
    assert pay(check, 6000, -4800, -6000, 6000)
    assert issue(check, 6000) == issue(check, -5000) == []
    assert pay(check, -1000)
    assert not pay(check, -5001)
    assert issue(check, 6000) == [6000]


def test_a_write_off_counts_although_its_invoice_is_open(ledger):
    check = ledger.check_limit()
    issue(check, -1000, bill=make_bill(1000))
    (excess,) = check.book_transfer("ann", 1000 * UNIT, "written off, phase 3")
    assert excess.booking == RequestedBooking(Purpose.WRITE_OFF, 1000 * UNIT)


@pytest.mark.parametrize(
    ("totals", "bill"),
    [
        ((-LIMIT - 1,), None),
        ((-1270 - LIMIT - 1,), make_bill(1000)),
        ((-1000 + LIMIT + 1,), make_bill(1000)),
        ((-1_000_100, 1_000_000), make_bill(100)),
    ],
    ids=["no bill", "more than VAT", "a discount", "two documents that cancel out"],
)
def test_charges_that_the_bill_does_not_explain_count(ledger, totals, bill):
    assert issue(ledger.check_limit(), *totals, bill=bill)


@pytest.mark.parametrize(
    "steps",
    [
        [([-12700], make_bill(10000)), ([10000], make_bill(-10000))],
        [([12700], make_bill(sales=10000)), ([-10000], make_bill(sales=-10000))],
        [([-10000], make_bill(10000)), ([10000], None), ([10000], make_bill(-10000))],
        [([-10000], make_bill(10000)), ([10000], make_bill(-10000)), ([-10000], None)],
        [([-10000], make_bill(10000)), ([], make_bill(-10000))],
    ],
    ids=["VAT kept", "VAT given", "refunded twice", "refund cancelled", "refund without document"],
)
def test_false_readings_that_are_corrected_leave_no_gain(ledger, steps):
    check = ledger.check_limit()
    needed = [bool(issue(check, *totals, bill=bill)) for totals, bill in steps]
    assert needed == [False] * (len(steps) - 1) + [True]


def test_a_large_mistake_is_refunded_with_its_vat_and_fee_without_approval(ledger):
    monthly = MemberFee("", "", FeeBasis.WHOLE_MONTH, [FeeRate("", 10 * 10**6)])
    adopt_policy(ledger, SLOT, fees=FeeTable([monthly]), limit_nano=0)
    check = ledger.check_limit()
    assert issue(check, -12000 - 12, bill=make_bill(10000)) == []
    assert issue(check, 11988, bill=make_bill(-9990)) == []
    assert issue(check, -12 - 12, bill=make_bill(10)) == []


def test_an_approved_difference_counts_only_once(ledger):
    check = ledger.check_limit()
    issue(check, -12700, bill=make_bill(10000))
    assert issue(check, 10000, bill=make_bill(-10000))
    assert issue(check, -120, bill=make_bill(100)) == []


def test_invented_periods_multiply_neither_fees_nor_the_limit(ledger):
    monthly = MemberFee("", "", FeeBasis.WHOLE_MONTH, [FeeRate("", 10 * 10**6)])
    joining = MemberFee("join", "Joining", FeeBasis.JOINING, [FeeRate("2020-01-01", 500 * 10**6)])
    adopt_policy(ledger, SLOT, fees=FeeTable([monthly, joining]), limit_nano=0)
    check = ledger.check_limit()
    assert issue(check, -600) == []
    for _ in range(40):
        assert issue(check, -12) == []
        check.time_s += 30 * DAY_S
    assert sum(not issue(check, -12) for _ in range(100)) <= 6


def test_fees_from_long_before_a_new_market_count(ledger):
    monthly = MemberFee("", "", FeeBasis.WHOLE_MONTH, [FeeRate("", 10 * 10**6)])
    adopt_policy(ledger, SLOT, fees=FeeTable([monthly]), limit_nano=0)
    check = ledger.check_limit()
    check.genesis = replace(check.genesis, terms=[SimpleNamespace(start_s=SLOT, has_trading=True)])
    assert [issue(check, -12) for _ in range(5)] == [[], [], [], [-12], [-12]]


def test_invented_buyers_do_not_multiply_a_seller_s_limit(ledger):
    check = ledger.check_limit()
    assert [issue(check, 200, member=name, seller="ann") for name in ("x", "y")] == [[], [-200]]


def test_documents_from_before_the_limit_may_be_paid_and_cancelled(ledger):
    draft = ledger.read()
    draft.put("issued/ann/2023-10", Issued(1, [], [IssuedDocument(bytes(32), -5000 * UNIT)]))
    check = LimitCheck(ledger.genesis, draft, SLOT, lambda _: ["issued/ann/2023-10"])
    assert pay(check, 5000)
    assert issue(check, 5000) == []
    assert not pay(check, 1000)


AMOUNTS = st.sampled_from([1, 100, 250, 1000, 1270, 2000]).flatmap(
    lambda size: st.sampled_from([size, -size])
)
STEPS = st.tuples(st.booleans(), st.lists(AMOUNTS, min_size=1, max_size=2))
SHARED = Ledger(rules=7)


@settings(max_examples=150, deadline=None)
@given(st.lists(STEPS, max_size=40))
def test_no_sequence_takes_more_than_one_real_invoice_and_the_limit(steps):
    draft, balance = SHARED.read(), -1000
    check = LimitCheck(SHARED.genesis, draft, SLOT, lambda _: ())
    issue(check, -1000, bill=make_bill(1000))
    check.store(draft)
    for is_document, amounts in steps:
        check = LimitCheck(SHARED.genesis, draft, SLOT, lambda _: ())
        if not issue(check, *amounts) if is_document else pay(check, *amounts):
            check.store(draft)
            balance += sum(amounts)
        # At most the invoice is both paid and cancelled, or a manual row is charged and paid out.
        assert -1000 - 2 * LIMIT <= balance <= 1000 + 2 * LIMIT


BILLS = st.tuples(st.sampled_from([0, 2000, -2000]), st.sampled_from([0, 2000, -2000]))
DOCUMENTS = st.lists(st.sampled_from([2000, 2540, -2000, -2540]), max_size=2)


@settings(max_examples=150, deadline=None)
@given(st.lists(st.tuples(BILLS, DOCUMENTS), max_size=40))
def test_documents_never_stray_from_the_corrected_bills_by_more_than_vat_and_the_limit(steps):
    draft, purchases, sales, documents = SHARED.read(), 0, 0, 0
    for amounts, totals in steps:
        check = LimitCheck(SHARED.genesis, draft, SLOT, lambda _: ())
        if not issue(check, *totals, bill=make_bill(*amounts) if any(amounts) else None):
            check.store(draft)
            purchases, sales = purchases + amounts[0], sales + amounts[1]
            documents += sum(totals)
        bought, sold = max(0, purchases) + max(0, -sales), max(0, sales) + max(0, -purchases)
        assert -1.27 * bought - LIMIT - 2 <= documents <= 1.27 * sold + LIMIT + 2


def test_fees_are_explained_for_each_metering_point_of_a_member_with_one_meter(ledger):
    fee = MemberFee("meter", "Meter", FeeBasis.METER_MONTH, [FeeRate("2020-01-01", 2 * 10**6)])
    adopt_policy(ledger, SLOT, fees=FeeTable([fee]), limit_nano=0)
    points = [Participation(f"ann.point{number}", 0, 2**40, 100, 0) for number in range(3)]
    draft = ledger.read()
    draft.put(membership_key("ann", MARKET), Membership(points, [], []))
    check = LimitCheck(ledger.genesis, draft, SLOT, lambda _: ())
    for _ in range(24):
        assert issue(check, -7) == []
        check.time_s += 30 * DAY_S


@pytest.mark.parametrize(("later_days", "months"), [(0, 14), (17, 15)])
def test_fees_are_explained_for_400_days_and_20_points_once_in_330_days(later_days, months):
    ledger = Ledger(rules=8)
    fee = MemberFee("meter", "Meter", FeeBasis.METER_MONTH, [FeeRate("2020-01-01", 10**6)])
    adopt_policy(ledger, SLOT, fees=FeeTable([fee]), limit_nano=0)
    points = [Participation(f"ann.point{number}", 0, 2**40, 100, 0) for number in range(25)]
    draft = ledger.read()
    draft.put(membership_key("ann", MARKET), Membership(points, [], []))
    check = LimitCheck(ledger.genesis, draft, SLOT + later_days * DAY_S, lambda _: ())
    assert (issue(check, -20 * months), issue(check, -1)) == ([], [-1])
    check.time_s += 329 * DAY_S
    assert issue(check, -21) == [-21]
    check = LimitCheck(ledger.genesis, draft, SLOT + later_days * DAY_S, lambda _: ())
    assert issue(check, -20 * months) == []
    check.time_s += 330 * DAY_S
    assert issue(check, -20 * 14) == []


def add_penalties(bill, penalties=0, fees=0) -> Bill:
    amounts = {"lost_deposits_nano": penalties * UNIT, "fees_nano": fees * UNIT}
    return replace(bill, total_nano=bill.total_nano + sum(amounts.values()), **amounts)


def issue_bill(check, bill):
    return issue(check, bill.total_nano // UNIT, bill=bill)


@pytest.mark.parametrize("sign", [1, -1])
def test_penalties_count_as_far_as_they_exceed_the_value_of_the_metered_energy(ledger, sign):
    energy = make_bill(purchases=600, sales=400)
    assert issue_bill(ledger.check_limit(), add_penalties(energy, sign * (1_000 + LIMIT))) == []
    excess = add_penalties(energy, sign * (1_001 + LIMIT))
    assert issue_bill(ledger.check_limit(), excess) == [sign * (LIMIT + 1)]
    # Closing the bill without documents, and billing its lines later, is no way around it.
    assert issue(ledger.check_limit(), bill=excess)


def test_neither_earlier_nor_corrected_energy_explains_penalties(ledger):
    check = ledger.check_limit()
    assert issue_bill(check, make_bill(purchases=1_000)) == []
    assert issue_bill(check, add_penalties(make_bill(), -900)) == [-900]
    check = ledger.check_limit()
    assert issue_bill(check, add_penalties(make_bill(purchases=1_000), -900)) == []
    assert issue_bill(check, make_bill(purchases=-1_000)) == [-900]


def test_a_refund_of_penalties_does_not_count(ledger):
    check = ledger.check_limit()
    assert issue_bill(check, add_penalties(make_bill(sales=1_000), -900)) == []
    assert issue_bill(check, add_penalties(make_bill(), 900)) == []


def test_the_handling_fees_of_contracts_are_limited_like_penalties(ledger):
    bill = add_penalties(make_bill(purchases=100), fees=-400)
    check = ledger.check_limit()
    assert issue_bill(check, bill) == []
    markets = [replace(ledger.genesis.markets[0], mechanism="bilateral")]
    check = LimitCheck(replace(ledger.genesis, markets=markets), ledger.read(), SLOT, lambda _: ())
    assert issue_bill(check, bill) == [-300]


def test_many_tiny_bills_cannot_add_up_their_rounding(ledger):
    check, bill = ledger.check_limit(), replace(NO_BILL, lines=2)

    def overcharge():
        return check.book_documents("ann", "", bill, [-UNIT // 20])

    assert issue(check, -LIMIT) == []
    assert 12 <= next(number for number in range(999) if overcharge()) < 100
    check.time_s += DAY_S
    assert overcharge() == []
