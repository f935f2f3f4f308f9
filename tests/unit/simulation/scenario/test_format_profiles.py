"""A scenario reads its meter files by format profiles, and names their series METER/ROLE."""

import pytest
from tests.unit.energy.metering.meter_files import HOUR, Village, instants, stamp

from gridpact.core.model import Quality

PROFILE = """
sender = "Test"
time = {columns = ["start"], zone = "UTC"}
meter.column = "meter"
quality = {column = "code", measured = ["ok"], provisional = ["early"]}
columns = [{name = "net", role = "net", unit = "wh"}]
"""


def meter_file(*without):
    rows = [
        f"{meter},{stamp(start)},{sign * (100 + hour % 24)},{'early' if hour == 30 else 'ok'}"
        for hour, start in enumerate(instants("2020-04-30 23:00", 48, HOUR))
        for meter, sign in (("a", 1), ("b", -1))
        if hour not in without
    ]
    return "\n".join(["meter,start,net,code", *rows])


@pytest.fixture
def village(tmp_path):
    (tmp_path / "format.toml").write_text(PROFILE)
    members = [("a/import", "a/export"), ("a/import + b/import", "b/export")]
    return Village(tmp_path, members=members, keys={"profile": '"format.toml"'})


def test_series_and_their_quality(village):
    profiles = village.load(meter_file())
    day = list(range(100, 124))
    assert profiles.load_wh.tolist() == [day * 2] * 2
    assert profiles.pv_wh.tolist() == [[0] * 48, day * 2]
    assert (profiles.quality[0] == Quality.ESTIMATED).nonzero()[0].tolist() == [30]


def test_gaps_follow_the_scenarios_policy(village):
    assert "1 slots from 2020-05-02 09:00" in village.refusal(meter_file(33))[0]
    village.keys["gaps"] = '"substitute"'
    profiles = village.load()
    assert (profiles.load_wh[0, 33], profiles.quality[0, 33]) == (109, Quality.SUBSTITUTED)


def test_other_keys_override_the_profile(village):
    village.keys["unit"] = '"kwh"'
    assert village.load(meter_file()).load_wh[0, 0] == 100_000


@pytest.mark.parametrize(
    ("keys", "series", "message"),
    [
        ({}, "a/imprt", "'a/imprt' is not one of its series"),
        ({"profile": '"nobody"'}, "a/import", "'nobody' is not a bundled profile"),
        ({"profile": '"absent.toml"'}, "a/import", "absent.toml"),
        ({"time_column": '"start"'}, "a/import", "the profile describes the columns"),
    ],
)
def test_faulty_keys_are_named(village, keys, series, message):
    village.keys |= keys
    village.members = [(series, "")]
    (problem,) = village.refusal(meter_file())
    assert message in problem
