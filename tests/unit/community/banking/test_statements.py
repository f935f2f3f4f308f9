"""Bank files through `read_bank_file`, and ZIP archives. All people are invented."""

import zipfile
from datetime import date
from pathlib import Path

import polars as pl
import pytest
import xlsxwriter

from gridpact.community.banking import BankRow, read_bank_file, statements
from gridpact.core.errors import InputError

GEORGE = """\
Eigene IBAN,Buchungsdatum,Partnername,Partner IBAN,Betrag,Währung,Buchungs-Details
AT611904300234573201,02.06.2026,Jörg Groß,DE89370400440532013000,"1.042,10",EUR,R-2026-1
AT611904300234573201,03.06.2026,Bank,,"-7,5",EUR,Kontoführung
"""
ELBA = """\
02.06.2026;Zahlungsreferenz: R-2026-1 Jörg Groß;02.06.2026;1.042,10;EUR;02.06.2026 10:12:33:123
03.06.2026;Kontoführung;03.06.2026;-7,50;EUR;03.06.2026 00:00:00:000
"""
BAWAG = """\
AT611904300234573201;Jörg Groß R-2026-1;02.06.2026;02.06.2026;+1.042,10;EUR
AT611904300234573201;Kontoführung;03.06.2026;03.06.2026;-7,50;EUR
"""
SPARKASSE = """\
"Buchungstag";"Verwendungszweck";"Beguenstigter/Zahlungspflichtiger";"Betrag";"Waehrung";"Info"
"03.06.26";"Kontoführung";"";"-7,50";"EUR";"Umsatz gebucht"
"02.06.26";"R-2026-1";"Jörg Groß";"1042,10";"EUR";"Umsatz gebucht"
"04.06.26";"R-2026-2";"Ada";"12,00";"EUR";"Umsatz vorgemerkt"
"""
DEUTSCHE_BANK = """\
Umsätze
Konto;Filial-/Kontonummer;IBAN;Währung
Verein;330 1234567 00;AT611904300234573201;EUR

1.6.2026 - 30.6.2026
Letzter Kontostand;;;;199,38;EUR
Buchungstag;Wert;Auftraggeber;Verwendungszweck;Fremde Gebühren;Betrag;Soll;Haben;Währung
2.6.2026;2.6.2026;Jörg Groß;R-2026-1;;1.042,10;;1.042,10;EUR
3.6.2026;3.6.2026;;Kontoführung;;-7,5;-7,5;;EUR
Kontostand;30.6.2026;;;1.233,98;EUR
"""
DKB = """\
"Girokonto";"AT611904300234573201"
"Kontostand vom 30.06.2026:";"1.233,98 €"
""
"Buchungsdatum";"Status";"Zahlungspflichtige*r";"Zahlungsempfänger*in";"Zweck";"Betrag (€)"
"03.06.26";"Gebucht";"Verein";"Bank";"Kontoführung";"-7,50"
"02.06.26";"Gebucht";"Jörg Groß";"Verein";"R-2026-1";"1.042,10"
"""
ENGLISH = """\
Date,Payee,Reference,Paid in,Paid out
06/02/2026,Jörg Groß,R-2026-1,"1,042.10",
06/03/2026,Bank,Kontoführung,,7.50
06/30/2026,Bank,Interest,,0.00
"""
MARKED = """\
Datum;Text;Umsatz in EUR;S/H
02.06.2026;Jörg Groß R-2026-1;1.042,10;H
03.06.2026;Kontoführung;7,50;S
Kontostand am 30.06.2026;;1.034,60;H
"""
FRENCH = """\
Date opération;Libellé;Montant
02/06/2026;Jörg Groß R-2026-1;1 042,10
03/06/2026;Kontoführung;-7,50
"""


@pytest.mark.parametrize("encoding", ["utf-8-sig", "cp1252", "utf-16"])
@pytest.mark.parametrize(
    "text", [GEORGE, ELBA, BAWAG, SPARKASSE, DEUTSCHE_BANK, DKB, ENGLISH, MARKED, FRENCH]
)
def test_reads_the_tables_of_several_banks(tmp_path: Path, text: str, encoding: str) -> None:
    path = tmp_path / "umsaetze.csv"
    path.write_text(text, encoding=encoding)
    answers = {"date_order": "dmy"} if "02/06/2026" in text else {}
    rows = sorted(read_bank_file(path, **answers), key=lambda row: row.day)
    assert [(row.day, row.cents) for row in rows] == [
        (date(2026, 6, 2), 104_210),
        (date(2026, 6, 3), -750),
    ]
    assert "Jörg Groß" in rows[0].text
    assert "R-2026-1" in rows[0].text
    assert "Kontoführung" in rows[1].text


def test_an_empty_month_has_no_rows(tmp_path: Path) -> None:
    path = tmp_path / "konto.csv"
    path.write_text("Datum;Text;Betrag\n")
    assert read_bank_file(path) == []


@pytest.mark.parametrize(
    ("rows", "answers", "first"),
    [
        (["03/04/2026;a;-1.00"], {"date_order": "mdy"}, (date(2026, 3, 4), -100)),
        (["23.04.2026;Shop;1.00"] * 5, {"direction": "out"}, (date(2026, 4, 23), -100)),
    ],
)
def test_an_ambiguous_table_needs_an_answer(tmp_path, rows, answers, first):
    path = tmp_path / "konto.csv"
    path.write_text("\n".join(["Date;Text;Amount", *rows]))
    with pytest.raises(InputError):
        read_bank_file(path)
    row = read_bank_file(path, **answers)[0]
    assert (row.day, row.cents) == first


def test_reads_a_workbook(tmp_path: Path) -> None:
    path = tmp_path / "konto.xlsx"
    pl.DataFrame(
        {"Buchungsdatum": [date(2026, 6, 2)], "Text": ["R-2026-1"], "Betrag": [1042.1]}
    ).write_excel(path)
    assert read_bank_file(path) == [BankRow(date(2026, 6, 2), 104_210, "R-2026-1")]


def test_names_every_invalid_row(tmp_path: Path) -> None:
    path = tmp_path / "konto.csv"
    rows = ("31.02.2026;a;1,00;EUR", "01.03.2026;b;viel;EUR", "02.03.2026;c;1,00;EUR", "d;e", ";;;")
    path.write_text("\n".join(["Datum;Text;Betrag;Währung", *rows, "03.03.2026;f;2,00;EUR"]))
    with pytest.raises(InputError) as wrong:
        read_bank_file(path)
    assert [str(problem).split(". ")[0] for problem in wrong.value.problems] == [
        "konto.csv:2: '31.02.2026' is not a date",
        "konto.csv:3: 'viel' is not an amount",
        "konto.csv:5: The row has 2 fields, which do not fit the table's columns",
    ]


@pytest.mark.parametrize(
    ("content", "words"),
    [
        ("Name;Ort\nAda;Wien\n", "no row with a date"),
        ("Tag;Text;Stand;Wert\n1.6.2026;a;9,10;1,50\n", "--column NAME=amount"),
        (
            ":20:STARTUMSE\n:25:AT61/1\n:61:2606010601C12,00NTRF\n",
            "lacks its opening or closing balance",
        ),
        ("", "Download CAMT.053"),
        ("<Document>", "not readable as XML"),
        (
            "<Document xmlns='urn:iso:std:iso:20022:tech:xsd:camt.054.001.08'/>",
            "camt.054.001.08. and holds no account",
        ),
        ("<html><body>Please log in</body></html>", "html. and holds no account"),
    ],
)
def test_rejects_files_that_are_not_statements(tmp_path: Path, content: str, words: str) -> None:
    path = tmp_path / "file"
    path.write_text(content)
    with pytest.raises(InputError, match=words):
        read_bank_file(path)
    with pytest.raises(InputError, match="cannot be read"):
        read_bank_file(tmp_path / "none")


HEAD = "<Document xmlns='urn:iso:std:iso:20022:tech:xsd:camt.053.001.{}'><BkToCstmrStmt><Stmt>{}"
ACCOUNT = "<Acct><Ownr><Nm>Verein</Nm></Ownr></Acct>"
TAIL = "</Stmt></BkToCstmrStmt></Document>"
OLD = """
<Ntry><Amt Ccy="EUR">42.10</Amt><CdtDbtInd>CRDT</CdtDbtInd><Sts>BOOK</Sts>
 <BookgDt><Dt>2026-06-02</Dt></BookgDt><AcctSvcrRef>B1</AcctSvcrRef>
 <NtryDtls><TxDtls><Refs><EndToEndId>NOTPROVIDED</EndToEndId></Refs>
  <RltdPties><Dbtr><Nm>Ada  Lovelace</Nm></Dbtr>
   <DbtrAcct><Id><IBAN>AT483200000012345864</IBAN></Id></DbtrAcct>
   <Cdtr><Nm>Verein</Nm></Cdtr></RltdPties>
  <RmtInf><Ustrd>R-2026-2</Ustrd></RmtInf></TxDtls></NtryDtls></Ntry>
<Ntry><Amt Ccy="EUR">9</Amt><CdtDbtInd>CRDT</CdtDbtInd><Sts>PDNG</Sts></Ntry>
<Ntry><Amt Ccy="EUR">0</Amt><CdtDbtInd>CRDT</CdtDbtInd><Sts>BOOK</Sts>
 <BookgDt><Dt>2026-06-02</Dt></BookgDt></Ntry>
"""
NEW = """
<Ntry><Amt Ccy="EUR">30.00</Amt><CdtDbtInd>CRDT</CdtDbtInd><Sts><Cd>BOOK</Cd></Sts>
 <BookgDt><DtTm>2026-06-15T06:00:00+02:00</DtTm></BookgDt><AcctSvcrRef>B2</AcctSvcrRef>
 <NtryDtls><Btch><PmtInfId>C1</PmtInfId></Btch>
  <TxDtls><Refs><EndToEndId>R-1</EndToEndId></Refs><Amt Ccy="EUR">10.00</Amt></TxDtls>
  <TxDtls><Refs><EndToEndId>R-2</EndToEndId></Refs><Amt Ccy="EUR">20.00</Amt></TxDtls>
 </NtryDtls></Ntry>
<Ntry><Amt Ccy="EUR">30.00</Amt><CdtDbtInd>CRDT</CdtDbtInd><Sts><Cd>BOOK</Cd></Sts>
 <BookgDt><Dt>2026-06-16</Dt></BookgDt>
 <NtryDtls><Btch><PmtInfId>C2</PmtInfId></Btch></NtryDtls></Ntry>
<Ntry><Amt Ccy="EUR">12.50</Amt><CdtDbtInd>DBIT</CdtDbtInd><Sts><Cd>BOOK</Cd></Sts>
 <BookgDt><Dt>2026-06-17</Dt></BookgDt>
 <NtryDtls><TxDtls><Refs><EndToEndId>R-1</EndToEndId></Refs>
  <RltdPties><Dbtr><Pty><Nm>Jörg</Nm></Pty></Dbtr>
   <Cdtr><Pty><Nm>Verein</Nm></Pty></Cdtr></RltdPties>
  <RmtInf><Strd><CdtrRefInf><Ref>RF18539007547034</Ref></CdtrRefInf></Strd></RmtInf>
  <RtrInf><Rsn><Cd>AM04</Cd></Rsn></RtrInf></TxDtls></NtryDtls></Ntry>
"""


def test_reads_statements_of_both_versions_from_an_archive(tmp_path: Path) -> None:
    path = tmp_path / "camt.zip"
    with zipfile.ZipFile(path, "w") as archive:
        archive.writestr("1.xml", HEAD.format("02", ACCOUNT) + OLD + TAIL)
        archive.writestr("2.XML", HEAD.format("08", ACCOUNT) + NEW + TAIL)
    assert read_bank_file(path) == [
        BankRow(date(2026, 6, 2), 4210, "Ada Lovelace | AT483200000012345864 | R-2026-2", "B1"),
        BankRow(date(2026, 6, 15), 1000, "R-1", "B2"),
        BankRow(date(2026, 6, 15), 2000, "R-2", "B2"),
        BankRow(date(2026, 6, 16), 3000, "C2"),
        BankRow(date(2026, 6, 17), -1250, "R-1 | Jörg | RF18539007547034", reason="AM04"),
    ]


def test_a_statement_cannot_read_other_files(tmp_path: Path) -> None:
    secret = tmp_path / "secret"
    secret.write_text("R-2026-2")
    entity = f"<!DOCTYPE Document [<!ENTITY x SYSTEM '{secret.as_uri()}'>]>"
    path = tmp_path / "camt.xml"
    path.write_text(entity + (HEAD.format("02", ACCOUNT) + OLD + TAIL).replace("R-2026-2", "&x;"))
    with pytest.raises(InputError, match="no account statement"):
        read_bank_file(path)


def test_names_entries_without_date_or_euro(tmp_path: Path) -> None:
    path = tmp_path / "camt.xml"
    text = (
        HEAD.format("02", ACCOUNT)
        + OLD.replace("2026-06-02", "soon")
        + OLD.replace('"EUR"', '"USD"', 1)
    )
    path.write_text(text + TAIL)
    with pytest.raises(InputError) as wrong:
        read_bank_file(path)
    lines = [problem.where.removeprefix("camt.xml:") for problem in wrong.value.problems]
    assert lines == ["2", "10", "13"]


def write_archive(path, files):
    with zipfile.ZipFile(path, "w", zipfile.ZIP_DEFLATED) as archive:
        for name, content in files.items():
            archive.writestr(name, content)
    return path


def test_an_archive_can_mix_formats(tmp_path):
    workbook = tmp_path / "c.xlsx"
    pl.DataFrame({"Datum": [date(2026, 6, 2)], "Betrag": [-1.25]}).write_excel(workbook)
    files = {
        "a.xml": HEAD.format("02", ACCOUNT) + OLD + TAIL,
        "b.csv": SPARKASSE,
        "c.xlsx": workbook.read_bytes(),
        "copy.pdf": b"%PDF-1.7",
        "__MACOSX/._a.xml": b"\x00\x05\x16\x07",
    }
    result = statements.read_statements(write_archive(tmp_path / "all.zip", files))
    assert [(file.name, len(file.rows), len(file.skipped)) for file in result] == [
        ("a.xml", 1, 2),
        ("b.csv", 2, 1),
        ("c.xlsx", 1, 0),
        ("copy.pdf", 0, 1),
    ]


@pytest.mark.parametrize(
    ("files", "words"),
    [
        ({}, "holds no statement"),
        ({"copy.pdf": b"%PDF-1.7"}, "holds no statement"),
        ({"a.csv": SPARKASSE, "notes.txt": "hello"}, "notes.txt"),
        ({"a.csv": b" " * 600_000, "b.csv": b" " * 600_000}, "limits are 1 MB"),
        ({f"{number}.csv": SPARKASSE for number in range(4)}, "3 files"),
    ],
)
def test_rejects_an_archive_as_a_whole(tmp_path, monkeypatch, files, words):
    monkeypatch.setattr(statements, "SIZE_MAX_MB", 1)
    monkeypatch.setattr(statements, "ARCHIVE_FILES_MAX", 3)
    with pytest.raises(InputError, match=words):
        read_bank_file(write_archive(tmp_path / "all.zip", files))


def test_a_row_that_two_files_of_an_archive_repeat_is_returned_once(tmp_path):
    header, row = "Datum;Text;Betrag\n", "02.06.2026;Fee;-1,00\n"
    files = {"a.csv": header + row, "b.csv": header + row * 2}
    rows = read_bank_file(write_archive(tmp_path / "all.zip", files))
    assert [row.place for row in rows] == ["a.csv:2", "b.csv:3"]


def test_rejects_nested_and_truncated_archives(tmp_path):
    inner = write_archive(tmp_path / "inner.zip", {"a.csv": SPARKASSE})
    with pytest.raises(InputError, match="nested ZIP"):
        read_bank_file(write_archive(tmp_path / "outer.zip", {"inner.zip": inner.read_bytes()}))
    inner.write_bytes(inner.read_bytes()[:-30])
    with pytest.raises(InputError, match="cannot be unpacked"):
        read_bank_file(inner)


def test_rejects_a_far_off_cell(tmp_path):
    with xlsxwriter.Workbook(tmp_path / "far.xlsx") as book:
        sheet = book.add_worksheet()
        sheet.write("A1", "Datum")
        sheet.write("ZZ9000", 1)
    with pytest.raises(InputError, match="too large"):
        read_bank_file(tmp_path / "far.xlsx")
