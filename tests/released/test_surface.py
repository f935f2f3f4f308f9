"""Every command, route, key, column and code of the last release still exists.

`test_names.py` checks the Python names.
"""

import json

import pytest
from tests.released.archives import HERE
from tests.released.surface import read_surface
from tools.reference.http_api import describe_routes


@pytest.fixture(scope="module")
def current():
    return read_surface()


def list_missing(released, current):
    missing = []
    for section, rows in released.items():
        for row, items in rows.items():
            present = current[section].get(row)
            if present is None:
                missing.append(row)
            else:
                missing += [f"{row}: {item}" for item in items if item not in present]
    return missing


def test_nothing_released_has_disappeared(current):
    assert list_missing(json.loads((HERE / "surface.json").read_bytes()), current) == []


@pytest.mark.parametrize(
    ("section", "row"),
    [
        ("commands", "gridpact ledger audit"),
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
