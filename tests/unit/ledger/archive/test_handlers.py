"""The rules of archiving, in a community that shares energy."""

import pytest
from tests.support.community_cases import CONTENT, DAY, ENDED, LATER, NEXT, PERIOD, Community
from tests.support.ledger_harness import MARKET

from gridpact.core.model import Verdict
from gridpact.ledger.archive.types import ArchiveDay, ArchivePeriod
from gridpact.ledger.days.types import EndDay, Issued, IssuedDocument, IssueDocuments
from gridpact.ledger.kernel.archive import Archive
from gridpact.ledger.rules.archived_days import ArchivedDays
from gridpact.ledger.rules.transactions import Kind

MEMBERS = ("ann", "ben", "sun")


def apply(chain, kind, body, payload=None):
    """Return the verdict at the barrier, and require that a rejection changes nothing."""

    def read_state():
        entries = chain.application.state.entries
        return {k: e for k, e in entries.items() if not k.startswith(("party/", "clock"))}

    before = read_state()
    chain.accept(chain.ask(kind, body, payload))
    chain.barrier()
    verdict = list(chain.events.values())[-1]
    assert verdict == Verdict.ACCEPTED or read_state() == before
    return verdict


def archive_period(chain, period=PERIOD):
    return apply(chain, Kind.ARCHIVE_PERIOD, ArchivePeriod(MARKET, period, 0))


def archive_day(chain, day):
    return apply(chain, Kind.ARCHIVE_DAY, ArchiveDay(MARKET, day, PERIOD, 0))


def end(chain, day):
    assert apply(chain, Kind.END_DAY, EndDay(MARKET, day, 0)) == Verdict.ACCEPTED


@pytest.fixture
def chain():
    chain = Community(alone=True)
    for day in (ENDED, DAY, NEXT):
        chain.report(day)
        chain.settle(day)
    end(chain, ENDED)
    return chain


@pytest.fixture
def archived(chain):
    for number, name in enumerate(MEMBERS, 1):
        chain.issue(name, number)
    assert archive_period(chain) == archive_day(chain, ENDED) == Verdict.ACCEPTED
    return chain


def test_a_period_is_archived_only_when_every_bill_is_invoiced(chain):
    assert archive_period(chain, LATER) == Verdict.PERIOD_NOT_INVOICED
    for number, name in enumerate(MEMBERS, 1):
        assert archive_period(chain) == archive_day(chain, ENDED) == Verdict.PERIOD_NOT_INVOICED
        chain.issue(name, number)
    assert archive_period(chain) == Verdict.ACCEPTED
    assert archive_period(chain) == Verdict.ALREADY_ARCHIVED
    assert chain.value(f"archive/{PERIOD}", Archive).entries == 2 * len(MEMBERS)
    assert not [key for key in chain.application.state.entries if key.startswith(("bill", "issu"))]


def test_a_day_is_archived_once_and_only_after_its_end(archived):
    assert archived.entry(f"day/{MARKET}/{ENDED}") is None
    assert archive_day(archived, ENDED) == Verdict.ALREADY_ARCHIVED
    assert archive_day(archived, DAY) == archive_day(archived, "2026-10-01") == Verdict.DAY_IN_USE


def test_consecutive_days_take_one_span_in_any_order(archived):
    for day, spans in ((NEXT, [(ENDED, ENDED), (NEXT, NEXT)]), (DAY, [(ENDED, NEXT)])):
        end(archived, day)
        assert archive_day(archived, day) == Verdict.ACCEPTED
        assert archived.value(f"archived-days/{MARKET}", ArchivedDays).spans == spans


def test_an_archived_day_cannot_be_reported_or_settled_again(archived):
    archived.refuse(archived.saw("ann", [1, 1], [], ENDED), Verdict.DAY_ENDED)
    assert archived.settle(ENDED, LATER) == Verdict.DAY_ENDED


@pytest.mark.parametrize("period", [PERIOD, ENDED])
def test_an_archived_bill_is_neither_invoiced_again_nor_created_anew(archived, period):
    body, issued = IssueDocuments(MARKET, "ann", period, 4, 0), Issued(4, [], [])
    assert apply(archived, Kind.ISSUE_DOCUMENTS, body, issued) == Verdict.BILL_ISSUED
    archived.accept(archived.saw("ann", [10, 10], [], DAY, version=2))
    assert archived.settle(DAY, period) == Verdict.BILL_ISSUED
    assert archived.entry(f"bill/ann/{period}") is None
    assert archived.settle(DAY, LATER) == Verdict.ACCEPTED


def test_an_invoice_of_an_archived_period_can_still_be_replaced(archived):
    body = IssueDocuments(MARKET, "ann", f"{PERIOD}.replaced-2026-0001", 4, 0)
    issued = Issued(4, [], [IssuedDocument(CONTENT, 0)])
    assert apply(archived, Kind.ISSUE_DOCUMENTS, body, issued) == Verdict.ACCEPTED


def test_names_that_are_no_period_or_day_are_rejected(chain):
    for kind, body in (
        (Kind.ARCHIVE_PERIOD, ArchivePeriod(MARKET, ENDED, 0)),
        (Kind.ARCHIVE_DAY, ArchiveDay(MARKET, ENDED, ENDED, 0)),
        (Kind.ARCHIVE_DAY, ArchiveDay(MARKET, "2026-02-30", PERIOD, 0)),
    ):
        chain.refuse(chain.ask(kind, body), Verdict.RANGE_WRONG)
