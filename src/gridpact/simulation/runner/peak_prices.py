"""The price that a home's daily plan puts on a higher peak, under a monthly capacity charge."""

from bisect import bisect_left
from calendar import monthrange
from datetime import timedelta
from typing import TYPE_CHECKING

import numpy as np

from gridpact.core.model.assets import Planning
from gridpact.core.units import SECONDS_PER_HOUR, UWH_PER_WH
from gridpact.simulation.agents.peak_pricing import PeakPrice
from gridpact.simulation.scenario.homes import list_member_days

if TYPE_CHECKING:
    from collections.abc import Callable

    from gridpact.core.model import Profiles, Scenario
    from gridpact.core.model.assets import PlanPrices
    from gridpact.core.quantize import IntArray
    from gridpact.simulation.agents.planned_home import PlannedHome


class PeakPrices:
    """The capacity charge of a run, as the homes' plans see it.

    Args:
        expect_prices: returns the prices by which a member's row plans a first to an end slot.
    """

    def __init__(
        self,
        scenario: Scenario,
        profiles: Profiles,
        expect_prices: Callable[[int, int, int], PlanPrices],
    ) -> None:
        self._scenario, self._profiles, self._expect_prices = scenario, profiles, expect_prices
        self._reserves_uwh: dict[int, IntArray] = {}
        """Each optimised home's reserve after each slot of the month, by the member's row."""

    def price_peak(
        self, row: int, home: PlannedHome, horizon: range, forecast: Callable[[int], IntArray]
    ) -> PeakPrice | None:
        """Return the price for a plan that begins at midnight; None if the home ignores its peak.

        Args:
            forecast: returns all members' net energy in a number of slots from that midnight.
        """
        scenario, days = self._scenario, self._profiles.days
        price = scenario.grid_charges.capacity_per_kw_month_micro if scenario.grid_charges else 0
        if not price or home.home.planning is Planning.PLAIN:
            return None
        today = bisect_left(days, (horizon.start,))
        day = scenario.first_day + timedelta(days=today)
        month_days = monthrange(day.year, day.month)[1]
        own, start = list_member_days(scenario, scenario.members[row]), today + 1 - day.day
        billed = range(max(own.start, start), min(own.stop, start + month_days))
        price = price * len(billed) // month_days
        paid_w = 0 if home.peak is None or today == billed.start else home.peak.paid_w
        if home.home.planning is not Planning.OPTIMISED:
            # A higher peak also serves the rest of the month, so a plan bears its two days' share.
            return PeakPrice(price * 2 // max(2, billed.stop - today), paid_w)
        first, end = days[billed[0]][0], days[billed[-1]][1]
        if today == billed.start:
            # One program for the whole month finds the peak that is worth paying for.
            month = home.fork()
            month.peak = PeakPrice(price, 0)
            tariffs = self._expect_prices(row, first, end)
            net_wh, ends = forecast(end - first)[row].tolist(), [days[n][1] - first for n in billed]
            month.make_plan(self._profiles.slots[first].start_s, net_wh, tariffs, ends)
            paid_w, self._reserves_uwh[row] = month.import_max_w, _compute_reserves_uwh(month)
        last = min(horizon.stop, end) - first - 1
        return PeakPrice(price, paid_w, self._reserves_uwh[row].item(last))


def _compute_reserves_uwh(home: PlannedHome) -> IntArray:
    """Return the usable energy that the battery needs after each slot, to keep the planned peak."""
    reserves_uwh, needed_uwh = np.zeros(len(home.slots), np.int64), 0
    battery, storage = home.home.battery, home.state.storage
    if battery is None or storage is None:
        return reserves_uwh
    for number in reversed(range(len(home.slots))):
        reserves_uwh[number], surplus_wh = needed_uwh, home.plan.surplus_wh[number]
        room_wh = home.import_max_w * home.slots[number].length_s // SECONDS_PER_HOUR + surplus_wh
        if room_wh < 0:
            needed_uwh -= room_wh * UWH_PER_WH
        else:
            source_wh = room_wh if battery.allow_grid_charging else max(0, surplus_wh)
            gained_uwh = min(source_wh, storage.charge_max_wh) * storage.gain_uwh
            needed_uwh = max(0, needed_uwh - gained_uwh)
    return reserves_uwh
