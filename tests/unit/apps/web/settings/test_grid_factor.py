"""A new emission factor of the grid leaves the carbon of invoiced months as it was."""

import re
from datetime import date

import pytest
from tests.support.trading_community import run
from tests.support.web_forms import submit
from tests.unit.apps.web.member.member_client import browse
from tests.unit.apps.web.office_client import clicking, words_of

from gridpact.community.facts.timeline import get_timeline
from gridpact.community.office import SETTINGS, Office

KEY, PATH = "grid_co2_g_per_kwh", "/office/settings"


@pytest.fixture
def folder_with_factor(own):
    with clicking(own) as client:
        submit(client, client.get(PATH), "Save", **{KEY: "200"})
    assert read_carbon(own) == ["3.2", "3.2"]
    return own


def read_carbon(folder):
    """Return Ada's kilograms of an invoiced day and of an open one."""
    with browse(folder) as client:
        pages = [client.get(f"/me?day={day}") for day in ("2026-11-03", "2026-12-01")]
    return re.findall(r"CO₂ from the grid ([\d.]+) kg", " ".join(map(words_of, pages)))


def test_the_form_changes_the_factor_from_a_day_and_withdraws_that(folder_with_factor):
    with clicking(folder_with_factor) as client:
        submit(client, client.get(PATH), "Save", since="2026-12-01", **{KEY: "100"})
    assert read_carbon(folder_with_factor) == ["3.2", "1.6"]
    with clicking(folder_with_factor) as client:
        assert submit(client, client.get(PATH), "Withdraw").url.path == PATH
    assert read_carbon(folder_with_factor) == ["3.2", "3.2"]
    assert not get_timeline(Office.open(folder_with_factor)).undated


@pytest.mark.parametrize("value", ["100", "{2026-12-01 = 100}"])
def test_an_edit_that_reaches_invoices_waits_for_its_first_day(folder_with_factor, value):
    path = folder_with_factor / SETTINGS
    path.write_text(path.read_text("utf-8").replace(f"{KEY} = 200", f"{KEY} = {value}"), "utf-8")
    assert read_carbon(folder_with_factor) == ["3.2", "3.2"]
    with clicking(folder_with_factor) as client:
        assert "100 g/kWh" in words_of(client.get("/office/corrections"))
    run("community", "answer", folder_with_factor, f"first-day:{KEY}", date(2026, 12, 1))
    assert read_carbon(folder_with_factor) == ["3.2", "1.6"]


def test_a_factor_that_was_removed_returns_only_with_a_first_day(folder_with_factor):
    with clicking(folder_with_factor) as client:
        submit(client, client.get(PATH), "Save", **{KEY: ""})
    assert read_carbon(folder_with_factor) == []
    with clicking(folder_with_factor) as client:
        submit(client, client.get(PATH), "Save", **{KEY: "100"})
    assert list(get_timeline(Office.open(folder_with_factor)).undated) == [KEY]
    assert read_carbon(folder_with_factor) == ["3.2", "3.2"]
