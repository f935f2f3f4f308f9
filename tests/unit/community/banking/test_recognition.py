"""A bank statement and a meter file are never taken for each other."""

import io
import zipfile
from pathlib import Path

import pytest
import xlsxwriter

from gridpact.community.banking.recognition import Resemblance, recognize_statement

CAMT = b'<?xml version="1.0"?><n:Document><n:BkToCstmrStmt></n:BkToCstmrStmt></n:Document>'
MT940 = b":20:X\r\n:25:19043/234573201\r\n:60F:C250101EUR0,00\r\n"
TABLE = "Buchungstag;Verwendungszweck;Betrag\n01.07.2024;Strom 120 kWh;14,40\n"
HOURS = "".join(f"2024-07-01 {hour:02}:00;0.5;EUR\n" for hour in range(24))


def pack(*files):
    content = io.BytesIO()
    with zipfile.ZipFile(content, "w") as archive:
        for number, data in enumerate(files):
            archive.writestr(f"file{number}", data)
    return content.getvalue()


def build_workbook(text):
    content = io.BytesIO()
    with xlsxwriter.Workbook(content) as book:
        sheet = book.add_worksheet()
        for number, line in enumerate(text.splitlines()):
            sheet.write_row(number, 0, line.split(";"))
    return content.getvalue()


CASES = {
    "camt": (CAMT, "STANDARD"),
    "mt940": (MT940, "STANDARD"),
    "zip with a printable copy": (pack(CAMT, b"%PDF"), "STANDARD"),
    "csv": (TABLE.encode("utf-16"), "BANK_TABLE"),
    "xlsx": (build_workbook(TABLE), "BANK_TABLE"),
    "no bank's column": (b"Date;Amount\n2024-07-01;14.40\n", "UNKNOWN_TABLE"),
    "no header": (b"01.07.2024;Ada;14,40;EUR\n", "UNKNOWN_TABLE"),
    "costs of energy": (b"Datum;Verbrauch (kWh);Betrag;Text\n01.07.2024;3;0,36;x\n", "NONE"),
    "unit in a column": (b"Date;Amount;Description\n2024-07-01;3.5;kWh\n", "NONE"),
    "unit above": (b"Unit: kWh\nDate;Amount;Description\n2024-07-01;3.5;x\n", "NONE"),
    "intervals without a unit": (f"Date;Amount;Currency\n{HOURS}".encode(), "NONE"),
    "zip with readings": (pack(CAMT, b"Zeit;kWh\n01.07.2024 00:00;1\n"), "NONE"),
    "cut zip": (pack(CAMT)[:40], "NONE"),
    "only a pdf": (pack(b"%PDF"), "NONE"),
    "debit file": (b"<Document><CstmrDrctDbtInitn/></Document>", "NONE"),
    "empty": (b"", "NONE"),
}


@pytest.mark.parametrize("case", CASES)
def test_a_file_is_recognised_by_its_content(case):
    data, expected = CASES[case]
    assert recognize_statement(data) is Resemblance[expected]


def test_no_sample_of_a_meter_file_resembles_a_statement():
    samples = list((Path(__file__).parents[2] / "energy/metering/samples").glob("*.*"))
    assert len(samples) > 30
    assert [path.name for path in samples if recognize_statement(path.read_bytes())] == []
