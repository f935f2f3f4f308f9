"""An invoice has one note on the comparison and one on carbon, on a page with its rows."""

import re
import shutil
from dataclasses import replace
from datetime import date
from types import SimpleNamespace

import msgspec
import pytest
from pypdf import PdfReader
from tests.support.community_folder import new_office
from tests.support.document_cases import INVOICE
from tests.support.sepa_office import configure
from tests.support.trading_community import run
from tests.support.trading_invoices import (
    catch_up,
    find_pdf,
    list_documents,
    offer_premium,
    report,
    start,
    trade,
)

from gridpact import Community
from gridpact.community.actions.billing.issuance.issue import total_nano
from gridpact.community.actions.billing.issuance.lost_documents import Sources
from gridpact.community.billing.carbon_note import note_carbon, restore_earlier_wording
from gridpact.community.billing.compared_energy import ComparedEnergy
from gridpact.community.billing.comparison_note import note_comparison
from gridpact.community.billing.drafts import note_estimates
from gridpact.community.invoicing.pdf import write_pdf
from gridpact.community.invoicing.received_pdf import read_pdf
from gridpact.community.invoicing.types import Day
from gridpact.community.modes.lookup import get_mode
from gridpact.community.office import SETTINGS, Office
from gridpact.community.tariffs.prices import Comparison
from gridpact.core.codec import sha256
from gridpact.core.text.translation import Translator

OCTOBER, NOVEMBER = date(2026, 10, 5), date(2026, 11, 1)
WINDOWS = "08:00-11:00 retail=42 feed_in=12 network_fee=8; 13:00-15:00 retail=25"


def list_figures(text):
    return re.findall(r"[\u2212-]?\d+[.,]\d+", text)


@pytest.mark.parametrize(
    ("parts", "figures"),
    [
        ([(NOVEMBER, 1000, 319_999)], ["32.00", "5.00"]),
        ([(NOVEMBER, 1000, 281_250)], ["28.125", "5.00"]),
        ([(NOVEMBER, 2000, 200_000), (NOVEMBER, 1000, 400_000)], ["26.67", "5.00"]),
        ([(OCTOBER, -900, 400_000), (NOVEMBER, 1000, 200_000)], ["20.00", "5.00"]),
        ([(OCTOBER, -1000, 400_000), (OCTOBER, 3000, 200_000)], ["25.00", "5.00"]),
    ],
)
def test_the_comparison_is_one_rounded_price_within_the_real_ones(parts, figures):
    compared = [ComparedEnergy(day, wh, Comparison(price, 0, 49_999)) for day, wh, price in parts]
    translator = Translator("en", "AT", "EUR")
    note = note_comparison("invoice", compared, NOVEMBER, translator, is_between_members=False)
    assert list_figures(note) == figures


@pytest.fixture(scope="module")
def traded(tmp_path_factory):
    options = "--carbon", 200, "--certificates", "granular", "--term", f"time_of_day={WINDOWS}"
    folder = start(tmp_path_factory.mktemp("traded"), "auction", *options)
    offer_premium(folder)
    trade(folder, 30, 12)
    report(folder, 29)
    trade(folder, 31)
    report(folder, 30)
    trade(folder, 31, 12)
    catch_up(folder, 33, 1)
    return folder


@pytest.mark.parametrize("language", ["de", "en"])
def test_every_page_of_a_market_with_all_features_has_rows(traded, tmp_path, language):
    folder = shutil.copytree(traded, tmp_path / "c")
    configure(Office.open(folder), language=f'"{language}"')
    run("community", "close", folder, "2026-11", "--accept", "retail_without_vat")
    for member in ("m1", "m2", "m3", "m4"):
        for document in list_documents(folder, member):
            for page in PdfReader(find_pdf(folder, document)).pages:
                text = " ".join(page.extract_text().split())
                assert any(line.what[:15] in text for line in document.lines)
    (invoice,) = list_documents(folder, "m3")
    assert len(invoice.compared_parts) == 3
    assert any(line.item == "certificates" for line in invoice.lines)
    _, carbon, comparison = invoice.notes  # The first says that the rows have mean prices.
    # Ben took 32 kWh from the grid, at 200 g each.
    assert [figure.replace(",", ".") for figure in list_figures(carbon)] == ["6.4", "6.4"]
    assert len(list_figures(comparison)) == 2


def test_the_page_names_the_invoices_mean_price(traded, tmp_path):
    folder = shutil.copytree(traded, tmp_path / "c")
    run("community", "close", folder, "2026-11", "--accept", "retail_without_vat")
    (invoice,) = list_documents(folder, "m3")
    saving = Community(folder).summarize_money("m3", NOVEMBER, date(2026, 11, 30)).saving
    assert len(saving.retail_micro_per_kwh) > 1
    on_page = list_figures(" ".join(map(str, saving.describe("ct/kWh"))))[0]
    assert float(on_page) == float(list_figures(invoice.notes[-1])[0].replace(",", "."))


def test_carbon_of_readings_that_were_not_measured_is_not_called_traced(traded):
    mode = get_mode(Office.open(traded))
    days = [Day(date(2026, 11, 29), 8000, 16_000)]
    (measured,) = mode.list_notes("m3", "invoice", [], days, [])
    estimated, _ = mode.list_notes("m3", "invoice", [], days, [note_estimates(1, 1)])
    assert list_figures(str(estimated)) == list_figures(str(measured))
    assert str(estimated) != str(measured)


def test_carbon_covers_the_days_that_are_not_traced(traded):
    days = [Day(NOVEMBER, 5000, 10_000), Day(date(2026, 11, 29), 8000, 16_000)]
    note = note_carbon(Office.open(traded), "m3", days)
    assert list_figures(str(note))[0] == "5.2"


def test_without_a_factor_an_invoice_states_no_carbon(tmp_path):
    office, days = Office.open(start(tmp_path)), [Day(NOVEMBER, 5000, 10_000)]
    assert note_carbon(office, "m1", days) is None
    path = office.folder / SETTINGS
    path.write_text("grid_co2_g_per_kwh = 300\n" + path.read_text("utf-8"), "utf-8")
    assert note_carbon(Office.open(office.folder), "m1", days).parameters == {"mass": 3}


@pytest.mark.parametrize(
    ("language", "earlier"),
    [
        ("en", "CO2 of your consumption: 3.1 kg estimated."),
        ("de", "CO2 Ihres Verbrauchs: 3,1 kg geschätzt."),
    ],
)
def test_a_figure_for_the_grid_alone_gets_back_its_earlier_wording(tmp_path, language, earlier):
    office, days = new_office(tmp_path), [Day(NOVEMBER, 5000, 10_000)]
    office = office.with_settings(msgspec.structs.replace(office.settings, grid_co2_g_per_kwh=310))
    note = Translator(language).render(note_carbon(office, "m1", days))
    assert note != earlier
    draft = replace(INVOICE, language=language, notes=(note, "Thanks."))
    assert restore_earlier_wording(draft).notes == (earlier, "Thanks.")


def test_a_lost_document_with_earlier_wordings_is_proved_by_its_pdf():
    draft = replace(INVOICE, number="2026-0017", reference="RF", closing=("Thanks",), notes=("A",))
    issued = replace(draft, notes=("For 4 kWh: Compared with 31.9999 ct/kWh.", "Another note."))
    content = sha256(msgspec.json.encode(issued))
    entry = SimpleNamespace(content=content, total_nano=total_nano(issued))
    assert Sources([]).prove(entry, draft, []) is None
    pdf = read_pdf("invoice.pdf", write_pdf(issued))
    assert Sources([pdf]).prove(entry, draft, []) == issued
