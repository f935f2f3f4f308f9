"""Times that `init` cannot read or has to guess: they can be stated, and a guess is visible."""

import tomllib
from datetime import UTC, datetime, timedelta
from pathlib import Path

import pytest
from tests.unit.apps.cli.small_run import call

from gridpact.simulation.scenario import load_profiles, load_scenario

HOUR = timedelta(hours=1)
STARTS = [datetime(2023, 6, 5, tzinfo=UTC) + n * HOUR for n in range(72)]
WH = [200 + 4 * (n * n * 37 % 101) for n in range(72)]


def init(folder: Path, header: str, times: list[str], *options: str, zone: str = "UTC"):
    rows = [f"{time},{WH[n % len(WH)]}" for n, time in enumerate(times)]
    (folder / "ada.csv").write_text("\n".join([f"{header},import Wh", *rows]), encoding="utf-8")
    settings = (word for option in options for word in ("--set", option))
    return call("init", "street", "--from", "ada.csv", "--time-zone", zone, *settings, cwd=folder)


def state(folder: Path, time: str) -> str:
    rule = '{ name = "import Wh", role = "import" }'
    (folder / "own.toml").write_text(f'sender = "own"\ncolumns = [{rule}]\n[time]\n{time}\n')
    return "profile=own.toml"


def read_wh(folder: Path) -> list[int]:
    return load_profiles(load_scenario(folder / "street")).load_wh[0].tolist()


def read_draft(folder: Path) -> dict:
    return tomllib.loads((folder / "street" / "format.toml").read_text(encoding="utf-8"))["time"]


def list_remarks(result, mark: str) -> list[str]:
    assert result.code == 0, result.err
    return [line for line in result.out.splitlines() if line.startswith(f"{mark} ada.csv")]


@pytest.mark.parametrize(
    ("header", "write", "pattern"),
    [
        ("when", "{:%Y-%m-%d-%H:%M:%S}".format, "%Y-%m-%d-%H:%M:%S"),
        ("when", "{:%d.%m.%Y E %H:%M}".format, "%d.%m.%Y * %H:%M"),
        ("when", "{:%d%b%y:%H:%M}".format, "%d%b%y:%H:%M"),
        ("when", "{:%Y%m%dT%H%M+00}".format, "%Y%m%dT%H%M%z"),
        ("when", lambda t: f"{t:%Y_%m_%d %H:%M} - {t + HOUR:%H:%M}", "%Y_%m_%d %H:%M - %H:%M"),
        ("d,t", lambda t: f"{t:%m/%d/%Y,%I} {'ap'[t.hour > 11]}.m.", "%m/%d/%Y %I %p"),
        ("d,t", "{:%Y-%m-%d,%Hh%M}".format, "%Y-%m-%d %Hh%M"),
    ],
)
def test_the_draft_asks_for_an_unknown_notation(tmp_path: Path, header, write, pattern) -> None:
    times = list(map(write, STARTS))
    assert init(tmp_path, header, times).code == 2
    time = read_draft(tmp_path)
    assert (time["columns"], time["pattern"], "first" in time) == (header.split(","), "?", False)
    draft = tmp_path / "street" / "format.toml"
    text = draft.read_text(encoding="utf-8").replace('pattern = "?"', f'pattern = "{pattern}"')
    draft.write_text(text.replace('label = "?"', 'label = "start"'), encoding="utf-8")
    result = init(tmp_path, header, times, "profile=street/format.toml")
    assert result.code == 0, result.err
    assert read_wh(tmp_path) == WH


def test_hour_24_only_ends_an_interval(tmp_path: Path) -> None:
    times = [f"{t:%Y/%j} h{t.hour + 1}" for t in STARTS]
    keys = 'columns = ["when"]\npattern = "%Y/%j h%H"\n'
    assert "time.label" in init(tmp_path, "when", times, state(tmp_path, keys)).err
    init(tmp_path, "when", times, state(tmp_path, f'{keys}label = "end"'))
    assert read_wh(tmp_path) == WH


@pytest.mark.parametrize(
    "keys",
    ['"?"', '"%Y-%m-%d %Q"', '"%Y-%m-%d %I:%M"', '"%Y-%m-%d"', '"%Y-%m-%d %H:%H"\nlabel = "end"'],
)
def test_a_wrong_pattern_is_rejected(tmp_path: Path, keys: str) -> None:
    profile = state(tmp_path, f'columns = ["when"]\npattern = {keys}')
    result = init(tmp_path, "when", [f"{t:%Y-%m-%d %H:%M}" for t in STARTS], profile)
    assert (result.code, "time.pattern" in result.err) == (2, True)
    assert not (tmp_path / "street").exists()


def test_counted_rows_are_compared_with_their_own_times(tmp_path: Path) -> None:
    times = [f"{t:%d.%m.%Y E %H:%M}" for t in STARTS if t != STARTS[30]]
    profile = state(tmp_path, 'first = "2023-06-05 00:00"\nminutes = 60')
    (remark,) = list_remarks(init(tmp_path, "when", times, profile), "!")
    assert "2023-06-07 22:00" in remark
    assert times[-1] in remark


@pytest.mark.parametrize(
    ("first", "options", "count"), [(0, (), 0), (1, (), 1), (1, ("label=start",), 0)]
)
def test_a_weak_guess_of_end_times_is_remarked(tmp_path: Path, first, options, count) -> None:
    result = init(tmp_path, "when", list(map(str, STARTS[first : 72 - 3 * first])), *options)
    assert len(list_remarks(result, "?")) == count


def test_a_weak_guess_of_end_times_is_open_in_the_draft(tmp_path: Path) -> None:
    assert init(tmp_path, "when", list(map(str, STARTS[1:-3])), "gaps=refuse", "unit=mwh").code == 2
    assert read_draft(tmp_path)["label"] == "?"


def test_local_days_of_24_hours_can_be_stated(tmp_path: Path) -> None:
    times = [f"2023-03-{25 + n // 24} {n % 24:02}:00" for n in range(72)]
    (remark,) = list_remarks(init(tmp_path, "when", times, zone="Europe/Zurich"), "?")
    (tmp_path / "street").rename(tmp_path / "guessed")
    result = init(tmp_path, "when", times, remark.split()[-1], zone="Europe/Zurich")
    assert not list_remarks(result, "?")
    assert times[26] in result.out
    assert read_wh(tmp_path) == WH[:26] + WH[27:]


def test_swapped_dates_are_rejected_with_a_profile(tmp_path: Path) -> None:
    starts = [STARTS[0] + n * HOUR for n in range(24 * 12)]
    times = [f"{t:%d/%m/%Y %H:%M}" if t.day <= 12 else f"{t:%m/%d/%Y %H:%M}" for t in starts]
    result = init(tmp_path, "when", times, state(tmp_path, 'columns = ["when"]'), "gaps=leave")
    assert (result.code, "6/13/2023" in result.err) == (2, True)


def test_repeats_and_gaps_are_reported_together(tmp_path: Path) -> None:
    result = init(tmp_path, "when", list(map(str, [*STARTS[:10], *STARTS[9:40], *STARTS[41:]])))
    assert "duplicates=first" in result.err
    assert "gaps=substitute" in result.err


def test_a_gap_without_a_substitute_is_offered_only_the_setting_that_works(tmp_path: Path) -> None:
    times = list(map(str, [*STARTS[:10], *STARTS[11:]]))
    result = init(tmp_path, "when", times)
    assert ("gaps=leave" in result.err, "gaps=substitute" in result.err) == (True, False)
    assert init(tmp_path, "when", times, "gaps=leave").code == 0
