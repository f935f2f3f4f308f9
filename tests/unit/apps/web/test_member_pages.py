"""What a member sees of its energy, and that it sees no other member's."""

from __future__ import annotations

from datetime import date

import msgspec
import pytest
from litestar.testing import TestClient
from tests.support.community_folder import day_file, new_office
from tests.unit.apps.web.conftest import NAMES, sign_in

from gridpact.apps.web.accounts import Role
from gridpact.apps.web.app import make_app
from gridpact.apps.web.data.energy import Energies, gain_nano, lines_of_day
from gridpact.apps.web.day_chart import DayCurve, day_chart
from gridpact.apps.web.sites import open_site
from gridpact.apps.web.words import Words
from gridpact.community.office import KEY, Office
from gridpact.community.readings.importer import import_of
from gridpact.node.signer.keyfile import unlock


def test_the_last_day_and_what_it_gained(ada):
    page = ada.get("/me").text
    assert "Ada Moser" in page
    assert "8\N{NO-BREAK SPACE}kWh came from the community: 33% of what you used." in page
    assert "1\N{NO-BREAK SPACE}December 2026" in page
    assert "€1.20 gained" in page


def test_a_per_cent_sign_stays_beside_its_number(ada):
    ada.headers["accept-language"] = "de"
    assert "33\N{NO-BREAK SPACE}% Ihres Verbrauchs." in ada.get("/me").text


def test_an_earlier_day(ada):
    assert "3\N{NO-BREAK SPACE}November 2026" in ada.get("/me?day=2026-11-03").text


@pytest.mark.parametrize(("day", "status"), [("2026-10-31", 404), ("yesterday", 400)])
def test_a_day_without_readings_is_no_page(ada, day, status):
    assert ada.get(f"/me?day={day}").status_code == status


def test_the_curve_adds_up_to_the_ledger(folder):
    energies = Energies(Office.open(folder))
    noon = [0] * 8 + [1000] * 8 + [0] * 8
    ada = energies.curve("m1", date(2026, 11, 3))
    assert ada == DayCurve([1000] * 24, noon, [0] * 24, [0] * 24)
    sun = energies.curve("m2", date(2026, 11, 3))
    assert sun is not None
    assert sun.to_community == noon


def test_both_sides_gain_what_the_community_saves(folder):
    office, day = Office.open(folder), date(2026, 11, 3)
    prices = office.settings.prices
    gains = [
        gain_nano(lines_of_day(office, m, day), office.settings, "private") for m in ("m1", "m2")
    ]
    kept = 8 * (prices.shared - prices.delivered)
    cents = 8 * (prices.retail - prices.network_fee - prices.feed_in)
    assert sum(gains) == round((cents - kept) * 10**7)


def test_the_gain_has_vat_on_both_sides(folder):
    office, day = Office.open(folder), date(2026, 11, 3)
    settings = msgspec.structs.replace(office.settings, vat="standard")
    gains = [gain_nano(lines_of_day(office, m, day), settings, "standard") for m in ("m1", "m2")]
    cents = [8 * (32 - 5 - 12 * 1.2), 8 * (10 - 8) * 1.2]
    assert gains == [round(amount * 10**7) for amount in cents]


@pytest.mark.parametrize(
    ("language", "heading", "noon"),
    [
        ("en", "Begins,Taken kWh,From", "2026-11-03 12:00,1.000,1.000,0.000,0.000,"),
        ("de", "Beginn;Verbrauch kWh;davon", "2026-11-03 12:00;1,000;1,000;0,000;0,000;"),
    ],
)
def test_a_month_of_energy_as_a_table(ada, language, heading, noon):
    answer = ada.get("/me/energy/2026-11.csv", headers={"accept-language": language})
    lines = answer.content.decode("utf-8-sig").splitlines()
    assert lines[0].startswith(heading)
    assert noon in lines
    assert len(lines) == 1 + 30 * 24


def test_values_without_a_reading_are_marked(tmp_path):
    office = new_office(tmp_path)
    path, key = day_file(tmp_path, date(2026, 11, 3)), unlock(office.folder / KEY)
    text = path.read_text("utf-8")
    path.write_text(text.replace("12:00;1,000", "12:00;").replace("13:00;1,000", "13:00;"), "utf-8")
    week_before = day_file(tmp_path, date(2026, 10, 27))
    office.write(import_of(office, [week_before, path], {}, estimates=True).tasks, key)
    curve = Energies(office).curve("m1", date(2026, 11, 3))
    assert curve is not None
    assert curve.estimated == (12, 13)
    assert "2 of 24 values estimated" in day_chart(Words("en", "AT"), curve)
    site = open_site(office.folder)
    session = site.accounts.begin_session(site.accounts.guest("a", Role.MEMBER, "m1"), site.now_s())
    with TestClient(make_app(site, ["testserver.local"])) as client:
        client.cookies["session"] = session
        answer = client.get("/me/energy/2026-11.csv", headers={"accept-language": "en"})
    site.accounts.close()
    rows = answer.content.decode("utf-8-sig").splitlines()
    marked = [row[11:13] for row in rows if row.startswith("2026-11-03") and row.endswith(",yes")]
    assert marked == ["12", "13"]


@pytest.mark.parametrize("month", ["2026-10", "november", ""])
def test_a_month_without_energy_is_no_table(ada, month):
    assert ada.get(f"/me/energy/{month}.csv").status_code == 404


def test_documents_are_for_their_member_only(ada, visitor):
    own = ada.get("/documents/2026-0001.pdf")
    assert own.headers["content-type"] == "application/pdf"
    assert own.content.startswith(b"%PDF")
    assert '<a href="/me" data-say="back">' in ada.get("/check?document=2026-0001").text
    for other in ("2026-0002.pdf", "2026-0003.pdf", "..%2Fissued.json"):
        assert ada.get(f"/documents/{other}").status_code == 404
    sign_in(visitor, NAMES["m2"])
    assert visitor.get("/documents/2026-0002.pdf").status_code == 200


def test_visitors_are_asked_to_sign_in(visitor):
    answer = visitor.get("/me", follow_redirects=False)
    assert (answer.status_code, answer.headers["location"]) == (303, "/sign-in?back=/me")
