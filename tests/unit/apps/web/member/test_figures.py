"""A member's month has one price, one saving and one mass of carbon, wherever they are shown.

The community charges 20 % of VAT and a monthly fee. Ben (m3) only buys; Ada (m1) also sells.
"""

import re
from dataclasses import replace
from datetime import date
from random import Random

import lxml.html
import pytest
from msgspec import UNSET
from pypdf import PdfReader
from tests.support import seller_invoices
from tests.support.community_folder import ADA, SUN, day_file, new_office, take
from tests.support.contract_market import new_market, sign_contract
from tests.support.sepa_office import configure
from tests.support.tariff_settings import close_period
from tests.support.trading_community import day, found, run
from tests.support.trading_invoices import (
    TABLE,
    find_pdf,
    invoice_november,
    list_documents,
    trade,
    write_day,
)
from tests.unit.apps.web.member.member_client import browse
from tests.unit.apps.web.office_client import clicking, words_of

from gridpact.apps.web.member.prices import Charges
from gridpact.community.invoicing.labels import summarize
from gridpact.community.office import Office
from gridpact.community.views.snapshot import CommunitySource
from gridpact.community.views.summary.documents import explain_saving
from gridpact.core.model.certificates import DailyUse
from gridpact.core.text.translation import Translator
from gridpact.ledger.certificates.keys import use_key

MONTH, YEAR = (f"/me?period={length}&day=2026-11-30" for length in ("month", "year"))
DAY = "/me?day=2026-11-30"
RETAIL_CENTS, NETWORK_FEE_CENTS, WITH_VAT = 32, 5, 1.2


@pytest.fixture(scope="module")
def folder(tmp_path_factory):
    table = TABLE.replace("Old Mill", "Ada Moser")
    options = "--start", day(30), "--term=wait=6h", "--carbon", 200
    office = found(tmp_path_factory.mktemp("figures"), "auction", *options, table=table)
    configure(office, language='"en"', vat='"standard"', fee_per_month=0.25)
    trade(office.folder, 31, 1)
    path = write_day(office.folder.parent, 30)
    # In two hours, Ada feeds in more than she takes.
    path.write_text(path.read_text("utf-8").replace(";0,500", ";3,000", 2), "utf-8")
    run("community", "import", office.folder, path, "--accept", "gross_values")
    trade(office.folder, 31, 7)
    run("community", "close", office.folder, "2026-11", "--accept", "retail_without_vat")
    return office.folder


@pytest.mark.parametrize(("member", "count"), [("m3", 1), ("m1", 2)])
def test_every_page_has_the_figures_of_the_invoice(folder, member, count):
    documents = list_documents(folder, member)
    invoice = documents[0]
    assert len(documents) == count
    assert any(line.is_fee for line in invoice.lines)
    energy = [line for line in invoice.lines if line.is_energy]
    net_cents = sum(line.energy_wh * line.price_micro for line in energy) / invoice.energy_wh / 1e4
    price = f"{(net_cents + NETWORK_FEE_CENTS) * WITH_VAT:.1f} ct/kWh"
    elsewhere = invoice.energy_wh / 1000 * (RETAIL_CENTS - NETWORK_FEE_CENTS) * WITH_VAT
    sales_cents = sum(note.total_cents - note.elsewhere_cents for note in documents[1:])
    saving = Translator("en").format_cents(round(elsewhere) - invoice.total_cents + sales_cents)

    pages = PdfReader(find_pdf(folder, invoice)).pages
    texts = {"pdf": " ".join(word for page in pages for word in page.extract_text().split())}
    carbon = re.search(r"[\d.]+ kg", texts["pdf"])[0]
    expected = {
        MONTH: (price, saving, f"CO₂ {carbon}"),
        YEAR: (price, saving, f"CO₂ {carbon}"),
        DAY: (price, f"CO₂ {carbon}"),
        "/me/trading?side=buy&day=2026-11-30": (price,),
        f"/me/invoices/{invoice.number}": (price, saving, carbon),
        "/me/invoices": (saving,),
        "/me/statements?year=2026": (saving,),
    }
    with browse(folder, member) as client:
        texts |= {path: words_of(client.get(path)) for path in expected}
        assert 'id="corrected"' not in client.get(MONTH).text
    with clicking(folder) as client:
        for path in (f"/office/members/{member}", "/office/gains"):
            texts[path] = words_of(client.get(path))
            expected[path] = (saving,)
    expected["pdf"] = price, saving
    missing = [
        (path, item) for path in expected for item in expected[path] if item not in texts[path]
    ]
    assert missing == []


def test_the_market_based_carbon_is_that_of_the_retired_certificates(tmp_path):
    folder = invoice_november(tmp_path, "--carbon", 200)
    view = Office.open(folder).view
    uses = [view.get(use_key("m1", str(day(number))), DailyUse) for number in (29, 30)]
    uncovered_wh = sum(sum(use.used_wh) - sum(use.retired_wh) for use in uses)
    with browse(folder) as client:
        page = lxml.html.fromstring(client.get(MONTH).text)
    assert (
        f"{uncovered_wh * 200 / 1e6:.1f} kg"
        in page.get_element_by_id("market-based").text_content()
    )


def test_no_carbon_is_shown_without_a_factor(tmp_path):
    office = new_office(tmp_path)
    take(office, day_file(tmp_path, date(2026, 11, 3)))
    with browse(office.folder) as client:
        assert " kg" not in words_of(client.get("/me"))


def test_the_rows_of_a_saving_add_up_to_what_its_document_states(folder):
    money = CommunitySource(folder).read().money
    for document, count in zip(list_documents(folder, "m1"), (3, 2), strict=True):
        rows = explain_saving(document, money.compare_document("m1", document))
        assert (sum(cents for _, cents in rows), len(rows)) == (document.saved_cents, count)


def test_an_invoice_of_an_earlier_release_keeps_its_comparison_before_fees(folder):
    (invoice,) = list_documents(folder, "m3")
    english = Translator("en")
    text = " ".join(summarize(replace(invoice, network_fee_micro_per_kwh=UNSET), english))
    assert english.format_cents(invoice.elsewhere_cents - invoice.energy_cents) in text


def test_january_shows_the_saving_of_last_year(tmp_path):
    table = f"Name;Zählpunkt;Richtung;von\nAda;{ADA};Verbrauch;31.12.2025\n"
    office = new_office(tmp_path, f"{table}Sun;{SUN};Erzeugung;31.12.2025\n")
    office = configure(office, vat='"standard"')
    days = date(2025, 12, 31), date(2026, 1, 1)
    take(office, *(day_file(tmp_path, when) for when in days))
    invoice, _ = close_period(office, "2025-12")
    saving = Translator("en").format_cents(invoice.saved_cents)
    with browse(office.folder, today=invoice.issued) as client:
        assert f"2025: {saving} (December 2025, " in words_of(client.get("/me/statements"))
        # The price is 12 cents with VAT and 5 for the grid, both before and after invoicing.
        for when in days:
            assert words_of(client.get(f"/me?day={when}")).count("19.4 ct/kWh") == 2
    with clicking(office.folder, today=invoice.issued) as client:
        assert f"2025 {saving} after fees" in words_of(client.get("/office/members/m1?year=2025"))
        assert "2026 €1.01 before fees" in words_of(client.get("/office/members/m1"))


def test_the_office_opens_a_member_on_the_last_year_with_energy(tmp_path):
    table = f"Name;Zählpunkt;Richtung;von\nAda;{ADA};Verbrauch;31.12.2025\n"
    office = new_office(tmp_path, f"{table}Sun;{SUN};Erzeugung;31.12.2025\n")
    take(office, day_file(tmp_path, date(2025, 12, 31)))
    invoice, _ = close_period(office, "2025-12")
    assert invoice.issued.year > 2025
    with clicking(office.folder, today=invoice.issued) as client:
        page = client.get("/office/members/m1")
    assert '?year=2025" aria-current' in page.text
    assert f"/documents/{invoice.number}.pdf" in page.text


def test_corrected_readings_weight_the_price_and_the_network_fee(tmp_path):
    table = f"Name;Zählpunkt;Richtung;von;bis\nAda;{ADA};Verbrauch;31.10.2026;01.11.2026\n"
    office = new_office(tmp_path, f"{table}Sun;{SUN};Erzeugung;31.10.2026;01.11.2026\n")
    office = configure(office, vat='"standard"', shared="{2026-01-01 = 12, 2026-11-01 = 20}")
    days = date(2026, 10, 31), date(2026, 11, 1)
    take(office, *(day_file(tmp_path, when) for when in days))
    first, _ = close_period(office, "2026-10")
    take(office, day_file(tmp_path, days[0], sun=0.5))
    price = f"{(0.5 * 12 + 20) / 1.5 * WITH_VAT + NETWORK_FEE_CENTS:.1f} ct/kWh"

    def check_pages():
        with browse(office.folder, today=date(2026, 12, 3)) as client:
            assert price in words_of(client.get(YEAR))
            assert 'id="corrected"' in client.get("/me?period=month&day=2026-10-31").text

    check_pages()
    invoice, _ = close_period(office, "2026-11")
    check_pages()
    saving = CommunitySource(office.folder).read().money.compare_document("m1", invoice)
    energy_kwh = first.energy_wh / 2 / 1000
    assert [cents for _, cents in explain_saving(invoice, saving)] == [
        energy_kwh * RETAIL_CENTS,
        -energy_kwh * NETWORK_FEE_CENTS,
        -invoice.total_cents,
    ]


def test_the_price_by_contract_has_the_vat_of_each_seller(tmp_path):
    office = new_market(tmp_path, seller_invoices.TABLE)
    sign_contract(office, "Ben", 25, 10, seller="Sol", **seller_invoices.LAST_DAYS)
    sign_contract(office, "Ben", 25, 9, **seller_invoices.LAST_DAYS)
    seller_invoices.import_all(office)
    price = f"{(10 * WITH_VAT + 9) / 2 + NETWORK_FEE_CENTS:.1f} ct/kWh"
    with browse(office.folder, "m3") as client:
        assert words_of(client.get(MONTH)).count(price) == 2
        close_period(office, seller_invoices.PERIOD)
        assert words_of(client.get(MONTH)).count(price) == 2


def test_removing_the_charges_restores_any_net_price():
    rng = Random(1)
    for _ in range(1000):
        charges = Charges(rng.randint(-90_000, 90_000), rng.randint(0, 270))
        net = rng.randint(-100_000, 900_000)
        assert charges.remove(charges.add(net)) == net
