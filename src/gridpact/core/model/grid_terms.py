"""The grid operator's terms in a scenario: charges outside the market, and import limits."""

from dataclasses import dataclass
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from gridpact.core.model.assets import DailyWindow, Home
    from gridpact.core.model.members import HomePattern

DEVICE_MIN_W = 4200
"""Power above which § 14a EnWG applies to a device, and which a single device may always draw.

Source: Bundesnetzagentur, BK6-22-300, annex 1, 2.4.1 and 4.5."""


@dataclass(frozen=True, slots=True)
class GridCharges:
    """Prices that the grid operator bills outside the market's ledger."""

    capacity_per_kw_month_micro: int = 0
    """Price of a member's highest import in a calendar month."""
    distance_per_ohm_micro_per_kwh: int = 0
    """Surcharge on local energy for each ohm between seller and buyer."""
    regional_micro_per_kwh: int = 0
    """Surcharge on local energy from outside the buyer's low-voltage grid."""

    @property
    def depend_on_location(self) -> bool:
        """Whether local energy bears a surcharge."""
        return bool(self.distance_per_ohm_micro_per_kwh or self.regional_micro_per_kwh)


@dataclass(frozen=True, slots=True)
class MemberCharges:
    """A member's grid charges over a run. Like all amounts paid, they are negative."""

    location_fees_nano: int = 0
    """Surcharges by distance and grid level."""
    capacity_nano: int = 0
    capacity_without_market_nano: int = 0
    """Capacity charge in the paired run without a market."""


@dataclass(frozen=True, slots=True)
class ImportLimit:
    """Recurring window in which the grid operator limits the import of controllable devices."""

    window: DailyWindow
    announced: bool = True
    """Whether homes know the window when they plan."""
    power_w: int = DEVICE_MIN_W
    """Limit for a home with one controllable device."""


@dataclass(frozen=True, slots=True)
class LimitSchedule:
    """The limit for a single device in each limited slot, by the slot's start in Unix seconds."""

    actual_w: dict[int, int]
    announced_w: dict[int, int]
    """The limits that homes know when they plan."""


def list_controllable_w(home: Home | HomePattern) -> list[int]:
    """Return the power of each car, battery and heat pump to which import limits apply."""
    powers_w = [device.charge_w for device in (*home.vehicles, home.battery) if device is not None]
    if home.heat_pump is not None:
        powers_w.append(home.heat_pump.power_w)
    return [power_w for power_w in powers_w if power_w > DEVICE_MIN_W]
