"""The state that a program keeps between its reads and writes always equals the stored one."""

import os
import shutil
import sqlite3
from contextlib import closing
from datetime import date

import pytest
from tests.support.community_folder import FIRST, day_file, new_office, take

from gridpact.community.ledger.cache import read_stamp
from gridpact.community.ledger.state import LedgerState
from gridpact.community.ledger_days import unsettled_days
from gridpact.community.office import LEDGER, Office
from gridpact.core.errors import StoreError
from gridpact.node import audit_ledger
from gridpact.node.engine.local import LiveLedger
from gridpact.node.storage.store import DATABASE, LedgerStore

SECOND, THIRD = date(2026, 11, 2), date(2026, 11, 3)


@pytest.fixture
def office(tmp_path):
    office = new_office(tmp_path)
    take(office, day_file(tmp_path, FIRST))
    return office


@pytest.fixture
def loads(monkeypatch):
    """Count how often an engine loads the whole ledger."""
    calls, load = [], LiveLedger._load
    monkeypatch.setattr(LiveLedger, "_load", lambda self: (calls.append(self), load(self)))
    return calls


def describe(state):
    return (
        {key: entry.encoded for key, entry in state.items()},
        state.list_days("energy"),
        state.days,
        state.bills,
        state.issued,
    )


def assert_current(office):
    cached = Office.open(office.folder, cache=office.cache).entries
    with office.ledger() as store:
        assert describe(cached) == describe(LedgerState(dict(store.read_entries())))


def test_a_further_write_loads_nothing(office, tmp_path, loads):
    assert take(office, day_file(tmp_path, SECOND)) == [SECOND]
    assert loads == []
    assert_current(office)


def test_a_write_of_another_program_is_read_and_built_upon(office, tmp_path, loads):
    take(Office.open(office.folder), day_file(tmp_path, SECOND))
    assert_current(office)
    office.read()
    take(office, day_file(tmp_path, THIRD))
    assert (len(loads), office.open_days()) == (2, [FIRST, SECOND, THIRD])
    assert audit_ledger(office.folder / LEDGER).violations == []


def test_a_block_that_was_not_stored_is_forgotten(office, tmp_path, monkeypatch):
    def fail(*_):
        raise StoreError("the disk is full")

    with monkeypatch.context() as patch:
        patch.setattr(LedgerStore, "save_block", fail)
        with pytest.raises(StoreError):
            take(office, day_file(tmp_path, SECOND))
    assert_current(office)
    take(office, day_file(tmp_path, THIRD))
    assert office.open_days() == [FIRST, THIRD]
    assert audit_ledger(office.folder / LEDGER).violations == []


def test_a_folder_that_is_replaced_by_another_history_is_read_anew(office, tmp_path):
    other = Office.open(shutil.copytree(office.folder, tmp_path / "other"))
    take(office, day_file(tmp_path, SECOND))
    take(other, day_file(tmp_path, SECOND, sun=1))
    shutil.rmtree(office.folder)
    other.folder.rename(office.folder)
    assert_current(office)


def test_a_days_summary_is_computed_again_only_if_that_day_changes(office, tmp_path):
    calls = []

    def sum_feed_in(energies):
        calls.append(energies)
        return sum(sum(point.given_wh) for energy in energies.values() for point in energy.points)

    sums = [office.entries.summarize_day("energy", FIRST, sum_feed_in)]
    for day in (SECOND, FIRST):
        take(office, day_file(tmp_path, day, sun=1))
        sums.append(office.entries.summarize_day("energy", FIRST, sum_feed_in))
    assert (sums, len(calls)) == ([16_000, 16_000, 8000], 2)


def test_damaged_readings_are_reported_when_they_are_used(office):
    with closing(sqlite3.connect(office.folder / LEDGER / DATABASE)) as db, db:
        db.execute("UPDATE private_state SET value = x'c1' WHERE key LIKE 'energy/%'")
    with pytest.raises(StoreError):
        unsettled_days(Office.open(office.folder))


def test_only_files_that_have_rested_have_a_stamp(office, tmp_path):
    def rest(time_s):
        for path in (office.folder / LEDGER).iterdir():
            os.utime(path, (time_s, time_s))
        return read_stamp(office.folder / LEDGER)

    assert rest(2**32) is None
    before = rest(1000)
    assert before == read_stamp(office.folder / LEDGER) is not None
    take(office, day_file(tmp_path, SECOND))
    assert rest(2000) not in (before, None)
