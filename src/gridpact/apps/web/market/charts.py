"""The charts of the market page."""

from collections.abc import Callable, Iterable, Mapping, Sequence
from datetime import datetime, time
from itertools import groupby
from operator import attrgetter

from gridpact.apps.web.charts.labels import Anchor
from gridpact.apps.web.charts.plot import Plot, Point, choose_ticks
from gridpact.apps.web.data.forecast import ForecastHour
from gridpact.apps.web.market.day import Exchange, MarketDay
from gridpact.apps.web.market.details import Details
from gridpact.apps.web.market.grid import compute_power_w
from gridpact.apps.web.market.intensity import MG_PER_G, DayFactors
from gridpact.apps.web.market.privacy import Step
from gridpact.apps.web.market.reader import Curves
from gridpact.core.model import Side
from gridpact.core.text.translation import Translator
from gridpact.core.units import MICRO_PER_CENT, SECONDS_PER_HOUR, WH_PER_KWH

Series = Sequence[tuple[int, int, float | None]]
"""The start, end and value of each slot; None leaves a gap."""
SMALL, MEDIUM, LARGE = 176, 300, 420
"""Heights of a chart: in a small card, as the only one, and in place of the map."""


def plot_curves(
    curves: Curves, translator: Translator, unit: str, height: int = SMALL + 20
) -> Plot:
    """Draw supply and demand as steps, with the traded energy at its mean price."""
    result = curves.result
    lines = {side: _trace_steps(steps) for side, steps in curves.steps.items() if steps}
    points = [point for line in lines.values() for point in line]
    x_ticks = choose_ticks(0, max(x for x, _ in points))
    prices = [y for _, y in points]
    traded = translator.format_energy(result.energy_wh, 1)
    plot = Plot(
        translator.gettext("Supply and demand by price. {energy} were traded.", energy=traded),
        unit,
        (0, float(x_ticks[-1])),
        choose_ticks(min(0, *prices), 1.1 * max(prices)),
        [(float(tick), translator.format_number(tick)) for tick in x_ticks[:-1]],
        height,
    )
    plot.x_ticks = [*plot.x_ticks, (float(x_ticks[-1]), "kWh")]
    traded_kwh, price = result.energy_wh / WH_PER_KWH, _to_cents(result.price_micro_per_kwh)
    styles = {Side.BID: "community", Side.OFFER: "solar"}
    if price is not None:
        for side, line in lines.items():
            bound = max if side is Side.BID else min
            gain = [(min(x, traded_kwh), bound(y, price)) for x, y in line]
            plot.add_path([*gain, (traded_kwh, price), (0, price)], f"f-{styles[side]}-soft")
    for side, line in lines.items():
        plot.add_path(line, f"l-{styles[side]}")
    if bids := lines.get(Side.BID):
        count = len(curves.steps[Side.BID])
        text = translator.gettext("Demand: {count} bid", "Demand: {count} bids", count=count)
        text = translator.gettext("Demand") if curves.is_merged else text
        plot.add_label(bids[0], text, "tag halo t-community", "start", (4, -7))
    if offers := lines.get(Side.OFFER):
        count = len(curves.steps[Side.OFFER])
        text = translator.gettext("Supply: {count} offer", "Supply: {count} offers", count=count)
        text = translator.gettext("Supply") if curves.is_merged else text
        plot.add_label(offers[0], text, "tag halo t-solar", "start", (4, 16))
    if price is not None:
        plot.add_guide((0, price), (traded_kwh, price))
        bottom, top = ((traded_kwh, float(plot.y_ticks[end])) for end in (0, -1))
        plot.add_guide(bottom, top)
        plot.add_point((traded_kwh, price))
        # The curves can run anywhere, so only the space above the chart is sure to be free.
        plot.add_pill(top, f"{_format(translator, price, 1)} {unit} · {traded}")
    return plot


def plot_prices(
    day: MarketDay, expected: Sequence[ForecastHour], translator: Translator, unit: str, height: int
) -> Plot:
    """Draw the members' price between the retail and the feed-in tariff."""
    starts = list(day.tariffs)
    spans = list(zip(starts, [*starts[1:], day.span_s[1]], day.tariffs.values(), strict=True))
    retail = _trace_slots((a, b, t.retail_micro_per_kwh / MICRO_PER_CENT) for a, b, t in spans)
    feed_in = _trace_slots((a, b, t.feed_in_micro_per_kwh / MICRO_PER_CENT) for a, b, t in spans)
    prices = [(e.start_s, e.end_s, _to_cents(e.price_micro_per_kwh)) for e in day.exchanges]
    values = [y for _, y in retail + feed_in] + [y for _, _, y in prices if y is not None]
    high, low = (_format(translator, line[0][1], 1) for line in (retail, feed_in))
    description = translator.gettext(
        "The members' price over the day, between {feed_in} for feed-in and {retail} at retail.",
        feed_in=_format(translator, min(y for _, y in feed_in), 1),
        retail=_format(translator, max(y for _, y in retail), 1),
    )
    plot = _plot_day(day, description, unit, min(0, *values), 1.1 * max(values), translator, height)
    plot.add_path([*retail, *reversed(feed_in)], "f-grid-soft")
    for run in _split_at_gaps(prices):
        floor = [(x, y) for x, y in reversed(feed_in) if run[0][0] < x < run[-1][0]] or feed_in[:1]
        corners = [(run[-1][0], floor[0][1]), *floor[1:], (run[0][0], floor[-1][1])]
        plot.add_path([*run, *corners], "f-community gain")
    plot.add_path(retail, "l-grid")
    plot.add_path(feed_in, "l-grid")
    plot.add_label(
        retail[0],
        translator.gettext("Retail tariff {retail}", retail=high),
        "tag halo",
        "start",
        (4, -5),
    )
    plot.add_label(
        feed_in[0],
        translator.gettext("Feed-in tariff {feed_in}", feed_in=low),
        "tag halo",
        "start",
        (4, 14),
    )
    forecast = [(h.start_s, h.end_s, _to_cents(h.local_micro_per_kwh)) for h in expected]
    _add_series(plot, prices, forecast, translator, lambda price: _format(translator, price, 1))
    return plot


def plot_carbon(
    day: MarketDay,
    expected: Sequence[ForecastHour],
    factors: DayFactors,
    translator: Translator,
    height: int = SMALL,
) -> Plot:
    """Draw the carbon intensity of the members' consumption against the public grid's."""
    start_s, end_s = day.span_s
    step_s = factors.series.step_s if factors.series else end_s - start_s
    grid = [
        (time_s, min(time_s + step_s, end_s), factors.get_grid_mg_per_kwh(time_s) / MG_PER_G)
        for time_s in range(start_s, end_s, step_s)
    ]
    measured = []
    avoided = []
    ceiling = []
    for slot in day.measured:
        means = factors.compute_means([slot], is_complete=day.is_complete)
        measured.append((slot.start_s, slot.end_s, means and means[0]))
        # The green area is empty where the members' plants are dirtier than the grid.
        avoided.append((slot.start_s, slot.end_s, means and min(means)))
        ceiling.append((slot.start_s, slot.end_s, means and means[1]))
    forecast = [
        (hour.start_s, hour.end_s, factors.compute_g_per_kwh(hour.start_s, share))
        for hour in expected
        for share in [hour.share_permille / 1000]
    ]
    if factors.series:
        label = translator.gettext("Public grid")
    else:
        label = translator.gettext("Public grid {intensity}", intensity=round(grid[0][2]))
    description = translator.gettext("Carbon intensity of the members' power over the day.")
    top = 1.1 * max(grams or 0 for *_, grams in (*grid, *measured, *forecast))
    plot = _plot_day(day, f"{description} {label}", "g CO₂/kWh", 0, top, translator, height)
    for lower, upper in zip(_split_at_gaps(avoided), _split_at_gaps(ceiling), strict=True):
        plot.add_path([*lower, *reversed(upper)], "f-community-soft")
    plot.add_path(_split_at_gaps(grid)[0], "l-grid")
    plot.add_label((start_s, grid[0][2]), label, "tag halo", "start", (4, -6))
    _add_series(plot, measured, forecast, translator, lambda grams: f"{round(grams)} g")
    return plot


def plot_energy(day: MarketDay, translator: Translator, height: int) -> Plot:
    """Draw the members' consumption with its shared part, and their feed-in."""
    lines = (
        _trace_slots(
            (slot.start_s, slot.end_s, compute_power_w(getattr(slot, name), slot) / 1000)
            for slot in day.measured
        )
        for name in ("import_wh", "bought_wh", "export_wh")
    )
    description = translator.gettext(
        "Consumption and feed-in over the day. {energy} were shared.",
        energy=translator.format_energy(day.shared_wh, 1),
    )
    return _plot_supply(day, description, lines, translator, height)


def plot_details(
    day: MarketDay, details: Details, translator: Translator, heights: Mapping[str, int]
) -> dict[str, Plot]:
    """Draw the charts of the market's own cards, by the name of the card."""
    plots = {}
    heights = dict.fromkeys(details.list_cards(), SMALL) | dict(heights)
    if details.stages:
        text = translator.gettext("Traded power over the day, by stage of the auction.")
        stages = [(row.slot, row[1:]) for row in details.stages]
        plots["stages"] = _plot_bars(
            day, text, stages, ("community", "out", "grid"), translator, heights["stages"]
        )
    batteries = translator.gettext("Charging and discharging of the batteries over the day.")
    cars = translator.gettext("The cars' charging over the day, compared with their usual times.")
    for name, rows, text in (("moved", details.moved, batteries), ("cars", details.cars, cars)):
        if moved := [(row.slot, (row.raised_wh, -row.lowered_wh)) for row in rows]:
            plots[name] = _plot_bars(
                day, text, moved, ("solar", "community"), translator, heights[name]
            )
    if details.requests:
        text = translator.gettext("Requested, offered and traded power over the day.")
        lines = (
            _trace_slots(
                (row.slot.start_s, row.slot.end_s, _to_kw(get_wh(row), row.slot))
                for row in details.requests
            )
            for get_wh in map(attrgetter, ("requested_wh", "slot.energy_wh", "offered_wh"))
        )
        plots["requests"] = _plot_supply(day, text, lines, translator, heights["requests"])
    return plots


def _plot_bars(
    day: MarketDay,
    description: str,
    rows: Sequence[tuple[Exchange, Sequence[int]]],
    colours: Sequence[str],
    translator: Translator,
    height: int,
) -> Plot:
    """Draw each slot's energies as a stack of mean powers."""
    stacks = {slot: [_to_kw(wh, slot) for wh in energies_wh] for slot, energies_wh in rows}
    low = min(sum(kw for kw in stack if kw < 0) for stack in stacks.values())
    high = max(sum(kw for kw in stack if kw > 0) for stack in stacks.values())
    plot = _plot_day(day, description, "kW", low, high, translator, height)
    plot.is_mirrored = True
    for (start_s, end_s, *_), stack in stacks.items():
        parts = [(kw, f"f-{colour}") for kw, colour in zip(stack, colours, strict=True)]
        plot.add_stack((start_s + end_s) / 2, parts, width=0.8 * (end_s - start_s))
    return plot


def _plot_supply(
    day: MarketDay,
    description: str,
    lines: Iterable[list[Point]],
    translator: Translator,
    height: int,
) -> Plot:
    """Draw three lines in kW: the demand, the part of it that members met, and their supply."""
    imports, shared, exports = lines
    plot = _plot_day(
        day, description, "kW", 0, max(y for _, y in imports + exports), translator, height
    )
    for line, style in ((exports, "f-solar-soft"), (imports, "f-grid"), (shared, "f-community")):
        plot.add_path([(line[0][0], 0), *line, (line[-1][0], 0)], style)
    plot.add_path(exports, "l-solar")
    return plot


def _plot_day(
    day: MarketDay,
    text: str,
    unit: str,
    low: float,
    high: float,
    translator: Translator,
    height: int,
) -> Plot:
    ticks = list_day_ticks(day, translator)
    return Plot(text, unit, day.span_s, choose_ticks(low, high), ticks, height)


def list_day_ticks(day: MarketDay, translator: Translator) -> list[tuple[float, str]]:
    """Return the positions and labels of a day's time axis."""
    hours = (datetime.combine(day.day, time(hour), day.zone) for hour in range(0, 24, 6))
    ticks = [(hour.timestamp(), translator.format_time(hour)) for hour in hours]
    return [*ticks, (day.span_s[1], "24:00")]


def _add_series(
    plot: Plot,
    values: Series,
    expected: Series,
    translator: Translator,
    write: Callable[[float], str],
) -> None:
    """Add a measured line with its last value, and continue it with a dashed forecast."""
    runs, now_s = _split_at_gaps(values), values[-1][1] if values else 0
    ahead = [(max(a, now_s), b, value) for a, b, value in expected if now_s < b <= plot.x_range[1]]
    # Without a measured value to start from, a price forecast could show what the page hides.
    forecasts = _split_at_gaps(ahead) if runs else []
    if forecasts and forecasts[0][0][0] == runs[-1][-1][0]:
        forecasts[0][0] = runs[-1][-1]
    for run in forecasts:
        plot.add_path(run, "l-community expected")
    if forecasts:
        end = forecasts[-1][-1]
        anchor: Anchor = "end" if plot.scale_x(end[0]) > 60 else "start"
        plot.add_label(end, translator.gettext("Expected"), "halo", anchor, (0, 18))
    for run in runs:
        plot.add_path(run, "l-community")
    if runs:
        plot.add_point(runs[-1][-1], write(runs[-1][-1][1]))


def _split_at_gaps(series: Series) -> list[list[Point]]:
    """Return lines through the middles of consecutive slots, from edge to edge."""
    runs = []
    for is_gap, group in groupby(series, lambda slot: slot[2] is None):
        slots = [(start_s, end_s, value or 0) for start_s, end_s, value in group]
        if not is_gap:
            middles = [((start_s + end_s) / 2, value) for start_s, end_s, value in slots]
            runs.append([(slots[0][0], slots[0][2]), *middles, (slots[-1][1], slots[-1][2])])
    return runs


def _trace_slots(slots: Iterable[tuple[int, int, float]]) -> list[Point]:
    return [(time_s, value) for start_s, end_s, value in slots for time_s in (start_s, end_s)]


def _trace_steps(steps: Iterable[Step]) -> list[Point]:
    points: list[Point] = []
    for price, energy_wh in steps:
        start = points[-1][0] if points else 0
        points += [(x, price / MICRO_PER_CENT) for x in (start, start + energy_wh / WH_PER_KWH)]
    return points


def _to_kw(energy_wh: int, slot: Exchange) -> float:
    return energy_wh / WH_PER_KWH * SECONDS_PER_HOUR / (slot.end_s - slot.start_s)


def _to_cents(price_micro_per_kwh: int | None) -> float | None:
    # A chart's coordinates must not be more exact than the figures beside it.
    return None if price_micro_per_kwh is None else round(price_micro_per_kwh / MICRO_PER_CENT, 1)


def _format(translator: Translator, value: float, digits: int) -> str:
    return translator.format_fraction(round(value * 10**digits), 10**digits, digits)
