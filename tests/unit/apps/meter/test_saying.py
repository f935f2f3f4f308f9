"""What is said about a home: always on, unusual days, forecasts, money, surplus."""

from __future__ import annotations

import random
from datetime import UTC, date, datetime
from zoneinfo import ZoneInfo

import pytest
from tests.unit.apps.meter.home import LENGTH_S, NOON_S, history, slots

from gridpact.apps.meter.baseload import base_load, unusual_days
from gridpact.apps.meter.costs import best_time, costs_of
from gridpact.apps.meter.forecasting import forecast
from gridpact.apps.meter.history import History
from gridpact.apps.meter.prices import OwnPrices, SlotPrice
from gridpact.apps.meter.slots import Direction, SlotEnergy
from gridpact.apps.meter.surplus import Surplus
from gridpact.core.model import Quality

TODAY = date(2026, 6, 3)


def test_a_fridge_is_no_standby():
    """150 W all night, but for an hour from two on."""
    found = base_load(history(10, lambda at: (15 if at.hour == 2 else 42, 0)), TODAY)
    assert found is not None
    assert (found.base_w, found.standby_w, found.nights) == (146, 60, 10)


def test_an_unusual_day_is_named_with_its_hours():
    party = date(2026, 5, 31)

    def energy(at):
        return (600 if at.date() == party and 19 <= at.hour < 22 else 50, 0)

    (found,) = unusual_days(history(30, energy), TODAY, 7)
    assert (found.day, found.energy_wh, found.usual_wh) == (party, 11_400, 4_800)
    assert found.hours == "19:00 to 22:00"


def test_nothing_is_usual_in_the_first_week():
    assert unusual_days(history(6, lambda at: (at.day * 100, 0)), TODAY, 7) == []


def test_a_forecast_beats_the_week_before_where_days_are_alike():
    chance = random.Random(7)
    home = history(40, lambda at: (at.hour * 10 + chance.randrange(100), 0))
    found = forecast(home, Direction.IMPORT, NOON_S)
    assert found is not None
    assert found.rule == "a mean of recent days"
    assert found.error_wh < 0.9 * found.naive_error_wh
    assert len(found.energy_wh) == 96


def test_a_forecast_knows_weekends():
    found = forecast(
        history(30, lambda at: (500 if at.weekday() == 3 else 50, 0)), Direction.IMPORT, NOON_S
    )
    assert found is not None
    assert found.rule == "a week ago"
    assert found.energy_wh == [50] * 48 + [500] * 48


def test_a_forecast_looks_at_nothing_that_comes_later():
    home = slots(20, lambda at: (at.hour, at.hour))
    later = [SlotEnergy(NOON_S + n * 900, 9999, 9999, Quality.MEASURED) for n in range(96)]
    both = [
        forecast(History(known, UTC, LENGTH_S), Direction.IMPORT, NOON_S)
        for known in (home, home + later)
    ]
    assert both[0] == both[1]


def test_a_day_on_which_clocks_change():
    zone = ZoneInfo("Europe/Vienna")
    start_s = int(datetime(2026, 10, 25, tzinfo=zone).timestamp())
    energies = [SlotEnergy(start_s + n * 900, 1, 0, Quality.MEASURED) for n in range(100)]
    days = History(energies, zone, LENGTH_S)
    assert days.whole_days() == [date(2026, 10, 25)]


PRICE = SlotPrice(0, 300_000, 80_000, 20_000, 180_000, 4000, 1000, 1000)
"""A quarter of what members took came from members."""


def test_money_of_a_slot():
    taken = costs_of([SlotEnergy(0, 4000, 0, Quality.MEASURED)], {0: PRICE})
    # 1 kWh from members for 0.18 and 0.02 of fee, 3 kWh for 0.30
    assert taken == pytest.approx((1.10, 0, 0.10, 1000))
    given = costs_of([SlotEnergy(0, 0, 1000, Quality.MEASURED)], {0: PRICE})
    assert given == pytest.approx((0, 0.18, 0.10, 1000))


def test_a_load_goes_where_the_sun_is():
    prices = OwnPrices(retail=30, feed_in=10)
    expected = [
        SlotEnergy(n * 900, 0, 500 if 8 <= n < 12 else 0, Quality.ESTIMATED) for n in range(16)
    ]
    found = best_time(2000, 4, expected, {n * 900: prices.of_slot(n * 900) for n in range(16)})
    assert found is not None
    assert (found.start_s, found.end_s) == (8 * 900, 12 * 900)
    assert found.saved == pytest.approx(0.40)


def told(*watts, least_w=1500):
    """Power each ten seconds, + taken, - fed in -> whether there is a surplus, each time."""
    surplus, totals, found = Surplus(least_w), dict.fromkeys(Direction, 0.0), []
    for number, power_w in enumerate(watts):
        way = Direction.IMPORT if power_w > 0 else Direction.EXPORT
        totals[way] += abs(power_w) / 360
        found.append(surplus.take(number * 10_000, totals))
    return found


def test_a_boiler_does_not_switch_itself_off():
    """2000 W are fed in; then a boiler of 1900 W takes most of it, then clouds come."""
    seen = told(*[-2000] * 10, *[-100] * 30, *[1800] * 20)
    assert seen[:3] == [False] * 3
    assert all(seen[4:40])
    assert seen[-1] is False


def test_a_gap_ends_a_surplus():
    surplus = Surplus(1500)
    for at_s, export_wh in ((0, 0), (60, 100)):
        surplus.take(at_s * 1000, {Direction.EXPORT: export_wh})
    assert surplus.now
    assert surplus.take(3_600_000, {Direction.EXPORT: 9000}) is False
