"""The first day and the windows of a supplier's prices in a sharing community."""

import json
import sqlite3
from contextlib import closing
from datetime import UTC, date, datetime
from pathlib import Path

import lxml.html
import pytest
from tests.support.community_folder import TODAY, new_office
from tests.support.trading_community import run
from tests.unit.apps.web.member.member_client import browse, fill_window, read_form

from gridpact import Community
from gridpact.community.actions.members.supplier_prices import SetSupplierPrices
from gridpact.community.database import migrations
from gridpact.community.database.supplier_prices import read_supplier_history
from gridpact.community.tariffs.own_windows import parse_own_windows
from gridpact.community.tariffs.prices import Comparison
from gridpact.core.errors import InputError

MARCH, APRIL, MAY = (date(2026, month, 1) for month in (3, 4, 5))
FEBRUARY, JUNE = date(2027, 2, 1), date(2027, 6, 1)
"""Two days after today."""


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
        (MAY, 250_000, 50_000),
    ]
    assert enter(office, "--from", APRIL)["feed_in_micro_per_kwh"] == 50_000


@pytest.mark.parametrize("front_end", ["command", "python", "form"])
def test_a_price_without_a_day_keeps_the_other_prices_history(office, front_end):
    enter(office, "--retail", 40)
    enter(office, "--retail", 20, "--retail-windows", "10:00-16:00 14,5", "--from", MAY)
    if front_end == "command":
        assert enter(office, "--feed-in", 6)["findings"] == []
    elif front_end == "python":
        Community(office.folder).apply(SetSupplierPrices("m1", feed_in_micro_per_kwh=60_000))
    else:
        with browse(office.folder) as client:
            fields = read_form(client.get("/me/supplier"), "supplier")
            client.post("/me/supplier", data=fields | {"feed_in": "6", "first_day": ""})
    assert list_entries(office) == [(date.min, 400_000, 60_000), (MAY, 200_000, 60_000)]
    assert enter(office)["retail_windows"] == "10:00-16:00 14.5"


def test_replacing_a_dated_price_on_all_days_is_a_question(office):
    enter(office, "--retail", 25, "--from", MAY)
    (finding,) = SetSupplierPrices("m1", 280_000).plan(office, TODAY).findings
    assert finding.code == "supplier_prices_replaced"
    with browse(office.folder) as client:
        page = client.post("/me/supplier", data={"retail": "28"})
        assert list_entries(office) == [(MAY, 250_000, None)]
        (form,) = lxml.html.fromstring(page.text).xpath("//form[.//*[@name='accepted-warnings']]")
        client.post("/me/supplier", data=dict(form.form_values()))
    assert list_entries(office) == [(date.min, 280_000, None)]


def test_an_entry_ends_an_earlier_one_even_if_it_changed_nothing_at_first(office):
    enter(office, "--retail", 30)
    enter(office, "--retail", 30, "--feed-in", 7, "--from", MAY)
    enter(office, "--retail", 40, "--from", APRIL)
    assert list_entries(office)[1:] == [(APRIL, 400_000, None), (MAY, 300_000, 70_000)]


def test_clearing_a_day_deletes_its_entry(office):
    enter(office, "--retail", 30)
    enter(office, "--retail", 25, "--from", APRIL)
    enter(office, "--feed-in", 7, "--from", MAY)
    enter(office, "--clear", "--from", APRIL)
    expected = [(date.min, 300_000, None), (MAY, 300_000, 70_000)]
    assert list_entries(office) == expected
    for action in (SetSupplierPrices("m1", first_day=APRIL), SetSupplierPrices("m1", reset=("x",))):
        with pytest.raises(InputError):
            Community(office.folder).apply(action)
    assert list_entries(office) == expected
    Community(office.folder).apply(SetSupplierPrices("m1", first_day=MAY, reset=("retail",)))
    assert list_entries(office)[-1] == (MAY, None, 70_000)


def test_an_older_database_counts_the_price_that_changed_as_given():
    with closing(sqlite3.connect(":memory:")) as db:
        for path in sorted(Path(migrations.__file__).parent.glob("*.sql")):
            if path.name == "0011_carried_prices.sql":
                db.execute("PRAGMA foreign_keys = OFF")
                db.executemany(
                    "INSERT INTO supplier_prices VALUES (?, ?, ?, ?, ?, '', 1)",
                    [
                        ("m1", "0001-01-01", 30, None, ""),
                        ("m1", "2026-03-01", 30, 7, ""),
                        ("m1", "2026-04-01", 30, 7, "10:00-16:00 14"),
                        ("m1", "2026-05-01", 25, 5, ""),
                        ("m2", "2026-06-01", 25, 6, ""),
                    ],
                )
            db.executescript(path.read_text("utf-8"))
        rows = db.execute("SELECT carried FROM supplier_prices ORDER BY first_day")
        assert [key for (key,) in rows] == ["feed_in", "retail", "feed_in", "", ""]


def test_saving_the_form_again_keeps_earlier_prices(office):
    enter(office, "--retail", 30)
    with browse(office.folder) as client:
        client.post("/me/supplier", data={"retail": "25", "first_day": str(MAY)})
        client.post("/me/supplier", data=read_form(client.get("/me/supplier"), "supplier"))
    assert list_entries(office) == [(date.min, 300_000, None), (MAY, 250_000, None)]


def save(client, query="", **fields):
    """Open the form, change some of its fields and save it."""
    shown = read_form(client.get(f"/me/supplier{query}"), "supplier")
    return client.post("/me/supplier", data=shown | fields)


def test_hours_are_added_to_the_price_that_was_saved_for_that_day(office):
    enter(office, "--retail", 28.5, "--retail-windows", "22:00-06:00 19")
    day = str(FEBRUARY)
    with browse(office.folder) as client:
        save(client, retail="35", first_day=day, **fill_window("22:00", "06:00", 21))
        save(client, first_day=day, **fill_window("17:00", "20:00", 42, "retail-1"))
    assert list_entries(office) == [(date.min, 285_000, None), (FEBRUARY, 350_000, None)]
    assert enter(office, "--from", day)["retail_windows"] == "22:00-06:00 21; 17:00-20:00 42"


def test_todays_price_can_be_entered_for_a_later_day(office):
    enter(office, "--retail", 25)
    enter(office, "--retail", 30, "--from", FEBRUARY)
    with browse(office.folder) as client:
        save(client, retail="25", feed_in="6", first_day=str(FEBRUARY))
    assert list_entries(office) == [(date.min, 250_000, None), (FEBRUARY, 250_000, 60_000)]


@pytest.mark.parametrize(("day", "retail"), [(FEBRUARY, "26"), (date(2027, 4, 1), "25")])
def test_a_price_that_the_form_did_not_show_is_replaced_only_on_the_second_save(
    office, day, retail
):
    enter(office, "--retail", 30, "--from", FEBRUARY)
    enter(office, "--retail", 25, "--from", JUNE)
    before = list_entries(office)
    with browse(office.folder) as client:
        page = save(client, retail=retail, feed_in="6", first_day=str(day))
        assert (page.status_code, list_entries(office)) == (422, before)
        client.post("/me/supplier", data=read_form(page, "supplier"))
    assert (day, int(retail) * 10_000, 60_000) in list_entries(office)


@pytest.mark.parametrize("first_day", [MAY, FEBRUARY])
def test_correcting_only_the_first_day_moves_the_price(office, first_day):
    enter(office, "--retail", 25, "--feed-in", 7)
    enter(office, "--retail", 30, "--from", first_day)
    with browse(office.folder) as client:
        save(client, first_day=str(JUNE))
    assert list_entries(office) == [(date.min, 250_000, 70_000), (JUNE, 300_000, 70_000)]


def test_edit_changes_its_own_row_and_a_new_price_adds_one(office):
    enter(office, "--retail", 25)
    enter(office, "--retail", 30, "--from", MARCH)
    enter(office, "--retail", 35, "--from", FEBRUARY)
    with browse(office.folder) as client:
        save(client, f"?edit={date.min}", retail="24")
        save(client, f"?edit={MARCH}", retail="31", first_day=str(APRIL))
        save(client, retail="40", first_day=str(JUNE))
    expected = {date.min: 240_000, APRIL: 310_000, FEBRUARY: 350_000, JUNE: 400_000}
    assert {day: retail for day, retail, _ in list_entries(office)} == expected


def test_the_way_back_from_a_question_keeps_the_typed_values(office):
    enter(office, "--retail", 25, "--from", MAY)
    typed = {"retail": "28", **fill_window("22:00", "06:00", 19), "retail-0-weekdays": "sun"}
    with browse(office.folder) as client:
        question = lxml.html.fromstring(save(client, **typed).text)
        (back,) = question.xpath("//main//form//a/@href")
        fields = read_form(client.get(back), "supplier")
    assert {name: fields[name][0] for name in typed} == typed
    assert list_entries(office) == [(MAY, 250_000, None)]


def test_removing_a_price_keeps_its_other_days_and_the_other_price(office):
    enter(office, "--retail", 30, "--feed-in", 7)
    enter(office, "--retail", 25, "--from", MAY)
    with browse(office.folder) as client:
        client.post("/me/supplier", data={"remove": f"retail {date.min}"})
    assert list_entries(office) == [(date.min, None, 70_000), (MAY, 250_000, 70_000)]


def test_a_hidden_window_gets_the_parsers_advice(office):
    windows = "08:00-20:00 30; 10:00-16:00 18"
    with pytest.raises(ValueError, match="10:00-16:00") as expected:
        parse_own_windows(windows, "retail")
    with pytest.raises(InputError) as error:
        SetSupplierPrices("m1", retail_windows=windows).plan(office, TODAY)
    assert str(expected.value) in str(error.value)
    with browse(office.folder) as client:
        fields = fill_window("08:00", "20:00", 30) | fill_window("10:00", "16:00", 18, "retail-1")
        page = client.post("/me/supplier", data=fields)
    assert (page.status_code, str(expected.value) in page.text) == (422, True)
    assert list_entries(office) == []


def test_a_window_within_an_interval_counts_by_its_share_of_the_time(office):
    enter(office, "--retail", 30, "--retail-windows", "10:15-16:00 18")
    start_s = int(datetime(2026, 5, 1, 10, tzinfo=UTC).timestamp())
    history = read_supplier_history(office.folder)["m1"]
    assert history.compare(Comparison(1, 2, 3), start_s, start_s + 3600, UTC) == (210_000, 2, 3)
