"""A doubt about an amount or a payee stops its action, and ordinary data raises no question."""

from datetime import date
from shutil import copytree

import pytest
from tests.support.clock import move_clock
from tests.support.community_folder import ADA
from tests.support.questions import apply_after_stop
from tests.support.sepa_office import (
    ADA_IBAN,
    BEN_IBAN,
    NEW_IBAN,
    TABLE,
    build_office,
    close_month,
    configure,
    edit_members,
)
from tests.support.trading_community import day, day_file, found, run
from tests.support.trading_invoices import JANUARY, catch_up
from tests.support.web_forms import submit
from tests.unit.apps.web.office_client import clicking, press

from gridpact import Community
from gridpact.community.actions.billing.documents import ClosePeriod
from gridpact.community.actions.corrections.manual_rows import AddManualRow
from gridpact.community.actions.corrections.past_periods import CorrectPeriod
from gridpact.community.actions.members.edits import ImportMembers
from gridpact.community.actions.payments.opening_balances import SetOpeningBalances
from gridpact.community.actions.settings.settings_file import read_settings_text
from gridpact.community.billing.issue_log import DOCUMENTS
from gridpact.community.database.manual_rows import read_manual_rows
from gridpact.community.members.directory import read_people
from gridpact.community.office import SETTINGS, Office
from gridpact.core.errors import InputError

TODAY = date(2026, 8, 3)


@pytest.fixture(scope="module")
def billed(tmp_path_factory):
    office = build_office(tmp_path_factory.mktemp("june"))
    close_month(office, 6)
    return office.folder


@pytest.fixture
def office(billed, tmp_path):
    move_clock(TODAY)
    return Office.open(copytree(billed, tmp_path / "c"))


def import_table(office, text):
    (path := office.folder.parent / "new.csv").write_text(text, "utf-8")
    return ImportMembers(path)


def add_column(names, *cells):
    """Return the table with further cells in its header and in the rows of Ada, Sun and Ben."""
    rows = zip(TABLE.splitlines(), (names, *cells), strict=True)
    return "\n".join(f"{row};{cell}" for row, cell in rows)


def list_members(office):
    return [person.member for person in read_people(office.folder)]


SWAPPED = TABLE.replace(ADA_IBAN, "?").replace(BEN_IBAN, ADA_IBAN).replace("?", BEN_IBAN)


@pytest.mark.parametrize(
    ("table", "code"),
    [
        (TABLE.replace("Ada Moser", "Carl Huber"), "member_renamed"),
        (TABLE.replace("Ada Moser", "Carl Moser"), "member_renamed"),
        (TABLE.replace("Ada Moser", "Ada Huber").replace(ADA_IBAN, NEW_IBAN), "member_renamed"),
        (TABLE.replace(f"{ADA};Verbrauch", f"{ADA};beides"), "direction_added"),
        (SWAPPED, "bank_account_changed"),
        (add_column("UID", "", "ATU12345675", ""), "value_guessed"),
        (add_column("Teilnahmefaktor", "100", "100", "1"), "value_guessed"),
    ],
    ids=[
        "another person",
        "same surname",
        "namesake with another account",
        "new direction",
        "slipped IBANs",
        "no VAT status",
        "1 among 100s",
    ],
)
def test_a_doubtful_member_table_stops(office, table, code):
    action, before = import_table(office, table), list_members(office)
    apply_after_stop(office.folder, action, code)
    assert list_members(office) != before
    assert Community(office.folder).plan(action).questions == []


@pytest.mark.parametrize(
    "table",
    [
        TABLE.replace("Ada Moser", "Ada Kern"),
        TABLE.replace("Ada Moser", "A. Mooser"),
        TABLE.replace("Ada Moser", "Ada und Carl Moser"),
        TABLE.replace("Ada Moser", "Moser, Ada"),
        TABLE.replace(ADA_IBAN, NEW_IBAN),
        add_column("Teilnahmefaktor", "100", "100", "1 %"),
        add_column("USt-Status", "", "Landwirt", ""),
        f"{TABLE}\n4;Eva Roth;AT{9:031};Verbrauch;01.09.2026;;{NEW_IBAN};M-4;01.08.2026",
    ],
    ids=[
        "marriage",
        "spelling",
        "partner",
        "surname first",
        "another bank",
        "stated percent",
        "details follow later",
        "new member",
    ],
)
def test_an_ordinary_change_of_members_raises_no_question(office, table):
    before = list_members(office)
    Community(office.folder).apply(import_table(office, table))
    assert list_members(office) != before


def test_the_time_zone_of_settled_days_cannot_be_edited(office):
    Community(office.folder).apply(import_table(office, TABLE.replace("Moser", "Kern")))
    path = office.folder / SETTINGS
    text = path.read_text("utf-8")
    path.write_text(text.replace("Europe/Vienna", "Europe/London"), "utf-8")
    with pytest.raises(InputError, match="Europe/Vienna"):
        Office.open(office.folder)
    path.write_text(text, "utf-8")
    assert Office.open(office.folder).settings.time_zone == "Europe/Vienna"


def test_an_opening_balance_that_may_include_an_invoice_stops(office):
    earlier = SetOpeningBalances("Ada Moser;1", date(2026, 7, 2))
    Community(office.folder).apply(earlier, strict=True)
    later = SetOpeningBalances("Ben Kern;2", date(2026, 7, 3))
    apply_after_stop(office.folder, later, "opening_after_invoice")
    Community(office.folder).apply(later, strict=True)


def correct_june(office):
    configure(office, shared="{2026-01-01 = 13}")
    Community(office.folder).apply(CorrectPeriod("2026-06", ["prices"]))


def count_entered_rows(office):
    return sum(row.text == "Price" for row in read_manual_rows(office.folder))


def test_a_row_that_may_repeat_a_correction_stops(office):
    correct_june(office)
    Community(office.folder).apply(AddManualRow("Ada Moser", 300, "Bank fee"), strict=True)
    row = AddManualRow("Ada Moser", 50, "Price", "2026-06")
    apply_after_stop(office.folder, row, "correction_pending")
    assert count_entered_rows(office) == 1


def test_the_form_asks_before_it_adds_such_a_row(office):
    correct_june(office)
    values = {"member": "m1", "text": "Price", "amount": "0.5", "row_period": "2026-06"}
    with clicking(office.folder, today=TODAY) as client:
        page = submit(client, client.get("/office/corrections"), "Add the row", **values)
        assert 'data-finding="correction_pending"' in page.text
        assert count_entered_rows(office) == 0
        press(client, page, "Continue anyway")
    assert count_entered_rows(office) == 1


def test_the_settings_page_asks_before_it_offers_earlier_periods(office):
    stored = read_settings_text(office.folder).text
    line = "first_billed_day = 2026-06-01\n"
    (office.folder / "community.toml").write_text(line + stored, "utf-8")
    with clicking(office.folder, today=TODAY) as client:
        page = submit(client, client.get("/office/settings/file"), "Save", text=stored)
        assert 'data-finding="earlier_periods_offered"' in page.text
        assert Office.open(office.folder).settings.first_billed_day == date(2026, 6, 1)
        press(client, page, "Continue anyway")
    assert Office.open(office.folder).settings.first_billed_day is None


def test_the_page_of_the_bank_files_shows_an_iban_that_a_table_has_brought_back(office):
    edit_members(office, (ADA_IBAN, NEW_IBAN))
    edit_members(office)
    with clicking(office.folder, today=TODAY) as client:
        for path in ("/office/payments/files", "/office/closing/2026-06/run"):
            assert 'data-finding="table_reverts_member"' in client.get(path).text


def test_writing_missing_documents_again_asks_nothing(tmp_path):
    move_clock(TODAY)
    office, july = build_office(tmp_path), ClosePeriod("2026-07")
    apply_after_stop(office.folder, july, "earlier_period_open")
    (path := min((office.folder / DOCUMENTS / "2026-07").glob("*.pdf"))).unlink()
    Community(office.folder).apply(july)
    assert path.is_file()


def test_producers_prices_that_no_consumer_pays_stop_the_documents(tmp_path):
    move_clock(TODAY)
    office = build_office(tmp_path, add_column("Preis", "", "1", ""))
    apply_after_stop(office.folder, ClosePeriod("2026-06"), "price_below_cost")
    Community(office.folder).apply(ClosePeriod("2026-07"))


def test_a_social_tariff_stops_no_documents(tmp_path):
    move_clock(TODAY)
    office = build_office(tmp_path, add_column("Preis", "0", "", ""))
    assert [item.finding.code for item in Community(office.folder).list_questions()] == [
        "price_below_cost"
    ]
    Community(office.folder).apply(ClosePeriod("2026-06"))


def test_a_solar_plant_that_runs_at_night_stops_the_documents(tmp_path):
    folder = found(tmp_path, "auction", "--carbon", "300", "--start", day(28)).folder
    catch_up(folder, 31)
    for number in (28, 29, 30):
        path = day_file(tmp_path, day(number))
        text = path.read_text("utf-8").replace("01:00;1,000;0,000", "01:00;1,000;1,000")
        path.write_text(text, "utf-8")
        run("community", "import", folder, path)
    catch_up(folder, 45)
    move_clock(JANUARY)
    apply_after_stop(folder, ClosePeriod("2026-11"), "fuel_unknown")
