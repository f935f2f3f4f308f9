"""The [tariff] table of a scenario file, and the prices that apply in each slot.

Windows follow the wall clock of the scenario's time zone.
"""

from collections.abc import Sequence
from dataclasses import replace
from datetime import datetime

from gridpact.core.errors import shown
from gridpact.core.model import Profiles, Scenario, Slot, SlotPrices, Tariff, TariffWindow
from gridpact.core.text.amounts import HIGHEST_PRICES, LOWEST_RETAIL_MICRO_PER_KWH
from gridpact.core.units import (
    MICRO_PER_CURRENCY,
    MINUTES_PER_DAY,
    QUANTITY_MAX,
    SECONDS_PER_MINUTE,
)
from gridpact.energy.tables.calendar import parse_zone
from gridpact.energy.tables.toml_table import TableReader, short_name
from gridpact.simulation.scenario.daily_windows import WEEKDAYS, check_span, read_days, read_minute
from gridpact.simulation.scenario.series_prices import apply_series

PRICE_KEYS = ("feed_in_micro_per_kwh", "retail_micro_per_kwh")
SERIES_KEYS = ("retail_series", "feed_in_series", "network_fee_series")
OWN_PRICES = ("retail", "feed_in")
"""Prices that a participant's tariff can state."""


def prices_of(scenario: Scenario, profiles: Profiles) -> list[SlotPrices]:
    """Return the prices of every traded slot, from the profiles if present or else the tariff.

    Raises:
        InputError: a series of the tariff lacks a slot's price, or has one that the market rejects.
    """
    if profiles.prices:
        return list(profiles.prices)
    return price_slots(scenario, profiles.slots)


def price_slots(scenario: Scenario, slots: Sequence[Slot]) -> list[SlotPrices]:
    """Return the tariff's prices for some slots; raises as `prices_of` does."""
    prices = [slot_prices(scenario.tariff, scenario.time_zone, slot) for slot in slots]
    return apply_series(scenario, slots, prices) if scenario.tariff.series else prices


def slot_prices(tariff: Tariff, time_zone: str, slot: Slot) -> SlotPrices:
    """Return the prices of the last window that covers a slot's start, or else the base prices.

    A window from 02:00 to 03:00 does not occur on the day that skips this hour, and lasts two
    hours on the day that has it twice. A window that passes midnight belongs to the day on which
    it begins. The tariff's series are not applied; `price_slots` does that.

    Raises:
        ValueError: `time_zone` is unknown; scenarios from files have been checked.
    """
    start = datetime.fromtimestamp(slot.start_s, parse_zone(time_zone))
    minute = start.hour * 60 + start.minute
    prices: Tariff | TariffWindow = tariff
    for window in tariff.windows:
        if _covers(window, start.weekday(), minute):
            prices = window
    return SlotPrices(
        retail_micro_per_kwh=prices.retail_micro_per_kwh,
        feed_in_micro_per_kwh=prices.feed_in_micro_per_kwh,
        network_fee_micro_per_kwh=tariff.network_fee_micro_per_kwh,
    )


def _covers(window: TariffWindow, weekday: int, minute: int) -> bool:
    if window.from_minute < window.to_minute:
        return weekday in window.days and window.from_minute <= minute < window.to_minute
    return (weekday in window.days and minute >= window.from_minute) or (
        (weekday - 1) % len(WEEKDAYS) in window.days and minute < window.to_minute
    )


def read_tariff(
    table: TableReader,
    region: str,
    slot_length_s: int,
    *,
    currency: str = "",
    any_prices: bool = False,
) -> Tariff:
    """Read the [tariff] table with its windows, recording problems in the reader.

    Args:
        region: the region to which the network fee is booked.
        slot_length_s: slot length; windows must start and end on slot boundaries.
        currency: currency of the prices, used to detect prices given in cents.
        any_prices: accept prices at which trading does not pay, unless that holds all week.
    """
    # A price that follows a series needs no constant.
    retail, feed_in, fee = defaults = [0 if table.has(key) else None for key in SERIES_KEYS]
    base = Tariff(
        region=region,
        retail_micro_per_kwh=_read_price(table, "retail_micro_per_kwh", retail),
        feed_in_micro_per_kwh=_read_price(
            table, "feed_in_micro_per_kwh", feed_in, low=-QUANTITY_MAX
        ),
        network_fee_micro_per_kwh=_read_price(table, "network_fee_micro_per_kwh", fee),
        windows=(),
    )
    _check_unit(table, base.retail_micro_per_kwh)
    in_cents = _check_cents(table, base, currency)
    known = not in_cents and not table.faulty(*PRICE_KEYS, "network_fee_micro_per_kwh")
    rows: list[tuple[TableReader, Tariff | TariffWindow]] = [(table, base)]
    windows = []
    for row in table.tables("window"):
        windows.append(_read_window(row, base, slot_length_s))
        # A window inherits omitted prices from the base, which has already been reported.
        if in_cents or _check_cents(row, windows[-1], currency):
            continue
        if not row.faulty(*PRICE_KEYS):
            rows.append((row, windows[-1]))
    tight = [(row, prices) for row, prices in rows if not _allows_trading(base, prices)]
    if known and 0 not in defaults and (not any_prices or len(tight) == len(rows)):
        for row, prices in tight:
            _report_empty_price_band(row, base, prices)
    table.finish()
    return replace(base, windows=tuple(windows))


def read_own_tariff(
    table: TableReader, common: Tariff, slot_length_s: int, currency: str
) -> Tariff:
    """Read a participant's tariff with its windows; its prices need not leave room for trade."""
    inherited = tuple(
        price
        for price in OWN_PRICES
        if not any([table.has(f"{price}_micro_per_kwh"), table.has(f"{price}_series")])
    )
    base = Tariff(
        region=common.region,
        retail_micro_per_kwh=_read_price(table, "retail_micro_per_kwh", 0),
        feed_in_micro_per_kwh=_read_price(table, "feed_in_micro_per_kwh", 0, low=-QUANTITY_MAX),
        network_fee_micro_per_kwh=0,
        windows=(),
        inherited=inherited,
    )
    _check_unit(table, base.retail_micro_per_kwh)
    in_cents = _check_cents(table, base, currency)
    windows = []
    for row in table.tables("window"):
        windows.append(_read_window(row, base, slot_length_s))
        if not in_cents:
            _check_cents(row, windows[-1], currency)
        for price in inherited:
            if row.has(f"{price}_micro_per_kwh"):
                message = f"needs a price outside the window; add {price} to this tariff"
                row.problem(price, message)
    table.finish()
    return replace(base, windows=tuple(windows))


def _read_price(table: TableReader, key: str, default: int | None = None, *, low: int = 0) -> int:
    remedy = "give micro-currency per kWh: 0.32 per kWh is 320000"
    return table.integer(key, low, QUANTITY_MAX, default=default, remedy=remedy)


def _allows_trading(base: Tariff, prices: Tariff | TariffWindow) -> bool:
    """Return whether feed-in is below retail minus the network fee, so that trading pays."""
    highest = prices.retail_micro_per_kwh - base.network_fee_micro_per_kwh
    return prices.feed_in_micro_per_kwh < highest


def _check_unit(table: TableReader, retail_micro_per_kwh: int) -> None:
    """Reject a retail price that looks like cents or whole units given as micro-currency."""
    if 0 < retail_micro_per_kwh < LOWEST_RETAIL_MICRO_PER_KWH:
        table.problem(
            "retail_micro_per_kwh",
            f"{retail_micro_per_kwh} micro-currency is {retail_micro_per_kwh / 1e6:f} per kWh; "
            f"did you mean {retail_micro_per_kwh} cents? Write retail = "
            f"{retail_micro_per_kwh / 100:g}, and all prices in units of currency",
        )


def _check_cents(table: TableReader, prices: Tariff | TariffWindow, currency: str) -> bool:
    """Reject prices so high that they must be in cents, and return whether there were any."""
    highest = HIGHEST_PRICES.get(currency)
    in_cents = False
    for key in (*PRICE_KEYS, "network_fee_micro_per_kwh"):
        price = getattr(prices, key, 0) / MICRO_PER_CURRENCY
        if highest is None or price <= highest or not table.has(key) or table.faulty(key):
            continue
        name = short_name(key)
        table.problem(
            name,
            f"{name} is {price:g} {currency} per kWh. Did you mean cents? Write {price / 100:g}",
        )
        in_cents = True
    return in_cents


def _report_empty_price_band(
    table: TableReader, base: Tariff, prices: Tariff | TariffWindow
) -> None:
    retail, feed_in, fee = (
        price / MICRO_PER_CURRENCY
        for price in (
            prices.retail_micro_per_kwh,
            prices.feed_in_micro_per_kwh,
            base.network_fee_micro_per_kwh,
        )
    )
    table.problem(
        next((key for key in PRICE_KEYS if table.has(key)), PRICE_KEYS[0]),
        f"feed-in {feed_in:g} leaves no room for a market below retail {retail:g} less network "
        f"fee {fee:g} per kWh; allowed: feed-in below {round(retail - fee, 6):g}; raise retail, or "
        "lower feed-in or the fee",
    )


def _read_window(row: TableReader, base: Tariff, slot_length_s: int) -> TariffWindow:
    if not any(row.has(key) for key in PRICE_KEYS):
        row.problem(PRICE_KEYS[1], f"is missing; give it, or {PRICE_KEYS[0]}, or both")
    window = TariffWindow(
        days=read_days(row),
        from_minute=_read_slot_minute(row, "from", slot_length_s) % MINUTES_PER_DAY,
        to_minute=_read_slot_minute(row, "to", slot_length_s) or MINUTES_PER_DAY,
        retail_micro_per_kwh=_read_price(row, "retail_micro_per_kwh", base.retail_micro_per_kwh),
        feed_in_micro_per_kwh=_read_price(
            row, "feed_in_micro_per_kwh", base.feed_in_micro_per_kwh, low=-QUANTITY_MAX
        ),
    )
    check_span(row, window.from_minute, window.to_minute)
    row.finish()
    return window


def _read_slot_minute(row: TableReader, key: str, slot_length_s: int) -> int:
    """Read a minute of the day that must fall on a slot boundary."""
    minute = read_minute(row, key)
    if minute * SECONDS_PER_MINUTE % slot_length_s:
        row.problem(
            key,
            f"{shown(row.get_raw(key))} is inside a slot; allowed: multiples of slot_length_s = "
            f"{slot_length_s}; move it to the start of a slot",
        )
    return minute
