"""The best time to use power, from the forecast of the next 24 hours."""

from __future__ import annotations

from datetime import datetime, timedelta
from typing import NamedTuple

from gridpact.apps.web.charts.plot import Plot, choose_ticks
from gridpact.apps.web.data.forecast import AGE_DAYS_MAX, ForecastHour, forecast
from gridpact.apps.web.request_context import RequestContext
from gridpact.core.text.formatting import get_price_unit
from gridpact.core.text.translation import Message, Money
from gridpact.core.units import MICRO_PER_CENT, money_nano

HOURS_SHOWN = 10
"""Number of bars that fit on a phone with their prices."""
WASH_WH = 2000


class BestTime(NamedTuple):
    """A recommendation with the expected prices around it."""

    headline: Message
    advice: Message
    plot: Plot
    days: int
    """Number of days on which the forecast is based."""
    has_plant: bool


def find_best_time(context: RequestContext) -> BestTime | None:
    """Return the signed-in member's recommendation; None without enough recent readings."""
    if (expected := forecast(context.folder, context.now, context.member)) is None:
        return None
    since = context.today - timedelta(AGE_DAYS_MAX)
    has_plant = (
        context.folder.history.sum_member(context.member, since, context.today).export_wh > 0
    )
    hours, best = expected.hours, expected.best
    if not best:
        advice = Message("Prices are expected to stay about the same for the next 24 hours.")
        plot = _draw(context, hours[:HOURS_SHOWN], best)
        return BestTime(Message("Any time"), advice, plot, expected.days, has_plant)
    start, end = _format_time(context, best[0].start_s), _format_time(context, best[-1].end_s)
    headline = Message("Tomorrow, {start} to {end}", start=start, end=end)
    if best[0] == hours[0]:
        headline = Message("Now until {end}", end=end)
    elif datetime.fromtimestamp(best[0].start_s, context.now.tzinfo).date() == context.today:
        headline = Message("Today, {start} to {end}", start=start, end=end)
    first = min(max(0, hours.index(best[0]) - 2), len(hours) - HOURS_SHOWN)
    shown = hours[first : first + HOURS_SHOWN]
    cheap, dear = min(best, key=_get_price), max(shown, key=_get_price)
    if dear in best:
        dear = max(hours, key=_get_price)
    advice = Message(
        "A wash of 2 kWh costs about {amount} less at {cheap} than at {dear}.",
        amount=Money(
            money_nano(_get_price(dear) - _get_price(cheap), WASH_WH), context.site.currency
        ),
        cheap=_format_time(context, cheap.start_s),
        dear=_format_time(context, dear.start_s),
    )
    return BestTime(headline, advice, _draw(context, shown, best), expected.days, has_plant)


def _get_price(hour: ForecastHour) -> int:
    return hour.price_micro_per_kwh


def _format_time(context: RequestContext, time_s: int) -> str:
    return context.translator.format_time(datetime.fromtimestamp(time_s, context.now.tzinfo))


def _draw(context: RequestContext, hours: list[ForecastHour], best: list[ForecastHour]) -> Plot:
    translator, unit = context.translator, get_price_unit(context.site.currency)
    times = [_format_time(context, hour.start_s) for hour in hours]
    cents = [_get_price(hour) / MICRO_PER_CENT for hour in hours]
    texts = [translator.format_fraction(_get_price(hour), MICRO_PER_CENT, 0) for hour in hours]
    title = translator.gettext("{unit}, expected, with network fee", unit=unit)
    values = ", ".join(f"{time} {text}" for time, text in zip(times, texts, strict=True))
    y_ticks = choose_ticks(min(0, *cents), max(cents), 2)
    x_ticks = list(enumerate(times))[::2]
    plot = Plot(f"{title}: {values}", title, (-0.5, len(hours) - 0.5), y_ticks, x_ticks, height=72)
    for index, hour in enumerate(hours):
        value = cents[index]
        plot.add_stack(index, [(value, "f-community" if hour in best else "f-grid")], width=0.86)
        if plot.scale_y(0) - plot.scale_y(value) >= 18:  # the bar is tall enough for its label
            style = "on-community" if hour in best else "tag"
            plot.add_label((index, value), texts[index], style, offset=(0, 14))
        else:
            plot.add_label((index, max(0, value)), texts[index])
    return plot
