"""A member's purchases or sales of one day, divided into trades, shared energy and the grid."""

from collections import Counter, defaultdict
from collections.abc import Iterable, Iterator, Sequence
from datetime import date
from typing import NamedTuple

from gridpact.apps.web.charts.plot import Plot, choose_ticks
from gridpact.apps.web.framework.request_context import RequestContext
from gridpact.apps.web.member.energy_chart import SMALL_HEIGHT, UNITS, DayAxis, build_day_axis
from gridpact.apps.web.member.prices import Charges, read_slot_charges
from gridpact.apps.web.member.trading.positions import Position
from gridpact.community.views.energy.types import Slot
from gridpact.core.model import Side
from gridpact.core.text.translation import Translator
from gridpact.core.units import WH_PER_KWH

_COLOURS = {"traded": "community", "shared": "out", "grid": "grid", "agreed": "agreed"}
"""The colour of each source. Energy is `agreed` if it is traded, but has no readings yet."""


class _Exchange(NamedTuple):
    """The energy of one slot and source."""

    start_s: int
    source: str
    energy_wh: int
    amount_nano: int | None
    """Its amount without charges; None if that is unknown."""


class Part(NamedTuple):
    """A day's energy from one source."""

    colour: str
    energy_wh: int
    price_micro_per_kwh: int | None
    """The mean price with all charges; None if it is unknown."""


class TradingDay(NamedTuple):
    """One side of a member's day."""

    parts: dict[str, Part]
    """The sources that have energy."""
    hourly_prices: list[int]
    """The mean price with all charges of each hour with neighbours, in micro-currency per kWh."""
    plot: Plot


def read_trading_day(
    context: RequestContext, day: date, side: Side, trades: Iterable[Position]
) -> TradingDay:
    """Return a day's metered slots, continued by the trades of the slots without readings."""
    slots = context.folder.history.read_slots(context.member, day)
    axis = build_day_axis(context.translator, day, slots, context.now)
    exchanges = [item for slot in slots for item in _divide_slot(slot, side) if item.energy_wh > 0]
    unmetered = range(slots[-1].end_s if slots else axis.bounds[0], axis.bounds[1])
    for trade in trades:
        if trade.side == side and trade.start_s in unmetered and trade.energy_wh:
            price = trade.price_micro_per_kwh
            amount_nano = None if price is None else price * trade.energy_wh
            exchanges.append(_Exchange(trade.start_s, "agreed", trade.energy_wh, amount_nano))
    charges = read_slot_charges(context, {item.start_s for item in exchanges}, side)

    def compute_price(items: Sequence[_Exchange]) -> int | None:
        amounts_nano = [_add_charges_nano(item, charges[item.start_s]) for item in items]
        if None in amounts_nano:
            return None
        return sum(filter(None, amounts_nano)) // sum(item.energy_wh for item in items)

    parts = {}
    for source, colour in _COLOURS.items():
        if own := [item for item in exchanges if item.source == source]:
            parts[source] = Part(colour, sum(item.energy_wh for item in own), compute_price(own))
    hours = defaultdict(list)
    for item in exchanges:
        if item.source != "grid":
            hours[axis.find_bar(item.start_s)].append(item)
    prices = [mean for mean in map(compute_price, hours.values()) if mean is not None]
    return TradingDay(parts, prices, _draw_hours(context.translator, axis, side, exchanges))


def _add_charges_nano(exchange: _Exchange, charges: Charges) -> int | None:
    """Return an exchange's amount with all charges of its slot; None if it is unknown."""
    if exchange.source == "grid":
        price = charges.grid_micro_per_kwh
    elif exchange.amount_nano is None:
        price = None
    else:
        price = charges.add(exchange.amount_nano // exchange.energy_wh)
    return None if price is None else price * exchange.energy_wh


def _divide_slot(slot: Slot, side: Side) -> Iterator[_Exchange]:
    metered_wh, local_wh, local_nano, traded_wh, traded_nano = (
        (
            slot.import_wh,
            slot.bought_wh,
            slot.paid_nano,
            slot.traded_bought_wh,
            slot.traded_paid_nano,
        )
        if side == Side.BID
        else (
            slot.export_wh,
            slot.sold_wh,
            slot.earned_nano,
            slot.traded_sold_wh,
            slot.traded_earned_nano,
        )
    )
    yield _Exchange(slot.start_s, "traded", traded_wh, traded_nano)
    yield _Exchange(slot.start_s, "shared", local_wh - traded_wh, local_nano - traded_nano)
    yield _Exchange(slot.start_s, "grid", metered_wh - local_wh, None)


def _draw_hours(
    translator: Translator, axis: DayAxis, side: Side, exchanges: Iterable[_Exchange]
) -> Plot:
    bars: dict[int, Counter[str]] = defaultdict(Counter)
    for item in exchanges:
        bars[axis.find_bar(item.start_s)][item.source] += item.energy_wh
    peak_wh = max((bar.total() for bar in bars.values()), default=0)
    description = translator.gettext("Your energy by the hour. The table below has the sums.")
    y_ticks = choose_ticks(0, peak_wh / WH_PER_KWH, 3)
    unit = translator.render(UNITS[side])
    plot = Plot(description, unit, axis.bounds, y_ticks, axis.ticks, SMALL_HEIGHT)
    for start_s, bar in bars.items():
        stack = ((bar[source] / WH_PER_KWH, f"f-{colour}") for source, colour in _COLOURS.items())
        plot.add_stack(start_s + axis.bar_s / 2, stack, width=0.8 * axis.bar_s)
    return plot
