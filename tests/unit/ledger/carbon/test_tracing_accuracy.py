"""The ledger's comparison of the validators' own carbon results with the allocation."""

from unittest.mock import Mock

import msgspec
import pytest
from tests.support.carbon_harness import SLOTS, allotment, barrier, event_of, fresh, settle
from tests.support.ledger_harness import LENGTH_S, MARKET, SLOT, VALIDATORS, Bench, Signed
from tests.support.timetables import TERMS

from gridpact.core.model import Verdict
from gridpact.ledger.carbon import tracing_accuracy
from gridpact.ledger.carbon.tracing_accuracy import (
    CarbonChecks,
    CheckedSlot,
    ReportCarbon,
    accuracy_key,
    compute_accuracy,
    summarize_carbon,
)
from gridpact.ledger.rules.terms import TermsHistory, terms_key
from gridpact.ledger.rules.transactions import Kind


@pytest.fixture
def bench() -> Bench:
    settled = fresh()
    settle(settled)
    return settled


def report(bench: Bench, validator: int, error_ug: int = 0) -> Signed:
    """Submit the results of both slots; the error is in the second."""
    first, second = map(summarize_carbon, SLOTS)
    second = msgspec.structs.replace(second, load_ug=second.load_ug + error_ug)
    body = ReportCarbon(MARKET, SLOT, [first, second], 0)
    signed = bench.write(VALIDATORS[validator], Kind.CARBON_REPORT, body)
    bench.accept(signed)
    return signed


def judge(bench: Bench) -> list[int]:
    bench.accept(*allotment(bench))
    barrier(bench)
    return [permille for _, permille in bench.application.carbon_accuracy]


def test_wrong_and_missing_results_count_and_rounding_does_not(bench: Bench) -> None:
    report(bench, 0, 1_000)
    report(bench, 1, 1_001)
    report(bench, 1)  # a second guess does not count
    assert bench.application.carbon_accuracy == ()
    assert judge(bench) == [1000, 0, 0]


def test_a_real_market_takes_no_reports(bench: Bench) -> None:
    draft = bench.application.state.draft(0)
    draft.put(terms_key(MARKET), TermsHistory([TERMS]))
    call = Mock(rules=bench.application.rules, draft=draft)
    body = ReportCarbon(MARKET, SLOT, [summarize_carbon(SLOTS[0])], 0)
    assert tracing_accuracy.report_carbon(call, body, None) == Verdict.CARBON_UNRULED


def test_an_allocation_that_one_validator_confirms_is_no_reference() -> None:
    def check(*slots: CheckedSlot) -> dict[str, int]:
        return dict(compute_accuracy([CarbonChecks(list(slots))], "abcd"))

    disputed = CheckedSlot(0, ["a"], ["b", "c", "d"])
    assert check(disputed) == {}
    assert check(disputed, CheckedSlot(900, ["b", "c"], ["a"])) == {
        "a": 0,
        "b": 1000,
        "c": 1000,
        "d": 0,
    }


def test_old_slots_leave_the_window(bench: Bench, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(tracing_accuracy, "WINDOW_SLOTS", 1)
    report(bench, 0)
    for validator, offset in ((1, 1), (2, 0)):
        body = ReportCarbon(MARKET, SLOT + offset * LENGTH_S, [summarize_carbon(SLOTS[offset])], 0)
        bench.accept(bench.write(VALIDATORS[validator], Kind.CARBON_REPORT, body))
    assert judge(bench) == [1000, 1000, 0]


def test_results_without_an_allocation_change_nothing(bench: Bench) -> None:
    signed = report(bench, 0)
    barrier(bench)
    assert event_of(bench, signed) == Verdict.UNKNOWN_SLOT
    assert bench.entry(accuracy_key(MARKET)) is None
