"""A guest's home in a scenario that trades while the server runs."""

import re

import pytest
from tests.support.site_client import connect
from tests.unit.apps.web.member.member_client import read_form
from tests.unit.apps.web.office_client import words_of
from tests.unit.simulation.live.stepped_clock import SteppedClock
from tests.unit.simulation.runner.small_day import scenario_in

from gridpact.apps.api.verification import verify_bill
from gridpact.apps.sites.scenario import live_site
from gridpact.ledger.kernel.blocks import record_hash
from gridpact.simulation.live import LiveMarket


@pytest.fixture(scope="module")
def clocks():
    return []


@pytest.fixture(scope="module")
def guest(tmp_path_factory, clocks):
    """The browser of a guest who has taken over home-1 at 8:00."""

    def clock_at(start_s):
        clocks.append(SteppedClock(start_s))
        return clocks[0]

    folder = tmp_path_factory.mktemp("simulated")
    site = live_site(folder, scenario_in(folder), clock_at)
    with connect(site) as client:
        client.headers["accept-language"] = "en"
        while client.get("/").status_code == 503 or not clocks:
            pass
        client.post("/homes/home-1")
        yield client
    site.accounts.close()


@pytest.mark.parametrize(
    ("price", "message"),
    [("900", "Enter a price from "), ("cheap", "Enter a number"), ("inf", "Enter a number")],
)
def test_an_impossible_limit_is_rejected(guest, price, message):
    before = read_form(guest.get("/me/limits"), "limits")
    page = guest.post("/me/limits", data={"full_sell_above": price})
    assert (page.status_code, message in page.text) == (422, True)
    assert read_form(page, "limits")["full_sell_above"] == [price]
    # The page refreshes itself from the form's address.
    after = read_form(guest.get(page.url), "limits")
    assert after == before | {"request_id": after["request_id"]}


def test_a_limit_trades(guest, clocks):
    page = guest.post("/me/limits", data={"sell_above": "12,5", "buy_below": ""})
    assert read_form(page, "limits")["full_sell_above"] == ["12.5"]
    assert "shared with neighbours at the average price" in page.text
    guest.blocking_portal.call(clocks[0].go_to, clocks[0].now_s + 5 * 3600)
    assert re.search(r"Sold .* from 12.5 ct/kWh", words_of(guest.get("/me/contracts")))
    assert "Live · 13:00" in words_of(guest.get("/me"))
    text = words_of(guest.get("/me/limits"))
    assert re.search(r"Neighbours paid you today [\d.]+ ct/kWh .* Sold by your agent", text)


def test_the_daily_bill_has_a_proof_and_the_data_export_works(guest):
    (path,) = re.findall(r'href="(/documents/[^"]*)"', guest.get("/me/invoices").text)
    with guest.app.state.site.folder.read_ledger() as view:
        root = record_hash(view.store.record(view.store.last_filled()[0]))
    assert verify_bill(guest.get(path).content, root.hex()).key.startswith("bill/home-1/")
    assert guest.get("/me/export").json()["participant"] == "home-1"


def test_a_market_without_limits_has_no_form_for_them(guest, monkeypatch):
    monkeypatch.setattr(LiveMarket, "takes_limits", False)
    assert 'id="limits"' not in guest.get("/me/trading").text
    assert guest.post("/me/limits", data={"sell_above": "12"}).status_code == 404
