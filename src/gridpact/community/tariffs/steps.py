"""A tariff's prices by their first day, with gaps in which the common price applies."""

from datetime import date, timedelta
from typing import TYPE_CHECKING

from gridpact.community.tariffs.prices import steps_of
from gridpact.energy.tables.calendar import LAST_DATE

if TYPE_CHECKING:
    from collections.abc import Mapping

    from gridpact.community.tariffs.prices import Steps

TariffSteps = tuple[tuple[date, int | None], ...]
"""First days in order, each with a price in millionths per kWh, or None for the common price."""


def convert_tariffs(tariffs: Mapping[str, float | Steps]) -> dict[str, TariffSteps]:
    """Return the tariffs of the settings in the ledger's unit."""
    return {name: tuple(steps_of(price)) for name, price in tariffs.items()}


def get_tariff_price(steps: TariffSteps, day: date) -> int | None:
    """Return a tariff's price on a day, or None if the common price applies."""
    return next((price for first_day, price in reversed(steps) if first_day <= day), None)


def replace_days(
    steps: TariffSteps, other: TariffSteps, first_day: date, last_day: date
) -> TariffSteps:
    """Return a tariff that has the prices of `other` from a first to a last day.

    >>> may, june = date(2026, 5, 1), date(2026, 6, 1)
    >>> replace_days(((may, 9),), (), may, date(2026, 5, 31))
    ((datetime.date(2026, 6, 1), 9),)
    """
    after = [last_day + timedelta(days=1)] if last_day < LAST_DATE else []
    days = sorted({first_day, *after, *dict(steps), *dict(other)})
    old = [get_tariff_price(steps, day) for day in days]
    new = [
        get_tariff_price(other, day) if first_day <= day <= last_day else price
        for day, price in zip(days, old, strict=True)
    ]
    if new == old:  # Merging equal neighbours would change the members' terms on the ledger.
        return steps
    return tuple(
        (day, price)
        for day, price, before in zip(days, new, [None, *new], strict=False)
        if price != before
    )
