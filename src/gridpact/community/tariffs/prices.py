"""Prices of energy in `community.toml`."""

from datetime import date
from decimal import Decimal
from typing import Annotated, NamedTuple

import msgspec
from msgspec import Meta

from gridpact.core.text.translation import Message
from gridpact.core.units import MICRO_PER_CENT, MICRO_PER_CURRENCY
from gridpact.energy.tables.calendar import FIRST_DATE, LAST_DATE

Cents = Annotated[float, Meta(ge=0, le=1e9)]
"""A price in hundredths of the currency per kWh. The tax profile sets the plausible maximum."""
Steps = dict[date, Cents]
"""Prices by their first day."""
Price = Cents | Annotated[Steps, Meta(min_length=1)]
Amount = Annotated[float, Meta(ge=0, le=1e9)]
"""A fee in the currency, without VAT."""
DatedAmount = Annotated[dict[date, Amount], Meta(min_length=1)]
SHARED_CENTS = 12
"""Default price of shared energy, in cents per kWh; it lies between feed-in and retail price."""
GRID_KEYS = ("grid_import", "grid_export")
"""The keys of the prices for energy that is not shared."""
GRID_SUBJECTS = {
    "grid_import": Message("Price for energy from the grid"),
    "grid_export": Message("Price for energy fed into the grid"),
}


class Comparison(NamedTuple):
    """Prices of energy without the community, in millionths of the currency per kWh."""

    retail: int
    feed_in: int
    network_fee: int

    def get_price(self, *, delivered: bool) -> int:
        """Return the price to compare with: without VAT for delivered energy, else with it.

        The network fee is subtracted, because it is due in the community too.
        """
        return self.feed_in if delivered else self.retail - self.network_fee


class Prices(msgspec.Struct, forbid_unknown_fields=True, frozen=True):
    """The table `[prices]`. A first price also applies earlier, but no fee or grid price does."""

    shared: Price
    """Price that members pay for shared energy."""
    delivered: Price
    """Price that members receive for shared energy."""
    retail: Price
    """Comparison price of members' own suppliers, with taxes and fees."""
    feed_in: Price
    """Feed-in tariff for the comparison, without VAT."""
    network_fee: Price = 0.0
    """Network fee on energy from the community for the comparison, with VAT."""
    fee_per_month: Amount | DatedAmount = 0.0
    """Fee of each member for every month in which it takes part, even for a day."""
    grid_import: Price = 0.0
    """Price that members pay for energy from the grid, as in a Swiss ZEV; 0 bills none."""
    grid_export: Price = 0.0
    """Price that members receive for the surplus that goes to the grid; 0 pays none."""

    @property
    def first_day(self) -> date:
        """The earliest date in `shared` and `delivered`, or LAST_DATE if both are plain numbers."""
        days = [day for price in (self.shared, self.delivered) for day, _ in steps_of(price)]
        return min((day for day in days if day > FIRST_DATE), default=LAST_DATE)

    def on(self, day: date) -> tuple[int, int]:
        """Return the prices that members pay and receive on a day."""
        return get_price(self.shared, day), get_price(self.delivered, day)

    def get_comparison(self, day: date) -> Comparison:
        """Return the comparison prices of a day."""
        # Energy that is shared behind the community's own connection uses no public grid.
        network_fee = 0 if get_grid_price(self.grid_import, day) else self.network_fee
        prices = (self.retail, self.feed_in, network_fee)
        return Comparison(*(get_price(price, day) for price in prices))


def get_price(price: float | Steps, day: date) -> int:
    """Return the price of a day in the ledger's unit; the first price also applies earlier."""
    if not isinstance(price, dict):
        return micro_per_kwh(price)
    return micro_per_kwh(price[max((start for start in price if start <= day), default=min(price))])


def get_grid_price(price: float | Steps, day: date) -> int:
    """Return a day's price for grid energy in the ledger's unit; it is 0 before its first day."""
    return 0 if isinstance(price, dict) and day < min(price) else get_price(price, day)


def get_fee_micro(amount: float | dict[date, float], day: date) -> int:
    """Return the fee of a day in millionths of the currency; it is zero before its first day.

    >>> get_fee_micro({date(2027, 1, 1): 2}, date(2026, 11, 1))
    0
    """
    if isinstance(amount, dict):
        starts = [start for start in amount if start <= day]
        amount = amount[max(starts)] if starts else 0
    return round(amount * MICRO_PER_CURRENCY)


def micro_per_kwh(cents: float) -> int:
    """Turn cents per kWh into the ledger's unit.

    >>> micro_per_kwh(12.5)
    125000
    """
    return round(cents * MICRO_PER_CENT)


def steps_of(price: float | Steps) -> list[tuple[date, int]]:
    """Return a price of the settings in the ledger's unit, with each first day.

    >>> steps_of({date(2027, 1, 1): 15, date(2026, 1, 1): 13})
    [(datetime.date(2026, 1, 1), 130000), (datetime.date(2027, 1, 1), 150000)]
    """
    steps = price if isinstance(price, dict) else {FIRST_DATE: price}
    return [(day, micro_per_kwh(cents)) for day, cents in sorted(steps.items())]


def cents_text(price_micro: int) -> str:
    """Write a price in cents per kWh, as settings and documents have it.

    >>> cents_text(125_000), cents_text(1_200_000)
    ('12.5', '120')
    """
    return f"{Decimal(price_micro).scaleb(-4).normalize():f}"
