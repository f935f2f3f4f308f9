"""Pages and invoices of a community with a gas-fired unit and a series that has gaps.

On 30 November, five homes take 1 kWh an hour. Five solar plants together feed in 1 kWh an hour,
and so does the gas-fired unit. The grid supplies the other 3 kWh.
"""

from datetime import UTC, date
from unittest.mock import Mock

import pytest
from msgspec.structs import replace
from pypdf import PdfReader
from tests.support import trading_community as small
from tests.support.community_folder import ADA
from tests.support.sepa_office import configure
from tests.support.site_client import connect
from tests.support.trading_invoices import find_pdf, list_documents
from tests.unit.apps.web.member.member_client import browse
from tests.unit.apps.web.office_client import words_of

from gridpact.apps.sites.folder import open_site
from gridpact.apps.web.market.charts import plot_carbon
from gridpact.apps.web.market.day import MarketDay
from gridpact.apps.web.market.intensity import DayFactors, mix_plants
from gridpact.apps.web.market.privacy import has_anonymous_fuels
from gridpact.apps.web.market.reader import MarketReader
from gridpact.community.billing.carbon_sources import read_grid_sources
from gridpact.community.billing.member_carbon import compute_footprint
from gridpact.community.office import Office
from gridpact.community.views.energy.types import Slot, SlotQuality
from gridpact.core.text.translation import Translator
from gridpact.ledger.carbon.days import CarbonDay
from gridpact.ledger.carbon.intensities import Intensities
from gridpact.ledger.settlement.carbon import NO_CARBON

POINTS = [f"{ADA[:-2]}{number}" for number in range(10, 21)]
SERIES = "<b>#x_y & $z"


def build_community(parent):
    rows = ["Name;Straße;Zählpunkt;Richtung;Anlage (kWp);technology;CO2 g/kWh"]
    rows += [f"Home {n};Ahornweg {n};{p};Verbrauch;;;" for n, p in enumerate(POINTS[:5], 1)]
    roofs = enumerate(POINTS[5:10], 1)
    rows += [f"Roof {n};Feldweg {n};{p};Erzeugung;1;pv-rooftop;" for n, p in roofs]
    rows += [f"Unit;Feldweg 9;{POINTS[10]};Erzeugung;2;gas;600"]
    options = "--start", small.day(30), "--term=wait=2h", "--carbon", 300
    office = small.found(parent, "auction", *options, table="\n".join(rows))
    folder = configure(office, language='"en"').folder
    small.run("community", "terms", folder, "carbon=400", "--from", small.day(30))
    series = parent / f"{SERIES}.csv"
    values = [f"2026-11-30T{hour:02}:00+01:00,100000" for hour in range(6, 24)]
    series.write_text("\n".join(["start,mg_per_kwh", *values]), "utf-8")
    readings = parent / "day.csv"
    energies = ";".join(["1,000"] * 5 + ["0,200"] * 5 + ["1,000"])
    lines = [f"30.11.2026 {hour:02}:00;{energies}" for hour in range(24)]
    readings.write_text("\n".join([";".join(["Zeit", *POINTS]), *lines]), "utf-8")
    small.run("community", "advance", folder, "2026-12-01T00:30")
    small.run("community", "import", folder, series, readings)
    small.run("community", "advance", folder, "2026-12-01T04:00")
    small.run("community", "close", folder, "2026-11")
    return folder


@pytest.fixture(scope="module")
def folder(tmp_path_factory):
    return build_community(tmp_path_factory.mktemp("carbon"))


def visit(folder, *, is_demo):
    site = open_site(folder, is_demo=is_demo)
    with connect(site) as client:
        page = client.get("/")
        state = MarketReader(site.folder).read(site.folder.read_time(0))
    site.accounts.close()
    return page, state


def test_streets_have_the_stored_energies_and_a_visitor_learns_nothing_of_one_unit(folder):
    page, state = visit(folder, is_demo=True)
    carbon = state.details.streets
    # The grid has 400 g for six hours and 100 g for 18, and half of the local power is from gas.
    assert carbon.grid_g_per_kwh == 175
    assert carbon.streets == [("Ahornweg", round(0.4 * 300 + 0.6 * 175))]
    assert carbon.sources == ([SERIES], 24, 6)
    assert (state.has_fuel, state.carbon.grid_mg_per_kwh) == (True, 400_000)
    assert "&lt;b&gt;#x_y" in page.text
    assert visit(folder, is_demo=False)[1].details.streets is None


def test_the_members_page_has_the_invoices_carbon_and_names_the_series_and_its_gaps(folder):
    (invoice,) = list_documents(folder, "m1")
    pages = PdfReader(find_pdf(folder, invoice)).pages
    printed = " ".join(word for page in pages for word in page.extract_text().split())
    with browse(folder, "m1") as client:
        page = client.get("/me?period=month&day=2026-11-30")
    assert SERIES not in page.text
    assert all(part in words_of(page) for part in ("#x_y", "6 of 24", "5.4 kg"))
    assert "5.4 kg" in printed


def test_untraced_energy_is_estimated_unless_it_may_be_from_a_fuel(folder):
    view = Office.open(folder).view
    traced = date(2026, 11, 30), 9_600, 14_400

    def compute(bought_wh, factor=None):
        return compute_footprint(view, "m1", [traced, (date(2026, 12, 1), bought_wh, 1000)], factor)

    own = compute_footprint(view, "m1", [traced], None)
    assert (own.mass_ug, own.is_estimated, own.market_based_ug) == (5_400_000_000, False, None)
    # The day's term is 400 g/kWh, and the office's setting replaces it.
    assert compute(0)[:3] == (5_800_000_000, True, ["2026-11-30"])
    assert compute(0, lambda _: 100_000).mass_ug == 5_500_000_000
    assert compute(1) == own._replace(unknown_days=[date(2026, 12, 1)])
    assert compute_footprint(view, "m1", [(date(2026, 12, 1), 1, 1000)], None) is None


def test_a_day_without_a_record_counts_as_lacking_the_series():
    entries = {
        "carbon/m1/2026-11-01": replace(NO_CARBON, lines=24),
        "carbon-day/lv/2026-11-02": CarbonDay(1, 1, "", 24, 24, []),
        "carbon-day/lv/2026-11-03": CarbonDay(1, 1, "station", 24, 5, []),
    }
    state = Mock(get=lambda key, _: entries.get(key))
    days = [f"2026-11-0{number}" for number in (1, 2, 3)]
    assert read_grid_sources(state, "lv", "m1", days) == (["station"], 72, 53)
    assert not read_grid_sources(state, "lv", "m1", days[:2]).names


def make_slot(start_s=0, import_wh=0, export_wh=0, bought_wh=0):
    energies = import_wh, export_wh, bought_wh, bought_wh
    return Slot(start_s, start_s + 3600, *energies, 0, 0, 0, SlotQuality.MEASURED)


def test_the_curve_mixes_each_slots_plants_with_its_import():
    sellers = {"gas": make_slot(export_wh=100), "sun": make_slot(export_wh=300)}
    plants = mix_plants(sellers, {"gas": 600_000}, 0, is_complete=True)
    assert plants == 150_000
    assert mix_plants(sellers, {"gas": 600_000}, 0, is_complete=False) is None
    series = Intensities("station", bytes(32), 0, 3600, [50_000, None])
    factors = DayFactors(350_000, 0, series, {0: plants, 3600: plants, 7200: None})
    slots = [make_slot(start_s, 800, 400, 400) for start_s in (0, 3600, 7200)]
    means = [factors.compute_means([slot], is_complete=False) for slot in slots]
    assert means == [(100, 50), (250, 350), None]
    assert factors.compute_means(slots, is_complete=False) == (175, 200)
    assert factors.count_sources(slots) == (["station"], 3, 2)
    day = MarketDay(date(1970, 1, 1), UTC, is_complete=False, measured=slots)
    assert plot_carbon(day, (), factors, Translator("en")).y_ticks[-1] >= 350


@pytest.mark.parametrize(
    ("fuels", "burning", "others", "may_show"),
    [(0, 0, 3, True), (1, 0, 9, False), (5, 4, 9, False), (5, 5, 4, False), (5, 5, 5, True)],
)
def test_a_mix_reveals_neither_few_fuels_nor_few_other_plants(fuels, burning, others, may_show):
    with_fuel = [f"gas{number}" for number in range(fuels)]
    sellers = with_fuel[:burning] + [f"sun{number}" for number in range(others)]
    assert has_anonymous_fuels(with_fuel, sellers) is may_show
