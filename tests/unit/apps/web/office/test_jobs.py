"""Requests from forms: each takes effect once, and different ones wait in a queue."""

import re
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from random import Random
from shutil import copytree, ignore_patterns
from threading import Event

import pytest
from tests.support.searches import seeds
from tests.support.waiting import HANG_S
from tests.support.web_forms import read_form
from tests.unit.apps.web.office_client import clicking, ended, words_of

from gridpact.apps.web.credentials import passwords
from gridpact.apps.web.credentials.accounts import Role
from gridpact.apps.web.framework import forms
from gridpact.apps.web.framework.forms import build_form
from gridpact.apps.web.office import progress
from gridpact.community.actions.billing import documents as billing
from gridpact.community.actions.books import entries
from gridpact.community.billing.issue_log import issued_documents
from gridpact.community.database.requests import select_requests
from gridpact.community.members.directory import read_people
from gridpact.community.office import Office
from gridpact.community.views.books.entries import list_entries
from gridpact.community.views.books.records import read_records
from gridpact.core.errors import StoreError

CASH, CANCEL = "/office/payments/cash", "/office/documents/2026-0001/cancel"


@pytest.fixture
def own(folder, tmp_path) -> Path:
    """A copy that a test may change, without accounts."""
    return Path(copytree(folder, tmp_path / "c", ignore=ignore_patterns("accounts.sqlite*")))


def fill_cash_form(office, text):
    """Return the values of a newly opened form for a cash entry."""
    form = re.search(rf'(?s)<form[^>]*action="{CASH}".*?</form>', office.get(CASH).text)[0]
    request_id = re.search(r'name="request_id" value="([^"]+)"', form)[1]
    values = {"kind": "cost", "day": "2026-12-01", "amount": "4.90", "category": "Office"}
    return values | {"text": text, "request_id": request_id}


def list_cash_texts(folder):
    return sorted(row.text for row in list_entries(read_records(Office.open(folder))))


def open_session(office, name, role, member=""):
    """Return the headers of another browser's requests."""
    site = office.app.state.site
    account = passwords.find_invited(site.accounts, site.accounts.invite(name, role, member, 0), 0)
    return {"cookie": f"session={site.accounts.begin_session(account, site.now_s())}"}


@seeds(1, 20)
def test_repeated_and_overlapping_forms_are_each_stored_once(own, seed):
    rng, texts = Random(seed), [f"Receipt {number}" for number in range(6)]
    with clicking(own) as office, ThreadPoolExecutor(6) as pool:
        opened = [fill_cash_form(office, text) for text in texts]
        sent = [form for form in opened for _ in range(rng.randint(1, 4))]
        rng.shuffle(sent)
        responses = pool.map(
            lambda form: office.post(CASH, data=form, follow_redirects=False), sent
        )
        assert {response.status_code for response in responses} == {303}
    assert list_cash_texts(own) == texts
    assert [(row.author, row.state) for row in select_requests(own)] == [("o", "done")] * 6


def test_a_form_counts_once_after_a_restart(own, monkeypatch):
    with clicking(own) as office:
        office.post(CASH, data=(form := fill_cash_form(office, "Paper")))
    # Another process hashes strings differently, and so reads the fields in another order.
    monkeypatch.setattr(forms, "build_form", lambda fields: build_form(reversed(list(fields))))
    with clicking(own, host="other.local") as office:
        for _ in range(2):
            page = office.post(CASH, data=form)
            assert re.search(r'(?s)class="toast".*C1', page.text)
    assert list_cash_texts(own) == ["Paper"]


def test_an_edited_form_is_a_new_request_even_with_its_first_values(own):
    path = "/office/members/m1/edit"
    with clicking(own) as office:
        _, form = read_form(office.get(path), "Continue")
        for street in ("Aweg 1", "Bweg 2", "Aweg 1"):
            version = read_form(office.get(path), "Continue")[1]["version"]
            office.post(path, data=form | {"street": street, "version": version})
            assert read_people(own)[0].member.party.street == street
    assert "Aweg" not in str(select_requests(own))


def test_an_interrupted_request_is_not_repeated(own, monkeypatch):
    def crash(*arguments):
        add(*arguments)
        raise RuntimeError

    add = entries.add_cash_entry
    with clicking(own) as office:
        form = fill_cash_form(office, "Paper")
        with monkeypatch.context() as patch:
            patch.setattr(entries, "add_cash_entry", crash)
            assert office.post(CASH, data=form).status_code == 500
        assert office.post(CASH, data=form).status_code == 409
    assert [row.state for row in select_requests(own)] == ["started"]
    assert list_cash_texts(own) == ["Paper"]


def test_a_failed_job_can_be_sent_again(own, monkeypatch):
    def fail(*_):
        raise StoreError("The disk is full.")

    with clicking(own) as office:
        _, form = read_form(office.get(CANCEL), "Confirm the cancellation")
        with monkeypatch.context() as patch:
            patch.setattr(billing, "cancel", fail)
            assert 'role="alert"' in ended(office, office.post(CANCEL, data=form)).text
        assert 'class="toast"' in ended(office, office.post(CANCEL, data=form)).text
    assert [row.state for row in select_requests(own)] == ["done", "failed"]


def test_jobs_queue_and_each_session_sees_its_own(own, monkeypatch):
    started, go_on, cancel = Event(), Event(), billing.cancel

    def wait_and_cancel(*arguments):
        started.set()
        go_on.wait(HANG_S)
        return cancel(*arguments)

    monkeypatch.setattr(billing, "cancel", wait_and_cancel)
    monkeypatch.setattr(progress, "FIRST_S", 0.01)
    with clicking(own) as office:
        other = open_session(office, "deputy", Role.OPERATOR)
        _, form = read_form(office.get(CANCEL), "Confirm the cancellation")
        first = office.post(CANCEL, data=form)
        assert started.wait(HANG_S)
        assert office.post(CANCEL, data=form).url == first.url
        office.post(CANCEL.replace("0001", "0002"), headers=other, follow_redirects=False)
        assert "2026-0001" in words_of(office.get("/office"))
        assert "2026-0002" not in words_of(office.get("/office/job"))
        waiting = office.get("/office/job", headers=other)
        assert re.findall(r"2026-\d{4}", words_of(waiting)) == ["2026-0002", "2026-0001"]
        go_on.set()
        ended(office, waiting)
        jobs = office.app.state.site.folder.community.jobs
        while job := jobs.running:
            assert job.ended.wait(HANG_S)
    cancelled = [row.document.cancels for row in issued_documents(Office.open(own))]
    assert cancelled == ["", "", "2026-0001", "2026-0002"]
    assert [row.author for row in select_requests(own)] == ["deputy", "o"]


def test_without_a_key_no_job_begins(own):
    with clicking(own, can_write=False) as office:
        assert office.post(CANCEL).status_code == 422
    assert select_requests(own) == []


def test_auditors_see_the_history_without_names(own):
    with clicking(own) as office:
        office.post(CANCEL)
        auditor = open_session(office, "auditor", Role.AUDITOR)
        assert "Ada Moser" in words_of(office.get("/record/history"))
        text = words_of(office.get("/record/history", headers=auditor))
        assert ("2026-0003" in text, "m1" in text, "Ada" in text) == (True, True, False)
        assert "2026-0003" not in office.get("/record/history?q=ada", headers=auditor).text


@pytest.mark.parametrize(
    ("path", "referrer", "back"),
    [
        ("/office/members/m2/invitation", "", None),
        ("/office/members/m2/invitation", "/office/members/m2", "/office/members/m2"),
        ("/office/members/m2/invitation", "/office/members/m1/invitation", None),
        (CASH, "", CASH),
    ],
)
def test_a_form_without_a_session_leads_back_to_a_page(visitor, path, referrer, back):
    page = visitor.post(path, headers={"referer": f"http://testserver.local{referrer}"})
    assert (page.url.path, page.url.params.get("back")) == ("/sign-in", back)
    assert 'role="alert"' in page.text
