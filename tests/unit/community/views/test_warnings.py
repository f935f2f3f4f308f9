"""A command warns of what it has just found, and the status keeps what lasts."""

import json
from collections import Counter
from datetime import UTC, date, datetime, time, timedelta
from zoneinfo import ZoneInfo

import pytest
from tests.support.clock import move_clock
from tests.support.community_folder import join, new_office
from tests.support.folder_templates import copy_office
from tests.support.front_ends import open_front_end
from tests.support.searches import search, sized
from tests.support.sepa_office import (
    ADA_IBAN,
    BEN_IBAN,
    SUN_IBAN,
    TABLE,
    build_office,
    close_month,
)
from tests.support.tariff_settings import edit_settings, time_table
from tests.support.trading_community import run

from gridpact import Community
from gridpact.community.actions.payments.bank_files import CreateBankFiles
from gridpact.community.actions.payments.shares import SetShares
from gridpact.community.actions.questions import LeaveAsItIs
from gridpact.community.billing.issue_log import issued_documents
from gridpact.community.database.opening_balances import make_account_reference
from gridpact.community.office import SETTINGS, Office
from gridpact.community.payments.balances import dues, read_all_batches
from gridpact.community.views.questions import check_questions, list_plain_questions

ZONE = ZoneInfo("Europe/Vienna")
PLANT_IBANS = SUN_IBAN, "DE89370400440532013000", "DE02120300000000202051"


@pytest.fixture(autouse=True)
def skip_pdfs(monkeypatch):
    monkeypatch.setattr("gridpact.community.billing.pdf_files.write_pdf", lambda *_, **__: b"%PDF")


def list_ids(office):
    return [question.id for question in list_plain_questions(Office.open(office.folder))]


def list_warnings(office, action):
    findings = Community(office.folder).apply(action).findings
    return [finding.code for finding in findings if finding.level != "note"]


def name_point(number):
    return f"AT{number:031}"


def found_with_plants(folder):
    """Three households have a plant with its own connection. Ben leaves after January."""
    rows = ["Name;Zählpunkt;Richtung;von;bis;IBAN;Mandatsdatum"]
    for number, iban in enumerate(PLANT_IBANS, 1):
        for point, direction in ((number, "Verbrauch"), (number + 5, "Erzeugung")):
            rows.append(
                f"Farm {number};{name_point(point)};{direction};01.01.2026;;{iban};01.01.2026"
            )
    rows.append(f"Ada Moser;{name_point(4)};Verbrauch;01.01.2026;;{ADA_IBAN};")
    rows.append(f"Ben Kern;{name_point(5)};Verbrauch;01.01.2026;31.01.2026;{BEN_IBAN};")
    return edit_settings(new_office(folder, "\n".join(rows)), creditor_id='"AT61ZZZ01234567890"')


def write_month(path, first_day, next_month):
    hour, end = (
        datetime.combine(day, time(), ZONE).astimezone(UTC) for day in (first_day, next_month)
    )
    points = [point for point in range(1, 9) if point != 5 or first_day.month == 1]
    lines = ["meter,start,import_wh,export_wh"]
    while hour < end:
        local = hour.astimezone(ZONE)
        for point in points:
            cells = f",{2000 * (10 <= local.hour < 14)}" if point > 5 else "500,"
            lines.append(f"{name_point(point)},{local.isoformat()},{cells}")
        hour += timedelta(hours=1)
    path.write_text("\n".join(lines) + "\n")
    return path


def write_statement(path, day, rows):
    lines = [f"{day},{cents / 100:+.2f},{text},{iban}" for cents, text, iban in rows]
    path.write_text("\n".join(["Date,Amount,Text,Partner IBAN", *lines, ""]))
    return path


@search
def test_no_answered_warning_returns_within_a_year(tmp_path):
    office, warnings = found_with_plants(tmp_path), []

    def command(name, *arguments):
        printed = run("community", *name.split(), office.folder, *arguments)
        warnings.extend((name, line) for line in printed.splitlines() if line.startswith("! "))
        return printed

    months = sized(3, 12)
    for month in range(1, months + 1):
        first_day, next_month = date(2026, month, 1), date(2026 + month // 12, month % 12 + 1, 1)
        move_clock(next_month.replace(day=3))
        accept = ("--accept", "gross_values") if month == 1 else ()
        command("import", write_month(tmp_path / "readings.csv", first_day, next_month), *accept)
        assert list_ids(office) == []
        command("close", f"{first_day:%Y-%m}")
        command("bank sepa")

        move_clock(day := next_month.replace(day=25))
        batches = (batch for batch in read_all_batches(office) if batch.day > next_month)
        rows = [
            (item.cents, item.reference, item.iban) for batch in batches for item in batch.items
        ]
        rows.append((1000, "Standing order", ADA_IBAN))
        if month == 1:
            (invoice,) = (item for _, member, item in issued_documents(office) if member == "m5")
            rows.append((invoice.due_cents + 5, invoice.reference, BEN_IBAN))
        command("bank import", write_statement(tmp_path / "bank.csv", day, rows))
        (entry,) = json.loads(command("bank list", "--unmatched", "--json"))["unmatched"]
        assert entry["suggested_members"] == ["m4"]
        command("bank assign", f"{entry['id']}=m4")

    status = command("status")
    # Each plant and the overpayment are named once, and so is each transfer of the standing order.
    assert Counter(name for name, _ in warnings) == {"import": 3, "bank import": 1 + months}, (
        warnings
    )
    assert len(set(warnings)) == len(warnings)
    assert "Ben Kern gets 0.05 EUR" in status


@pytest.mark.parametrize("key", ["grid_import", "grid_export"])
@pytest.mark.parametrize(
    ("common", "night", "is_asked"),
    [
        ("0", "", True),
        ("20", "", False),
        ("{2026-11-15 = 20}", "", True),
        ("0", "KEY = 20", False),
        ("0", 'KEY = 20\nweekdays = ["sun"]', True),
        ("0", "KEY = 20\nlast_day = 2026-11-15", True),
    ],
)
def test_a_grid_price_for_some_hours_is_a_question(office, key, common, night, is_asked):
    path = office.folder / SETTINGS
    path.write_text(path.read_text().replace("\ndelivered =", f"\n{key} = {common}\ndelivered ="))
    tables = time_table("day", "07:00-20:00", more=f"{key} = 30")
    tables += time_table("night", "20:00-07:00", more=night.replace("KEY", key))
    office = edit_settings(office, tables)
    codes = [finding.code for finding in check_questions(office, "2026-11")]
    assert codes == (["grid_price_partial"] if is_asked else [])
    if is_asked:
        Community(office.folder).apply(LeaveAsItIs(f"hours:{key}"))
    assert list_ids(office) == check_questions(office, "2026-11") == []


def test_the_share_of_a_late_successor_waits_for_the_first_invoice(tmp_path):
    office = copy_office(build_office, tmp_path)
    close_month(office, 6)
    join(office, f"{TABLE}\n4;Eva Roth;{name_point(9)};Verbrauch;30.06.2026;;;;")
    list_warnings(office, SetShares("Eva Roth;50", date(2026, 6, 30)))
    assert "debit_not_announced" not in list_warnings(office, CreateBankFiles())
    assert [due.cents for due in dues(office) if due.carried_from] == [5000]


@pytest.mark.parametrize("cents", [-100, 100])
def test_a_known_iban_suggests_a_member_without_documents(tmp_path, cents):
    office = copy_office(build_office, tmp_path)
    path = write_statement(tmp_path / "bank.csv", "2026-06-10", [(cents, "Advance", SUN_IBAN)])
    assert "E1=m2" in run("community", "bank", "import", office.folder, path)
    assert "--unmatched" in run("community", "status", office.folder)
    reference = make_account_reference("m2")
    with open_front_end("web", office.folder) as pages:
        pages.submit("/office/payments/unmatched", "/office/payments/entries/E1/assign")
        for page in ("payments", f"payments/items/{reference}", "reports?year=2026"):
            pages.open(f"/office/{page}")
    assert [(due.item.reference, due.cents) for due in dues(office)] == [(reference, -cents)]
