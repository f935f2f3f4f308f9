"""A comparison price that changes after an invoice needs its first day."""

from datetime import date

import pytest
from tests.support.trading_community import run
from tests.support.web_forms import submit
from tests.unit.apps.web.office_client import words_of

from gridpact.community.actions.settings.settings_file import edit_settings
from gridpact.community.facts.timeline import get_timeline
from gridpact.community.office import SETTINGS, Office

INVOICED, OPEN = date(2026, 11, 30), date(2026, 12, 1)


@pytest.mark.parametrize("name", ["retail", "feed_in", "network_fee"])
def test_an_undated_change_is_asked_about_and_then_spares_invoiced_days(own, office, name):
    submit(office, office.get("/office/settings"), "Save", name="Sonnberg")
    before, path = Office.open(own).settings.get_comparison(INVOICED), own / SETTINGS
    path.write_text(edit_settings(path.read_text("utf-8"), {("prices", name): 9.5}), "utf-8")
    assert list(get_timeline(Office.open(own)).undated) == [f"prices.{name}"]
    assert "9.5" in words_of(office.get("/office/corrections"))
    run("community", "answer", own, f"first-day:prices.{name}", OPEN)
    settings = Office.open(own).settings
    assert settings.get_comparison(INVOICED) == before
    assert settings.get_comparison(OPEN) == before._replace(**{name: 95_000})
    assert not get_timeline(Office.open(own)).undated
