"""The best windows of the expected prices, their sentences and their chart."""

from dataclasses import replace
from datetime import datetime
from zoneinfo import ZoneInfo

import pytest

from gridpact.apps.web.data.forecast import ForecastHour
from gridpact.apps.web.member.best_time import PriceCurve
from gridpact.apps.web.member.time_axis import TimeAxis
from gridpact.core.text.translation import Translator

SUNNY_DAY = [21, 22, 22, 25, 28, *[32] * 11, 30, 28, 27, 25, 24, 22, 22, 22]
"""Cents per kWh from 14:00."""


def build_curve(cents, now="2026-06-26T14:20", currency="EUR", *, is_sale=False):
    moment = datetime.fromisoformat(now).replace(tzinfo=ZoneInfo("Europe/Vienna"))
    axis = TimeAxis(moment, Translator("en", currency=currency))
    hours = [
        ForecastHour(at_s, at_s + 3600, None, 0, micro, 0, export_micro_per_kwh=micro)
        for at_s, micro in zip(
            range(*axis.bounds, 3600), (round(price * 10_000) for price in cents), strict=True
        )
    ]
    return PriceCurve(axis, hours, is_sale)


def test_the_grids_prices_alone_recommend_no_time():
    curve = build_curve(SUNNY_DAY)
    assert curve.advice
    curve = replace(curve, is_forecast=False)
    assert (curve.windows, curve.advice) == ([], None)


def list_labels(curve):
    marks = curve.draw().marks
    return [mark.text.replace("\xa0", " ") for mark in marks if mark.kind == "label"]


def list_bars(curve, style):
    return [mark.attributes for mark in curve.draw().marks if mark.attributes["class"] == style]


def test_both_cheap_windows_are_named_and_drawn():
    curve = build_curve(SUNNY_DAY)
    assert curve.windows == [range(3), range(21, 24)]
    assert curve.headline.parameters == {"end": "17:00"}
    assert curve.sequel.parameters == {"start": "11:00", "end": "14:00"}
    assert curve.advice.parameters["amount"].amount_nano == 220_000_000
    assert (len(list_bars(curve, "f-community")), len(list_bars(curve, "f-grid"))) == (6, 18)
    assert list_labels(curve) == ["Best", "22 ct", "Best", "22 ct", "32 ct at night"]


def test_a_seller_gets_the_highest_prices():
    curve = build_curve(SUNNY_DAY, is_sale=True)
    assert curve.windows == [range(5, 16)]
    assert curve.headline.parameters == {"start": "19:00", "end": "06:00"}
    assert (curve.sequel, curve.advice) == (None, None)
    assert list_labels(curve) == ["Best", "32 ct", "21 ct"]


@pytest.mark.parametrize(
    ("cents", "label"),
    [([32] * 24, "32.0 ct"), ([0] * 24, "0.0 ct"), ([-2, -2.8] * 12, "\N{MINUS SIGN}2.4 ct")],
)
def test_flat_prices_have_no_best_time(cents, label):
    curve = build_curve(cents)
    assert (curve.windows, curve.advice, list_labels(curve)) == ([], None, [label])


@pytest.mark.parametrize(
    ("cents", "is_sale", "differs"),
    [([32] * 24, False, True), ([8] * 24, True, False), (SUNNY_DAY, False, False)],
)
def test_a_plant_decides_the_best_time_only_at_flat_buying_prices(cents, is_sale, differs):
    curve = build_curve(cents, is_sale=is_sale)
    with_plant, render = replace(curve, has_plant=True), curve.axis.translator.render
    assert (render(with_plant.headline) != render(curve.headline)) == differs


def test_negative_prices_hang_below_zero_inside_the_chart():
    curve = build_curve([-5] * 2 + [8] * 22, is_sale=True)
    plot, bars = curve.draw(), list_bars(curve, "f-grid")
    assert [bar["y"] for bar in bars] == [plot.scale_y(0)] * 2
    assert bars[0]["y"] + float(bars[0]["height"]) == pytest.approx(plot.height, abs=0.1)
    assert curve.advice is not None


@pytest.mark.parametrize(("currency", "label"), [("CHF", "22 Rp."), ("SEK", "22")])
def test_labels_have_the_currencys_coin(currency, label):
    assert list_labels(build_curve(SUNNY_DAY, currency=currency))[1] == label


@pytest.mark.parametrize(
    ("now", "start", "end", "ticks"),
    [
        ("2026-03-28T20:00", "03:00", "04:00", {0: "Now", 4: "00:00", 9: "06:00"}),
        ("2026-10-24T20:00", "02:00 CEST", "02:00 CET", {0: "Now", 4: "00:00", 11: "06:00"}),
    ],
)
def test_a_clock_change_moves_the_times(now, start, end, ticks):
    curve = build_curve([30] * 6 + [10] + [30] * 17, now)
    times = {name: text.replace("\xa0", " ") for name, text in curve.headline.parameters.items()}
    assert times == {"start": start, "end": end}
    first_s = curve.axis.bounds[0]
    assert {(at_s - first_s) // 3600: text for at_s, text in curve.axis.ticks[:3]} == ticks
