"""A real member's battery: its description, and the state of charge that the home reports."""

from typing import Annotated

import msgspec
from msgspec import Meta

from gridpact.core.model.assets import Battery
from gridpact.core.units import PERMILLE, SECONDS_PER_HOUR, W_PER_KW, WH_PER_KWH

REPORT_AGE_MAX_S = SECONDS_PER_HOUR
"""Age after which a report is ignored. The bids that were placed meanwhile carry its value on."""


class BatteryReport(msgspec.Struct, frozen=True):
    """A battery's state of charge at one moment."""

    at_s: int
    """Market time at which the server received the value, in Unix seconds."""
    charge_permille: int
    """Stored energy in thousandths of the capacity."""

    def is_current(self, now_s: int) -> bool:
        """Return whether an agent may still start from this report."""
        # The web server's clock may be a little ahead of the agent's.
        return abs(now_s - self.at_s) <= REPORT_AGE_MAX_S


class BatterySize(msgspec.Struct, frozen=True, kw_only=True, forbid_unknown_fields=True):
    """The keys that describe a battery in the standing instructions of any market."""

    capacity_kwh: Annotated[float, Meta(ge=0.1, le=10**5)]
    """Capacity in kWh."""
    power_kw: Annotated[float, Meta(ge=0.1, le=10**5)]
    """Maximum power of charging and of discharging, in kW."""
    efficiency_percent: Annotated[int, Meta(ge=50, le=100)] = 95
    """Efficiency of each direction."""
    reserve_percent: Annotated[int, Meta(ge=0, le=100)] = 0
    """State of charge below which the battery is never discharged."""

    def build_battery(self, midnight_percent: int = 0) -> Battery:
        """Convert to integer units, with the state of charge at which a day starts and ends."""
        capacity_wh = round(self.capacity_kwh * WH_PER_KWH)
        power_w = round(self.power_kw * W_PER_KW)
        efficiency_permille = self.efficiency_percent * PERMILLE // 100
        midnight_wh = capacity_wh * max(midnight_percent, self.reserve_percent) // 100
        return Battery(
            capacity_wh=capacity_wh,
            charge_w=power_w,
            discharge_w=power_w,
            charge_permille=efficiency_permille,
            discharge_permille=efficiency_permille,
            stored_initial_wh=midnight_wh,
            stored_min_wh=capacity_wh * self.reserve_percent // 100,
            stored_max_wh=capacity_wh,
            stored_final_wh=midnight_wh,
        )


class HomeBattery(BatterySize, frozen=True, kw_only=True):
    """A battery that plans for the market."""

    capacity_kwh: Annotated[float, Meta(ge=0.1, le=1000)]
    """Capacity in kWh. The limit rejects a home battery's value in Wh."""
    power_kw: Annotated[float, Meta(ge=0.1, le=500)]
    """Maximum power of charging and of discharging, in kW. The limit rejects a value in W."""
    allow_grid_charging: bool = False
    """Whether it may also store energy from neighbours and the grid."""
