"""Summary of a household's energy at one moment, for the terminal view and MQTT."""

from collections.abc import Mapping, Sequence
from datetime import datetime, tzinfo
from statistics import fmean
from typing import NamedTuple

from gridpact.apps.meter.baseload import BaseLoad, UnusualDay, estimate_base_load, find_unusual_days
from gridpact.apps.meter.costs import Costs, LoadShift, compute_costs, find_cheapest_time
from gridpact.apps.meter.prices import OwnPrices, SlotPrice
from gridpact.apps.meter.store import MeterStore
from gridpact.core.model import Quality
from gridpact.core.units import SECONDS_PER_DAY, SECONDS_PER_HOUR
from gridpact.operations.agents.forecast import Forecast, forecast
from gridpact.operations.agents.history import Direction, History, SlotEnergy

HISTORY_S = 60 * SECONDS_PER_DAY
UNUSUAL_DAYS = 7
LOAD_WH, LOAD_HOURS = 2000, 2
"""Size of the shiftable load to schedule, such as a boiler or a washing machine."""


class Overview(NamedTuple):
    """A household's current energy figures, costs and forecasts."""

    now_s: int
    today: Sequence[SlotEnergy]
    costs: Costs | None
    """Today's costs; None if no price is known."""
    base: BaseLoad | None
    annual_standby_cost: float
    """Annual cost of standby consumption, in currency units."""
    unusual: Sequence[UnusualDay]
    forecasts: Mapping[Direction, Forecast]
    expected: Sequence[SlotEnergy]
    """Forecast of the next 24 hours, slot by slot."""
    load_shift: LoadShift | None
    waiting: int
    """Number of readings that the market has not acknowledged."""


def compute_overview(
    store: MeterStore, own_prices: OwnPrices, zone: tzinfo, length_s: int, now_s: int
) -> Overview:
    """Compute the overview from stored data, without network requests."""
    slots = [slot.energy for slot in store.since(now_s - HISTORY_S)]
    history = History(slots, zone, length_s)
    day = datetime.fromtimestamp(now_s, zone).date()
    today = [slot for slot in slots if history.localize(slot.start_s).day == day]
    market_prices = {price.start_s: price for price in store.prices(now_s - 2 * SECONDS_PER_DAY)}
    prices = {
        slot.start_s: market_prices.get(slot.start_s) or own_prices.for_slot(slot.start_s)
        for slot in today
    }
    has_prices = bool(market_prices) or own_prices.retail > 0
    next_s = now_s - now_s % length_s
    forecasts = {
        direction: prediction
        for direction in Direction
        if (prediction := forecast(history, direction, next_s)) is not None
    }
    expected = _combine_forecasts(forecasts, next_s, length_s)
    future_prices = {
        slot.start_s: _estimate_price(slot.start_s, market_prices, own_prices) for slot in expected
    }
    base = estimate_base_load(history, day)
    retail = (  # Standby runs at every hour.
        fmean(price.retail for price in future_prices.values())
        if future_prices
        else own_prices.for_slot(now_s).retail
    )
    standby_kwh = base.standby_w * 8.76 if base else 0.0
    return Overview(
        now_s=now_s,
        today=today,
        costs=compute_costs(today, prices) if has_prices else None,
        base=base,
        annual_standby_cost=standby_kwh * retail / 10**6,
        unusual=find_unusual_days(history, day, UNUSUAL_DAYS),
        forecasts=forecasts,
        expected=expected,
        load_shift=find_cheapest_time(
            LOAD_WH, LOAD_HOURS * SECONDS_PER_HOUR // length_s, expected, future_prices
        )
        if has_prices
        else None,
        waiting=store.count_waiting(),
    )


def _combine_forecasts(
    forecasts: Mapping[Direction, Forecast], from_s: int, length_s: int
) -> list[SlotEnergy]:
    imports, exports = (
        forecasts.get(direction) for direction in (Direction.IMPORT, Direction.EXPORT)
    )
    if imports is None or exports is None:
        return []
    return [
        SlotEnergy(from_s + index * length_s, import_wh, export_wh, Quality.ESTIMATED)
        for index, (import_wh, export_wh) in enumerate(
            zip(imports.energy_wh, exports.energy_wh, strict=True)
        )
    ]


def _estimate_price(
    start_s: int, market_prices: Mapping[int, SlotPrice], own_prices: OwnPrices
) -> SlotPrice:
    """Estimate a future slot's prices from the last two days, or else from the settings."""
    coming = market_prices.get(start_s)
    for days_ago in (1, 2):
        past = market_prices.get(start_s - days_ago * SECONDS_PER_DAY)
        if past and not coming:
            return past._replace(start_s=start_s)
        if past and coming and past.is_settled:
            # Windows differ by weekday and month, so a past day tells only how much is shared.
            shift = _sum_band_ends(coming) - _sum_band_ends(past)
            return coming._replace(
                shared_price=past.shared_price + shift // 2,
                need_wh=past.need_wh,
                surplus_wh=past.surplus_wh,
                shared_wh=past.shared_wh,
            )
    return coming or own_prices.for_slot(start_s)


def _sum_band_ends(price: SlotPrice) -> int:
    """Return twice the middle of the range of prices between members."""
    return price.feed_in + price.retail - price.network_fee
