"""The organiser's pages: contracts signed on paper, and the settings of its market."""

import re
import shutil
from datetime import date

import pytest
from tests.support.clock import move_clock
from tests.support.contract_market import (
    POINTS,
    SIGNED,
    import_days,
    new_market,
    person,
    sign_contract,
)
from tests.support.tariff_settings import edit_settings
from tests.support.web_forms import read_errors, read_form, submit
from tests.unit.apps.web.office_client import clicking, ended, words_of

from gridpact.community.actions.billing.issuance.close import close
from gridpact.community.actions.members.erasure import forget
from gridpact.community.contracts.records import find_contract
from gridpact.community.members.contract_parties import list_contracts
from gridpact.community.office import KEY, SETTINGS, Office
from gridpact.node.signer.keyfile import unlock

PATH = "/office/contracts"
PAPER = {"is_signed": "on"}


@pytest.fixture(scope="module")
def prepared(tmp_path_factory):
    office = new_market(tmp_path_factory.mktemp("organiser"))
    sign_contract(office, "Ada", 60, 12)
    return office.folder


@pytest.fixture
def market(prepared, tmp_path):
    return shutil.copytree(prepared, tmp_path / "c")


@pytest.fixture
def client(market):
    with clicking(market, today=SIGNED) as signed_in:
        yield signed_in


def test_a_contract_on_paper_is_offered_accepted_repriced_and_ended(client, market):
    form, terms = client.get(f"{PATH}/new"), {"share": "12,5", "price": "9.75"}
    assert "signed paper" in submit(client, form, "Record the offer", **terms).text
    for name, wrong in (("share", "41"), ("price", "-1"), ("first_day", "9999-12-31")):
        page = submit(client, form, "Record the offer", **PAPER | terms | {name: wrong})
        assert list(read_errors(page)) == [name]
    assert len(list_contracts(Office.open(market))) == 1

    page = submit(client, form, "Record the offer", **PAPER | terms)
    ben = f"m3/{POINTS['Ben'].lower()}"
    page = submit(client, page, "Record the acceptance", **PAPER, point=ben)
    assert "No e-mail reached Rosa, Ben" in page.text
    early = submit(client, page, "Record the new price", **PAPER, price="11", first_day=str(SIGNED))
    assert list(read_errors(early)) == ["first_day"]
    page = submit(client, page, "Record the new price", **PAPER, price="11")
    submit(client, page, "Record the ending", **PAPER, party="both", last_day="2026-10-25")
    contract = find_contract(Office.open(market), "m1.2")
    assert (contract.terms.share_ppm, contract.terms.price_micro_per_kwh) == (125_000, 97_500)
    assert (contract.buyer, contract.first_day) == ("m3", "2026-10-21")
    assert (contract.last_day, len(contract.endings)) == ("2026-10-25", 2)


def test_a_month_before_the_first_contract_is_not_proposed_for_billing(market):
    office = edit_settings(Office.open(market), country='"DE"')
    import_days(office, date(2026, 10, 1), 1)
    sign_contract(office, "Ben", 10, 12)
    import_days(office)
    with clicking(market, today=date(2026, 12, 3)) as client:
        tasks = words_of(client.get("/office"))
        assert ("November 2026 is ready" in tasks, "October 2026 is ready" in tasks) == (
            True,
            False,
        )
        october = words_of(client.get("/office/closing/2026-10/preview"))
        assert ("No contract covers" in october, "Issue 0" in october) == (True, False)
        assert "No contracts yet" in words_of(client.get("/office/closing"))
        november = words_of(client.get("/office/closing/2026-11/preview"))
        assert "Issue 2 documents" in november
        assert "The VAT status of Rosa" in november


def test_an_offer_is_found_and_withdrawn(client, market):
    terms = {"share": "10", "price": "0", "buyer": "m4"}
    page = submit(client, client.get(f"{PATH}/new"), "Record the offer", **PAPER | terms)
    for query in ("q=cyd", "member=m4", "state=offered"):
        text = words_of(client.get(f"{PATH}?{query}"))
        assert ("m1.2 Rosa Cyd 10 % Gift" in text, "m1.1" in text) == (True, False)
    assert client.get(f"{PATH}/m1.1/pdf").content.startswith(b"%PDF")
    shares = client.get(f"{PATH}/shares.csv").text
    assert (POINTS["Ada"] in shares, POINTS["Cyd"] in shares) == (True, False)
    assert submit(client, page, "Withdraw the offer", **PAPER).url.path == PATH
    assert client.get(f"{PATH}/m1.2").status_code == 404


def test_no_page_links_to_an_erased_seller(tmp_path):
    today = date(2026, 12, 10)
    move_clock(today)
    folder = new_market(tmp_path).folder
    settings = folder / SETTINGS
    settings.write_text(settings.read_text("utf-8").replace("days = 90", "days = 1"), "utf-8")
    office, key = Office.open(folder), unlock(folder / KEY)
    sign_contract(office, "Ada", 50, 12, last_day=date(2026, 11, 2))
    import_days(office, count=2, hourly_kwh={"Rosa": 4, "Ada": 1})
    close(office, "2026-11", key, today)
    pages = (PATH, "/office/reports/sales?period=2026-11", "/office/reports/invoices")
    with clicking(folder, today=today) as client:

        def list_linked_members():
            texts = (client.get(path).raise_for_status().text for path in pages)
            return set(re.findall(r'href="/office/members/(m\d+)"', "".join(texts)))

        assert "m1" in list_linked_members()
        forget(office, "Rosa", key, today)
        assert "m1" not in list_linked_members()
        assert "Rosa" in words_of(client.get(pages[1]))  # issued invoices are retained


def test_the_member_form_stores_the_plant_and_keeps_a_contracts_metering_point(client, market):
    assert "The plant size of Rosa is unknown" in words_of(client.get("/office"))
    form = client.get("/office/members/m1/edit")
    assert not {"share-0", "tariff-0", "price-0"} & read_form(form, "Continue")[1].keys()
    assert (
        "while contract m1.1 runs"
        in submit(client, form, "Continue", **{"to-0": "2027-01-31"}).text
    )
    submit(client, form, "Continue", plant="120,5", household="no")
    member = person(Office.open(market), "Rosa").member
    assert (member.plant_w, member.is_household) == (120_500, False)
    assert "Rosa has plants of 120.5 kW. Above 100 kW" in words_of(client.get("/office"))


def test_the_settings_offer_only_what_has_an_effect(client, market):
    payments = read_form(client.get("/office/settings/payments"), "Save")[1]
    prices = client.get("/office/settings/prices")
    assert not {"netting", "billing", "shared"} & {*payments, *read_form(prices, "Save")[1]}
    assert client.get("/office/settings/prices/tariffs").status_code == 404
    ended(client, submit(client, prices, "Save", notice_days="14"))
    assert Office.open(market).settings.contracts.notice_days == 14
