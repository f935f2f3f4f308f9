"""Published data sets are read with their own habits in sums, times and standby power."""

from datetime import UTC, datetime, timedelta
from zoneinfo import ZoneInfo

import pytest

from gridpact.core.errors import InputError
from gridpact.energy.metering.catalogue import dump_profile, load_profile
from gridpact.energy.metering.reader import read_meter_files
from gridpact.energy.metering.types import AmbiguousFormatError, ReadOptions
from gridpact.energy.tables.timestamps import looks_like_a_time

ZONE = "Europe/Brussels"
SPRING, SUMMER, AUTUMN = "2024-03-30", "2024-06-03", "2024-10-26"


def list_hours(first, zone=ZONE):
    """Return the local starts of the hours of three days."""
    start = datetime.fromisoformat(first).replace(tzinfo=ZoneInfo(zone))
    instants = (start.astimezone(UTC) + timedelta(hours=hour) for hour in range(73))
    hours = (instant.astimezone(start.tzinfo) for instant in instants)
    return [hour for hour in hours if (hour.date() - start.date()).days < 3]


def compute_load_wh(hour):
    return 200 + (hour.hour * 37 + hour.day * 53) % 61 + 900 * (hour.hour == 19)


def compute_solar_wh(hour):
    return max(3000 - 500 * abs(hour.hour - 13), 0)


def write(folder, header, rows):
    (folder / "home.csv").write_text("\n".join([header, *rows]))
    return folder / "home.csv"


def read(path, settings=None, confirmed=(), zone=ZONE):
    return read_meter_files([path], ReadOptions(zone, settings or {}, confirmed))


def list_answers(path, settings=None):
    with pytest.raises(AmbiguousFormatError) as question:
        read(path, settings)
    return [answer.settings for answer in question.value.interpretations]


def assert_is_load(data, hours):
    (series,) = data.series
    assert data.starts_s.tolist() == [hour.timestamp() for hour in hours]
    assert series.energy_wh.tolist() == list(map(compute_load_wh, hours))


@pytest.mark.parametrize(("total", "count"), [("Total", 2), ("Mains", 3)])
def test_a_sum_with_the_role_of_its_parts_is_a_question(tmp_path, total, count):
    hours = list_hours(SUMMER)
    parts = [(compute_load_wh(hour), 100 * (hour.hour % 5)) for hour in hours]
    rows = [f"{t},{sum(wh)},{wh[0]},{wh[1]}" for t, wh in zip(hours, parts, strict=True)]
    path = write(tmp_path, f"start,Wh_received_{total},Wh_received_Other,Wh_received_Pump", rows)
    settings = {"columns.Wh_received_*": "import"}
    totals_wh = [
        sum(series.energy_wh.sum() for series in read(path, settings | answer).series)
        for answer in list_answers(path, settings)
    ]
    right_wh = sum(map(sum, parts))
    assert totals_wh == [right_wh, right_wh, 2 * right_wh][:count]


@pytest.mark.parametrize("mark", [".000Z", " UTC", "+00:00"])
@pytest.mark.parametrize("first", [SPRING, AUTUMN])
def test_local_times_that_claim_to_be_utc_are_a_question(tmp_path, first, mark):
    hours = list_hours(first)
    rows = [f"{hour:%Y-%m-%dT%H:%M:%S}{mark},{compute_load_wh(hour)}" for hour in hours]
    path = write(tmp_path, "start_utc,import_wh", rows)
    local, _ = list_answers(path)
    assert_is_load(data := read(path, local), hours)
    (tmp_path / "stored.toml").write_text(dump_profile(data.formats[0].profile))
    assert_is_load(read(path, confirmed=[load_profile(tmp_path / "stored.toml")]), hours)


def test_true_utc_is_no_question_unless_it_lacks_the_hour_that_the_clocks_skip(tmp_path):
    hours = list_hours(SPRING)
    rows = [f"{hour.astimezone(UTC):%Y-%m-%dT%H:%M}Z,{compute_load_wh(hour)}" for hour in hours]
    assert_is_load(read(write(tmp_path, "start,import_wh", rows)), hours)
    path = write(tmp_path, "start,import_wh", [row for row in rows if "31T02:00" not in row])
    _, utc = list_answers(path)
    (series,) = read(path, utc).series
    assert series.energy_wh[-24:].tolist() == list(map(compute_load_wh, hours[-24:]))


@pytest.mark.parametrize("zone", ["America/Chicago", ZONE])
@pytest.mark.parametrize("form", ["%Y-%m-%d %H:%M:%S%z", "%Y-%m-%dT%H:%M%z"])
def test_an_offset_may_have_only_hours(tmp_path, zone, form):
    hours = list_hours("2024-11-02", zone)  # Chicago's clocks go back on the second day.
    rows = [f"{format(hour, form).removesuffix('00')},{compute_load_wh(hour)}" for hour in hours]
    assert_is_load(read(write(tmp_path, "time,import_wh", rows), zone=zone), hours)


def test_an_hour_after_a_date_is_no_offset():
    assert not looks_like_a_time("2024-06-01-05")


def write_plant(folder, idle_w, noon_w=3000):
    rows = [
        f"{hour},{noon_w if hour.hour == 13 else compute_solar_wh(hour) or idle_w}"
        for hour in list_hours(SUMMER)
    ]
    return write(folder, "start,pv_w", rows)


def test_standby_power_counts_as_zero_with_a_note(tmp_path):
    data = read(write_plant(tmp_path, -1.5))
    assert data.series[0].energy_wh.tolist() == list(map(compute_solar_wh, list_hours(SUMMER)))
    assert not data.series[0].flags.any()
    assert len(data.notes) == 1


@pytest.mark.parametrize(("idle_w", "noon_w"), [(-200, 3000), (0, -1), (-1.5, -9999)])
def test_other_negative_generation_is_rejected(tmp_path, idle_w, noon_w):
    with pytest.raises(InputError, match="negative"):
        read(write_plant(tmp_path, idle_w, noon_w))
