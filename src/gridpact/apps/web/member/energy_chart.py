"""The chart of a member's energy: consumption upwards and feed-in downwards, by source."""

from collections import defaultdict
from collections.abc import Mapping, Sequence
from datetime import date, datetime, time, timedelta
from typing import NamedTuple

from gridpact.apps.web.charts.labels import Anchor
from gridpact.apps.web.charts.plot import Plot, choose_ticks
from gridpact.apps.web.member.periods import Period
from gridpact.community.invoicing import Document
from gridpact.community.invoicing.pdf import DAYS_MAX
from gridpact.community.views.energy.types import (
    Slot,
    SlotQuality,
    Totals,
    add_totals,
    sum_by_month,
)
from gridpact.core.model import Side
from gridpact.core.text.translation import Energy, Message, Translator
from gridpact.core.units import SECONDS_PER_HOUR, WH_PER_KWH

_LABEL_EVERY_HOURS, _LABEL_EVERY_DAYS = 6, 7
_LABEL_GAP_S, _LAST_LABEL_GAP_S = 3 * SECONDS_PER_HOUR, 5 * SECONDS_PER_HOUR
"""The room that two labels need on a phone. The last one ends at its time, and so needs more."""
_HEIGHT = 140
SMALL_HEIGHT = 100
UNITS = {Side.BID: Message("kWh used"), Side.OFFER: Message("kWh fed in")}


class _Bar(NamedTuple):
    centre: float
    width: float
    label: str
    totals: Totals


def sum_slots(slots: Sequence[Slot]) -> Totals:
    """Add up slots; `estimated_days` counts the slots with provisional or estimated readings."""
    return add_totals(
        Totals(
            import_wh=slot.import_wh,
            export_wh=slot.export_wh,
            bought_wh=slot.bought_wh,
            sold_wh=slot.sold_wh,
            own_solar_wh=slot.own_solar_wh,
            paid_nano=slot.paid_nano,
            earned_nano=slot.earned_nano,
            estimated_days=int(slot.quality >= SlotQuality.PROVISIONAL),
        )
        for slot in slots
    )


class DayAxis(NamedTuple):
    """A day as a horizontal axis in Unix seconds. With summer time, it can have 23 or 25 hours."""

    bounds: tuple[int, int]
    ticks: list[tuple[int, str]]
    bar_s: int
    """Width of a bar: an hour, or a slot if that is longer."""

    def find_bar(self, time_s: int) -> int:
        """Return the start of the bar that contains a moment."""
        return time_s - (time_s - self.bounds[0]) % self.bar_s


def build_day_axis(
    translator: Translator, day: date, slots: Sequence[Slot], now: datetime
) -> DayAxis:
    """Return the axis of a day that has these settled slots."""
    zone = now.tzinfo
    start_s, end_s = (
        int(datetime.combine(day + timedelta(days), time(), zone).timestamp()) for days in (0, 1)
    )
    shift_s = 0
    bar_s = SECONDS_PER_HOUR
    if slots:
        # A scenario's result does not record its time zone, so its days may not begin at midnight.
        shift_s = min(0, slots[0].start_s - start_s) or max(0, slots[-1].end_s - end_s)
        bar_s = max(bar_s, slots[0].end_s - slots[0].start_s)
    start_s, end_s = start_s + shift_s, end_s + shift_s
    ticks = [
        (time_s, translator.format_time(moment))
        for time_s in range(start_s, end_s - SECONDS_PER_HOUR, SECONDS_PER_HOUR)
        if (moment := datetime.fromtimestamp(time_s, zone)).hour % _LABEL_EVERY_HOURS == 0
    ]
    ticks += [] if shift_s else [(end_s, "24:00")]
    if start_s < (now_s := int(now.timestamp())) < end_s:
        # On the time axis, "Now" covers no value. It takes the place of the times beside it.
        ticks = [
            (time_s, text)
            for time_s, text in ticks
            if abs(time_s - now_s) >= (_LAST_LABEL_GAP_S if time_s == end_s else _LABEL_GAP_S)
        ]
        ticks = sorted([*ticks, (now_s, translator.gettext("Now"))])
    return DayAxis((start_s, end_s), ticks, bar_s)


def draw_day(translator: Translator, day: date, slots: Sequence[Slot], now: datetime) -> Plot:
    """Draw a day by the hour."""
    axis = build_day_axis(translator, day, slots, now)
    by_start: dict[int, list[Slot]] = defaultdict(list)
    for slot in slots:
        by_start[axis.find_bar(slot.start_s)].append(slot)
    bars = []
    for first_s, own in by_start.items():
        label = translator.format_time(datetime.fromtimestamp(first_s, now.tzinfo))
        bars.append(_Bar(first_s + axis.bar_s / 2, axis.bar_s, label, sum_slots(own)))
    plot = _draw(translator, bars, axis.bounds, axis.ticks)
    if axis.bounds[0] < (now_s := int(now.timestamp())) < axis.bounds[1]:
        plot.add_guide((now_s, float(plot.y_ticks[0])), (now_s, float(plot.y_ticks[-1])))
    return plot


def draw_document(translator: Translator, document: Document, description: str) -> Plot:
    """Draw the energy that an invoice or credit note states, by the day or else by the month."""
    sums = {
        item.day: Totals(import_wh=item.community_wh + item.grid_wh, bought_wh=item.community_wh)
        for item in document.days
    }
    labels = [str(day.day) for day in sums]
    if len(sums) > DAYS_MAX:
        sums = sum_by_month(sums)
        labels = [translator.format_month(month, short=True) for month in sums]
    x_ticks = list(enumerate(labels))[:: max(1, len(labels) // 4)]
    y_ticks = choose_ticks(0, max(totals.import_wh for totals in sums.values()) / WH_PER_KWH, 3)
    unit = translator.render(UNITS[Side.BID if document.kind == "invoice" else Side.OFFER])
    plot = Plot(description, unit, (-0.5, len(sums) - 0.5), y_ticks, x_ticks, SMALL_HEIGHT)
    for index, totals in enumerate(sums.values()):
        parts = (totals.bought_wh, "f-community"), (totals.grid_import_wh, "f-grid")
        plot.add_stack(index, ((energy_wh / WH_PER_KWH, style) for energy_wh, style in parts))
    return plot


def draw_days(translator: Translator, period: Period, days: Mapping[date, Totals]) -> Plot:
    """Draw a month by the day, or a year by the month."""
    if period.length == "year":
        bars = [
            _Bar(month.month, 1, translator.format_month(month), totals)
            for month, totals in sum_by_month(days).items()
        ]
        months = (period.first.replace(month=number) for number in range(1, 13, 2))
        ticks = [(month.month, translator.format_month(month, short=True)) for month in months]
        return _draw(translator, bars, (0.5, 12.5), ticks)
    bars = [
        _Bar(day.day, 1, translator.format_date(day, year=False), totals)
        for day, totals in days.items()
    ]
    ticks = [(number, str(number)) for number in range(1, period.last.day + 1, _LABEL_EVERY_DAYS)]
    return _draw(translator, bars, (0.5, period.last.day + 0.5), ticks)


def _draw(
    translator: Translator,
    bars: Sequence[_Bar],
    x_range: tuple[float, float],
    x_ticks: Sequence[tuple[float, str]],
) -> Plot:
    used = max(bars, key=lambda bar: _get_used_wh(bar.totals))
    fed_in = max(bars, key=lambda bar: bar.totals.export_wh)
    peaks = [(used, _get_used_wh(used.totals)), (fed_in, -fed_in.totals.export_wh)]
    high, low = (energy_wh / WH_PER_KWH for _, energy_wh in peaks)
    margin = (high - low) / 8  # keeps the peaks' labels off the unit and the time axis
    y_ticks = choose_ticks(low and low - margin, high and high + margin, 5)
    unit = translator.gettext("kWh · ↑ used · ↓ fed in") if low else translator.gettext("kWh used")
    description = _describe(translator, add_totals(bar.totals for bar in bars))
    plot = Plot(description, unit, x_range, y_ticks, x_ticks, _HEIGHT, is_mirrored=True)
    for centre, width, label, totals in bars:
        mark = " estimated" if totals.estimated_days else ""
        parts = (
            (totals.own_solar_wh, "f-solar"),
            (totals.bought_wh, "f-community"),
            (totals.grid_import_wh, "f-grid"),
            (-totals.sold_wh, "f-community"),
            (-totals.grid_export_wh, "f-grid"),
        )
        stack = ((energy_wh / WH_PER_KWH, style + mark) for energy_wh, style in parts)
        plot.add_stack(centre, stack, f"{label}: {_describe(translator, totals)}", 0.76 * width)
    for bar, energy_wh in peaks:
        if energy_wh:
            digits = 0 if abs(energy_wh) >= 100 * WH_PER_KWH else 1
            text = translator.format_fraction(abs(energy_wh), WH_PER_KWH, digits)
            point, offset = (bar.centre, energy_wh / WH_PER_KWH), (0, -5 if energy_wh > 0 else 13)
            # A label that is centred on the first bar would reach the numbers of the axis.
            anchor: Anchor = "start" if plot.scale_x(bar.centre) < 3 else "middle"
            plot.add_label(point, text, "tag halo", anchor, offset)
    return plot


def _get_used_wh(totals: Totals) -> int:
    return totals.import_wh + totals.own_solar_wh


def _describe(translator: Translator, totals: Totals) -> str:
    return translator.gettext(
        "{used} used, {bought} of it from neighbours; {fed_in} fed in, {sold} of it to neighbours",
        used=Energy(_get_used_wh(totals)),
        bought=Energy(totals.bought_wh),
        fed_in=Energy(totals.export_wh),
        sold=Energy(totals.sold_wh),
    )
