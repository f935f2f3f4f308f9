"""Replacements, price corrections and late notices that reach days which have ended."""

import re
from dataclasses import replace
from datetime import date, timedelta
from shutil import copytree

import lxml.html
import pytest
from tests.support.community_folder import ADA, BEN, day_file, join, new_office, take
from tests.support.ended_days import end_days_until
from tests.support.tariff_settings import edit_settings, time_table
from tests.unit.apps.web.member.member_client import browse
from tests.unit.apps.web.office_client import clicking, words_of
from tests.unit.community.actions.test_past_periods import (
    DAYS,
    DECEMBER,
    NOVEMBER,
    Books,
    february,  # noqa: F401
    write_table,
)
from typer.testing import CliRunner

from gridpact.apps.cli import app
from gridpact.community.actions.billing import CancelDocument
from gridpact.community.actions.past_periods import CorrectPeriod
from gridpact.community.actions.registration.update import update_of
from gridpact.community.actions.settings_file import read_settings_text, save_settings
from gridpact.community.invoicing.labels import summarize
from gridpact.community.invoicing.pdf import page_of
from gridpact.community.ledger_days import list_ended_days
from gridpact.community.membership.directory import read_people
from gridpact.community.office import KEY
from gridpact.community.periods.billing import note_estimates
from gridpact.community.periods.daily_energy import read_days
from gridpact.community.periods.issue_log import issued_documents
from gridpact.community.views.corrections import (
    compare_ended_prices,
    list_periods_with_ended_prices,
)
from gridpact.community.views.document_texts import translate_document
from gridpact.core.errors import InputError
from gridpact.core.model import LineKind
from gridpact.core.text.translation import Translator
from gridpact.node.signer.keyfile import unlock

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


def list_amounts(books):
    return [
        (item.name, item.net_cents) for item in compare_ended_prices(books.office, NOVEMBER).amounts
    ]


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


def test_a_correction_names_the_ended_days_and_their_amounts(books):
    end_days(books, 1)
    assert list_periods_with_ended_prices(edit_settings(books.office, shared=10)) == []
    assert list_periods_with_ended_prices(edit_settings(books.office, shared=CORRECTED)) == [
        NOVEMBER
    ]
    codes = [item.code for item in books.plan(CorrectPeriod(NOVEMBER, ["prices"])).findings]
    assert codes == ["correction", "days_ended", "manual_row_needed"]
    books.apply(CorrectPeriod(NOVEMBER, ["prices"]))
    assert list_amounts(books) == [("Ada", -16)]
    with pytest.raises(InputError) as error:
        books.plan(CorrectPeriod(NOVEMBER, ["prices"]))
    assert [item.code for item in error.value.problems] == codes[1:]
    output = CliRunner().invoke(app, ["community", "correct", str(books.folder), NOVEMBER]).output
    assert "row add" in output
    assert "Ada, Invoice" in output


def test_amounts_follow_corrected_readings_and_spare_own_prices(books):
    take(books.office, day_file(books.folder.parent, DAYS[0], sun=0.5))
    table = write_table().replace("Status\n", "Status;Preis ct/kWh\n")
    join(books.office, table.replace(";\n", ";;\n").replace("private\n", "private;10\n"))
    end_days(books, 2)
    edit_settings(books.office, shared=CORRECTED, delivered="{2026-01-01 = 10, 2026-11-01 = 9}")
    assert list_amounts(books) == [("Ada", -24)]
    edit_settings(books.office, time_table())
    assert list_amounts(books) == [("Ada", None)]


def test_the_page_fills_in_the_row_that_completes_a_correction(books):
    end_days(books, 2)
    edit_settings(books.office, shared=CORRECTED)
    with clicking(books.folder) as client:
        page = lxml.html.fromstring(client.get(f"/office/corrections?period={NOVEMBER}").text)
        (link,) = page.xpath("//*[@id='ended']//a/@href")
        form = lxml.html.fromstring(client.get(link).text).get_element_by_id("row")
        page = lxml.html.fromstring(client.post(form.action, data=dict(form.form_values())).text)
        assert page.xpath("//*[@id='ended']//td")
        assert not page.xpath("//*[@id='ended']//a")
    assert books.close(DECEMBER) == {("Ada", "invoice"): -32}


@pytest.mark.parametrize("count", [0, 2])
def test_both_sides_learn_that_a_late_notice_stays_billed(books, count):
    end_days(books, count)
    table, path = write_table(f"Ada;{ADA};Verbrauch;29.11.2026;29.11.2026"), books.folder / "m.csv"
    path.write_text(table, "utf-8")
    assert ("row add" in " ".join(map(str, update_of(books.office, path).remarks))) == bool(count)
    join(books.office, table)
    with browse(books.folder, today=date(2027, 2, 3)) as client:
        for name in ("/me", "/me/details"):
            assert ("billed up to 30 November 2026" in words_of(client.get(name))) == bool(count)


def add_column(table, name, *cells):
    rows = zip(table.splitlines(), (name, *cells), strict=True)
    return "".join(f"{row};{cell}\n" for row, cell in rows)


def enter_table(books, table):
    """Read a table, and return the number of warnings about ended days and their rows' amounts."""
    path = books.folder / "m.csv"
    path.write_text(table, "utf-8")
    remarks = list(map(str, update_of(books.office, path).remarks))
    join(books.office, table)
    rows = (text.replace("\N{MINUS SIGN}€", "-") for text in remarks if text.startswith(NOVEMBER))
    amounts = (re.search(r"-?\d+\.\d\d", text) for text in rows)
    return sum("row add" in text for text in remarks), [item and float(item[0]) for item in amounts]


@pytest.mark.parametrize(
    ("count", "column", "expected"),
    [
        (0, ("Preis ct/kWh", 11, ""), (0, [])),
        (1, ("Preis ct/kWh", 11, ""), (1, [-0.08])),
        (2, ("Preis ct/kWh", 15, 9), (2, [0.48, -0.16])),
        (2, ("Tarif", "unpriced", ""), (0, [])),
        (2, ("Teilnahmefaktor", 50, 100), (1, [])),
        (2, ("Anteil", "50 %", ""), (1, [])),
    ],
)
def test_a_members_change_names_the_ended_days_that_it_misses(books, count, column, expected):
    end_days(books, count)
    assert enter_table(books, add_column(write_table(), *column)) == expected


def test_each_change_of_a_tariff_is_compared_with_the_billed_price(books):
    join(books.office, add_column(write_table(), "Preis ct/kWh", 21, ""))
    end_days(books, 2)
    table = add_column(write_table(), "Tarif", "social", "")
    path = books.folder / "community.toml"
    text = path.read_text("utf-8").replace("\n[tariffs]", "\n[tariffs]\nsocial = 11")
    path.write_text(text, "utf-8")
    assert enter_table(books, table) == (1, [-1.60])
    assert enter_table(books, table) == (0, [])
    edit_settings(books.office, social=10)
    assert enter_table(books, table) == (1, [-1.76])
    assert enter_table(books, write_table()) == (1, [-1.44])


@pytest.mark.parametrize(("other", "amount"), [(15, -0.80), (21, None)])
def test_the_amount_of_one_metering_point_needs_a_price_that_no_other_had(tmp_path, other, amount):
    table = write_table("\n".join(f"Ada;{p};Verbrauch;29.11.2026;30.11.2026" for p in (ADA, BEN)))
    office = new_office(tmp_path, add_column(table, "Preis ct/kWh", 21, other, ""))
    take(office, *(day_file(tmp_path, day, ben=True) for day in DAYS))
    (books := Books(office.folder)).close(NOVEMBER)
    end_days(books, 2)
    assert enter_table(books, add_column(table, "Preis ct/kWh", 16, other, "")) == (1, [amount])


@pytest.mark.parametrize(("sun", "amounts"), [(3, ["2.40", "0.32"]), (0.5, ["1.80", "0.24"])])
def test_the_refund_of_a_price_correction_is_not_printed_as_a_saving(books, sun, amounts):
    """An invoice of 16 kWh at 12 cents also lowers the price of 16 or 12 earlier kWh by 2 cents."""
    (line,) = issued_documents(books.office)[0].document.lines
    take(books.office, day_file(books.folder.parent, DAYS[0], sun=sun))
    edit_settings(books.office, shared=CORRECTED)
    books.apply(CorrectPeriod(NOVEMBER, ["prices"]))
    books.close(DECEMBER)
    lines = (replace(line, first_day=None, last_day=None), *books.new[0].lines)
    invoice = replace(books.new[0], lines=lines)
    invoice = replace(invoice, elsewhere_cents=27 * invoice.energy_wh // 1000)
    assert re.findall(r"\d\.\d\d", " ".join(summarize(invoice, Translator("en")))) == amounts


def test_the_settings_reject_a_tariff_that_would_change_only_ended_days(books):
    join(books.office, add_column(write_table(), "Tarif", "social", ""))
    end_days(books, 2)
    old = read_settings_text(books.folder)
    new = old._replace(text=old.text.replace("\n[tariffs]", "\n[tariffs]\nsocial = 11"))
    with pytest.raises(InputError):
        save_settings(books.office, new, unlock(books.folder / KEY), lambda *_: None)
    assert read_settings_text(books.folder) == old
