"""The charts of the suggested price and of the grid's peak."""

from dataclasses import replace

from gridpact.apps.web.charts.plot import Plot, choose_ticks
from gridpact.apps.web.market import charts
from gridpact.apps.web.market.day import MarketDay
from gridpact.apps.web.market.details import Details
from gridpact.apps.web.market.grid_peak import GridPeak
from gridpact.apps.web.market.suggestion import DearHours
from gridpact.core.text.translation import Translator
from gridpact.core.units import W_PER_KW

HEIGHT = 200


def plot_request_cards(
    day: MarketDay, details: Details, translator: Translator, unit: str
) -> dict[str, Plot]:
    """Draw the charts of the cards that have data, by the name of the card."""
    plots = {}
    if details.suggestion:
        # The suggested price follows the trades, not the mean with energy that is shared later.
        trades = replace(day, exchanges=day.contracted)
        plots["suggestion"] = charts.plot_prices(trades, (), translator, unit, HEIGHT)
        _shade_dear_hours(plots["suggestion"], details.suggestion.dear, translator)
    if details.peak:
        plots["peak"] = _plot_peak(details.peak, translator)
        _shade_dear_hours(plots["peak"], details.peak.dear, translator)
    return plots


def _plot_peak(peak: GridPeak, translator: Translator) -> Plot:
    text = translator.gettext("Power from the grid over the day, with and without the market.")
    y_ticks = choose_ticks(0, max(*peak.without_market_w, *peak.with_market_w) / W_PER_KW)
    plot = Plot(
        text, "kW", peak.day.span_s, y_ticks, charts.list_day_ticks(peak.day, translator), HEIGHT
    )
    for powers_w, style in ((peak.without_market_w, "f-grid"), (peak.with_market_w, "l-community")):
        line = [
            (time_s, power_w / W_PER_KW)
            for slot, power_w in zip(peak.day.measured, powers_w, strict=True)
            for time_s in (slot.start_s, slot.end_s)
        ]
        plot.add_path([(line[0][0], 0), *line, (line[-1][0], 0)], style)
    return plot


def _shade_dear_hours(plot: Plot, dear: DearHours | None, translator: Translator) -> None:
    if dear is not None:
        low, high = float(plot.y_ticks[0]), float(plot.y_ticks[-1])
        plot.add_bar((dear.start_s, dear.end_s), (low, high), "f-solar-soft")
        plot.marks.insert(0, plot.marks.pop())  # The shade lies behind the lines.
        text = translator.gettext("Expensive hours")
        plot.add_label(((dear.start_s + dear.end_s) / 2, high), text, "tag halo t-solar")
