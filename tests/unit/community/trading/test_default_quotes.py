"""The warning that default quotes shut a member out, and what `quotes=limits` does about it.

The band runs from 8 to 27 cents, and a retail price includes the network fee of 5.
Ada (m1) and Ben (m3) buy, and Sun (m2) is the only seller.
"""

import json

import pytest
from tests.support.contract_days import DAY, close_day, found_market, instruct
from tests.support.trading_community import day, run
from tests.unit.apps.web.member.member_client import browse
from tests.unit.apps.web.office_client import clicking

import gridpact
from gridpact.community.actions.members.supplier_prices import SetSupplierPrices
from gridpact.community.office import Office
from gridpact.community.views.trading import default_quotes
from gridpact.core.errors import InputError
from gridpact.operations.agents.scarcity import Coverage

CODE = "quotes_exclude_member"
MARK = f'data-finding="{CODE}"'


@pytest.fixture(scope="module")
def office(tmp_path_factory):
    return Office.open(found_market(tmp_path_factory.mktemp("quotes"), "auction"))


def is_warned(office, member, retail="", feed_in=""):
    plan = SetSupplierPrices.from_texts(member, retail, feed_in).plan(office, day(DAY))
    return CODE in [finding.code for finding in plan.findings]


def enter(folder, *arguments):
    report = json.loads(run("community", "supplier", folder, *arguments, "--json"))
    return [finding["code"] for finding in report["findings"]]


@pytest.mark.parametrize(
    ("member", "retail", "feed_in", "expected"),
    [
        ("m1", "22", "", True),
        ("m1", "22.5", "", False),  # It meets the middle of the band.
        ("m1", "12", "", False),  # No seller would gain.
        ("m1", "32; 22:00-06:00 19", "", False),
        ("m1", "32; 10:00-16:00 sun jul 19", "", True),
        ("m1", "", "19", False),  # Ada has no plant.
        ("m2", "", "19", True),
        ("m2", "", "17.5", False),
        ("m2", "", "30", False),
        ("m2", "22", "", False),
    ],
)
def test_a_price_is_reported_if_only_the_quotes_prevent_trades(
    office, member, retail, feed_in, expected
):
    assert is_warned(office, member, retail, feed_in) is expected


def test_published_totals_with_a_surplus_lower_the_offers(office, monkeypatch):
    # Neighbours take half of the supply, so sellers ask 12.75 cents.
    monkeypatch.setattr(default_quotes, "forecast_coverage", lambda *_: {0: Coverage(1000, 500)})
    assert [is_warned(office, "m1", retail) for retail in ("22", "17")] == [False, True]


@pytest.mark.parametrize("term", ["quotes=limits", "supplier_prices=common"])
def test_other_terms_need_no_warning(tmp_path, term):
    assert enter(found_market(tmp_path, "auction", "--term", term), "m1", "--retail", 22) == []


def test_only_a_strict_caller_is_stopped(tmp_path):
    folder = found_market(tmp_path, "auction")
    with pytest.raises(InputError):
        gridpact.Community(folder).apply(SetSupplierPrices("m1", 220_000), strict=True)
    assert "quotes=limits" not in run("community", "status", folder)
    assert enter(folder, "m1", "--retail", 22) == [CODE]
    assert "quotes=limits" in run("community", "status", folder)


def test_the_member_and_the_office_see_it_until_the_term_is_set(tmp_path):
    folder = found_market(tmp_path, "auction")
    with browse(folder, today=day(DAY)) as client:
        assert MARK not in client.get("/me/trading").text
        assert MARK in client.post("/me/trading", data={"retail": "22"}).text
    with clicking(folder, today=day(DAY)) as client:
        assert "quotes=limits" in client.get("/office").text
        assert MARK in client.post("/office/members/m3/supplier", data={"retail": "21"}).text
    run("community", "terms", folder, "quotes=limits")
    with clicking(folder, today=day(DAY)) as client:
        assert "quotes=limits" not in client.get("/office").text


@pytest.mark.parametrize(("quotes", "buys"), [("scarcity", False), ("limits", True)])
def test_the_term_lets_a_buyer_with_a_cheap_supplier_trade(tmp_path, quotes, buys):
    folder = found_market(tmp_path, "auction", "--term", f"quotes={quotes}")
    for member in ("m1", "m3"):
        enter(folder, member, "--retail", 22)
    assert any(energy_wh for energy_wh, _ in close_day(folder)) is buys


@pytest.mark.parametrize(("quotes", "cents"), [("scarcity", 17.5), ("limits", 27)])
def test_with_the_term_a_lone_seller_gets_its_high_quote(tmp_path, quotes, cents):
    folder = found_market(tmp_path, "auction", "--term", f"quotes={quotes}")
    instruct(folder, "m2", "sell_quote=27")
    energy_wh, paid_cents = next(line for line in close_day(folder) if line[0])
    assert 1000 * paid_cents / energy_wh == pytest.approx(cents, abs=0.5)
