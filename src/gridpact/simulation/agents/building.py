"""Integer model of a building with one thermal capacity and one heat loss, and its heat pump.

The state is the heat stored above the lower end of the comfort band, in micro-Wh; it is negative
when the building is too cold. A step is implicit: the loss of a slot is that at its final
temperature, which is stable for slots of any length.
"""

from dataclasses import dataclass
from functools import lru_cache
from typing import TYPE_CHECKING, NamedTuple

import numpy as np

from gridpact.core.model.devices import MC_PER_C, Emitter
from gridpact.core.units import SECONDS_PER_HOUR, UWH_PER_WH, ceil_divide
from gridpact.simulation.agents.weather import forecast_outdoor_mc, measure_outdoor_mc

if TYPE_CHECKING:
    from collections.abc import Sequence

    from gridpact.core.model import Slot, SlotRow
    from gridpact.core.model.devices import HeatPump, Weather
    from gridpact.core.quantize import IntArray

UWH_PER_MWH = 1000
"""Micro-Wh in a milli-Wh, which is the unit of Wh/K times thousandths of a kelvin."""
LIFT_MIN_K = 15.0
LIFT_MAX_K = 94.1
"""Temperature lift at which the regression of the COP has its minimum."""
FIELD_FACTOR = 0.85
"""Ratio of the COP in field trials to that in data sheets."""


def compute_cop(emitter: Emitter, outdoor_mc: int) -> float:
    """Return the coefficient of performance (COP) of an air-source heat pump.

    Source: Ruhnau, Hirth and Praktiknjo (2019), as in their When2Heat code. Ours: the upper bound
    of the lift, where the parabola would rise again.

    >>> round(compute_cop(Emitter.RADIATOR, 0), 2), round(compute_cop(Emitter.FLOOR, 0), 2)
    (2.65, 3.15)
    """
    outdoor_c = outdoor_mc / MC_PER_C
    flow_c = 40 - outdoor_c if emitter is Emitter.RADIATOR else 30 - outdoor_c / 2
    lift_k = min(max(flow_c - outdoor_c, LIFT_MIN_K), LIFT_MAX_K)
    return FIELD_FACTOR * (6.0801 - 0.0941 * lift_k + 0.0005 * lift_k * lift_k)


class HeatStep(NamedTuple):
    """One slot: heat after = (heat before + `gain_uwh` x Wh - `demand_uwh`) x `kept`/`kept_of`."""

    gain_uwh: int
    """Heat from one Wh of electricity: the COP in millionths."""
    demand_uwh: int
    """Heat that holds the lower end of the comfort band; negative if free gains exceed losses."""
    kept: int
    kept_of: int
    top_uwh: int
    """Stored heat at the upper end of the comfort band."""
    max_wh: int
    """Electrical energy at full power."""


@dataclass(frozen=True, slots=True, eq=False)
class HeatSteps:
    """The steps of consecutive slots."""

    steps: tuple[HeatStep, ...]
    table: IntArray
    """The same as an array with a row per slot."""


@dataclass(slots=True)
class Building:
    """A heated building between two slots, with its totals so far."""

    pump: HeatPump
    weather: Weather
    heat_uwh: int = 0
    """A run starts at the lower end of the band, so that no plan can live on heat that was free."""
    gain_uwh: int = UWH_PER_WH
    """COP of the last slot, in millionths."""
    supplied_uwh: int = 0
    """Heat that the heat pump has supplied."""
    cold_uwh_s: int = 0
    """Time integral of the heat that was missing to the comfort band."""

    def describe(self, slot: Slot, now_s: int | None = None) -> HeatStep:
        """Return a slot's step for the actual weather, or for the forecast made at `now_s`."""
        pump, length_s = self.pump, slot.length_s
        if now_s is None:
            outdoor_mc = measure_outdoor_mc(self.weather, slot.start_s, slot.end_s)
        else:
            outdoor_mc = forecast_outdoor_mc(self.weather, slot, now_s)
        loss_mw = pump.heat_loss_w_per_k * (pump.comfort_min_mc - outdoor_mc)
        demand_uw = loss_mw * UWH_PER_MWH - pump.gains_w * UWH_PER_WH
        kept = pump.capacity_wh_per_k * SECONDS_PER_HOUR
        band_mk = pump.comfort_max_mc - pump.comfort_min_mc
        return HeatStep(
            gain_uwh=round(compute_cop(pump.emitter, outdoor_mc) * UWH_PER_WH),
            demand_uwh=demand_uw * length_s // SECONDS_PER_HOUR,
            kept=kept,
            kept_of=kept + pump.heat_loss_w_per_k * length_s,
            top_uwh=pump.capacity_wh_per_k * band_mk * UWH_PER_MWH,
            max_wh=pump.power_w * length_s // SECONDS_PER_HOUR,
        )

    def describe_all(
        self, row: SlotRow, slots: Sequence[Slot], *, forecast: bool = False
    ) -> HeatSteps:
        """Return the steps of consecutive slots, for the actual weather or for its forecast."""
        start_s = slots[0].start_s
        now_s = start_s if forecast else None
        return _describe_all(self.pump, self.weather, row, start_s, len(slots), now_s)

    @property
    def indoor_mc(self) -> int:
        """Indoor temperature."""
        return self.pump.comfort_min_mc + self.heat_uwh // self._uwh_per_mk

    @property
    def cold_mkh(self) -> int:
        """Comfort violation so far: thousandths of a kelvin-hour below the band, rounded up."""
        return ceil_divide(self.cold_uwh_s, self._uwh_per_mk * SECONDS_PER_HOUR)

    @property
    def missing_wh(self) -> int:
        """Electrical energy that would restore the comfort band at the last slot's COP."""
        return max(0, ceil_divide(-self.heat_uwh, self.gain_uwh))

    @property
    def _uwh_per_mk(self) -> int:
        return self.pump.capacity_wh_per_k * UWH_PER_MWH


@lru_cache(maxsize=128)  # Many homes of a street have the same building.
def _describe_all(
    pump: HeatPump, weather: Weather, row: SlotRow, start_s: int, count: int, now_s: int | None
) -> HeatSteps:
    building = Building(pump, weather)
    steps = tuple(building.describe(slot, now_s) for slot in row.following(start_s, count))
    return HeatSteps(steps, np.array(steps, np.int64))
