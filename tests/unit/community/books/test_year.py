"""The year's figures equal the calculation in `conftest.py`."""

import csv
import io
from zipfile import ZipFile

from pypdf import PdfReader
from tests.released.recordings import PASSPHRASE, copy_private, unpack_recording
from tests.unit.community.books.conftest import build

from gridpact.community.invoicing.tax_profile import PROFILES
from gridpact.core.output_files import FILE_LIST


def rows_of(report, key, *columns):
    return [tuple(row[column] for column in columns) for row in report[key]]


def read_pdf(path):
    return " ".join(" ".join(page.extract_text() for page in PdfReader(path).pages).split())


def test_result_and_vat_of_both_years(community):
    first, second = community.json("books", 2024), community.json("books", 2025)
    assert rows_of(first, "rows", "account", "cents") == [
        ("energy_sales", 864),
        ("fees", 300),
        ("energy_purchases", -720),
    ]
    assert (first["result_cents"], first["billed_later_cents"]) == (444, 4764)
    assert (second["result_cents"], second["from_earlier_years_cents"]) == (4764, 4764)
    columns = "side", "category", "rate_permille", "net_cents", "vat_cents"
    assert rows_of(first, "vat", *columns) == [
        ("sales", "S", 200, 1164, 233),
        ("purchases", "S", 200, 720, 144),
    ]
    assert rows_of(second, "vat", "net_cents", "vat_cents") == [(27084, 5417), (22320, 4464)]
    assert (first["vat_payable_cents"], second["vat_payable_cents"]) == (89, 953)
    assert dict(rows_of(second, "balances", "account", "opening_cents")) == {
        **dict.fromkeys(("energy_sales", "energy_purchases", "fees"), 0),
        "bank": -278,
        "members": 811,
        "output_vat": -233,
        "input_vat": 144,
        "retained_result": -444,
    }


def test_account_statements_carry_the_balance_into_the_new_year(community):
    def read(member, year):
        report = community.json("account", member, year)
        lines = rows_of(report, "lines", "kind", "cents")
        return report["opening_cents"], lines, report["closing_cents"]

    assert read("Ada Moser", 2024) == (0, [("invoice", 466), ("payment", -466)], 0)
    assert read("m1", 2025) == (0, [("return", 466), ("invoice", 10834)], 11300)
    lines = [("invoice", 21547), ("cancellation", -811), ("invoice", 811)]
    assert read("m2", 2025) == (811, lines, 22358)
    assert "No member" in community.call("account", "Eve", 2025).err


def test_an_undone_booking_leaves_no_line(community):
    community.run("bank undo", "E2")
    report = community.json("account", "m3", 2024)
    assert rows_of(report, "lines", "kind") == [("invoice",), ("credit_note",), ("payout",)]
    assert report["closing_cents"] == community.json("books", 2024)["suspense_cents"] == 120


def test_a_written_off_rest_is_a_cost(community):
    reference = community.invoices()["2025-0006"]["reference"]
    community.import_statement(f"20.01.2025;{reference};+215,00")
    community.run("bank assign", "E5=2025-0006")
    community.run("bank write-off", "2025-0006")
    assert community.invoices()["2025-0006"]["state"] == "written_off"
    assert community.json("books", 2025)["result_cents"] == 4764 - 39  # 0.08 are VAT
    assert rows_of(community.json("account", "m2", 2025), "lines", "kind", "cents")[-2:] == [
        ("payment", -21500),
        ("write_off", -47),
    ]


def test_producer_statements_omit_fees_and_net_cancellations(community):
    columns = "member", "energy_wh", "net_cents", "vat_cents", "paid_cents", "closing_cents"
    assert rows_of(community.json("books", 2024), "producers", *columns) == [
        ("m3", 72_000, 720, 144, 864, 0)
    ]
    community.run("cancel", "2024-0004")
    assert rows_of(community.json("books", 2025), "producers", *columns) == [
        ("m3", 2_232_000 - 72_000, 22320 - 720, 4464 - 144, 0, 26784 - 864)
    ]
    assert community.invoices()["2025-0011"]["state"] == "awaiting_replacement"


def test_invoice_list_has_each_payment_state(community):
    assert rows_of(community.json("invoices"), "invoices", "number", "open_cents", "state") == [
        ("2024-0001", 466, "overdue"),
        ("2024-0002", 0, "cancelled"),
        ("2024-0003", 0, "paid"),
        ("2024-0004", 0, "paid"),
        ("2025-0005", 10834, "overdue"),
        ("2025-0006", 21547, "overdue"),
        ("2025-0007", 120, "overdue"),
        ("2025-0008", -26784, "overdue"),
        ("2025-0009", 0, "cancelled"),
        ("2025-0010", 811, "overdue"),
    ]
    community.run("bank refund", "2025-0008")  # Sun's fee is overdue
    community.run("bank sepa", "--accept", "unusual_total")
    assert community.invoices()["2025-0008"]["state"] == "under_way"


def test_a_small_business_bears_its_producers_vat(empty):
    build(empty, "small_business")
    empty.edit_settings('vat = "small_business"', 'vat = "standard"')  # too late for November
    report = empty.json("books", 2024)
    assert (report["result_cents"], report["vat_payable_cents"]) == (444 - 144, 0)


def test_one_command_writes_the_year_and_keeps_text_as_text(community, tmp_path):
    out = tmp_path / "books"
    files = community.json("books", 2025, "--out", out)["files"]
    assert len(files) == 8
    text = (out / "journal.csv").read_text("utf-8-sig")
    header, *rows = csv.reader(io.StringIO(text), delimiter=";")
    assert header[:5] == ["Datum", "Belegnummer", "Soll", "Haben", "Betrag"]
    assert ["Mitgliederkonten", "Stromverkauf", "178,56", "m2", "'=Ben #Kern"] in [
        row[2:7] for row in rows
    ]
    with ZipFile(out / "books.xlsx") as book:
        assert b"<t>=Ben #Kern</t>" in book.read("xl/sharedStrings.xml")
        assert not any(b"<f>" in book.read(name) for name in book.namelist())
    statement = read_pdf(out / "accounts/2025-m2-Ben-Kern.pdf")
    assert "=Ben #Kern" in statement
    assert "Gemeinschaft 223,58 €" in statement
    assert "223,20 € 44,64 € 267,84 €" in read_pdf(out / "producers/2025-m3-Sun-GmbH.pdf")

    (signed := out / "accounts/2025-m2-Ben-Kern-signed.pdf").write_text("mine")
    assert community.json("books", 2025, "--out", out)["files"] == files
    (out / FILE_LIST).unlink()  # as in the books of earlier releases
    assert community.json("books", 2025, "--out", out)["files"] == files
    assert signed.read_text() == "mine"
    current = [path for path in out.rglob("*.*") if out / "kept" not in path.parents]
    assert len(current) == len(files) + 2  # with the signed copy and the list
    (out / "accounts/notes.pdf").write_text("mine")
    (out / "books.xlsx").unlink()
    assert community.json("books", 2025, "--out", out)["files"] == files
    assert (out / "accounts/notes.pdf").exists()


def test_a_users_workbook_is_no_earlier_export(community, tmp_path):
    (out := tmp_path / "books").mkdir()
    (out / "books.xlsx").write_text("mine")
    assert community.call("books", 2025, "--out", out).code == 2
    assert [path.read_text() for path in out.iterdir()] == ["mine"]


def test_documents_use_the_language_and_currency_of_the_community(empty, tmp_path):
    profile = (PROFILES / "at.toml").read_text("utf-8")
    profile = profile.replace('"EUR"', '"CHF"').replace("sepa = true", "sepa = false")
    (tmp_path / "tax.toml").write_text(profile, "utf-8")
    build(empty, options=("--language", "en", "--tax-profile", tmp_path / "tax.toml"))
    assert empty.json("books", 2024, "--out", tmp_path / "books")["currency"] == "CHF"
    assert ",Energy sold,5.76," in (tmp_path / "books/journal.csv").read_text("utf-8")
    empty.run("remind")
    letter = read_pdf(empty.folder / "reminders/reminder-0001.pdf")
    assert "Total 4.66 CHF" in letter


def test_books_of_a_released_folder(empty, tmp_path, monkeypatch):
    monkeypatch.setenv("GRIDPACT_PASSPHRASE", PASSPHRASE)
    copy_private(unpack_recording("0.1.0/community/sonnfeld"), empty.folder)
    report = empty.json("books", 2024, "--out", tmp_path / "books")
    # The invoices are 8.93, 8.65 and 8.77, of which 2.00 is paid. The credit note is 21.96.
    assert report["result_cents"] == 893 + 865 + 877 - 2196
    assert rows_of(report, "producers", "name", "net_cents") == [("Ben Kern", 2196)]
    assert empty.json("account", "Cleo Größ", 2024)["closing_cents"] == 677
    assert not (empty.folder / "office.sqlite").exists()  # reading does not migrate
    assert rows_of(empty.json("remind"), "reminders", "member") == [("m2",), ("m3",)]
