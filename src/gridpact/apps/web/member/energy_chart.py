"""The chart of a member's energy: consumption upwards and feed-in downwards, by source."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Mapping, Sequence
from datetime import date, datetime, time, timedelta
from typing import NamedTuple

from gridpact.apps.web.charts.labels import Anchor
from gridpact.apps.web.charts.plot import Plot, choose_ticks
from gridpact.apps.web.member.periods import Period
from gridpact.community.views.energy.types import (
    Slot,
    SlotQuality,
    Totals,
    add_totals,
    sum_by_month,
)
from gridpact.core.text.translation import Energy, Translator
from gridpact.core.units import SECONDS_PER_HOUR, WH_PER_KWH

_LABEL_EVERY_HOURS, _LABEL_EVERY_DAYS = 6, 7
_LABEL_GAP_S, _LAST_LABEL_GAP_S = 3 * SECONDS_PER_HOUR, 5 * SECONDS_PER_HOUR
"""The room that two labels need on a phone. The last one ends at its time, and so needs more."""
_HEIGHT = 140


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


def draw_day(translator: Translator, day: date, slots: Sequence[Slot], now: datetime) -> Plot:
    """Draw a day by the hour. With daylight saving time, it can have 23 or 25 of them."""
    zone = now.tzinfo
    start_s, end_s = (
        int(datetime.combine(day + timedelta(days), time(), zone).timestamp()) for days in (0, 1)
    )
    # A scenario's result does not record its time zone, so its days may not begin at midnight.
    shift_s = min(0, slots[0].start_s - start_s) or max(0, slots[-1].end_s - end_s)
    start_s, end_s = start_s + shift_s, end_s + shift_s
    width_s = max(SECONDS_PER_HOUR, slots[0].end_s - slots[0].start_s)
    by_start: dict[int, list[Slot]] = defaultdict(list)
    for slot in slots:
        by_start[slot.start_s - (slot.start_s - start_s) % width_s].append(slot)

    def format_time(time_s: int) -> str:
        return translator.format_time(datetime.fromtimestamp(time_s, zone))

    bars = [
        _Bar(first_s + width_s / 2, width_s, format_time(first_s), sum_slots(own))
        for first_s, own in by_start.items()
    ]
    ticks = [
        (time_s, format_time(time_s))
        for time_s in range(start_s, end_s - SECONDS_PER_HOUR, SECONDS_PER_HOUR)
        if datetime.fromtimestamp(time_s, zone).hour % _LABEL_EVERY_HOURS == 0
    ]
    ticks += [] if shift_s else [(end_s, "24:00")]
    if not start_s < (now_s := int(now.timestamp())) < end_s:
        return _draw(translator, bars, (start_s, end_s), ticks)
    # On the time axis, "Now" covers no value. It takes the place of the times beside it.
    ticks = [
        (time_s, text)
        for time_s, text in ticks
        if abs(time_s - now_s) >= (_LAST_LABEL_GAP_S if time_s == end_s else _LABEL_GAP_S)
    ]
    ticks = sorted([*ticks, (now_s, translator.gettext("Now"))])
    plot = _draw(translator, bars, (start_s, end_s), ticks)
    plot.add_guide((now_s, float(plot.y_ticks[0])), (now_s, float(plot.y_ticks[-1])))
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
