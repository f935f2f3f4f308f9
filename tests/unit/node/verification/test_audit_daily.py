"""The daily audit: its checkpoint, its slices of older rows, and its child process."""

import shutil
import sqlite3
from contextlib import closing

import pytest
from tests.unit.node.written_ledger import (
    LATER,
    MEMBERS,
    SEED,
    WrittenBench,
    trade_a_slot,
    written_day,
)

from gridpact.node import audit_ledger, forget_participant
from gridpact.node.storage.store import CACHE, DATABASE
from gridpact.node.verification import audit_rows
from gridpact.node.verification.audit_checkpoint import CHECKPOINT, create_draft
from gridpact.node.verification.audit_daily import SLICES, audit_daily
from gridpact.node.verification.audit_process import audit_in_child
from gridpact.node.verification.backup import copy_ledger


@pytest.fixture
def ledger(tmp_path):
    written_day(tmp_path / "ledger").store.close()
    return tmp_path / "ledger"


def audit_on(ledger, day):
    draft = create_draft(ledger)
    report = audit_daily(ledger, draft, day)
    if report.ok:
        draft.replace(draft.with_name(CHECKPOINT))
    return report


def trade(ledger, members=MEMBERS):
    bench = WrittenBench.going_on(ledger)
    trade_a_slot(bench, members, LATER)
    bench.store.close()


def execute(ledger, statement):
    with closing(sqlite3.connect(ledger / DATABASE)) as db, db:
        assert db.execute(statement).rowcount


@pytest.mark.parametrize("buffered_lines", [1, 1000])
def test_it_replays_only_new_blocks_and_agrees_with_a_full_audit(
    ledger, monkeypatch, buffered_lines
):
    monkeypatch.setattr(audit_rows, "BUFFERED_LINES_MAX", buffered_lines)
    first = audit_on(ledger, 0)
    trade(ledger)
    second = audit_on(ledger, 1)
    full = audit_ledger(ledger)
    assert (first.since_height, second.since_height) == (0, first.height)
    assert (second.record_hash, second.transactions) == (full.record_hash, full.transactions)
    assert audit_on(ledger, 100).since_height == full.height


@pytest.mark.parametrize(
    "statement",
    [
        "UPDATE transactions SET verdict = 7 WHERE seq = 1",
        "UPDATE blocks SET record = 'text' WHERE height = 2",
        "UPDATE events SET verdict = 7 WHERE seq = 1",
        "UPDATE private_payloads SET sealed = x'00'",
        "INSERT INTO private_payloads VALUES (9999, x'00')",
        "DELETE FROM private_documents WHERE owner = 'ann'",
        "DELETE FROM private_state WHERE key = 'account/ann'",
        "UPDATE private_base_state SET value = x'90' WHERE key = 'account/ann'",
        "UPDATE annual_totals SET sales_nano = 1",
    ],
)
def test_a_change_of_an_old_row_is_found_within_a_cycle_despite_missed_days(ledger, statement):
    forget_participant(ledger, "cyd", SEED)
    trade(ledger, ("ann", "bob"))
    audit_on(ledger, 0)
    assert audit_on(ledger, SLICES).since_height
    execute(ledger, statement)
    reports = (audit_on(ledger, SLICES + day) for day in (1, 2, 9, 20, SLICES))
    failed = next(report for report in reports if not report.ok)
    assert failed.violations == audit_ledger(ledger).violations


def test_the_lines_of_a_closed_account_are_rechecked(ledger):
    audit_on(ledger, 0)
    bench = WrittenBench.going_on(ledger)
    bench.accept(bench.close_account("cyd"))
    bench.barrier()
    bench.store.close()
    assert audit_on(ledger, 1).ok
    assert audit_on(ledger, 100).since_height
    execute(ledger, "UPDATE private_documents SET owner = 'eve' WHERE owner = 'cyd'")
    assert not audit_on(ledger, 200).ok


@pytest.mark.parametrize("kept_bytes", [0, 50, -1])
def test_a_damaged_checkpoint_causes_a_full_audit(ledger, kept_bytes):
    audit_on(ledger, 0)
    path = ledger / CACHE / CHECKPOINT
    path.write_bytes(path.read_bytes()[:kept_bytes] + b"\x07")
    report = audit_on(ledger, 1)
    assert (report.violations, report.since_height) == ([], 0)


def test_a_copy_has_no_checkpoint_and_an_older_ledger_ignores_it(ledger, tmp_path):
    audit_on(ledger, 0)
    copy_ledger(ledger, tmp_path / "copy")
    assert not (tmp_path / "copy" / CACHE).exists()
    trade(ledger)
    audit_on(ledger, 1)
    shutil.copytree(ledger / CACHE, tmp_path / "copy" / CACHE)
    report = audit_on(tmp_path / "copy", 2)
    assert (report.violations, report.since_height) == ([], 0)


def test_an_erasure_stops_the_audit_and_leaves_no_checkpoint(ledger):
    audit_on(ledger, 0)
    erasures = []

    def erase(*_):
        if not erasures:
            erasures.append(forget_participant(ledger, "cyd", SEED))

    assert audit_in_child(ledger, 1, erase, bool, is_full=True) is None
    assert erasures[0].payloads
    assert not list((ledger / CACHE).iterdir())


def test_a_failed_audit_deletes_the_checkpoint(ledger):
    audit_on(ledger, 0)
    execute(ledger, "UPDATE transactions SET verdict = 7 WHERE seq = 1")
    assert not audit_in_child(ledger, 1, lambda *_: None, bool, is_full=True).ok
    assert not list((ledger / CACHE).iterdir())
