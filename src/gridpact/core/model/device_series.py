"""The operation of simulated homes' devices, slot by slot."""

from dataclasses import dataclass
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from gridpact.core.quantize import IntArray


@dataclass(frozen=True, slots=True, eq=False)
class DeviceSeries:
    """Arrays with a row per home and a column per traded slot.

    Levels are those at the end of the slot. Values are 0 for a device that a home lacks.
    """

    participant_ids: tuple[str, ...]
    is_member: IntArray
    """1 in the slots in which the home was simulated; all other slots hold only zeros."""
    battery_wh: IntArray
    """Energy at the terminals; positive for charging."""
    battery_mode: IntArray
    """A value of `operations.agents.controller.Mode`."""
    battery_stored_wh: IntArray
    """Energy in the cells."""
    vehicle_wh: IntArray
    """Energy of all cars at the terminals; positive for charging."""
    vehicle_stored_wh: IntArray
    """Energy in the cells of the cars that are connected during the slot."""
    vehicle_capacity_wh: IntArray
    """Capacity of those cars; 0 if all are away."""
    heat_pump_wh: IntArray
    indoor_mc: IntArray
    deferrable_wh: IntArray
    flexible_wh: IntArray


@dataclass(frozen=True, slots=True, eq=False)
class HomeSeries:
    """The devices of a run, and the other flows behind the same meters.

    The arrays have a row per member of the scenario, and a column per traded slot.
    """

    devices: DeviceSeries
    load_wh: IntArray
    """Load of the profile, without the devices."""
    pv_wh: IntArray
    spilled_wh: IntArray
    metered_wh: IntArray
    """Net energy at the meter; positive for export."""
