"""The supplier's price on the trading page, and its effect."""

import re
import shutil
from datetime import date, datetime

import lxml.html
import pytest
from tests.support.community_folder import ADA, BEN, SUN, SUNNY
from tests.support.exchange_report import ALLOCATED, GIVEN, SURPLUS, TAKEN, write_report
from tests.support.trading_community import run
from tests.support.trading_invoices import MILL, catch_up, report, start, trade
from tests.unit.apps.web.member.member_client import browse, fill_window, read_form, switch_member

from gridpact.apps.web.member import agent
from gridpact.community.actions.members.supplier_prices import SetSupplierPrices
from gridpact.community.database.connection import write_database
from gridpact.community.database.supplier_prices import (
    SupplierHistory,
    SupplierPrices,
    read_supplier_history,
    read_supplier_prices,
    save_supplier_history,
)
from gridpact.community.office import SETTINGS, Office
from gridpact.core.errors import InputError

PATH = "/me/trading"
EVENING = "time_of_day=14:00-21:00 retail=40 network_fee=10"


@pytest.fixture(scope="module")
def founded(tmp_path_factory):
    """An auction with a price of 27 cents with all charges, and of 34.8 cents from 14:00."""
    return start(tmp_path_factory.mktemp("supplier"), "auction", "--term", EVENING)


@pytest.fixture
def own(founded, tmp_path):
    return shutil.copytree(founded, tmp_path / "c")


@pytest.fixture(scope="module")
def settled(founded, tmp_path_factory):
    """Two days after Ada entered 30 cents, Ben 60, and the mill a feed-in price of 18."""
    folder = shutil.copytree(founded, tmp_path_factory.mktemp("settled") / "c")
    with browse(folder) as client:
        for member, data in (
            ("m1", {"retail": 30}),
            ("m3", {"retail": 60}),
            ("m4", {"feed_in": 18}),
        ):
            switch_member(client, member)
            assert client.post(PATH, data=data).status_code == 200
    trade(folder, 29, 16)
    catch_up(folder, 30, 1)
    report(folder, 29)
    catch_up(folder, 30, 3)
    return folder


def read_text(page, element_id):
    """Return the words of an element; "" if the page lacks it."""
    element = lxml.html.fromstring(page.text).get_element_by_id(element_id, None)
    return "" if element is None else " ".join(element.text_content().split())


def read_prices(page):
    fields = read_form(page, "supplier")
    del fields["request_id"], fields["shown"]
    return {name: values for name, values in fields.items() if any(values)}


def list_removable(page):
    return lxml.html.fromstring(page.text).xpath("//*[@name='remove']/@value")


def list_retail(folder):
    steps = read_supplier_history(folder)["m1"].list_steps("retail")
    return {str(day): prices.retail_micro_per_kwh for day, prices in steps.items()}


def read_figures(page):
    return [float(text) for text in re.findall(r"\d+\.\d+", read_text(page, "supplier-effect"))]


def test_the_price_is_the_main_control_and_keeps_its_windows(own):
    with browse(own) as client:
        page = client.get(PATH)
        assert read_prices(page) == {}
        assert "38.40\N{EN DASH}48.00" in read_text(page, "supplier")
        assert lxml.html.fromstring(page.text).xpath("//details[not(@open)]//form[@id='limits']")
        assert not read_text(page, "holds-since") + read_text(page, "exceptions")
        window = fill_window("22:00", "00:00", "19,5") | {"retail-0-weekdays": ["sat", "sun"]}
        page = client.post(PATH, data={"retail": "28,5", **window})
        assert "29 November" in read_text(page, "holds-since")
        fields = read_prices(page)
        assert (fields["retail"], fields["retail-0-end"]) == (["28.5"], ["00:00"])
        client.post(PATH, data=fields | {"feed_in": "7"})
        assert read_prices(client.get(PATH)) == fields | {"feed_in": ["7"]}
    assert read_supplier_prices(own)["m1"].to_json()["retail_windows"] == "22:00-24:00 sat-sun 19.5"


def test_every_price_is_listed_and_stays_until_it_is_removed(own):
    with browse(own) as client:
        client.post(PATH, data={"retail": "27.5"})
        page = client.post(PATH, data={"retail": "35", "first_day": "2026-12-05"})
        assert read_prices(page) == {"retail": ["35"], "first_day": ["2026-12-05"]}
        assert not read_text(page, "holds-since")
        assert list_removable(page) == ["retail 2026-11-29", "retail 2026-12-05"]
        fields = read_form(client.get(f"{PATH}?edit=2026-11-29"), "supplier")
        client.post(PATH, data=fields | {"retail": "26"})
        assert list_retail(own) == {"2026-11-29": 260_000, "2026-12-05": 350_000}
        for _ in range(2):  # The second request comes from an outdated page.
            client.post(PATH, data={"remove": "retail 2026-12-05"})
            assert list_retail(own) == {"2026-11-29": 260_000}


def test_removing_a_price_that_has_applied_ends_it(settled, tmp_path):
    folder = shutil.copytree(settled, tmp_path / "c")
    with browse(folder) as client:
        page = client.post(PATH, data={"remove": "retail 2026-11-29"})
    assert list(list_retail(folder).values()) == [300_000, None]
    assert "retail 2026-11-29" not in list_removable(page)


def test_a_price_that_has_applied_does_not_move(settled, tmp_path):
    folder = shutil.copytree(settled, tmp_path / "c")
    with browse(folder) as client:
        fields = read_form(client.get(f"{PATH}?edit=2026-11-29"), "supplier")
        client.post(PATH, data=fields | {"retail": "31", "first_day": "2026-12-20"})
    assert list_retail(folder) == {"2026-11-29": 300_000, "2026-12-20": 310_000}
    moved = SetSupplierPrices("m1", 300_000, moved_from=date(2026, 11, 29))
    with pytest.raises(InputError):
        moved.plan(Office.open(folder), date(2026, 12, 3))


def test_a_price_with_a_later_first_day_is_not_reported_as_unsigned(own):
    with browse(own) as client:
        page = client.post(PATH, data={"retail": "28", "first_day": "2026-11-30"})
    assert "30 November" in read_text(page, "stored-prices")
    assert "does not use it yet" not in read_text(page, "supplier")


@pytest.mark.parametrize(
    ("field", "fields"),
    [
        ("retail", {"retail": "0.28"}),
        ("retail", {"retail": "1e1"}),
        ("retail-0-start", fill_window("22:10", "06:00", 19)),
        ("retail-0-end", fill_window("22:00", "22:00", 19)),
        ("retail-0-price", fill_window("22:00", "06:00", "")),
        ("retail-0-price", fill_window("22:00", "06:00", -1)),
        ("retail_windows", fill_window("22:00", "06:00", 0.19)),
        ("feed_in_windows", fill_window("10:00", "16:00", 4000, "feed_in-0")),
        ("first_day", {"first_day": "soon"}),
        ("first_day", {"first_day": "2026-11-28"}),
    ],
)
def test_invalid_input_is_kept_and_changes_nothing(founded, field, fields):
    with browse(founded) as client:
        page = client.post(PATH, data={"retail": "28", **fields})
    assert page.status_code == 422
    (marked,) = lxml.html.fromstring(page.text).xpath("//*[@aria-invalid]")
    assert marked.get("id") == field
    assert all(read_form(page, "supplier")[name] == [text] for name, text in fields.items())
    assert not read_supplier_prices(founded)


def test_the_page_says_what_the_price_changed(settled):
    with browse(settled) as client:
        # Ada has half of Sun's 1.5 kWh from 8:00 to 14:00. At night, no neighbour has energy.
        page = client.get(PATH)
        bought_kwh, highest, declined_kwh, declined_price = read_figures(page)
        assert declined_price == pytest.approx(34.8, abs=0.1)
        assert (bought_kwh, declined_kwh) == (4.5, 2)
        assert 26 < highest <= 30
        assert "29 November" in read_text(page, "holds-since")
        switch_member(client, "m3")
        bought_kwh, highest = read_figures(client.get(PATH))
        assert bought_kwh == 6.5
        assert highest == pytest.approx(34.8, abs=0.1)  # with the network fee of the window
        switch_member(client, "m4")
        sold_kwh, lowest, declined_kwh, declined_price = read_figures(client.get(PATH))
        assert 17 < declined_price < 18
        assert declined_kwh == 3
        assert sold_kwh > 0
        assert lowest >= 18
        switch_member(client, "m2")
        assert not read_figures(client.get(PATH))


def test_only_a_new_price_starts_a_new_effect(settled, tmp_path):
    with browse(shutil.copytree(settled, tmp_path / "c")) as client:
        before = read_figures(client.get(PATH))
        assert read_figures(client.post(PATH, data={"retail": 30})) == before != []
        page = client.post(PATH, data={"retail": 20})
        assert not read_figures(page)
        assert "December" in read_text(page, "holds-since")


def test_a_price_that_the_ledger_lacks_is_not_said_to_hold(own):
    with write_database(own) as db:
        entry = date(2026, 11, 29), SupplierPrices(300_000)
        save_supplier_history(db, "m1", SupplierHistory((entry,)))
    with browse(own, can_write=False) as client:
        page = client.get(PATH)
    assert "does not use it yet" in read_text(page, "supplier")
    assert not read_text(page, "holds-since")


def test_a_member_is_asked_for_a_price_that_the_office_has_lost(own):
    with browse(own) as client:
        client.post(PATH, data={"retail": 30})
        with write_database(own) as db:
            save_supplier_history(db, "m1", SupplierHistory())
        assert "save them again" in read_text(client.get(PATH), "supplier")
        assert read_text(client.post(PATH, data={"retail": 30}), "holds-since")


def test_a_block_is_an_exception_for_the_member_who_asks_for_it(tmp_path):
    folder = start(tmp_path, "blocks")
    block = "blocks=[{power_kw=0.5, minutes=120, start='09:00', end='15:00'}]"
    run("community", "instruct", folder, "Ben Kern", "--set", block)
    with browse(folder) as client:
        assert not read_text(client.get(PATH), "exceptions")
        switch_member(client, "m3")
        assert "block" in read_text(client.get(PATH), "exceptions")


def test_a_member_with_its_own_key_gets_the_command_instead_of_the_form(founded, monkeypatch):
    monkeypatch.setattr(agent, "holds_own_key", lambda *_: True)
    with browse(founded) as client:
        page = client.get(PATH)
        assert client.post(PATH, data={"retail": 30}).status_code == 422
    assert 'name="retail"' not in page.text
    assert "--set supplier_retail=" in read_text(page, "supplier")
    assert "sign yourself" in read_text(page, "exceptions")


def test_an_exception_is_named_only_where_it_applies(own):
    run("community", "instruct", own, "Ben Kern", "--set", "certificate_premium=2")
    with browse(own) as client:
        assert not read_text(client.get(PATH), "exceptions")
        switch_member(client, "m3")
        assert "premiums" in read_text(client.get(PATH), "exceptions")
    path = own / SETTINGS
    text = re.sub(r"(?m)^fee_per_month = \S+", "fee_per_month = 2", path.read_text("utf-8"))
    path.write_text(text, "utf-8")
    with browse(own) as client:
        assert "fees" in read_text(client.get(PATH), "exceptions")


def test_an_allocated_day_is_an_exception_and_keeps_nobody_out(settled, tmp_path):
    folder = shutil.copytree(settled, tmp_path / "c")
    sunny = [float(hour in SUNNY) for hour in range(24)]
    nothing = [0.0] * 24
    columns = {
        (ADA, "", TAKEN): [1.0] * 24,
        (ADA, "", ALLOCATED): nothing,
        (BEN, "", TAKEN): [1.0] * 24,
        (BEN, "", ALLOCATED): sunny,
        (SUN, "", GIVEN): [1.5 * hour for hour in sunny],
        (SUN, "", SURPLUS): [0.5 * hour for hour in sunny],
        (MILL, "", GIVEN): [0.5 * hour for hour in sunny],
        (MILL, "", SURPLUS): [0.5 * hour for hour in sunny],
    }
    midnight = datetime.fromisoformat("2026-11-29")
    run("community", "import", folder, write_report(tmp_path / "a.xlsx", columns, midnight, 60))
    with browse(folder) as client:
        page = client.get(PATH)
    assert "grid operator" in read_text(page, "exceptions")
    assert read_text(page, "supplier-effect")
    assert not read_figures(page)


def test_a_market_without_the_term_keeps_the_limits_as_its_main_control(tmp_path):
    with browse(start(tmp_path, "auction", "--term", "supplier_prices=common")) as client:
        page = client.get(PATH)
        assert client.post(PATH, data={"retail": 30}).status_code == 404
    assert not read_text(page, "supplier")
    assert not lxml.html.fromstring(page.text).xpath("//details//form[@id='limits']")
