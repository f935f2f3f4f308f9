"""Prices of energy in `community.toml`."""

from __future__ import annotations

from datetime import date
from decimal import Decimal
from typing import Annotated

import msgspec
from msgspec import Meta

from gridpact.energy.tables.calendar import FIRST_DATE, LAST_DATE

MICRO_PER_CENT = 10_000
CENTS_MAX = 200
Cents = Annotated[float, Meta(ge=0, le=CENTS_MAX)]
"""Per kWh."""
Steps = dict[date, Cents]
"""Prices by the day from which each holds."""
SHARED_CENTS = 12
"""Price of shared energy until a community sets its own, per kWh: more than the grid pays for it,
and less than it costs elsewhere."""
FEE_MAX = 1000
"""EUR per month."""


class Prices(msgspec.Struct, forbid_unknown_fields=True, frozen=True):
    """Prices of shared energy, and of the same energy without the community."""

    shared: Cents | Annotated[Steps, Meta(min_length=1)]
    """What members pay for it."""
    delivered: Cents | Annotated[Steps, Meta(min_length=1)]
    """What members get for it."""
    retail: Cents
    """For comparison: what members' own suppliers charge, with taxes and fees."""
    feed_in: Cents
    """For comparison: what the grid pays."""
    network_fee: Cents = 0.0
    """For comparison: what the grid charges for energy from the community."""
    fee_per_month: Annotated[float, Meta(ge=0, le=FEE_MAX)] = 0.0
    """EUR, of each member that takes part."""

    @property
    def first_day(self) -> date:
        """Return the first day that a common price names; the last of all where none does."""
        days = [day for one in (self.shared, self.delivered) for day, _ in steps_of(one)]
        return min((day for day in days if day > FIRST_DATE), default=LAST_DATE)

    def on(self, day: date) -> tuple[int, int]:
        """Return what members pay and get on a day; a first price also holds before its day."""
        paid, got = (
            [price for since, price in steps if since <= day] or [steps[0][1]]
            for steps in map(steps_of, (self.shared, self.delivered))
        )
        return paid[-1], got[-1]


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
