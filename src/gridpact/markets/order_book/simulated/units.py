"""The unit limits that the operator registers for simulated members."""

from typing import TYPE_CHECKING

from gridpact.core.units import QUANTITY_MAX, SECONDS_PER_HOUR, ceil_divide
from gridpact.markets.order_book.unit_settings import UnitSettings

if TYPE_CHECKING:
    from gridpact.core.model import Member, Profiles, Scenario
    from gridpact.ledger.rules.device_limits import UnitLimits


def list_unit_limits(scenario: Scenario, profiles: Profiles) -> list[UnitLimits]:
    """Return each member's unit power limits, from the scenario or else from its equipment."""
    limits = []
    for row, member in enumerate(scenario.members):
        # Meter files give no rated power, so the highest output stands in for it.
        peak_wh = max(int(wh[row].max(initial=0)) for wh in (profiles.pv_wh, profiles.plant_wh))
        peak_w = ceil_divide(peak_wh * SECONDS_PER_HOUR, scenario.slot_length_s)
        given = member.settings if isinstance(member.settings, UnitSettings) else UnitSettings()
        limits.append(given.to_limits(min(_compute_export_w(member, peak_w), QUANTITY_MAX)))
    return limits


def _compute_export_w(member: Member, peak_w: int) -> int:
    """Return the total power in W that a member's plant, battery and vehicles can feed in."""
    power_w, home = max(member.pv_nominal_w, peak_w), member.home
    if home is None:
        return power_w
    power_w += sum(vehicle.discharge_w for vehicle in home.vehicles)
    if home.battery is not None:
        power_w += home.battery.discharge_w
    return power_w if home.export_max_w is None else min(power_w, home.export_max_w)
