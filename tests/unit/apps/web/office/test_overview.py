"""The office's overview and its to-do list."""

import shutil
from datetime import timedelta
from threading import Event

import pytest
from tests.support.community_folder import KEY, TODAY, bill, month, new_office, unlock
from tests.support.waiting import HANG_S
from tests.unit.apps.web.office_client import clicking, words_of

from gridpact.apps.web.office import task_board
from gridpact.community.actions.billing.issuance.close import close
from gridpact.community.office import Office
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
