"""Background jobs: one at a time, with their progress on the pages."""

from __future__ import annotations

from pathlib import Path
from shutil import copytree, ignore_patterns
from threading import Event

import pytest
from tests.support.community_folder import KEY, unlock
from tests.support.waiting import HANG_S
from tests.unit.apps.web.office_client import clicking, ended, words_of

from gridpact.apps.web.data.jobs import JobResult, Jobs
from gridpact.apps.web.office import progress
from gridpact.apps.web.office.billing import close as closing
from gridpact.community.periods.close import close
from gridpact.community.periods.issue_log import DOCUMENTS
from gridpact.core.errors import InputError
from gridpact.core.text.translation import Message

DONE = JobResult(Message("Done"))


@pytest.fixture
def own(folder, tmp_path) -> Path:
    """A copy that a test may change, without accounts."""
    return Path(copytree(folder, tmp_path / "c", ignore=ignore_patterns("accounts.sqlite*")))


def test_one_job_at_a_time(own):
    jobs, go_on, begun = Jobs(own, unlock(own / KEY)), Event(), []

    def work(*_) -> JobResult:
        begun.append(1)
        go_on.wait()
        return DONE

    jobs.begin("Close November", "/", work)
    first = jobs.latest
    assert first is not None
    jobs.begin("Close November", "/", work)
    with pytest.raises(InputError, match="Close November"):
        jobs.begin("Close December", "/", work)
    go_on.set()
    first.ended.wait()
    assert (jobs.latest, begun, first.result) == (first, [1], DONE)
    jobs.begin("Close December", "/", work)
    assert jobs.latest is not first


def test_without_a_key_no_job_begins(own):
    with pytest.raises(InputError, match="without the passphrase"):
        Jobs(own, None).begin("Close November", "/", lambda *_: DONE)


def test_pages_say_what_is_running(own, monkeypatch):
    reported, go_on, calls = Event(), Event(), []

    def slow(office, period, key, today, report, **options):
        calls.append(period)
        report(1, 2)
        reported.set()
        go_on.wait(HANG_S)
        return close(office, period, key, today, report, **options)

    monkeypatch.setattr(closing, "close", slow)
    monkeypatch.setattr(progress, "FIRST_S", 0.01)
    (own / DOCUMENTS / "2026-11" / "2026-0002.pdf").unlink()
    with clicking(own) as office:
        office.post("/office/closing/2026-11")
        assert reported.wait(HANG_S)
        page = office.get(progress.PATH)
        assert "1 of 2" in words_of(page)
        assert "A step is running: " in words_of(office.get("/office"))
        assert "1 of 2" in words_of(office.post("/office/closing/2026-11"))
        busy = office.post("/office/payments/files")
        assert "Another step is still running" in words_of(busy)
        go_on.set()
        assert 'class="toast"' in ended(office, page).text
    assert calls == ["2026-11"]
