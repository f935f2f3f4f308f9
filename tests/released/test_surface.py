"""Every command, route, key, column and code of every release still exists, and is on the page.

`test_names.py` checks the Python names.
"""

from __future__ import annotations

import pytest
from tests.released.interface_page import format_page, format_rows, read_record
from tests.released.names import PAGE
from tests.released.recordings import list_recordings
from tests.released.surface import find_command, list_flags, read_surface
from tools.reference.http_api import describe_routes


@pytest.fixture(scope="module")
def current():
    return read_surface()


def find_items(current, section, row):
    if section != "commands":
        return current[section].get(row)
    # A released spelling may be hidden, and then `current` does not list it.
    command = find_command(row.removeprefix("gridpact"))
    return command and list_flags(command, with_hidden=True)


def list_missing(released, current):
    missing = []
    for section, rows in released.items():
        for row, items in rows.items():
            present = find_items(current, section, row)
            if present is None:
                missing.append(row)
            else:
                missing += [f"{row}: {item}" for item in items if item not in present]
    return missing


@pytest.mark.parametrize("commit", [path.parent.name for path in list_recordings("surface.json")])
def test_nothing_released_has_disappeared(commit, current):
    assert list_missing(read_record(commit), current) == []


@pytest.mark.parametrize(
    ("section", "row"),
    [
        ("commands", "gridpact audit"),
        ("commands", "gridpact community close"),
        ("routes", "GET /api/market"),
        ("files", "scenario.toml"),
        ("json", "gridpact run"),
        ("tables", "bills"),
        ("codes", "Result codes"),
    ],
)
def test_a_lost_row_or_item_is_reported(section, row, current):
    released = {section: {row: ["lost"], f"{row} lost": []}}
    assert list_missing(released, current) == [f"{row}: lost", f"{row} lost"]


def test_the_recorder_finds_the_routes_of_the_manual(current):
    headings = {block for block in describe_routes() if block.startswith("## ")}
    assert {f"## `{route}`" for route in current["routes"]} == headings


def test_an_item_is_listed_under_its_first_release():
    history = {"1": {"old": ["a"]}, "2": {"old": ["a", "b"], "new": ["c"]}, "3": {"new": ["c"]}}
    assert format_rows(history) == {
        "new": "| `new` | 2 | `c` |\n",
        "old": "| `old` | 1 | `a`; **2** `b` |\n",
    }


def test_the_page_is_up_to_date(current):
    page = PAGE.read_text("utf-8")
    assert page.splitlines() == format_page(current).splitlines(), "Run `make reference`."
