"""`meter invest` on meter files as people download them."""

import json
from datetime import UTC, datetime, timedelta

import pytest
from tests.unit.apps.meter.test_investment import invest

from gridpact.core.errors import InputError


def write_download(path, header, cells, days=3, hours=1):
    """Write a meter file that begins on 1 June; `cells` returns the values of an hour."""
    times = (
        datetime(2026, 6, 1, tzinfo=UTC) + timedelta(hours=n) for n in range(0, 24 * days, hours)
    )
    rows = (f"{time:%d.%m.%Y %H:%M};{cells(time)}" for time in times)
    path.write_text("\n".join([f"Zeit;{header}", *rows]), "utf-8")
    return path


PRICED = "--retail 30 --feed-in 8 --battery-kwh 4.5 --json"


@pytest.mark.parametrize(
    ("header", "by_day", "by_night"),
    [
        ("Netzbezug (kWh);Einspeisung (kWh)", "0,000;2,000", "1,000;0,000"),
        ("Hausverbrauch (kWh);PV-Erzeugung (kWh)", "1,000;3,000", "1,000;0,000"),
    ],
)
def test_a_downloaded_file_is_replayed_without_its_incomplete_days(
    tmp_path, header, by_day, by_night
):
    def cells(time):
        return (
            ";" if (time.day, time.hour) == (2, 5) else by_day if 12 <= time.hour < 16 else by_night
        )

    done = invest(write_download(tmp_path / "june.csv", header, cells), PRICED)
    result = json.loads(done.stdout)
    assert (result["days"], result["amount"]) == pytest.approx((2, 2 * (4.5 * 0.30 - 5 * 0.08)))


def test_consumption_and_feed_in_may_come_in_separate_files(tmp_path):
    taken = write_download(
        tmp_path / "taken.csv", "Netzbezug (kWh)", lambda time: "0" if time.hour == 12 else "0,25"
    )
    given = write_download(
        tmp_path / "given.csv", "Einspeisung (kWh)", lambda time: "0,5" if time.hour == 12 else "0"
    )
    assert json.loads(invest(taken, PRICED).stdout)["amount"] == 0
    assert json.loads(invest(taken, f"{given} {PRICED}").stdout)["amount"] > 0


def test_a_file_needs_prices_one_household_and_short_intervals(tmp_path):
    meters = [f"AT{number:031}" for number in (1, 2)]
    header = ";".join(f"{name} Verbrauch (kWh)" for name in meters)
    two = write_download(tmp_path / "two.csv", header, lambda _: "1,000;0,500")
    coarse = write_download(tmp_path / "days.csv", "Verbrauch (kWh)", lambda _: "9,5", 9, 24)
    for path, options, advice in (
        (two, "--battery-kwh 5 --retail 30", "hold no prices"),
        (two, "--battery-kwh 5 --retail 0.3 --feed-in 0.08", "0.3 is not plausible"),
        (two, PRICED, "2 meters for consumption"),
        (two, f"{PRICED} --meter x", "no meter 'x'"),
        (two, f"{PRICED} --time-zone Mars", "Mars"),
        (coarse, PRICED, "quarter-hours or hours"),
        (tmp_path / "meter.toml", PRICED, "only to meter files"),
    ):
        error = invest(path, options).exception
        assert isinstance(error, InputError)
        assert advice in str(error)
    assert json.loads(invest(two, f"{PRICED} --meter {meters[1]}").stdout)["days"] == 3
