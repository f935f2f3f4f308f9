"""Background jobs: one at a time, with their progress on the pages."""

from __future__ import annotations

from pathlib import Path
from shutil import copytree, ignore_patterns
from threading import Event, Thread

import pytest
from tests.support.community_folder import KEY, set_email, unlock
from tests.support.waiting import HANG_S
from tests.unit.apps.web.office_client import clicking, ended, press, words_of
from tests.unit.community.periods.test_mail import MailServer

from gridpact.apps.web.data.jobs import JobResult, Jobs
from gridpact.apps.web.office import progress
from gridpact.apps.web.office.billing import close as closing
from gridpact.community.office import SETTINGS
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

    def slow(office, period, key, today, tell):
        calls.append(period)
        tell(1, 2)
        reported.set()
        go_on.wait()
        return close(office, period, key, today, tell)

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
        assert "Done: 2 documents" in words_of(ended(office, page))
    assert calls == ["2026-11"]


@pytest.fixture
def mail(own):
    """A mail server that the settings name, with Ada's address in the member list."""
    server = MailServer()
    path = own / SETTINGS
    text = path.read_text(encoding="utf-8").replace('email = ""', 'email = "o@example.org"')
    text = text.replace('server = ""', 'server = "127.0.0.1"')
    text = text.replace("port = 587", f"port = {server.server_address[1]}")
    path.write_text(text, encoding="utf-8")
    set_email(own, "m1", "ada@example.org")
    Thread(target=server.serve_forever, daemon=True).start()
    yield server
    server.shutdown()
    server.server_close()


def test_documents_and_invitations_go_by_mail(own, mail):
    with clicking(own) as office:
        assert "November 2026: 1 document not sent yet" in words_of(office.get("/office"))
        page = office.get("/office/closing/2026-11")
        assert "Without an e-mail address: Sun GmbH" in words_of(page)
        assert "1 e-mail sent" in words_of(press(office, page, "Send 1 e-mail"))
        assert "not sent yet" not in words_of(office.get("/office"))
    assert b"2026-0001.pdf" in mail.taken[0]
