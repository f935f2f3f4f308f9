"""A final day on which the office's file replaces the readings of a member's device."""

import pytest
from tests.support.ledger_harness import DAY, MARKET, METERING
from tests.support.override_cases import OVERRIDE
from tests.support.real_market import NEXT_PERIOD, RealBench

from gridpact.core.model import Verdict
from gridpact.ledger.days.overrides import is_device_overridden
from gridpact.ledger.days.types import EndDay
from gridpact.ledger.rules.kinds import Kind
from gridpact.ledger.rules.terms import ReadingSource

TRUE = {"ann": [-1000, -600], "sun": [2000, 2000]}


def deliver(ann, rules=None):
    bench = RealBench("ann", "sun", slots=2, readings=ReadingSource.DEVICES, rules=rules)
    bench.deliver(TRUE | {"ann": ann}, by_device=True)
    assert bench.bill_day() == Verdict.ACCEPTED
    return bench


def override(bench):
    signed = bench.write(METERING, Kind.OVERRIDE_DEVICES, OVERRIDE)
    return Verdict(bench.decide(signed).receipts[0].verdict)


def test_only_the_marked_members_file_is_billed_and_its_day_cannot_end_before():
    bench = deliver([-250, -250])
    before = bench.summarize("ann")
    bench.import_file(TRUE | {"sun": [1, 1]})
    bench.bill_day(NEXT_PERIOD)
    assert bench.summarize("ann") == before
    assert override(bench) == Verdict.ACCEPTED
    end = Kind.END_DAY, EndDay(MARKET, DAY, 0)
    assert bench.apply(*end) == Verdict.CORRECTION_PENDING
    bench.bill_day(NEXT_PERIOD)
    right = deliver(TRUE["ann"])
    for name in TRUE:
        assert bench.sum_period(name) + bench.sum_period(name, NEXT_PERIOD) == right.sum_period(
            name
        )
    assert bench.apply(*end) == Verdict.ACCEPTED
    assert not is_device_overridden(bench.view, MARKET, "ann", DAY)
    assert override(bench) == Verdict.VERSION_STALE


@pytest.mark.parametrize(("provisional", "taken_wh"), [([], 1600), ([1], 1250), ([0, 1], 500)])
def test_a_provisional_value_replaces_no_measurement(provisional, taken_wh):
    bench = deliver([-250, -250])
    bench.import_file({"ann": TRUE["ann"]}, provisional=provisional)
    override(bench)
    bench.bill_day(NEXT_PERIOD)
    assert bench.member_day("ann").points[0].taken_wh == taken_wh


def test_rules_9_have_no_override():
    bench = deliver([-250, -250], rules=9)
    bench.import_file(TRUE)
    assert override(bench) == Verdict.UNKNOWN_KIND
