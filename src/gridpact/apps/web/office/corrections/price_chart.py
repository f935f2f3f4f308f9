"""The chart of one price over the corrected periods: as it was invoiced, and as it is now."""

from datetime import date, timedelta
from itertools import groupby
from typing import TYPE_CHECKING

from gridpact.apps.web.charts.plot import Plot, Point
from gridpact.community.tariffs.prices import GRID_KEYS, get_grid_price, get_price, steps_of
from gridpact.community.tariffs.steps import get_tariff_price
from gridpact.energy.tables.calendar import days_between

if TYPE_CHECKING:
    from collections.abc import Iterator, Mapping, Sequence

    from gridpact.community.settings import Settings
    from gridpact.community.views.corrections.value_changes import ValueChange
    from gridpact.core.text.translation import Translator

_DAY = timedelta(days=1)
_HEIGHT_PX = 96


def draw_price(
    settings: Settings, changes: Sequence[ValueChange], translator: Translator
) -> Plot | None:
    """Return the chart, or None unless all changes are those of one price."""
    billed = {
        day: change.billed.price_micro_per_kwh
        for change in changes
        for day in days_between(change.first_day, change.last_day)
    }
    if len({change.key for change in changes}) != 1 or None in billed.values():
        return None
    first_day, _ = _find_period(settings, _find_period(settings, min(billed))[0] - _DAY)
    _, last_day = _find_period(settings, _find_period(settings, max(billed))[1] + _DAY)
    days = list(days_between(first_day, last_day))
    present = dict(_list_prices(settings, changes[0].key, days))
    if not billed.keys() <= present.keys():  # The tariff has no price of its own any more.
        return None
    old = {day: price for day, price in billed.items() if price is not None}
    prices = {*old.values(), *present.values()}
    margin = (max(prices) - min(prices)) * 0.45
    subject, bottom = translator.render(changes[0].subject), min(prices) - margin
    plot = Plot(
        description=translator.gettext("{subject}, as invoiced and as it is now", subject=subject),
        unit=subject,
        x_range=(first_day.toordinal(), last_day.toordinal() + 1),
        y_ticks=(),
        height=_HEIGHT_PX,
        y_range=(bottom, max(prices) + margin),
    )
    periods = sorted({_find_period(settings, day) for day in days})
    _draw_axis(plot, periods, (bottom, bottom + margin / 5), translator)
    for change in changes:
        _draw_change(plot, change, (old[change.first_day], present[change.first_day]), translator)
    line = list(_list_corners(present))
    plot.add_path(line, "l-community")
    plot.add_point((min(old).toordinal(), present[min(old)]))
    write = translator.format_cents_per_kwh
    # The label keeps clear of the shaded area, which it would reach on a phone.
    offset = (0, 14 if old[max(old)] > present[max(old)] else -7)
    plot.add_label(line[-1], write(present[max(present)]), "tag t-community", "end", offset)
    if min(present) < min(old):
        plot.add_label(line[0], write(present[min(present)]), "tag", "start", (0, -7))
    return plot


def _find_period(settings: Settings, day: date) -> tuple[date, date]:
    return settings.days_of(settings.period(day))


def _list_prices(
    settings: Settings, key: tuple[str, ...], days: Sequence[date]
) -> Iterator[tuple[date, int]]:
    table, name = key
    if table == "prices":
        read = get_grid_price if name in GRID_KEYS else get_price
        yield from ((day, read(getattr(settings.prices, name), day)) for day in days)
        return
    steps = tuple(steps_of(settings.tariffs.get(name, {})))
    yield from ((day, price) for day in days if (price := get_tariff_price(steps, day)) is not None)


def _list_corners(prices: Mapping[date, int]) -> Iterator[Point]:
    for price, group in groupby(prices, prices.__getitem__):
        days = list(group)
        yield from ((days[0].toordinal(), price), (days[-1].toordinal() + 1, price))


def _draw_axis(
    plot: Plot, periods: Sequence[tuple[date, date]], mark: Point, translator: Translator
) -> None:
    """Draw the time axis; `mark` is the vertical range of the mark at a period's start."""
    plot.add_path([(x, mark[0]) for x in plot.x_range], "l-grid")
    ticks: list[tuple[float, str]] = []
    for first_day, last_day in periods:
        plot.add_path([(first_day.toordinal(), y) for y in mark], "l-grid")
        first, last = (
            translator.format_month(day, year=False, short=True) for day in (first_day, last_day)
        )
        text = first if first_day.month == last_day.month else f"{first}\N{EN DASH}{last}"
        if not ticks or first_day.month == 1:
            text += f" {last_day.year}"
        ticks.append(((first_day.toordinal() + last_day.toordinal() + 1) / 2, text))
    plot.x_ticks = ticks


def _draw_change(
    plot: Plot, change: ValueChange, prices: tuple[int, int], translator: Translator
) -> None:
    """Shade the area between the invoiced and the present price."""
    (old, new), write = prices, translator.format_cents_per_kwh
    left, right = change.first_day.toordinal(), change.last_day.toordinal() + 1
    plot.add_bar((left, right), prices, "f-community-soft")
    plot.add_path([(left, new), (left, old), (right, old), (right, new)], "l-grid")
    middle, gap = (left + right) / 2, write(abs(old - new))
    if old > new:
        text = translator.gettext("{amount} too much", amount=gap)
    else:
        text = translator.gettext("{amount} too little", amount=gap)
    plot.add_label((middle, (old + new) / 2), text, "tag t-community halo", offset=(0, 4))
    text = translator.gettext("Invoiced at {price}", price=write(old))
    plot.add_label((middle, old), text, "halo", offset=(0, -7 if old > new else 14))
