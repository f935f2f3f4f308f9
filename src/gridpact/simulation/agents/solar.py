"""Photovoltaic generation from weather data, in integer Wh per slot.

All times are in UTC, so days of 23 and 25 hours need no special handling. The solar position and
plant models need pvlib and pandas; the simple model does not.
"""

from collections.abc import Sequence
from types import ModuleType

import numpy as np

from gridpact.core.errors import InputError, Problem, install
from gridpact.core.model import Slot
from gridpact.core.model.asset_checks import plant_problems, real_problems
from gridpact.core.model.assets import PvPlant
from gridpact.core.quantize import FloatArray, IntArray, wh_from_mean_kw
from gridpact.core.units import W_PER_KW

STEP_MAX_S = 900
"""Sampling interval within longer slots, during which the sun moves appreciably."""
GAMMA_PER_DEGREE = -0.004
"""Temperature coefficient of power per degree above 25 Celsius, typical of crystalline cells."""
SYSTEM_LOSS_PERCENT = 14.0
"""Losses from soiling, wiring, mismatch and similar causes; the PVWatts default."""
INVERTER_EFFICIENCY = 0.96
CLEAR_DAY_CELSIUS = 20.0
"""Default air temperature."""
GHI_MAX_W_PER_M2 = 2000.0
"""Upper bound on plausible irradiance; cloud-edge enhancement briefly reaches about 1,900."""
CELSIUS_MIN, CELSIUS_MAX = -90.0, 60.0


def pv_simple(
    area_m2: float, efficiency: float, irradiance_kw_per_m2: FloatArray, slot_length_s: int
) -> IntArray:
    """Return a panel's energy as area x efficiency x irradiance.

    Args:
        area_m2: surface of the panel, >= 0.
        efficiency: share of the radiation that becomes electricity, 0..1.
        irradiance_kw_per_m2: mean over each slot, >= 0, any shape.
    Returns:
        Wh per slot, the same shape.
    Raises:
        InputError: area, efficiency or radiation out of range.

    >>> pv_simple(10.0, 0.2, np.array([0.0, 0.5, 1.0]), 900).tolist()
    [0, 250, 500]

    Source: [CESDT23], eq. (1).
    """
    radiation = np.asarray(irradiance_kw_per_m2, dtype=np.float64)
    max_kw_per_m2 = GHI_MAX_W_PER_M2 / W_PER_KW
    problems = real_problems("area_m2", area_m2, 0.0, 1e6, "m2")
    problems += real_problems("efficiency", efficiency, 0.0, 1.0, "as a share")
    problems += _check_range("irradiance_kw_per_m2", radiation, 0.0, max_kw_per_m2, "kW/m2")
    if problems:
        raise InputError(problems)
    return wh_from_mean_kw(area_m2 * efficiency * radiation, slot_length_s)


def pv_energy_wh(
    plant: PvPlant,
    slots: Sequence[Slot],
    *,
    ghi_w_per_m2: FloatArray | None = None,
    air_celsius: FloatArray | None = None,
) -> IntArray:
    """Return a plant's energy in each slot, from measured irradiance or under a clear sky.

    The solar position is taken at the middle of each slot, or at several times in slots longer than
    a quarter of an hour. Horizontal irradiance is decomposed into direct and diffuse parts by the
    Erbs correlation and transposed to the plane of the array by the Hay-Davies model. Cell
    temperature follows the Faiman model, and losses and inverter follow PVWatts.

    Args:
        plant: location, orientation and rating.
        slots: T slots.
        ghi_w_per_m2: mean global horizontal irradiance of each slot, shape (T,); if None, the clear
            sky of the location (Ineichen, with climatological turbidity).
        air_celsius: mean air temperature of each slot, shape (T,); 20 degrees if None.

    Returns:
        Energy in Wh, shape (T,).

    Raises:
        InputError: the plant or weather data are invalid, or pvlib is not installed.

    Source: pvlib. Ours: the choice of models.
    """
    problems = plant_problems(plant)
    for name, values, low, high, unit in (
        ("ghi_w_per_m2", ghi_w_per_m2, 0.0, GHI_MAX_W_PER_M2, "W/m2"),
        ("air_celsius", air_celsius, CELSIUS_MIN, CELSIUS_MAX, "degrees Celsius"),
    ):
        if values is not None and values.shape != (len(slots),):
            message = f"shape {values.shape}; expected ({len(slots)},), one value for each slot"
            problems.append(Problem(name, message))
        elif values is not None:
            problems += _check_range(name, values, low, high, unit)
    if problems:
        raise InputError(problems)
    if not slots:
        return np.zeros(0, dtype=np.int64)
    starts_s, lengths_s = np.asarray([(slot.start_s, slot.length_s) for slot in slots]).T
    energy_wh = np.zeros(len(slots), dtype=np.int64)
    for length_s in np.unique(lengths_s).tolist():
        same_length = lengths_s == length_s
        samples = -(-length_s // STEP_MAX_S)
        offsets_s = (np.arange(samples) + 0.5) * length_s / samples
        power_kw = _power_kw(
            _import_pvlib(),
            plant,
            (starts_s[same_length][:, np.newaxis] + offsets_s).ravel(),
            None if ghi_w_per_m2 is None else np.repeat(ghi_w_per_m2[same_length], samples),
            None if air_celsius is None else np.repeat(air_celsius[same_length], samples),
        )
        energy_wh[same_length] = wh_from_mean_kw(
            power_kw.reshape(-1, samples).mean(axis=1), length_s
        )
    return energy_wh


def _power_kw(
    pvlib: ModuleType,
    plant: PvPlant,
    moments_s: FloatArray,
    ghi: FloatArray | None,
    air_celsius: FloatArray | None,
) -> FloatArray:
    """Return the AC power at each time, in kW."""
    import pandas as pd

    times = pd.to_datetime((moments_s * 1e9).astype(np.int64), utc=True)
    site = pvlib.location.Location(
        plant.latitude_deg, plant.longitude_deg, tz="UTC", altitude=plant.altitude_m
    )
    sun = site.get_solarposition(times)
    zenith = sun["apparent_zenith"].to_numpy()
    if ghi is None:
        sky = site.get_clearsky(times, model="ineichen", solar_position=sun)
        ghi, dni, dhi = (sky[name].to_numpy() for name in ("ghi", "dni", "dhi"))
    else:
        split = pvlib.irradiance.erbs(ghi, sun["zenith"].to_numpy(), times)
        dni, dhi = np.asarray(split["dni"]), np.asarray(split["dhi"])
    on_panel = pvlib.irradiance.get_total_irradiance(
        plant.tilt_deg,
        plant.azimuth_deg,
        zenith,
        sun["azimuth"].to_numpy(),
        dni,
        ghi,
        dhi,
        dni_extra=pvlib.irradiance.get_extra_radiation(times).to_numpy(),
        model="haydavies",
    )
    poa_w_per_m2 = np.maximum(np.nan_to_num(np.asarray(on_panel["poa_global"])), 0.0)
    air = np.full(len(poa_w_per_m2), CLEAR_DAY_CELSIUS) if air_celsius is None else air_celsius
    cells = pvlib.temperature.faiman(poa_w_per_m2, air)
    dc = pvlib.pvsystem.pvwatts_dc(poa_w_per_m2, cells, plant.peak_kw, GAMMA_PER_DEGREE)
    dc = dc * (1 - SYSTEM_LOSS_PERCENT / 100)
    # Size the inverter to the array, so that its AC rating equals the plant's peak power.
    ac = pvlib.inverter.pvwatts(dc, max(plant.peak_kw, 1e-9) / INVERTER_EFFICIENCY)
    power: FloatArray = np.maximum(np.nan_to_num(np.asarray(ac)), 0.0)
    return power


def _import_pvlib() -> ModuleType:
    try:
        import pvlib
    except ImportError as error:
        message = (
            f"generation from weather needs pvlib; {install('agents')}, or give generation as a "
            "profile"
        )
        raise InputError([Problem("pv", message)]) from error
    module: ModuleType = pvlib
    return module


def _check_range(
    name: str, values: FloatArray, low: float, high: float, unit: str
) -> list[Problem]:
    """Name the first value that is NaN or out of range, and count the others."""
    bad = np.flatnonzero(~((values >= low) & (values <= high)))
    if not bad.size:
        return []
    value = float(np.ravel(values)[bad[0]])
    more = f" ({bad.size - 1} more like it)" if bad.size > 1 else ""
    return real_problems(f"{name}[{bad[0]}]", value, low, high, unit + more)
