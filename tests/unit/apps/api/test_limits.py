"""An input beyond its limit is rejected by name, before it takes much memory."""

import json
import os
import tracemalloc
from collections.abc import Iterator
from contextlib import contextmanager
from itertools import count
from pathlib import Path

import pytest
import xlsxwriter

import gridpact
from gridpact.community.trading.grid_limits import GRID_LIMITS, read_grid_rules
from gridpact.core import files
from gridpact.core.errors import InputError
from gridpact.core.text.translation import read_catalogue
from gridpact.energy.carbon.io.solved_flow_elements import read_object
from gridpact.energy.grid import load_network
from gridpact.energy.series.columns import read_columns
from gridpact.energy.tables import csv_table, limits, sheet_process
from gridpact.energy.tables.problems import ProblemLog
from gridpact.energy.tables.reader import open_table
from gridpact.energy.tables.toml_file import read_toml
from gridpact.node.membership.community_accounts import COMMUNITY_ACCOUNTS, read_community_accounts
from gridpact.node.membership.settings import NODE
from gridpact.node.replica.folders import read_settings
from gridpact.node.replica.newcomers import read_member

READERS = {
    "flow.json": read_object,
    "series.json": read_columns,
    "window.json": gridpact.load_microgrids,
    "grid.json": lambda path: load_network(f"pgm:{path}", Path()),
    "scenario.toml": read_toml,
    "newcomer.json": read_member,
    "fr.po": read_catalogue,
    NODE: lambda path: read_settings(path.parent),
    COMMUNITY_ACCOUNTS: lambda path: read_community_accounts(path.parent),
    GRID_LIMITS: lambda path: read_grid_rules(path.parent),
}


@contextmanager
def rejected_in_little_memory(name: str) -> Iterator[None]:
    tracemalloc.start()
    try:
        with pytest.raises(InputError) as caught:
            yield
        _, peak_bytes = tracemalloc.get_traced_memory()
    finally:
        tracemalloc.stop()
    assert name in caught.value.problems[0].where
    assert peak_bytes < 100_000_000


@pytest.mark.skipif(os.name == "nt", reason="needs files with holes")
@pytest.mark.parametrize("name", READERS)
def test_a_huge_file_is_not_read(tmp_path, name):
    path = tmp_path / name
    path.write_text("{")
    os.truncate(path, limits.BYTES_MAX + 1)
    with rejected_in_little_memory(name):
        READERS[name](path)


def test_a_file_and_a_line_may_reach_their_limit(tmp_path, monkeypatch):
    path = tmp_path / "lines"
    path.write_bytes(b"abc\nabcd\n")
    assert files.read_bytes(path, 9) == path.read_bytes()
    with pytest.raises(InputError):
        files.read_bytes(path, 8)
    monkeypatch.setattr(files, "STREAM_BYTES_MAX", 4)
    lines = files.read_lines(path)
    assert next(lines) == b"abc\n"
    with pytest.raises(InputError, match="lines:2"):
        next(lines)


@pytest.mark.skipif(os.name == "nt", reason="needs a device")
def test_an_endless_stream_is_rejected():
    with rejected_in_little_memory("zero"):
        files.read_bytes(Path("/dev/zero"), limits.BYTES_MAX)


@pytest.mark.parametrize(
    "records",
    [
        [{f"time {number}": 1} for number in range(9000)],
        [{f"key {number}": 1 for number in range(190)}, *[{}] * 140_000],
    ],
    ids=["keys", "cells"],
)
def test_the_keys_of_a_series_do_not_multiply_its_records(tmp_path, records):
    path = tmp_path / "series.json"
    path.write_text(json.dumps({"data": records}))
    with rejected_in_little_memory(path.name):
        read_columns(path)


def test_a_large_table_is_measured_before_its_encoding_is_known(tmp_path, monkeypatch):
    monkeypatch.setattr(csv_table, "_CHECKED_FIRST_BYTES", 0)
    monkeypatch.setattr(csv_table, "HEAD_BYTES", 50)
    path = tmp_path / "names.csv"
    path.write_text("id,name\n" + "1,Ann\n" * 20 + "2,Jürgen Müßig\n", "cp1252")
    table = open_table(path, known_columns=["name"])
    assert table.rows(["name"], ProblemLog(path.name))[0]["0"][-1] == "Jürgen Müßig"
    monkeypatch.setattr(limits, "ROWS_MAX", 20)
    with pytest.raises(InputError, match="21"):
        open_table(path, known_columns=["name"])


@pytest.mark.skipif(os.name == "nt", reason="needs files with holes")
def test_a_long_line_late_in_a_large_table_is_not_read(tmp_path):
    path = tmp_path / "late.csv"
    path.write_text("id,name\n" + "1,Ann\n" * 70_000)
    os.truncate(path, limits.BYTES_MAX)
    with rejected_in_little_memory(path.name):
        open_table(path)


@pytest.mark.parametrize("line_end", ["\n", "\r\n", "\r"])
def test_a_line_of_a_table_may_reach_its_limit(tmp_path, monkeypatch, line_end):
    monkeypatch.setattr(csv_table, "_CHECKED_FIRST_BYTES", 0)
    path = tmp_path / "late.csv"
    lines = ["id,name", *["1,Ann"] * 70_000, "2,".ljust(limits.LINE_BYTES_MAX, "x"), "3,Ben"]
    path.write_text(line_end.join(lines), newline="")
    open_table(path)
    lines[-2] += "x"
    path.write_text(line_end.join(lines), newline="")
    with rejected_in_little_memory(path.name):
        open_table(path)


def test_the_values_of_a_series_are_counted_before_it_is_parsed(tmp_path):
    path = tmp_path / "series.json"
    path.write_text('{"data": [' + "{}," * 5_000_000 + "{}]}")
    with rejected_in_little_memory(path.name):
        read_columns(path)


def test_the_stated_cells_of_a_large_workbook_are_added_before_it_is_read(tmp_path, monkeypatch):
    monkeypatch.setattr(limits, "MEMORY_BYTES_MIN", 0)  # Every workbook is large.
    monkeypatch.setattr(sheet_process, "convert_in_child", None)
    path = tmp_path / "stray.xlsx"
    with xlsxwriter.Workbook(path) as book:
        for _ in range(2):
            sheet = book.add_worksheet()
            sheet.write_row(0, 0, ["id", "name"])
            sheet.write(999_999, 12, 1)
    with rejected_in_little_memory(path.name):
        open_table(path)


CALLS = {
    "validators": lambda: gridpact.run(engine="pbft", validators=17, days=0),
    "jobs": lambda: gridpact.sweep("absent.toml", {}, jobs=10**6),
    "bids": lambda: gridpact.clear_microgrids(gridpact.load_microgrids("aeps22").terms, count()),
    "proof": lambda: gridpact.verify_bill(bytes(files.PROOF_BYTES_MAX + 1), "0" * 64),
}


@pytest.mark.parametrize("argument", CALLS)
def test_an_argument_beyond_its_limit_is_named(argument):
    with pytest.raises(InputError) as caught:
        CALLS[argument]()
    assert caught.value.problems[0].where == argument
