"""A modelled plant moves to the year of the loads by its date and time in UTC."""

from datetime import UTC, datetime, timedelta
from pathlib import Path

import pytest

from gridpact.core.errors import InputError
from gridpact.simulation.scenario import load_profiles, load_scenario
from gridpact.simulation.scenario.survey import survey


def list_hours(first: str, days: int) -> list[datetime]:
    start = datetime.fromisoformat(first).replace(tzinfo=UTC)
    return [start + timedelta(hours=n) for n in range(24 * days)]


def power_w(time: datetime) -> int:
    """Return a power that tells the hour, the date and the year apart."""
    return time.year % 10 * 10_000 + time.timetuple().tm_yday * 24 + time.hour


def write_plant(path: Path, first: str, days: int) -> Path:
    rows = [f"{t:%Y%m%d:%H}10,{power_w(t)},12.5" for t in list_hours(first, days)]
    path.write_text("\n".join(["time,P,H_sun", *rows]))
    return path


def write_meter(path: Path, first: str, column: str = "import_wh") -> Path:
    rows = [f"{t.isoformat()},{200 + n * n % 401}" for n, t in enumerate(list_hours(first, 6))]
    path.write_text("\n".join([f"start,{column}", *rows]))
    return path


def create_scenario(folder: Path, *files: Path) -> Path:
    for name, text in survey(files, folder, "Europe/Vienna", {}).contents.items():
        (folder / name).write_text(text)
    return folder / "scenario.toml"


@pytest.mark.parametrize(
    ("first_load", "downloads", "years"),
    [
        ("2026-03-26", {"2023-01-01": 365}, {2026: 2023}),  # The clocks change on other dates.
        ("2026-10-23", {"2023-01-01": 365}, {2026: 2023}),
        ("2024-02-26", {"2023-01-01": 365}, {2024: 2023}),
        ("2026-02-26", {"2020-01-01": 366}, {2026: 2020}),
        ("2025-12-28", {"2023-01-01": 365}, {2025: 2023, 2026: 2023}),
        ("2023-12-28", {"2022-01-01": 730}, {2023: 2023, 2024: 2023}),
        ("2022-06-01", {"2022-01-01": 730}, {2022: 2022}),
        ("2026-06-01", {"2022-01-01": 365, "2023-01-01": 365}, {2026: 2023}),
    ],
)
def test_each_slot_has_the_energy_of_its_date_and_hour(tmp_path, first_load, downloads, years):
    plants = [write_plant(tmp_path / f"ada-pv-{d[:4]}.csv", d, n) for d, n in downloads.items()]
    scenario = create_scenario(tmp_path, write_meter(tmp_path / "ada.csv", first_load), *plants)
    profiles = load_profiles(load_scenario(scenario))
    times = [datetime.fromtimestamp(slot.start_s, UTC) for slot in profiles.slots]
    times = [t.replace(day=28) if (t.month, t.day) == (2, 29) else t for t in times]
    assert len(profiles.days) == 5
    assert profiles.pv_wh.tolist() == [[power_w(t.replace(year=years[t.year])) for t in times]]


def test_init_reports_the_move_which_is_no_warning_and_needs_the_key(tmp_path: Path) -> None:
    files = [
        write_meter(tmp_path / "ada.csv", "2026-06-01"),
        write_plant(tmp_path / "shed.csv", "2023-05-20", 30),
        write_plant(tmp_path / "barn.csv", "2019-05-20", 30),
    ]
    result = survey(files, tmp_path, "Europe/Vienna", {})
    assert [member.id for member in result.members] == ["ada", "shed", "barn"]
    assert any("barn" in line and "2019" in line for line in result.findings)
    assert not result.profiles.remarks
    scenario = create_scenario(tmp_path, *files)
    scenario.write_text(scenario.read_text().replace("move_plants = true", ""))
    with pytest.raises(InputError, match="move_plants"):
        load_profiles(load_scenario(scenario))


def test_days_that_the_plant_lacks_are_omitted_and_reported_once(tmp_path: Path) -> None:
    files = [
        write_meter(tmp_path / "ada.csv", "2026-06-01"),
        write_plant(tmp_path / "shed.csv", "2023-05-20", 14),
    ]
    result = survey(files, tmp_path, "UTC", {})
    assert len(result.profiles.days) == 2
    assert sum("2026-06-06" in line for line in result.findings) == 1
    assert not any("2026-06-05" in line for line in result.findings)


def test_measured_generation_stays_in_its_year(tmp_path: Path) -> None:
    files = [
        write_meter(tmp_path / "ada.csv", "2026-06-01"),
        write_meter(tmp_path / "ada-pv.csv", "2023-06-01", "generation_wh"),
        write_plant(tmp_path / "roof.csv", "2023-05-20", 30),
    ]
    with pytest.raises(InputError, match=r"days (before|after)"):
        create_scenario(tmp_path, *files)
