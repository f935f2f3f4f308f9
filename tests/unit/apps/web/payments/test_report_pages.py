"""The reports agree with the commands."""

import io
import json
from zipfile import ZipFile

from tests.support.clock import move_clock
from tests.support.community_folder import new_office
from tests.support.trading_community import run
from tests.unit.apps.web.office_client import clicking, press, send_files, words_of
from tests.unit.apps.web.payments.conftest import TODAY, write_statement

from gridpact.core.text.translation import Translator

PAYMENTS, REPORTS = "/office/payments", "/office/reports"


def euros(cents):
    return Translator("en").format_cents(cents, "EUR")


def unpack(content):
    with ZipFile(io.BytesIO(content)) as archive:
        # A workbook's properties have the time of its creation.
        names = set(archive.namelist()) - {"docProps/core.xml"}
        return {name: archive.read(name) for name in names}


def test_figures_and_files_equal_those_of_the_commands(office, june, tmp_path):
    move_clock(TODAY)
    rows = ("2026-0001", "+0,96"), ("Grant", "+50,00"), ("Rent", "-7,00"), ("Who?", "+1,11")
    preview = send_files(office, f"{PAYMENTS}/statements", write_statement(tmp_path, *rows))
    press(office, preview, "Book the statement")
    office.post(f"{PAYMENTS}/entries/E2/category", data={"category": "Grants"})
    office.post(f"{PAYMENTS}/entries/E3/category", data={"category": "Rent"})
    office.post(f"{PAYMENTS}/entries/E3/undo")  # a reversal is no movement of the bank account

    out = tmp_path / "books"
    books = json.loads(run("community", "books", june, 2026, "--out", out, "--json"))
    bank = next(row["closing_cents"] for row in books["balances"] if row["account"] == "bank")
    text = words_of(office.get(REPORTS))
    assert f"Result {euros(books['result_cents'])} From €51.92 of income" in text
    assert f"Bank account {euros(bank)}" in text
    assert f"July 48.0 16.0 16.0 €52.07 €7.00 {euros(bank)}" in text
    for line in run("community", "books", june, 2026).splitlines():
        assert " ".join(line.split()) in text

    invoices = json.loads(run("community", "invoices", june, "--open", "--json"))["invoices"]
    owed = euros(sum(max(0, row["open_cents"]) for row in invoices))
    payouts = euros(sum(max(0, -row["open_cents"]) for row in invoices))
    assert f"Members still owe {owed} Open amounts · {payouts} to pay out" in text
    assert f"Members owe {owed} and receive {payouts}" in words_of(office.get(PAYMENTS))
    totals = (sum(row[key] for row in invoices) for key in ("total_cents", "open_cents"))
    assert " ".join(map(euros, totals)) in words_of(office.get(f"{REPORTS}/invoices?filter=open"))

    files = unpack(office.get(f"{REPORTS}/2026/books.zip").content)
    assert sorted(files) == sorted(books["files"])
    assert unpack(files.pop("books.xlsx")) == unpack((out / "books.xlsx").read_bytes())
    assert files == {name: (out / name).read_bytes() for name in files}
    for path, name in (
        ("journal.csv", "journal.csv"),
        ("accounts/m1.pdf", "accounts/2026-m1-Ada-Moser.pdf"),
        ("producers/m2.pdf", "producers/2026-m2-Sun-GmbH.pdf"),
    ):
        assert office.get(f"{REPORTS}/2026/{path}").content == files[name]
    assert "/2026/producers/m2.pdf" in office.get(f"{REPORTS}/accounts?filter=producers").text
    for path in ("?year=x", "/0/books.zip", "/2026/office.sqlite", "/2026/producers/m1.pdf"):
        assert office.get(REPORTS + path).status_code == 404


def test_gains_are_summed_by_period(folder):
    with clicking(folder) as office:
        text = words_of(office.get("/office/gains"))
    assert "Gained together, November 2026 €40.80" in text
    assert "Nobody lost" in text


def test_a_new_community_has_empty_pages_in_german(tmp_path):
    pages = ("", "/unmatched", "/entries", "/files", "/reminders")
    paths = [PAYMENTS + page for page in pages]
    with clicking(new_office(tmp_path).folder) as office:
        office.headers["accept-language"] = "de"
        for path in (
            *paths,
            REPORTS,
            f"{REPORTS}/invoices",
            f"{REPORTS}/accounts",
            "/office/gains",
        ):
            assert 'class="empty"' in office.get(path).text, path
