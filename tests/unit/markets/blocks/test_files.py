"""`market clear blocks` on files: a day by hand, and everything that can be wrong with a file."""

import csv
import json
from pathlib import Path

import pytest
from typer.testing import CliRunner

from gridpact.apps.cli import app
from gridpact.core.errors import InputError
from gridpact.markets.blocks.io.orders import read_day

HEADER = "order_id,slot,side,energy_kwh,price,whole,later_slots,parent\n"
DAY = """
sun,1,offer,2 3 3,0.08,,,
lamp,1,bid,0.3 0.3 0.3,0.28,,,
car,1,bid,2.5 2.5,0.20,yes,1,
wash,1,bid,1 0.4,0.25,yes,1,car
""".lstrip()


def write_orders(folder: Path, rows: str, header: str = HEADER) -> Path:
    path = folder / "orders.csv"
    path.write_text(header + rows, encoding="utf-8")
    return path


def test_a_file_clears_whole_orders_beside_others(tmp_path: Path) -> None:
    """Both blocks are worth more than the lamp: in slot 2 it goes without, and sets the price."""
    path, out = write_orders(tmp_path, DAY), tmp_path / "traded.csv"
    result = CliRunner().invoke(
        app, ["market", "clear", "blocks", str(path), "-o", str(out), "--json"]
    )
    assert result.exit_code == 0, result.output
    file_day = json.loads(result.stdout)
    assert [block["begins"] for block in file_day["blocks"]] == ["2", "1"]
    assert [slot["traded_wh"] for slot in file_day["slots"]] == [1_300, 3_000, 2_800]
    prices = [slot["price_micro_per_kwh"] for slot in file_day["slots"]]
    assert prices == [80_000, 280_000, 80_000]
    assert file_day["gap_nano"] == 0
    with out.open(encoding="utf-8") as stream:
        rows = list(csv.DictReader(stream))
    for slot in "123":
        net_wh = sum(
            int(row["energy_wh"]) * (1 if row["side"] == "bid" else -1)
            for row in rows
            if row["slot"] == slot
        )
        assert net_wh == 0
    told = CliRunner().invoke(app, ["market", "clear", "blocks", str(path)])
    assert "no other choice of blocks gains more" in told.stdout


def test_slots_may_be_times(tmp_path: Path) -> None:
    rows = "a,2024-06-01 11:00,bid,1 1 1,0.2,yes,,\nb,2024-06-01 11:15,offer,1,0.1,,,\n"
    result = read_day(write_orders(tmp_path, rows))
    assert result.slots == [f"2024-06-01T11:{minute}:00Z" for minute in ("00", "15", "30")]


@pytest.mark.parametrize(
    ("rows", "message"),
    [
        ("", "has no orders"),
        (",1,bid,1,0.2,,,\n", "has no order_id"),
        ("a,1,bid,1,0.2,,,\na,1,bid,1,0.2,,,\n", "'a' is already used in line 2"),
        ("a,1,buy,1,0.2,,,\n", "write bid to buy, offer to sell"),
        ("a,noon,bid,1,0.2,,,\n", "neither a time nor a number"),
        ("a,1,bid,1,0.2,,,\nb,2024-06-01 11:00,bid,1,0.2,,,\n", "'1' is not a valid time"),
        ("a,1,bid,0,0.2,,,\n", "energy_kwh '0' is not allowed"),
        ("a,1,bid,1 0 1,0.2,yes,,\n", "energy_kwh '0' is not allowed"),
        ("a,1,bid,,0.2,,,\n", "energy_kwh"),
        ("a,1,bid,1,-0.2,,,\n", "price '-0.2' is not allowed"),
        ("a,1,bid,1,9999,,,\n", "price '9999' is not allowed"),
        ("a,1,bid,1,0.2,maybe,,\n", "write yes or no"),
        ("a,1,bid,1,0.2,yes,-1,\n", "later_slots '-1' is not allowed"),
        ("a,1,bid,1,0.2,,3,\n", "only an all-or-nothing order"),
        ("a,1,bid,1,0.2,yes,,b\n", "parent 'b' is not an all-or-nothing order"),
        ("a,1,bid,1,0.2,yes,,a\n", "is its own parent: a -> a"),
        ("a,1,bid,1,0.2,yes,,b\nb,1,bid,1,0.2,yes,,a\n", "a -> b -> a"),
        ("a,1,bid,1,0.2,,,\nb,9999,bid,1,0.2,,,\n", "spans 9999 slots"),
        ("a,2024-06-01 11:00,bid,1 1,0.2,,,\n", "slot length"),
        ("a,2024-06-01 11:00,bid,1 1,0.2,,,\nb,2024-06-01 15:00,bid,1,0.2,,,\n", "slot length"),
        ("a,2024-06-01 11:00,bid,1 1,0.2,,,\nb,2024-06-01 12:00,bid,1 1,0.2,,,\n", "slot length"),
        (
            "".join(f"a{n},1,bid,1,0.2,yes,4000,\n" for n in range(25)),
            "have 100025 possible starts",
        ),
    ],
)
def test_invalid_rows_are_reported(tmp_path: Path, rows: str, message: str) -> None:
    with pytest.raises(InputError) as error:
        read_day(write_orders(tmp_path, rows))
    assert message in str(error.value)


def test_a_misspelt_column_is_not_passed_over(tmp_path: Path) -> None:
    path = write_orders(
        tmp_path, "a,1,bid,1,0.2,yes\n", "order_id,slot,side,energy_kwh,price,wohle\n"
    )
    with pytest.raises(InputError, match="'wohle' is not known"):
        read_day(path)


def test_files_of_other_markets_are_read_too(tmp_path: Path) -> None:
    header = "order_id,participant,slot,side,price_micro_per_kwh,energy_wh,submitted_ms\n"
    result = read_day(write_orders(tmp_path, "a,ann,1,bid,200000,500,3\n", header))
    assert result.day.slots[0].bids_wh == 500


def test_a_cycle_does_not_hide_behind_a_child(tmp_path: Path) -> None:
    """Only the blocks in the cycle are reported, not their descendants."""
    rows = "a,1,bid,1,0.2,yes,,b\nb,1,bid,1,0.2,yes,,a\nc,1,bid,1,0.2,yes,,a\n"
    with pytest.raises(InputError) as error:
        read_day(write_orders(tmp_path, rows))
    assert len(error.value.problems) == 2
