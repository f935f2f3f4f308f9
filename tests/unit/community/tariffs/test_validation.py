"""Prices and fees are rejected just beyond their limits, each with its key."""

from datetime import date

import pytest

from gridpact.community.invoicing.tax_profile import get_shipped_profile
from gridpact.community.tariffs.fees import Fee
from gridpact.community.tariffs.prices import Prices
from gridpact.community.tariffs.time_of_day import TimePrice
from gridpact.community.tariffs.validation import check_tariffs

MAY, JUNE, JULY = (date(2026, month, 1) for month in (5, 6, 7))


def list_faulty_keys(tariffs=None, time_of_day=None, fees=None, **prices):
    common = Prices(**{"shared": 12, "delivered": 10, "retail": 30, "feed_in": 5} | prices)
    tables = tariffs or {}, time_of_day or {}, fees or {}
    return [key for key, _ in check_tariffs(common, *tables, get_shipped_profile("AT"))]


@pytest.mark.parametrize("excess", [0, 0.01])
def test_the_highest_step_of_each_price_and_fee_must_be_within_its_limit(excess):
    price, fee = {MAY: 1, JUNE: 200 + excess}, {JUNE: 1000 + excess}
    names = ("shared", "delivered", "retail", "feed_in", "network_fee")
    keys = list_faulty_keys(
        {"social": 200 + excess},
        {"noon": TimePrice("10:00-14:00", price, 1)},
        {"levy": Fee("Levy", "once", fee)},
        fee_per_month=fee,
        **dict.fromkeys(names, price),
    )
    others = ["tariffs.social", "prices.fee_per_month", "fees.levy", "time_of_day.noon"]
    assert keys == ([*(f"prices.{name}" for name in names), *others] if excess else [])


@pytest.mark.parametrize(
    ("shared", "delivered", "keys"),
    [
        (12, 12, []),
        (12, 12.0001, [""]),
        ({MAY: 12, JULY: 14}, {MAY: 10, JUNE: 13}, ["2026-06-01"]),
        ({MAY: 12, JULY: 9}, 10, ["2026-07-01"]),
    ],
)
def test_producers_get_no_more_than_consumers_pay_on_any_day(shared, delivered, keys):
    assert list_faulty_keys(shared=shared, delivered=delivered) == keys


@pytest.mark.parametrize(
    ("price", "keys"),
    [
        (TimePrice("10:00-14:00", {JUNE: 8}, 8, last_day=JUNE), []),
        (TimePrice("10:00-14:00", {JUNE: 8}, 8, last_day=date(2026, 5, 31)), ["time_of_day.noon"]),
        (TimePrice("10:00-10:00", {JUNE: 8}, 8), ["time_of_day.noon"]),
        (TimePrice("10:00-14:00", {JUNE: 8}, {MAY: 9, JUNE: 8}), []),
        (TimePrice("10:00-14:00", {JUNE: 8}, 9), ["time_of_day.noon, 2026-06-01"]),
        (TimePrice("10:00-14:00", {MAY: 8}, {MAY: 8, JULY: 9}), ["time_of_day.noon, 2026-07-01"]),
    ],
)
def test_a_price_by_time_of_day_is_checked_from_its_first_day(price, keys):
    assert list_faulty_keys(time_of_day={"noon": price}) == keys
