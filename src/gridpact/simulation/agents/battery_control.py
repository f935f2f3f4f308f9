"""Control of a household's battery in one slot: its planned step, corrected for actual flows."""

from __future__ import annotations

from typing import TYPE_CHECKING

from gridpact.operations.agents.storage import Step, step

if TYPE_CHECKING:
    from gridpact.core.model import Slot
    from gridpact.core.model.assets import HomePlan
    from gridpact.simulation.agents.home_state import HomeState

_NO_BATTERY = Step(0, 0, 0, 0, 0)


class BatteryControl:
    """The battery of a home before one slot of its plan; a home without one never moves energy.

    Args:
        number: index of the slot in the plan.
        forecast_wh: forecast surplus after all other devices.
    """

    __slots__ = (
        "_export_max_wh",
        "_floor_uwh",
        "_from_grid",
        "_storage",
        "_stored_uwh",
        "expected",
        "forecast_wh",
    )

    def __init__(
        self, state: HomeState, plan: HomePlan, number: int, slot: Slot, forecast_wh: int
    ) -> None:
        battery = state.home.battery
        self._storage, self._stored_uwh = state.storage_in(slot), state.stored_uwh
        self._from_grid = battery is not None and battery.allow_grid_charging
        self._export_max_wh, self._floor_uwh = state.export_max_wh(slot), plan.floor_uwh[number]
        self.forecast_wh = forecast_wh
        self.expected = self._step(plan.wanted_wh[number], forecast_wh)
        """The planned setpoint, limited by the current state of charge."""

    def correct(self, surplus_wh: int, unmatched_wh: int) -> Step:
        """Return the battery's step, corrected for the forecast error and undelivered energy.

        The battery absorbs deviations from the forecast surplus, so that the grid exchange stays as
        ordered. If surplus would be spilled, a lower surplus first reduces the spill.

        Args:
            unmatched_wh: part of the order that neither the market nor the grid fills, such as a
                cut. That of an offer (positive) is stored; that of a bid is not charged.
        """
        forecast_wh, expected = self.forecast_wh, self.expected
        deviation_wh = surplus_wh - forecast_wh
        if not (deviation_wh or unmatched_wh):
            return expected
        expected_wh = expected.charged_wh - expected.discharged_wh
        if deviation_wh < 0 and self._export_max_wh is not None:
            to_spill_wh = max(0, forecast_wh - expected_wh - self._export_max_wh)
            deviation_wh = min(0, deviation_wh + to_spill_wh)
        wanted_wh = expected_wh + deviation_wh
        if unmatched_wh > 0:
            wanted_wh += unmatched_wh
        elif unmatched_wh < 0:
            wanted_wh -= max(0, min(-unmatched_wh, expected_wh - max(0, forecast_wh)))
        return self._step(wanted_wh, surplus_wh)

    def compute_net_wh(self, surplus_wh: int, battery: Step) -> int:
        """Return the net energy at the meter, after any spill; positive for export."""
        net_wh = surplus_wh - battery.charged_wh + battery.discharged_wh
        return net_wh if self._export_max_wh is None else min(net_wh, self._export_max_wh)

    def _step(self, wanted_wh: int, surplus_wh: int) -> Step:
        if self._storage is None:
            return _NO_BATTERY
        export_wh = self._export_max_wh
        return step(
            self._storage,
            self._stored_uwh,
            wanted_wh,
            charge_limit_wh=None if self._from_grid else max(0, surplus_wh),
            discharge_limit_wh=None if export_wh is None else max(0, export_wh - surplus_wh),
            floor_uwh=self._floor_uwh,
        )
