"""The totals of simulated homes' devices, and optionally their values in every slot."""

from collections import Counter
from dataclasses import fields
from operator import attrgetter
from typing import TYPE_CHECKING

import numpy as np

from gridpact.core.model import HomeResult
from gridpact.core.model.device_series import DeviceSeries
from gridpact.core.units import UWH_PER_WH
from gridpact.simulation.agents.home_state import home_state

if TYPE_CHECKING:
    from collections.abc import Mapping

    from gridpact.core.quantize import IntArray
    from gridpact.simulation.agents.fleet import DeviceFlows
    from gridpact.simulation.agents.home_state import HomeState
    from gridpact.simulation.agents.planned_home import PlannedHome

_TOTALS = (
    "charged_wh",
    "discharged_wh",
    "conversion_loss_uwh",
    "self_discharge_uwh",
    "deferrable_wh",
    "flexible_wh",
    "vehicle_charged_wh",
    "vehicle_discharged_wh",
    "heat_pump_wh",
)
"""Fields of `DeviceFlows` that are summed into `HomeResult`."""
_get_totals = attrgetter(*_TOTALS)


class DeviceLog:
    """The record of a run's devices.

    Args:
        homes: all homes of the run, by the member's row in ascending order.
    """

    def __init__(self, homes: Mapping[int, PlannedHome]) -> None:
        self._homes, self._rows = homes, np.array(list(homes), np.int64)
        self._present: IntArray = np.arange(len(homes))
        self._totals = np.zeros((len(_TOTALS), len(homes)), np.int64)
        storages = (home.state.storage for home in homes.values())
        self._cell_uwh = np.array([storage.cell_uwh if storage else 1 for storage in storages])
        self.fallback_plans: Counter[int] = Counter()
        self.start_series(0)

    def start_series(self, slots: int) -> None:
        """Begin empty series of this length; otherwise only the totals are kept."""
        names = tuple(home.home.participant_id for home in self._homes.values())
        self._values = np.zeros((len(fields(DeviceSeries)) - 1, len(names), slots), np.int64)
        self.series = DeviceSeries(names, *self._values)

    def begin_day(self, rows: IntArray) -> None:
        """Name the members to which the following flows belong."""
        self._present = np.searchsorted(self._rows, rows)

    def add(self, index: int, flows: DeviceFlows) -> None:
        """Record a delivered slot."""
        self._totals[:, self._present] += _get_totals(flows)
        if self._values.size:
            self._values[:, self._present, index] = (
                np.ones_like(self._present),
                flows.charged_wh - flows.discharged_wh,
                flows.battery_mode,
                flows.stored_uwh // self._cell_uwh[self._present],
                flows.vehicle_charged_wh - flows.vehicle_discharged_wh,
                flows.vehicle_stored_wh,
                flows.vehicle_capacity_wh,
                flows.heat_pump_wh,
                flows.indoor_mc,
                flows.deferrable_wh,
                flows.flexible_wh,
            )

    def summarize(self, row: int, state: HomeState, spilled_wh: IntArray) -> HomeResult:
        """Return a member's energy totals and shortfalls over the slots delivered so far."""
        building, totals = state.building, self._totals[:, np.searchsorted(self._rows, row)]
        initial = home_state(state.home, state.row)
        initial.look_ahead(initial.next_s)
        initial_wh = initial.sum_stored_uwh() // UWH_PER_WH - sum(initial.sum_unfinished_wh())
        return HomeResult(
            participant_id=state.home.participant_id,
            planning=state.home.planning,
            spilled_wh=int(spilled_wh.sum()),
            fallback_plans=self.fallback_plans[row],
            shortfalls=tuple(self._homes[row].shortfalls),
            heat_wh=building.supplied_uwh // UWH_PER_WH if building else 0,
            cold_mkh=building.cold_mkh if building else 0,
            heat_left_wh=building.heat_uwh // UWH_PER_WH if building else 0,
            unfinished_wh=sum(state.sum_unfinished_wh()),
            stored_left_wh=state.sum_stored_uwh() // UWH_PER_WH,
            initial_energy_wh=initial_wh,
            **dict(zip(_TOTALS, totals.tolist(), strict=True)),
        )
