"""`convert_units`, and the units that the workbook and the CSV files share with it."""

from fractions import Fraction
from pathlib import Path
from random import Random

import pandas as pd
import polars as pl
import pytest
from polars.testing import assert_frame_equal

import gridpact
from gridpact.apps.api.units import convert_units
from gridpact.core.errors import InputError
from gridpact.simulation.reports.export.column_units import in_currency, in_people_units
from gridpact.simulation.reports.export.table_files import TABLES

VILLAGE = Path(gridpact.__file__).parent / "data" / "templates" / "village" / "scenario.toml"
COLUMNS = {
    "price_sum_micro_per_kwh": (450_000, "price_per_kwh", 0.225),
    "retail_micro_per_kwh": (320_000, "retail_per_kwh", 0.32),
    "total_nano": (-1_250_000_000, "total", -1.25),
    "score_micro": (2_500_000, "score", 2.5),
    "sold_wh": (550, "sold_kwh", 0.55),
    "loss_uwh": (3_000_000, "loss_kwh", 0.003),
    "battery_w": (-4_600, "battery_kw", -4.6),
    "cold_mkh": (1_500, "cold_kh", 1.5),
    "import_mg_per_kwh": (380_000, "import_g_per_kwh", 380),
    "load_ug": (750_000_000, "load_kg", 0.75),
    "matched_permille": (875, "matched_percent", 87.5),
}
"""An exact value of each unit, with the name and the value after conversion."""


@pytest.mark.parametrize("frame_type", [pl.DataFrame, pd.DataFrame])
def test_each_suffix_is_converted_once_and_missing_values_stay_missing(frame_type):
    table = frame_type({name: [exact, None] for name, (exact, _, _) in COLUMNS.items()})
    converted = convert_units(table)
    expected = {name: [float(value), None] for _, name, value in COLUMNS.values()}
    assert_frame_equal(converted, pl.DataFrame(expected), check_exact=True)
    assert_frame_equal(convert_units(converted), converted, check_exact=True)
    assert list(table.columns) == list(COLUMNS)


def test_a_value_becomes_the_float_nearest_to_its_exact_quotient():
    rng = Random(1)
    energies_wh = [9, *(rng.randint(-(10**9), 10**9) for _ in range(1000))]
    converted = convert_units(pl.DataFrame({"energy_wh": energies_wh}))
    assert converted["energy_kwh"].to_list() == [float(Fraction(wh, 1000)) for wh in energies_wh]


def test_other_columns_are_unchanged():
    table = pl.DataFrame(
        {
            "trades": [3],
            "note_wh": ["12"],
            "has_w": [True],
            "hourly_wh": [[1, 2]],
            "cost_per_wh": [0.0003],
            "cost_per_w": [1.2],
        }
    )
    assert_frame_equal(convert_units(table), table, check_exact=True)


def test_a_column_without_values_is_renamed_too():
    assert convert_units(pl.DataFrame({"sold_wh": [None]})).schema == {"sold_kwh": pl.Float64}


def test_the_keys_of_a_pandas_groupby_are_kept():
    table = pd.DataFrame({"seller": ["ada", "bob", "ada"], "sold_wh": [100, 200, 400]})
    assert convert_units(table.groupby("seller").sum()).rows() == [("ada", 0.5), ("bob", 0.2)]


def test_all_clashing_names_are_rejected_together():
    names = "sold_wh", "sold_kwh", "fine_nano", "fine_micro", "bought_wh"
    with pytest.raises(InputError) as caught:
        convert_units(pl.DataFrame({name: [1] for name in names}))
    assert [problem.where for problem in caught.value.problems] == ["table", "table"]
    assert [name in str(caught.value) for name in names] == [True, True, True, True, False]


@pytest.mark.parametrize(
    "table", [None, "slots.csv", {"sold_wh": [1]}, pl.LazyFrame({"sold_wh": [1]}), pd.Series([1])]
)
def test_only_data_frames_are_accepted(table):
    with pytest.raises(InputError) as caught:
        convert_units(table)
    assert [problem.where for problem in caught.value.problems] == ["table"]


def test_every_table_of_a_run_converts_and_a_payment_is_price_times_energy():
    result = gridpact.run(VILLAGE, engine="memory")
    for name in (*(table.name for table in TABLES), "orders", "trades", "scores", "gates"):
        exact = getattr(result, name)
        converted = convert_units(exact)
        assert converted.shape == exact.shape
        assert_frame_equal(convert_units(converted), converted, check_exact=True)
    sales = convert_units(result.bill_lines).filter(kind="sale")
    assert sales.height
    payments = sales["price_per_kwh"] * sales["energy_kwh"]
    assert sales["amount"].to_list() == pytest.approx(payments.to_list(), abs=1e-6)


def test_the_workbook_converts_only_money_prices_and_energy_and_csv_files_only_the_first_two():
    workbook = {name: unit.name for name in COLUMNS if (unit := in_people_units(name, "EUR"))}
    in_csv = {name: unit.name for name in COLUMNS if (unit := in_currency(name, "EUR"))}
    assert in_csv == {
        "price_sum_micro_per_kwh": "price_sum_eur_per_kwh",
        "retail_micro_per_kwh": "retail_eur_per_kwh",
        "total_nano": "total_eur",
    }
    assert workbook == in_csv | {"sold_wh": "sold_kwh"}


def test_a_summary_is_converted_by_its_metrics() -> None:
    metrics = ["gain_mean_nano", "gini", "import_peak_w"]
    summary = pl.DataFrame({"metric": metrics, "seeds": 2, "mean": [3e9, 0.5, 9.0], "low": 1e3})
    converted = gridpact.convert_units(summary)
    assert converted.rows() == [
        ("gain_mean", 2, 3.0, 1e-6),
        ("gini", 2, 0.5, 1e3),
        ("import_peak_kw", 2, 0.009, 1.0),
    ]
    assert gridpact.convert_units(converted).equals(converted)
