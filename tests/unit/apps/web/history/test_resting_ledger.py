"""Pages of a ledger whose files have rested, for which the server skips most reads."""

from datetime import date

import pytest
from tests.support.community_folder import FIRST, day_file, month, new_office, take
from tests.unit.apps.web.office_client import clicking

from gridpact.apps.web.data.forecast import forecast
from gridpact.community.views.energy_history import service


@pytest.fixture
def office(tmp_path, monkeypatch):
    monkeypatch.setattr("gridpact.community.ledger.cache._CLOCK_STEP_NS", -(10**18))
    monkeypatch.setattr("gridpact.apps.web.data.history.IDLE_S", 3600)
    office = new_office(tmp_path)
    month(office)
    return office


def test_a_correction_by_another_program_reaches_results_in_memory(office, tmp_path):
    with clicking(office.folder) as client:
        history = client.app.state.site.folder.history

        def read():
            slots = history.read_slots("m1", FIRST)
            return history.sum_member("m1", FIRST, FIRST).bought_wh, sum(s.bought_wh for s in slots)

        assert [read() for _ in range(3)] == [(8000, 8000)] * 3
        take(office, day_file(tmp_path, FIRST, sun=0.5))
        assert [read() for _ in range(3)] == [(4000, 4000)] * 3


def test_the_forecast_waits_for_the_background_work_in_a_large_community(office, monkeypatch):
    monkeypatch.setattr(service, "WAITING_MEMBER_DAYS_MAX", 10)
    with clicking(office.folder) as client:
        site = client.app.state.site
        folder, now = site.folder, site.folder.read_time(site.now_s())
        assert forecast(folder, now, "m1") is None
        assert folder.history.find_span("m1") == (FIRST, date(2026, 11, 30))
        while folder.history.update():
            pass
        assert forecast(folder, now, "m1").days == 15
