"""Parameters of heat pumps with their buildings, of the weather, and of cars' varying trips.

`docs/explanation/devices.md` has the source of each default, or marks it as an assumption.
Temperatures are integers in thousandths of a degree Celsius (`_mc`).
"""

from dataclasses import dataclass, field
from enum import IntEnum

from gridpact.core.model.file_notes import NO_NOTES, FileNotes

OUTDOOR_C = (-60, 60)
"""Lowest and highest outdoor temperature that a scenario may have."""
MC_PER_C = 1000


class Emitter(IntEnum):
    """Heat emitter of a building, which determines the flow temperature."""

    RADIATOR = 1
    FLOOR = 2


@dataclass(frozen=True, slots=True, kw_only=True)
class HeatPump:
    """Modulating air-source heat pump in a building with one thermal capacity and one heat loss."""

    power_w: int = 3000
    """Maximum electrical power."""
    heat_loss_w_per_k: int = 180
    """Heat loss by transmission and ventilation, per kelvin between inside and outside."""
    capacity_wh_per_k: int = 6900
    """Heat that warms the building by one kelvin."""
    gains_w: int = 700
    """Constant heat from occupants, appliances and the sun."""
    comfort_min_mc: int = 20_000
    """Lower end of the comfort band, the thermostat's setpoint, and the initial temperature."""
    comfort_max_mc: int = 22_000
    """Upper end of the comfort band; free heat above it is vented."""
    emitter: Emitter = Emitter.RADIATOR


@dataclass(frozen=True, slots=True)
class Weather:
    """Outdoor temperature: a measured series, a constant, or the default year if it is neither."""

    constant_mc: int | None = None
    start_s: int = 0
    """Start of the first interval of the series."""
    step_s: int = 0
    series_mc: tuple[int, ...] = field(default=(), repr=False, hash=False)
    """Temperature in each interval of `step_s` seconds."""
    source: str = ""
    """Name and SHA-256 of the file of the series."""
    notes: FileNotes = field(default=NO_NOTES, repr=False, compare=False)

    @property
    def end_s(self) -> int:
        """Exclusive end of the series."""
        return self.start_s + self.step_s * len(self.series_mc)


DEFAULT_YEAR = Weather()


@dataclass(frozen=True, slots=True, kw_only=True)
class Trips:
    """Distribution of the trips between a car's stays at home."""

    distance_km: int = 40
    """Mean distance between a departure and the next arrival."""
    distance_spread_percent: int = 60
    """Standard deviation of the log-normal distance, as a share of its mean."""
    time_spread_minutes: int = 60
    """Standard deviation of the normally distributed times of arrival and departure."""
    consumption_wh_per_km: int = 190
    """Energy taken from the car's battery."""

    @property
    def mean_wh(self) -> int:
        """Mean energy of a trip."""
        return self.distance_km * self.consumption_wh_per_km
