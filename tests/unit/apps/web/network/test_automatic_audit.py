"""The daily audit of a community on one computer."""

from threading import Event

import pytest
from tests.support.community_folder import new_office
from tests.support.waiting import HANG_S
from tests.unit.apps.web.office_client import clicking

from gridpact.apps.web.data import audits
from gridpact.apps.web.data.audits import INTERVAL_S, RETRY_S, AuditRunner
from gridpact.apps.web.network import audit


@pytest.fixture
def community(tmp_path):
    return new_office(tmp_path).folder


@pytest.fixture
def replays(monkeypatch):
    """The ledgers that have been replayed."""
    ledgers, replay = [], audits.audit_in_child

    def count(ledger, *arguments, **options):
        ledgers.append(ledger)
        return replay(ledger, *arguments, **options)

    monkeypatch.setattr(audits, "audit_in_child", count)
    return ledgers


def run_if_due(runner, now_s, is_busy=bool):
    runner.start_if_due(lambda: now_s, is_busy)
    runner.wait(HANG_S)


def test_visitors_cause_at_most_one_replay(community, replays):
    for _ in range(2):  # A restart does not allow another one.
        with clicking(community) as client:
            client.cookies.clear()
            for _ in range(3):
                client.get("/network")
                client.app.state.site.folder.audits.wait(HANG_S)
    assert len(replays) == 1
    assert AuditRunner(community).last.violations == []


def test_the_server_audits_without_any_visitor(community, monkeypatch):
    is_stored = Event()
    monkeypatch.setattr(audit, "SCHEDULE_S", 0.01)
    monkeypatch.setattr(audits, "write_list", lambda *_: is_stored.set())
    with clicking(community):
        assert is_stored.wait(HANG_S)


def test_the_audit_is_repeated_after_a_day(community):
    runner = AuditRunner(community)
    for now_s, ended_s in ((5, 5), (INTERVAL_S, 5), (INTERVAL_S + 5, INTERVAL_S + 5)):
        run_if_due(runner, now_s)
        assert runner.last.ended_s == ended_s
    assert runner.last.since == runner.last.blocks > 0
    runner.start(lambda: 0)  # An auditor's request replays everything.
    runner.wait(HANG_S)
    assert runner.last.since == 0


def test_the_audit_waits_for_the_office_and_a_stopped_one_is_tried_again(community, replays):
    runner = AuditRunner(community)
    run_if_due(runner, 0, lambda: True)
    assert not replays
    runner.start_if_due(lambda: 0, bool)
    runner.cancel()
    run_if_due(runner, RETRY_S - 1)
    assert (len(replays), runner.last) == (1, None)
    run_if_due(runner, RETRY_S)
    assert runner.last.blocks > 0
