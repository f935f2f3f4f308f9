"""Timestamps and numbers, parsed a column at a time."""

from datetime import datetime, timedelta
from zoneinfo import ZoneInfo

import polars as pl
import pytest

from gridpact.core.model import IntervalLabel
from gridpact.energy.tables.fixed_point import parse, parse_number
from gridpact.energy.tables.time_notations import LabelParser
from gridpact.energy.tables.timestamps import NOT_A_TIME, Clock

VIENNA = ZoneInfo("Europe/Vienna")


@pytest.mark.parametrize("dtype", [pl.String, pl.Categorical])
def test_column_may_mix_all_notations_of_an_instant(dtype):
    valid = [
        "2024-06-03 00:15",
        " 3 Jun 2024, 12:15 AM",
        "03.06.24 0.15 - 03.06.24 0.30",
        "2024-06-02T22:15:00.000Z",
        "2024-06-02 17:15 -05:00",
        "1717366500",
        "1717366500000",
        "45446.0104166667",
        "45446,0104",
    ]
    invalid = [None, "", "00:15", "2024-06-03Z 00:15", "2024-02-30 00:15", "45446.01", "ä 00:15"]
    invalid.append("2024-06-03\0")  # This character separates date and time internally.
    times = Clock(VIENNA, IntervalLabel.START, 0).times(pl.Series(valid + invalid, dtype=dtype))
    assert times.tolist() == [1717366500] * len(valid) + [NOT_A_TIME] * len(invalid)


def test_python_parses_only_distinct_days_and_times_of_day(monkeypatch):
    calls, parse_label = [], LabelParser._parse_label
    monkeypatch.setattr(
        LabelParser, "_parse_label", lambda *args: calls.append(1) or parse_label(*args)
    )
    start = datetime(2024, 6, 1, tzinfo=VIENNA)
    times = [start + timedelta(minutes=15 * n) for n in range(30 * 96)]
    labels = pl.Series([f"{time:%d.%m.%Y %H:%M}" for time in times])
    parsed = Clock(VIENNA, IntervalLabel.START, 0).times(labels)
    assert parsed.tolist() == [time.timestamp() for time in times]
    assert len(calls) == 30 + 96


@pytest.mark.parametrize("dtype", [pl.String, pl.Categorical])
@pytest.mark.parametrize("point", ".,")
def test_bulk_parser_agrees_with_the_parser_of_single_numbers(point, dtype):
    texts = ["1.234,5", "1,234.5", " 1 234 567", "1'234", "1.234", "0,5", "1 234.567,8", "12.34.5"]
    numbers, rejected = parse(pl.Series([*texts, None, *texts], dtype=dtype), point)
    expected = [parse_number(text, point) for text in [*texts, "", *texts]]
    assert numbers.to_list() == expected
    assert rejected.tolist() == [i for i, number in enumerate(expected) if number is None]
