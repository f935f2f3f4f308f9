"""Observations and actions as arrays of floats, and their conversion to and from integers."""

from __future__ import annotations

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
from gridpact.simulation.agents.storage import storage_of

if TYPE_CHECKING:
    from collections.abc import Sequence

    from gridpact.apps.learning.episode import Episode

Vector = NDArray[np.float32]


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
    planned_wh = [0] * len(scenario.members) if loop.is_over else population.orders_wh(index)
    quotes = loop.quoter.quote(index, planned_wh, prices) if not loop.is_over else []
    quoted = {quote.participant_id: quote.price_micro_per_kwh for quote in quotes}
    forecast_wh = population.expected_wh[rows, first:end]
    ahead_wh = forecast_wh[:, index - first :]
    surplus_wh, demand_wh = (np.maximum(0, sign * ahead_wh).sum(axis=1) for sign in (1, -1))
    peak_wh = np.abs(forecast_wh).max(axis=1).tolist()
    views = []
    for number, row in enumerate(rows):
        member, planner = scenario.members[row], population.get_planner(row)
        battery_max_wh = setpoint_wh = usable_uwh = capacity_uwh = 0
        if planner is not None and planner.home.battery is not None:
            storage = storage_of(planner.home.battery, slot.length_s)
            battery_max_wh = max(storage.charge_max_wh, storage.discharge_max_wh)
            usable_uwh = planner.stored_uwh - storage.min_uwh
            capacity_uwh = storage.max_uwh - storage.min_uwh
            setpoint_wh = 0 if loop.is_over else planner.get_setpoint_wh(slot.start_s)
        order_max_wh = max(1, abs(planned_wh[row]), peak_wh[number] + battery_max_wh)
        observation = Observation(
            day_share=(loop.index - first) / (end - first),
            forecast_kw=ahead_wh[number, 0] * kw_per_wh,
            surplus_ahead_kwh=surplus_wh[number] / WH_PER_KWH,
            demand_ahead_kwh=demand_wh[number] / WH_PER_KWH,
            order_max_kw=order_max_wh * kw_per_wh,
            battery_max_kw=battery_max_wh * kw_per_wh,
            battery_share=usable_uwh / max(1, capacity_uwh),
            battery_kwh=usable_uwh / UWH_PER_WH / WH_PER_KWH,
            retail_price=prices.retail_micro_per_kwh / MICRO_PER_CURRENCY,
            feed_in_price=prices.feed_in_micro_per_kwh / MICRO_PER_CURRENCY,
            network_fee=prices.network_fee_micro_per_kwh / MICRO_PER_CURRENCY,
            last_price=last.price_micro_per_kwh / MICRO_PER_CURRENCY,
            last_ordered_kw=last.ordered_wh[row] * last_kw_per_wh,
            last_traded_kw=last.traded_wh[row] * last_kw_per_wh,
            last_metered_kw=last.metered_wh[row] * last_kw_per_wh,
            last_reward=last.amount_nano[row] / NANO_PER_CURRENCY,
        )
        price = quoted.get(member.participant_id)
        default = (
            0 if price is None else 2 * (price - lowest) / band - 1,
            planned_wh[row] / order_max_wh,
            max(-1, min(1, setpoint_wh / max(1, battery_max_wh))),
        )
        vectors = np.array(observation, np.float32), np.array(default, np.float32)
        views.append(MemberView(*vectors, lowest, band, order_max_wh, battery_max_wh))
    return views


def decode_action(member: str, action: object, view: MemberView) -> Decision:
    """Convert an action to whole micro-currency per kWh and Wh.

    Raises:
        InputError: the action is not three numbers from -1 to 1.
    """
    try:
        values = np.asarray(action)
    except ValueError:  # rows of different lengths
        values = np.empty(0)
    # NaN compares false with everything, so it fails the last condition.
    if values.shape != (3,) or values.dtype.kind not in "fiu" or not (abs(values) <= 1).all():
        text = f"{action!r} is not three numbers from -1 to 1; give price, quantity and battery"
        raise InputError([Problem(f"action of {member}", text)])
    price, quantity, battery = values.tolist()
    scaled = [
        view.lowest_micro_per_kwh + (price + 1) / 2 * view.band_micro_per_kwh,
        quantity * view.order_max_wh,
        battery * view.battery_max_wh,
    ]
    whole = round_half_even(np.array(scaled), name="action", low=-QUANTITY_MAX, high=QUANTITY_MAX)
    return Decision(*whole.tolist())
