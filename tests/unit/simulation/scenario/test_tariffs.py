"""Every slot gets the prices that a customer would expect from the local clock and calendar."""

from datetime import UTC, datetime
from pathlib import Path

import pytest
from hypothesis import given
from hypothesis import strategies as st

from gridpact.core.errors import InputError
from gridpact.core.model import Slot, Tariff, TariffWindow
from gridpact.core.registry import MARKETS, load, order_books
from gridpact.ledger.orderbook.rules import NO_BOOK
from gridpact.ledger.rules.genesis import Market
from gridpact.ledger.rules.interfaces import Mechanism
from gridpact.simulation.scenario import load_scenario, slot_prices
from gridpact.simulation.scenario.market_settings import settings_reader

ALL_DAYS = frozenset(range(7))
WORKING_DAYS = frozenset(range(5))
BASE = 300_000


def tariff(*windows: TariffWindow) -> Tariff:
    return Tariff(
        region="local",
        retail_micro_per_kwh=BASE,
        feed_in_micro_per_kwh=80_000,
        network_fee_micro_per_kwh=50_000,
        windows=windows,
    )


def window(days: frozenset[int], begin: str, end: str, retail: int) -> TariffWindow:
    def minute(clock: str) -> int:
        return int(clock[:2]) * 60 + int(clock[3:])

    return TariffWindow(days, minute(begin), minute(end), retail, 90_000)


def slot(utc: str) -> Slot:
    return Slot(int(datetime.fromisoformat(utc).replace(tzinfo=UTC).timestamp()), 900)


def retail(tariff: Tariff, utc: str, zone: str = "Europe/Berlin") -> int:
    return slot_prices(tariff, zone, slot(utc)).retail_micro_per_kwh


def retail_of_day(tariff: Tariff, start_utc: str, hours: int, zone: str) -> list[int]:
    """Retail price of each hour of a local day, in thousands."""
    start_s = slot(start_utc).start_s
    prices = [slot_prices(tariff, zone, Slot(start_s + h * 3600, 3600)) for h in range(hours)]
    return [price.retail_micro_per_kwh // 1000 for price in prices]


EVENING = window(WORKING_DAYS, "17:00", "20:00", 400_000)


@pytest.mark.parametrize(
    ("utc", "expected"),
    [
        ("2016-06-09T14:45", BASE),  # 16:45 on a Thursday
        ("2016-06-09T15:00", 400_000),  # 17:00
        ("2016-06-09T17:45", 400_000),  # 19:45
        ("2016-06-09T18:00", BASE),  # 20:00
        ("2016-06-11T15:00", BASE),  # 17:00 on a Saturday
        ("2016-01-07T16:00", 400_000),  # 17:00 in winter
    ],
)
def test_window_holds_by_local_time(utc: str, expected: int) -> None:
    assert retail(tariff(EVENING), utc) == expected


def test_window_sets_all_but_the_fee() -> None:
    prices = slot_prices(tariff(EVENING), "Europe/Berlin", slot("2016-06-09T15:00"))
    assert prices.feed_in_micro_per_kwh == 90_000
    assert prices.network_fee_micro_per_kwh == 50_000


def test_last_window_wins() -> None:
    peak = window(ALL_DAYS, "18:00", "19:00", 500_000)
    assert retail(tariff(EVENING, peak), "2016-06-09T16:00") == 500_000
    assert retail(tariff(peak, EVENING), "2016-06-09T16:00") == 400_000


def test_window_past_midnight_belongs_to_the_day_it_begins() -> None:
    friday_night = window(frozenset({4}), "22:00", "06:00", 200_000)
    zone = "+01:00"
    assert retail(tariff(friday_night), "2016-06-10T20:45", zone) == BASE
    assert retail(tariff(friday_night), "2016-06-10T21:00", zone) == 200_000  # Friday 22:00
    assert retail(tariff(friday_night), "2016-06-11T04:45", zone) == 200_000  # Saturday 05:45
    assert retail(tariff(friday_night), "2016-06-11T05:00", zone) == BASE
    assert retail(tariff(friday_night), "2016-06-10T04:45", zone) == BASE  # Friday 05:45
    assert retail(tariff(friday_night), "2016-06-11T21:00", zone) == BASE  # Saturday 22:00


def test_sunday_night_reaches_into_monday() -> None:
    sunday_night = window(frozenset({6}), "22:00", "06:00", 200_000)
    assert retail(tariff(sunday_night), "2016-06-13T04:45", "+01:00") == 200_000


def test_days_on_which_clocks_change() -> None:
    """Berlin 2016: 27 March has no 02:00-03:00, 30 October has it twice."""
    night = tariff(window(ALL_DAYS, "02:00", "03:00", 200_000))
    morning = tariff(window(ALL_DAYS, "03:00", "05:00", 200_000))
    spring, autumn = (
        ("2016-03-26T23:00", 23, "Europe/Berlin"),
        (
            "2016-10-29T22:00",
            25,
            "Europe/Berlin",
        ),
    )
    assert retail_of_day(night, *spring) == [300] * 23
    assert retail_of_day(night, *autumn) == [300] * 2 + [200] * 2 + [300] * 21
    assert retail_of_day(morning, *spring) == [300] * 2 + [200] * 2 + [300] * 19
    assert retail_of_day(morning, *autumn) == [300] * 4 + [200] * 2 + [300] * 19


@given(
    st.lists(
        st.builds(
            TariffWindow,
            st.frozensets(st.integers(0, 6), min_size=1),
            st.integers(0, 1439),
            st.integers(1, 1440),
            st.integers(200_000, 400_000),
            st.just(80_000),
        ),
        max_size=4,
    ),
    st.integers(0, 7 * 1440 - 1),
)
def test_agrees_with_marking_every_minute_of_a_week(windows: list[TariffWindow], at: int) -> None:
    """Reference implementation: mark each window minute by minute on a repeating week."""
    week = [BASE] * (7 * 1440)
    for tariff_window in windows:
        length = (tariff_window.to_minute - tariff_window.from_minute - 1) % 1440 + 1
        for day in tariff_window.days:
            for minute in range(length):
                week[(day * 1440 + tariff_window.from_minute + minute) % len(week)] = (
                    tariff_window.retail_micro_per_kwh
                )
    monday = datetime(2016, 6, 6, tzinfo=UTC)
    prices = slot_prices(tariff(*windows), "+00:00", Slot(int(monday.timestamp()) + at * 60, 60))
    assert prices.retail_micro_per_kwh == week[at]


@pytest.mark.parametrize(
    ("line", "expected"),
    [
        ("retail = 0.32", 320_000),
        ("retail = 1", 1_000_000),
        ("retail = 0.000001", "tariff.retail_micro_per_kwh: 1 micro-currency is 0.000001 per kWh"),
        ("retail_micro_per_kwh = 32", "did you mean 32 cents? Write retail = 0.32"),
        ("retail = 0.1234567", "tariff.retail: 0.1234567 is not allowed; allowed: a number from 0"),
        ("retail = 32", "tariff.retail: retail is 32 EUR per kWh. Did you mean cents? Write 0.32"),
        ("retail = 0,32", "write 0.32 with a point"),
        ("retail = nan", "tariff.retail: nan is not allowed"),
        ('retail = "0.32"', "tariff.retail: '0.32' is not allowed"),
        (
            "retail = 0.3\nretail_micro_per_kwh = 300_000",
            "sets the same value as retail",
        ),
        ("retial = 0.3", "tariff.retial: is not a known key; did you mean 'retail'?"),
    ],
)
def test_prices_in_units_of_currency(tmp_path: Path, line: str, expected: int | str) -> None:
    path = tmp_path / "s.toml"
    path.write_text(
        'version = 1\nname = "s"\ncurrency = "EUR"\ntime_zone = "Europe/Berlin"\n'
        f"first_day = 2016-06-09\n[tariff]\n{line}\nfeed_in = 0.08\nnetwork_fee = 0.05\n"
        '[profiles]\nsource = "simbench"\n'
    )
    if isinstance(expected, int):
        tariff = load_scenario(path).tariff
        assert tariff.retail_micro_per_kwh == expected
        assert tariff.feed_in_micro_per_kwh == 80_000
    else:
        with pytest.raises(InputError) as caught:
            load_scenario(path)
        assert expected in str(caught.value)


def test_prices_of_small_currencies_are_taken_as_they_are(tmp_path: Path) -> None:
    """A yen is worth less than a cent of a euro."""
    text = (
        'version = 1\nname = "s"\ncurrency = "EUR"\ntime_zone = "Asia/Tokyo"\n'
        "first_day = 2016-06-09\n[tariff]\nretail = 31\nfeed_in = 8\nnetwork_fee = 5\n"
        '[profiles]\nsource = "simbench"\n'
    )
    path = tmp_path / "s.toml"
    path.write_text(text.replace("EUR", "JPY"))
    assert load_scenario(path).tariff.retail_micro_per_kwh == 31_000_000
    path.write_text(text)
    with pytest.raises(InputError, match="feed_in is 8 EUR per kWh") as caught:
        load_scenario(path)
    assert len(caught.value.problems) == 3


@pytest.mark.parametrize("name", sorted(MARKETS.keys() - order_books().keys()))
def test_ledgers_take_the_prices_that_scenarios_may_have(name: str) -> None:
    mechanism: Mechanism = load(MARKETS[name].ledger)
    takes_any = mechanism.any_tariff(Market("m", 900, name, NO_BOOK))
    assert settings_reader(name).any_prices in (None, takes_any)
