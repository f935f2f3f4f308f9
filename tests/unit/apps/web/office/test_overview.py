"""The office's overview and its to-do list."""

import shutil
from datetime import date, timedelta
from threading import Event

import pytest
from tests.support.community_folder import KEY, TODAY, bill, month, new_office, statement, unlock
from tests.support.waiting import HANG_S
from tests.unit.apps.web.office_client import clicking, words_of

from gridpact.apps.web.office import task_board
from gridpact.community.actions.billing.issuance.close import close
from gridpact.community.actions.members.erasure import forget
from gridpact.community.actions.payments.bookings import book
from gridpact.community.billing.issue_log import issued_documents
from gridpact.community.office import Office
from gridpact.community.views.summary.service import MoneyView
from gridpact.core.text.formatting import ENGLISH


def test_the_key_figures_equal_the_bills(folder, tmp_path):
    office = Office.open(shutil.copytree(folder, tmp_path / "c"))
    bought_kwh = ENGLISH.format_fraction(bill(office, "m1").bought_wh, 1000, 0)
    with clicking(office.folder) as client:
        for query in ("", "?month=2026-11", "?month=nonsense"):
            assert f"Shared in November {bought_kwh} kWh" in words_of(client.get(f"/office{query}"))
        december = words_of(client.get("/office?month=2026-12"))
    assert "Shared in December" in december
    assert f"November: {bought_kwh} kWh" in december


def test_a_month_says_that_one_of_its_members_was_erased(tmp_path):
    office, later = new_office(tmp_path), TODAY + timedelta(300)
    month(office)
    close(office, "2026-11", key := unlock(office.folder / KEY), later)
    document = next(item.document for item in issued_documents(office) if item.member == "m1")
    paid = statement(tmp_path, (document.reference, f"{document.total_cents / 100:.2f}"))
    book(office, [paid], key, later)
    with clicking(office.folder, today=later) as client:
        assert 'id="erased"' not in client.get("/office?month=2026-11").text
    saving = MoneyView(office).sum_savings(date.min, date.max)["m1"]
    forget(office, "m1", key, later)
    assert MoneyView(office).sum_savings(date.min, date.max)["m1"].cents == saving.cents
    with clicking(office.folder, today=later) as client:
        assert 'id="erased"' in client.get("/office?month=2026-11").text


def test_tasks_and_counts_follow_a_command(tmp_path, monkeypatch):
    monkeypatch.setattr(task_board, "COUNT_WAIT_S", HANG_S)
    office = new_office(tmp_path)
    with clicking(office.folder) as client:
        assert "No readings yet" in words_of(client.get("/office"))
        assert 'Readings<span class="count">1' in client.get("/network/details").text
        month(office)
        assert "November 2026 is ready to bill" in words_of(client.get("/office"))
        close(office, "2026-11", unlock(office.folder / KEY), TODAY)
        assert "ready to bill" not in words_of(client.get("/office"))
    with clicking(office.folder, today=TODAY + timedelta(60)) as client:
        assert " To do " in (page := words_of(client.get("/office")))
        assert "1 due invoice needs a bank statement" in page
        assert "overdue" not in page


@pytest.mark.parametrize("path", ["/network/details", "/record/details"])
def test_a_page_does_not_wait_for_slow_counts(tmp_path, monkeypatch, path):
    release = Event()
    monkeypatch.setattr(task_board.TaskBoard, "list_tasks", lambda *_: release.wait(HANG_S))
    with clicking(new_office(tmp_path).folder) as client:
        page = client.get(path)
        release.set()
    assert page.status_code == 200
    assert 'class="count"' not in page.text
