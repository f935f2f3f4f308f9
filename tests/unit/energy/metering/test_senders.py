"""The bundled profiles, each on an invented sample in its sender's layout."""

import tomllib
from datetime import datetime
from pathlib import Path
from zoneinfo import ZoneInfo

import pytest

from gridpact.energy.metering.adapters.dispatch import open_meter_tables
from gridpact.energy.metering.catalogue import fits, load_bundled_profiles
from gridpact.energy.metering.reader import read_meter_files
from gridpact.energy.metering.types import Flag, ReadOptions

SAMPLES = Path(__file__).parent / "samples"
EXPECTED = tomllib.loads((SAMPLES / "expected.toml").read_text(encoding="utf-8"))


def find_sample(name):
    (path,) = SAMPLES.glob(f"{name}.*")
    return path


def test_every_profile_has_a_sample_and_a_source():
    profiles = load_bundled_profiles()
    assert set(profiles) == set(EXPECTED)
    assert all(profile.source.startswith("https://") for profile in profiles.values())


@pytest.mark.parametrize("name", EXPECTED)
def test_a_sample_fits_only_its_own_profile(name):
    (table,) = open_meter_tables(find_sample(name))
    profiles = load_bundled_profiles()
    assert [other for other in profiles if fits(profiles[other], table)] == [name]


@pytest.mark.parametrize("name", EXPECTED)
def test_a_sample_gives_its_expected_energy_and_flags(name):
    expected = EXPECTED[name]
    data = read_meter_files([find_sample(name)], ReadOptions(expected["zone"]))

    assert [(used.basis, used.profile) for used in data.formats] == [
        ("bundled", load_bundled_profiles()[name])
    ]
    assert list(data.days) == [expected["day"]]
    (meter,) = {series.meter for series in data.series}
    if "meter" in expected:
        assert meter == expected["meter"]
    assert {series.role: series.energy_wh.sum() for series in data.series} == expected["wh"]
    # One hour's energy shows a wrong time zone or label, which the day's sum can hide.
    zone = ZoneInfo(expected["zone"])
    evening = [datetime.fromtimestamp(start_s, zone).hour == 18 for start_s in data.starts_s]
    evening_wh = {series.role: series.energy_wh[evening].sum() for series in data.series}
    assert evening_wh == expected["evening_wh"]
    slot_minutes = (data.starts_s[1] - data.starts_s[0]) // 60
    for series in data.series:
        flagged = {
            flag.name.lower(): (series.flags == flag).sum() * slot_minutes
            for flag in map(Flag, set(series.flags))
            if flag > Flag.SPLIT
        }
        assert flagged == expected.get("flagged", {})
