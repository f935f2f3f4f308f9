"""A cancelled document raises a notice unless the office replaces it in time."""

import pytest
from tests.support.ledger_harness import MARKET, UNIT
from tests.support.oversight_cases import WitnessBench

from gridpact.core.model import Verdict
from gridpact.core.units import SECONDS_PER_DAY
from gridpact.ledger.days.types import (
    Charge,
    DocumentCount,
    Issued,
    IssuedDocument,
    IssueDocuments,
    count_key,
)
from gridpact.ledger.oversight.types import REPLACEMENT_S, NoticeKind, list_due_notices
from gridpact.ledger.rules.transactions import Kind


def issue(bench, *totals, member="ann"):
    """Issue one document without a bill for each total, which is + in the member's favour."""
    for total in totals:
        number = (bench.view.get(count_key(MARKET), DocumentCount) or DocumentCount(0)).issued + 1
        total_nano = total * UNIT
        documents = [IssuedDocument(bytes(32), total_nano)]
        payload = Issued(number, [Charge("row", total_nano)], documents)
        body = IssueDocuments(MARKET, member, f"p{number}", number, 0)
        assert bench.apply(Kind.ISSUE_DOCUMENTS, body, payload) == Verdict.ACCEPTED


def list_due(bench, later_s=REPLACEMENT_S):
    return [
        (notice.member, notice.amount_nano // UNIT)
        for notice in list_due_notices(bench.view, MARKET, bench.now_s + later_s)
        if notice.kind == NoticeKind.CANCELLED_DOCUMENT
    ]


@pytest.fixture
def bench():
    return WitnessBench(witnesses=())


@pytest.mark.parametrize("total", [-40, 40])
def test_a_cancellation_becomes_due_without_a_further_block(bench, total):
    issue(bench, total, -total)
    assert list_due(bench, REPLACEMENT_S - 1) == []
    assert list_due(bench) == [("ann", 40)]
    bench.accept(bench.acknowledge(bench.list_notices()[-1].number))
    assert list_due(bench) == []


@pytest.mark.parametrize(
    ("total", "replacement", "missing"),
    [
        (40, 40, 0),
        (40, 45, 0),
        (40, 30, 0),
        (40, 29, 11),
        (40, 1, 39),
        (40, -1, 40),
        (240, 190, 0),
        (240, 189, 51),
    ],
)
def test_only_a_replacement_of_about_the_same_amount_ends_it(bench, total, replacement, missing):
    issue(bench, total, -total)
    bench.now_s += 3 * SECONDS_PER_DAY
    issue(bench, replacement)
    assert list_due(bench) == ([("ann", missing)] if missing else [])


def test_repeated_replacements_cannot_shrink_a_document(bench):
    issue(bench, 40, -40, 30, -30, 25)
    assert list_due(bench) == [("ann", 5)]


def test_further_documents_do_not_postpone_the_notice(bench):
    issue(bench, 20, 10, -20)
    bench.now_s += REPLACEMENT_S - SECONDS_PER_DAY
    issue(bench, -10, 1)
    issue(bench, 29, member="sun")
    assert list_due(bench, SECONDS_PER_DAY) == [("ann", 29)]


def test_rules_9_store_no_notice():
    bench = WitnessBench(witnesses=(), rules=9)
    issue(bench, 20, -20)
    assert bench.list_notices() == []
