"""Observations and actions as arrays of floats, and their conversion to and from integers."""

from itertools import repeat
from math import nan
from operator import attrgetter
from typing import TYPE_CHECKING, NamedTuple

import numpy as np
from numpy.typing import NDArray

from gridpact.apps.api.training.steering import Decision, Decisions
from gridpact.core.errors import InputError, Problem
from gridpact.core.quantize import round_half_even
from gridpact.core.units import (
    MICRO_PER_CURRENCY,
    NANO_PER_CURRENCY,
    QUANTITY_MAX,
    SECONDS_PER_HOUR,
    UWH_PER_WH,
    WH_PER_KWH,
)
from gridpact.ledger.settlement.network_fees import price_limits
from gridpact.simulation.agents.quote_strategies import BAND_STEPS

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence

    from gridpact.apps.api.training.episode import Episode
    from gridpact.core.quantize import IntArray
    from gridpact.simulation.study.loop import SlotLoop

Vector = NDArray[np.float32]
_KW_S_PER_WH = SECONDS_PER_HOUR / WH_PER_KWH
_ARRAY_ACTIONS_MIN = 8
"""Number of learners from which decoding their actions together is faster."""


class Observation(NamedTuple):
    """The fields of an observation. Prices are in currency per kWh; positive power is export."""

    day_share: float
    forecast_kw: float
    """Forecast generation minus base load in the next slot."""
    surplus_ahead_kwh: float
    """Forecast surplus from the next slot to the end of its day."""
    demand_ahead_kwh: float
    order_max_kw: float
    """Power that is ordered when the action's quantity is 1."""
    battery_max_kw: float
    """Battery setpoint when the action's battery value is 1."""
    battery_share: float
    battery_kwh: float
    retail_price: float
    feed_in_price: float
    network_fee: float
    last_price: float
    last_ordered_kw: float
    last_traded_kw: float
    last_metered_kw: float
    last_reward: float


_FIELD = {name: number for number, name in enumerate(Observation._fields)}
_BATTERY = slice(_FIELD["battery_max_kw"], _FIELD["battery_kwh"] + 1)
_TARIFF = slice(_FIELD["retail_price"], _FIELD["network_fee"] + 1)
_get_tariff = attrgetter(
    "retail_micro_per_kwh", "feed_in_micro_per_kwh", "network_fee_micro_per_kwh"
)


class MemberView(NamedTuple):
    """A member's observation before a slot, with the ranges that scale its action."""

    observation: Vector
    default_action: Vector
    lowest_micro_per_kwh: int
    band_micro_per_kwh: int
    order_max_wh: int
    battery_max_wh: int


class Views(NamedTuple):
    """The fields of `MemberView` for all learners, with one row each."""

    observations: Vector
    default_actions: Vector
    lowest_micro_per_kwh: int
    band_micro_per_kwh: int
    order_max_wh: IntArray
    battery_max_wh: IntArray

    def split(self) -> list[MemberView]:
        """Return each learner's own view."""
        observations, defaults, lowest, band, order_max_wh, battery_max_wh = self
        ranges = repeat(lowest), repeat(band), order_max_wh.tolist(), battery_max_wh.tolist()
        return list(map(MemberView, observations, defaults, *ranges, strict=False))


class Observer:
    """Builds the views of an episode's learners, from forecasts, tariffs and past slots only."""

    def __init__(self, episode: Episode, rows: IntArray) -> None:
        self._episode, self._rows = episode, rows
        self._day = -1

    def build_views(self) -> Views:
        """Return the views before the next slot; after the last, forecasts and tariffs are its."""
        loop, last, rows = self._episode.loop, self._episode.last, self._rows
        first, end = loop.profiles.days[loop.day]
        if loop.day != self._day:
            self._begin_day(loop, first, end)
        index = min(loop.index, end - 1)
        slot, prices = loop.profiles.slots[index], loop.prices[index]
        kw_per_wh = _KW_S_PER_WH / slot.length_s
        last_kw_per_wh = _KW_S_PER_WH / loop.profiles.slots[max(0, loop.index - 1)].length_s
        lowest, highest = price_limits(loop.scenario.fee_payer, prices)
        lowest = max(0, lowest)
        band = max(0, highest - lowest)

        # A column holds the fields of one learner until the end.
        fields, defaults = self._known[index - first].copy(), np.zeros((3, len(rows)))
        battery_max_wh = np.zeros(len(rows), np.int64)
        for number, planner in loop.population.list_planners(rows):
            if (storage := planner.state.storage_in(slot)) is None:
                continue
            max_wh = battery_max_wh[number] = max(storage.charge_max_wh, storage.discharge_max_wh)
            usable_uwh = planner.stored_uwh - storage.min_uwh
            fields[_BATTERY, number] = (
                max_wh * kw_per_wh,
                usable_uwh / max(1, storage.max_uwh - storage.min_uwh),
                usable_uwh / UWH_PER_WH / WH_PER_KWH,
            )
            setpoint_wh = 0 if loop.is_over else planner.get_setpoint_wh(slot.start_s)
            defaults[2, number] = max(-1, min(1, setpoint_wh / max(1, max_wh)))
        order_max_wh = np.maximum(1, self._peak_wh + battery_max_wh)
        if not loop.is_over:
            planned_wh = loop.population.compute_orders_wh(index)[rows]
            order_max_wh = np.maximum(abs(planned_wh), order_max_wh)
            defaults[1] = planned_wh / order_max_wh
            if band:
                chances = self._chances[index - first]
                shades = loop.quoter.strategies.choose_shades(rows, planned_wh, chances, slot)
                margins = band * shades // BAND_STEPS
                margins += loop.quoter.compute_margins(index, rows, planned_wh, prices)
                # A seller shades upwards from the action -1, and a buyer downwards from 1.
                defaults[0] = np.sign(planned_wh) * (2 * margins - band) / band
        fields[_FIELD["day_share"]] = (loop.index - first) / (end - first)
        fields[_FIELD["order_max_kw"]] = order_max_wh * kw_per_wh
        fields[_FIELD["last_price"]] = last.price_micro_per_kwh / MICRO_PER_CURRENCY
        fields[_FIELD["last_ordered_kw"]] = last.ordered_wh[rows] * last_kw_per_wh
        fields[_FIELD["last_traded_kw"]] = last.traded_wh[rows] * last_kw_per_wh
        fields[_FIELD["last_metered_kw"]] = last.metered_wh[rows] * last_kw_per_wh
        fields[_FIELD["last_reward"]] = last.amount_nano[rows] / NANO_PER_CURRENCY
        default_actions = defaults.T.astype(np.float32, order="C")
        return Views(fields.T.copy(), default_actions, lowest, band, order_max_wh, battery_max_wh)

    def _begin_day(self, loop: SlotLoop, first: int, end: int) -> None:
        """Compute the fields that follow from a day's forecast and tariffs, for all its slots."""
        forecast_wh = loop.population.expected_wh[self._rows, first:end].T
        lengths_s = np.array([[slot.length_s] for slot in loop.profiles.slots[first:end]])
        tariffs = np.array([[_get_tariff(prices)] for prices in loop.prices[first:end]])
        known = np.zeros((end - first, len(_FIELD), len(self._rows)), np.float32)
        known[:, _FIELD["forecast_kw"]] = forecast_wh * (_KW_S_PER_WH / lengths_s)
        for name, sign in (("surplus_ahead_kwh", 1), ("demand_ahead_kwh", -1)):
            ahead_wh = np.maximum(0, sign * forecast_wh)[::-1].cumsum(axis=0)[::-1]
            known[:, _FIELD[name]] = ahead_wh / WH_PER_KWH
        known[:, _TARIFF] = tariffs.swapaxes(1, 2) / MICRO_PER_CURRENCY
        self._chances = loop.quoter.strategies.draw_chances(
            self._rows, loop.profiles.slots[first:end]
        )
        self._day, self._known, self._peak_wh = loop.day, known, abs(forecast_wh).max(axis=0)


def decode_actions(
    members: Sequence[str], rows: IntArray, actions: Mapping[str, object], views: Views
) -> Decisions:
    """Apply `decode_action` to each learner, on one array if there are many."""
    listed = [actions[member] for member in members]
    if len(listed) >= _ARRAY_ACTIONS_MIN and all(map(_is_vector, listed)):
        values, (*_, lowest, band, order_max_wh, battery_max_wh) = np.array(listed, float).T, views
        largest = lowest + band + order_max_wh.max() + battery_max_wh.max()
        if (abs(values) <= 1).all() and largest <= QUANTITY_MAX:  # NaN fails the comparison.
            price, quantity, battery = values
            scaled = lowest + (price + 1) / 2 * band, quantity * order_max_wh
            whole = np.rint([*scaled, battery * battery_max_wh]).astype(np.int64)
            return Decisions(rows, whole[0], whole[1], whole[2])
    return Decisions.stack(
        rows, list(map(decode_action, members, listed, views.split(), strict=True))
    )


def _is_vector(action: object) -> bool:
    return type(action) is np.ndarray and action.shape == (3,) and action.dtype.kind == "f"


def decode_action(member: str, action: object, view: MemberView) -> Decision:
    """Convert an action to whole micro-currency per kWh and Wh.

    Raises:
        InputError: the action is not three numbers from -1 to 1.
    """
    try:
        values = np.asarray(action)
    except ValueError:  # rows of different lengths
        values = np.empty(0)
    is_numeric = values.shape == (3,) and values.dtype.kind in "fiu"
    price, quantity, battery = values.tolist() if is_numeric else (nan, nan, nan)
    # NaN compares false with everything.
    if not (-1 <= price <= 1 and -1 <= quantity <= 1 and -1 <= battery <= 1):
        text = f"{action!r} is not three numbers from -1 to 1; give price, quantity and battery"
        raise InputError([Problem(f"action of {member}", text)])
    *_, lowest, band, order_max_wh, battery_max_wh = view
    scaled = lowest + (price + 1) / 2 * band, quantity * order_max_wh, battery * battery_max_wh
    if lowest + band + order_max_wh + battery_max_wh <= QUANTITY_MAX:
        # Nothing can be out of range, and `round` also takes ties to even, without an array.
        return Decision(round(scaled[0]), round(scaled[1]), round(scaled[2]))
    whole = round_half_even(np.array(scaled), name="action", low=-QUANTITY_MAX, high=QUANTITY_MAX)
    return Decision(*whole.tolist())
