"""`Result.gates`: the rounds of a request market as a data frame."""

import json
from pathlib import Path

import polars as pl
import pytest
from tests.unit.apps.cli.small_run import call

import gridpact

SCENARIO = Path(__file__).parents[4] / "examples" / "papers" / "cesdt23.toml"


@pytest.fixture(scope="module")
def result() -> gridpact.Result:
    return gridpact.run(SCENARIO, engine="memory")


def test_gates_equal_those_of_the_commands_json(result, tmp_path):
    printed = call("run", SCENARIO, "--engine", "memory", "--out", tmp_path / "run", "--json")
    gates = result.gates.with_columns(pl.col("start_utc").dt.epoch("s"))
    assert gates.height > result.slots.height  # Slots have several gates.
    assert (
        gates.rename({"start_utc": "slot_start_s"}).to_dicts() == json.loads(printed.out)["gates"]
    )


def test_gates_join_the_trades_and_accept_their_energy(result):
    accepted = result.gates.group_by("start_utc").agg(pl.sum("accepted_wh")).sort("start_utc")
    traded = result.trades.group_by("start_utc").agg(pl.sum("energy_wh")).sort("start_utc")
    assert traded.height
    assert accepted.schema["start_utc"] == traded.schema["start_utc"]
    assert accepted.filter(pl.col("accepted_wh") > 0).rows() == traded.rows()


def test_another_market_has_the_same_columns_without_rows(result):
    gates = gridpact.run(
        SCENARIO.with_name("requests.toml"), engine="memory", market="auction"
    ).gates
    assert gates.is_empty()
    assert gates.schema == result.gates.schema
