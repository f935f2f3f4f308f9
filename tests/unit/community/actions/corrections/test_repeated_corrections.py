"""Manual rows for a member and period whose correction waits for the next document."""

from datetime import date
from shutil import copytree

import pytest
from tests.support.clock import clock_at
from tests.support.community_folder import ADA, SUN, day_file, new_office, take
from tests.support.ended_days import end_days_until
from tests.support.questions import AnsweringCommunity
from tests.support.tariff_settings import edit_settings

from gridpact import Community
from gridpact.community.actions.billing.documents import CancelDocument, ClosePeriod
from gridpact.community.actions.billing.issuance.lost_rows import RowChanges
from gridpact.community.actions.corrections.manual_rows import AddManualRow, WithdrawManualRow
from gridpact.community.actions.corrections.past_periods import CorrectPeriod
from gridpact.community.billing.issue_log import issued_documents
from gridpact.community.database.connection import write_database
from gridpact.community.database.manual_rows import read_manual_rows
from gridpact.community.office import Office
from gridpact.community.views.corrections.pending import list_waiting_rows
from gridpact.core.errors import InputError

NOVEMBER = "2026-11"
DAYS = date(2026, 11, 29), date(2026, 11, 30)
REPLACED = [("correction_replaced", "note")]
ADDED = [("correction_pending", "confirm")]
VAT_ON_BOTH_DAYS = '{2026-01-01 = "standard"}'
VAT_ON_SECOND_DAY = '{2026-01-01 = "small_business", 2026-11-30 = "standard"}'
HEAD = "Name;Zählpunkt;Richtung;von;bis;Straße;PLZ;Ort;UID;USt-Status\n"
ADDRESS = "Weg 1;4020;Linz;ATU12345675"
TABLE = (
    f"{HEAD}Ada;{ADA};Verbrauch;29.11.2026;30.11.2026;{ADDRESS};\n"
    f"Sun;{SUN};Erzeugung;29.11.2026;30.11.2026;{ADDRESS};private\n"
)


@pytest.fixture(scope="module")
def billed(tmp_path_factory):
    """Ada has bought 8 kWh at 12 cents on each of two days, and Sun has sold them at 5."""
    with clock_at(date(2027, 2, 3)):
        home = tmp_path_factory.mktemp("repeated")
        office = edit_settings(new_office(home, TABLE), delivered=5)
        take(office, *(day_file(home, day) for day in DAYS))
        close(office.folder, NOVEMBER)
        yield office.folder


@pytest.fixture
def open_folder(billed, tmp_path):
    return copytree(billed, tmp_path / "c")


@pytest.fixture
def folder(open_folder):
    """Both days have ended, and a correction of -32 cents is pending for Ada."""
    end_days_until(open_folder, DAYS[1])
    correct(open_folder, 10)
    return open_folder


def correct(folder, cents, price="shared", **vat):
    edit_settings(Office.open(folder), **{price: f"{{2026-01-01 = {cents}}}"}, **vat)
    Community(folder).apply(CorrectPeriod(NOVEMBER, ["prices", *vat]))


def add(folder, cents, text="Price", member="Ada", period=NOVEMBER, **options):
    """Add a row even if it is billed in addition, and return the findings that say so."""
    row = AddManualRow(member, cents, text, period, **options)
    receipt = AnsweringCommunity(folder).apply(row, accept=["correction_pending"])
    return [(finding.code, finding.level) for finding in receipt.findings]


def close(folder, period="2026-12"):
    """Close a period, and return the totals of its new documents."""
    count = len(issued_documents(Office.open(folder)))
    Community(folder).apply(ClosePeriod(period))
    return [item.document.total_cents for item in issued_documents(Office.open(folder))[count:]]


def assert_rejected(folder, action):
    before = read_manual_rows(folder)
    with pytest.raises(InputError):
        Community(folder).apply(action)
    assert read_manual_rows(folder) == before


def test_a_repeating_row_takes_the_place_of_the_correction(folder):
    receipt = Community(folder).apply(AddManualRow("Ada", -32, "Price", NOVEMBER), strict=True)
    assert [row.id for row in list_waiting_rows(Office.open(folder))] == [receipt.result]
    assert close(folder) == [-32]
    [line] = issued_documents(Office.open(folder))[-1].document.lines
    assert (line.what, line.is_supply) == ("Price", True)
    assert list_waiting_rows(Office.open(folder)) == []


@pytest.mark.parametrize(
    ("cents", "options", "findings"),
    [
        (-31, {}, ADDED),
        (32, {}, ADDED),
        (-32, {"on_credit_note": True}, ADDED),
        (-32, {"period": ""}, ADDED),
        (350, {"period": ""}, []),
        (-32, {"member": "Sun"}, []),
        (-32, {"member": "Sun", "period": ""}, []),
    ],
)
def test_any_other_row_is_added(folder, cents, options, findings):
    assert add(folder, cents, **options) == findings
    assert [row.cents for row in read_manual_rows(folder)] == [-32, cents]


def test_a_correction_is_replaced_only_once(folder):
    assert add(folder, -32) == REPLACED
    assert_rejected(folder, AddManualRow("Ada", -32, "Price", NOVEMBER))
    assert add(folder, -32, "Goodwill") == ADDED
    assert close(folder) == [-64]


def test_a_row_replaces_the_correction_of_a_credit_note(folder):
    correct(folder, 6, "delivered")
    assert add(folder, 16, member="Sun", on_credit_note=True) == REPLACED
    assert close(folder) == [-32, 16]


@pytest.mark.parametrize(("vat", "vat_cents"), [(VAT_ON_BOTH_DAYS, 32), (VAT_ON_SECOND_DAY, 16)])
def test_each_day_keeps_its_vat(open_folder, vat, vat_cents):
    end_days_until(open_folder, DAYS[1])
    correct(open_folder, 10, vat=vat)
    untaxed = Community(open_folder).plan(
        AddManualRow("Ada", -32, "Price", NOVEMBER, has_vat=False)
    )
    assert [(finding.code, finding.level) for finding in untaxed.findings] == ADDED
    assert add(open_folder, -32) == REPLACED
    assert_rejected(open_folder, AddManualRow("Ada", -32, "Price", NOVEMBER))
    assert close(open_folder) == [-32 + vat_cents]


def test_a_row_without_vat_replaces_a_correction_without_vat(folder):
    assert add(folder, -32, has_vat=False) == REPLACED


@pytest.mark.parametrize("amounts", [[-48], [-16], [-32, -16], [-16, -32]])
def test_several_corrections_are_replaced_singly_or_together(folder, amounts):
    correct(folder, 9)
    for cents in amounts:
        assert add(folder, cents) == REPLACED
    assert close(folder) == [-48]


@pytest.mark.parametrize(("price", "cents"), [(8, -32), (14, 64)])
@pytest.mark.parametrize("is_invoiced", [False, True])
def test_a_period_is_corrected_again_in_the_same_way(folder, price, cents, is_invoiced):
    add(folder, -32)
    totals = close(folder) if is_invoiced else []
    correct(folder, price)
    assert add(folder, cents) == REPLACED
    totals += close(folder, "2027-01" if is_invoiced else "2026-12")
    assert sum(totals) == 16 * (price - 12)


def test_withdrawing_the_row_brings_the_corrections_back(folder):
    correct(folder, 9)
    before = read_manual_rows(folder)
    number = Community(folder).apply(AddManualRow("Ada", -48, "Price", NOVEMBER)).result
    Community(folder).apply(WithdrawManualRow(number))
    assert read_manual_rows(folder) == before
    assert_rejected(folder, WithdrawManualRow(number))
    assert close(folder) == [-48]


def test_an_invoiced_correction_is_pending_only_after_a_cancellation(folder):
    close(folder)
    assert not Community(folder).plan(AddManualRow("Ada", -32, "Price", NOVEMBER)).findings
    number = issued_documents(Office.open(folder))[-1].document.number
    Community(folder).apply(CancelDocument(number))
    assert add(folder, -32) == REPLACED
    assert close(folder) == [-32]


def test_a_row_never_replaces_the_correction_of_an_open_day(open_folder):
    end_days_until(open_folder, DAYS[0])
    correct(open_folder, 10)
    assert add(open_folder, -16) == REPLACED
    other = AddManualRow("Ada", -16, "Other", NOVEMBER)
    [finding] = AnsweringCommunity(open_folder).apply(other, accept=["correction_pending"]).findings
    assert finding.message.parameters["amount"].amount_nano == -320_000_000
    assert close(open_folder) == [-48]


def test_a_correction_in_another_language_is_replaced(folder):
    language = "en" if Office.open(folder).settings.language == "de" else "de"
    edit_settings(Office.open(folder), language=f'"{language}"')
    assert add(folder, -32) == REPLACED


def test_a_recovered_row_replaces_the_correction_of_the_backup(folder, tmp_path):
    backup = copytree(folder, tmp_path / "backup")
    add(folder, -32)
    close(folder)
    lost = issued_documents(Office.open(folder))[-1]
    changes = RowChanges(Office.open(backup), "2026-12")
    changes.add_bill(lost.member, [lost.document], "")
    with write_database(backup) as db:
        changes.save(db)
    assert [(row.text, row.cents) for row in read_manual_rows(backup)] == [("Price", -32)]
