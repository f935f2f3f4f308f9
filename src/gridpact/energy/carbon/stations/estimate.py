"""The estimate of each station's load and generation in one island, from the meters there are."""

from dataclasses import dataclass
from typing import TYPE_CHECKING

import numpy as np

if TYPE_CHECKING:
    from collections.abc import Sequence

    from gridpact.core.model.carbon import FloatArray
    from gridpact.core.model.grid import BoolArray
    from gridpact.energy.carbon.stations.table import Station

SUN_MAX = 1.5
"""Highest credible output of a solar plant, as a share of its installed power."""
PEAK_FACTOR = 10
"""Highest credible load of the unmetered stations together, as a multiple of their annual mean."""
METER_TOLERANCE = 0.05
"""Share of all metered power by which the meters may contradict each other. It covers their
accuracy, and the losses of transformers that the network does not model."""


def measure_sun(plants: Sequence[Station], powers_w: Sequence[FloatArray]) -> FloatArray:
    """Return the solar plants' output per installed power, shape (T,); NaN if none has a value."""
    output_w = np.maximum(-np.column_stack(powers_w), 0.0)
    installed_w = np.array([plant.solar_w for plant in plants])
    is_usable = output_w <= SUN_MAX * installed_w  # NaN compares false.
    total_w = is_usable @ installed_w
    sun: FloatArray = np.where(is_usable, output_w, 0.0).sum(axis=1) / np.where(
        total_w > 0.0, total_w, np.nan
    )
    return sun


@dataclass(frozen=True, slots=True)
class Estimate:
    """The powers of an island's N stations in T slots, except for the unmetered loads."""

    generated_w: FloatArray
    """Generation behind each station's transformer, shape (T, N)."""
    solar_w: FloatArray
    """The part of `generated_w` that follows from the installed solar power, shape (T, N)."""
    metered_load_w: FloatArray
    """Consumption of each metered station before its own generation, and else 0; shape (T, N)."""
    keys_w: FloatArray
    """Annual mean of each unmetered station, and else 0; shape (T, N)."""
    remainder_w: FloatArray
    """Import plus generation, less the metered loads; shape (T,). It includes the losses."""
    tolerance_w: FloatArray
    """How far the meters' errors may move the remainder, shape (T,)."""

    def divide_remainder(self, losses_w: FloatArray) -> FloatArray:
        """Return each unmetered station's load, and 0 for the others; shape (T, N)."""
        total_w = self.keys_w.sum(axis=1, keepdims=True)
        shares = self.keys_w / np.where(total_w > 0.0, total_w, 1.0)
        loads: FloatArray = shares * np.maximum(self.remainder_w - losses_w, 0.0)[:, np.newaxis]
        return loads

    def is_negative(self, losses_w: FloatArray) -> BoolArray:
        """Mark the slots in which more is consumed and exported than was available."""
        return self.remainder_w - losses_w < -self.tolerance_w

    def is_excessive(self, losses_w: FloatArray) -> BoolArray:
        """Mark the slots in which the unmetered stations cannot have consumed the remainder."""
        limit_w: FloatArray = PEAK_FACTOR * self.keys_w.sum(axis=1) + self.tolerance_w
        return self.remainder_w - losses_w > limit_w


def estimate_powers(
    stations: Sequence[Station], net_w: FloatArray, import_w: FloatArray, sun: FloatArray
) -> Estimate:
    """Estimate the generation of an island's N stations, and the load that no meter explains.

    Args:
        net_w: shape (T, N), + = drawn from the grid; NaN where a station has no reading.
        import_w: shape (T,), the island's import; negative while it exports.
        sun: shape (T,), solar output per installed power.
    """
    is_metered = ~np.isnan(net_w)
    known_w = np.nan_to_num(net_w)
    solar_w = np.outer(sun, [station.solar_w for station in stations])
    # A plant has no load that could take up the difference from the estimate.
    has_exact_output = is_metered & [station.is_plant for station in stations]
    generated_w = np.maximum(np.where(has_exact_output, 0.0, solar_w), -known_w)
    metered_load_w = np.where(is_metered, known_w + generated_w, 0.0)
    return Estimate(
        generated_w=generated_w,
        solar_w=np.minimum(solar_w, generated_w),
        metered_load_w=metered_load_w,
        keys_w=~is_metered * np.array([station.mean_w for station in stations]),
        remainder_w=import_w + generated_w.sum(axis=1) - metered_load_w.sum(axis=1),
        tolerance_w=METER_TOLERANCE * (np.abs(import_w) + np.abs(known_w).sum(axis=1)),
    )
