"""The checks of a typed price, day or IBAN, which all forms, tables and commands share."""

from decimal import Decimal

from gridpact.community.findings import Finding, Level
from gridpact.core.text.translation import Message, join_messages
from gridpact.core.units import MICRO_PER_CENT
from gridpact.energy.tables.calendar import FIRST_DATE, LAST_DATE

INVALID_IBAN = Message("This is not a valid IBAN. Compare it with a bank statement.")


def check_year(year: int) -> Message | None:
    """Return the error for a year that nobody can mean; a browser reads the year 24 as 0024."""
    if FIRST_DATE.year <= year <= LAST_DATE.year:
        return None
    return Message("The year {year} is not possible. Check the date.", year=f"{year:04}")


def check_cents(price_micro_per_kwh: int | None) -> Message | None:
    """Return the doubt about a price of energy below one cent, which was likely meant in euros."""
    if not price_micro_per_kwh or not 0 < price_micro_per_kwh < MICRO_PER_CENT:
        return None
    return Message(
        "{price} is less than one cent per kWh. Did you mean {cents} cents?",
        price=Decimal(price_micro_per_kwh) / MICRO_PER_CENT,
        cents=Decimal(100 * price_micro_per_kwh) / MICRO_PER_CENT,
    )


def ask_about_cents(subject: Message | str, price_micro_per_kwh: int | None) -> list[Finding]:
    """Return the question about one of the community's prices, if it is below one cent."""
    if (doubt := check_cents(price_micro_per_kwh)) is None:
        return []
    return [Finding("low_price", Level.CONFIRM, join_messages(": ", subject, doubt))]
