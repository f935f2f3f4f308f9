"""PV generation follows solar position and weather in UTC, and invalid weather is reported."""

import sys
from dataclasses import replace

import numpy as np
import pytest

from gridpact.core.errors import InputError
from gridpact.core.model import Slot
from gridpact.core.model.assets import PvPlant
from gridpact.simulation.agents import pv_energy_wh, pv_simple

PLANT = PvPlant(
    latitude_deg=51.0, longitude_deg=10.0, tilt_deg=35.0, azimuth_deg=180.0, peak_kw=10.0
)
JUNE_S = 1_718_841_600  # 2024-06-20 00:00Z
DECEMBER_S = 1_734_652_800  # 2024-12-20 00:00Z


def day(start_s: int, length_s: int = 900) -> list[Slot]:
    return [Slot(start_s + i * length_s, length_s) for i in range(86_400 // length_s)]


def test_the_simple_model() -> None:
    """20 m2 at 18 % under 0.8 kW/m2 for half an hour: 1.44 kWh. Source: [CESDT23], eq. (1)."""
    assert pv_simple(20.0, 0.18, np.array([0.8]), 1800).tolist() == [1440]


def test_simple_model_reports_all_problems() -> None:
    with pytest.raises(InputError) as caught:
        pv_simple(-1.0, 1.5, np.array([0.1, float("nan"), -3.0]), 900)
    assert [problem.where for problem in caught.value.problems] == [
        "area_m2",
        "efficiency",
        "irradiance_kw_per_m2[1]",
    ]
    assert "1 more like it" in str(caught.value)


def test_a_clear_day_in_june_and_december() -> None:
    """10 kW at 51 north yield some 58 and 18 kWh on a clear day, most of it around noon."""
    june, december = (pv_energy_wh(PLANT, day(start_s)) for start_s in (JUNE_S, DECEMBER_S))
    assert 50_000 < june.sum() < 65_000
    assert 12_000 < december.sum() < 25_000
    assert june[:12].sum() == june[84:].sum() == 0  # before 3 and after 21 UTC
    assert 42 <= int(june.argmax()) <= 48  # noon is at 11:20 UTC ten degrees east
    assert june.max() <= 2_500


def test_east_peaks_before_west() -> None:
    east, west = (
        pv_energy_wh(replace(PLANT, azimuth_deg=azimuth), day(JUNE_S)) for azimuth in (90.0, 270.0)
    )
    assert int(east.argmax()) + 12 < int(west.argmax())
    assert abs(int(east.sum()) - int(west.sum())) < 0.1 * east.sum()


def test_southern_hemisphere_has_summer_in_december() -> None:
    sydney = replace(PLANT, latitude_deg=-33.9, longitude_deg=151.2, azimuth_deg=0.0)
    assert pv_energy_wh(sydney, day(DECEMBER_S)).sum() > pv_energy_wh(sydney, day(JUNE_S)).sum()


def test_hourly_slots_equal_the_sum_of_their_quarters() -> None:
    quarters = pv_energy_wh(PLANT, day(JUNE_S)).reshape(24, 4).sum(axis=1)
    hours = pv_energy_wh(PLANT, day(JUNE_S, 3600))
    assert np.abs(quarters - hours).max() <= 2  # each quarter is rounded


def test_output_scales_with_irradiance_and_falls_with_temperature() -> None:
    ghi = np.full(96, 0.0)
    ghi[30:60] = 500.0
    cool, hot = (
        pv_energy_wh(PLANT, day(JUNE_S), ghi_w_per_m2=ghi, air_celsius=np.full(96, celsius))
        for celsius in (0.0, 40.0)
    )
    assert cool[:30].sum() == cool[60:].sum() == 0
    assert 0.75 * cool.sum() < hot.sum() < 0.92 * cool.sum()
    half = pv_energy_wh(PLANT, day(JUNE_S), ghi_w_per_m2=ghi / 2)
    assert half.sum() < 0.65 * pv_energy_wh(PLANT, day(JUNE_S), ghi_w_per_m2=ghi).sum()


def test_days_of_23_and_25_hours_need_no_care() -> None:
    """The slots of Berlin's 23-hour day give the same output as within a longer range."""
    start_s = 1_711_839_600  # 2024-03-31 00:00 in Berlin, 92 quarter hours long
    short = [Slot(start_s + i * 900, 900) for i in range(92)]
    around = [Slot(start_s - 3_600 + i * 900, 900) for i in range(100)]
    assert (pv_energy_wh(PLANT, short) == pv_energy_wh(PLANT, around)[4:96]).all()


def test_no_plant_and_no_slots() -> None:
    assert pv_energy_wh(replace(PLANT, peak_kw=0.0), day(JUNE_S)).sum() == 0
    assert pv_energy_wh(PLANT, []).tolist() == []


def test_bad_plant_and_weather_are_named_together() -> None:
    with pytest.raises(InputError) as caught:
        pv_energy_wh(
            replace(PLANT, latitude_deg=91.0),
            day(JUNE_S),
            ghi_w_per_m2=np.zeros(95),
            air_celsius=np.full(96, float("nan")),
        )
    assert [str(problem) for problem in caught.value.problems] == [
        "latitude_deg: 91 is out of range; allowed: -90 to 90 degrees, + north",
        "ghi_w_per_m2: shape (95,); expected (96,), one value for each slot",
        "air_celsius[0]: nan is out of range; allowed: -90 to 60 degrees Celsius (95 more like it)",
    ]


def test_missing_pvlib_gives_an_install_hint(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setitem(sys.modules, "pvlib", None)
    with pytest.raises(InputError, match=r"\.\[agents\]"):
        pv_energy_wh(PLANT, day(JUNE_S))


def test_slots_of_different_lengths_are_computed_independently() -> None:
    quarters = day(JUNE_S)
    mixed = [*quarters[:40], Slot(quarters[40].start_s, 3600), *quarters[44:]]
    ghi = np.linspace(100, 900, len(mixed))
    energy_wh = pv_energy_wh(PLANT, mixed, ghi_w_per_m2=ghi)
    assert energy_wh[40] == pv_energy_wh(PLANT, [mixed[40]], ghi_w_per_m2=ghi[40:41])
    after = pv_energy_wh(PLANT, mixed[41:], ghi_w_per_m2=ghi[41:])
    assert energy_wh[41:].tolist() == after.tolist()
