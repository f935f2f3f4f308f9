"""`gridpact.clear` agrees with `gridpact market clear` for order books and microgrids."""

import csv
import json
from pathlib import Path
from random import Random
from typing import Any

import numpy as np
import pandas as pd
import polars as pl
import pytest
from msgspec.structs import replace
from polars.testing import assert_frame_equal
from typer.testing import CliRunner

import gridpact
from gridpact.apps.api.markets import clear
from gridpact.apps.cli.markets.clear import clear as command
from gridpact.core.errors import InputError, SettingWarning
from gridpact.core.registry import BUILT_IN_ORDER_BOOKS
from gridpact.markets.microgrid.solver import solve_together
from gridpact.markets.microgrid.solver.model import programme_of
from gridpact.markets.pay_as_bid.matching import match as match_as_bid

WINDOW = Path(gridpact.__file__).parent / "data" / "microgrids" / "aeps22.json"
PAIR = {
    "order_id": ["s", "b"],
    "participant": ["-wind", "=home"],
    "slot": [1, 1],
    "side": ["offer", "bid"],
    "price": [0.2, 0.3],
    "energy_kwh": [2.0, 1.5],
}


def run_command(*arguments: object) -> dict[str, Any]:
    done = CliRunner().invoke(command, [*map(str, arguments), "--json"])
    assert done.exit_code == 0, done.output
    return json.loads(done.stdout)


def list_problems(market: Any, data: Any, **options: Any) -> list[str]:
    with pytest.raises(InputError) as caught:
        clear(market, data, **options)
    return [problem.where for problem in caught.value.problems]


@pytest.fixture
def orders(tmp_path: Path) -> Path:
    """Write two busy slots with many equal prices, after a slot that has only a bid."""
    rng = Random(1)
    rows = []
    for number in range(61):
        side = rng.choice(["bid", "offer"]) if number else "bid"
        cents = rng.randrange(10, 40, 5)
        rows.append(
            {
                "order_id": f"o{number}",
                "participant": f"p{number}",
                "slot": 1 + number % 2 if number else 0,
                "side": side,
                "price": cents / 100,
                "limit": (cents + (8 if side == "bid" else -8)) / 100,
                "energy_kwh": rng.randint(1, 5000) / 1000,
                "submitted_ms": rng.randrange(1000),
            }
        )
    pl.DataFrame(rows).write_csv(tmp_path / "orders.csv")
    return tmp_path / "orders.csv"


@pytest.mark.parametrize("tie", ["pro_rata", "time"])
@pytest.mark.parametrize("market", BUILT_IN_ORDER_BOOKS)
def test_order_book_agrees_with_the_command(market: str, tie: str, orders: Path) -> None:
    output = orders.with_name("trades.csv")
    slots = run_command(market, orders, "--tie", tie, "-o", output)["slots"]
    tables = clear(market, orders, tie=tie)

    for row, slot in zip(tables["slots"].to_dicts(), slots, strict=True):
        reference = slot["reference_price_micro_per_kwh"]
        energies = ("traded", "second_stage", "remaining_bid", "remaining_offer")
        assert row == {
            "slot": int(slot["slot"]),
            **{name: slot[name] for name in ("bids", "offers", "trades", "empty_orders")},
            **{f"{name}_kwh": slot[f"{name}_wh"] / 1000 for name in energies},
            "reference_price_per_kwh": None if reference is None else reference / 1e6,
            "turnover": slot["turnover_nano"] / 1e9,
        }
    written = list(csv.DictReader(output.read_text().splitlines()))
    assert written
    assert tables["trades"].to_dicts() == [
        {
            "slot": int(row["slot"]),
            **{name: row[name] for name in ("seller_order", "buyer_order")},
            "seller": row["seller_order"].replace("o", "p"),
            "buyer": row["buyer_order"].replace("o", "p"),
            "stage": int(row["stage"]),
            "energy_kwh": int(row["energy_wh"]) / 1000,
            "price_per_kwh": int(row["price_sum_micro_per_kwh"]) / 2e6,
            "payment": int(row["payment_nano"]) / 1e9,
        }
        for row in written
    ]


@pytest.mark.parametrize("market", BUILT_IN_ORDER_BOOKS)
def test_path_and_frames_give_equal_results(market: str, orders: Path) -> None:
    expected = clear(market, str(orders))
    for frame in (pl.read_csv(orders), pd.read_csv(orders)):
        for name, table in clear(market, frame).items():
            assert_frame_equal(table, expected[name], check_exact=True)


def test_names_stay_text_and_the_price_is_the_midpoint() -> None:
    trades = clear("auction", pl.DataFrame(PAIR))["trades"]
    assert trades.rows() == [(1, "-wind", "=home", "s", "b", 1, 1.5, 0.25, 0.375)]


def test_tables_without_trades_keep_their_types() -> None:
    traded = clear("auction", pl.DataFrame(PAIR))
    idle = clear("auction", pl.DataFrame(PAIR).head(1))
    assert idle["trades"].is_empty()
    assert all(idle[name].schema == traded[name].schema for name in traded)


def test_turnover_may_exceed_64_bits() -> None:
    large = pl.DataFrame(PAIR | {"price": [2000, 2000], "energy_kwh": [2_000_000] * 2})
    frame = pl.concat([large] * 3).with_columns(order_id=pl.int_range(6))
    with pytest.warns(SettingWarning):
        assert clear("auction", frame)["slots"]["turnover"].to_list() == [1.2e10]


@pytest.mark.parametrize("column", [{"energy_kwh": [2.0, 1 / 3]}, {"energy_wh": [2e3, 1e3 / 3]}])
def test_floats_of_a_frame_are_rounded(column: dict[str, list[float]]) -> None:
    frame = pd.DataFrame(PAIR).drop(columns="energy_kwh").assign(**column, price=2 / 3, slot=1.0)
    trades = clear("auction", frame)["trades"]
    assert trades.select("slot", "energy_kwh", "price_per_kwh").rows() == [(1, 0.333, 0.666667)]


def test_files_are_not_rounded(tmp_path: Path) -> None:
    pl.DataFrame(PAIR | {"energy_kwh": [2.0, 1 / 3]}).write_csv(tmp_path / "mine.csv")
    assert list_problems("auction", tmp_path / "mine.csv") == ["mine.csv:3"]


def test_currency_in_a_column_of_millionths_is_not_rounded_to_zero() -> None:
    frame = pl.DataFrame(PAIR).rename({"price": "price_micro_per_kwh"})
    assert list_problems("auction", frame) == ["orders.price_micro_per_kwh"]


@pytest.mark.parametrize("zone", ["Europe/Berlin", None])
def test_slots_and_ids_come_back_in_their_own_type(zone: str | None) -> None:
    slot = pd.Timestamp("2024-06-01 14:00", tz=zone)
    frame = pd.DataFrame(PAIR).assign(slot=slot, order_id=[7, 8]).set_index(["slot", "order_id"])
    tables = clear("auction", frame)
    for table in tables.values():
        assert table.schema["slot"] == pl.Datetime("us", zone)
        assert table["slot"].to_list() == [slot]
    assert tables["trades"].select("seller_order", "buyer_order").rows() == [(7, 8)]


def test_the_zone_places_slots_without_one() -> None:
    frame = pl.DataFrame(PAIR | {"slot": ["2024-06-01 14:00", "2024-06-01T12:00Z"]})
    assert clear("auction", frame)["trades"].is_empty()
    assert clear("auction", frame, time_zone="Europe/Berlin")["trades"].height == 1


@pytest.mark.parametrize("market", BUILT_IN_ORDER_BOOKS)
def test_rows_are_numbered_and_empty_orders_are_counted(market: str) -> None:
    idle = {"participant": "barn", "slot": 0, "energy_kwh": 0.0}
    frame = pd.DataFrame([idle, *pl.DataFrame(PAIR).drop("order_id").to_dicts()]).assign(hour=3)
    tables = clear(market, frame)
    assert tables["slots"].select("slot", "bids", "empty_orders").rows() == [(0, 0, 1), (1, 1, 0)]
    assert tables["unmatched"]["order_id"][0] == 1
    assert clear(market, frame.head(1))["slots"]["empty_orders"].to_list() == [1]


@pytest.mark.parametrize(
    "index", [pd.Index([7, 9, 2, 0]), pd.Index(list("zyxw"), name="id"), pd.RangeIndex(4)]
)
def test_a_unique_index_names_the_orders_and_the_earlier_row_wins_a_tie(index: pd.Index) -> None:
    offers = [(name, 1, "offer", 0.1, 1.0) for name in ("ada", "ben")]
    rows = [(None,) * 5, *offers, ("cleo", 1, "bid", 0.3, 1.0)]
    frame = pd.DataFrame(rows, index, ["participant", "slot", "side", "price", "energy_kwh"])
    tables = clear("auction", frame, tie="time")
    assert tables["trades"]["seller", "seller_order", "buyer_order"].rows() == [
        ("ada", index[1], index[3])
    ]
    assert tables["unmatched"]["order_id"].to_list() == [index[2]]
    repeated = frame.set_axis([0, 1, 0, 1])
    assert clear("auction", repeated, tie="time")["trades"]["buyer_order"].to_list() == [3]


def test_unmatched_orders_can_be_quoted_again(orders: Path) -> None:
    first = clear("uniform", orders)
    unmatched = first["unmatched"]
    left_kwh = first["slots"]["remaining_bid_kwh"] + first["slots"]["remaining_offer_kwh"]
    assert unmatched["energy_kwh"].sum() == pytest.approx(left_kwh.sum())
    assert_frame_equal(clear("uniform", unmatched)["unmatched"], unmatched)
    conceded = unmatched.with_columns(price_per_kwh="limit_per_kwh")
    assert clear("uniform", conceded)["trades"].height


def test_a_pricing_rule_sees_the_tariff_and_a_matching_function_needs_none(orders: Path) -> None:
    def pay_as_bid(book):
        assert (book.lowest_micro_per_kwh, book.highest_micro_per_kwh) == (50_000, 500_000)
        return book.bids.price_micro_per_kwh[book.trades.bid]

    expected = clear("pay-as-bid", orders)["trades"]
    assert_frame_equal(clear(pay_as_bid, orders, retail=0.5, feed_in=0.05)["trades"], expected)
    assert_frame_equal(clear(match_as_bid, orders)["trades"], expected)
    assert list_problems(pay_as_bid, orders) == ["market function.pay_as_bid"]
    assert list_problems(pay_as_bid, orders, retail=0.5) == ["feed_in"]


def test_prices_in_cents_warn_at_the_callers_line() -> None:
    with pytest.warns(SettingWarning) as caught:
        clear("auction", pl.DataFrame(PAIR | {"price": [20, 30]}))
    assert [warning.filename for warning in caught] == [__file__]


def test_limit_is_reported_in_its_own_unit() -> None:
    with pytest.raises(InputError, match=r"orders.limit: .* 0\.67 .* 0\.2;"):
        clear("auction", pl.DataFrame(PAIR | {"limit": [0.67, None]}))


def test_problems_of_options_and_rows_come_together() -> None:
    frame = pl.DataFrame(PAIR | {"side": ["sell", "bid"], "price": [0.2, float("nan")]})
    problems = list_problems("auction", frame, tie="lot")
    assert problems == ["tie", "orders.side", "orders.price"]
    assert list_problems("auction", frame, retail=0.3) == ["retail"]


@pytest.mark.parametrize(
    ("market", "data", "options", "expected"),
    [
        ("sharing", "orders.csv", {}, ["market"]),
        (lambda _import, _export, _retail, _feed_in: 0, "orders.csv", {}, ["market"]),
        (["auction"], "orders.csv", {}, ["market"]),
        ("auction", PAIR, {}, ["orders"]),
        ("auction", pl.LazyFrame(PAIR), {}, ["orders"]),
        ("auction", pl.DataFrame(PAIR).clear(), {}, ["orders"]),
        ("auction", pl.DataFrame(PAIR), {"tie": ["time"]}, ["tie"]),
        ("auction", pl.DataFrame(PAIR), {"weights": [1]}, ["weights"]),
        ("bilateral", "contracts.csv", {"retail": 0.3, "tie": 1}, ["tie", "readings", "feed_in"]),
        ("microgrid", pl.DataFrame(PAIR), {"weights": "1234"}, ["weights", "data"]),
        ("microgrid", "aeps22", {"weights": {1: 1, 2: 1, 3: 1, 4: 1}}, ["weights"]),
        ("microgrid", "aeps22", {"weights": [1, 2]}, ["weights"]),
        ("microgrid", "aeps22", {"weights": [1, 0, 1, -1]}, ["weights[1]", "weights[3]"]),
    ],
)
def test_bad_arguments_are_rejected_by_name(
    market: Any, data: Any, options: dict[str, Any], expected: list[str]
) -> None:
    assert list_problems(market, data, **options) == expected


def test_microgrids_agree_with_the_command() -> None:
    expected = run_command("microgrid", "aeps22")["microgrids"]
    tables = clear("microgrid", "aeps22")
    assert {row.pop("participant"): row for row in tables["members"].to_dicts()} == expected

    money = ["alone", "together", "transfer"]
    totals = tables["periods"].group_by("participant").agg(pl.col(*money, "net_sales_kwh").sum())
    for row in totals.to_dicts():
        member = expected[row["participant"]]
        assert [row[name] for name in money] == pytest.approx([member[name] for name in money])
        assert row["net_sales_kwh"] == pytest.approx(member["sold_kwh"] - member["bought_kwh"])
    balances = tables["periods"].group_by("period").agg(pl.col("transfer").sum())
    assert balances["transfer"].to_list() == pytest.approx([0] * 24, abs=1e-6)


def test_window_as_dictionary_equals_its_file() -> None:
    content = json.loads(WINDOW.read_text())
    for microgrid, kind in zip(
        content["microgrids"], (np.array, pd.Series, pl.Series, tuple), strict=True
    ):
        microgrid["load_kw"] = kind(microgrid["load_kw"])
    expected = clear("microgrid", WINDOW)
    for name, table in clear("microgrid", content).items():
        assert_frame_equal(table, expected[name], check_exact=True)

    content["microgrids"][0]["load_kw"][3] = np.nan
    assert list_problems("microgrid", content) == ["window: microgrids[0].load_kw[3]"]


def test_weights_divide_the_surplus() -> None:
    gains = clear("microgrid", "aeps22", weights=np.array([1, 2, 3, 4]))["members"]["gain"]
    assert (gains / gains.sum()).to_list() == pytest.approx([0.1, 0.2, 0.3, 0.4])


def build_hour(**powers_kw: tuple[float, float]) -> dict[str, Any]:
    """Return an hour without fee or devices, from each microgrid's load and generation."""
    return {
        "step_h": 1,
        "retail_usd_per_kwh": [0.30],
        "feed_in_usd_per_kwh": 0.10,
        "network_fee_per_side_usd_per_kwh": 0,
        "microgrids": [
            {"id": name, "load_kw": [load], "renewable_kw": [sun]}
            for name, (load, sun) in powers_kw.items()
        ],
    }


@pytest.mark.parametrize(
    "weights",
    [{"farm": 1, "Mill": 3}, pd.Series({"farm": 1.0, "mill": 3.0}), [3, 1]],
)
def test_weights_are_matched_by_label(weights: Any) -> None:
    members = clear("microgrid", build_hour(Mill=(100, 0), farm=(0, 100)), weights=weights)[
        "members"
    ]
    assert members["gain"].to_list() == pytest.approx([15, 5])


@pytest.mark.parametrize(
    "weights",
    [
        {"mill": 1},
        {"mill": 1, "farm": 1, "barn": 1},
        {"mill": 1, "Mill": 2, "farm": 1},
        pd.Series([1, 2]),
        pd.Series([1, 2], index=[1, 2]),
        pd.Series([1, 2, 3], index=["mill", "farm", "mill"]),
    ],
)
def test_weights_need_each_id_once(weights: Any) -> None:
    hour = build_hour(mill=(100, 0), farm=(0, 100))
    assert list_problems("microgrid", hour, weights=weights) == ["weights"]


def test_a_default_index_counts_as_labels() -> None:
    weights = pd.Series([3, 1])
    hour = build_hour(**{"1": (100, 0), "0": (0, 100)})
    gains = dict(clear("microgrid", hour, weights=weights)["members"]["participant", "gain"].rows())
    assert {int(name): gain for name, gain in gains.items()} == pytest.approx({0: 15, 1: 5})
    hour = build_hour(**{"1": (100, 0), "2": (0, 100)})
    assert list_problems("microgrid", hour, weights=weights) == ["weights"]


def test_bids_without_ids_take_no_labelled_weights() -> None:
    window = gridpact.load_microgrids("aeps22")
    with pytest.raises(InputError):
        gridpact.clear_microgrids(window.terms, window.bids, pd.Series(1, index=window.ids))


def test_a_free_network_carries_only_the_missing_energy() -> None:
    hour = build_hour(a=(1, 9), b=(2, 0), c=(1, 2), d=(1, 1.5), e=(1, 8))
    members = clear("microgrid", hour)["members"]
    assert members["bought_kwh"].to_list() == pytest.approx([0, 2, 0, 0, 0], abs=1e-6)
    assert members["gain"].sum() == pytest.approx(0.4)


@pytest.mark.parametrize("ids", [[10, 9], list(np.array([10, 9])), ["10", "9"], ["Mill", "farm"]])
def test_microgrid_ids_keep_their_type_and_spelling(ids: list[Any]) -> None:
    hour = build_hour(a=(100, 0), b=(0, 100))
    for microgrid, name in zip(hour["microgrids"], ids, strict=True):
        microgrid["id"] = name
    tables = clear("microgrid", hour, weights=dict(zip(ids, [3, 1], strict=True)))
    assert [table["participant"].to_list() for table in tables.values()] == [ids, ids]
    assert tables["members"]["gain"].to_list() == pytest.approx([15, 5])


def test_a_free_network_costs_as_much_as_the_general_model() -> None:
    window = gridpact.load_microgrids("aeps22")
    terms = replace(window.terms, fee_per_side_micro_per_kwh=0)
    together = gridpact.clear_microgrids(terms, window.bids).together
    assert together.cost == pytest.approx(solve_together(programme_of(terms, window.bids)).cost)
    assert together.plan_kwh.min() >= 0


def test_a_misspelt_device_does_not_count_as_absent() -> None:
    hour = build_hour(mill=(100, 0), farm=(0, 100))
    hour["microgrids"][1]["battery"] = {"p_max_kw": 5}
    assert list_problems("microgrid", hour) == ["window: microgrids[1].battery"]


@pytest.mark.parametrize("name", ["aeps22", "rural-quarters"])
def test_load_microgrids_takes_the_names_of_run(name: str) -> None:
    window = gridpact.load_microgrids(name)
    members = clear("microgrid", name)["members"]
    assert [id_.lower() for id_ in window.ids] == members["participant"].to_list()
    cleared = gridpact.clear_microgrids(window.terms, window.bids)
    assert cleared.net_costs.tolist() == pytest.approx(members["together"].to_list())


def test_load_microgrids_prefers_a_file_to_a_built_in_name(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    (tmp_path / "aeps22").write_text(WINDOW.read_text().replace('"MG1"', '"mine"'))
    monkeypatch.chdir(tmp_path)
    assert gridpact.load_microgrids("aeps22").ids[0] == "mine"


def test_microgrids_are_no_single_frame():
    with pytest.raises(InputError) as caught:
        clear("microgrid", pl.DataFrame({"id": ["farm"], "load_kw": [1.0]}))
    assert [problem.where for problem in caught.value.problems] == ["data"]
