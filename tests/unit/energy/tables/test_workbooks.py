"""Workbooks: the choice of sheets, and the limits of every file format."""

import ctypes
import os
import select
import signal
import struct
import subprocess
import sys
import zipfile
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import polars as pl
import pytest
import xlsxwriter

from gridpact.core.errors import InputError
from gridpact.energy.tables import limits, sheet_process
from gridpact.energy.tables.csv_table import CsvTable
from gridpact.energy.tables.problems import ProblemLog
from gridpact.energy.tables.reader import open_table, open_tables
from gridpact.energy.tables.sheets import load_sheets

PIDFD_OPEN = 434
"""The number of Linux's system call; not every build of Python has `os.pidfd_open`."""
XLS = Path(__file__).with_name("readings.xls")
"""One sheet with the rows of `JUNE`."""
JUNE = [["time", "kwh"], ["2024-06-30 22:00", "1"], ["2024-06-30 23:00", "2"]]
JULY = [["time", "kwh"], ["2024-07-01 00:00", "3"]]
COVER = [["Export", "of readings"], ["Name", "Ada"], ["Created", "2024-07-02"], ["Town", "Graz"]]


def write_xlsx(path, **sheets):
    with xlsxwriter.Workbook(path) as book:
        for title, rows in sheets.items():
            sheet = book.add_worksheet(title)
            for number, row in enumerate(rows):
                sheet.write_row(number, 0, row)
    return path


def replace_in_part(path, part, old, new):
    with zipfile.ZipFile(path) as archive:
        parts = {name: archive.read(name) for name in archive.namelist()}
    assert old in parts[part]
    parts[part] = parts[part].replace(old, new)
    with zipfile.ZipFile(path, "w", zipfile.ZIP_DEFLATED) as archive:
        for name, content in parts.items():
            archive.writestr(name, content)


def remove_range(path):
    replace_in_part(path, "xl/worksheets/sheet1.xml", b'<dimension ref="A1:B3"/>', b"")


def write_ods(path, last_rows):
    cell = '<table:table-cell office:value-type="string"><text:p>{}</text:p></table:table-cell>'
    rows = "".join(
        f"<table:table-row>{''.join(map(cell.format, r))}</table:table-row>" for r in JUNE
    )
    with zipfile.ZipFile(path, "w") as archive:
        archive.writestr("mimetype", "application/vnd.oasis.opendocument.spreadsheet")
        archive.writestr("META-INF/manifest.xml", "<manifest:manifest/>")
        table = f'<table:table table:name="June">{rows}{last_rows}</table:table>'
        archive.writestr("content.xml", f"<office:spreadsheet>{table}</office:spreadsheet>")
    return path


def write_xlsb(path, rows, first_row=0):
    def record(kind, body=b""):
        numbers = ([n & 0x7F | 0x80, n >> 7] if n > 0x7F else [n] for n in (kind, len(body)))
        return b"".join(map(bytes, numbers)) + body

    def wide(text):
        return struct.pack("<I", len(text)) + text.encode("utf-16-le")

    texts = list(dict.fromkeys(text for row in rows for text in row))
    cells = b"".join(
        record(0, struct.pack("<I13x", number))
        + b"".join(record(7, struct.pack("<3I", i, 0, texts.index(t))) for i, t in enumerate(row))
        for number, row in enumerate(rows, start=first_row)
    )
    with zipfile.ZipFile(path, "w") as archive:
        sheet = record(0x9C, bytes(8) + wide("rId1") + wide("June"))
        archive.writestr("xl/workbook.bin", sheet + record(0x90) + record(0x9D))
        link = '<Relationships><Relationship Id="rId1" Target="worksheets/1.bin"/></Relationships>'
        archive.writestr("xl/_rels/workbook.bin.rels", link)
        strings = b"".join(record(0x13, b"\0" + wide(text)) for text in texts)
        count = record(0x9F, struct.pack("<2I", len(texts), len(texts)))
        archive.writestr("xl/sharedStrings.bin", count + strings)
        start = record(0x94, bytes(16)) + record(0x91)
        archive.writestr("xl/worksheets/1.bin", start + cells + record(0x92))
    return path


def read_values(table):
    return table.rows(["kwh"], ProblemLog(""))[0]["0"].to_list()


def assert_too_large(path):
    """The file is rejected, and its caller lives to read the next one."""
    with pytest.raises(InputError, match=f"^{path.name}: .*too large"):
        open_table(path)
    assert read_values(open_table(XLS)) == ["1", "2"]


@pytest.mark.parametrize("known_columns", [(), ("time",)])
def test_every_sheet_with_readings_is_returned(tmp_path, known_columns):
    path = write_xlsx(tmp_path / "m.xlsx", Cover=COVER, June=JUNE, July=JULY, Empty=[])
    tables = {table.name: read_values(table) for table in open_tables(path, None, known_columns)}
    assert tables == {"m.xlsx [June]": ["1", "2"], "m.xlsx [July]": ["3"]}
    with pytest.raises(InputError, match=r"several sheets: \[June\], \[July\]"):
        open_table(path, None, known_columns)


def test_sheets_with_other_meters_or_without_a_header_are_returned(tmp_path):
    other = [["time", "ben"], *JUNE[1:]]
    path = write_xlsx(tmp_path / "m.xlsx", Ada=JUNE, Ben=other, More=JUNE[1:])
    assert len(open_tables(path, None, ["time", "kwh"])) == 3


def test_daily_totals_beside_the_readings_are_skipped(tmp_path):
    days = [["day", "kwh"], ["2024-06-29", "9"], ["2024-06-30", "3"]]
    assert read_values(open_table(write_xlsx(tmp_path / "m.xlsx", Days=days, All=JUNE))) == [
        "1",
        "2",
    ]


def test_cover_sheet_is_skipped_whatever_the_file_is_called(tmp_path):
    table = open_table(write_xlsx(tmp_path / "m.xls", Cover=COVER, June=JUNE))
    assert (table.name, read_values(table)) == ("m.xls", ["1", "2"])


@pytest.mark.parametrize(
    "row",
    [
        b'<row r="1048576"><c r="XFD1048576"><v>1</v></c></row>',
        b"<row><c t='n' r='xfd1048576'><v>1</v></c></row>",
        b'<row r="1000000">' + b"<c/>" * 26 + b"<c><v>1</v></c></row>",
    ],
)
def test_distant_cell_is_rejected_although_the_declared_dimension_is_small(tmp_path, row):
    path = write_xlsx(tmp_path / "m.xlsx", June=JUNE)
    replace_in_part(path, "xl/worksheets/sheet1.xml", b"</sheetData>", row + b"</sheetData>")
    assert_too_large(path)


def test_distant_format_and_large_declared_dimension_are_harmless(tmp_path):
    path, part = write_xlsx(tmp_path / "m.xlsx", June=JUNE), "xl/worksheets/sheet1.xml"
    row = b'<row r="1048576"><c r="XFD1048576" s="0"/></row>'
    replace_in_part(path, part, b"</sheetData>", row + b"</sheetData>")
    replace_in_part(path, part, b'"A1:B3"', b'"A1:XFD1048576"')
    assert read_values(open_table(path)) == ["1", "2"]


def test_memory_grows_with_the_size_of_an_xlsx_file(tmp_path):
    path = write_xlsx(tmp_path / "m.xlsx", June=JUNE)
    row = b'<row r="1000000"><c r="J1000000"><v>1</v></c></row>'
    replace_in_part(path, "xl/worksheets/sheet1.xml", b"</sheetData>", row + b"</sheetData>")
    assert_too_large(path)
    add_picture(path, 100_000_000)
    with path.open("rb") as file:
        assert load_sheets(file, path.name, limits.WORKBOOK_CELLS_MAX)["June"].width == 10


def test_memory_of_other_workbooks_does_not_grow_with_their_size(tmp_path):
    path = write_xlsb(tmp_path / "m.xlsb", [["x"] * 20] * 2, first_row=999_999)
    replace_in_part(path, "xl/worksheets/1.bin", struct.pack("<I", 999_999), bytes(4))
    add_picture(path, 100_000_000)
    assert_too_large(path)


def test_other_workbooks_have_a_lower_limit_of_size(tmp_path, monkeypatch):
    paths = (XLS, write_xlsb(tmp_path / "m.xlsb", JUNE), write_ods(tmp_path / "m.ods", ""))
    assert [read_values(open_table(path)) for path in paths] == [["1", "2"]] * 3
    monkeypatch.setattr(limits, "OTHER_WORKBOOK_BYTES_MAX", 10)
    for path in paths:
        with pytest.raises(InputError, match="too large"):
            open_table(path)
    assert read_values(open_table(write_xlsx(tmp_path / "m.xlsx", June=JUNE))) == ["1", "2"]


def test_impossible_count_of_strings_is_rejected(tmp_path):
    path = write_xlsx(tmp_path / "m.xlsx", June=JUNE)
    replace_in_part(path, "xl/sharedStrings.xml", b'uniqueCount="', b'uniqueCount="99999999999')
    assert_too_large(path)


def test_repeated_ods_cells_count_only_if_they_are_filled(tmp_path):
    rows = (
        '<table:table-row table:number-rows-repeated="1000000">'
        '<table:table-cell table:number-columns-repeated="1024" {}/></table:table-row>'
    )
    assert read_values(open_table(write_ods(tmp_path / "m.ods", rows.format("")))) == ["1", "2"]
    filled = rows.format('office:value-type="float" office:value="1"')
    assert_too_large(write_ods(tmp_path / "m.ods", filled))


@pytest.mark.parametrize(
    ("old", "new"),
    [
        (struct.pack("<4H", 0xFD, 10, 2, 1), struct.pack("<4H", 0xFD, 10, 65535, 16383)),
        (
            struct.pack("<2H2I2H", 0x200, 14, 0, 3, 0, 2),
            struct.pack("<2H2I2H", 0x200, 14, 0, 65536, 0, 16384),
        ),
    ],
    ids=["cell", "dimension"],
)
def test_distant_xls_cell_is_rejected(tmp_path, old, new):
    assert read_values(open_table(XLS)) == ["1", "2"]
    path = tmp_path / "m.xls"
    path.write_bytes(XLS.read_bytes().replace(old, new))
    assert_too_large(path)


@pytest.mark.parametrize(
    ("suffix", "limit", "value", "message"),
    [
        ("csv", "BYTES_MAX", 10, "has 47 bytes, and the limit is 10"),
        ("csv", "ROWS_MAX", 1, "has 2 rows"),
        ("csv", "COLUMNS_MAX", 1, "has 2 columns"),
        ("csv", "CELLS_MAX", 3, "has 4 cells"),
        ("csv", "LINE_BYTES_MAX", 12, "a line of more than 12 bytes"),
        ("parquet", "ROWS_MAX", 1, "has 2 rows"),
        ("parquet", "COLUMNS_MAX", 1, "has 2 columns"),
        ("parquet", "CELLS_MAX", 3, "has 4 cells"),
        ("parquet", "UNPACKED_BYTES_MAX", 10, "bytes after unpacking"),
        ("xlsx", "UNPACKED_BYTES_MAX", 10, "bytes after unpacking"),
        ("xlsx", "WORKBOOK_CELLS_MAX", 13, "too large"),
        ("xlsx", "COLUMNS_MAX", 1, "too large"),
    ],
)
def test_file_above_a_limit_is_rejected(tmp_path, monkeypatch, suffix, limit, value, message):
    path = tmp_path / f"m.{suffix}"
    if suffix == "xlsx":
        write_xlsx(path, Cover=COVER, June=JUNE)
    else:
        getattr(pl.DataFrame(JUNE[1:], schema=JUNE[0], orient="row"), f"write_{suffix}")(path)
    assert read_values(open_table(path)) == ["1", "2"]
    monkeypatch.setattr(limits, limit, value)
    with pytest.raises(InputError, match=message):
        read_values(open_table(path))


def test_binary_workbook_is_read_within_the_limits(tmp_path):
    assert read_values(open_table(write_xlsb(tmp_path / "m.xlsb", JUNE))) == ["1", "2"]
    assert_too_large(write_xlsb(tmp_path / "m.xlsb", [["x"] * 1000], first_row=999_999))


@pytest.mark.parametrize("suffix", ["xlsx", "ods"])
def test_long_text_counts_once_for_each_of_its_cells(tmp_path, monkeypatch, suffix):
    def write(count):
        path, text = tmp_path / f"m.{suffix}", "x" * 30_000
        if suffix == "xlsx":
            return write_xlsx(path, June=JUNE + [[text]] * count)
        return write_ods(
            path,
            f'<table:table-row table:number-rows-repeated="{count}"><table:table-cell '
            f'office:value-type="string"><text:p>{text}</text:p></table:table-cell>'
            "</table:table-row>",
        )

    monkeypatch.setattr(limits, "MEMORY_BYTES_MAX", 2**29)
    assert read_values(open_table(write(10)))[:2] == ["1", "2"]
    assert_too_large(write(20_000))


def test_one_child_serves_all_threads_and_outlasts_them(tmp_path):
    def read(number):
        rows = [JUNE[0], [JUNE[1][0], str(number)]]
        values = read_values(open_table(write_xlsx(tmp_path / f"{number}.xlsx", June=rows)))
        return values, sheet_process._child.process.pid

    sheet_process._stop_child()
    with ThreadPoolExecutor(4) as pool:
        results = list(pool.map(read, range(20)))
    _, child = read(20)
    assert results == [([str(number)], child) for number in range(20)]


def test_workbook_is_read_where_the_system_refuses_a_memory_limit(tmp_path, monkeypatch):
    (tmp_path / "sitecustomize.py").write_text("""
import resource

def set_limit_as_on_macos(kind, limits, set_limit=resource.setrlimit):
    if kind == resource.RLIMIT_DATA:
        raise ValueError("current limit exceeds maximum limit")
    set_limit(kind, limits)

resource.setrlimit = set_limit_as_on_macos
""")
    monkeypatch.syspath_prepend(tmp_path)
    sheet_process._stop_child()
    try:
        assert read_values(open_table(XLS)) == ["1", "2"]
    finally:
        sheet_process._stop_child()


def test_child_that_has_ended_is_replaced():
    open_table(XLS)
    sheet_process._child.process.kill()
    assert read_values(open_table(XLS)) == ["1", "2"]


def test_fork_has_its_own_child_and_no_child_outlives_its_parent():
    code = f"""
import os, pathlib, sys
from gridpact.energy.tables import sheet_process
from gridpact.energy.tables.reader import open_table

def read():
    open_table(pathlib.Path({str(XLS)!r}))
    return sheet_process._child.process.pid

first = read()
if os.fork() == 0:
    os._exit(sheet_process._child is not None)
print(os.wait()[1], first, read(), flush=True)
sys.stdin.read()
"""
    pipes = {"stdin": subprocess.PIPE, "stdout": subprocess.PIPE}
    with subprocess.Popen([sys.executable, "-c", code], **pipes) as parent:
        status, first, second = map(int, parent.stdout.readline().split())
        child = ctypes.CDLL(None).syscall(PIDFD_OPEN, first, 0)
        assert child >= 0
        parent.send_signal(signal.SIGKILL)
    has_ended = select.select([child], [], [], sheet_process._IDLE_S / 2)[0]
    os.close(child)
    assert (status, second) == (0, first)
    assert has_ended


def test_archive_that_is_not_a_workbook_is_named(tmp_path):
    with zipfile.ZipFile(tmp_path / "m.zip", "w") as archive:
        archive.writestr("june.csv", "time,kwh")
    with pytest.raises(InputError, match="is not an XLSX, XLS or ODS workbook; unpack it"):
        open_table(tmp_path / "m.zip")


def add_picture(path, size=13_000_000):
    """Make a workbook large enough for its size to be checked before it is read."""
    with zipfile.ZipFile(path, "a", zipfile.ZIP_DEFLATED) as archive:
        archive.writestr("xl/media/image1.bmp", bytes(size))


def test_only_sheets_without_a_range_have_the_lower_size_limit(tmp_path, monkeypatch):
    path = write_xlsx(tmp_path / "m.xlsx", June=JUNE)
    add_picture(path)
    with monkeypatch.context() as patch:
        patch.setattr(limits, "UNSTATED_BYTES_MAX", 100)
        assert read_values(open_table(path)) == ["1", "2"]
        remove_range(path)
        assert_too_large(path)
    assert read_values(open_table(path)) == ["1", "2"]


@pytest.mark.parametrize(
    "rows",
    [
        b'<row r="1000000"><c r="Z1000000"><v>1</v></c></row>',
        b'<row r="9"><c r="XFD9"><v>1</v></c></row><row r="2000"><c r="A2000"><v>1</v></c></row>',
    ],
)
def test_distant_cell_in_a_sheet_without_a_range_is_refused_unread(tmp_path, monkeypatch, rows):
    path = write_xlsx(tmp_path / "m.xlsx", June=JUNE)
    replace_in_part(path, "xl/worksheets/sheet1.xml", b"</sheetData>", rows + b"</sheetData>")
    remove_range(path)
    add_picture(path)
    monkeypatch.setattr("gridpact.energy.tables.sheet_process.convert_in_child", None)
    with pytest.raises(InputError) as refusal:
        open_table(path)
    assert isinstance(refusal.value.problems[0], limits.SizeProblem)


@pytest.mark.parametrize("end", ["\n", "\r", "\r\n"])
def test_long_line_is_found_at_every_offset(tmp_path, monkeypatch, end):
    monkeypatch.setattr(limits, "LINE_BYTES_MAX", 20)
    monkeypatch.setattr(CsvTable, "_read_line", lambda _, stream: stream.readline())
    path = tmp_path / "m.csv"
    for offset in range(12):
        head = f"time,kwh{end}a,{'1' * (offset + 1)}{end}"
        path.write_text(head + "b,".ljust(20, "2") + end, newline="")
        assert len(read_values(open_table(path))) == 2
        path.write_text(head + "b,".ljust(21, "2") + end, newline="")
        with pytest.raises(InputError, match="20 bytes"):
            read_values(open_table(path))
