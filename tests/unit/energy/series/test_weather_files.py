"""Weather files in each publisher's layout give the right hours. The temperatures are invented."""

import json
from datetime import UTC, datetime, timedelta

import pytest

from gridpact.core.errors import InputError
from gridpact.energy.series.times import TimeOptions
from gridpact.energy.series.weather import read_temperatures

START = datetime(2024, 3, 30, tzinfo=UTC)  # The clocks change on the next day.
START_S = int(START.timestamp())
VALUES = [hour / 2 - 9 for hour in range(72)]
PLACE = (
    "latitude,longitude,elevation,utc_offset_seconds,timezone,timezone_abbreviation\n"
    "52.5,13.4,38.0,7200,Europe/Berlin,GMT+2\n\n"
)


def format_rows(form, shift_h=0):
    times = (START + timedelta(hours=hour + shift_h) for hour in range(len(VALUES)))
    pairs = zip(times, VALUES, strict=True)
    return "".join(form.format(t=t, c=c, f=round(c * 1.8 + 32, 1)) + "\n" for t, c in pairs)


DWD = "STATIONS_ID;MESS_DATUM;QN_9;TT_TU;RF_TU;eor\n" + format_rows(
    "   44;{t:%Y%m%d%H};  3;{c:>6};  80.0;eor"
)
FILES = {
    "dwd": DWD,
    "dwd-minutes": "STATIONS_ID;MESS_DATUM;  QN;TT_10;TM5_10;eor\n"
    + format_rows("44;{t:%Y%m%d%H%M};3;{c};1.0;eor"),
    "pvgis-typical": "Elevation (m): 38\nmonth,year\n3,2013\n4,2014\ntime(UTC),T2m,RH\n"
    + format_rows("201{t.month}{t:%m%d:%H%M},{c},70.1")
    + "\nT2m: air temperature\n",
    "open-meteo": f"{PLACE}time,temperature_2m (°F)\n"
    + format_rows("{t:%Y-%m-%dT%H:%M},{f}", 2)
    + "\ntime,rain_sum (mm)\n2024-03-31,0.0\n",
    "open-meteo-json": json.dumps(
        {
            "utc_offset_seconds": -18_000,
            "hourly_units": {"temperature_2m": "°C"},
            "hourly": {
                "time": format_rows("{t:%Y-%m-%dT%H:%M}", -5).split(),
                "temperature_2m": VALUES,
            },
        }
    ),
    "ends": "end,temperature\n" + format_rows("{t},{c}", 1),
}


def read(folder, text, first_hour=0):
    path = folder / "air.txt"
    path.write_text(text, encoding="utf-8")
    needed_s = range(START_S + first_hour * 3600, START_S + 72 * 3600)
    return read_temperatures(path, "", TimeOptions(default_zone="Europe/Berlin"), needed_s)


@pytest.mark.parametrize("source", FILES)
def test_each_layout_needs_no_settings(tmp_path, source):
    weather = read(tmp_path, FILES[source])
    assert (weather.start_s, weather.step_s) == (START_S, 3600)
    assert [value_mc / 1000 for value_mc in weather.series_mc] == VALUES
    assert weather.notes.choices
    assert not weather.notes.faults


def test_a_damaged_offset_is_rejected(tmp_path):
    with pytest.raises(InputError):
        read(tmp_path, FILES["open-meteo"].replace("7200", "7.200"))


def test_a_missing_value_divides_the_series(tmp_path):
    text = DWD.replace("-4.0", "-999")
    before, after = read(tmp_path, text), read(tmp_path, text, first_hour=24)
    assert (before.end_s, after.start_s) == (START_S + 10 * 3600, START_S + 11 * 3600)
    assert [value_mc / 1000 for value_mc in after.series_mc] == VALUES[11:]
    assert "air.txt:12" in before.notes.explain_gap(before.end_s)


@pytest.mark.parametrize("sunrise", ["2024-03-{0}T06:{0}", "06:{0}"])
def test_daily_means_are_not_dated_by_the_sunrise(tmp_path, sunrise):
    rows = (f"\n2024-03-{day},4.5,{sunrise.format(day)}" for day in (29, 30, 31))
    weather = read(tmp_path, f"{PLACE}time,temperature_2m_mean,sunrise (iso8601)" + "".join(rows))
    assert (weather.start_s, weather.step_s) == (START_S - 26 * 3600, 86_400)
