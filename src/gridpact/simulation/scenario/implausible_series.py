"""Remarks on a member's curves that suggest a misread file, each with its cause and remedy.

A remark begins with `!` if no ordinary member has such a curve, and with `?` if some do.
"""

from dataclasses import dataclass
from functools import cached_property
from typing import TYPE_CHECKING

import numpy as np

from gridpact.core.units import SECONDS_PER_DAY, SECONDS_PER_HOUR
from gridpact.energy.metering.detection.channels import NIGHT_HOURS, NIGHT_SHARE_DOUBTFUL
from gridpact.energy.metering.detection.units import HOUSEHOLD_WH_A_DAY
from gridpact.energy.metering.plausibility import LEAST_WH_A_DAY, RISING_ROWS
from gridpact.simulation.scenario.implausible_profiles import LARGE_WH_A_DAY, SOLAR_NIGHT_SHARE_MAX

if TYPE_CHECKING:
    from collections.abc import Sequence
    from datetime import date

    from gridpact.core.quantize import FloatArray, IntArray

HOUSEHOLD_PEAK_W = 43_000
"""Rating of a large house connection: three phases of 63 A."""
SOLAR_NOON_H = (8, 16.5)
"""Range of the local time at the middle of a solar day, with roofs that face east or west."""
USUAL_PEAK_HOURS = range(10, 16)
"""Local hours in which most roofs generate the most."""
SUBSTITUTED_SHARE_MAX = 0.1
SUN_HOURS_MIN = 8
MONTHS = 12
LEVELS_MAX = 5
"""Number of different values up to which a series looks like a flag or a time-of-use price."""
SMOOTH_BEND_MAX = 0.1
"""Mean second difference of hourly values, relative to their mean, below which a curve is smoother
than one home's load: people switch appliances, whereas the weather drifts."""
BASE_LOAD_MIN_W = 15
"""Power below which a load is that of an appliance on standby, and not of a home."""

_SKIP = "--set 'FILE:columns.NAME=unused'"
_SCALE_UP = "If kWh or kW were read as Wh or W: --set FILE:unit=kwh, or =kw"
_EMPTY = f"! is zero nearly all the time. If it is a flag, an appliance or a dead meter: {_SKIP}"
_REGISTER = "! hardly ever falls, like a meter's register. If it is one: --set FILE:values=total"
_CONSTANT = f"! hardly varies, like a voltage, a frequency or an id. If it is no energy: {_SKIP}"
_LEVELS = f"! has only a few values, like a flag or a price. If it is no energy: {_SKIP}"
_TOTAL = f"! contains the consumption of the others, which then counts twice. For a total: {_SKIP}"
COPY = (
    "! has nearly the same curve as another member. If both are one meter, such as its register "
    f"and its power, the energy counts twice. Then skip one: {_SKIP}"
)
_SWAPPED = (
    "! consumes only by day, like a solar plant. If it is one, or the directions are swapped: "
    "--set 'FILE:columns.NAME=generation', or =export and =import"
)
_BY_DAY = "? consumes only by day. Check that the column has all of the consumption"
_ZONE = "check --time-zone, or give the zone of the file's times, as in --set FILE:time_zone=UTC"
_SHIFTED = f"! follows the sun at the wrong time of day; {_ZONE}"
_OFF_NOON = (
    "? generates most early or late in the day. Unless its roof faces east or west, its rows may "
    f"be counted from time.first although some are missing. Otherwise {_ZONE}"
)
_ESTIMATED = "? has mostly estimates or evenly divided readings, so its hours may be wrong"
_SUBSTITUTED = (
    "! lacks more than a tenth of its readings, so copies of other days or zeros stand in. If "
    "the file omits zeros, write omits_zeros = true under [time] in its profile"
)
_BY_NIGHT = f"? uses more around 06:00 than around 18:00. Unless a car or a heater does so, {_ZONE}"
_ONE_HOME = "If the file's columns are one home's appliances: --set FILE:households=one"
_APPLIANCE = f"? is off most of the time, whereas a home has a base load. {_ONE_HOME}"
_DATES = (
    "! has readings only up to the 12th of each month. If day and month are swapped: "
    "--set FILE:dates=month_first, or =day_first"
)
_IDLE = f"? generates next to nothing. {_SCALE_UP}"
_TINY = f"! has almost no energy. {_SCALE_UP}"
_HUGE = (
    "? has the energy of a hundred homes or more. Unless it is that large, Wh or W were read as "
    "kWh or kW: --set FILE:unit=wh, or =w"
)
_LARGE = (
    "? is large for a home, but may be a business or have a heat pump. If power was read as "
    "energy: --set FILE:unit=w, or =kw"
)
_SMALL = (
    "? is small for an inhabited home. If energy was read as power: --set FILE:unit=wh, or =kwh. "
    f"{_ONE_HOME}"
)
_SMOOTH = (
    "? varies more smoothly than one home, as a business or a standard profile may. If it is a "
    f"temperature, a price or the like: {_SKIP}. Otherwise check its unit"
)
_NIGHT = (
    "? generates at night, as a battery or a wind turbine does. For a turbine, write technology = "
    '"wind-onshore" in its [[participant]]. If it is consumption: '
    f"--set 'FILE:columns.NAME=import'. If it is solar, {_ZONE}"
)


@dataclass(frozen=True, eq=False)
class Curve:
    """A member's energy in one direction, with the local hour and the length of each slot."""

    wh: IntArray
    hours: IntArray
    lengths_s: IntArray

    @cached_property
    def power_w(self) -> FloatArray:
        """Mean power of each slot."""
        return self.wh * SECONDS_PER_HOUR / self.lengths_s

    @property
    def wh_a_day(self) -> float:
        """Mean daily energy."""
        return float(self.wh.sum() * SECONDS_PER_DAY / self.lengths_s.sum())

    @property
    def has_shape(self) -> bool:
        """Whether there is energy, in slots that are short enough to tell its hour."""
        return bool(self.wh.any() and self.lengths_s[0] <= SECONDS_PER_HOUR)

    @cached_property
    def hourly_shares(self) -> FloatArray:
        """Share of the energy in each hour of the local day."""
        total_wh = max(float(self.wh.sum()), 1)
        return np.bincount(self.hours, self.wh / total_wh, 24).astype(np.float64)

    @property
    def night_share(self) -> float:
        """Share of the energy from 22:00 to 04:00."""
        return float(self.hourly_shares[list(NIGHT_HOURS)].sum())

    @property
    def is_rising(self) -> bool:
        """Whether the values hardly ever fall, except that a counter may be reset every night."""
        steps = np.diff(self.power_w)
        return int(np.sum(steps > 0)) >= max(RISING_ROWS, 8 * int(np.sum(steps < 0)))

    def find_noon_h(self) -> float | None:
        """Return the middle of the day of a solar curve on any clock, or None for other curves."""
        if not self.has_shape:
            return None
        direction = np.sum(self.hourly_shares * np.exp(2j * np.pi * (np.arange(24) + 0.5) / 24))
        noon_h = float(np.angle(direction) * 12 / np.pi % 24)
        dark_hours = (round(noon_h) + np.arange(9, 15)) % 24
        return noon_h if self.hourly_shares[dark_hours].sum() < SOLAR_NIGHT_SHARE_MAX else None


def list_remarks(load: Curve | None, plant: Curve | None, *, is_total: bool) -> tuple[str, ...]:
    """Return at most one remark on a member's consumption and one on its generation."""
    on_plant = _check_plant(plant) if plant else ""
    generates = plant is not None and on_plant != _IDLE
    on_load = (_TOTAL if is_total else _check_load(load, generates=generates)) if load else ""
    if on_load == _SWAPPED and plant and plant.night_share <= NIGHT_SHARE_DOUBTFUL:
        on_load = _BY_DAY  # The plant is no load, so the two are not swapped.
    if (on_load, on_plant) in {(_SWAPPED, _NIGHT), (_TINY, _IDLE), (_HUGE, _LARGE)}:
        return (on_load,)  # Both have the same cause.
    return tuple(dict.fromkeys(filter(None, (on_load, on_plant))))


def _check_load(load: Curve, *, generates: bool) -> str:
    if generates and load.wh_a_day < HOUSEHOLD_WH_A_DAY[0]:
        return ""  # With a plant and a battery, a member may draw next to nothing.
    if np.count_nonzero(load.wh) < 0.05 * len(load.wh):
        return _EMPTY
    if load.is_rising:
        return _REGISTER
    if load.wh_a_day < LEAST_WH_A_DAY:
        return _TINY
    shape = _check_load_shape(load, generates=generates) if load.has_shape else ""
    size = _check_load_size(load, generates=generates)
    # 15 degrees read as kWh are large too, but no other unit would make them right.
    is_no_home = shape.startswith("!") or shape == _APPLIANCE or (shape, size) == (_SMOOTH, _LARGE)
    return shape if is_no_home else size or shape


def _check_load_shape(load: Curve, *, generates: bool) -> str:
    low_w, high_w = np.percentile(load.power_w, [1, 99])
    if low_w > 0.85 * high_w:
        return _CONSTANT
    if len(np.unique(load.wh)) <= LEVELS_MAX:
        return _LEVELS
    noon_h = load.find_noon_h()
    if noon_h is not None and SOLAR_NOON_H[0] <= noon_h <= SOLAR_NOON_H[1]:
        return _SWAPPED
    # A solar home whose export is not in the files imports nothing by day, but does at night.
    is_off = load.power_w < BASE_LOAD_MIN_W
    is_off_at_night = is_off[np.isin(load.hours, list(NIGHT_HOURS))].mean() > 0.5
    if not generates and is_off.mean() > 0.5 and is_off_at_night:
        return _APPLIANCE
    hourly_wh = np.add.reduceat(load.wh, np.flatnonzero(np.diff(load.hours, prepend=-1)))
    if np.abs(np.diff(hourly_wh, 2)).mean() < SMOOTH_BEND_MAX * hourly_wh.mean():
        return _SMOOTH
    # A plant tells the time better, and its battery shifts the import into the night.
    # The two periods change places if the clock is off by half a day.
    is_nocturnal = load.hourly_shares[3:9].sum() > 1.3 * load.hourly_shares[15:21].sum()
    return _BY_NIGHT if is_nocturnal and not generates else ""


def _check_load_size(load: Curve, *, generates: bool) -> str:
    wh_a_day, peak_w = load.wh_a_day, load.power_w.max()
    if wh_a_day >= LARGE_WH_A_DAY:
        return _HUGE
    # Watts read as the Wh of a quarter-hour make an ordinary home four times as large, also in
    # its quietest hours. The reverse leaves it without the peak of a kettle.
    may_be_power = load.lengths_s[0] < SECONDS_PER_HOUR and wh_a_day > 30_000
    if may_be_power and np.percentile(load.power_w, 10) > 300:
        return _LARGE
    if wh_a_day > HOUSEHOLD_WH_A_DAY[1] or peak_w > HOUSEHOLD_PEAK_W:
        return _LARGE
    is_small = wh_a_day < (4_000 if peak_w < 1_200 else HOUSEHOLD_WH_A_DAY[0])
    return _SMALL if is_small and not generates else ""


def _check_plant(plant: Curve) -> str:
    if plant.wh_a_day < LEAST_WH_A_DAY:
        return _IDLE
    if plant.is_rising:
        return _REGISTER
    noon_h = plant.find_noon_h()
    is_shifted = noon_h is not None and not SOLAR_NOON_H[0] <= noon_h <= SOLAR_NOON_H[1]
    # A battery that is emptied at a fixed time takes fewer hours than the sun.
    has_sun_hours = np.count_nonzero(plant.hourly_shares > 0.01) >= SUN_HOURS_MIN
    if is_shifted and has_sun_hours:
        return _SHIFTED
    if plant.has_shape and plant.night_share > NIGHT_SHARE_DOUBTFUL:
        return _NIGHT
    if plant.power_w.max() > HOUSEHOLD_PEAK_W:
        return _LARGE
    # Counted rows drift with each missing one, and so smear the day until it has no noon.
    is_off_noon = plant.has_shape and plant.hourly_shares.argmax() not in USUAL_PEAK_HOURS
    return _OFF_NOON if is_off_noon and has_sun_hours else ""


def check_quality(substituted_share: float, estimated_share: float) -> tuple[str, ...]:
    """Return a remark if too few of a member's readings are measured."""
    if substituted_share > SUBSTITUTED_SHARE_MAX:
        return (_SUBSTITUTED,)
    return (_ESTIMATED,) if estimated_share > 0.5 else ()


def check_dates(days: Sequence[date]) -> tuple[str, ...]:
    """Return a remark if a member's days with readings look like swapped days and months."""
    # 1 to 10 March become the 3rd of January to October, and substitutes fill the rest.
    is_swapped = len({day.month for day in days}) > 1 and all(day.day <= MONTHS for day in days)
    return (_DATES,) if is_swapped else ()


def find_total(load_wh: IntArray) -> int | None:
    """Return the row of a member whose load includes that of all others, if there is one."""
    row = int(load_wh.sum(axis=1).argmax())
    total_wh = load_wh[row]
    parts_wh = load_wh.sum(axis=0) - total_wh
    total_steps, part_steps = np.diff(total_wh), np.diff(parts_wh)
    if len(total_steps) < RISING_ROWS or not (total_steps.std() and part_steps.std()):
        return None
    # A business may also exceed all homes, but it does not follow their every step.
    follows = np.corrcoef(total_steps, part_steps)[0, 1] > 0.5
    return row if follows and np.mean(total_wh >= 0.95 * parts_wh) > 0.98 else None
