"""A seller that fails to deliver, from commands alone: its standing, invoices and corrections."""

import json
import re
import shutil

import lxml.html
import pytest
from tests.support.community_folder import ADA, BEN, SUN
from tests.support.sepa_office import configure
from tests.support.trading_community import admit, day, day_file, found, run
from tests.support.trading_invoices import (
    find_pdf,
    list_documents,
    require_explained_balances,
    sign_contract,
)
from tests.support.two_seats import found_stepped_consortium
from tests.unit.apps.cli.small_run import call
from tests.unit.apps.web.member.member_client import browse, switch_member
from tests.unit.apps.web.office_client import clicking, words_of

from gridpact.apps.web.credentials.accounts import Role
from gridpact.community.actions.billing.issuance.close import close
from gridpact.community.office import KEY, LEDGER, Office
from gridpact.core.text.translation import Translator
from gridpact.node.privacy.export import export_participant
from gridpact.node.signer.keyfile import unlock

CENT = 10**7
TABLE = (
    "Name;Zählpunkt;Richtung;bis;Anlage (kWp)\n"
    f"Ada Moser;{ADA};Verbrauch;30.11.2026;\n"
    f"Sun <GmbH>;{SUN};Erzeugung;30.11.2026;5\n"
    f"Ben Kern;{BEN};Verbrauch;30.11.2026;\n"
)
MARKETS = {"bilateral": (), "microgrid": ("--rule", "deviations=true")}


def report(folder, number, sun):
    run("community", "import", folder, day_file(folder.parent, day(number), sun=sun))


def deliver(folder, number, sun):
    run("community", "advance", folder, day(number + 1))
    report(folder, number, sun)
    run("community", "advance", folder, f"{day(number + 1)}T04:00")


def found_market(parent, market):
    """Return a community with VAT in which Sun delivers too little on 30 November."""
    is_bilateral = market == "bilateral"  # A day of bargaining is too slow to earn credit first.
    options = "--start", day(29 if is_bilateral else 30), "--term", "wait=2h", *MARKETS[market]
    office = found(parent, market, *options, table=TABLE)
    configure(office, language='"en"', vat='"standard"')
    if is_bilateral:
        deliver(office.folder, 29, 2.0)
    deliver(office.folder, 30, 0.1)
    return office.folder


@pytest.fixture(scope="module", params=MARKETS)
def defaulted(request, tmp_path_factory):
    return found_market(tmp_path_factory.mktemp(request.param), request.param)


def read_standings(folder):
    result = json.loads(run("community", "standing", folder, "--period", "2026-11", "--json"))
    return {member["member"]: member for member in result["members"]}


def list_statements(folder, member):
    return [item for item in list_documents(folder, member) if item.purpose == "penalties"]


def test_the_standing_shows_what_is_invoiced_and_a_correction_refunds_it(defaulted, tmp_path):
    folder = shutil.copytree(defaulted, tmp_path / "c")
    before = read_standings(folder)
    sun, dark = before["m2"], before["m2"]["days"][0]["result"]
    lost_micro = dark["before_micro"] - dark["after_micro"]
    assert (lost_micro > 0) == (len(sun["days"]) == 2)
    assert sun["total_nano"] < -20 * CENT < 0 < before["m1"]["total_nano"]
    parts = sun["score"]["parts"].values()
    points_micro = sum(part["value_micro"] * part["max_micro"] / 10**8 for part in parts)
    assert sun["score"]["points_micro"] == pytest.approx(points_micro, abs=10)
    run("community", "close", folder, "2026-11", "--accept", "retail_without_vat")
    for member, standing in before.items():
        (statement,) = list_statements(folder, member)
        assert statement.total_cents == round(-standing["total_nano"] / CENT)
        assert {line.vat.category for line in statement.lines} == {"O"}

    report(folder, 30, 3.0)
    require_explained_balances(folder)
    after = read_standings(folder)
    assert after["m2"]["days"][0]["result"]["restored_micro"] == lost_micro
    assert all(item["amount_nano"] == 0 for item in after["m2"]["days"][0]["penalties"])
    run("community", "advance", folder, "2026-12-02T04:00")
    close(Office.open(folder), "2026-12", unlock(folder / KEY), day(64))
    require_explained_balances(folder)
    for member, standing in after.items():
        first, refund = list_statements(folder, member)
        assert abs(first.total_cents + refund.total_cents + standing["total_nano"] / CENT) <= 1
        run("verify", find_pdf(folder, refund), "--root", refund.check_code)
    assert "audit ok" in run("ledger", "audit", folder / LEDGER)


def test_the_saving_counts_and_names_the_penalties_before_and_after_invoicing(defaulted, tmp_path):
    folder = shutil.copytree(defaulted, tmp_path / "c")
    penalty_cents = round(-read_standings(folder)["m2"]["total_nano"] / CENT)
    month, office_page = "/me?period=month&day=2026-11-30", "/office/members/m2"
    format_cents = Translator("en").format_cents

    def check(client, path, saved_cents):
        page = client.get(path)
        row = lxml.html.fromstring(page.text).get_element_by_id("penalties")
        assert row[-1].text == format_cents(-penalty_cents)
        assert format_cents(abs(saved_cents + penalty_cents)) in row.text_content()
        label = "(lost|loss)" if saved_cents < 0 else "saved"
        assert re.search(f"(?i){label}[^€]{{0,20}}{format_cents(abs(saved_cents))}", words_of(page))

    with browse(folder, "m2") as client:
        served = client.app.state.site.folder
        days = served.history.list_days("m2", day(1), day(30))
        energy_cents = served.community.read().money.estimate_saving("m2", days).cents
        check(client, month, energy_cents - penalty_cents)
        assert format_cents(penalty_cents) in words_of(client.get("/me/invoices"))
    run("community", "close", folder, "2026-11", "--accept", "retail_without_vat")
    saved_cents = json.loads(run("community", "money", folder, "m2", "--json"))["saved_cents"]
    assert saved_cents == pytest.approx(energy_cents - penalty_cents, abs=2)
    (statement,) = list_statements(folder, "m2")
    with browse(folder, "m2") as client:
        for path in (month, month.replace("month", "year"), "/me/invoices"):
            check(client, path, saved_cents)
        text = words_of(page := client.get(f"/me/invoices/{statement.number}"))
        assert f"Damages and fines {format_cents(penalty_cents)}" in text
        assert format_cents(-penalty_cents) not in text
        (link,) = lxml.html.fromstring(page.text).xpath("//*[@id='reasons']/a/@href")
        assert "period=2026-11" in link
        reasons = lxml.html.fromstring(client.get(link).text)
        assert reasons.xpath("//details[@id='standing'][@open]//section[@id='penalties']")
    with clicking(folder) as client:
        check(client, office_page, saved_cents)


def test_members_see_only_their_own_standing_and_the_office_sees_all(defaulted):
    total = f"{-read_standings(defaulted)['m2']['total_nano'] / 10**9:.2f}"
    assert "did not supply" in run("community", "standing", defaulted, "Ada Moser")
    with browse(defaulted, "m2", can_write=False) as client:
        text = words_of(client.get("/me/standing"))
        assert (total in text, "sold to Member m1" in text, "Ada" in text) == (True, True, False)
        switch_member(client, "m1")
        text = words_of(client.get("/me/standing?period=x"))
        assert ("Member m2 did not supply" in text, "Sun" in text) == (True, False)
        assert client.get("/office/members/m2/standing").status_code == 403
        site = client.app.state.site
        account = site.accounts.guest("office", Role.OPERATOR, "")
        client.cookies["session"] = site.accounts.begin_session(account, site.now_s())
        for path in ("/office/members/standing", "/office/members/m2/standing"):
            page = client.get(path).text
            assert (total in page, "Sun &lt;GmbH&gt;" in page, "<GmbH>" in page) == (
                True,
                True,
                False,
            )
    assert call("community", "standing", defaulted, "--period", "2026-10").code == 2


def test_a_late_last_day_refunds_damages_and_fees_without_an_approval(tmp_path):
    options = "--start", day(29), "--term", "wait=2h", "--rule", "handling_fee=0.10"
    folder = found_stepped_consortium(tmp_path, "bilateral", *options)
    configure(Office.open(folder), language='"en"', vat='"standard"')
    admit(folder, TABLE)
    deliver(folder, 29, 2.0)
    deliver(folder, 30, 0.1)
    first = read_standings(folder)
    run("community", "close", folder, "2026-11", "--accept", "retail_without_vat")
    admit(folder, TABLE.replace("30.11.2026;5", "29.11.2026;5"))
    run("community", "advance", folder, "2026-12-02T04:00")
    close(Office.open(folder), "2026-12", unlock(folder / KEY), day(64))
    require_explained_balances(folder)
    for member, standing in read_standings(folder).items():
        before, after = first[member]["days"][0], standing["days"][0]
        assert any(item["amount_nano"] for item in before["penalties"])
        assert not any(item["amount_nano"] for item in after["penalties"])
        statements = list_statements(folder, member)
        assert len(statements) == 2
        assert abs(sum(s.total_cents for s in statements) + standing["total_nano"] / CENT) <= 1
        assert {line.vat.category for line in statements[1].lines} == {"O"}
    documents = list_documents(folder, "m2")
    *_, refund = (line for d in documents for line in d.lines if line.item == "handling-fee")
    assert (refund.net_cents < 0, refund.vat.category) == (True, "S")
    assert "not a member" in run("community", "standing", folder, "m1", "--period", "2026-11")


def test_a_market_without_scores_has_no_standing(tmp_path):
    folder = found(tmp_path).folder
    assert "--market bilateral" in call("community", "standing", folder).err
    with browse(folder) as client:
        assert 'id="standing"' not in client.get("/me/standing").text


def test_an_office_cannot_invoice_huge_damages_without_a_second_validator(tmp_path):
    options = "--start", day(30), "--term", "wait=2h", "--rule", "joint_default=shared"
    folder = found_stepped_consortium(tmp_path, "bilateral", *options)
    admit(folder, TABLE.replace(";5\n", ";9000\n"))
    run("community", "instruct", folder, "m2", "--set", "contract_percent=0")
    run("community", "advance", folder, f"{day(29)}T13:00")
    sign_contract(folder, 30, 12, 5_000_000)
    deliver(folder, 30, 2.0)
    assert read_standings(folder)["m1"]["total_nano"] < -250 * 100 * CENT
    rejected = call("community", "close", folder, "2026-11")
    assert (rejected.code, "m1-1" in rejected.err) == (2, True)
    assert list_documents(folder, "m1") == []
    assert "fulfilment/m1/" in json.dumps(export_participant(folder / LEDGER, "m1"))
