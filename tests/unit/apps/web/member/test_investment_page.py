"""The page and the command that estimate a member's savings from solar panels or a battery."""

import json
from datetime import date

import lxml.html
import pytest
from tests.support.community_folder import ADA, BEN, SUN, day_file, new_office, take
from tests.unit.apps.cli.small_run import call
from tests.unit.apps.web.member.member_client import browse, switch_member

from gridpact.community.views.energy.builder import Builder
from gridpact.community.views.energy_history import member_year

TABLE = f"Name;Zählpunkt;Richtung\nAda;{ADA};Verbrauch\nAda;{SUN};Erzeugung\nBen;{BEN};Verbrauch\n"
DAYS = [date(2026, 11, number) for number in (3, 4, 5, 6)]


@pytest.fixture
def office(tmp_path):
    """Ada and Ben draw 1 kWh an hour. From 8 to 16, Ada feeds in 4 kWh, of which half is shared."""
    office = new_office(tmp_path, TABLE)
    take(office, *(day_file(tmp_path, day, sun=4, ben=True) for day in DAYS))
    return office


def invest(*arguments):
    done = call("meter", "invest", *arguments, "--json")
    assert done.code == 0, done.err
    return json.loads(done.out)


def read_estimate(page):
    return " ".join(lxml.html.fromstring(page.text).get_element_by_id("estimate").itertext())


def test_a_battery_is_valued_at_the_members_own_prices(office):
    retail, feed_in, _ = (price / 1e6 for price in office.settings.get_comparison(DAYS[0]))
    result = invest(office.folder, "--member", "Ada", "--battery-kwh", 4.5)
    assert (result["days"], result["annual_amount"]) == (4, None)
    year = member_year.load_member_year(office.folder, "Ada")
    noon, night = year.hours[12], year.hours[20]
    assert (night.import_price, noon.export_price) == (retail * 1e6, (0.10 + feed_in) / 2 * 1e6)
    fee = office.settings.get_comparison(DAYS[0]).network_fee
    assert noon.import_price == 120_000 + fee
    with browse(office.folder) as client:
        page = client.get("/me/investment?battery-kwh=4,5&cost=3000")
    assert f"{result['amount']:.2f}" in read_estimate(page)


def test_panels_earn_only_the_feed_in_tariff_for_more_export(office):
    result = invest(office.folder, "--member", "Ben", "--plant-kw", 50)
    larger = invest(office.folder, "--member", "Ben", "--plant-kw", 51)
    added_kwh = larger["export_added_kwh"] - result["export_added_kwh"]
    feed_in = office.settings.get_comparison(DAYS[0]).feed_in / 1e6
    assert larger["amount"] - result["amount"] == pytest.approx(added_kwh * feed_in, rel=0.1)


def test_a_request_computes_only_a_bounded_number_of_days(office, monkeypatch):
    computed, complete = [], Builder.complete_day
    monkeypatch.setattr(member_year, "WAITING_MEMBER_DAYS_MAX", 6)  # three days of two members
    monkeypatch.setattr(
        Builder, "complete_day", lambda self, day: (complete(self, day), computed.append(day))
    )
    with browse(office.folder) as client:
        first = client.get("/me/investment?plant-kw=5")
        assert (computed, "plant-kw=5" in first.headers["refresh"]) == (DAYS[:3], True)
        assert "refresh" not in client.get("/me/investment?plant-kw=5").headers
        switch_member(client, "m2")
        assert "4 days" in read_estimate(client.get("/me/investment?plant-kw=5"))
        assert computed == DAYS
        monkeypatch.setattr(member_year, "UNSAMPLED_MEMBER_DAYS_MAX", 7)
        assert "1 day" in read_estimate(client.get("/me/investment?plant-kw=5"))


def test_implausible_sizes_are_rejected(office):
    queries = ("plant-kw=", "plant-kw=nan", "battery-kwh=-1", "plant-kw=1&yield=5", "cost=1e999")
    with browse(office.folder, can_write=False) as client:
        assert client.get("/me/investment").status_code == 200
        assert {client.get(f"/me/investment?{query}").status_code for query in queries} == {422}


def test_the_command_says_what_a_folder_needs(tmp_path):
    folder = new_office(tmp_path, TABLE).folder
    for options, advice in (
        ((), "--member"),
        (("--member", "Ada"), "import readings"),
        (("--member", "Eve"), "Eve"),
        (("--member", "Ada", "--retail", 30), "only to meter files"),
    ):
        done = call("meter", "invest", folder, "--plant-kw", 5, *options)
        assert done.code != 0
        assert advice in " ".join(done.err.split())


def test_an_estimate_says_that_it_ignores_grid_limits(office, monkeypatch):
    for has_limits in (False, True):
        monkeypatch.setattr(member_year, "has_grid_limits", lambda *_, result=has_limits: result)
        done = call("meter", "invest", office.folder, "--member", "Ben", "--plant-kw", 5)
        with browse(office.folder) as client:
            estimate = read_estimate(client.get("/me/investment?plant-kw=5"))
        assert ("grid limits" in done.err, "grid limits" in estimate) == (has_limits, has_limits)
