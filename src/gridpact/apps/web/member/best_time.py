"""The best times to use power and to sell it, with the chart of the next 24 hours' prices."""

from collections.abc import Sequence
from dataclasses import dataclass
from datetime import timedelta
from itertools import groupby
from typing import NamedTuple

from gridpact.apps.web.charts.plot import Plot, choose_ticks
from gridpact.apps.web.data.forecast import (
    ForecastHour,
    forecast,
    list_cheapest_windows,
)
from gridpact.apps.web.framework.request_context import RequestContext
from gridpact.apps.web.member.time_axis import TimeAxis
from gridpact.community.views.energy_history.visible_days import AGE_DAYS_MAX
from gridpact.core.text.formatting import NO_BREAK, get_price_unit
from gridpact.core.text.translation import Message, Money
from gridpact.core.units import MICRO_PER_CENT, money_nano

WASH_WH = 2000
_HEIGHT, _HEADROOM_PX = 160, 36
"""The chart's height, and the part of it above the highest bar, for the labels of a window."""
_WHOLE_CENTS_SPREAD_MIN = 3 * MICRO_PER_CENT
"""Range of prices from which whole cents tell the best hours from the others."""
_NIGHT_HOURS = (22, 23, 0, 1, 2, 3, 4)


@dataclass(frozen=True, slots=True)
class PriceCurve:
    """The expected prices of buying or of selling, for each hour of the axis."""

    axis: TimeAxis
    hours: Sequence[ForecastHour]
    is_sale: bool = False
    has_plant: bool = False
    """Whether the member has fed in recently."""
    is_forecast: bool = True
    """False if the prices are only the grid's, whose cheapest hours may be those without sun."""
    lacks_vat: bool = False

    @property
    def prices(self) -> list[int]:
        """The prices in micro-currency per kWh."""
        if self.is_sale:
            return [hour.export_micro_per_kwh for hour in self.hours]
        return [hour.price_micro_per_kwh for hour in self.hours]

    @property
    def windows(self) -> list[range]:
        """The indices of each run of best hours; empty if prices hardly differ."""
        if not self.is_forecast:
            return []
        return list_cheapest_windows([-price if self.is_sale else price for price in self.prices])

    @property
    def headline(self) -> Message:
        """The first of the best windows."""
        if not self.windows:
            return Message("During your surplus") if self._favours_surplus else Message("Any time")
        return self.axis.announce(*self._get_span(self.windows[0]))

    @property
    def sequel(self) -> Message | None:
        """The second of the best windows, or the reason why there is none at all."""
        if not self.windows and self._favours_surplus:
            return Message(
                "Power from your own plant is cheapest. Bought power is expected to cost about the "
                "same for the next 24 hours."
            )
        if not self.windows:
            return Message("Prices are expected to stay about the same for the next 24 hours.")
        if len(self.windows) == 1:
            return None
        start_s, end_s = self._get_span(self.windows[1])
        start, end = self.axis.format_time(start_s), self.axis.format_time(end_s)
        if self.axis.is_today(start_s):
            return Message("Again today, {start} to {end}", start=start, end=end)
        return Message("Again tomorrow, {start} to {end}", start=start, end=end)

    @property
    def advice(self) -> Message | None:
        """An example of the saving, or for a sale a warning of negative prices."""
        prices = self.prices
        if self.is_sale:
            is_costly = min(prices) < 0
            return (
                Message("At a negative price, feeding in costs you money.") if is_costly else None
            )
        if not self.windows:
            return None
        cheap, dear = min(self.windows[0], key=prices.__getitem__), prices.index(max(prices))
        saving_nano = money_nano(prices[dear] - prices[cheap], WASH_WH)
        return Message(
            "A wash of 2 kWh costs about {amount} less at {cheap} than at {dear}.",
            amount=Money(saving_nano, self.axis.translator.currency),
            cheap=self.axis.format_time(self.hours[cheap].start_s),
            dear=self.axis.format_time(self.hours[dear].start_s),
        )

    def draw(self) -> Plot:
        """Draw a bar for each hour, with the mean price of each window and the worst price."""
        translator, prices, windows = self.axis.translator, self.prices, self.windows
        unit = get_price_unit(translator.currency)
        title = translator.gettext("{unit}, expected, with fee and any VAT", unit=unit)
        if self.is_sale or self.lacks_vat:
            title = translator.gettext("{unit}, expected, without VAT", unit=unit)
        tips = [
            f"{self.axis.format_time(hour.start_s)} {self._format_price(price, 1)}"
            for hour, price in zip(self.hours, prices, strict=True)
        ]
        cents = [price / MICRO_PER_CENT for price in prices]
        low, high = min(0, *cents), max(0, *cents)
        high += ((high - low) or 1) * _HEADROOM_PX / (_HEIGHT - _HEADROOM_PX)
        ticks = [tick for tick in choose_ticks(low, high, 5) if low <= tick <= high]
        description, bounds = f"{title}: {', '.join(tips)}", self.axis.bounds
        plot = Plot(
            description, title, bounds, ticks, self.axis.ticks, _HEIGHT, y_range=(low, high)
        )
        colour = "solar" if self.is_sale else "community"
        for window in windows:
            span = self._get_span(window)
            plot.add_bar(span, (low, high), f"f-{colour}-soft")
            best = translator.gettext("Best", context="time")
            plot.add_label((sum(span) / 2, high), best, f"tag t-{colour}", offset=(0, 14))
            self._label_run(plot, window, self._format_mean(window), f"tag halo t-{colour}")
        for index, hour in enumerate(self.hours):
            style = f"f-{colour}" if any(index in window for window in windows) else "f-grid"
            centre_s, length_s = (hour.start_s + hour.end_s) / 2, hour.end_s - hour.start_s
            plot.add_stack(centre_s, [(cents[index], style)], tips[index], 0.8 * length_s)
        worst = self._find_worst_run()
        text = self._format_mean(worst)
        if windows and self.axis.localize(sum(self._get_span(worst)) // 2).hour in _NIGHT_HOURS:
            text = translator.gettext("{price} at night", price=text)
        self._label_run(plot, worst, text, "tag halo")
        return plot

    @property
    def _favours_surplus(self) -> bool:
        # The curve has only the price of bought power. Own power costs just the lost sale.
        return self.has_plant and not self.is_sale

    def _get_span(self, run: range) -> tuple[int, int]:
        return self.hours[run[0]].start_s, self.hours[run[-1]].end_s

    def _find_worst_run(self) -> range:
        """Return the longest run of hours whose price is shown as the worst; all if it is flat."""
        if self.is_forecast and not self.windows:
            return range(len(self.hours))
        worst = self._format_price(min(self.prices) if self.is_sale else max(self.prices))
        groups = groupby(enumerate(self.prices), lambda pair: self._format_price(pair[1]))
        run = max((list(pairs) for text, pairs in groups if text == worst), key=len)
        return range(run[0][0], run[-1][0] + 1)

    def _label_run(self, plot: Plot, run: range, text: str, style: str) -> None:
        top = max(0, *self.prices[run.start : run.stop]) / MICRO_PER_CENT
        plot.add_label((sum(self._get_span(run)) / 2, top), text, style)

    def _format_mean(self, run: range) -> str:
        return self._format_price(round(sum(self.prices[run.start : run.stop]) / len(run)))

    def _format_price(self, price_micro_per_kwh: int, digits: int = 0) -> str:
        translator = self.axis.translator
        if max(self.prices) - min(self.prices) < _WHOLE_CENTS_SPREAD_MIN:
            digits = 1
        number = translator.format_fraction(price_micro_per_kwh, MICRO_PER_CENT, digits)
        coin, _, energy = get_price_unit(translator.currency).partition("/")
        # A currency without a name for its hundredths has prices per 100 kWh.
        return f"{number}{NO_BREAK}{coin}" if energy == "kWh" else number


class BestTime(NamedTuple):
    """The recommendation on a member's start page."""

    curve: PriceCurve
    days: int
    """Number of days on which the forecast is based."""


def find_best_time(context: RequestContext) -> BestTime | None:
    """Return the signed-in member's recommendation; None without enough recent readings."""
    if (expected := forecast(context.folder, context.now, context.member)) is None:
        return None
    since = context.today - timedelta(AGE_DAYS_MAX)
    sums = context.folder.history.sum_member(context.member, since, context.today)
    axis = TimeAxis(context.now, context.translator)
    lacks_vat = context.folder.lacks_office
    curve = PriceCurve(axis, expected.hours, has_plant=sums.export_wh > 0, lacks_vat=lacks_vat)
    return BestTime(curve, expected.days)
