"""Observations and actions as arrays of floats, and their conversion to and from integers."""

from __future__ import annotations

from itertools import repeat
from math import nan
from typing import TYPE_CHECKING, NamedTuple

import numpy as np
from numpy.typing import NDArray

from gridpact.apps.learning.steering import Decision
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

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence

    from gridpact.apps.learning.episode import Episode
    from gridpact.core.model import Slot
    from gridpact.core.quantize import FloatArray, IntArray
    from gridpact.simulation.study.loop import SlotLoop

Vector = NDArray[np.float32]
_ARRAY_ACTIONS_MIN = 16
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


class MemberView(NamedTuple):
    """A member's observation before a slot, with the ranges that scale its action."""

    observation: Vector
    default_action: Vector
    lowest_micro_per_kwh: int
    band_micro_per_kwh: int
    order_max_wh: int
    battery_max_wh: int


def build_views(episode: Episode, rows: Sequence[int]) -> list[MemberView]:
    """Return the members' views, from forecasts, tariffs and past slots only.

    After the last slot, forecasts and tariffs are those of that slot.
    """
    scenario, loop, last = episode.scenario, episode.loop, episode.last
    population = loop.population
    first, end = loop.profiles.days[loop.day]
    index = min(loop.index, end - 1)
    slot, prices = loop.profiles.slots[index], loop.prices[index]
    kw_per_wh, last_kw_per_wh = (
        SECONDS_PER_HOUR / WH_PER_KWH / loop.profiles.slots[number].length_s
        for number in (index, max(0, loop.index - 1))
    )
    lowest, highest = price_limits(scenario.fee_payer, prices)
    lowest = max(0, lowest)
    band = max(0, highest - lowest)
    chosen = np.array(rows)
    planned_wh, price_actions = _plan_orders(loop, chosen, lowest, band)
    forecast_wh = population.expected_wh[chosen, first:end]
    ahead_wh = forecast_wh[:, index - first :]
    surplus_wh = np.maximum(0, ahead_wh).sum(axis=1)
    battery_max_wh, setpoint_wh, usable_uwh, capacity_uwh = _read_batteries(loop, slot, rows)
    peak_wh = np.abs(forecast_wh).max(axis=1)
    order_max_wh = np.maximum(np.maximum(1, np.abs(planned_wh)), peak_wh + battery_max_wh)
    fields = {
        "day_share": (loop.index - first) / (end - first),
        "forecast_kw": ahead_wh[:, 0] * kw_per_wh,
        "surplus_ahead_kwh": surplus_wh / WH_PER_KWH,
        "demand_ahead_kwh": (surplus_wh - ahead_wh.sum(axis=1)) / WH_PER_KWH,
        "order_max_kw": order_max_wh * kw_per_wh,
        "battery_max_kw": battery_max_wh * kw_per_wh,
        "battery_share": usable_uwh / np.maximum(1, capacity_uwh),
        "battery_kwh": usable_uwh / UWH_PER_WH / WH_PER_KWH,
        "retail_price": prices.retail_micro_per_kwh / MICRO_PER_CURRENCY,
        "feed_in_price": prices.feed_in_micro_per_kwh / MICRO_PER_CURRENCY,
        "network_fee": prices.network_fee_micro_per_kwh / MICRO_PER_CURRENCY,
        "last_price": last.price_micro_per_kwh / MICRO_PER_CURRENCY,
        "last_ordered_kw": last.ordered_wh[chosen] * last_kw_per_wh,
        "last_traded_kw": last.traded_wh[chosen] * last_kw_per_wh,
        "last_metered_kw": last.metered_wh[chosen] * last_kw_per_wh,
        "last_reward": last.amount_nano[chosen] / NANO_PER_CURRENCY,
    }
    observations = np.empty((len(rows), len(fields)), np.float32)
    for column, name in enumerate(Observation._fields):
        observations[:, column] = fields[name]
    defaults = np.empty((len(rows), 3), np.float32)
    defaults[:, 0], defaults[:, 1] = price_actions, planned_wh / order_max_wh
    defaults[:, 2] = np.maximum(-1, np.minimum(1, setpoint_wh / np.maximum(1, battery_max_wh)))
    ranges = repeat(lowest), repeat(band), order_max_wh.tolist(), battery_max_wh.tolist()
    return list(map(MemberView, observations, defaults, *ranges))


def _plan_orders(
    loop: SlotLoop, rows: IntArray, lowest: int, band: int
) -> tuple[IntArray, FloatArray]:
    """Return the members' default orders in Wh, and their prices as actions; 0 without a quote."""
    members = len(loop.scenario.members)
    planned_wh, price_actions = np.zeros(members, np.int64), np.zeros(members)
    if not loop.is_over:
        planned_wh[rows] = loop.population.compute_orders_wh(loop.index)[rows]
        quotes = loop.quoter.preview(loop.index, planned_wh, loop.prices[loop.index])
        price_actions[quotes.row] = 2 * (quotes.price_micro_per_kwh - lowest) / band - 1
    return planned_wh[rows], price_actions[rows]


def _read_batteries(loop: SlotLoop, slot: Slot, rows: Sequence[int]) -> IntArray:
    """Return the members' power limits and setpoints in Wh, then usable energy and capacity."""
    values = np.zeros((4, len(rows)), np.int64)
    for number, planner in enumerate(map(loop.population.get_planner, rows)):
        if planner is not None and (storage := planner.state.storage_in(slot)) is not None:
            values[:, number] = (
                max(storage.charge_max_wh, storage.discharge_max_wh),
                0 if loop.is_over else planner.get_setpoint_wh(slot.start_s),
                planner.stored_uwh - storage.min_uwh,
                storage.max_uwh - storage.min_uwh,
            )
    return values


def decode_actions(
    actions: Mapping[str, object], views: Mapping[str, MemberView]
) -> list[Decision]:
    """Apply `decode_action` to each member of `views`, on one array if there are many."""
    listed = [actions[member] for member in views]
    if len(listed) >= _ARRAY_ACTIONS_MIN and all(map(_is_vector, listed)):
        values = np.array(listed, np.float64).T
        _, _, lowest, band, order_max_wh, battery_max_wh = zip(*views.values(), strict=True)
        scales = np.array([band, order_max_wh, battery_max_wh])
        # NaN compares false with everything.
        if (abs(values) <= 1).all() and lowest[0] + scales.max(axis=1).sum() <= QUANTITY_MAX:
            values[0] = (values[0] + 1) / 2
            values *= scales
            values[0] += lowest[0]
            return list(map(Decision, *np.rint(values).astype(np.int64).tolist()))
    return list(map(decode_action, views, listed, views.values()))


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
