"""The table `device_slots`: power, state of charge and temperature of each home in each slot."""

from typing import TYPE_CHECKING, Any, NamedTuple

import numpy as np
import polars as pl

from gridpact.core.units import SECONDS_PER_HOUR
from gridpact.operations.agents.controller import Mode
from gridpact.simulation.reports.export.columns import SLOTS
from gridpact.simulation.reports.export.tables import START, Kind, Table, fields, frame_of

if TYPE_CHECKING:
    from gridpact.core.model import HomePattern, RunResult
    from gridpact.core.model.carbon import FloatArray
    from gridpact.core.model.device_series import HomeSeries
    from gridpact.core.quantize import IntArray

MODE = "battery_mode"
MC_PER_C = 1000
_MEASURES = fields(
    "load_w pv_w spilled_w metered_net_w battery_w vehicle_w heat_pump_w deferrable_w flexible_w "
    "battery_soc_percent vehicle_soc_percent indoor_c",
    kind=Kind.REAL,
)


class HomeColumns(NamedTuple):
    """One home's part of the table."""

    slots: IntArray
    """Indices of the slots in which the home was a member."""
    values: dict[str, FloatArray]
    """The columns that apply to the home's devices; NaN is an empty cell."""


class DeviceReader:
    """Converts the series of a run to the table's units, one home at a time."""

    def __init__(self, result: RunResult, series: HomeSeries) -> None:
        members = result.scenario.members
        self._series = series
        self._member_rows = {member.participant_id: row for row, member in enumerate(members)}
        self._rows = {name: row for row, name in enumerate(series.devices.participant_ids)}
        self.homes: dict[str, HomePattern] = {
            member.participant_id: member.home
            for member in members
            # A home whose membership lies outside the run has no series.
            if member.home is not None and member.participant_id in self._rows
        }
        self.lengths_s: IntArray = np.array([slot.slot.length_s for slot in result.slots])

    def read(self, participant: str) -> HomeColumns:
        """Return the columns of one of `homes`."""
        series, devices, home = self._series, self._series.devices, self.homes[participant]
        slots = np.flatnonzero(devices.is_member[self._rows[participant]])
        own, meter = (self._rows[participant], slots), (self._member_rows[participant], slots)
        energies_wh = {
            "load": series.load_wh[meter],
            "pv": series.pv_wh[meter],
            "spilled": series.spilled_wh[meter],
            "metered_net": series.metered_wh[meter],
        }
        values: dict[str, FloatArray] = {}
        if home.battery is not None and home.battery.capacity_wh:
            energies_wh["battery"] = devices.battery_wh[own]
            stored_wh = devices.battery_stored_wh[own]
            values["battery_soc_percent"] = 100 * stored_wh / home.battery.capacity_wh
            values[MODE] = devices.battery_mode[own].astype(np.float64)
        if home.vehicles:
            energies_wh["vehicle"] = devices.vehicle_wh[own]
            capacity_wh = devices.vehicle_capacity_wh[own]
            connected_wh = np.where(capacity_wh > 0, capacity_wh, np.nan)
            values["vehicle_soc_percent"] = 100 * devices.vehicle_stored_wh[own] / connected_wh
        if home.heat_pump is not None:
            energies_wh["heat_pump"] = devices.heat_pump_wh[own]
            values["indoor_c"] = devices.indoor_mc[own] / MC_PER_C
        if home.deferrable:
            energies_wh["deferrable"] = devices.deferrable_wh[own]
        if home.flexible:
            energies_wh["flexible"] = devices.flexible_wh[own]
        for name, energy_wh in energies_wh.items():
            values[f"{name}_w"] = energy_wh * SECONDS_PER_HOUR / self.lengths_s[slots]
        return HomeColumns(slots, values)


def _build_rows(result: RunResult) -> pl.DataFrame | tuple[()]:
    """Build the table from arrays, because a year of a village has millions of rows."""
    if result.home_series is None:
        return ()
    reader = DeviceReader(result, result.home_series)
    names, count = sorted(reader.homes), int(result.home_series.devices.is_member.sum())
    cells = {name: np.full(count, np.nan) for name in (MODE, *(c.name for c in _MEASURES))}
    slots, owners = np.zeros((2, count), np.uint32)
    rows = slice(0, 0)
    for number, participant in enumerate(names):
        home = reader.read(participant)
        rows = slice(rows.stop, rows.stop + len(home.slots))
        slots[rows], owners[rows] = home.slots, number
        for name, values in home.values.items():
            cells[name][rows] = values
    frame = pl.DataFrame(cells, nan_to_null=True)
    return frame.with_columns(
        *frame_of(result, SLOTS).select(START, "length_s")[slots],
        pl.Series("participant", names).gather(owners),
        pl.Series(MODE, [mode.name.lower() for mode in Mode]).gather(frame[MODE].cast(pl.UInt32)),
    )


DEVICE_SLOTS: Table[Any] = Table(
    "device_slots",
    _build_rows,
    (
        *fields("participant", kind=Kind.TEXT),
        *fields(START, kind=Kind.TIME),
        *fields("length_s"),
        *_MEASURES,
        *fields(MODE, kind=Kind.TEXT),
    ),
)
"""One row per member in `homes` and slot of its membership.

Cells are empty for devices that the home lacks. Sweeps do not record this table. Powers are means
over the slot, and levels are those at its end.

Columns:
    load_w, pv_w, spilled_w: The profile's load and generation, and spilled generation.
    metered_net_w: `pv_w` minus all other powers; positive is injection.
    battery_w, vehicle_w, heat_pump_w, deferrable_w, flexible_w: Sum over the devices of each kind;
        negative for discharging.
    battery_soc_percent, vehicle_soc_percent: State of charge of the battery, and of the connected
        cars together; empty while all cars are away.
    indoor_c: Indoor temperature in °C.
    battery_mode: The [planned mode](../how-to/home-automation.md#follow-the-batterys-plan):
        `follow`, `hold`, `charge` or `discharge`.
"""
