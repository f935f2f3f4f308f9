"""The comparison of a trial month with another program's table."""

import json
import re
from datetime import date
from shutil import copytree

import pytest
from lxml import html
from tests.support.clock import move_clock
from tests.support.community_folder import TODAY, month, new_office
from tests.unit.apps.web.office_client import clicking, ended, send_files
from typer.testing import CliRunner
from xlsxwriter import Workbook

from gridpact.apps.cli import app
from gridpact.community.actions.backups.records import stamp_records
from gridpact.community.actions.billing.documents import ClosePeriod
from gridpact.community.office import SETTINGS, Office
from gridpact.community.views.billing.trial import assume_billed, compare_totals
from gridpact.core.errors import InputError

PERIOD = "2026-11"
ITEMS = "Dokumenttyp;Name;Position;Menge;Einheit;Netto;Brutto\n"
ENERGY = "Rechnung;Ada Moser;Strom;240;kWh;28,80;34,56\n"
FEE = "Rechnung;Ada Moser;Beitrag;1;;2,00;2,40\n"


@pytest.fixture(scope="module")
def switcher(tmp_path_factory):
    """A community that bills from December, with the readings of November.

    Ada takes 240 kWh at 12 cents, and Sun gets 10 cents for them. Both pay a fee of 2.00. With the
    community's VAT of 20 %, Ada pays 36.96 and Sun gets 24.00 - 2.40 = 21.60.
    """
    folder = new_office(tmp_path_factory.mktemp("trial")).folder
    text = (folder / SETTINGS).read_text("utf-8").replace("fee_per_month = 0", "fee_per_month = 2")
    text = re.sub(r'(?m)^vat = "\w+"', 'vat = "standard"\nfirst_billed_day = 2026-12-01', text)
    (folder / SETTINGS).write_text(text, "utf-8")
    month(Office.open(folder))
    return folder


@pytest.fixture(scope="module")
def drafted(switcher):
    office = assume_billed(Office.open(switcher), PERIOD)
    return office, PERIOD, ClosePeriod(PERIOD).plan(office, TODAY).preview


def write_table(folder, text):
    (folder / "table.csv").write_text(text, "utf-8")
    return folder / "table.csv"


def list_reasons(trial):
    return {total.name: [reason.code for reason in total.reasons] for total in trial.totals}


def write_export(path):
    """Write the two sheets of eegfaktura's export, which differs in one fee and one price."""
    head = ["Dokumenttyp", "Nummer", "Datum", "Abrechnung", "Empfänger Name"]
    head += ["Empfänger Mitgliedsnummer", *(f"Empfänger Adresse {n}" for n in range(18))]
    ada, sun, credit = (
        [kind, "R1", date(2026, 12, 2), "Abr_YM-2026-11", name, number, *["x"] * 18]
        for kind, name, number in (
            ("Rechnung", "Dr. Ada Moser", "1"),
            ("Rechnung", "Sun GmbH", "2"),
            ("Information", "Sun GmbH", "2"),
        )
    )
    items = ("Text", "Menge", "Mengeneinheit", "Preis / Einheit", "Nettobetrag", "Bruttobetrag")
    sheets = {
        "Liste": [
            [*head, "Rechnungsbetrag Netto", "Rechnungsbetrag Brutto"],
            *([*ada, 33.8, 40.56], [*sun, 2, 2.4], [*credit, 26.4, 26.4]),
        ],
        "Details": [
            [*head, *(f"Pos. {name}" for name in items)],
            [*ada, "AT001", 240.0, "kWh", 12, 28.8, 34.56],
            [*ada, "Beitrag", 1, "", 2, 2, 2.4],
            [*ada, "Zählpunktgebühr: AT001", 1, "", 3, 3, 3.6],
            [*sun, "Beitrag", 1, "", 2, 2, 2.4],
            [*credit, "AT002", 240.0, "kWh", 11, 26.4, 26.4],
        ],
    }
    with Workbook(path, {"default_date_format": "dd.mm.yy"}) as book:
        for title, rows in sheets.items():
            sheet = book.add_worksheet(title)
            for index, row in enumerate(rows):
                sheet.write_row(index, 0, row)
    return path


@pytest.mark.parametrize(
    ("text", "codes"),
    [
        ("Ada Moser;36,96\nSumme;36,96\n", []),
        ("Member,Amount\n1,30.00\nada moser,6.98\n", []),
        ("Member,Amount\nAda Moser,36.99\n", ["unexplained"]),
        ("Vorname;Name;Betrag (netto)\nAda;Moser;30,80 €\n", []),
        ("Mitglied;Betrag\nAda Moser;30,80\n", ["vat"]),
        ("Mitglied;Betrag\nAda Moser;34,56\n", ["fee"]),
        ("Mitglied;Betrag\nAda Moser;-36,96\n", ["sign"]),
        ("Mitglied;kWh;Betrag\nAda Moser;1.250;182,40\n", ["energy"]),
        ("Mitglied;Netto;Brutto\nAda Moser;30,80;33,88\n", ["vat"]),
        (ITEMS + ENERGY + FEE, []),
        (ITEMS + ENERGY, ["fee"]),
        (ITEMS + "Rechnung;Ada Moser;Strom;250;kWh;30,00;36,00\n" + FEE, ["energy"]),
        (ITEMS + "Rechnung;Ada Moser;Strom;240;kWh;31,20;37,44\n" + FEE, ["price"]),
        (
            ITEMS + "Rechnung;Ada Moser;Strom;250;kWh;25,00;25,00\n",
            ["energy", "price", "fee", "vat"],
        ),
        (ITEMS + ENERGY + FEE.replace("2,40", "2,00"), ["vat"]),
        (ITEMS + ENERGY + FEE + "Gutschrift;Ada Moser;PV;10;kWh;1,00;1,00\n", ["document"]),
    ],
)
def test_a_difference_is_explained_as_far_as_the_table_allows(drafted, tmp_path, text, codes):
    trial = compare_totals(*drafted, write_table(tmp_path, text))
    assert list_reasons(trial) == {"Ada Moser": codes, "Sun GmbH": ["not_in_table"]}


@pytest.mark.parametrize("credit", ["24,00", "-24,00"])
def test_a_credit_note_counts_for_the_member_with_either_sign(drafted, tmp_path, credit):
    rows = f"Rechnung;Ada Moser;36,96\nRechnung;Sun GmbH;2,40\nGutschrift;Sun GmbH;{credit}\n"
    trial = compare_totals(*drafted, write_table(tmp_path, "Belegart;Name;Brutto\n" + rows))
    assert [total.table_cents for total in trial.totals] == [3696, -2160]
    assert trial.verdict.code == "trial_agrees"


def test_rows_of_nobody_are_listed_even_with_a_members_number(drafted, tmp_path):
    text = "Mitgliedsnummer;Name;Betrag\n1;Eva Lang;5,00\n;;7,00\n1;Sun GmbH;-21,60\n"
    trial = compare_totals(*drafted, write_table(tmp_path, text))
    assert [total[:4] for total in trial.totals] == [
        ("m1", "Ada Moser", 3696, None),
        ("", "1 Eva Lang", None, 500),
        ("", "", None, 700),
        ("m2", "Sun GmbH", -2160, -2160),
    ]


@pytest.mark.parametrize(
    "text",
    [
        *(f"Name;Betrag\nAda Moser;{cell}\n" for cell in ("1.250", "", "5,00 S", "5,00 CHF")),
        "Name;Betrag\n",
        "Name;Ort\nAda Moser;Linz\n",
        "Name;Betrag;Summe\nAda Moser;1,00;2,00\n",
        "Belegart;Name;Betrag\nStorno;Ada Moser;1,00\n",
    ],
)
def test_an_unclear_table_is_rejected(drafted, tmp_path, text):
    with pytest.raises(InputError):
        compare_totals(*drafted, write_table(tmp_path, text))


def test_the_command_compares_a_month_that_it_would_not_issue(switcher, tmp_path):
    move_clock(TODAY)
    close = ["community", "close", str(switcher), PERIOD]
    compare = ["--compare", str(write_export(tmp_path / "export.xlsx"))]
    before = stamp_records(switcher)
    result = CliRunner().invoke(app, [*close, *compare, "--dry-run", "--json"])
    totals = json.loads(result.stdout)["comparison"]["totals"]
    assert [
        (total["cents"], total["table_cents"], [reason["code"] for reason in total["reasons"]])
        for total in totals
    ] == [(3696, 4056, ["fee"]), (-2160, -2400, ["price"])]
    for options in ([], compare, [*compare, "--dry-run", "--strict"]):
        assert CliRunner().invoke(app, [*close, *options]).exit_code
    assert stamp_records(switcher) == before
    assert not Office.open(switcher).issued_periods()


def test_the_billing_page_leads_to_the_comparison(switcher, tmp_path):
    path = f"/office/closing/{PERIOD}/compare"
    with clicking(copytree(switcher, tmp_path / "c")) as client:
        assert f'href="{path}"' in client.get("/office/closing").text
        assert client.get(f"{path}?table=expired").status_code == 200
        assert send_files(client, path, write_table(tmp_path, "Name\nAda\n")).status_code == 422
        table = write_table(tmp_path, "Ada Moser;34,56\nSun GmbH;-21,61\n<b>Eva;1\n")
        page = send_files(client, path, table)
        assert html.fromstring(page.text).xpath("//@data-reason") == ["fee", "unknown_member"]
        assert "&lt;b&gt;Eva" in page.text
        # The table fits a price list without the fee, in which producers get 9 cents.
        prices = {"delivered": "9", "fee_per_month": "0", "since": "2026-11-01"}
        form = html.fromstring(client.get("/office/settings/prices").text).xpath(
            "//form[.//*[@name='delivered']]"
        )[0]
        ended(client, client.post(form.action, data=dict(form.form_values()) | prices))
        page = client.get(page.url)
    assert html.fromstring(page.text).xpath("//@data-reason") == ["unknown_member"]


def test_a_closed_month_is_compared_with_its_documents(folder, tmp_path):
    table = write_table(tmp_path, "Ada Moser;28.80\nSun GmbH;-24\n")
    assert compare_totals(Office.open(folder), PERIOD, [], table).verdict.code == "trial_agrees"
