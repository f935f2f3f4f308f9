"""A partner's server gives a member the office's figures, or says what they lack."""

import shutil

import lxml.html
import pytest
from msgspec.structs import replace
from tests.support import community_folder
from tests.support.node_runs import at
from tests.support.sharing_consortium import found_sharing
from tests.support.trading_community import day, day_file, found, run
from tests.unit.apps.web.member.member_client import browse, switch_member
from tests.unit.apps.web.member.test_schedule import create_token
from tests.unit.community.trading.test_own_price_orders import sign_prices

from gridpact.apps.web.api.member import _build_account, _build_state
from gridpact.community.office import LEDGER, MARKET, SETTINGS
from gridpact.ledger.days.types import day_key
from gridpact.ledger.rules.own_prices import OwnPrices
from gridpact.operations.view import read_ledger

WITH_VAT = {"saved", "price", "value", "import_price", "local_price"}


def charge_vat(folder):
    path = folder / SETTINGS
    path.write_text(path.read_text("utf-8").replace('"small_business"', '"standard"', 1), "utf-8")


def read_servers(office, members):
    """Return each member's household and start page, from the office and from a bare ledger."""
    partner = shutil.copytree(office / LEDGER, office.parent / "partner" / LEDGER).parent
    results = {member: [] for member in members}
    for folder in (office, partner):
        with browse(folder, today=day(4), can_write=False) as client:
            for member in members:
                switch_member(client, member)
                home = client.get("/api/household", headers=create_token(client)).json()
                page = lxml.html.fromstring(client.get("/me").text)
                is_labelled = bool(page.xpath("//*[@id='ledger-only']"))
                assert home.pop("is_ledger_only") == is_labelled == (folder == partner)
                results[member].append((home, page))
    return partner, results


def flatten(value, path=()):
    """Return the plain values of a JSON document by their paths."""
    if not isinstance(value, dict | list):
        return {path: value}
    items = value.items() if isinstance(value, dict) else enumerate(value)
    return {at: leaf for key, item in items for at, leaf in flatten(item, (*path, key)).items()}


def read_figures(page):
    """Return the saving, if there is one, and then the period's other figures."""
    values = "//*[contains(@class, 'value') or @class='num']/text()"
    totals = page.xpath(f"//*[@id='period-totals']{values}")
    return page.xpath(f"//*[@id='period']{values}")[len(totals) :] + totals


def test_the_figures_of_a_market_differ_only_by_vat(tmp_path):
    terms = "supplier_prices=own", "time_of_day=12:00-21:00 retail=42 network_fee=9"
    office = found(tmp_path, "auction", *(f"--term={term}" for term in terms)).folder
    charge_vat(office)
    sign_prices(office, "m3", OwnPrices(450_000, None, None, (), 0))
    run("community", "advance", office, day(4))
    run("community", "import", office, *(day_file(tmp_path, day(n)) for n in (1, 2, 3)))
    run("community", "advance", office, f"{day(4)}T01:00")
    partner, results = read_servers(office, ["m1", "m2", "m3"])
    for member, ((ours, our_page), (theirs, their_page)) in results.items():
        assert ours["latest"]["saved"] > 0
        assert ours["forecast"]
        with_vat = flatten(theirs)
        for path, value in with_vat.items():
            # The seller is a household, which earns no VAT.
            if path[-1] in WITH_VAT and (member, path[-1]) != ("m2", "saved"):
                with_vat[path] = pytest.approx(1.2 * value, abs=0.011 if "saved" in path else 2e-4)
        assert flatten(ours) == with_vat
        assert read_figures(our_page)[1:] == read_figures(their_page)[1:]
        assert f"{theirs['latest']['saved']:.2f}" in read_figures(their_page)[0]
        with read_ledger(office / LEDGER) as view, read_ledger(partner / LEDGER) as copy:
            assert _build_account(view, member) == _build_account(copy, member)
            state = replace(_build_state(office, view, member), vat_permille=None)
            assert state == _build_state(partner, copy, member)


def test_a_partner_claims_no_saving_and_no_price_for_shared_days(tmp_path, monkeypatch):
    office = found_sharing(tmp_path, witness="").open()
    community_folder.take(office, *(community_folder.day_file(tmp_path, day(n)) for n in (1, 2, 3)))
    _, results = read_servers(office.folder, ["m1"])
    (ours, our_page), (theirs, their_page) = results["m1"]
    assert ours["latest"]["is_saving_known"]
    assert theirs["latest"] == ours["latest"] | {"saved": 0, "is_saving_known": False}
    assert (theirs["prices"], theirs["forecast"], theirs["price"]) == ([], [], None)
    assert read_figures(their_page) == read_figures(our_page)[1:]
    assert not their_page.get_element_by_id("mean-price").text_content().strip()
    # The exact sums of a day would show Ada the readings of her only neighbour.
    monkeypatch.setattr("gridpact.apps.web.api.member.read_market_time_s", lambda _: at(3))
    with read_ledger(office.folder / LEDGER) as view:
        key = day_key(MARKET, str(day(3)))
        assert view.value(key) is not None
        assert key not in _build_state(office.folder, view, "m1").entries
