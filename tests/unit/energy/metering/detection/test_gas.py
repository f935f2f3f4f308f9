"""A file of Octopus Energy raises a question if it may be gas, and only then."""

import pytest

from gridpact.energy.metering.reader import read_meter_files
from gridpact.energy.metering.types import AmbiguousFormatError, ReadOptions

GAS, ELECTRICITY = [6.3] * 24, [24.5] * 24
FOR_INIT = ReadOptions("Europe/London")
FOR_COMMUNITY = ReadOptions(
    "Europe/London", meter_of=lambda _: "", only_feeds_in=lambda name: "feeds-in" in name
)


def write(path, prices):
    rows = (
        f"0.500000, {price / 2:.3f}, 2025-01-13T{hour:02}:00:00Z, 2025-01-13T{hour:02}:59:00Z"
        for hour, price in enumerate(prices)
    )
    path.write_text(
        "\n".join(["Consumption (kwh), Estimated Cost Inc. Tax (p), Start, End", *rows])
    )
    return [path]


@pytest.mark.parametrize(
    ("name", "prices", "options"),
    [
        ("download.csv", GAS, FOR_INIT),
        ("1200012345678.csv", GAS, FOR_COMMUNITY),
        ("ada_gas.csv", [0] * 24, FOR_INIT),
        ("1200012345678-Gas.csv", GAS, FOR_COMMUNITY),
    ],
)
def test_a_sign_of_gas_raises_a_question(tmp_path, name, prices, options):
    paths = write(tmp_path / name, prices)
    with pytest.raises(AmbiguousFormatError) as question:
        read_meter_files(paths, options)
    for answer, role in zip(question.value.interpretations, ("import", "export"), strict=True):
        (series,) = read_meter_files(paths, ReadOptions("Europe/London", answer.settings)).series
        assert (series.role, series.energy_wh.sum()) == (role, 12_000)


@pytest.mark.parametrize(
    ("name", "prices", "options"),
    [
        ("gaskell.csv", ELECTRICITY, FOR_INIT),
        ("cheap-nights.csv", [7] * 23 + [28], FOR_INIT),
        ("no-prices.csv", [0] * 24, FOR_INIT),
        ("point-that-feeds-in.csv", [4.1] * 24, FOR_COMMUNITY),
    ],
)
def test_electricity_raises_no_question(tmp_path, name, prices, options):
    (series,) = read_meter_files(write(tmp_path / name, prices), options).series
    assert series.energy_wh.sum() == 12_000
