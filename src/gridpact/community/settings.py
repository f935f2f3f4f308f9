"""Read `community.toml`, the settings of a community."""

from __future__ import annotations

from datetime import date
from typing import TYPE_CHECKING, Annotated, Literal

import msgspec
from msgspec import Meta

from gridpact.community.billing_calendar import BillingCalendar, Length
from gridpact.community.tariffs.prices import (
    MICRO_PER_CENT,
    SHARED_CENTS,
    Cents,
    Prices,
    Steps,
    steps_of,
)
from gridpact.core.errors import InputError, Problem
from gridpact.core.text.translation import check_language
from gridpact.energy.tables.calendar import FIRST_DATE, parse_zone
from gridpact.energy.tables.toml_file import read_toml

if TYPE_CHECKING:
    from datetime import tzinfo
    from pathlib import Path

CO2_MAX = 2000
"""Grams per kWh, more than any power station causes."""


class Sender(msgspec.Struct, forbid_unknown_fields=True, frozen=True):
    """The community's address and accounts, for documents."""

    street: str = ""
    post_code: str = ""
    town: str = ""
    register_id: str = ""
    tax_number: str = ""
    vat_id: str = ""
    email: str = ""
    iban: str = ""
    bic: str = ""
    creditor_id: str = ""


class Mail(msgspec.Struct, forbid_unknown_fields=True, frozen=True):
    """Who sends documents by e-mail."""

    server: str = ""
    port: Annotated[int, Meta(ge=1, le=65_535)] = 587
    user: str = ""
    sender: str = ""
    """Address; that on documents when left out."""


class Settings(msgspec.Struct, forbid_unknown_fields=True, frozen=True):
    """Contents of `community.toml`."""

    name: str
    prices: Prices
    sender: Sender = Sender()
    mail: Mail = Mail()
    country: Annotated[str, Meta(pattern="^[A-Z]{2}$")] = "AT"
    currency: Annotated[str, Meta(pattern="^[A-Z]{3}$")] = "EUR"
    """ISO 4217 code of every price and amount."""
    time_zone: str = "Europe/Vienna"
    language: str = "de"
    billing: Length | Annotated[dict[date, Length], Meta(min_length=1)] = "month"
    """Length of the billing periods, or lengths by the day from which each holds."""
    due_days: Annotated[int, Meta(ge=0, le=90)] = 14
    correction_days: Annotated[int, Meta(ge=1, le=1100)] = 90
    """After its end, a day can be corrected for so long."""
    vat: Literal["small_business", "standard"] = "small_business"
    """The community's status; members have theirs."""
    notes: list[str] = []
    """Sentences on every document."""
    grid_co2_g_per_kwh: Annotated[float, Meta(ge=0, le=CO2_MAX)] | None = None
    """CO2 of a kWh from the grid, for comparison; None if the office gave no figure."""
    tariffs: dict[str, Cents | Steps] = {}
    """Prices of shared energy by the tariff that the member table names."""

    @property
    def zone(self) -> tzinfo:
        """Zone in which days begin."""
        return parse_zone(self.time_zone)

    @property
    def grid_co2_mg_per_kwh(self) -> int | None:
        """CO2 of electricity from the grid, as sums need it."""
        grams = self.grid_co2_g_per_kwh
        return None if grams is None else round(grams * 1000)

    def tariff(self, name: str) -> list[tuple[date, int]]:
        """Return the prices of a tariff, each with its first day; none where it has none."""
        return steps_of(self.tariffs.get(name, {}))

    @property
    def calendar(self) -> BillingCalendar:
        """The billing periods."""
        return BillingCalendar(self.billing)

    def period(self, day: date) -> str:
        """Return the name of a day's billing period."""
        return self.calendar.name_period(day)

    def days_of(self, period: str) -> tuple[date, date]:
        """Return the first and the last day of a billing period, or raise InputError."""
        return self.calendar.days_of(period)


def read_settings(path: Path) -> Settings:
    """Read the file.

    Raises:
        InputError: all that is wrong with it.
    """
    table = read_toml(path)
    try:
        found = msgspec.convert(table, Settings, strict=True)
    except msgspec.ValidationError as error:
        said = str(error).replace("float | object", "float")  # who errs there meant a number
        text = f"{said}; correct it, `gridpact community init` writes an example"
        raise InputError([Problem(path.name, text)]) from error
    prices = found.prices
    problems = [Problem(path.name, text) for text in found.calendar.check_changes()]
    try:
        check_language(found.language, path.name)
    except InputError as error:
        problems += error.problems
    try:
        parse_zone(found.time_zone)
    except ValueError as error:
        problems.append(Problem(path.name, str(error)))
    days = {day for one in (prices.shared, prices.delivered) for day, _ in steps_of(one)}
    for day in sorted(days):
        paid, got = prices.on(day)
        if got > paid:
            where = path.name if day == FIRST_DATE else f"{path.name}, {day}"
            cents = [price / MICRO_PER_CENT for price in (got, paid)]
            text = "delivered = {} is above shared = {} cents".format(*cents)
            problems.append(Problem(where, f"{text}; the community would pay the difference"))
    if problems:
        raise InputError(problems)
    return found


TEMPLATE = """\
# A community's settings. Change what you like; `gridpact community` reads them each time.
name = {name}
country = "AT"
time_zone = {time_zone}
language = {language}          # of invoices: "de", "en" or one that you translate
billing = "month"        # or "two-months", "quarter", "year"; to change it from a date, write
                         # {{2026-01-01 = "month", 2026-07-01 = "quarter"}}
due_days = 14
correction_days = 90     # after its end, a day can be corrected for so long
vat = "small_business"   # or "standard"
notes = []               # sentences on every document, in quotation marks
# grid_co2_g_per_kwh =   # grams of CO2 for a kWh from the grid, for a comparison on the pages of
                         # `gridpact serve`: electricity suppliers print theirs on the bill

# Both sides gain if `shared` is above `feed_in`, and below `retail` less `network_fee`.
[prices]                 # cents per kWh
shared = {shared}              # what members pay for energy of the community
delivered = {shared}           # what members get for it; the community keeps the difference
retail = 32              # only for comparison, as the next ones: from members' own suppliers
feed_in = 8              # what the grid pays
network_fee = 5          # what the grid charges for energy from the community
fee_per_month = 0        # EUR

# Run `gridpact community members` after a change of tariffs. `shared` and `delivered` can name
# days as Firma does here: each day is then billed at its own price, whenever its readings come.
[tariffs]                # cents per kWh in place of `shared` and `delivered`, by the member table's
# Haushalt = 14          # tariff; below what others get, the community pays the difference
# Firma = {{2026-01-01 = 13, 2027-01-01 = 15}}

[sender]                 # on documents
street = ""
post_code = ""
town = ""
tax_number = ""          # or vat_id
iban = ""
creditor_id = ""         # for direct debits
email = ""

[mail]                   # for `gridpact community send`
server = ""              # such as "smtp.example.org"
port = 587               # or 465; encrypted
user = ""
"""


def example(name: str, time_zone: str, language: str) -> str:
    """Write the settings of a new community."""
    texts = {"name": name, "time_zone": time_zone, "language": language}
    return TEMPLATE.format(
        shared=SHARED_CENTS,
        **{key: msgspec.json.encode(text).decode() for key, text in texts.items()},
    )
