"""Goal: a member table is read as people save it, or it is said what is wrong with which row.

Method: small tables in the words of spreadsheets in use, then one mistake each.
"""

import zipfile
from datetime import date
from pathlib import Path

import pytest
from xlsxwriter import Workbook

from gridpact.community.invoicing import Mandate
from gridpact.community.member_types import Member
from gridpact.community.members.table import read_members
from gridpact.core.errors import InputError
from gridpact.energy.tables.calendar import LAST_DATE

HUBER, ROOF = "AT0030000000000000000000000000001", "AT0030000000000000000000000000011"


def read(folder: Path, text: str) -> list[Member]:
    path = folder / "members.csv"
    path.write_text(text, encoding="cp1252")
    return read_members(path).members


def test_a_member_has_several_metering_points(tmp_path: Path) -> None:
    """Below a member's first row its name may be left out, as merged cells do."""
    huber, maier = read(
        tmp_path,
        "Unsere Mitglieder;;;;;\n"
        "Mitglied;Zählpunkt;Richtung;von;bis;Teilnahmefaktor (%)\n"
        f"Anna Huber;{HUBER};Verbrauch;01.11.2026;;50\n"
        f";{ROOF};Einspeisung;;30.11.2026;\n"
        "Maier;;;;;100\n",
    )
    home, roof = huber.holdings
    assert (huber.name, home.point, home.takes, home.gives) == ("Anna Huber", HUBER, True, False)
    assert (home.first_day, home.percent) == (date(2026, 11, 1), 50)
    assert (roof.point, roof.takes, roof.gives) == (ROOF, False, True)
    assert roof.last_day == date(2026, 11, 30)
    assert (maier.holdings[0].point, maier.holdings[0].takes, maier.holdings[0].gives) == (
        "Maier",
        True,
        True,
    )


@pytest.mark.parametrize("column", ["post_code", "Postal code", "ZIP code", "Postleitzahl"])
def test_the_postcode_is_read_under_its_usual_names(tmp_path: Path, column: str) -> None:
    (huber,) = read(tmp_path, f"Name;{column}\nAnna Huber;3100\n")
    assert huber.party.post_code == "3100"


def test_the_export_of_eegfaktura_is_read(tmp_path: Path) -> None:
    """Its first sheet is about the community, and some columns come twice."""
    path = tmp_path / "export.xlsx"
    with Workbook(path) as book:
        sheet = book.add_worksheet("RC100001")
        sheet.write_row(0, 0, ["EEG"])
        sheet.write_row(1, 0, ["Kurzname", "Bezeichnung", "Gemeinschafts-ID"])
        sheet.write_row(2, 0, ["Sonne", "Sonne im Tal", "AT00999900000TC000009000000000001"])
        sheet = book.add_worksheet("Mitglieder")
        names = ["Mit. Nr.", "Name 1", "Name 2", "Status", "PLZ", "Ort", "Straße", "HausNr."]
        names += [
            "Zählpunkt",
            "Bezugsrichtung",
            "Teilnahme Fkt.",
            "PLZ",
            "aktiviert",
            "deaktiviert",
        ]
        names += ["Zp. Tarifname", "E-Mail", "Ust.", "IBAN.", "DebitType", "Mandat-Ref."]
        sheet.write_row(0, 0, [*names, "Mandat-Dat."])
        row = ["7", "Anna", "Huber", "aktiv", "0000", "Musterort", "Musterstraße", "7", HUBER]
        row += ["CONSUMPTION", "50 %", "1111", "2026-03-01", "2999-12-31", "Haushalt"]
        row += ["anna@example.org", "ATU12345675", "AT483200000012345864", "CORE", "", "2026-02-01"]
        sheet.write_row(1, 0, row)
    table = read_members(path)
    (huber,) = table.members
    assert table.language == "de"
    assert (huber.party.id, huber.party.street, huber.party.town) == (
        "7",
        "Musterstraße 7",
        "Musterort",
    )
    assert huber.party.post_code == "0000"
    assert (huber.party.email, huber.party.vat_id) == ("anna@example.org", "ATU12345675")
    assert huber.mandate == Mandate("7", date(2026, 2, 1))
    (home,) = huber.holdings
    assert (home.percent, home.first_day, home.tariff) == (50, date(2026, 3, 1), "Haushalt")
    assert home.last_day.year > 2100


def test_a_metering_point_changes_hands(tmp_path: Path) -> None:
    """Percent cells of a workbook hold fractions, its days are times or numbers of days."""
    path = tmp_path / "members.xlsx"
    with Workbook(path) as book:
        sheet = book.add_worksheet()
        day = book.add_format({"num_format": "dd.mm.yyyy"})
        sheet.write_row(0, 0, ["name", "metering point", "from", "to", "participation", "price ct"])
        sheet.write_row(1, 0, ["ada", HUBER, "", "", 0.5, 12.5])
        sheet.write_datetime(1, 3, date(2026, 11, 14), day)
        sheet.write_row(2, 0, ["ben", HUBER, 46341, "", 1, 13])
    table = read_members(path)
    ada, ben = (member.holdings[0] for member in table.members)
    assert (ada.last_day, ben.first_day) == (date(2026, 11, 14), date(2026, 11, 15))
    assert (ada.percent, ben.percent, ada.price_micro_per_kwh) == (50, 100, 125_000)
    assert table.language == "en"
    assert table.unused == []


@pytest.mark.parametrize(
    ("rows", "words"),
    [
        (f"ada;{HUBER};;;;\nben;{HUBER};;;;", "assigned to both ada and ben, see line 2"),
        (
            f"ada;{HUBER};;2026-11-30;;\nada;{HUBER};2026-11-30;;;",
            "assigned twice to ada from 2026-11-30 on",
        ),
        (f"ada;{HUBER};2026-11-02;2026-11-01;;", "leaves on 2026-11-01, before joining"),
        (
            f"ada;{HUBER};;;120;",
            "participation '120 %' is not allowed; allowed: a whole number from 1 to 100 %",
        ),
        (f"ada;{HUBER};;;0;", "participation '0' is not allowed"),
        (f"ada;{HUBER};;;12.5;", "a whole number from 1 to 100"),
        (f"ada;{HUBER};3/4/2026;;;", "from '3/4/2026' is not allowed; allowed: a day such as"),
        (f"ada;{HUBER};soon;;;", "from 'soon' is not allowed"),
        (f"ada;{HUBER};;;;12", "price '12' is not allowed; allowed: 0 to 3 EUR per kWh, or cents"),
        ("ada;1,23E+32;;;;", "meter '1,23E+32' is not allowed; allowed: all its digits"),
        (f";{HUBER};;;;", "has no name"),
        ("", "has no members"),
    ],
)
def test_what_is_wrong_is_named_with_its_row(tmp_path: Path, rows: str, words: str) -> None:
    with pytest.raises(InputError, match=r"members.csv") as refused:
        read(tmp_path, f"name;meter;from;to;participation;price\n{rows}\n")
    assert words in str(refused.value)


def test_only_who_agreed_is_collected_from(tmp_path: Path) -> None:
    iban = "AT48 3200 0000 1234 5864"
    rows = [f"a;{iban};2026-02-01;CORE", f"b;{iban};2026-02-01;B2B", f"c;{iban};0000-00-00;CORE"]
    members = read(tmp_path, "\n".join(["name;iban;mandate date;payment", *rows]) + "\n")
    assert [one.mandate is not None for one in members] == [True, False, False]
    assert {one.party.iban for one in members} == {"AT483200000012345864"}
    with pytest.raises(InputError, match=r"iban 'AT49[\s\S]*vat status 'rich' is not allowed"):
        read(tmp_path, "name;iban;vat status\nada;AT49 3200 0000 1234 5864;rich\n")


def test_what_is_said_about_a_member_may_be_in_any_of_its_rows(tmp_path: Path) -> None:
    """Below the roof is where a farmer's VAT status seems to belong."""
    head = "Name;Zählpunkt;Ort;IBAN;Mandatsdatum;USt-Status;Steuernummer\n"
    home, iban = f"Georg;{HUBER};Linz;;;;\n", "AT483200000012345864"
    roof = f";{ROOF};;AT48 3200 0000 1234 5864;01.10.2026;Landwirt;12 345/6789\n"
    (georg,) = read(tmp_path, head + home + roof)
    assert (georg.vat, georg.party.iban, georg.party.town) == ("flat_rate_farmer", iban, "Linz")
    assert georg.party.tax_number == "12 345/6789"
    assert georg.mandate == Mandate("1", date(2026, 10, 1))
    with pytest.raises(InputError, match=r"csv:3: USt-Status 'Landwirtt' is not allowed"):
        read(tmp_path, head + home + roof.replace("wirt", "wirtt"))
    told = r"csv:3: Georg has USt-Status 'Landwirt', but 'privat' in row 2. Correct one"
    with pytest.raises(InputError, match=told):
        read(tmp_path, head + home.replace(";;\n", ";privat;\n") + roof)


def test_a_missing_column_of_metering_points_is_named(tmp_path: Path) -> None:
    told = r"no column with metering points[\s\S]*'Zählpunkt'[\s\S]*'Name, Anlage'[\s\S]*line 2"
    with pytest.raises(InputError, match=told):
        read(tmp_path, "Name;Anlage\nAnna;1\nAnna;2\n")
    with pytest.raises(InputError, match="Anna has no metering point, here and in line 2"):
        read(tmp_path, "Name;Zählpunkt;Ort\nAnna;;Wien\nAnna;;Wien\n")


def test_unknown_directions_and_columns_are_named(tmp_path: Path) -> None:
    with pytest.raises(
        InputError, match="direction 'sideways' is not allowed; allowed: consumption"
    ):
        read(tmp_path, "name;direction\nada;sideways\n")
    with pytest.raises(InputError, match="has no column with names of members"):
        read(tmp_path, "a;b\n1;2\n")


@pytest.mark.parametrize("name", ["Bezug/Einspeisung", "Art", "Zählpunkttyp", "type"])
def test_directions_are_known_by_their_cells(tmp_path: Path, name: str) -> None:
    rows = f"Anna;{HUBER};Bezug\nAnna;{ROOF};Einspeisung\n"
    (anna,) = read(tmp_path, f"Name;Zählpunkt;{name}\n{rows}")
    assert [(one.takes, one.gives) for one in anna.holdings] == [(True, False), (False, True)]


def test_other_kinds_are_no_directions(tmp_path: Path) -> None:
    path = tmp_path / "members.csv"
    path.write_text(f"Name;Zählpunkt;Art\nAnna;{HUBER};Haushalt\nBen;{ROOF};Bezug\n", "cp1252")
    found = read_members(path)
    assert found.unused == ["Art"]
    assert all(one.takes and one.gives for each in found.members for one in each.holdings)


def test_metering_points_have_a_state(tmp_path: Path) -> None:
    """In the words of eegfaktura, of spreadsheets in German, and of none at all."""
    words = ["PENDING", "Zustimmung ausstehend", "NEW", "in Anmeldung", "REJECTED", "ACTIVE", ""]
    rows = [f"m{place};{HUBER[:-1]}{place};{word};" for place, word in enumerate(words)]
    rows.append(f"m7;{ROOF};ausgetreten;30.11.2026")
    members = read(tmp_path, "\n".join(["Name;Zählpunkt;ZP-Status;bis", *rows]) + "\n")
    assert [one.points[0].state for one in members] == [
        *("awaiting consent", "awaiting consent", "requested", "requested", "refused"),
        *("active", "active", "left"),
    ]
    assert [len(one.holdings) for one in members] == [0, 0, 0, 0, 0, 1, 1, 1]


@pytest.mark.parametrize(
    ("state", "words"),
    [("left", "ada has left, but no last day is given"), ("soon", "state 'soon' is not allowed")],
)
def test_a_state_that_says_too_little_is_refused(tmp_path: Path, state: str, words: str) -> None:
    with pytest.raises(InputError, match=words):
        read(tmp_path, f"name;meter;state\nada;{HUBER};{state}\n")


@pytest.mark.parametrize(
    ("taken", "given"),
    [
        ("Zählpunkt Bezug", "Zählpunkt Einspeisung"),
        ("Zählpunkt (Verbrauch)", "Zählpunkt (Erzeugung)"),
        ("Bezugszählpunkt", "Einspeisezählpunkt"),
        ("Verbrauchs-Zählpunktnummer", "Erzeugungs-Zählpunktnummer"),
        ("ZP-Nr. Verbraucher", "ZP-Nr. Einspeiser"),
        ("Zählpunkt", "Zählpunkt PV"),
        ("Bezug", "Einspeisung"),
        ("consumption point", "generation point"),
        ("Metering point (import)", "Metering point (export)"),
        ("consumption_metering_point", "feed-in metering point"),
    ],
)
def test_a_row_has_the_metering_points_of_both_directions(
    tmp_path: Path, taken: str, given: str
) -> None:
    """The result is that of a table with a row for each metering point."""
    other = f"{HUBER[:-1]}2"
    ends = "Ort;bis;Faktor;Anteil;Tarif"
    pairs = read(
        tmp_path,
        f"Name;{taken};{given};{ends}\n"
        f"Anna;{HUBER};{ROOF};Linz;30.11.2026;50;60;Haus\n"
        f"Ben;{other};;;;;40;\n",
    )
    rows = read(
        tmp_path,
        f"Name;Zählpunkt;Richtung;{ends}\n"
        f"Anna;{HUBER};Bezug;Linz;30.11.2026;50;60;Haus\n"
        f"Anna;{ROOF};Einspeisung;Linz;30.11.2026;50;;Haus\n"
        f"Ben;{other};Bezug;;;;40;\n",
    )
    assert pairs == rows
    assert [len(one.holdings) for one in pairs] == [2, 1]


def test_a_meter_of_both_directions_is_one_metering_point(tmp_path: Path) -> None:
    head = "Name;Zählpunkt Bezug;Zählpunkt Einspeisung;Anteil\n"
    (anna,) = read(tmp_path, f"{head}Anna;{HUBER};{HUBER};60\n")
    (home,) = anna.holdings
    assert (home.takes, home.gives, home.share_ppm) == (True, True, 600_000)


def test_a_direction_that_contradicts_a_column_is_named(tmp_path: Path) -> None:
    head = "Name;Zählpunkt Bezug;Zählpunkt Einspeisung;Richtung\n"
    (anna,) = read(tmp_path, f"{head}Anna;{HUBER};{ROOF};Prosumer\n")
    assert len(anna.holdings) == 2
    told = rf"csv:2: Richtung 'Bezug' contradicts 'Zählpunkt Einspeisung', which has {ROOF}"
    with pytest.raises(InputError, match=told):
        read(tmp_path, f"{head}Anna;{HUBER};{ROOF};Bezug\n")


@pytest.mark.parametrize(
    ("name", "cell"),
    [("Verbrauch", "3500"), ("Zählpunkt Bezug aktiv", "ja"), ("Zähler Einspeisung kWh", "1200")],
)
def test_other_columns_of_one_direction_are_no_metering_points(
    tmp_path: Path, name: str, cell: str
) -> None:
    path = tmp_path / "members.csv"
    path.write_text(f"Name;Zählpunkt;{name}\nAnna;{HUBER};{cell}\n", "cp1252")
    found = read_members(path)
    assert found.unused == [name]
    (home,) = found.members[0].holdings
    assert (home.point, home.takes, home.gives) == (HUBER, True, True)


def read_table(folder, text, *arguments, **options):
    path = folder / "members.csv"
    path.write_text(text, encoding="utf-8")
    return read_members(path, *arguments, **options)


def test_no_row_is_dropped_or_merged_silently(tmp_path):
    text = (
        "Mitgliedsnummer;Name;Zählpunkt;Tarif;Teilnahmefaktor (%)\n"
        "1;Josef Huber;AT001;;\n2;Josef Huber;AT002;;\n3;Total;AT003;;\n4;Eva;AT004;Gesamt;\n"
        "5;Ida;AT005;;1\n;Summe;5;;\n"
    )
    table = read_table(tmp_path, text)
    assert [member.party.id for member in table.members] == list("12345")
    assert table.members[4].holdings[0].percent == 1
    assert list(map(str, table.warnings)) == [
        "Skipped as totals or instructions: row 7",
        "Column Teilnahmefaktor (%) is read as percentages, so 1 in row 6 means 1 %.",
    ]
    with pytest.raises(InputError, match="csv:8: has no name"):
        read_table(tmp_path, text + "6;;AT006;;\n")
    with pytest.raises(InputError, match="csv:3: Josef Huber has another number in row 2"):
        read_table(tmp_path, text.replace("Mitgliedsnummer", "Nr."))


@pytest.mark.parametrize(
    ("values", "shares_ppm", "warnings"),
    [([0.5, 0.01], [500_000, 10_000], 0), ([99, 1], [990_000, 10_000], 1), ([1, 0], [10**6, 0], 1)],
)
def test_the_whole_column_tells_percentages_from_fractions(tmp_path, values, shares_ppm, warnings):
    path = tmp_path / "members.xlsx"
    with Workbook(path) as book:
        sheet = book.add_worksheet()
        sheet.write_column(0, 0, ["Name", "Ada", "Ben"])
        sheet.write_column(0, 1, ["Anteil (%)", *values])
    table = read_members(path)
    assert [member.holdings[0].share_ppm for member in table.members] == shares_ppm
    assert len(table.warnings) == warnings


def test_country_account_holder_and_last_debit_are_read(tmp_path):
    text = "Name;Land;Kontoinhaber;Letzte Lastschrift\nAda;;Hof GmbH;01.10.2026\nBen;Schweiz;;\n"
    ada, ben = read_table(tmp_path, text, "DE").members
    assert (ada.party.country, ben.party.country) == ("DE", "CH")
    assert (ada.account_holder, ada.mandate_last_used) == ("Hof GmbH", date(2026, 10, 1))


@pytest.mark.parametrize(
    ("columns", "vat_id", "has_vat_id", "status", "warning"),
    [
        ("teilnahme als;Ust.", "ATU13585627", True, "reverse_charge", "use reverse charge"),
        ("BusinessRole;UmsatzsteuerNr", "ATU13585627", False, "private", "no VAT status"),
        ("BusinessRole;UmsatzsteuerNr", "", True, "private", "no VAT status"),
    ],
)
def test_a_business_of_eegfaktura_gets_a_status_or_a_question(
    tmp_path, columns, vat_id, has_vat_id, status, warning
):
    text = f"Name;Richtung;{columns}\nDach GmbH;GENERATION;Business;{vat_id}\n"
    table = read_table(tmp_path, text, has_vat_id=has_vat_id)
    (member,) = table.members
    assert (member.vat, member.party.vat_id, table.unused) == (status, vat_id, [])
    assert warning in str(table.warnings[0])


def test_placeholders_for_an_open_end_mean_no_last_day(tmp_path):
    ends = ["31.12.9999", "12/31/9999", "99991231", "1.1.3000", "2958465", "offen", "0000-00-00"]
    table = read_table(tmp_path, "Name;bis" + "".join(f"\nm{end};{end}" for end in ends))
    assert [member.holdings[0].last_day for member in table.members] == [LAST_DATE] * len(ends)
    with pytest.raises(InputError):
        read_table(tmp_path, "Name;bis\nAda;31.12.2206")


def test_a_workbook_keeps_the_leading_zeros_that_it_shows(tmp_path):
    path = tmp_path / "members.xlsx"
    with Workbook(path) as book:
        sheet = book.add_worksheet()
        sheet.write_row(1, 1, ["Name", "PLZ", "Zähler", "bis"])
        for row, code in enumerate(["00000", '"D-"00000', "0", "0.0000"], 2):
            style = book.add_format({"num_format": code})
            sheet.write_row(row, 1, [f"m{row}", 1067, row], style)
        sheet.write_datetime(2, 4, date(9999, 12, 31), book.add_format({"num_format": 14}))
    table = read_members(path, "DE", known_points={"3"})
    assert [member.party.post_code for member in table.members] == ["01067"] * 2 + ["1067"] * 2
    assert [member.holdings[0].point for member in table.members] == ["00002", "3", "4", "5"]
    assert (table.members[0].holdings[0].last_day, len(table.warnings)) == (LAST_DATE, 2)


def test_an_ods_file_keeps_its_leading_zeros(tmp_path):
    cell = "<table:table-cell office:value-type={}><text:p>{}</text:p></table:table-cell>".format
    rows = (
        cell('"string"', "Name") + cell('"string"', "PLZ"),
        cell('"string"', "Ada") + cell('"float" office:value="1067"', "01067"),
    )
    body = "".join(f"<table:table-row>{row}</table:table-row>" for row in rows)
    with zipfile.ZipFile(path := tmp_path / "members.ods", "w") as book:
        book.writestr("mimetype", "application/vnd.oasis.opendocument.spreadsheet")
        book.writestr("META-INF/manifest.xml", "<manifest/>")
        book.writestr("content.xml", f'<a><table:table table:name="a">{body}</table:table></a>')
    assert read_members(path).members[0].party.post_code == "01067"


@pytest.mark.parametrize("column", ["Ort", "Zählpunkt", "Kontoinhaber", "Mandat", "UID", "BIC"])
@pytest.mark.parametrize("text", ["a\x07", "a\U0010fffd"])
def test_text_that_no_document_can_hold_is_rejected(tmp_path, column, text):
    with pytest.raises(InputError) as error:
        read_table(tmp_path, f"Name;{column}\nAda;{text}\n")
    assert [problem.where for problem in error.value.problems] == ["members.csv:2"]


def test_a_row_for_each_direction_of_a_point_is_not_a_change_of_dates(tmp_path: Path) -> None:
    with pytest.raises(InputError, match="direction empty"):
        read(tmp_path, f"name;meter;direction\nada;{HUBER};consumption\nada;{HUBER};generation\n")


def test_identifiers_that_were_saved_with_decimals_are_integers(tmp_path: Path) -> None:
    head = "Mitgliedsnummer;Name;Straße;Hausnummer;PLZ;Zählpunkt\n"
    ada, ben = read(tmp_path, f"{head}11.0;Ada;Weg;4.0;6280.0;51000000001.0\n12,00;Ben;;;;17.0\n")
    assert (ada.party.id, ada.party.street, ada.party.post_code) == ("11", "Weg 4", "6280")
    assert (ben.party.id, ada.holdings[0].point) == ("12", "51000000001")
    assert ben.holdings[0].point == "17.0"  # A meter table of the same program has this name.
    members = read(tmp_path, "Mitgliedsnummer;Name\n1.0;Ada\n1.1;Ben\n")
    assert [member.party.id for member in members] == ["1.0", "1.1"]
