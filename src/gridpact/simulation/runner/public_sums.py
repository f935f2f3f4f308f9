"""The sums of past slots that a real community would publish, from which default agents quote."""

from dataclasses import replace
from functools import cached_property
from typing import TYPE_CHECKING

import numpy as np

from gridpact.core.model import Forecasting, Slot
from gridpact.core.registry import BUILT_IN_ORDER_BOOKS
from gridpact.core.units import SECONDS_PER_DAY
from gridpact.energy.tables.calendar import parse_zone
from gridpact.operations.agents import scarcity
from gridpact.operations.agents.forecast import OPENING_AGE_DAYS
from gridpact.simulation.agents.backtested_forecast import BacktestedForecast
from gridpact.simulation.runner.past_auction import replay_slot

if TYPE_CHECKING:
    from numpy.typing import NDArray

    from gridpact.core.model import Profiles, Scenario
    from gridpact.core.quantize import IntArray
    from gridpact.simulation.scenario.own_tariffs import MemberPrices


class PublicSums:
    """The public sums of the history and of the traded days, which are computed day by day."""

    def __init__(
        self, scenario: Scenario, profiles: Profiles, own_prices: MemberPrices | None
    ) -> None:
        self._scenario = scenario
        self._profiles = profiles
        self._own_prices = own_prices
        self._clock = clock = profiles.clock
        self._column_days = clock.start_s // SECONDS_PER_DAY
        offsets_s = clock.length_s.cumsum() - clock.length_s
        self._starts_s = profiles.slots[0].start_s + offsets_s - offsets_s[profiles.history]
        self._sums: list[list[scarcity.PublicSum]] = []
        """The sums of each day, from the first of the history."""

    def list_before(self, first: int, metered_wh: IntArray) -> list[scarcity.PublicSum]:
        """Return the sums from which a real community would quote for the day from slot `first`."""
        day = int(self._column_days[self._profiles.history + first] - self._column_days[0])
        last = day - scarcity.AGE_MIN_DAYS
        for past in range(len(self._sums), last + 1):
            # Only with own prices does a day's result depend on those before it.
            is_needed = self._own_prices is not None or past > last - scarcity.PAST_DAYS
            self._sums.append(self._sum_day(past, metered_wh) if is_needed else [])
        return self._list_known(day)

    def _list_known(self, day: int) -> list[scarcity.PublicSum]:
        days = self._sums[: max(0, day - scarcity.AGE_MIN_DAYS + 1)][-scarcity.PAST_DAYS :]
        return [sums for of_day in days for sums in of_day]

    def _sum_day(self, day: int, metered_wh: IntArray) -> list[scarcity.PublicSum]:
        """Return the sums of those slots of a day that a real community would publish."""
        number = self._column_days[0] + day
        columns = np.arange(*self._column_days.searchsorted([number, number + 1]))
        if not len(columns):  # The time zone skipped this date.
            return []
        sides_wh = _split_sides(self._read_net(columns, metered_wh))
        # Smaller groups are never published, so their slots need no replay.
        has_enough = np.count_nonzero(sides_wh, axis=1).min(axis=0) >= scarcity.MEMBERS_MIN
        if not has_enough.any():
            return []
        columns = columns[has_enough]
        sides_wh = sides_wh[:, :, has_enough]
        traded_wh, wanted_wh = self._replay(day, columns, sides_wh)
        shared_wh, is_public = _sum_shared(sides_wh, traded_wh, wanted_wh)
        import_wh, export_wh = sides_wh.sum(axis=1)
        starts_s = self._starts_s[columns]
        ends_s = starts_s + self._clock.length_s[columns]
        table = np.column_stack([starts_s, ends_s, import_wh, export_wh, shared_wh])
        return list(map(scarcity.PublicSum._make, table[is_public].tolist()))

    def _read_net(self, columns: IntArray, metered_wh: IntArray) -> IntArray:
        """Return each member's energy in the slots of one day; + is export."""
        profiles = self._profiles
        if columns[0] < profiles.history:  # Nobody was metered yet, and the profiles stand in.
            return profiles.pv_wh[:, columns] - profiles.load_wh[:, columns]
        return metered_wh[:, columns - profiles.history]

    def _replay(self, day: int, columns: IntArray, sides_wh: IntArray) -> tuple[IntArray, IntArray]:
        """Return the members' confirmed trades, and their energy that takes part in the remainder.

        With own prices, the trades' prices decide who stays out of the remainder. If those are one
        to four members, the slot's sums are withheld, which can change all quotes at that hour.
        """
        if self._own_prices is None:
            return np.zeros_like(sides_wh), sides_wh
        traded_wh, wanted_wh = np.zeros((2, *sides_wh.shape), np.int64)
        scenario, profiles = self._scenario, self._profiles
        expected_wh = np.zeros_like(sides_wh[0])
        if self._forecast is not None:
            first = int(self._column_days.searchsorted(self._column_days[columns[0]]))
            expected_wh = self._forecast.path(first, columns[-1] + 1 - first)[:, columns - first]
        starts_s = self._starts_s[columns].tolist()
        known = scarcity.estimate_coverage(self._list_known(day), starts_s, scenario.slot_length_s)
        indices = columns - profiles.history
        if indices[0] < 0:  # The history has no prices, so those of the first day stand in.
            indices = self._clock.start_s[columns] % SECONDS_PER_DAY // scenario.slot_length_s
        indices = indices.clip(max=len(profiles.slots) - 1)
        for slot, start_s in enumerate(starts_s):
            traded_wh[:, :, slot], wanted_wh[:, :, slot] = replay_slot(
                scenario,
                self._own_prices.get_limits(scenario.fee_payer, int(indices[slot])),
                known.get(start_s, scarcity.BALANCED),
                expected_wh[:, slot],
                sides_wh[:, :, slot],
            )
        return traded_wh, wanted_wh

    @cached_property
    def _forecast(self) -> BacktestedForecast | None:
        """The default orders from the first day of the history on; None if nobody places any."""
        scenario = self._scenario
        is_default = scenario.forecasting is Forecasting.BACKTESTED
        if scenario.mechanism not in BUILT_IN_ORDER_BOOKS or not is_default:
            return None
        slots = tuple(
            map(Slot, self._starts_s.tolist(), self._clock.length_s.tolist(), strict=True)
        )
        whole = replace(self._profiles, slots=slots, history=0)
        registers = [row for row, member in enumerate(scenario.members) if member.registers]
        zone = parse_zone(scenario.time_zone)
        return BacktestedForecast(whole, zone, OPENING_AGE_DAYS, registers=registers)


def _split_sides(net_wh: IntArray) -> IntArray:
    """Return the members' import and export, in the shape (2, members, slots)."""
    sides_wh: IntArray = np.maximum([-net_wh, net_wh], 0)
    return sides_wh


def _sum_shared(
    sides_wh: IntArray, traded_wh: IntArray, wanted_wh: IntArray
) -> tuple[IntArray, NDArray[np.bool_]]:
    """Return for each slot the energy that members supplied to members, and whether it is public.

    Args:
        sides_wh: the members' import and export; the other arguments have the same shape.
        traded_wh: the part of it in confirmed trades.
        wanted_wh: the part of it that takes part in the remainder.

    In this slot, five members import 300 Wh each and five export 200 Wh each. Each has traded
    100 Wh. The remainder takes the other 500 Wh of export, and every importer also uses the grid:

    >>> sides_wh = _split_sides(np.array([[-300]] * 5 + [[200]] * 5))
    >>> traded_wh = np.minimum(sides_wh, 100)
    >>> wanted_wh = sides_wh - traded_wh
    >>> _sum_shared(sides_wh, traded_wh, wanted_wh)
    (array([1000]), array([ True]))

    If one exporter stays out of the remainder, export minus shared energy would reveal its feed-in:

    >>> wanted_wh[1, -1] = 0
    >>> _sum_shared(sides_wh, traded_wh, wanted_wh)
    (array([900]), array([False]))
    """
    # The remainder serves the smaller side in full, and the larger one in proportion.
    wanted_by_side_wh = wanted_wh.sum(axis=1)
    remainder_wh = wanted_by_side_wh.min(axis=0)
    is_served = (wanted_by_side_wh == remainder_wh)[:, None]
    members_sharing = np.count_nonzero(traded_wh + wanted_wh * (remainder_wh > 0), axis=1)
    members_using_grid = np.count_nonzero(sides_wh - traded_wh - wanted_wh * is_served, axis=1)
    is_side_public = scarcity.may_publish_shared(members_sharing, members_using_grid)
    return traded_wh[0].sum(axis=0) + remainder_wh, np.asarray(is_side_public.all(axis=0))
