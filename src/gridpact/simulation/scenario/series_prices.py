"""The prices that a tariff's time series give to each slot, and the checks of these prices."""

from bisect import bisect_right
from datetime import datetime, timedelta
from typing import TYPE_CHECKING

from gridpact.core.errors import InputError, Problem
from gridpact.core.model import Settlement, SlotPrices
from gridpact.core.quantize import divide_half_even
from gridpact.core.registry import MARKETS, load
from gridpact.core.units import MICRO_PER_CURRENCY, QUANTITY_MAX
from gridpact.energy.tables.calendar import parse_zone
from gridpact.ledger.rules.tariffs import leaves_room

if TYPE_CHECKING:
    from collections.abc import Iterator, Sequence
    from datetime import tzinfo

    from gridpact.core.model import Scenario, Slot
    from gridpact.core.model.price_series import PriceSeries

_CLOCK_STEP_S = 900
"""Clocks change only at multiples of a quarter of an hour."""


def apply_series(
    scenario: Scenario, slots: Sequence[Slot], constants: Sequence[SlotPrices]
) -> list[SlotPrices]:
    """Return the slots' prices, with the tariff's series in place of its constants.

    Raises:
        InputError: a series has no price for a slot, or the market cannot take a slot's prices.
    """
    zone = parse_zone(scenario.time_zone)
    columns = {
        "retail": [price.retail_micro_per_kwh for price in constants],
        "feed_in": [price.feed_in_micro_per_kwh for price in constants],
        "network_fee": [price.network_fee_micro_per_kwh for price in constants],
    }
    for series in scenario.tariff.series:
        # Microgrids compensate undelivered energy at the retail price.
        is_microgrid_retail = series.price == "retail" and scenario.mechanism == "microgrid"
        lowest = 0 if series.price == "network_fee" or is_microgrid_retail else -QUANTITY_MAX
        columns[series.price] = average_series(series, slots, zone, lowest)
    prices = list(map(SlotPrices, *columns.values(), strict=True))
    _check_bands(scenario, slots, prices)
    return prices


def average_series(
    series: PriceSeries, slots: Sequence[Slot], zone: tzinfo, lowest: int
) -> list[int]:
    """Return a series' price in each slot.

    Raises:
        InputError: a slot has no price, or one below `lowest` or beyond the ledger's range.
    """
    values = [_average(series, slot, zone) for slot in slots]
    for slot, value in zip(slots, values, strict=True):
        if not lowest <= value <= QUANTITY_MAX:
            message = (
                f"gives {_format_price(value)} per kWh at {_format_time(slot.start_s, zone)}; "
                f"allowed in this market: {_format_price(lowest)} to "
                f"{_format_price(QUANTITY_MAX)}; change the file, factor or markup"
            )
            raise InputError([Problem(series.key, message)])
    return values


def _average(series: PriceSeries, slot: Slot, zone: tzinfo) -> int:
    """Return the time-weighted mean price of a slot."""
    total = 0
    for start_s, end_s in _shift(slot, series.shift_days, zone):
        row, time_s = bisect_right(series.ends_s, start_s), start_s
        while time_s < end_s:
            if row == len(series.starts_s) or series.starts_s[row] > time_s:
                gap = _describe_gap(series, row, time_s, zone) + series.notes.explain_gap(time_s)
                raise InputError([Problem(series.key, gap)])
            until_s = min(end_s, series.ends_s[row])
            total += series.prices_micro_per_kwh[row] * (until_s - time_s)
            row, time_s = row + 1, until_s
    return divide_half_even(total, slot.length_s)


def _shift(slot: Slot, days: int, zone: tzinfo) -> Iterator[tuple[int, int]]:
    """Yield the intervals that show a slot's wall-clock times some days later.

    A time that the later day skips maps to the hour after it. Of a time that it has twice, the
    first counts, unless the slot is the second on its own day.
    """
    if not days:
        yield slot.start_s, slot.end_s
        return
    time_s = slot.start_s
    while time_s < slot.end_s:
        until_s = min(slot.end_s, time_s - time_s % _CLOCK_STEP_S + _CLOCK_STEP_S)
        local = datetime.fromtimestamp(time_s, zone)
        later = local + timedelta(days=days)
        second = later.replace(fold=local.fold)
        start_s = int(max(later.timestamp(), second.timestamp()))
        yield start_s, start_s + until_s - time_s
        time_s = until_s


def _describe_gap(series: PriceSeries, row: int, time_s: int, zone: tzinfo) -> str:
    """Explain why there is no price at a time before the interval `row`."""
    files = ", ".join(source.rpartition(" ")[0] for source in series.sources)
    if 0 < row < len(series.starts_s):
        since, until = (
            _format_time(s, zone) for s in (series.ends_s[row - 1], series.starts_s[row])
        )
        return (
            f"has a gap: no price from {since} to {until} in {files}; add the missing prices, or "
            "a column end if the intervals differ in length"
        )
    since, until = (_format_time(s, zone) for s in (series.starts_s[0], series.ends_s[-1]))
    return (
        f"has no price for {_format_time(time_s, zone)}: the prices in {files} run from {since} "
        f"to {until}; add prices, or set the series' first_day to use those of other days"
    )


def _check_bands(scenario: Scenario, slots: Sequence[Slot], prices: Sequence[SlotPrices]) -> None:
    """Reject slots without a price band in a market whose rules need one."""
    settings = MARKETS[scenario.mechanism].settings
    any_prices = load(settings).any_prices if settings else None
    if any_prices or (any_prices is None and scenario.settlement is Settlement.METERED):
        return
    if closed := describe_closed_slots(scenario, slots, prices):
        remedy = 'settlement = "metered"' if any_prices is None else "another market"
        message = f"{closed}; this market needs a price band in every slot; use {remedy}"
        raise InputError([Problem("tariff", f"{message}, or change the markups")])


def describe_closed_slots(
    scenario: Scenario, slots: Sequence[Slot], prices: Sequence[SlotPrices]
) -> str:
    """Describe the slots without a price band; return an empty text if there are none."""
    closed = [slot for slot, price in zip(slots, prices, strict=True) if not leaves_room(price)]
    if not closed:
        return ""
    first = _format_time(closed[0].start_s, parse_zone(scenario.time_zone))
    return (
        f"retail does not exceed feed-in plus the network fee, in {len(closed)} of {len(slots)} "
        f"slots, first at {first}"
    )


def _format_time(time_s: int, zone: tzinfo) -> str:
    return datetime.fromtimestamp(time_s, zone).isoformat(" ", "minutes")


def _format_price(price_micro_per_kwh: int) -> str:
    return f"{price_micro_per_kwh / MICRO_PER_CURRENCY:g}"
