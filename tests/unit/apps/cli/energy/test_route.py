"""The `route` command: paths, undelivered energy with its cause, and invalid input."""

from pathlib import Path

import pytest
from tests.unit.apps.cli.small_run import call

GRID = {
    "buses.csv": "bus,vn_kv\nmain,0.4\nmill,0.4\nfarm,0.4\nschool,0.4\n",
    "lines.csv": (
        "line,from_bus,to_bus,length_km,r_ohm_per_km,x_ohm_per_km,max_i_ka\n"
        "north,main,mill,0.2,0.2,0.08,0.2\n"
        "south,main,farm,0.1,0.2,0.08,0.1\n"
        "lane,farm,school,0.1,0.6,0.08,0.03\n"
    ),
    "external_grids.csv": "external_grid,bus\ngrid,main\n",
}
HEADER = "trade,seller_bus,buyer_bus,energy_wh\n"
TRADES = HEADER + "0,farm,mill,3000\n1,mill,mill,400\n2,farm,school,6000\n"


@pytest.fixture
def folder(tmp_path: Path) -> Path:
    (tmp_path / "grid").mkdir()
    for name, text in GRID.items():
        (tmp_path / "grid" / name).write_text(text, encoding="utf-8")
    (tmp_path / "trades.csv").write_text(TRADES, encoding="utf-8")
    return tmp_path


@pytest.mark.parametrize("method", ["greedy", "optimal"])
def test_paths_and_what_the_lines_cannot_carry(folder: Path, method: str) -> None:
    done = call(
        "market", "route", "csv:grid", "trades.csv", "--method", method, "--json", cwd=folder
    )
    assert done.code == 0, done.err
    report = done.json
    first, second, third = report["paths"]
    assert first == {"trade": 0, "energy_wh": 3000, "branches": ["south", "north"]}
    assert second == {"trade": 1, "energy_wh": 400, "branches": []}
    (left,) = report["undelivered"]
    assert (left["trade"], left["bound_by"]) == (2, "lane")
    # 30 A at 400 V are 20.8 kW, in a quarter of an hour 5.2 kWh
    assert third["energy_wh"] + left["energy_wh"] == 6000
    assert 5_000 < third["energy_wh"] <= 5_196
    assert report["loading_max_branch"] == "lane"
    assert report["loading_max_percent"] == pytest.approx(100, abs=1)
    words = call("market", "route", "csv:grid", "trades.csv", "--method", method, cwd=folder)
    assert "south > north" in words.out
    assert f"trade 2: {left['energy_wh']} Wh cannot be delivered: lane" in words.out
    assert report["queue_hash"] in words.out


def test_an_outage_leaves_a_bus_without_supply(folder: Path) -> None:
    done = call(
        "market", "route", "csv:grid", "trades.csv", "--outage", "south", "--json", cwd=folder
    )
    assert done.code == 0, done.err
    assert [path["trade"] for path in done.json["paths"]] == [1]
    assert {trade["bound_by"] for trade in done.json["undelivered"]} == {"farm"}
    words = call("market", "route", "csv:grid", "trades.csv", "--outage", "south", cwd=folder)
    assert "trade 0: 3000 Wh cannot be delivered: farm has no path to an external grid" in words.out


@pytest.mark.parametrize("sign", [";", "\t"])
def test_files_of_spreadsheets_that_write_decimal_commas(folder: Path, sign: str) -> None:
    usual = call("market", "route", "csv:grid", "trades.csv", "--json", cwd=folder)
    for path in folder.rglob("*.csv"):
        text = path.read_text(encoding="utf-8")
        path.write_text(text.replace(",", sign).replace(".", ","), encoding="utf-8")
    assert (
        call("market", "route", "csv:grid", "trades.csv", "--json", cwd=folder).json == usual.json
    )


def test_everything_wrong_with_the_file_is_said_at_once(folder: Path) -> None:
    rows = "0,farm,mil,3000\n0,farm,mill,-1\nx,,mill,1.5\n"
    (folder / "trades.csv").write_text(HEADER + rows, encoding="utf-8")
    done = call("market", "route", "csv:grid", "trades.csv", cwd=folder)
    assert done.code == 2
    for words in (
        "trades.csv:2: buyer_bus 'mil' is not in the network; did you mean 'mill'?",
        "trades.csv:3: trade 0 occurs twice",
        "trades.csv:3: energy_wh = -1; allowed: a whole number from 0",
        "trades.csv:4: trade = 'x' is not allowed",
        "trades.csv:4: seller_bus is missing",
        "trades.csv:4: energy_wh = 1.5; allowed: a whole number",
    ):
        assert words in done.err


@pytest.mark.parametrize(
    ("arguments", "words"),
    [
        (["missing.csv"], "missing.csv: cannot be read"),
        (["grid/buses.csv"], "buses.csv:1: has no column trade, seller_bus, buyer_bus"),
        (["trades.csv", "--method", "best"], "'best' is not allowed; allowed: greedy | optimal"),
        (["trades.csv", "--outage", "nort"], "does not exist; did you mean 'north'?"),
    ],
)
def test_refusals(folder: Path, arguments: list[str], words: str) -> None:
    done = call("market", "route", "csv:grid", *arguments, cwd=folder)
    assert done.code == 2
    assert words in done.err
