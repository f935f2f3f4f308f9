"""`gridpact market clear sharing` as a person uses it."""

from pathlib import Path

import pytest
from tests.unit.apps.cli.small_run import call

METERS = """\
start,meter,import_kwh,export_kwh
2024-06-01 12:00,ada,6,0
2024-06-01 12:00,ben,3,0
2024-06-01 12:00,cyd,1,0
2024-06-01 12:00,sun,0,10
"""
TERMS = "meter,share_percent\nada,50\nben,30\ncyd,20\nsun,\n"


@pytest.fixture
def meters(tmp_path: Path) -> Path:
    path = tmp_path / "meters.csv"
    path.write_text(METERS)
    (tmp_path / "terms.csv").write_text(TERMS)
    return path


def test_shares_leave_a_surplus(meters: Path, tmp_path: Path) -> None:
    done = call(
        "market",
        "clear",
        "sharing",
        meters,
        "--key",
        "static",
        "--terms",
        tmp_path / "terms.csv",
        "--json",
    )
    assert done.code == 0
    by_meter = done.json["meters"]
    assert [by_meter[name]["allocated_wh"] for name in ("ada", "ben", "cyd")] == [5000, 3000, 1000]
    assert (by_meter["sun"]["surplus_wh"], done.json["allocated_wh"]) == (1000, 9000)


def test_people_read_kwh(meters: Path) -> None:
    with meters.open("a") as file:
        file.write("2024-06-01 12:15,ada,0,0\n")
    lines = call("market", "clear", "sharing", meters).out.splitlines()
    assert lines[1].split() == ["ada", "6.0", "6.0", "100.0", "%", "0.0", "0.0"]
    assert lines[-1] == "energy was shared in 1 interval of 2"
    assert lines[-2].split() == ["all", "10.0", "10.0", "100.0", "%", "10.0", "0.0"]


def test_differences_fail_the_check(meters: Path, tmp_path: Path) -> None:
    allocated = tmp_path / "allocated.csv"
    assert call("market", "clear", "sharing", meters, "-o", allocated).code == 0
    assert call("market", "clear", "sharing", meters, "--against", allocated).code == 0
    allocated.write_text(allocated.read_text().replace("ada,6000,6000", "ada,6000,5990"))
    done = call("market", "clear", "sharing", meters, "--against", allocated)
    assert done.code == 1
    assert done.out.splitlines()[-2].split("  ")[-1] == "5990 Wh"
    as_json = call("market", "clear", "sharing", meters, "--against", allocated, "--json").json
    assert as_json["differences"] == [
        {
            "start": "2024-06-01 12:00",
            "meter": "ada",
            "what": "allocated",
            "ours_wh": 6000,
            "theirs_wh": 5990,
        }
    ]


@pytest.mark.parametrize(
    ("arguments", "words"),
    [
        (("--key", "fair"), "'fair' is not one of: dynamic, static"),
        (("--key", "static"), "static needs shares"),
        (("--time-zone", "Mars/Base"), "'Mars/Base' is not a known time zone"),
        (("--terms", "absent.csv"), "cannot be read"),
    ],
)
def test_wrong_arguments_are_named(meters: Path, arguments: tuple[str, str], words: str) -> None:
    done = call("market", "clear", "sharing", meters, *arguments)
    assert done.code == 2
    assert words in done.err


def test_terms_name_every_meter_and_no_more_than_the_whole(meters: Path, tmp_path: Path) -> None:
    (tmp_path / "terms.csv").write_text("meter,share_percent\nada,90\nben,30\n")
    done = call(
        "market", "clear", "sharing", meters, "--key", "static", "--terms", tmp_path / "terms.csv"
    )
    assert done.code == 2
    assert "sum to 1200000 ppm" in done.err
    assert "has no row for cyd" in done.err
