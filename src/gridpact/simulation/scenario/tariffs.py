"""Tariffs: the table of a scenario file, and the prices that hold in one slot.

Windows follow the wall clock of the scenario's time zone.
"""

from __future__ import annotations

from dataclasses import replace
from datetime import datetime
from typing import TYPE_CHECKING

from gridpact.core.errors import shown
from gridpact.core.model import SlotPrices, Tariff, TariffWindow
from gridpact.core.model.assets import MINUTES_PER_DAY
from gridpact.core.units import MICRO_PER_CURRENCY, QUANTITY_MAX
from gridpact.energy.tables.calendar import SECONDS_PER_MINUTE, parse_zone
from gridpact.energy.tables.toml_table import short_name
from gridpact.simulation.scenario.daily_windows import WEEKDAYS, check_span, read_days, read_minute

if TYPE_CHECKING:
    from gridpact.core.model import Profiles, Scenario, Slot
    from gridpact.energy.tables.toml_table import TableReader

LOWEST_RETAIL_MICRO_PER_KWH = 1000
"""No grid sells energy for a thousandth of a unit of currency."""
HIGHEST_PRICES = {
    **dict.fromkeys(
        ("AUD", "BGN", "CAD", "CHF", "EUR", "GBP", "ILS", "NZD", "PLN", "RON", "SGD", "USD"), 3
    ),
    **dict.fromkeys(("DKK", "NOK", "SEK"), 20),
}
"""What a kWh never costs in currencies that people also count in hundredths; no others are here,
as 30 JPY, 70 HUF and 8 INR are usual prices."""
PRICE_KEYS = ("feed_in_micro_per_kwh", "retail_micro_per_kwh")


def prices_of(scenario: Scenario, profiles: Profiles) -> list[SlotPrices]:
    """Prices of every traded slot: those that come with the profiles, else the tariff's."""
    if profiles.prices:
        return list(profiles.prices)
    return [slot_prices(scenario.tariff, scenario.time_zone, slot) for slot in profiles.slots]


def slot_prices(tariff: Tariff, time_zone: str, slot: Slot) -> SlotPrices:
    """Prices of a slot: those of the last window that holds at its start, else the base prices.

    A window from 02:00 to 03:00 does not occur on the day that skips this hour, and lasts two
    hours on the day that has it twice. A window that passes midnight belongs to the day on which
    it begins.

    Raises:
        ValueError: `time_zone` is unknown; scenarios from files have been checked.
    """
    start = datetime.fromtimestamp(slot.start_s, parse_zone(time_zone))
    minute = start.hour * 60 + start.minute
    prices: Tariff | TariffWindow = tariff
    for window in tariff.windows:
        if _holds(window, start.weekday(), minute):
            prices = window
    return SlotPrices(
        retail_micro_per_kwh=prices.retail_micro_per_kwh,
        feed_in_micro_per_kwh=prices.feed_in_micro_per_kwh,
        network_fee_micro_per_kwh=tariff.network_fee_micro_per_kwh,
    )


def _holds(window: TariffWindow, weekday: int, minute: int) -> bool:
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
    """Read the [tariff] table with its windows; problems are noted in the reader.

    Args:
        region: where the network fee is booked.
        slot_length_s: windows must begin and end with a slot.
        currency: of the prices, which tells cents from whole units.
        any_prices: whether it is enough that members have room to trade at some time.
    """
    base = Tariff(
        region=region,
        retail_micro_per_kwh=_price(table, "retail_micro_per_kwh"),
        feed_in_micro_per_kwh=_price(table, "feed_in_micro_per_kwh", low=-QUANTITY_MAX),
        network_fee_micro_per_kwh=_price(table, "network_fee_micro_per_kwh"),
        windows=(),
    )
    _check_unit(table, base.retail_micro_per_kwh)
    in_cents = _check_cents(table, base, currency)
    known = not in_cents and not table.faulty(*PRICE_KEYS, "network_fee_micro_per_kwh")
    rows: list[tuple[TableReader, Tariff | TariffWindow]] = [(table, base)]
    windows = []
    for row in table.tables("window"):
        windows.append(_window(row, base, slot_length_s))
        # What a window leaves out is the base price, of which this has been said.
        if in_cents or _check_cents(row, windows[-1], currency):
            continue
        if not row.faulty(*PRICE_KEYS):
            rows.append((row, windows[-1]))
    tight = [(row, prices) for row, prices in rows if not _leaves_room(base, prices)]
    if known and (not any_prices or len(tight) == len(rows)):
        for row, prices in tight:
            _note_no_room(row, base, prices)
    table.finish()
    return replace(base, windows=tuple(windows))


def _price(table: TableReader, key: str, default: int | None = None, *, low: int = 0) -> int:
    remedy = "give micro-currency per kWh: 0.32 per kWh is 320000"
    return table.integer(key, low, QUANTITY_MAX, default=default, remedy=remedy)


def _leaves_room(base: Tariff, prices: Tariff | TariffWindow) -> bool:
    """Tell whether a price above feed-in costs less than retail with the fee."""
    highest = prices.retail_micro_per_kwh - base.network_fee_micro_per_kwh
    return prices.feed_in_micro_per_kwh < highest


def _check_unit(table: TableReader, retail_micro_per_kwh: int) -> None:
    """Cents, or whole units of currency, given as micro-currency."""
    if 0 < retail_micro_per_kwh < LOWEST_RETAIL_MICRO_PER_KWH:
        table.problem(
            "retail_micro_per_kwh",
            f"{retail_micro_per_kwh} micro-currency is {retail_micro_per_kwh / 1e6:f} per kWh; "
            f"were {retail_micro_per_kwh} cents meant? Write retail = "
            f"{retail_micro_per_kwh / 100:g}, and all prices in units of currency",
        )


def _check_cents(table: TableReader, prices: Tariff | TariffWindow, currency: str) -> bool:
    """Refuse prices that can only be hundredths of the currency, and tell whether any is."""
    highest = HIGHEST_PRICES.get(currency)
    found = False
    for key in (*PRICE_KEYS, "network_fee_micro_per_kwh"):
        price = getattr(prices, key, 0) / MICRO_PER_CURRENCY
        if highest is None or price <= highest or not table.has(key) or table.faulty(key):
            continue
        name = short_name(key)
        table.problem(
            name,
            f"{name} is {price:g} {currency} per kWh. Did you mean cents? Write {price / 100:g}",
        )
        found = True
    return found


def _note_no_room(table: TableReader, base: Tariff, prices: Tariff | TariffWindow) -> None:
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


def _window(row: TableReader, base: Tariff, slot_length_s: int) -> TariffWindow:
    if not any(row.has(key) for key in PRICE_KEYS):
        row.problem(PRICE_KEYS[1], f"is missing; give it, or {PRICE_KEYS[0]}, or both")
    window = TariffWindow(
        days=read_days(row),
        from_minute=_minute(row, "from", slot_length_s) % MINUTES_PER_DAY,
        to_minute=_minute(row, "to", slot_length_s) or MINUTES_PER_DAY,
        retail_micro_per_kwh=_price(row, "retail_micro_per_kwh", base.retail_micro_per_kwh),
        feed_in_micro_per_kwh=_price(
            row, "feed_in_micro_per_kwh", base.feed_in_micro_per_kwh, low=-QUANTITY_MAX
        ),
    )
    check_span(row, window.from_minute, window.to_minute)
    row.finish()
    return window


def _minute(row: TableReader, key: str, slot_length_s: int) -> int:
    """Minute of the day, at the start of a slot."""
    minute = read_minute(row, key)
    if minute * SECONDS_PER_MINUTE % slot_length_s:
        row.problem(
            key,
            f"{shown(row.given(key))} is inside a slot; allowed: multiples of slot_length_s = "
            f"{slot_length_s}; move it to the start of a slot",
        )
    return minute
