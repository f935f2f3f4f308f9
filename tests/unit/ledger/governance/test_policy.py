"""Proposals on the office's fees, limit and deputy."""

from datetime import date

import pytest
from msgspec.structs import replace
from tests.support.governance import (
    WEEK_S,
    adopt,
    adopt_policy,
    changes,
    enact,
    propose,
    propose_policy,
    read,
    vote,
)
from tests.support.governance_cases import APPOINTMENT, FEES, KEY, METER_FEE
from tests.support.ledger_harness import OPERATOR, Bench, decided_by, engine_of
from tests.support.lifecycle_cases import apply

from gridpact.core.model import Verdict
from gridpact.ledger.app.decoder import read_envelope
from gridpact.ledger.app.transaction_types import rules_of
from gridpact.ledger.governance.handlers import RECENT_MAX
from gridpact.ledger.governance.types import NO_CHANGES, KeyChange, ProposalStatus, list_proposals
from gridpact.ledger.policy.office import (
    DEFAULT_LIMIT_NANO,
    DeclareFees,
    Deputy,
    FeeBasis,
    FeeRate,
    FeeTable,
    FeeTerms,
    MemberFee,
    compute_fee_bound,
    get_deputy,
    get_fees,
    get_limit_nano,
    list_office_validators,
    list_policy_proposals,
)
from gridpact.ledger.rules.transactions import Kind
from gridpact.node import SimulatedKeys

NO_FEES = FeeTable([])


def found(rules=7):
    keys = SimulatedKeys(7)
    bench = Bench(replace(decided_by("abcd", keys), app_version=rules), keys)
    bench.application.engine = engine_of(bench.genesis, "pbft")
    return bench


def declare(bench, table=FEES, sender=OPERATOR):
    return bench.told(bench.write(sender, Kind.DECLARE_FEES, DeclareFees(table)))


def test_a_policy_shares_numbers_and_threshold_with_other_proposals():
    bench = found()
    bench.accept(propose(bench, "a", APPOINTMENT), propose_policy(bench, "a", limit_nano=0))
    bench.accept(vote(bench, "b", 2))
    assert bench.told(enact(bench, "a", 2, NO_CHANGES)) == [Verdict.APPROVALS_MISSING]
    bench.accept(vote(bench, "c", 2))
    assert bench.told(enact(bench, "a", 2, APPOINTMENT)) == [Verdict.PROPOSAL_WRONG]
    assert get_limit_nano(read(bench)) == DEFAULT_LIMIT_NANO
    bench.accept(enact(bench, "d", 2, NO_CHANGES))
    adopt_policy(bench, fees=FEES)
    assert (get_limit_nano(read(bench)), get_fees(read(bench))) == (0, FEES)


@pytest.mark.parametrize("basis", [FeeBasis.MEMBER_YEAR, FeeTerms(FeeBasis.ONCE, "Full", "", 1)])
def test_the_fees_of_rules_8_are_undecodable_under_rules_7(basis):
    table = FeeTable([MemberFee("dues", "Dues", basis, [FeeRate("2026-01-01", 30)])])
    old, new = found(7), found(8)
    declaration = old.write(OPERATOR, Kind.DECLARE_FEES, DeclareFees(table))
    for raw, _ in (declaration, propose_policy(old, "a", fees=table)):
        assert read_envelope(raw, rules_of(old.genesis), 7, b"") == Verdict.MALFORMED_BODY
    assert declare(new, table) == [Verdict.ACCEPTED]
    assert get_fees(read(new)) == table


@pytest.mark.parametrize(
    ("basis", "amount_micro", "verdict"),
    [
        (FeeTerms(FeeBasis.WHOLE_MONTH, "Full", "", 0), 1, Verdict.FEES_WRONG),
        (FeeTerms(FeeBasis.METER_JOINING, "Full", "", 0), 13_000_000, Verdict.PROPOSAL_REQUIRED),
    ],
)
def test_conditions_do_not_bypass_the_checks_of_a_basis(basis, amount_micro, verdict):
    fee = MemberFee("dues", "Dues", basis, [FeeRate("2026-01-01", amount_micro)])
    assert declare(found(8), FeeTable([fee])) == [verdict]


@pytest.mark.parametrize(
    ("basis", "bound"),
    [
        (FeeBasis.MEMBER_QUARTER, (30, 0)),
        (FeeBasis.METER_QUARTER, (90, 0)),
        (FeeTerms(FeeBasis.MEMBER_YEAR, "Full", "producer", 1), (20, 0)),
        (FeeBasis.METER_YEAR, (60, 0)),
        (FeeBasis.METER_JOINING, (0, 30)),
    ],
)
def test_the_bound_counts_each_quarter_and_year_that_the_days_touch(basis, bound):
    table = FeeTable([MemberFee("dues", "Dues", basis, [FeeRate("2026-01-01", 10)])])
    assert compute_fee_bound(table, date(2026, 12, 31), date(2027, 4, 1), 3) == bound


def test_enacted_fees_supersede_only_other_fees():
    bench = found()
    bench.accept(propose_policy(bench, "b", fees=NO_FEES), propose_policy(bench, "b", limit_nano=5))
    adopt_policy(bench, fees=FEES)
    outcomes = [item.outcome for item in list_proposals(read(bench))]
    assert outcomes == [ProposalStatus.SUPERSEDED, ProposalStatus.OPEN, ProposalStatus.ENACTED]


def test_policy_parts_leave_the_state_with_their_proposals():
    bench = found()
    for index in range(RECENT_MAX + 3):
        time_s = index * WEEK_S
        bench.accept(propose_policy(bench, "a", time_s, limit_nano=index), time_s=time_s)
    numbers = [item.number for item in list_policy_proposals(read(bench))]
    assert numbers == [item.number for item in list_proposals(read(bench))]
    assert numbers[0] == 3


def test_the_office_declares_its_first_fees_once():
    bench = found()
    assert declare(bench) == [Verdict.ACCEPTED]
    assert declare(bench, NO_FEES) == [Verdict.PROPOSAL_REQUIRED]
    assert get_fees(read(bench)) == FEES


def test_the_office_cannot_declare_fees_that_the_validators_have_rejected():
    bench = found()
    bench.accept(propose_policy(bench, "a", fees=FEES), *(vote(bench, n, 1, 0) for n in "bc"))
    assert declare(bench) == [Verdict.PROPOSAL_REQUIRED]


def test_a_raised_network_has_a_policy_but_no_declaration():
    bench = found(rules=6)
    adopt(bench, changes(rules=7))
    assert declare(bench) == [Verdict.PROPOSAL_REQUIRED]
    adopt_policy(bench, fees=FEES)


@pytest.mark.parametrize(
    "fee",
    [
        replace(METER_FEE, key=""),
        replace(METER_FEE, text=" "),
        replace(METER_FEE, basis=FeeBasis.WHOLE_MONTH),
        replace(METER_FEE, rates=[FeeRate("", 1)]),
        replace(METER_FEE, rates=[FeeRate("2026-02-30", 1)]),
        replace(METER_FEE, rates=[FeeRate("2026-02-02", 1), FeeRate("2026-02-01", 1)]),
        MemberFee("x", "X", FeeBasis.ONCE, [FeeRate("2026-02-01", 1), FeeRate("2026-02-02", 1)]),
    ],
)
def test_fees_that_the_office_could_not_bill_are_rejected(fee):
    bench = found()
    assert bench.told(propose_policy(bench, "a", fees=FeeTable([fee]))) == [Verdict.FEES_WRONG]
    assert list_proposals(read(bench)) == []


def test_a_deputy_is_replaced_removed_and_lost_with_its_seat():
    bench = found()
    duty_key = bench.keys.pair("c")[0]
    assert bench.told(propose_policy(bench, "a", deputy=Deputy("b", duty_key))) == [
        Verdict.DEPUTY_WRONG
    ]
    adopt_policy(bench, deputy=Deputy("b", KEY))
    adopt_policy(bench, removes_deputy=1)
    assert get_deputy(bench.genesis, read(bench)) is None
    adopt_policy(bench, deputy=Deputy("d", KEY))
    bench.accept(propose_policy(bench, "a", deputy=Deputy("d", b"\1" * 32)))
    bench.accept(*(vote(bench, name, 4) for name in "bc"))
    adopt(bench, changes(remove=["d"]))
    assert get_deputy(bench.genesis, read(bench)) is None
    assert bench.told(enact(bench, "a", 4, NO_CHANGES)) == [Verdict.DEPUTY_WRONG]


def test_the_ledger_remembers_who_has_run_the_office():
    bench = found()
    adopt_policy(bench, deputy=Deputy("b", KEY))
    adopt(bench, changes(keys=[KeyChange(OPERATOR, b"\1" * 32)]))
    assert list_office_validators(bench.genesis, read(bench)) == ["a"]
    adopt(bench, changes(keys=[KeyChange(OPERATOR, KEY)]))
    adopt_policy(bench, deputy=Deputy("c", b"\2" * 32))
    assert list_office_validators(bench.genesis, read(bench)) == ["a", "b"]


def test_the_bound_counts_whole_months_at_the_highest_rate_of_the_period():
    rates = [FeeRate("2026-01-01", 9), FeeRate("2026-02-01", 2), FeeRate("2026-04-15", 3)]
    joining = MemberFee("entry", "Entry", FeeBasis.JOINING, [*rates, FeeRate("2026-05-01", 50)])
    table = FeeTable([replace(METER_FEE, rates=rates), joining])
    assert compute_fee_bound(table, date(2026, 2, 1), date(2026, 4, 30), 2) == (3 * 2 * 3, 9)
    assert compute_fee_bound(table, date(2025, 12, 1), date(2025, 12, 31), 2) == (0, 0)
    assert compute_fee_bound(None, date(2026, 2, 1), date(2026, 4, 30), 2) == (0, 0)


def test_a_declared_fee_counts_for_every_metering_point_that_the_office_could_invent():
    def build_table(amount_micro):
        return FeeTable([replace(METER_FEE, rates=[FeeRate("2026-01-01", amount_micro)])])

    bench = found()
    assert declare(bench, build_table(12_500_001)) == [Verdict.PROPOSAL_REQUIRED]
    assert declare(bench, build_table(12_500_000)) == [Verdict.ACCEPTED]


def test_no_duty_key_blocks_the_takeover_by_adopting_the_deputy_s_key():
    bench = found()
    key = bench.keys.pair("deputy")[0]
    adopt_policy(bench, deputy=Deputy("b", key))
    verdict = apply(bench, bench.rotate("a", "deputy"))
    bench.accept(propose(bench, "b", changes(keys=[KeyChange(OPERATOR, key)], remove=["a"])))
    assert verdict == Verdict.ALREADY_REGISTERED
