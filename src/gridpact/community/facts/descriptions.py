"""Values of facts in the words and units that people use. Nothing stores or compares these."""

from decimal import Decimal
from typing import TYPE_CHECKING, NamedTuple

from gridpact.core.text.formatting import get_price_unit
from gridpact.core.text.translation import Message, Money
from gridpact.core.units import MICRO_PER_CENT, MICRO_PER_CURRENCY, NANO_PER_CENT

if TYPE_CHECKING:
    from gridpact.core.text.translation import Parameter


class ShownValue(NamedTuple):
    """One side of a change."""

    text: Parameter
    price_micro_per_kwh: int | None = None


class Part(NamedTuple):
    """One of the values of which a fact consists on a day, such as the price for consumers."""

    key: tuple[str, ...]
    """The value's place in the settings, or else the name of its fact."""
    subject: Message
    billed: ShownValue
    present: ShownValue
    interval_days: int = 1
    """The most days until it applies again. A time window may hold on one day of the week."""


def describe_price(price_micro_per_kwh: int | None, currency: str) -> ShownValue:
    """Return a price of energy; None stands for the common price."""
    if price_micro_per_kwh is None:
        return ShownValue(Message("the common price"))
    number, unit = Decimal(price_micro_per_kwh) / MICRO_PER_CENT, get_price_unit(currency)
    return ShownValue(Message("{number} {unit}", number=number, unit=unit), price_micro_per_kwh)


def describe_fee(amount_micro: int, currency: str) -> ShownValue:
    """Return a fee, without rounding it."""
    if amount_micro * 1000 % NANO_PER_CENT:
        number = Decimal(amount_micro) / MICRO_PER_CURRENCY
        return ShownValue(Message("{number} {unit}", number=number, unit=currency))
    return ShownValue(Money(amount_micro * 1000, currency))
