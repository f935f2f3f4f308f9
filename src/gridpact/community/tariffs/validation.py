"""Check the prices and fees of the settings against each other and against the tax profile."""

from __future__ import annotations

from typing import TYPE_CHECKING

from gridpact.community.tariffs.prices import cents_text, steps_of
from gridpact.core.text.translation import Message
from gridpact.energy.tables.calendar import FIRST_DATE

if TYPE_CHECKING:
    from collections.abc import Iterator
    from datetime import date

    from gridpact.community.settings import Settings

ENERGY_PRICES = ("shared", "delivered", "retail", "feed_in", "network_fee")


def check_tariffs(settings: Settings) -> Iterator[tuple[str, Message]]:
    """Yield each error with the key or day at fault."""
    prices, profile = settings.prices, settings.general_profile
    max_price, max_fee = profile.max_price, profile.max_fee
    for name in ENERGY_PRICES:
        yield from _check_limit(f"prices.{name}", getattr(prices, name), max_price)
    for name, price in settings.tariffs.items():
        yield from _check_limit(f"tariffs.{name}", price, max_price)
    yield from _check_limit("prices.fee_per_month", prices.fee_per_month, max_fee)
    for name, fee in settings.fees.items():
        yield from _check_limit(f"fees.{name}", fee.amount, max_fee)
        if fee.per == "once" and len(fee.amount) > 1:
            message = Message("a fee that is due once has one date; add another fee for the next")
            yield f"fees.{name}", message
    days = {day for price in (prices.shared, prices.delivered) for day, _ in steps_of(price)}
    for day in sorted(days):
        yield from _check_margin("" if day == FIRST_DATE else f"{day}", *prices.on(day))


def _check_limit(
    key: str, value: float | dict[date, float], limit: float
) -> Iterator[tuple[str, Message]]:
    highest = max(value.values(), default=0) if isinstance(value, dict) else value
    if highest > limit:
        yield (
            key,
            Message(
                "{value} is too high; the limit is {limit}",
                value=f"{highest:.10g}",
                limit=f"{limit:.10g}",
            ),
        )


def _check_margin(key: str, shared: int, delivered: int) -> Iterator[tuple[str, Message]]:
    if delivered > shared:
        yield (
            key,
            Message(
                "delivered = {delivered} is above shared = {shared} cents; "
                "the community would pay the difference",
                delivered=cents_text(delivered),
                shared=cents_text(shared),
            ),
        )
