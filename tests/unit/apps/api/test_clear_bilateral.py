"""`clear("bilateral")` settles paths and frames as the command does, in ordinary units."""

import csv
import warnings
from datetime import date
from pathlib import Path

import numpy as np
import pandas as pd
import polars as pl
import pytest
from msgspec.structs import astuple
from polars.testing import assert_frame_equal
from tests.unit.apps.cli.small_run import call

from gridpact.apps.api.bilateral import clear_contracts
from gridpact.apps.api.markets import clear
from gridpact.apps.api.units import convert_units
from gridpact.core.errors import InputError, SettingWarning
from gridpact.energy.tables.toml_table import Findings, TableReader
from gridpact.ledger.settlement.scores import ScoreRules
from gridpact.markets.bilateral.io.community import read_community_rules
from gridpact.markets.bilateral.io.options import parse_options
from gridpact.markets.bilateral.rules import bilateral_market

PAPERS = Path(__file__).parents[4] / "examples" / "papers"
CONTRACTS = PAPERS / "contracts.csv"
METERS = PAPERS / "meters.csv"
TARIFF = {"retail": 0.75, "feed_in": 0.40, "network_fee": 0.04}


def settle(contracts=CONTRACTS, readings=METERS, **options):
    return clear("bilateral", contracts, readings=readings, **TARIFF | options)


def run_command(contracts, readings, **options):
    flags = [f"--{name.replace('_', '-')}={value}" for name, value in (TARIFF | options).items()]
    done = call("market", "clear", "bilateral", contracts, "--readings", readings, "--json", *flags)
    assert done.code == 0, done.err
    return done.json


def reject(*tables, **options):
    with pytest.raises(InputError) as caught:
        settle(*tables, **options)
    assert "--" not in str(caught.value)
    return [problem.where for problem in caught.value.problems]


@pytest.mark.parametrize(
    "options",
    [{}, {"penalties": "paper"}, {"split": "pro-rata"}, {"time_zone": "Asia/Shanghai"}],
)
def test_the_function_agrees_with_the_command(options, tmp_path):
    # With a second buyer of wind, the split matters.
    contracts = tmp_path / "contracts.csv"
    contracts.write_text(CONTRACTS.read_text() + "2024-06-02 12:00,wind,dairy,20,0.6\n")
    output = tmp_path / "settled.csv"
    members = run_command(contracts, METERS, output=output, **options)["members"]
    tables = settle(contracts, **options)
    expected = pl.DataFrame([{"participant": name, **sums} for name, sums in members.items()])
    assert_frame_equal(tables["members"], convert_units(expected), check_column_order=False)
    assert_frame_equal(tables["contracts"], convert_units(pl.read_csv(output)))


@pytest.mark.parametrize(
    ("penalties", "export_kwh", "is_fined"),
    [("ours", 75, False), ("ours", 74, True), ("paper", 99, True)],
)
def test_only_our_penalties_have_a_tolerance(penalties, export_kwh, is_fined):
    readings = pl.read_csv(METERS).with_columns(pl.col("export_kwh").replace(60, export_kwh))
    members = settle(readings=readings, penalties=penalties)["members"]
    wind = members.row(by_predicate=pl.col("participant") == "wind", named=True)
    assert wind["damages"] < 0
    assert (wind["fines"] < 0) == is_fined


def test_the_default_rules_are_those_of_a_community():
    market = read_community_rules(bilateral_market("local", 3600), TableReader({}, Findings("")))
    options = parse_options(str, **clear_contracts.__kwdefaults__ | TARIFF)
    *formulas, participation_permille = astuple(market.scores)
    assert options.rules == market.rules
    assert (options.scoring, participation_permille) == (ScoreRules(*formulas), 0)


def build_day(contract_hours, reading_hours, kwh=10):
    """Return contracts and readings of a seller and a buyer."""
    terms = {"seller": "sol", "buyer": "bea", "energy_kwh": 10, "price": 0.55}
    contracts = [{"start": f"2024-06-01 {hour}:00", **terms} for hour in contract_hours]
    starts = [f"2024-06-01 {hour}:00" for hour in reading_hours]
    rows = [row for start in starts for row in [(start, "sol", 0, kwh), (start, "bea", kwh, 0)]]
    readings = pd.DataFrame(rows, columns=["start", "meter", "import_kwh", "export_kwh"])
    return pd.DataFrame(contracts), readings


def test_a_joint_default_costs_only_the_fine():
    with pytest.warns(SettingWarning):
        members = settle(*build_day([12], [12], kwh=0))["members"]
    assert members["total"].to_list() == pytest.approx([-0.15, -0.16])


@pytest.mark.filterwarnings("ignore::gridpact.core.errors.SettingWarning")
@pytest.mark.parametrize(
    ("seller_lacks", "buyer_lacks", "ours", "paper"),
    [
        (8, 0, 0.76, 0.76),
        (8, 0.001, 0.759905, 0),
        (8, 6, 0.19, 0),
        (8, 8, 0, 0),
        (6, 8, -0.19, 0),
    ],
)
def test_the_party_that_lacks_more_pays_for_the_difference(seller_lacks, buyer_lacks, ours, paper):
    """Each side loses 9.5 cents for each kWh that the other lacks."""
    contracts, readings = build_day([12], [12])
    readings = readings.assign(import_kwh=[0, 10 - buyer_lacks], export_kwh=[10 - seller_lacks, 0])
    prices = {"retail": 0.32, "feed_in": 0.08, "network_fee": 0.05}
    for penalties, to_buyer in (("ours", ours), ("paper", paper)):
        tables = settle(contracts.assign(price=0.175), readings, penalties=penalties, **prices)
        assert tables["members"]["damages"].to_list() == pytest.approx([to_buyer, -to_buyer])


@pytest.mark.parametrize("rows", [[0], [1], [4], [5], [6], [7], [4, 5]])
def test_a_missing_reading_is_rejected_with_its_meter_and_time(rows):
    contracts, readings = build_day([12], [11, 12, 13, 14])
    with pytest.raises(InputError) as caught:
        settle(contracts, readings.drop(rows))
    for row in rows:
        assert readings["meter"][row] in str(caught.value)
        assert readings["start"][row] in str(caught.value)


@pytest.mark.parametrize("zone", [None, "Europe/Berlin"])
def test_the_result_lists_the_readings_that_it_covers(zone):
    coverage = settle(*build_day([12, 15], [11, 12, 15]), time_zone=zone)["coverage"]
    times = [(first[11:16], last[11:16]) for first, last in coverage.rows()]
    assert times == [("11:00", "12:00"), ("15:00", "15:00")]
    assert len(run_command(CONTRACTS, METERS)["coverage"]) == 2


def test_a_default_costs_money_and_credit():
    tables = settle(penalties="paper")
    # 40 kWh are missing, which cost the buyer 0.75 - 0.55 - 0.04 more each. Of the 160 kWh at 0.55
    # that wind delivers, it keeps all but the damages and one unit for each of 20 lost points.
    assert tables["members"].row(-1, named=True) == pytest.approx(
        {
            "participant": "wind",
            "total": 88 - 6.4 - 20,
            "damages": -6.4,
            "fines": -20,
            "fine_shares": 0,
            "credit": 30,
        }
    )
    scores = tables["scores"]
    assert scores.columns == ["day", "participant", "credit", "volume", "score"]
    assert scores["day"].to_list() == [date(2024, 6, 1)] * 4 + [date(2024, 6, 2)] * 4
    assert scores["credit"].to_list() == [50, 50, 50, 50, 75, 75, 75, 30]
    # A generator without line faults also has a tenth of 100 points. Without a carbon quota, the
    # weights of 0.6 are scaled up to 0.7.
    wind = scores.row(-1, named=True)
    assert wind["score"] == pytest.approx((0.2 * 30 + 0.2 * wind["volume"] + 10) * 0.7 / 0.6)


@pytest.mark.parametrize(
    "read",
    [
        str,
        pl.read_csv,
        pd.read_csv,
        lambda path: pl.read_csv(path, try_parse_dates=True),
        lambda path: pd.read_csv(path, parse_dates=["start"]),
    ],
)
def test_paths_and_frames_give_equal_results(read):
    tables = settle(read(CONTRACTS), read(METERS))
    for name, expected in settle().items():
        # `start` has the input's type.
        columns = pl.exclude("start")
        assert_frame_equal(tables[name].select(columns), expected.select(columns))


def test_numpy_numbers_are_options_too():
    tables = settle(retail=np.float32(0.75), contract_minutes=np.int64(60))
    assert_frame_equal(tables["members"], settle()["members"])


def test_a_name_like_a_formula_is_escaped_only_in_the_file(tmp_path):
    paths = [tmp_path / path.name for path in (CONTRACTS, METERS)]
    for path in paths:
        path.write_text((PAPERS / path.name).read_text().replace("wind", "-wind"))
    for tables in (settle(*paths), settle(*map(pd.read_csv, paths))):
        assert tables["contracts"]["seller"][0] == "-wind"
        assert tables["members"]["participant"][0] == "-wind"
        assert tables["scores"]["participant"][0] == "-wind"
    output = tmp_path / "settled.csv"
    run_command(*paths, output=output)
    assert next(csv.DictReader(output.read_text().splitlines()))["seller"] == "'-wind"


@pytest.mark.parametrize(
    ("options", "where"),
    [
        ({"retail": "0.75"}, "retail"),
        ({"retail": True}, "retail"),
        ({"retail": float("nan")}, "retail"),
        ({"network_fee": -0.01}, "network_fee"),
        ({"feed_in": 0.8}, "feed_in"),
        ({"retail": 0.8, "feed_in": 0.7, "network_fee": 0.1}, "network_fee"),
        ({"split": ["first"]}, "split"),
        ({"contract_minutes": 7.5}, "contract_minutes"),
        ({"contract_minutes": 0}, "contract_minutes"),
        ({"contract_minutes": 20}, "contract_minutes"),
        ({"time_zone": 8}, "time_zone"),
        ({"tie": "pro_rata"}, "tie"),
    ],
)
def test_a_bad_option_is_rejected_by_its_python_name(options, where):
    assert reject(**options) == [where]


def test_all_bad_arguments_are_listed_together():
    places = reject([], None, feed_in=-1, penalties="theirs", time_zone="Mars")
    assert places == ["contracts", "readings", "feed_in", "penalties", "time_zone"]


def test_the_bad_rows_of_both_frames_are_listed_together():
    contracts = pd.read_csv(CONTRACTS)
    contracts.loc[1, "price"] = 0.9
    readings = pd.read_csv(METERS)
    readings.loc[0, "export_kwh"] = -1
    assert reject(contracts, readings) == ["contracts.price", "readings.export_kwh"]


def test_a_party_without_readings_is_rejected():
    readings = pl.read_csv(METERS).filter(pl.col("meter") != "solar")
    assert reject(pl.read_csv(CONTRACTS), readings) == ["contracts row 1"]


def test_prices_in_cents_give_a_warning_at_the_callers_line():
    cents = {"retail": 75, "feed_in": 40, "network_fee": 4}
    with pytest.warns(SettingWarning) as caught:
        tables = settle(pl.read_csv(CONTRACTS).with_columns(price=55), **cents)
    assert [warning.filename for warning in caught] == [__file__]
    assert tables["members"]["damages"][-1] == -640
    # The warning also explains why contracts in currency are rejected.
    with pytest.warns(SettingWarning), pytest.raises(InputError):
        settle(**cents)
    with warnings.catch_warnings(action="error"):
        settle()


def test_swapped_directions_give_a_warning():
    swapped = pl.read_csv(METERS).rename({"import_kwh": "export_kwh", "export_kwh": "import_kwh"})
    with pytest.warns(SettingWarning) as caught:
        settle(readings=swapped.fill_null(0))
    assert [warning.filename for warning in caught] == [__file__]


def read_zoned(path, zone):
    frame = pd.read_csv(path, parse_dates=["start"])
    return frame.assign(start=frame["start"].dt.tz_localize(zone))


def test_the_zone_of_the_frames_gives_the_days():
    zone = "Pacific/Kiritimati"  # Its noon is on the previous day of UTC.
    contracts, readings = (read_zoned(path, zone) for path in (CONTRACTS, METERS))
    tables = settle(contracts.set_index(["start", "seller"]), readings.set_index("start"))
    assert_frame_equal(tables["scores"], settle()["scores"])
    assert tables["contracts"]["start"].to_list() == contracts["start"].tolist()
    assert tables["contracts"]["start"].dtype.time_zone == zone

    in_utc = readings.assign(start=readings["start"].dt.tz_convert("UTC"))
    assert reject(contracts, in_utc) == ["time_zone"]
    assert_frame_equal(settle(contracts, in_utc, time_zone=zone)["scores"], tables["scores"])


def test_integer_ids_keep_their_type_and_order():
    names = sorted(set(pl.read_csv(METERS)["meter"]))
    ids = dict(zip(names, (2, 9, 10, 100), strict=True))
    contracts = pl.read_csv(CONTRACTS).with_columns(pl.col("seller", "buyer").replace_strict(ids))
    readings = pl.read_csv(METERS).with_columns(pl.col("meter").replace_strict(ids))
    tables = settle(contracts, readings)
    for name, expected in settle().items():
        columns = pl.col("^(seller|buyer|participant)$").replace_strict(ids)
        assert_frame_equal(tables[name], expected.with_columns(columns))


def test_trades_serve_as_contracts():
    slot = pd.Timestamp("2024-06-01 12:00", tz="Europe/Vienna")
    orders = pd.DataFrame(
        {
            "order_id": ["s1", "s2", "b"],
            "participant": ["roof", "roof", "shop"],
            "slot": slot,
            "side": ["offer", "offer", "bid"],
            "price": [0.5, 0.5, 0.6],
            "energy_kwh": [1.0, 1.0, 2.0],
        }
    )
    readings = pd.DataFrame(
        {"slot": slot, "meter": ["roof", "shop"], "import_kwh": [0, 2], "export_kwh": [1.5, 0]}
    )
    contracts = settle(clear("auction", orders)["trades"], readings)["contracts"]
    assert contracts["delivered_kwh"].to_list() == [1, 0.5]


def test_a_contract_cannot_be_repeated_or_curtailed_beyond_its_energy():
    contracts = pl.read_csv(CONTRACTS)
    assert reject(pl.concat([contracts, contracts[:1]])) == ["contracts.number"]
    assert reject(contracts.with_columns(curtailed_kwh=1000)) == ["contracts.curtailed_kwh"]


def test_the_column_end_gives_the_length_of_contracts():
    times = pd.date_range("2025-06-01 11:00", periods=8, freq="15min", tz="Pacific/Auckland")
    rows = [row for time in times for row in [("a", time, 0, 0.5), ("b", time, 2, 0)]]
    readings = pd.DataFrame(rows, columns=["meter", "start", "import_kwh", "export_kwh"])
    terms = {"seller": "a", "buyer": "b", "energy_kwh": 2, "price": 0.55}
    contracts = pd.DataFrame({"start": times[::4], **terms})

    def add_ends(*minutes):
        return contracts.assign(end=times[::4] + pd.to_timedelta(minutes, "min"))

    for minutes, delivered_kwh in (15, 0.5), (60, 2):
        tables = settle(add_ends(minutes, minutes), readings)
        assert tables["contracts"]["delivered_kwh"].to_list() == [delivered_kwh] * 2
        stated = settle(contracts, readings, contract_minutes=minutes)
        assert_frame_equal(tables["members"], stated["members"])
    for wrong in contracts, add_ends(15, 30), add_ends(0, 0), add_ends(120, 120), add_ends(5, 5):
        with pytest.raises(InputError):
            settle(wrong, readings)
    with pytest.raises(InputError):
        settle(add_ends(15, 15), readings, contract_minutes=60)
