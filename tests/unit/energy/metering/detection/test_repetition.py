"""Daily files are read as one table, unless one of them is faulty or written differently."""

import random
from datetime import UTC, datetime, timedelta

import pytest

from gridpact.core.errors import InputError
from gridpact.energy.metering.catalogue import dump_profile, load_profile
from gridpact.energy.metering.detection.repetition import join_tables
from gridpact.energy.metering.reader import read_meter_files
from gridpact.energy.metering.types import AmbiguousFormatError, Flag, ReadOptions
from gridpact.energy.tables.reader import open_table

OPTIONS = ReadOptions("Europe/Vienna")
HEADER = "time;Ada Energie Bezug;Ben Energie Bezug"


def write_day(folder, day, *, divisor=1000, shift_minutes=0):
    """Write 96 readings of two meters, and return the file with Ada's energy in Wh."""
    rng, start = random.Random(day), datetime.fromisoformat(day) + timedelta(minutes=shift_minutes)
    rows = [(rng.randint(20, 300), rng.randint(20, 300)) for _ in range(96)]
    lines = [
        f"{start + timedelta(minutes=15 * i):%Y-%m-%d %H:%M};{ada / divisor:g};{ben / divisor:g}"
        for i, (ada, ben) in enumerate(rows)
    ]
    path = folder / f"{day}.csv"
    path.write_text("\n".join([HEADER, *lines]) + "\n")
    return path, [ada for ada, _ in rows]


def test_files_of_consecutive_days_are_read_as_one(tmp_path):
    files, energies = zip(*(write_day(tmp_path, f"2025-01-0{d}") for d in (1, 2, 3)), strict=True)
    data = read_meter_files(files, OPTIONS)
    assert [str(file.description).split(":")[0] for file in data.formats] == [
        "2025-01-01.csv and 2 more"
    ]
    assert data.series[0].energy_wh.tolist() == [wh for day in energies for wh in day]


@pytest.mark.parametrize(
    ("first", "second"),
    [({}, {"divisor": 1}), ({"divisor": 1}, {}), ({}, {"shift_minutes": 15})],
    ids=["kWh then Wh", "Wh then kWh", "start then end times"],
)
def test_a_file_in_another_unit_or_with_other_labels_is_detected_anew(tmp_path, first, second):
    days = write_day(tmp_path, "2025-01-01", **first), write_day(tmp_path, "2025-01-02", **second)
    data = read_meter_files([path for path, _ in days], OPTIONS)
    assert data.series[0].energy_wh.tolist() == days[0][1] + days[1][1]


def test_standard_time_seen_at_a_clock_change_holds_for_all_daily_files(tmp_path):
    days = [write_day(tmp_path, day) for day in ("2025-03-29", "2025-03-30", "2025-03-31")]
    data = read_meter_files([path for path, _ in days], OPTIONS)
    is_read = data.series[0].flags == Flag.MEASURED
    assert data.series[0].energy_wh[is_read].tolist() == [wh for _, day in days for wh in day]
    assert data.starts_s[is_read][-1] == datetime(2025, 3, 31, 22, 45, tzinfo=UTC).timestamp()
    # A community stores the profile, so it must load again with its fixed offset.
    saved = tmp_path / "format.toml"
    saved.write_text(dump_profile(data.formats[0].profile))
    assert load_profile(saved).time.zone == "+01:00"


def test_a_confirmed_unit_does_not_spread_to_another_file_with_a_generic_header(tmp_path):
    def write(name, value):
        rows = [f"2025-01-01 {i // 4:02}:{i % 4 * 15:02};{value + i % 2}" for i in range(96)]
        (tmp_path / name).write_text("\n".join(["Zeit;Wert", *rows]) + "\n")
        return [tmp_path / name]

    chosen = ReadOptions("Europe/Vienna", {"unit": "w"})
    (confirmed,) = read_meter_files(write("dora_2025-01.csv", 400), chosen).formats
    options = ReadOptions("Europe/Vienna", confirmed=[confirmed.profile])
    (later,) = read_meter_files(write("dora_2025-02 (1).csv", 400), options).formats
    assert later.basis == "confirmed"
    with pytest.raises(AmbiguousFormatError, match="unit=wh"):
        read_meter_files(write("emil_2025-01.csv", 100), options)


def test_a_fault_in_one_of_several_daily_files_is_named_with_its_file_and_line(tmp_path):
    files = [write_day(tmp_path, f"2025-01-0{day}")[0] for day in (1, 2, 3)]
    files[1].write_text(files[1].read_text().replace("00:30;", "00:30;x"))
    with pytest.raises(InputError, match=r"^2025-01-02\.csv:4: "):
        read_meter_files(files, OPTIONS)


def test_tables_whose_values_differ_a_thousandfold_are_not_joined(tmp_path):
    first, second, in_wh = (
        open_table(write_day(tmp_path, f"2025-01-0{day}", divisor=divisor)[0])
        for day, divisor in ((1, 1000), (2, 1000), (3, 1))
    )
    assert join_tables([first, second]) is not None
    assert join_tables([first, second, in_wh]) is None


def test_end_labels_before_a_missing_day_are_not_read_as_start_labels(tmp_path):
    days = [
        write_day(tmp_path, f"2025-01-0{day}", shift_minutes=shift)
        for day, shift in ((1, 0), (2, 15), (4, 0))
    ]
    data = read_meter_files([path for path, _ in days], OPTIONS)
    assert data.series[0].energy_wh[96:192].tolist() == days[1][1]


def test_standard_time_also_holds_for_daily_files_that_name_no_meter(tmp_path):
    days = [write_day(tmp_path, day) for day in ("2025-03-29", "2025-03-30", "2025-03-31")]
    for path, _ in days:
        path.write_text(path.read_text().replace(HEADER, "time;Bezug (kWh);Einspeisung (kWh)"))
    data = read_meter_files([path for path, _ in days], OPTIONS)
    assert [file.profile.time.zone for file in data.formats] == ["+01:00"] * 3
