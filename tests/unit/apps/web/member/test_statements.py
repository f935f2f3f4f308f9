"""A member's own statements, and its amounts that are not invoiced yet."""

import shutil
from datetime import date

import lxml.html
import pytest
from tests.support.community_folder import KEY, TODAY, unlock
from tests.unit.apps.web.member.member_client import browse, switch_member
from tests.unit.apps.web.member.test_invoice_pages import pay
from tests.unit.apps.web.office_client import words_of

from gridpact.apps.web.credentials.accounts import Role
from gridpact.community.actions.billing.issuance.cancellation import cancel
from gridpact.community.office import Office


@pytest.fixture(scope="module")
def server(folder, tmp_path_factory):
    """A server in the year after the invoices, of which Ada has paid a part."""
    office = Office.open(shutil.copytree(folder, tmp_path_factory.mktemp("statements") / "c"))
    pay(office, "2026-0001", "20,00")
    with browse(office.folder, today=date(2027, 1, 5), can_write=False) as client:
        yield client


@pytest.fixture
def client(server):
    switch_member(server, "m1")
    return server


def test_the_account_statement_has_a_running_balance_that_is_carried_over(client):
    text = words_of(client.get("/me/statements?year=2026"))
    assert "Invoice 3 December 2026 · 2026-0001 · Balance €28.80 €28.80" in text
    assert "Balance €8.80 \N{MINUS SIGN}€20.00" in text
    assert "2026-0002" not in text
    assert "feed-in" not in text
    assert "On 5 January 2027, you owed the community €8.80." in words_of(
        client.get("/me/statements")
    )


def test_a_statement_without_a_saving_names_its_year(client):
    page = lxml.html.fromstring(client.get("/me/statements").text)
    assert "2026" in page.get_element_by_id("last-year").text_content()
    (note,) = page.xpath("//section[@class='card']/p[last()]/text()")
    assert "2027" in note


def test_a_producer_also_gets_its_annual_statement(client):
    switch_member(client, "m2")
    text = words_of(client.get("/me/statements?year=2026"))
    assert "2026-0002 · Energy 240.000 kWh" in text
    assert "Owed to you on 31 December 2026 €24.00" in text
    assert "2026-0001" not in text
    assert text.count("Saved after fees") == 1


@pytest.mark.parametrize(("member", "name"), [("m1", "account"), ("m2", "feed-in")])
def test_the_pdf_is_the_one_that_the_office_has(client, member, name):
    switch_member(client, member)
    own = client.get(f"/me/statements/2026-{name}.pdf").content
    site = client.app.state.site
    office = site.accounts.guest("treasurer", Role.OPERATOR, "")
    client.cookies["session"] = site.accounts.begin_session(office, site.now_s())
    section = "accounts" if name == "account" else "producers"
    assert own.startswith(b"%PDF")
    assert own == client.get(f"/office/reports/2026/{section}/{member}.pdf").content


@pytest.mark.parametrize(
    "path",
    ["?year=2025", "?year=2028", "?year=x", "/2026-feed-in.pdf", "/2025-account.pdf", "/m2.pdf"],
)
def test_a_statement_that_the_member_does_not_have_is_not_found(client, path):
    assert client.get(f"/me/statements{path}").status_code == 404


@pytest.mark.parametrize(
    ("member", "label", "amount"), [("m1", "Costs", "€0.96"), ("m2", "Earnings", "€0.80")]
)
def test_only_days_after_the_last_invoice_count_so_far(client, member, label, amount):
    switch_member(client, member)
    assert f"8.0 kWh {amount} {label} so far {amount}" in words_of(client.get("/me/invoices"))
    expected = f"1 December 2026 · {label} so far, without fees and VAT {amount}"
    assert expected in words_of(client.get("/me"))


def test_a_cancelled_period_is_not_invoiced_again_yet(folder, tmp_path):
    office = Office.open(shutil.copytree(folder, tmp_path / "c"))
    for number in ("2026-0001", "2026-0002"):
        cancel(office, number, unlock(office.folder / KEY), TODAY)
    with browse(office.folder) as client:
        assert "248.0 kWh €29.76 Costs so far" in words_of(client.get("/me/invoices"))
