"""CSV files: headers, blocks and the cache."""

import csv
import io
from random import Random

import polars as pl
import pytest

from gridpact.core.errors import InputError
from gridpact.energy.tables import csv_table, dictionary_text
from gridpact.energy.tables.problems import ProblemLog
from gridpact.energy.tables.reader import open_table
from gridpact.energy.tables.table import missing_columns

READINGS = "".join(f"03.06.2024 00:{minute:02};0,05\n" for minute in (0, 15, 30, 45))


def open_text(tmp_path, text, encoding="utf-8"):
    path = tmp_path / "meter.csv"
    path.write_bytes(text.encode(encoding))
    return open_table(path)


def read_all(table):
    frame, malformed = table.rows(table.header, ProblemLog(table.name))
    return frame.fill_null("").rows(), malformed


@pytest.mark.parametrize(
    ("text", "header", "line"),
    [
        (f"Meter;From\nAT1;03.06.2024\nTime;kWh used\n{READINGS}", ["Time", "kWh used"], 3),
        (f"Name;Ada\nStart;03.06.2024\nEnd;04.06.2024\n;\nAt;Use\n{READINGS}", ["At", "Use"], 5),
        (f"03.06.2024;\nAt;Use\n{READINGS}", ["At", "Use"], 2),
        ("Id;7;\nStart;3.6.2024;\nId;At;Use\n7;3.6.2024 0:00;1\n", ["Id", "At", "Use"], 3),
        ("Export;\nAt;Use\n45446;1\n45446,01042;1\n45446,02083;1\n", ["At", "Use"], 2),
        (f"Export of Ada;\nTime;kWh\n{READINGS}", ["Time", "kWh"], 2),
        (f";Ada\nTime;kWh\n{READINGS}", ["column 1", "Ada"], 2),
        ("Members;\nWho;Where\nAda;Graz\nBen;Linz\n", ["Who", "Where"], 2),
        # An invalid row must not become the header, or the readings above it would be lost.
        (f"At;Use\n3.6.2024 0:00;1\nn/a;n/a\n{READINGS}", ["At", "Use"], 1),
        (f"3.6.2024 0:00;1\nn/a;n/a\n{READINGS}", ["column 1", "column 2"], 0),
        (f"At;Use\n3.6.2O24 0:00;0,05\n{READINGS}", ["At", "Use"], 1),
    ],
)
def test_header_is_found_below_any_preamble(tmp_path, text, header, line):
    table = open_text(tmp_path, text)
    assert (table.header, table.header_line) == (header, line)


def test_tables_side_by_side_get_distinct_column_names(tmp_path):
    table = open_text(tmp_path, "At;Use;At;Use\n3.6.2024 0:00;1;3.6.2024;96\n3.6.2024 0:15;2;;\n")
    assert table.header == ["At", "Use", "At (2)", "Use (2)"]
    assert not missing_columns(table, table.header)
    assert table.rows(["Use (2)", "use"], ProblemLog(""))[0].row(0) == (2, "96", "1")


def test_repeated_name_within_one_table_is_ambiguous(tmp_path):
    table = open_text(tmp_path, "At;Use;Use\n3.6.2024 0:00;1;2\n")
    assert "is the name of 2 columns" in str(missing_columns(table, ["Use"])["Use"])


@pytest.mark.parametrize("seed", range(12))
def test_blocks_give_the_rows_of_the_standard_library(tmp_path, monkeypatch, seed):
    rng = Random(seed)
    monkeypatch.setattr(csv_table, "BLOCK_CHARACTERS", rng.choice([40, 150, 1000]))
    cells = ["", "0.5", "0,5", "Zähler", 'a "b"'] * 8 + ["two\nlines"]
    stream = io.StringIO()
    writer = csv.writer(stream, lineterminator="\n")
    writer.writerow(["a", "b", "c"])
    expected, malformed = [], []
    for _ in range(60):
        line = stream.getvalue().count("\n") + 1
        row = ["1.6.2024", *rng.choices(cells, k=rng.choice([2] * 20 + [1, 3]))]
        writer.writerow(row)
        if len(row) >= 3 and not any(row[3:]):
            expected.append((line, *row[:3]))
        else:
            malformed.append(line)
        stream.write("\n" * (rng.random() < 0.1))
    text = stream.getvalue().replace("\n", ["\n", "\r\n", "\r"][seed % 3])
    path = tmp_path / "meter.csv"
    path.write_bytes(text.encode(["utf-8", "utf-16", "cp1252", "utf-8-sig"][seed % 4]))
    assert read_all(open_table(path, ",", ["a"])) == (expected, malformed)


def test_encoding_is_corrected_when_the_first_umlaut_comes_late(tmp_path, monkeypatch):
    monkeypatch.setattr(csv_table, "HEAD_BYTES", 20)
    rows, _ = read_all(open_text(tmp_path, f"At;Use\n{READINGS}3.6.2024;ungültig\n", "cp1252"))
    assert rows[-1] == (6, "3.6.2024", "ungültig")


def test_file_is_parsed_once_and_each_caller_learns_of_malformed_rows(tmp_path):
    table = open_text(tmp_path, f"At;Use\n{READINGS}3.6.2024\n")
    first = read_all(table)
    table.path.unlink()
    problems = ProblemLog("meter.csv")
    assert table.rows(["Use"], problems)[1] == first[1] == [6]
    assert str(problems.problems()[0]).startswith("meter.csv:6: has 1 fields, the header has 2")


@pytest.mark.parametrize(("last", "malformed"), [("Notes", []), ("Export", [2, 3])])
def test_only_an_empty_note_may_be_omitted_from_a_row(tmp_path, last, malformed):
    table = open_text(tmp_path, f"At;Use;{last}\n1.6.2024;1\n2.6.2024;2\n3.6.2024;3;4\n")
    assert table.rows(["Use"], ProblemLog("meter.csv"))[1] == malformed


def test_only_columns_that_repeat_their_values_are_encoded(tmp_path, monkeypatch):
    monkeypatch.setattr(dictionary_text, "_DISTINCT_TEXTS_MAX", 5)
    monkeypatch.setattr("gridpact.energy.tables.csv_table.BLOCK_CHARACTERS", 100)
    table = open_text(tmp_path, "At;Total\n" + "".join(f"3.6.2024;{n}\n" for n in range(10)))
    frame, _ = table.compact_rows(table.header, ProblemLog(""))
    assert [dtype.base_type() for dtype in frame.dtypes[1:]] == [pl.Categorical, pl.String]


@pytest.mark.parametrize(
    "comments",
    ["# Meter 17\n# Unit: kWh\n", "# Saved by Ada, by hand\n", "// a;b;c\n", "# a;\n", "Title\n"],
)
def test_comments_above_a_table_without_a_header_are_skipped(tmp_path, comments):
    table, plain = open_text(tmp_path, comments + READINGS), READINGS.splitlines()
    rows, malformed = read_all(table)
    assert (table.header, malformed) == (["column 1", "column 2"], [])
    assert rows == [(n, *row.split(";")) for n, row in enumerate(plain, comments.count("\n") + 1)]


def test_a_comment_that_names_the_columns_is_the_header(tmp_path):
    assert open_text(tmp_path, f"# Meter 17\n# Time;kWh\n{READINGS}").header == ["# Time", "kWh"]


@pytest.mark.parametrize(
    ("encoding", "name"),
    [
        ("cp1250", "Jiří Šťastný"),
        ("cp1250", "Łukasz Wiśniewski"),
        ("cp1252", "Jürgen Weiß"),
        ("utf-8", "5 €"),
        ("utf-16-be", "Věra Kučerová"),
    ],
)
def test_names_keep_their_letters(tmp_path, encoding, name):
    table = open_text(tmp_path, f"Name;Meter\n{name};1\n", encoding)
    assert table.rows(["Name"], ProblemLog(""))[0]["0"].to_list() == [name]


def test_file_with_control_bytes_is_rejected(tmp_path):
    with pytest.raises(InputError, match=r"^meter.csv:2: has a control character"):
        open_text(tmp_path, "At;Use\n\x01\x02\x04;1\n")
