"""From rules 8, the office adds only the VAT that is recorded on the ledger."""

from datetime import UTC, datetime, timedelta

import pytest
from tests.support.governance import adopt, adopt_policy, changes, vote
from tests.support.ledger_harness import OPERATOR, SLOT
from tests.support.oversight_cases import (
    NODE,
    TOWN,
    UNSORTED_VAT,
    VAT,
    WitnessBench,
    propose_oversight,
)
from tests.unit.ledger.limits.test_check import Ledger, issue, make_bill

from gridpact.core.model import Verdict
from gridpact.ledger.limits.check import LimitCheck
from gridpact.ledger.oversight.types import NoticeKind
from gridpact.ledger.policy.office import FeeBasis, FeeRate, FeeTable, MemberFee
from gridpact.ledger.policy.oversight import VAT_DAYS, DeclareVat, VatRate, VatTable, get_vat
from gridpact.ledger.rules.keys import RULES, RulesInForce
from gridpact.ledger.rules.transactions import Kind

EXEMPT = VatTable([VatRate("", "small-business", 0)])


def declare(bench, table, sender=OPERATOR):
    return bench.write(sender, Kind.DECLARE_VAT, DeclareVat(table))


def found(table=None, rules=None):
    """Return a ledger on which every unexplained amount needs an approval."""
    ledger = Ledger(rules=rules)
    adopt_policy(ledger, SLOT, limit_nano=0)
    if table is not None:
        ledger.accept(declare(ledger, table), time_s=SLOT)
    return ledger


def is_allowed(ledger, total, **bill):
    return not issue(ledger.check_limit(), total, bill=make_bill(**bill) if bill else None)


def change_status(days_ago, before, after):
    day = datetime.fromtimestamp(SLOT, UTC).date() - timedelta(days_ago)
    return VatTable([VatRate("", "old", before), VatRate(day.isoformat(), "new", after)])


@pytest.mark.parametrize(
    ("table", "rules", "percent"),
    [
        (None, 7, 27),
        (None, 8, 0),
        (EXEMPT, 8, 0),
        (VAT, 8, 20),
        (VatTable([VatRate("", "invented", 1000)]), 8, 27),
        (change_status(-1, 0, 200), 8, 0),
        (change_status(0, 0, 200), 8, 20),
        (change_status(VAT_DAYS - 1, 200, 0), 8, 20),
        (change_status(VAT_DAYS, 200, 0), 8, 0),
    ],
)
def test_purchases_and_fees_may_have_the_recorded_rate_and_no_more(table, rules, percent):
    ledger = found(table, rules)
    assert is_allowed(ledger, -1000 - 10 * percent, purchases=1000)
    assert not is_allowed(ledger, -1001 - 10 * percent, purchases=1000)
    joining = MemberFee("join", "Joining", FeeBasis.JOINING, [FeeRate("2020-01-01", 100 * 10**6)])
    adopt_policy(ledger, SLOT, fees=FeeTable([joining]))
    assert is_allowed(ledger, -100 - percent)
    assert not is_allowed(ledger, -101 - percent)


def test_a_seller_s_own_vat_does_not_depend_on_the_community_s_status():
    check = found(EXEMPT).check_limit()
    assert issue(check, 1200, bill=make_bill(sales=1000)) == []
    assert issue(check, -600, bill=make_bill(sales=-500)) == []
    assert issue(check, -1200, bill=make_bill(1000), member="bob", seller="ann") == []


@pytest.mark.parametrize("seller", ["", "bob"], ids=["credit notes", "a contract"])
@pytest.mark.parametrize(
    ("rules", "steps", "is_accepted"),
    [
        (7, [(1000, 1000), (-100, -127)], True),
        (8, [(1000, 1000), (-100, -100)], True),
        (8, [(1000, 1000), (-100, -101)], False),
        (8, [(1000, 1200), (-500, -600), (-500, -600)], True),
        (8, [(1000, 1200), (0, -1200), (0, 1200), (-1000, -1200)], True),
        (8, [(1000, 1100), (-500, -600), (500, 500), (-100, -101)], False),
        (8, [(1000, 1000), (-100, None), (0, -101)], False),
    ],
)
def test_corrections_take_back_only_vat_that_the_seller_got(seller, rules, steps, is_accepted):
    """A step has the billed sales and their document's total, both in the seller's favour."""
    ledger = found(rules=rules)
    draft, results = ledger.read(), []
    for sales, total in steps:
        check = LimitCheck(ledger.genesis, draft, SLOT, lambda _: ())
        bill = make_bill(purchases=sales) if seller else make_bill(sales=sales)
        totals = [] if total is None else [-total if seller else total]
        results.append(not issue(check, *totals, bill=bill if sales else None, seller=seller))
        check.store(draft)
    assert results == [True] * (len(steps) - 1) + [is_accepted]


def test_vat_on_purchases_neither_hides_nor_uses_up_a_seller_s_vat():
    check = found(VAT).check_limit()
    assert issue(check, -2400, 1130, bill=make_bill(2000, 1000)) == []
    for _ in range(2):
        assert issue(check, -2400, -565, bill=make_bill(2000, -500)) == []


def test_vat_that_was_paid_late_can_be_taken_back():
    check = Ledger().check_limit()
    assert issue(check, 1000, bill=make_bill(sales=1000)) == issue(check, 200) == []
    assert issue(check, -1200, bill=make_bill(sales=-1000)) == []


@pytest.mark.parametrize(("paid", "needed"), [(1200, []), (1000, [-100])])
def test_vat_from_before_the_upgrade_is_estimated_from_the_documents(paid, needed):
    ledger = found(rules=7)
    draft = ledger.read()
    check = LimitCheck(ledger.genesis, draft, SLOT, lambda _: ())
    assert issue(check, paid, bill=make_bill(sales=1000)) == []
    check.store(draft)
    assert draft.entry("series/ann") is None
    adopt(ledger, changes(rules=8), SLOT)
    draft.put(RULES, ledger.read().get(RULES, RulesInForce))
    assert issue(check, -600, bill=make_bill(sales=-500)) == needed


def test_the_bound_begins_with_the_upgrade():
    ledger = found(rules=7)
    adopt(ledger, changes(rules=8), SLOT)
    assert not is_allowed(ledger, -1200, purchases=1000)
    ledger.accept(declare(ledger, VAT), time_s=SLOT)
    assert is_allowed(ledger, -1200, purchases=1000)


@pytest.mark.parametrize(("table", "kinds"), [(EXEMPT, []), (VAT, [NoticeKind.FIRST_VAT])])
def test_the_office_declares_one_status_and_the_partners_are_told_of_any_vat(table, kinds):
    bench = WitnessBench(members=())
    bench.refuse(declare(bench, table, NODE), Verdict.ROLE_MISSING)
    bench.accept(declare(bench, table))
    assert [notice.kind for notice in bench.list_notices()] == kinds
    bench.refuse(declare(bench, VAT), Verdict.PROPOSAL_REQUIRED)
    bench.adopt(vat=change_status(0, 0, 100))
    assert get_vat(bench.view) == change_status(0, 0, 100)


def test_the_office_cannot_declare_a_status_that_the_validators_have_rejected():
    bench = WitnessBench(members=())
    bench.accept(propose_oversight(bench, vat=VAT), *(vote(bench, n, 1, 0) for n in (TOWN, "bank")))
    bench.refuse(declare(bench, VAT), Verdict.PROPOSAL_REQUIRED)


def test_statuses_need_existing_dates_in_ascending_order():
    bench = WitnessBench(members=())
    for table in (
        UNSORTED_VAT,
        VatTable(EXEMPT.rates * 2),
        VatTable([VatRate("2023-02-30", "", 0)]),
    ):
        bench.refuse(declare(bench, table), Verdict.VAT_WRONG)
        bench.refuse(propose_oversight(bench, vat=table), Verdict.VAT_WRONG)
