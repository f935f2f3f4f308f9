"""Meters, prices and weather agree on times and zones, and known formats never shift unasked."""

from datetime import UTC, datetime, timedelta

import pytest

from gridpact.energy.metering.reader import read_meter_files
from gridpact.energy.metering.types import AmbiguousFormatError, ReadOptions
from gridpact.energy.prices.reader import PriceFormat, read_prices
from gridpact.energy.prices.units import parse_unit
from gridpact.energy.series.times import TimeOptions
from gridpact.energy.series.weather import read_temperatures

ZONE = "Europe/Berlin"
START = datetime(2025, 6, 16, tzinfo=UTC)
START_S = int(START.timestamp())
PLAIN = "{t:%Y-%m-%d %H:%M}"
IN_UTC = "# times are in UTC\ntime"


def write(folder, header, form=PLAIN, column="import_kwh", name="a.csv", start=START):
    times = [start + timedelta(hours=hour) for hour in range(48)]
    rows = (
        form.format(t=t, e=t + timedelta(hours=1), s=int(t.timestamp())) + f",0.{t.hour % 7 + 1}"
        for t in times
    )
    (folder / name).write_text("\n".join([f"{header},{column}", *rows]), encoding="utf-8")
    return folder / name


def read(paths, confirmed=(), **settings):
    return read_meter_files(paths, ReadOptions(ZONE, {"label": "start", **settings}, confirmed))


def list_offsets_h(data):
    """Return the UTC offset in which each series was read."""
    return [(START_S - data.starts_s[(s.energy_wh > 0).argmax()]) / 3600 for s in data.series]


@pytest.mark.parametrize(
    ("header", "form", "offset_h"),
    [
        (IN_UTC, PLAIN, 0),
        ("# Units: local_time in Europe/Berlin, time in UTC, power\ntime", PLAIN, 0),
        ("# time in UTC; local_time in Europe/Athens\nlocal_time", PLAIN, 3),
        ("Zeitzone: America/Chicago\ntime", PLAIN, -5),
        ("Time zone: +05:00\ntime", PLAIN, 5),
        ("Lastgang Juni 2025 (UTC)\ntime", PLAIN, 0),
        ("HourUTC", PLAIN, 0),
        ("time (GMT/BST)", PLAIN, 1),
        ("time,timezone", PLAIN + ",UTC", 0),
        ("time", "{t:%Y%m%d:%H%M}", 0),
        ("time_utc", "{t:%Y%m%d%H}", 0),
        ("time_utc", "{t:%Y%m%d%H%M}", 0),
        ("time_utc", PLAIN + "\u2013{e:%H:%M}", 0),
        ("time", PLAIN + " (EEST)", 3),
        ("time", "{s}.0", 0),
        ("time", "{s}000.0", 0),
        ("time", "{s}000000000", 0),
    ],
)
def test_meters_prices_and_weather_get_the_same_times(tmp_path, header, form, offset_h):
    assert list_offsets_h(read([write(tmp_path, header, form)])) == [offset_h]
    path = write(tmp_path, header, form, "price")
    prices, _ = read_prices([path], PriceFormat("EUR", parse_unit("EUR/kWh")))
    path = write(tmp_path, header, form, "temperature")
    weather = read_temperatures(path, "", TimeOptions(default_zone=ZONE), range(START_S, START_S))
    assert prices.rows[0].start_s == weather.start_s == START_S - offset_h * 3600
    assert len(prices.rows) == len(weather.series_mc) == 48


@pytest.mark.parametrize(
    "header",
    [
        "Exported at 10:00 UTC\ntime",
        "Time: Monday 10:00 UTC\ntime",
        "# export time in UTC\ntime",
        "# times are in UTC\nlocal_time",
        "Time zone: Europe/Vienna\ntime",
        "time (UTC+2)",
    ],
)
def test_other_mentions_of_zones_leave_the_local_time(tmp_path, header):
    assert list_offsets_h(read([write(tmp_path, header)])) == [2]


def test_a_stated_zone_does_not_spread_to_other_files(tmp_path):
    paths = [write(tmp_path, IN_UTC), write(tmp_path, "time", name="b.csv")]
    assert list_offsets_h(read(paths)) == [0, 2]


@pytest.mark.parametrize(
    ("earlier", "later", "offsets_h"),
    [("time", IN_UTC, [0, 2]), (IN_UTC, "time", [2, 0]), ("time (UTC+1)", "time (UTC+1)", [1, 2])],
)
def test_a_confirmed_format_asks_once_before_readings_move(tmp_path, earlier, later, offsets_h):
    confirmed = [read([write(tmp_path, earlier, start=START.replace(month=1))]).formats[0].profile]
    paths = [write(tmp_path, later)]
    with pytest.raises(AmbiguousFormatError) as question:
        read(paths, confirmed)
    for answer, offset_h in zip(question.value.interpretations, offsets_h, strict=True):
        data = read(paths, confirmed, **answer.settings)
        again = read(paths, [data.formats[0].profile])
        assert (data.formats[0].basis, again.formats[0].basis) == ("chosen", "confirmed")
        assert list_offsets_h(data) == list_offsets_h(again) == [offset_h]
        assert answer.import_wh == data.series[0].energy_wh.sum()


def test_an_answer_moves_only_the_files_in_question(tmp_path):
    paths = [write(tmp_path, IN_UTC), write(tmp_path, "time", name="b.csv")]
    confirmed = [read(paths[1:]).formats[0].profile]
    assert list_offsets_h(read(paths, confirmed, stated_zone="use")) == [0, 2]


def test_the_winter_offset_above_a_summer_file_raises_a_question(tmp_path):
    paths = [write(tmp_path, "time (UTC+1)")]
    with pytest.raises(AmbiguousFormatError):
        read(paths)
    assert list_offsets_h(read(paths, time_zone=ZONE)) == [2]


def test_a_scenario_whose_profile_has_no_zone_follows_the_file(tmp_path):
    profile = read([write(tmp_path, "time")]).formats[0].profile
    options = ReadOptions(ZONE, {}, [profile], asks_about_zones=False)
    assert list_offsets_h(read_meter_files([write(tmp_path, IN_UTC)], options)) == [0]


@pytest.mark.parametrize("name", ["EST", "Europe/Viena", "Pacific Standard Time"])
def test_a_zone_that_cannot_be_used_is_reported(tmp_path, name):
    path = write(tmp_path, f"Time zone: {name}\ntime")
    data = read([path])
    assert list_offsets_h(data) == [2]
    assert name in str(data.formats[0].description)
    assert name not in str(read([path], time_zone="-05:00").formats[0].description)
