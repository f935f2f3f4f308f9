"""Analysis of a household: base load, unusual days, forecasts, costs and surplus."""

import random
from datetime import UTC, date, datetime
from types import SimpleNamespace
from zoneinfo import ZoneInfo

import pytest
from msgspec.structs import replace
from tests.support.timetables import TERMS
from tests.unit.apps.meter.home import LENGTH_S, NOON_S, history, slots

from gridpact.apps.meter.baseload import estimate_base_load, find_unusual_days
from gridpact.apps.meter.costs import compute_costs, find_cheapest_time
from gridpact.apps.meter.overview import compute_overview
from gridpact.apps.meter.prices import OwnPrices, SlotPrice, list_window_prices
from gridpact.apps.meter.surplus import Surplus
from gridpact.community.tariffs.window_notation import parse_time_of_day
from gridpact.core.model import Quality
from gridpact.ledger.rules.terms import TermsHistory
from gridpact.operations.agents.forecast import forecast
from gridpact.operations.agents.history import Direction, History, SlotEnergy

TODAY = date(2026, 6, 3)


def test_standby_is_the_quietest_hour_of_the_night():
    """The household draws 168 W all night, but only 60 W from two to three o'clock."""
    result = estimate_base_load(history(10, lambda at: (15 if at.hour == 2 else 42, 0)), TODAY)
    assert result is not None
    assert (result.base_w, result.standby_w, result.nights) == (146, 60, 10)


def test_unusual_day_is_reported_with_its_hours():
    party = date(2026, 5, 31)

    def energy(at):
        return (600 if at.date() == party and 19 <= at.hour < 22 else 50, 0)

    (result,) = find_unusual_days(history(30, energy), TODAY, 7)
    assert (result.day, result.energy_wh, result.usual_wh) == (party, 11_400, 4_800)
    assert result.hours == "19:00 to 22:00"


def test_no_day_is_unusual_in_the_first_week():
    assert find_unusual_days(history(6, lambda at: (at.day * 100, 0)), TODAY, 7) == []


def test_mean_beats_the_naive_forecast_for_similar_days():
    rng = random.Random(7)
    home = history(40, lambda at: (at.hour * 10 + rng.randrange(100), 0))
    result = forecast(home, Direction.IMPORT, NOON_S)
    assert result is not None
    assert result.rule == "a mean of recent days"
    assert result.error_wh < 0.9 * result.naive_error_wh
    assert len(result.energy_wh) == 96


def test_forecast_follows_a_weekly_pattern():
    result = forecast(
        history(30, lambda at: (500 if at.weekday() == 3 else 50, 0)), Direction.IMPORT, NOON_S
    )
    assert result is not None
    assert result.rule == "last week"
    assert result.energy_wh == [50] * 48 + [500] * 48


def test_forecast_ignores_later_data():
    home = slots(20, lambda at: (at.hour, at.hour))
    later = [SlotEnergy(NOON_S + n * 900, 9999, 9999, Quality.MEASURED) for n in range(96)]
    both = [
        forecast(History(known, UTC, LENGTH_S), Direction.IMPORT, NOON_S)
        for known in (home, home + later)
    ]
    assert both[0] == both[1]


def test_day_with_a_clock_change_is_complete():
    zone = ZoneInfo("Europe/Vienna")
    start_s = int(datetime(2026, 10, 25, tzinfo=zone).timestamp())
    energies = [SlotEnergy(start_s + n * 900, 1, 0, Quality.MEASURED) for n in range(100)]
    days = History(energies, zone, LENGTH_S)
    assert days.complete_days() == [date(2026, 10, 25)]


PRICE = SlotPrice(0, 300_000, 80_000, 20_000, 180_000, 4000, 1000, 1000)
"""A quarter of the members' import was shared within the community."""


def test_costs_and_revenue_of_a_slot():
    importing = compute_costs([SlotEnergy(0, 4000, 0, Quality.MEASURED)], {0: PRICE})
    # 1 kWh from members for 0.18 and 0.02 of fee, 3 kWh for 0.30
    assert importing == pytest.approx((1.10, 0, 0.10, 1000))
    exporting = compute_costs([SlotEnergy(0, 0, 1000, Quality.MEASURED)], {0: PRICE})
    assert exporting == pytest.approx((0, 0.18, 0.10, 1000))


def test_load_is_shifted_into_the_surplus():
    prices = OwnPrices(retail=30, feed_in=10)
    expected = [
        SlotEnergy(n * 900, 0, 500 if 8 <= n < 12 else 0, Quality.ESTIMATED) for n in range(16)
    ]
    result = find_cheapest_time(
        2000, 4, expected, {n * 900: prices.for_slot(n * 900) for n in range(16)}
    )
    assert result is not None
    assert (result.start_s, result.end_s) == (8 * 900, 12 * 900)
    assert result.saved == pytest.approx(0.40)


def simulate_surplus(*watts, threshold_w=1500):
    """Return the surplus signal for a power every ten seconds; import is positive."""
    surplus, totals, signals = Surplus(threshold_w), dict.fromkeys(Direction, 0.0), []
    for index, power_w in enumerate(watts):
        totals[Direction.IMPORT if power_w > 0 else Direction.EXPORT] += abs(power_w) / 360
        surplus.record(index * 10_000, totals)
        signals.append(surplus.is_on(index * 10_000))
    return signals


def test_boiler_does_not_switch_itself_off():
    """2000 W are fed in; then a boiler of 1900 W takes most of it, then clouds come."""
    signals = simulate_surplus(*[-2000] * 10, *[-100] * 30, *[1800] * 20)
    assert signals[:3] == [False] * 3
    assert all(signals[4:40])
    assert signals[-1] is False


def test_surplus_ends_when_the_meter_falls_silent():
    surplus = Surplus(1500)
    for at_s, export_wh in ((0, 0), (60, 100)):
        surplus.record(at_s * 1000, {Direction.EXPORT: export_wh})
    assert [surplus.is_on(at_s * 1000) for at_s in (60, 180, 181)] == [True, True, False]
    surplus.record(3_600_000, {Direction.EXPORT: 9000})
    assert not surplus.is_on(3_600_000)


def test_surplus_ends_when_a_gateway_repeats_old_values():
    signals = simulate_surplus(*[-2000] * 10, *[0] * 40)
    assert all(signals[4:39])
    assert not any(signals[39:])


def test_the_best_time_follows_a_window_that_yesterday_lacked():
    """Tomorrow is a Thursday, on which the two hours from 3 o'clock are cheap."""
    windows = parse_time_of_day("03:00-05:00 thu retail=20", "UTC", TODAY, 200)
    terms = replace(TERMS, retail_micro_per_kwh=320_000).extend(time_of_day=windows)
    starts = range(NOON_S, NOON_S + 86_400, LENGTH_S)
    past = slots(10, lambda _: (100, 0))
    prices = [SlotPrice(slot.start_s, 320_000, 80_000, need_wh=500) for slot in past]
    prices += list_window_prices(TermsHistory([terms]), starts)
    store = SimpleNamespace(
        since=lambda _: [SimpleNamespace(energy=slot) for slot in past],
        prices=lambda _: prices,
        count_waiting=lambda: 0,
    )
    shift = compute_overview(store, OwnPrices(), UTC, LENGTH_S, NOON_S).load_shift
    assert shift == (NOON_S + 15 * 3600, NOON_S + 17 * 3600, pytest.approx(0.24))
