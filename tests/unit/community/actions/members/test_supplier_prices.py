"""The first day and the windows of a supplier's prices in a sharing community."""

import json
from datetime import UTC, date, datetime

import pytest
from tests.support.community_folder import TODAY, new_office
from tests.support.trading_community import run
from tests.unit.apps.web.member.member_client import browse, read_form

from gridpact.community.actions.members.supplier_prices import SetSupplierPrices
from gridpact.community.database.supplier_prices import read_supplier_history
from gridpact.community.tariffs.own_windows import parse_own_windows
from gridpact.community.tariffs.prices import Comparison
from gridpact.core.errors import InputError

MARCH, APRIL, MAY = (date(2026, month, 1) for month in (3, 4, 5))


@pytest.fixture
def office(tmp_path):
    return new_office(tmp_path)


def enter(office, *options):
    return json.loads(run("community", "supplier", office.folder, "m1", *options, "--json"))


def list_entries(office):
    return [
        (day, *prices[:2]) for day, prices in read_supplier_history(office.folder)["m1"].entries
    ]


def test_a_dated_price_keeps_the_other_days_and_the_other_price(office):
    enter(office, "--retail", 30)
    enter(office, "--feed-in", 7, "--from", MARCH)
    enter(office, "--retail", 25, "--from", MAY)
    assert enter(office, "--feed-in", 5, "--from", APRIL)["findings"] == []
    assert list_entries(office) == [
        (date.min, 300_000, None),
        (MARCH, 300_000, 70_000),
        (APRIL, 300_000, 50_000),
        (MAY, 250_000, 70_000),
    ]
    assert enter(office, "--from", APRIL)["feed_in_micro_per_kwh"] == 50_000
    (finding,) = enter(office, "--retail", 28)["findings"]
    assert finding["code"] == "supplier_prices_replaced"
    assert list_entries(office) == [(date.min, 280_000, 70_000)]


def test_saving_the_form_again_keeps_earlier_prices(office):
    enter(office, "--retail", 30)
    with browse(office.folder) as client:
        client.post("/me/supplier", data={"retail": "25", "first_day": str(MAY)})
        client.post("/me/supplier", data=read_form(client.get("/me/supplier"), "supplier"))
    assert list_entries(office) == [(date.min, 300_000, None), (MAY, 250_000, None)]


def test_a_hidden_window_gets_the_parsers_advice(office):
    windows = "08:00-20:00 30; 10:00-16:00 18"
    with pytest.raises(ValueError, match="10:00-16:00") as expected:
        parse_own_windows(windows, "retail")
    with pytest.raises(InputError) as error:
        SetSupplierPrices("m1", retail_windows=windows).plan(office, TODAY)
    assert str(expected.value) in str(error.value)
    with browse(office.folder) as client:
        page = client.post("/me/supplier", data={"retail_windows": windows})
    assert (page.status_code, str(expected.value) in page.text) == (422, True)
    assert list_entries(office) == []


def test_a_window_within_an_interval_counts_by_its_share_of_the_time(office):
    enter(office, "--retail", 30, "--retail-windows", "10:15-16:00 18")
    start_s = int(datetime(2026, 5, 1, 10, tzinfo=UTC).timestamp())
    history = read_supplier_history(office.folder)["m1"]
    assert history.compare(Comparison(1, 2, 3), start_s, start_s + 3600, UTC) == (210_000, 2, 3)
