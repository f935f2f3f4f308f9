"""Replacements, price corrections and late notices that reach days which have ended."""

import re
from dataclasses import replace
from datetime import date, timedelta
from shutil import copytree

import pytest
from msgspec import UNSET
from tests.support import trading_invoices
from tests.support.community_folder import ADA, BEN, day_file, join, new_office, take
from tests.support.ended_days import end_days_until, end_period
from tests.support.tariff_settings import edit_settings, time_table
from tests.unit.apps.web.member.member_client import browse
from tests.unit.apps.web.office_client import words_of
from tests.unit.community.actions.corrections.test_past_periods import (
    DAYS,
    DECEMBER,
    NOVEMBER,
    Books,
    february,  # noqa: F401
    raise_code,
    write_table,
)
from typer.testing import CliRunner

from gridpact.apps.cli import app
from gridpact.community.actions.billing.documents import CancelDocument
from gridpact.community.actions.corrections.differences import AnswerDifferences
from gridpact.community.actions.corrections.manual_rows import AddManualRow, WithdrawManualRow
from gridpact.community.actions.corrections.past_periods import CorrectPeriod
from gridpact.community.actions.corrections.timeline import SetFirstDay
from gridpact.community.actions.members.edits import ImportMembers
from gridpact.community.actions.members.registration.update import update_of
from gridpact.community.billing.daily_energy import read_days
from gridpact.community.billing.drafts import note_estimates
from gridpact.community.billing.issue_log import issued_documents
from gridpact.community.database.connection import write_database
from gridpact.community.database.members import erase_member
from gridpact.community.database.timeline import read_timeline
from gridpact.community.invoicing.labels import summarize
from gridpact.community.invoicing.pdf import page_of
from gridpact.community.ledger_days import list_ended_days
from gridpact.community.members.directory import read_people
from gridpact.community.views.billing.document_texts import translate_document
from gridpact.community.views.corrections.pending import list_waiting_rows
from gridpact.community.views.corrections.plan import plan_correction
from gridpact.community.views.corrections.questions import (
    list_open_differences,
    list_timeline_questions,
    list_undated_changes,
)
from gridpact.community.views.members.export import export_member
from gridpact.core.model import LineKind
from gridpact.core.text.translation import Translator

CORRECTED = "{2026-01-01 = 12, 2026-11-01 = 10}"


@pytest.fixture(scope="module")
def billed(tmp_path_factory, february):  # noqa: F811
    """Ada has bought 8 kWh at 12 cents on each of two days, and Sun has sold them at 10."""
    home = tmp_path_factory.mktemp("ended")
    office = new_office(home, write_table())
    take(office, *(day_file(home, day) for day in DAYS))
    Books(office.folder).close(NOVEMBER)
    return office.folder


@pytest.fixture
def books(billed, tmp_path):
    return Books(copytree(billed, tmp_path / "c"))


def end_days(books, count):
    end_days_until(books.folder, DAYS[0] + timedelta(days=count - 1))
    assert list_ended_days(books.office) == list(DAYS[:count])


def replace_invoice(books):
    books.apply(CancelDocument("2027-0001"))
    books.close(NOVEMBER)
    return books.new[0]


def add_column(table, name, *cells):
    rows = zip(table.splitlines(), (name, *cells), strict=True)
    return "".join(f"{row};{cell}\n" for row, cell in rows)


def list_amounts(books):
    """Return the net amounts of the open question for ended days; None is one that it asks for."""
    office = books.office
    plan = plan_correction(office, list_open_differences(office), date(2027, 2, 3))
    names = {person.id: person.member.name for person in read_people(books.folder)}
    return [
        *((names[row.member], row.cents) for row in plan.rows),
        *((item.name, None) for item in plan.missing),
    ]


def bill(books, **amounts):
    books.apply(AnswerDifferences(is_billed=True, amounts=amounts))
    assert list_timeline_questions(books.office) == []


@pytest.mark.parametrize("count", [1, 2])
def test_a_replacement_describes_the_ended_days_too(books, count):
    original = issued_documents(books.office)[0].document
    end_days(books, count)
    assert replace_invoice(books).days == original.days
    assert len(original.days) == 2


def test_a_replacement_keeps_the_note_on_estimates_of_ended_days(books):
    original = issued_documents(books.office)[0].document
    note = Translator(original.language).render(note_estimates(1, 2))
    end_days(books, 2)
    # The second predecessor is a replacement of an older version, which lacks the ended days.
    cancelled = [replace(original, notes=(note,)), replace(original, days=())]
    ada = read_people(books.folder)[0]
    days, notes = read_days(books.office, ada, LineKind.PURCHASE, DAYS, (), cancelled)
    assert (tuple(days), list(map(str, notes))) == (original.days, [str(note_estimates(1, 2))])


def test_a_replacement_has_no_chart_if_a_day_was_corrected_before_it_ended(books):
    take(books.office, day_file(books.folder.parent, DAYS[0], sun=0.5))
    end_days(books, 1)
    invoice = replace_invoice(books)
    assert (invoice.total_cents, invoice.days) == (144, ())


def test_rows_of_two_prices_name_their_days_once(books):
    edit_settings(books.office, shared="{2026-01-01 = 12, 2026-11-30 = 10}")
    books.apply(CorrectPeriod(NOVEMBER, ["prices"]))
    invoice = replace_invoice(books)
    for document in (invoice, translate_document(invoice, "en", books.office.settings.tax)):
        rows = page_of(document, with_payment=False)["rows"]
        assert ["".join(row).count("November") for row in rows] == [1, 1]


@pytest.mark.parametrize("count", [0, 1, 2])
@pytest.mark.parametrize("action", [CorrectPeriod(NOVEMBER, ["prices"]), AnswerDifferences(True)])
def test_a_price_is_corrected_alike_on_open_and_on_ended_days(books, count, action):
    end_days(books, count)
    edit_settings(books.office, shared=CORRECTED)
    assert [(item.name, item.cents) for item in books.plan(action).preview.amounts] == [
        ("Ada", -32)
    ]
    books.apply(action)
    assert list_timeline_questions(books.office) == []
    assert books.close(DECEMBER) == {("Ada", "invoice"): -32}
    lump_sums = [line for line in books.new[0].lines if not line.is_on_ledger]
    assert [(line.net_cents, line.unit, line.is_supply) for line in lump_sums] == (
        [(-16 * count, "piece", True)] if count else []
    )


def test_correcting_ended_days_back_cancels_the_correction(books):
    end_days(books, 2)
    for price, cents in ((10.33, -27), (14, 59), (12, -32)):
        edit_settings(books.office, shared=f"{{2026-01-01 = {price}}}")
        assert list_amounts(books) == [("Ada", cents)]
        bill(books)
    raise_code(books.apply, WithdrawManualRow(1))
    assert sum(row.net_cents for row in list_waiting_rows(books.office)) == 0


def test_a_period_that_was_left_stays_quiet_when_its_days_end(books):
    edit_settings(books.office, shared=CORRECTED)
    books.apply(AnswerDifferences(is_billed=False))
    for count in (1, 2):
        end_days(books, count)
        assert list_timeline_questions(books.office) == []


def test_ended_days_get_the_vat_of_each_day(books):
    end_days(books, 2)
    vat = '{2026-01-01 = "small_business", 2026-11-30 = "standard"}'
    edit_settings(books.office, shared=CORRECTED, vat=vat)
    bill(books)
    # Both days cost 80 cents now, and the second has 16 cents of VAT.
    assert books.close(DECEMBER) == {("Ada", "invoice"): 80 + 96 - 192}


def test_a_manual_row_for_the_same_ended_days_is_pointed_out(books):
    end_days(books, 2)
    books.apply(AddManualRow("Ada", -32, "Wrong price", NOVEMBER))
    edit_settings(books.office, shared=CORRECTED)
    assert "rows_entered" in [item.code for item in books.plan(AnswerDifferences(True)).findings]


def test_amounts_follow_corrected_readings_and_spare_own_prices(books):
    take(books.office, day_file(books.folder.parent, DAYS[0], sun=0.5))
    table = write_table().replace("Status\n", "Status;Preis ct/kWh\n")
    enter_table(books, table.replace(";\n", ";;\n").replace("private\n", "private;10\n"))
    end_days(books, 2)
    edit_settings(books.office, shared=CORRECTED, delivered="{2026-01-01 = 10, 2026-11-01 = 9}")
    assert list_amounts(books) == [("Ada", -24)]
    edit_settings(books.office, time_table())
    assert list_amounts(books) == [("Ada", None)]


LATE_HANDOVER = write_table(
    f"Ada;{ADA};Verbrauch;29.11.2026;29.11.2026\nBen;{ADA};Verbrauch;30.11.2026;30.11.2026"
)


def test_a_handover_on_an_ended_day_moves_its_amount_and_later_corrections(books):
    end_days(books, 2)
    join(books.office, LATE_HANDOVER)
    assert list_amounts(books) == [("Ada", -96), ("Ben", 96)]
    bill(books)
    edit_settings(books.office, shared=CORRECTED)
    assert list_amounts(books) == [("Ada", -16), ("Ben", -16)]
    bill(books)
    assert books.close(DECEMBER) == {("Ada", "invoice"): -112, ("Ben", "invoice"): 80}


def test_the_amounts_include_the_vat_of_a_new_holder_who_has_no_document_yet(books):
    join(books.office, LATE_HANDOVER)
    edit_settings(books.office, vat='{2026-01-01 = "standard"}')
    amounts = books.plan(AnswerDifferences(is_billed=True)).preview.amounts
    assert [(item.name, item.cents) for item in amounts] == [("Ada", 19), ("Ben", 19)]


def test_the_question_asks_for_the_amount_of_a_member_who_left_without_a_successor(books):
    end_days(books, 2)
    join(books.office, write_table(f"Ada;{ADA};Verbrauch;29.11.2026;29.11.2026"))
    assert list_amounts(books) == [("Ada", None)]
    assert raise_code(bill, books) == {"amount_missing"}
    for amounts in ({"2026-11:m1": 10**9}, {"2026-11:m1": 0, "2026-11:m2": 5}):
        raise_code(books.apply, AnswerDifferences(True, amounts=amounts))
    line = ["community", "answer", str(books.folder), "correction", "bill", "--amount"]
    assert CliRunner().invoke(app, [*line, "2026-11:m1=-0,96"]).exit_code == 0
    assert books.close(DECEMBER) == {("Ada", "invoice"): -96}


def test_an_entered_amount_is_asked_for_each_vat_rate(books):
    end_days(books, 2)
    vat = '{2026-01-01 = "small_business", 2026-11-30 = "standard"}'
    edit_settings(books.office, time_table(delivered=8), vat=vat)
    amounts = {"2026-11:m1": -10, "2026-11-30:m1": -20, "2026-11:m2:credit-note": 0}
    bill(books, **amounts)
    assert books.close(DECEMBER) == {("Ada", "invoice"): -10 + round(0.2 * 96 - 1.2 * 20)}


@pytest.mark.parametrize(
    "table",
    [
        write_table(f"Ada;{ADA};Verbrauch;29.11.2026;29.11.2026"),
        add_column(write_table(), "Preis ct/kWh", 15, ""),
    ],
    ids=["left", "own price"],
)
def test_energy_that_fits_no_metering_point_is_asked_for_and_not_skipped(books, table):
    end_days(books, 2)
    enter_table(books, table)
    with write_database(books.folder) as db:  # Earlier releases kept no record of such a change.
        db.execute("DELETE FROM ended_holdings")
    edit_settings(books.office, shared=CORRECTED)
    assert list_amounts(books) == [("Ada", None)]


def test_the_export_has_a_members_ended_days_and_the_erasure_removes_them(books):
    end_days(books, 2)
    enter_table(books, add_column(write_table(), "Preis ct/kWh", 15, ""))
    books.apply(AnswerDifferences(is_billed=False))
    assert {"answers", "ended_holdings"} <= export_member(
        books.office, read_people(books.folder)[0]
    ).keys()
    with write_database(books.folder) as db:
        erase_member(db, "m1")
        assert ADA.lower() not in "".join(db.iterdump()).lower()
    assert "vat:m2" in read_timeline(books.folder)


def test_a_change_that_is_taken_back_asks_nothing(books):
    end_days(books, 2)
    join(books.office, LATE_HANDOVER)
    assert len(list_timeline_questions(books.office)) == 1
    later = f"Ada;{ADA};Verbrauch;29.11.2026;30.11.2026\nBen;{ADA};Verbrauch;01.12.2026;01.12.2026"
    join(books.office, write_table(later))
    assert list_timeline_questions(books.office) == []


@pytest.mark.parametrize("count", [0, 2])
def test_both_sides_learn_that_a_late_notice_stays_billed(books, count):
    end_days(books, count)
    table, path = write_table(f"Ada;{ADA};Verbrauch;29.11.2026;29.11.2026"), books.folder / "m.csv"
    path.write_text(table, "utf-8")
    assert bool(update_of(books.office, path).ended) == bool(count)
    join(books.office, table)
    with browse(books.folder, today=date(2027, 2, 3)) as client:
        for name in ("/me", "/me/details"):
            assert ("billed up to 30 November 2026" in words_of(client.get(name))) == bool(count)


def enter_table(books, table):
    (path := books.folder / "m.csv").write_text(table, "utf-8")
    books.apply(ImportMembers(path))
    if list_undated_changes(books.office):
        books.apply(SetFirstDay("members.price", DAYS[0]))
    return list_amounts(books)


@pytest.mark.parametrize(
    ("count", "column", "expected"),
    [
        (0, ("Preis ct/kWh", 11, ""), []),
        (1, ("Preis ct/kWh", 11, ""), [("Ada", -8)]),
        (2, ("Preis ct/kWh", 15, 9), [("Ada", 48), ("Sun", -16)]),
        (2, ("Tarif", "unpriced", ""), []),
    ],
)
def test_a_members_own_price_is_asked_for_ended_days(books, count, column, expected):
    end_days(books, count)
    assert enter_table(books, add_column(write_table(), *column)) == expected


@pytest.mark.parametrize("column", [("Teilnahmefaktor", 50, 100), ("Anteil", "50 %", "")])
def test_another_share_on_ended_days_is_only_a_warning(books, column):
    end_days(books, 2)
    (path := books.folder / "m.csv").write_text(add_column(write_table(), *column), "utf-8")
    assert "row add" in " ".join(map(str, update_of(books.office, path).remarks))


def test_each_change_of_a_tariff_is_compared_with_the_billed_price(books):
    enter_table(books, add_column(write_table(), "Preis ct/kWh", 21, ""))
    end_days(books, 2)
    path = books.folder / "community.toml"
    text = path.read_text("utf-8").replace("\n[tariffs]", "\n[tariffs]\nsocial = 11")
    path.write_text(text, "utf-8")
    assert enter_table(books, add_column(write_table(), "Tarif", "social", "")) == [("Ada", -160)]
    bill(books)
    edit_settings(books.office, social="{2026-01-01 = 10}")
    assert list_amounts(books) == [("Ada", -16)]
    bill(books)
    assert enter_table(books, write_table()) == [("Ada", 32)]


@pytest.mark.parametrize(("other", "amount"), [(15, -80), (21, None)])
def test_the_amount_of_one_metering_point_needs_a_price_that_no_other_had(tmp_path, other, amount):
    table = write_table("\n".join(f"Ada;{p};Verbrauch;29.11.2026;30.11.2026" for p in (ADA, BEN)))
    office = new_office(tmp_path, add_column(table, "Preis ct/kWh", 21, other, ""))
    take(office, *(day_file(tmp_path, day, ben=True) for day in DAYS))
    (books := Books(office.folder)).close(NOVEMBER)
    end_days(books, 2)
    assert enter_table(books, add_column(table, "Preis ct/kWh", 16, other, "")) == [("Ada", amount)]


@pytest.mark.parametrize(("sun", "amounts"), [(3, ["2.40", "0.32"]), (0.5, ["1.80", "0.24"])])
def test_the_refund_of_a_price_correction_is_no_saving_before_fees(books, sun, amounts):
    """An invoice of 16 kWh at 12 cents also lowers the price of 16 or 12 earlier kWh by 2 cents."""
    (line,) = issued_documents(books.office)[0].document.lines
    take(books.office, day_file(books.folder.parent, DAYS[0], sun=sun))
    edit_settings(books.office, shared=CORRECTED)
    books.apply(CorrectPeriod(NOVEMBER, ["prices"]))
    books.close(DECEMBER)
    lines = (replace(line, first_day=None, last_day=None), *books.new[0].lines)
    invoice = replace(books.new[0], lines=lines, network_fee_micro_per_kwh=UNSET)
    invoice = replace(invoice, elsewhere_cents=27 * invoice.energy_wh // 1000)
    assert re.findall(r"\d\.\d\d", " ".join(summarize(invoice, Translator("en")))) == amounts


def test_a_market_asks_for_the_amounts_of_a_handover_on_ended_days(tmp_path):
    books = Books(trading_invoices.invoice_november(tmp_path))
    trading_invoices.catch_up(books.folder, 32 + books.office.settings.correction_days)
    end_period(books.folder, NOVEMBER)
    assert list_ended_days(books.office)[:2] == list(DAYS)
    table = trading_invoices.TABLE.replace("Verbrauch;01.12.2026;;;", "Verbrauch;29.11.2026;;;")
    assert enter_table(books, table) == [("Ben Kern", None)]
    bill(books, **{"2026-11:m3": -50})
    assert [(row.name, row.net_cents) for row in list_waiting_rows(books.office)] == [
        ("Ben Kern", -50)
    ]
