"""Warnings about profiles in the wrong unit or in swapped columns."""

from datetime import date

import pytest

from gridpact.simulation.scenario import load_profiles, load_scenario
from gridpact.simulation.study import run_study

HOME = [120] * 7 + [300] * 15 + [120] * 2
SOLAR = [0] * 7 + [50, 100, 200, 300, 350, 380, 350, 300, 200, 100, 50] + [0] * 6
EVENING = [0] * 18 + [300] * 4 + [0] * 2


@pytest.fixture
def warn(tmp_path):
    """Return a function that lists the warnings about members, each given as its hourly Wh."""

    def list_warnings(*members, unit="wh", divisor=1, suffix=""):
        columns, tables = {}, []
        for number, member in enumerate(members):
            series = {key: wh for key, wh in member.items() if isinstance(wh, list)}
            columns |= {f"{key}{number}{suffix}": wh for key, wh in series.items()}
            tables.append(
                member | {"id": f"m{number}"} | {key: f"{key}{number}{suffix}" for key in series}
            )
        lines = [",".join(["start", *columns])]
        for hour in range(48):
            start = f"2024-06-0{1 + hour // 24} {hour % 24:02}:00"
            cells = (f"{wh[hour % 24] / divisor:.4f}" for wh in columns.values())
            lines.append(",".join([start, *cells]))
        (tmp_path / "homes.csv").write_text("\n".join(lines))
        content = {
            "version": 1,
            "name": "homes",
            "currency": "EUR",
            "time_zone": "Australia/Sydney",  # Its night is the daytime of UTC.
            "first_day": date(2024, 6, 2),
            "slot_length_s": 3600,
            "tariff": {"retail": 0.3, "feed_in": 0.08, "network_fee": 0.05},
            "agents": {"season_days": 1},
            "profiles": {"source": "csv", "file": "homes.csv", "unit": unit},
            "participant": tables,
        }
        scenario = load_scenario(tmp_path / "scenario.toml", content)
        remarks = load_profiles(scenario).remarks
        assert run_study(scenario).warnings == remarks  # as in a sweep
        return remarks

    return list_warnings


def scale(wh, factor):
    return [factor * value for value in wh]


def test_kwh_declared_as_wh_are_reported_despite_a_shop(warn):
    members = ({"load": HOME, "pv": SOLAR}, {"load": HOME}, {"load": scale(HOME, 50)})
    assert warn(*members, unit="kwh", divisor=1000) == ()
    (warning,) = warn(*members, unit="wh", divisor=1000)
    assert 'profiles.unit = "kwh"' in warning


def test_wh_declared_as_kwh_are_reported(warn):
    (warning,) = warn({"load": HOME, "pv": SOLAR}, unit="kwh")
    assert 'profiles.unit = "wh"' in warning


def test_one_member_in_kwh_among_others_in_wh_is_named(warn):
    (warning,) = warn({"load": HOME}, {"load": scale(HOME, 0.001)}, {"load": HOME})
    assert ("m0" in warning, "m1" in warning) == (False, True)


def test_swapped_columns_are_reported_by_member(warn):
    (warning,) = warn({"load": HOME, "pv": SOLAR}, {"load": SOLAR, "pv": HOME})
    assert ("m0" in warning, "m1" in warning) == (False, True)


@pytest.mark.parametrize(
    "members",
    [
        pytest.param([{"load": HOME}, {"load": scale(HOME, 1000)}], id="factory"),
        pytest.param([{"load": [1] * 24, "pv": SOLAR}] * 2 + [{"load": HOME}], id="standby"),
        pytest.param([{"load": HOME, "pv": HOME}], id="undeclared wind"),
        pytest.param([{"load": SOLAR, "pv": SOLAR}], id="workshop"),
        pytest.param([{"load": SOLAR, "pv": HOME, "technology": "wind-onshore"}], id="wind"),
        pytest.param([{"load": EVENING, "pv": HOME}], id="battery that exports at night"),
    ],
)
def test_unusual_but_real_members_are_not_reported(warn, members):
    assert warn(*members) == ()


@pytest.mark.parametrize(("suffix", "count"), [("_kw", 1), ("_kwh", 0), ("", 0)])
def test_a_unit_that_the_columns_contradict_gives_a_warning(warn, suffix, count):
    assert len(warn({"load": HOME}, unit="kwh", divisor=1000, suffix=suffix)) == count
