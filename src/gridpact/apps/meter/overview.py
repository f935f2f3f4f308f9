"""Summary of a household's energy at one moment, for the terminal view and MQTT."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from datetime import datetime, tzinfo
from typing import NamedTuple

from gridpact.apps.meter.baseload import Base, Unusual, base_load, unusual_days
from gridpact.apps.meter.costs import Costs, Move, best_time, costs_of
from gridpact.apps.meter.forecasting import Forecast, forecast
from gridpact.apps.meter.history import DAY_S, History
from gridpact.apps.meter.prices import OwnPrices, SlotPrice
from gridpact.apps.meter.slots import Direction, SlotEnergy
from gridpact.apps.meter.store import Kept
from gridpact.core.model import Quality

LOOKED_AT_S = 60 * DAY_S
UNUSUAL_DAYS = 7
LOAD_WH, LOAD_HOURS = 2000, 2
"""Size of the shiftable load to schedule, such as a boiler or a washing machine."""


class Overview(NamedTuple):
    """A household's current energy figures, costs and forecasts."""

    now_s: int
    today: Sequence[SlotEnergy]
    costs: Costs | None
    """Today's costs; None if no price is known."""
    base: Base | None
    standby_a_year: float
    """Annual cost of standby consumption, in currency units."""
    unusual: Sequence[Unusual]
    forecasts: Mapping[Direction, Forecast]
    expected: Sequence[SlotEnergy]
    """Forecast of the next 24 hours, slot by slot."""
    move: Move | None
    waiting: int
    """Number of readings that the market has not acknowledged."""


def overview(kept: Kept, own: OwnPrices, zone: tzinfo, length_s: int, now_s: int) -> Overview:
    """Compute the overview from stored data, without network requests."""
    slots = [slot.energy for slot in kept.since(now_s - LOOKED_AT_S)]
    history = History(slots, zone, length_s)
    day = datetime.fromtimestamp(now_s, zone).date()
    today = [slot for slot in slots if history.place(slot.start_s).day == day]
    known = {price.start_s: price for price in kept.prices(now_s - 2 * DAY_S)}
    prices = {slot.start_s: known.get(slot.start_s) or own.of_slot(slot.start_s) for slot in today}
    priced = bool(known) or own.retail > 0
    next_s = now_s - now_s % length_s
    forecasts = {
        way: found for way in Direction if (found := forecast(history, way, next_s)) is not None
    }
    expected = _expected(forecasts, next_s, length_s)
    ahead = {slot.start_s: _price_ahead(slot.start_s, known, own) for slot in expected}
    base = base_load(history, day)
    retail = next(reversed(ahead.values())).retail if ahead else own.of_slot(now_s).retail
    standby_kwh = base.standby_w * 8.76 if base else 0.0
    return Overview(
        now_s=now_s,
        today=today,
        costs=costs_of(today, prices) if priced else None,
        base=base,
        standby_a_year=standby_kwh * retail / 10**6,
        unusual=unusual_days(history, day, UNUSUAL_DAYS),
        forecasts=forecasts,
        expected=expected,
        move=best_time(LOAD_WH, LOAD_HOURS * 3600 // length_s, expected, ahead) if priced else None,
        waiting=kept.count_waiting(),
    )


def _expected(
    forecasts: Mapping[Direction, Forecast], from_s: int, length_s: int
) -> list[SlotEnergy]:
    taken, given = (forecasts.get(way) for way in (Direction.IMPORT, Direction.EXPORT))
    if taken is None or given is None:
        return []
    return [
        SlotEnergy(from_s + number * length_s, import_wh, export_wh, Quality.ESTIMATED)
        for number, (import_wh, export_wh) in enumerate(
            zip(taken.energy_wh, given.energy_wh, strict=True)
        )
    ]


def _price_ahead(start_s: int, known: Mapping[int, SlotPrice], own: OwnPrices) -> SlotPrice:
    """Estimate a future slot's prices from the last two days, or else from the settings."""
    for back in (1, 2):
        if found := known.get(start_s - back * DAY_S):
            return found._replace(start_s=start_s)
    return own.of_slot(start_s)
