"""A member's energy by day, month and year in a sharing community."""

import re
import shutil
from datetime import date, datetime
from zoneinfo import ZoneInfo

import pytest
from tests.support.community_folder import ADA, KEY, SUN, day_file, join, new_office, take, unlock
from tests.unit.apps.web.member.member_client import browse, switch_member
from tests.unit.apps.web.office_client import words_of

from gridpact.apps.web.data.device_store import DeviceReading
from gridpact.apps.web.member.energy_chart import draw_day
from gridpact.community.actions.readings.imports.importer import import_of
from gridpact.community.office import SETTINGS, Office
from gridpact.community.views.energy.types import Slot, SlotQuality
from gridpact.core.text.translation import Translator

VIENNA = ZoneInfo("Europe/Vienna")


@pytest.fixture(scope="module")
def client(folder, tmp_path_factory):
    """Ada's browser; the grid emits 200 g of CO2 per kWh."""
    own = shutil.copytree(folder, tmp_path_factory.mktemp("energy") / "c")
    text = (own / SETTINGS).read_text("utf-8")
    text = text.replace("# grid_co2_g_per_kwh = ", "grid_co2_g_per_kwh = 200 ")
    (own / SETTINGS).write_text(text, "utf-8")
    with browse(own) as client:
        yield client


def test_the_last_day_has_its_split_savings_and_carbon(client):
    text = words_of(client.get("/me"))
    assert "You used on 1 December 2026 24.0 kWh 33% local" in text
    assert "You saved €1.20 before fees From neighbours 33%" in text
    assert "CO₂ from the grid 3.2 kg estimated" in text
    assert "Neighbours 8.0 kWh Grid 16.0 kWh" in text
    assert "Your trading" not in text


@pytest.mark.parametrize(
    ("member", "query", "energy", "amount", "is_partial"),
    [
        ("m1", "month&day=2026-11-03", "720.0", "cost €28.80 as invoiced", False),
        ("m1", "month&day=2026-12-01", "24.0", "cost €0.96 without", True),
        ("m1", "year", "744.0", "cost €29.76 partly", True),
        ("m2", "month&day=2026-11-03", "", "earnings €24.00 as invoiced", False),
    ],
)
def test_a_period_has_its_own_energy_and_cost(folder, member, query, energy, amount, is_partial):
    with browse(folder, member) as client:
        page = client.get(f"/me?period={query}")
    assert f"{energy} kWh Your {amount}" in words_of(page)
    assert ('id="known-until"' in page.text) == is_partial


def test_the_best_time_is_when_neighbours_have_power(client):
    text = words_of(client.get("/me"))
    assert "Best time to use power Now until 16:00" in text
    assert "A wash of 2 kWh costs about €0.30 less at 12:00 than at 16:00." in text


@pytest.mark.parametrize(
    ("query", "heading", "saved", "earlier", "later"),
    [
        (
            "day=2026-11-03",
            "3 November 2026",
            "€1.20 before",
            "day&amp;day=2026-11-02",
            "2026-11-04",
        ),
        ("period=month&day=2026-11-03", "November 2026", "€36.00 after", None, "2026-12-01"),
        # December has readings, but no invoice yet.
        ("period=year", "2026", "€37.20 partly before", None, None),
    ],
)
def test_a_period_sums_its_days_and_links_to_its_neighbours(
    client, query, heading, saved, earlier, later
):
    page = client.get(f"/me?{query}")
    assert heading in words_of(page)
    assert f"You saved {saved}" in words_of(page)
    assert re.search(r'"/me\?period=year&amp;day=2026-\d\d-\d\d#period"', page.text)
    for label, target in (("Earlier", earlier), ("Later", later)):
        link = f'{target}#period" aria-label="{label}"'
        assert (link if target else f'aria-label="{label}" disabled') in page.text


@pytest.mark.parametrize(
    ("query", "status"),
    [
        ("day=2026-10-31", 404),
        ("day=0001-01-01", 404),
        ("period=year&day=9999-12-31", 404),
        ("day=yesterday", 400),
        ("period=week", 400),
    ],
)
def test_a_period_without_readings_is_not_found(client, query, status):
    assert client.get(f"/me?{query}").status_code == status


def test_a_producer_sees_its_feed_in_and_no_other_member(client):
    switch_member(client, "m2")
    page = client.get("/me")
    switch_member(client, "m1")
    assert "You saved €0.16 before fees To neighbours 50%" in words_of(page)
    assert "CO₂" not in words_of(page)  # The plant consumes nothing.
    assert "Best time" not in page.text
    assert "Ada" not in page.text


def test_a_day_without_energy_has_no_share(tmp_path):
    office = new_office(tmp_path)
    path = day_file(tmp_path, date(2026, 11, 3))
    path.write_text(path.read_text("utf-8").replace(";1,000;", ";0,000;"), "utf-8")
    take(office, path)
    with browse(office.folder, "m1") as client:
        assert not re.search("(To|From) neighbours", words_of(client.get("/me")))
        switch_member(client, "m2")
        assert "To neighbours 0%" in words_of(client.get("/me"))


def test_a_device_shows_the_current_power_before_the_office_has_readings(client, monkeypatch):
    start_s = int(datetime(2026, 12, 3, 11, 45, tzinfo=VIENNA).timestamp())
    devices = client.app.state.site.folder.community.devices
    monkeypatch.setattr(devices, "list_readings", lambda *_: [DeviceReading(start_s, 300, 0)])
    assert "You are using now 1.2 kW From your meter reader" in words_of(client.get("/me"))
    assert 'href="/me?day=2026-12-03"' in client.get("/me").text
    today = words_of(client.get("/me?day=2026-12-03"))
    assert "Your meter reader 0.3 kWh" in today
    assert "You saved" not in today


@pytest.mark.parametrize(
    ("language", "heading", "noon"),
    [
        ("en", "Begins,Taken kWh,From", "2026-11-03 12:00,1.000,1.000,0.000,0.000,"),
        ("de", "Beginn;Verbrauch kWh;davon", "2026-11-03 12:00;1,000;1,000;0,000;0,000;"),
    ],
)
def test_a_month_downloads_as_a_table(client, language, heading, noon):
    response = client.get("/me/energy/2026-11.csv", headers={"accept-language": language})
    lines = response.content.decode("utf-8-sig").splitlines()
    assert lines[0].startswith(heading)
    assert noon in lines
    assert len(lines) == 1 + 30 * 24


@pytest.mark.parametrize("month", ["2026-10", "november", ""])
def test_a_month_without_energy_has_no_table(client, month):
    assert client.get(f"/me/energy/{month}.csv").status_code == 404


def test_a_new_member_sees_empty_cards_and_later_marked_estimates(tmp_path):
    office = new_office(tmp_path)
    path = day_file(tmp_path, date(2026, 11, 3))
    text = path.read_text("utf-8")
    path.write_text(text.replace("12:00;1,000", "12:00;").replace("13:00;1,000", "13:00;"), "utf-8")
    with browse(office.folder) as client:
        assert "No readings yet" in client.get("/me").text
        assert "No invoices yet" in client.get("/me/invoices").text
        assert client.get("/me/contracts").url.path == "/me"
        assert client.post("/me/limits", data={"sell_above": "12"}).status_code == 404
        files = [day_file(tmp_path, date(2026, 10, 27)), path]
        office.write(
            import_of(office, files, {}, estimates=True).tasks, unlock(office.folder / KEY)
        )
        page = client.get("/me")
        assert "2 values are estimated or provisional." in page.text
        assert page.text.count('class="f-community estimated"') == 2
        assert "days have estimated" in client.get("/me?period=month").text
        rows = client.get("/me/energy/2026-11.csv").text.splitlines()
    assert [row[11:13] for row in rows if "11-03" in row and row.endswith(",yes")] == ["12", "13"]


def test_a_member_who_has_left_keeps_the_history(folder, tmp_path):
    office = Office.open(shutil.copytree(folder, tmp_path / "c"))
    rows = f"Ada Moser;{ADA};Verbrauch;01.12.2026\nSun GmbH;{SUN};Erzeugung;\n"
    join(office, f"Name;Zählpunkt;Richtung;bis\n{rows}")
    with browse(office.folder) as client:
        text = words_of(client.get("/me"))
        assert "Your membership ended on 1 December 2026." in text
        assert "You saved €1.20" in text
        assert "Best time" not in text
        assert "until 1 December 2026 Left" in words_of(client.get("/account"))


def test_an_account_without_a_member_gets_an_explanation(client):
    switch_member(client, "m9")
    paths = ("/me", "/me/contracts", "/me/invoices", "/me/device", "/me/export")
    pages = [client.get(path) for path in (*paths, "/me/energy/2026-11.csv", "/documents/x.pdf")]
    account = client.get("/account")
    switch_member(client, "m1")
    assert all(page.status_code == 404 and "belongs to no member" in page.text for page in pages)
    assert "Sign out" in account.text
    assert "/me/export" not in account.text


@pytest.mark.parametrize(("day", "hours"), [(date(2026, 3, 29), 23), (date(2026, 10, 25), 25)])
def test_a_day_has_a_bar_for_each_hour_when_clocks_change(day, hours):
    midnight = datetime(day.year, day.month, day.day, tzinfo=VIENNA)
    starts = range(int(midnight.timestamp()), int(midnight.timestamp()) + hours * 3600, 900)
    slots = [Slot(s, s + 900, 250, 0, 0, 0, 0, 0, 0, SlotQuality.MEASURED) for s in starts]
    plot = draw_day(Translator("en"), day, slots, midnight)
    assert sum(mark.kind == "bar" for mark in plot.marks) == hours
    assert [text for _, text in plot.x_ticks] == ["00:00", "06:00", "12:00", "18:00", "24:00"]


@pytest.mark.parametrize(
    ("hour", "labels"), [(8, "00:00 Now 12:00 18:00 24:00"), (20, "00:00 06:00 12:00 Now")]
)
def test_now_replaces_the_times_that_it_would_cover(hour, labels):
    now = datetime(2026, 6, 1, hour, tzinfo=VIENNA)
    start_s = int(now.timestamp()) - 900
    slots = [Slot(start_s, start_s + 900, 250, 0, 0, 0, 0, 0, 0, SlotQuality.MEASURED)]
    plot = draw_day(Translator("en"), now.date(), slots, now)
    assert [text for _, text in plot.x_ticks] == labels.split()


def test_visitors_are_asked_to_sign_in(visitor):
    response = visitor.get("/me", follow_redirects=False)
    assert (response.status_code, response.headers["location"]) == (303, "/sign-in?back=/me")
