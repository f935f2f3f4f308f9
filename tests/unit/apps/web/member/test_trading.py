"""Price limits, standing instructions and positions of members of a trading community."""

import re
import shutil
from datetime import date

import lxml.html
import msgspec
import pytest
from tests.support.trading_invoices import catch_up, report, sign_contract, start, trade
from tests.unit.apps.web.member.member_client import browse, read_form, switch_member
from tests.unit.apps.web.office_client import words_of

from gridpact.apps.web.credentials import passwords
from gridpact.apps.web.member import agent
from gridpact.apps.web.member.instruction_form import build_form, list_groups, read_changes
from gridpact.apps.web.member.trading import page as trading_page
from gridpact.apps.web.member.trading.positions import Position, read_positions
from gridpact.community.members.directory import read_people
from gridpact.community.office import Office
from gridpact.community.trading.agents import read_instructions
from gridpact.core.model import Side
from gridpact.core.registry import MARKETS
from gridpact.core.text.translation import Translator
from gridpact.operations.agents.contract import load_agent

ENGLISH = Translator("en")


@pytest.fixture(scope="module")
def morning(tmp_path_factory):
    """An auction at 9:00 on its first day."""
    folder = start(tmp_path_factory.mktemp("trading"))
    trade(folder, 29, 9)
    return folder


@pytest.fixture
def own(morning, tmp_path):
    return shutil.copytree(morning, tmp_path / "c")


def read_stored(folder, index):
    return read_instructions(Office.open(folder), read_people(folder)[index])


def read_sources(page):
    """Return the kWh and the price in each row below the chart."""
    rows = lxml.html.fromstring(page.text).xpath("//tr[@data-source]")
    return {row.get("data-source"): (float(row[1].text), float(row[2].text)) for row in rows}


def test_a_limit_is_entered_with_all_charges_and_stored_without_them(own):
    with browse(own) as client:
        fields = read_form(client.post("/me/limits", data={"buy_below": "20"}), "limits")
        assert fields["full_buy_below"] == ["30"]  # a network fee of 5 cents, and 20 % VAT
        assert "full_sell_above" not in fields
        page = client.post("/me/limits", data={"full_buy_below": "20,5"})
        assert read_form(page, "limits")["full_buy_below"] == ["20.5"]
        client.post("/me/limits", data=read_form(page, "limits"))
    assert read_stored(own, 0) == {"buy_below": 12.0833}


def test_old_addresses_and_days_without_data_lead_to_the_page(own):
    days = (f"trading?day={day}&side=sell" for day in (date.min, date.max))
    with browse(own) as client:
        for name in ("limits", "contracts", "standing?period=2026-11", "vote", *days):
            page = client.get(f"/me/{name}")
            assert (page.status_code, page.url.path) == (200, "/me/trading")


def test_a_limit_replaces_the_open_orders_and_trades(own):
    before = read_stored(own, 1)
    with browse(own, "m2") as client:
        fields = {"sell_above": "14,25", "sell_quote": "15", "buy_below": ""}
        assert client.post("/me/limits", data=fields | {"sell_quote": "14"}).status_code == 422
        assert read_stored(own, 1) == before
        page = client.post("/me/limits", data=fields)
        assert 'id="quotes-withheld"' in page.text
        assert "Your price limits are saved." in page.text
        assert read_form(page, "limits")["full_sell_above"] == ["14.25"]
    assert read_stored(own, 1) == {**before, "sell_above": 14.25, "sell_quote": 15}
    trade(own, 29, 12)
    with browse(own, "m2") as client:
        text = words_of(client.get("/me/contracts"))
        assert re.search(r"Open orders Sell [\d.]+ kWh Today, \S+ asking 15.0 from 14.25 ct", text)
        assert re.search(r"Sold [\d.]+ kWh Today, \S+ [\d.]+ ct/kWh from 14.25 ct", text)
    trade(own, 30)
    report(own, 29)
    trade(own, 31)
    with browse(own, "m2") as client:
        text = words_of(client.get("/me/trading?day=2026-11-29"))
        assert re.search(r"Neighbours paid you on 29 November [\d.]+ ct/kWh", text)
        client.post("/me/limits", data={"sell_above": ""})
        switch_member(client, "m1")
        rows = client.get("/me/energy/2026-11.csv").text.splitlines()
        assert rows[13] == "2026-11-29 12:00,1.000,1.000,0.000,0.000,"
    assert read_stored(own, 1) == before


@pytest.mark.parametrize(
    ("member", "side", "key", "price"),
    # A buyer's limit of 15 cents is shown with a network fee of 5 cents and 20 % VAT.
    [("m2", Side.OFFER, "sell_above", 12), ("m1", Side.BID, "buy_below", 24)],
)
def test_the_order_beside_a_limit_is_the_next_one(morning, monkeypatch, member, side, key, price):
    def read_three_orders(view, name):
        positions = read_positions(view, name)
        start_s = positions.trades[0].end_s
        orders = [
            Position(time_s, time_s + 3600, side, 1000, limit_micro_per_kwh=cents * 10_000)
            for time_s, cents in ((start_s, 12), (start_s, 15), (start_s + 3600, 19))
        ]
        return positions._replace(orders=orders)

    monkeypatch.setattr(trading_page, "read_positions", read_three_orders)
    with browse(morning, member) as client:
        note = lxml.html.fromstring(client.get("/me/trading").text).get_element_by_id(
            f"{key}-effect"
        )
    assert float(re.findall(r"([\d.]+) ct", note.text_content())[-1]) == price


def test_invalid_input_is_kept_and_changes_nothing(own):
    with browse(own) as client:
        for price, message in (("0.12", "Enter a price from "), ("1e3", "Enter a number")):
            page = client.post("/me/limits", data={"full_buy_below": price, "sell_above": "12"})
            assert (page.status_code, message in page.text) == (422, True)
            assert read_form(page, "limits")["full_buy_below"] == [price]
        fields = read_form(client.get("/me/contracts"), "instructions")
        page = client.post("/me/contracts", data=fields | {"annual_kwh": "3.500"})
        assert (page.status_code, 'value="3.500"' in page.text) == (422, True)
        assert client.post("/me/device").status_code == 404
        assert "Ask the office for the file" in client.get("/me/device").text
    assert read_stored(own, 0) == {}


def test_instructions_and_limits_keep_each_other(own):
    with browse(own) as client:
        client.post("/me/limits", data={"buy_below": "20"})
        fields = read_form(client.get("/me/contracts"), "instructions")
        del fields["buy"]
        client.post("/me/contracts", data=fields | {"annual_kwh": "3500"})
        assert "switch off buying or selling" in client.get("/me/limits").text
    assert read_stored(own, 0) == {"buy_below": 20, "buy": False, "annual_kwh": 3500}


@pytest.mark.parametrize(
    ("can_write", "explanation"),
    [(False, "cannot be changed here at the moment"), (True, "You hold your own key")],
)
def test_limits_are_read_only_without_a_key(own, monkeypatch, can_write, explanation):
    if can_write:
        monkeypatch.setattr(agent, "holds_own_key", lambda *_: True)
    with browse(own, can_write=can_write) as client:
        for path in ("/me/limits", "/me/contracts"):
            page = client.get(path)
            assert (explanation in page.text, "Save " in words_of(page)) == (True, False)
            assert client.post(path, data={"buy_below": "20"}).status_code == 422
    assert read_stored(own, 0) == {}


def test_a_demo_guest_gets_a_device_but_no_password_or_passkey(own):
    with browse(own, is_demo=True) as client:
        assert 'device = "m1-meter1"' in client.post("/me/device").text
        assert "cannot set a password" in client.get("/account").text
        site, data = client.app.state.site, {"password": "sonnenblume 17"}
        token = site.accounts.invite("guest-m1", "member", "m1", site.now_s())
        for path in ("/account/password", "/account/passkey/options", f"/invitation/{token}"):
            assert client.post(path, data=data).status_code == 403
        assert not any(
            passwords.has_password(site.accounts, item) for item in site.accounts.list_all()
        )


@pytest.mark.parametrize("market", ["bilateral", "requests", "blocks", "microgrid", "continuous"])
def test_every_market_shows_its_trades_and_takes_its_own_form(tmp_path, market):
    folder = start(tmp_path, market)
    if market == "bilateral":
        trade(folder, 29)
        trade(folder, 29, 13)
        sign_contract(folder, 30, 2, 500)
    trade(folder, 30, 12)
    with browse(folder, "m2") as client:
        page = client.get("/me/contracts")
        if market != "microgrid":  # Its members trade only for a premium or with a battery.
            assert re.search(r"Sold [\d.]+ kWh Today", words_of(page))
        assert ("with member m1" in page.text) == (market == "bilateral")
        before = read_stored(folder, 1)
        assert client.post("/me/contracts", data=read_form(page, "instructions")).status_code == 200
        assert read_stored(folder, 1) == before
        assert ('id="limits"' in page.text) == (market != "microgrid")
        assert "agreed" in read_sources(page) or market == "microgrid"
    trade(folder, 31)
    report(folder, 30)
    catch_up(folder, 32, 1)
    with browse(folder) as client:
        page = client.get("/me/trading?day=2026-11-30")
        day = date(2026, 11, 30)
        totals = client.app.state.site.folder.history.sum_member("m1", day, day)
    sources = read_sources(page)
    assert sources.pop("grid")[0] == pytest.approx(totals.grid_import_wh / 1000, abs=0.01)
    bought_kwh = sum(kwh for kwh, _ in sources.values())
    assert bought_kwh == pytest.approx(totals.bought_wh / 1000, abs=0.011)
    (headline,) = lxml.html.fromstring(page.text).xpath("//*[@id='day']//*[@class='value']")
    mean = sum(kwh * price for kwh, price in sources.values()) / bought_kwh
    assert mean == pytest.approx(float(headline.text), abs=0.15)


def submit(market, stored, values, selections=None):
    """Return the changes and the form after editing the fields of stored instructions."""
    instructions = msgspec.convert(stored, load_agent(market).instructions)
    groups = list_groups(instructions, ENGLISH, has_certificates=True)
    form = build_form(groups, ENGLISH)
    form.values |= values
    form.selections |= selections or {}
    return read_changes(form, instructions, groups, ENGLISH, {"m1", "m2"}), form


@pytest.mark.parametrize("market", [name for name, entry in MARKETS.items() if entry.agent])
def test_an_untouched_form_changes_nothing(market):
    changes, form = submit(market, {"plant_kw": 4.123}, {})
    assert (changes, form.is_valid) == ({}, True)


BLOCK = {"power_kw": 2.0, "minutes": 90, "side": "buy", "start": "00:00", "end": "24:00"}


def test_tables_are_added_and_removed():
    values = {"blocks-1-power_kw": "2", "blocks-1-minutes": "90"}
    changes, _ = submit("blocks", {}, values, {"blocks-1-days": ["sun", "mon"]})
    assert changes == {"blocks": [BLOCK | {"days": ["mon", "sun"]}]}
    assert submit("blocks", changes, dict.fromkeys(values, ""))[0] == {"blocks": []}
    stored = {"generator": {"power_kw": 3, "cost": 30}}
    values = {"generator-1-power_kw": "", "generator-1-cost": "", "load_kw": "0,5"}
    assert submit("microgrid", stored, values)[0] == {"generator": None, "load_kw": [0.5]}


@pytest.mark.parametrize(
    ("market", "values", "error"),
    [
        ("bilateral", {"sell_to": "m2, Ada"}, "Ada is not a member's ID."),
        ("bilateral", {"contract_percent": "101"}, "Enter a number from 0 to 100."),
        ("blocks", {"blocks-1-power_kw": "2"}, "Fill in this field."),
        ("microgrid", {"load_kw": "1 2"}, "give 1, 24, 48 or 96"),
    ],
)
def test_invalid_instructions_are_rejected(market, values, error):
    changes, form = submit(market, {}, values)
    assert changes == {}
    assert error in " ".join(map(str, [*form.errors.values(), *form.problems]))
