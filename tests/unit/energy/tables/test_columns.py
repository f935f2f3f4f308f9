"""A file, a pandas frame and a polars frame give the same checked columns."""

from datetime import UTC, timedelta, timezone
from zoneinfo import ZoneInfo

import pandas as pd
import polars as pl
import pytest

from gridpact.core.errors import InputError
from gridpact.energy.tables.column_values import (
    choose_zone,
    rank_ids,
    read_ids,
    read_instants,
    read_integers,
)
from gridpact.energy.tables.columns import Columns

REQUIRED = {"id": ("id",), "start": ("start", "slot"), "energy": {"energy_wh": 1, "kwh": 1000}}
OPTIONAL = {"limit": {"limit": 1}}
BERLIN = "Europe/Berlin"
NOON_S = 1_717_236_000


def build_frame(zone=BERLIN):
    times = pd.date_range("2024-06-01 12:00", periods=3, freq="h", tz=zone)
    return pd.DataFrame({"ID": [10, 9, 100], "Slot": times, "kWh": [0.001, 1.5, 2.0]})


def select(data):
    return Columns(data, "rows", REQUIRED).select(REQUIRED, OPTIONAL)


def list_problems(table):
    with pytest.raises(InputError) as caught:
        table.check()
    return caught.value.problems


@pytest.mark.parametrize(
    "form", ["pandas", "indexed", "naive", "period", "nullable", "polars", "file"]
)
def test_every_form_gives_the_same_values(form, tmp_path):
    frame = build_frame()
    frame.to_csv(tmp_path / "rows.csv", index=False)
    table = select(
        {
            "pandas": frame.assign(helper=[[1], [2], [3]]),
            "indexed": frame.set_index(["Slot", "ID"]),
            "naive": build_frame(None),
            "period": build_frame(None).set_index("Slot").to_period("h"),
            "nullable": frame.convert_dtypes(),
            "polars": pl.from_pandas(frame),
            "file": tmp_path / "rows.csv",
        }[form]
    )
    ids = read_ids(table, "id")
    assert (ids.to_list(), rank_ids(ids).tolist()) == ([10, 9, 100], [1, 0, 2])
    assert read_integers(table, "energy", range(5000)).tolist() == [1, 1500, 2000]
    assert read_integers(table, "limit", range(9), default=7).tolist() == [7, 7, 7]
    assert (read_instants(table, "start", ZoneInfo(BERLIN)) - NOON_S).tolist() == [0, 3600, 7200]
    table.check()


@pytest.mark.parametrize("zone", [BERLIN, UTC, timezone(timedelta(hours=5, minutes=30))])
def test_the_zone_of_a_frame_is_the_default(zone):
    frame = build_frame(zone)
    noon = frame["Slot"][0]
    chosen = choose_zone("time_zone", None, select(frame))
    assert noon.to_pydatetime().astimezone(chosen).utcoffset() == noon.utcoffset()


def test_frames_in_different_zones_need_a_stated_one():
    tables = select(build_frame()), select(build_frame("UTC"))
    with pytest.raises(InputError, match="time_zone"):
        choose_zone("time_zone", None, *tables)
    assert choose_zone("time_zone", BERLIN, *tables) == ZoneInfo(BERLIN)


def test_a_frame_has_one_problem_per_column_and_a_file_one_per_line(tmp_path):
    frame = build_frame().assign(kWh=[-1, None, 1]).set_axis(["mill", "farm", "shop"])
    frame.to_csv(tmp_path / "rows.csv", index=False)
    tables = select(frame), select(tmp_path / "rows.csv")
    for table in tables:
        read_integers(table, "energy", range(5000))
    (problem,) = list_problems(tables[0])
    assert problem.where == "rows.kWh"
    assert "mill, farm:" in problem.message
    assert [problem.where for problem in list_problems(tables[1])] == ["rows.csv:2", "rows.csv:3"]


@pytest.mark.parametrize("name", ["limt", "Limit price", "energy_wh", "id"])
def test_a_misspelt_or_rival_column_is_rejected(name):
    with pytest.raises(InputError, match=name):
        select(build_frame().assign(**{name: 1}))


@pytest.mark.parametrize("time", ["2024-03-31 02:30", "2024-10-27 02:30", "2024-06-01 00:00:00.5"])
def test_a_time_without_one_instant_in_whole_seconds_is_rejected(time):
    table = select(build_frame().assign(Slot=pd.Timestamp(time)))
    read_instants(table, "start", ZoneInfo(BERLIN))
    assert [problem.where for problem in list_problems(table)] == ["rows.Slot"]


def test_durations_are_no_times():
    with pytest.raises(InputError, match="Slot"):
        select(build_frame().assign(Slot=pd.Timedelta("1h")))


def test_ids_keep_their_spelling_and_rank_as_numbers(tmp_path):
    (tmp_path / "rows.csv").write_text("id,start,kwh\n10,,\n009,,\n9,,\n")
    ids = read_ids(select(tmp_path / "rows.csv"), "id")
    assert (ids.to_list(), rank_ids(ids).tolist()) == (["10", "009", "9"], [2, 0, 1])


def test_the_zone_of_a_parquet_file_is_the_default_zone(tmp_path):
    build_frame().to_parquet(tmp_path / "rows.parquet")
    table = Columns(tmp_path / "rows.parquet", "rows").select(REQUIRED)
    assert choose_zone("time_zone", None, table) == ZoneInfo(BERLIN)
    assert read_instants(table, "start", ZoneInfo(BERLIN))[0] == NOON_S
