"""The prices of `community.toml` in the form in which the validators agree on them."""

from datetime import date
from typing import TYPE_CHECKING, Any, get_args

from msgspec import to_builtins
from msgspec.structs import asdict, replace

from gridpact.community.tariffs.prices import Prices, Steps, micro_per_kwh, steps_of
from gridpact.community.tariffs.time_of_day import TimePrice, Weekday
from gridpact.core.codec import encode
from gridpact.core.errors import InputError, Problem
from gridpact.core.text.translation import Message
from gridpact.core.units import MICRO_PER_CENT
from gridpact.ledger.policy.prices import PriceSet, PriceStep, PriceTable, TimeOfDayPrices

if TYPE_CHECKING:
    from collections.abc import Mapping

WEEKDAYS = get_args(Weekday)
_RESERVED_BYTES = 512
"""Bytes of a proposal that are reserved for its reason, sender, nonce and signature."""


def build_price_table(common: Prices, time_of_day: Mapping[str, TimePrice]) -> PriceTable:
    """Return the billed prices of the settings in the ledger's form."""
    tables = []
    for name, item in time_of_day.items():
        start, end = (4 * int(time[:2]) + int(time[3:]) // 15 for time in item.hours.split("-"))
        days = sorted(set(map(WEEKDAYS.index, item.weekdays))), sorted(set(item.months))
        tables.append(
            TimeOfDayPrices(name, start, end, *days, str(item.last_day), _build_set(item))
        )
    return PriceTable(_build_set(common), tables)


def require_table_fits(table: PriceTable, envelope_bytes: int) -> None:
    """Raise InputError if one transaction cannot hold a table of prices."""
    if len(encode(table)) + _RESERVED_BYTES > envelope_bytes:
        text = Message(
            "The validators can record about 200 dated prices, and the settings have more. Remove "
            "those of invoiced years, and leave these periods as invoiced."
        )
        raise InputError([Problem("prices", text)])


def apply_price_table(
    table: PriceTable, common: Prices, time_of_day: Mapping[str, TimePrice]
) -> tuple[Prices, dict[str, TimePrice]]:
    """Return tables of the settings with the ledger's prices. Their other values need no vote."""
    return replace(common, **_read_set(table.common)), _read_time_prices(table, time_of_day)


def encode_price_table(table: PriceTable) -> object:
    """Return the ledger's prices for JSON, with the keys of the settings."""
    return to_builtins(_read_set(table.common) | {"time_of_day": _read_time_prices(table, {})})


def _read_time_prices(
    table: PriceTable, time_of_day: Mapping[str, TimePrice]
) -> dict[str, TimePrice]:
    return {
        item.name: TimePrice(
            hours=format_hours(item),
            text=time_of_day[item.name].text if item.name in time_of_day else "",
            weekdays=tuple(WEEKDAYS[index] for index in item.weekdays),
            months=tuple(item.months),
            last_day=date.fromisoformat(item.last_day),
            **_read_set(item.prices),
        )
        for item in table.time_of_day
    }


def format_hours(item: TimeOfDayPrices) -> str:
    """Write the hours of a price as the settings have them, such as `10:00-16:00`."""
    return "-".join(f"{at // 4:02}:{at % 4 * 15:02}" for at in (item.start, item.end))


def _build_set(table: Prices | TimePrice) -> PriceSet:
    return PriceSet(*(_build_steps(getattr(table, key)) for key in PriceSet.__struct_fields__))


def _build_steps(price: float | Steps) -> list[PriceStep]:
    if isinstance(price, dict):
        return [PriceStep(day.isoformat(), micro) for day, micro in steps_of(price)]
    return [PriceStep("", micro_per_kwh(price))]


def _read_set(prices: PriceSet) -> dict[str, Any]:
    return {key: _read_steps(steps) for key, steps in asdict(prices).items()}


def _read_steps(steps: list[PriceStep]) -> float | Steps:
    cents = {step.first_day: step.price_micro_per_kwh / MICRO_PER_CENT for step in steps}
    return cents[""] if "" in cents else {date.fromisoformat(day): cents[day] for day in cents}
