"""The office's emission factor of the grid, which has first days as prices do."""

from collections.abc import Callable
from datetime import date
from typing import TYPE_CHECKING

from gridpact.community.database.timeline import Value, read_timeline
from gridpact.community.members.timeline import Entry, find_first_invoiced_day
from gridpact.core.text.translation import Message

if TYPE_CHECKING:
    from gridpact.community.office import Office

GridFactor = Callable[[date], int]
"""The mg of CO2 per kWh from the grid on a day."""
KEY = "grid_co2_g_per_kwh"


def build_entry(office: Office) -> Entry | None:
    """Return the factor's entry in the timeline, or None if it has never been set."""
    value: Value | None = office.settings.grid_co2_g_per_kwh
    if value is None:  # A factor that is removed and entered again must still get its first day.
        value = read_timeline(office.folder).get(KEY)
    if value is None:
        return None
    subject = Message("CO₂ of electricity from the grid")
    return Entry.from_setting((KEY,), subject, value, find_first_invoiced_day(office))


def read_grid_factor(office: Office) -> GridFactor | None:
    """Return the factor, if one is set. A change counts only once it has its first day."""
    if office.settings.grid_co2_g_per_kwh is None or (entry := build_entry(office)) is None:
        return None
    accepted = read_timeline(office.folder)
    value = entry.get_accepted(accepted) if entry.is_undated_change(accepted) else entry.value
    return lambda day: round(float(entry.get_value(value, day) or 0) * 1000)
