"""Published series of carbon intensity: units, times, gaps, and their recognition."""

import json
from datetime import UTC, datetime
from pathlib import Path
from random import Random

import pytest

from gridpact.core.errors import InputError
from gridpact.energy.carbon.checks import start_text
from gridpact.energy.carbon.io.intensity_series import is_intensity_series, read_intensity_series

HOUR = 3600
FIRST_S = int(datetime(2024, 10, 27, tzinfo=UTC).timestamp())
"""The start of the first of the two hours that Berlin's clocks show as 02:00."""
HOURS_S = [FIRST_S + HOUR * hour for hour in range(3)]
UTC_TIMES = [start_text(time_s) for time_s in HOURS_S]
PLAIN_TIMES = [time[:-1].replace("T", " ") for time in UTC_TIMES]
BERLIN_TIMES = ["27.10.2024 02:00", "27.10.2024 02:00", "27.10.2024 03:00"]
NATIONAL = (
    "Datetime (UTC),Zone id,Carbon intensity gCO₂eq/kWh (Life cycle),"
    "Carbon intensity gCO₂eq/kWh (direct),Renewable energy percentage (RE%)"
)
STATION = "start,incoming (g CO2/kWh),street (g CO2/kWh)"


def write(folder: Path, header: str, times: list[str], cells: list[str]) -> Path:
    path = folder / "series.csv"
    rows = [time + cell for time, cell in zip(times, cells, strict=True)]
    path.write_text("\n".join([header, *rows, ""]), encoding="utf-8")
    return path


@pytest.mark.parametrize(
    ("header", "times", "row"),
    [
        ("start,mg_per_kwh", UTC_TIMES, ",{}00000"),
        ("start,mg_per_kwh,source", UTC_TIMES, ",{}00000"),
        (STATION, UTC_TIMES, ",{}00,17"),
        (NATIONAL, PLAIN_TIMES, ",DE,999.5,{}00.0,61.2"),
        ("Zeit (Europe/Berlin);kg CO2/kWh", BERLIN_TIMES, ";0,{}"),
        ("start (UTC),t_per_mwh", PLAIN_TIMES, ",0.{}"),
        ("end,kgCO2e/MWh", [start_text(time_s + HOUR) for time_s in HOURS_S], ",{}00"),
    ],
)
def test_layouts_give_the_same_series(
    tmp_path: Path, header: str, times: list[str], row: str
) -> None:
    path = write(tmp_path, header, times, [row.format(digit) for digit in "432"])
    assert is_intensity_series(path)
    means = read_intensity_series(path).list_means([FIRST_S - 1, *HOURS_S, HOURS_S[2] + 1], HOUR)
    assert means == [None, 400_000, 300_000, 200_000, None]


@pytest.mark.parametrize("key", ["history", "data"])
@pytest.mark.parametrize("kind", ["direct", "lifecycle"])
def test_the_json_of_electricity_maps_is_in_grams(tmp_path: Path, key: str, kind: str) -> None:
    records = [
        {
            "updatedAt": "2024-10-28T00:50:00.000Z",
            "carbonIntensity": grams,
            "datetime": f"2024-10-27T0{hour}:00:00.000Z",
            "emissionFactorType": kind,
            "isEstimated": False,
        }
        for hour, grams in enumerate((400, None, 200.5))
    ]
    path = tmp_path / "recent.json"
    path.write_text(json.dumps({"zone": "AT", key: records}), encoding="utf-8")
    if kind == "direct":
        assert read_intensity_series(path).list_means(HOURS_S, HOUR) == [400_000, None, 200_500]
    else:
        with pytest.raises(InputError):
            read_intensity_series(path)


@pytest.mark.parametrize("mark", ["LCA", "Life cycle"])
def test_a_life_cycle_column_is_never_used(tmp_path: Path, mark: str) -> None:
    both = write(tmp_path, NATIONAL, PLAIN_TIMES, [",DE,450,400,61"] * 3)
    assert set(read_intensity_series(both).mg_per_kwh) == {400_000}
    header = f"Datetime (UTC),Carbon intensity gCO₂eq/kWh ({mark})"
    with pytest.raises(InputError):
        read_intensity_series(write(tmp_path, header, PLAIN_TIMES, [",450"] * 3))


@pytest.mark.parametrize(
    ("header", "cells"),
    [
        ("Marginal carbon intensity (gCO₂eq/kWh)", ",450"),
        ("MOER (lbs CO2/MWh)", ",990"),
        ("value (lbs CO2/MWh),signal_type", ",990,co2_moer"),
    ],
)
def test_marginal_emissions_are_rejected(tmp_path: Path, header: str, cells: str) -> None:
    with pytest.raises(InputError, match="marginal"):
        read_intensity_series(write(tmp_path, f"Time (UTC),{header}", PLAIN_TIMES, [cells] * 3))


def test_a_town_is_no_mark_of_marginal_emissions(tmp_path: Path) -> None:
    path = write(tmp_path, "Time (UTC),town,intensity (g/kWh)", PLAIN_TIMES, [",Moers,450"] * 3)
    assert set(read_intensity_series(path).mg_per_kwh) == {450_000}


def test_sandbox_values_are_recognised_and_rejected(tmp_path: Path) -> None:
    path = tmp_path / "recent.json"
    for method in ("TIME_SLICER_AVERAGE", "SANDBOX_MODE_DATA"):
        records = [
            {"datetime": time, "carbonIntensity": 300, "estimationMethod": own}
            for time, own in zip(UTC_TIMES, (None, None, method), strict=True)
        ]
        path.write_text(json.dumps({"history": records}), encoding="utf-8")
        assert is_intensity_series(path, lambda: False)
        if method != "SANDBOX_MODE_DATA":
            assert read_intensity_series(path).list_means(HOURS_S, HOUR) == [300_000] * 3
    for source in (path, tmp_path):
        with pytest.raises(InputError, match="SANDBOX_MODE_DATA"):
            read_intensity_series(source)


@pytest.mark.parametrize("seed", range(5))
def test_later_files_of_a_folder_win_except_in_their_gaps(tmp_path: Path, seed: int) -> None:
    rng, quarter_s = Random(seed), HOUR // 4
    with pytest.raises(InputError):
        read_intensity_series(tmp_path)
    (tmp_path / ".download").write_text("{")
    expected: dict[int, int] = {}
    for name in "abcd":
        step_s, first_s = rng.choice((quarter_s, HOUR)), FIRST_S + HOUR * rng.randrange(12)
        rows = ["start,mg_per_kwh"]
        for start_s in range(first_s, first_s + 5 * step_s, step_s):
            value = rng.randrange(1000, 9000) if start_s == first_s or rng.random() < 0.7 else None
            rows.append(f"{start_text(start_s)},{value or ''}")
            if value:
                expected |= dict.fromkeys(range(start_s, start_s + step_s, quarter_s), value)
        (tmp_path / f"{name}.csv").write_text("\n".join(rows))
    starts_s = range(FIRST_S, FIRST_S + 18 * HOUR, quarter_s)
    means = read_intensity_series(tmp_path).list_means(starts_s, quarter_s)
    assert means == list(map(expected.get, starts_s))


def test_rare_iso_forms_are_read(tmp_path: Path) -> None:
    path = write(tmp_path, "start,mg_per_kwh", ["2024-10-27T00Z", "2024-W43-7T01Z"], [",5000"] * 2)
    assert read_intensity_series(path).start_s.tolist() == HOURS_S[:2]


@pytest.mark.parametrize("cell", ["", "-1", "9999", "n/a", "nan", "1,2,3"])
def test_a_bad_value_leaves_a_gap(tmp_path: Path, cell: str) -> None:
    path = write(tmp_path, STATION, UTC_TIMES, [",400,1", f",{cell},1", ",200,1"])
    path.write_text(path.read_text() + f"{start_text(FIRST_S + 3 * HOUR)},100,1\n")
    series = read_intensity_series(path)
    assert series.list_means(HOURS_S, HOUR) == [400_000, None, 200_000]
    with pytest.raises(InputError, match=f"no value at {UTC_TIMES[1]}") as caught:
        series.require_means([FIRST_S], 3 * HOUR)
    assert ("series.csv:3" in str(caught.value)) == bool(cell)


def test_a_repeated_time_counts_only_if_its_values_agree(tmp_path: Path) -> None:
    path = write(tmp_path, "start,g/kWh", UTC_TIMES[:2] * 2, [",400", ",300", ",400", ",301"])
    assert read_intensity_series(path).list_means(HOURS_S[:2], HOUR) == [400_000, None]


def test_means_equal_a_sum_over_seconds(tmp_path: Path) -> None:
    rng = Random(1)
    values = {row: rng.randrange(10**6) for row in range(60) if rng.random() < 0.9}
    rows = rng.sample(list(values), len(values))
    times = [start_text(FIRST_S + 10 * row) for row in rows]
    path = write(tmp_path, "start,mg_per_kwh", times, [f",{values[row]}" for row in rows])
    slots = [(rng.randrange(-20, 620), rng.randrange(1, 50)) for _ in range(200)]
    expected = []
    for start, length in slots:
        seconds = [values.get(second // 10) for second in range(start, start + length)]
        expected.append(None if None in seconds else (sum(seconds) + length // 2) // length)
    starts_s, lengths_s = [FIRST_S + start for start, _ in slots], [length for _, length in slots]
    assert read_intensity_series(path).list_means(starts_s, lengths_s) == expected


@pytest.mark.parametrize(
    ("header", "times", "cell", "words"),
    [
        ("start,mg_per_kwh", UTC_TIMES, ",380", "below 1 g/kWh"),
        ("start,g/kWh", UTC_TIMES, ",0.38", "below 1 g/kWh"),
        ("start,g/kWh", UTC_TIMES, ",380000", "no valid intensity"),
        ("start,intensity", UTC_TIMES, ",380", "no column with a unit"),
        ("start,ct/kWh", UTC_TIMES, ",38", "no column with a unit"),
        ("start,DE g/kWh,FR g/kWh", UTC_TIMES, ",380,40", "several columns"),
        ("start,g/kWh", PLAIN_TIMES, ",380", r"start \(UTC\)"),
        ("start,g/kWh", UTC_TIMES[:1], ",380", "fewer than two rows"),
    ],
)
def test_unclear_files_are_rejected(
    tmp_path: Path, header: str, times: list[str], cell: str, words: str
) -> None:
    with pytest.raises(InputError, match=words):
        read_intensity_series(write(tmp_path, header, times, [cell] * len(times)))


def test_zero_is_the_same_in_every_unit(tmp_path: Path) -> None:
    path = write(tmp_path, STATION, UTC_TIMES, [",0,0"] * 3)
    assert read_intensity_series(path).list_means([FIRST_S], 3 * HOUR) == [0]


@pytest.mark.parametrize(
    "text",
    [
        "name,from,technology,CO2 g/kWh\nHotel,2024-01-01,gas,600\n",
        "start,import_wh,g CO2/kWh\n2024-01-01T00:00Z,120,400\n",
        "start,price (ct/kWh)\n2024-01-01T00:00Z,30\n",
        "%PDF-1.7",
        "",
    ],
)
def test_other_files_are_not_taken_for_a_series(tmp_path: Path, text: str) -> None:
    (tmp_path / "other.csv").write_text(text, encoding="utf-8")
    assert not is_intensity_series(tmp_path / "other.csv")
