"""Meter files whose dates, names or periods invite a wrong reading."""

from datetime import datetime, timedelta
from pathlib import Path
from zoneinfo import ZoneInfo

import pytest
from tests.unit.apps.cli.small_run import call

from gridpact.simulation.scenario import load_profiles, load_scenario

HOUR = timedelta(hours=1)
STARTS = [datetime.fromisoformat("2024-06-01") + n * HOUR for n in range(14 * 24)]
ENERGY_WH = [200 + n * n * 37 % 401 for n in range(len(STARTS))]


def write_meter(folder: Path, labels: list[str], column: str = "Consumption Wh") -> Path:
    rows = [f"{label},{wh}" for label, wh in zip(labels, ENERGY_WH, strict=True)]
    path = folder / "ada.csv"
    path.write_text("\n".join([f"time,{column}", *rows]))
    return path


@pytest.mark.parametrize("clock", ["%H:%M", "%H:%M:%S", "%I:%M %p"])
def test_a_midnight_that_closes_its_date_is_the_end_of_that_day(tmp_path: Path, clock: str) -> None:
    path = write_meter(tmp_path, [f"{start:%m/%d/%Y} {start + HOUR:{clock}}" for start in STARTS])
    result = call("init", tmp_path / "street", "--from", path)
    assert "end times" in result.out, result.err
    assert list(load_profiles(load_scenario(tmp_path / "street")).load_wh[0]) == ENERGY_WH


@pytest.mark.parametrize("dates", [("%d/%m/%Y", "%m/%d/%Y"), ("%Y-%d-%m", "%Y-%m-%d")])
def test_partly_swapped_dates_are_rejected(tmp_path: Path, dates: tuple[str, str]) -> None:
    path = write_meter(tmp_path, [f"{start:{dates[start.day > 12]} %H:%M}" for start in STARTS])
    result = call("init", tmp_path / "street", "--from", path, "--set", "gaps=leave")
    assert result.code == 2
    assert "day and month" in result.err
    assert [file.name for file in (tmp_path / "street").iterdir()] == ["format.toml"]


def test_energy_that_is_named_like_a_price_gets_a_working_remedy(tmp_path: Path) -> None:
    path = write_meter(tmp_path, list(map(str, STARTS)), "Kogus / kWh")
    command = ("init", tmp_path / "street", "--from", path, "--set", "unit=wh")
    assert "columns.NAME=import" in call(*command).err
    assert "start times" in call(*command, "--set", "columns.Kogus / kWh=import").out


def test_a_meter_beyond_the_last_day_is_named(tmp_path: Path) -> None:
    later = [str(start + timedelta(days=370)) for start in STARTS]
    ben = write_meter(tmp_path, later, "Ben Wh").rename(tmp_path / "ben.csv")
    ada = write_meter(tmp_path, list(map(str, STARTS)), "Ada Wh")
    result = call("init", tmp_path / "street", "--from", ada, ben, "--set", "gaps=leave")
    assert "! ben is not in" in result.out.lower(), result.err


@pytest.mark.parametrize("night_kw", [0, 1])
def test_a_modelled_plant_that_runs_at_night_gets_a_warning(tmp_path: Path, night_kw: int) -> None:
    rows = [f"{t},{t + 2 * HOUR},{2 if 8 < t.hour < 15 else night_kw}" for t in STARTS]
    plant = tmp_path / "ninja.csv"
    plant.write_text("\n".join(["time,local_time,electricity", *rows]))
    ada = write_meter(tmp_path, list(map(str, STARTS)))
    result = call("init", tmp_path / "street", "--from", ada, plant)
    assert result.code == 0, result.err
    assert ("wind-onshore" in result.out) == bool(night_kw)


@pytest.mark.parametrize(
    ("column", "code"),
    [("Verbrauch / kWh", 0), ("Tarbitud energia (võrgust) / kWh", 0), ("Usage charge / kWh", 2)],
)
def test_a_slash_may_introduce_the_unit(tmp_path: Path, column: str, code: int) -> None:
    path = write_meter(tmp_path, list(map(str, STARTS)), column)
    assert call("init", tmp_path / "street", "--from", path, "--set", "unit=wh").code == code


def test_a_file_in_local_time_keeps_it_beside_one_in_standard_time(tmp_path: Path) -> None:
    first = datetime.fromisoformat("2024-03-30T00:00+01:00")
    expected = []
    for factor, (name, zone) in enumerate({"ada": "Europe/Berlin", "ben": "Etc/GMT-1"}.items(), 1):
        energy_wh = [factor * (200 + n * n * 37 % 401) for n in range(214 * 24)]
        rows = [
            f"{(first + n * HOUR).astimezone(ZoneInfo(zone)):%Y-%m-%d %H:%M},{wh}"
            for n, wh in enumerate(energy_wh)
        ]
        (tmp_path / f"{name}.csv").write_text("\n".join(["time,Consumption Wh", *rows]))
        expected.append(energy_wh)
    result = call("init", tmp_path / "street", "--from", *sorted(tmp_path.glob("*.csv")))
    assert result.code == 0, result.err
    assert list(map(list, load_profiles(load_scenario(tmp_path / "street")).load_wh)) == expected
