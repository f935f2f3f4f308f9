"""Fields for the way in which energy is allocated: sharing keys, market designs and terms."""

import re
from collections.abc import Iterable
from decimal import Decimal

from gridpact.apps.web.framework.forms import Form
from gridpact.apps.web.office.settings.community_fields import CORRECTION_DAYS
from gridpact.apps.web.office.settings.controls import Choice, Day, Number, Text
from gridpact.apps.web.office.settings.fields import Field, Group, list_fields, read_values
from gridpact.apps.web.office.settings.price_fields import (
    FEED_IN,
    NETWORK_FEE,
    RETAIL,
    build_price_control,
)
from gridpact.community.invoicing.tax_profile import TaxProfile
from gridpact.community.settings.types import CO2_MAX
from gridpact.community.trading.terms import KEYS, LABELS
from gridpact.core.errors import InputError, Problem
from gridpact.core.text.translation import Message

SHARING_KEY = Field(
    "key",
    Message("Sharing key"),
    Choice(
        {
            "dynamic": Message("By consumption"),
            "static": Message("By fixed shares"),
            "static-then-dynamic": Message("By fixed shares, the rest by consumption"),
        }
    ),
    Message("Choose the key that you agreed with the grid operator. It cannot change later."),
)
ORGANISER_MARKET = Message("Contracts between neighbours")
DESIGNS = {
    "auction": Message("Double auction"),
    "uniform": Message("Uniform price auction"),
    "pay-as-bid": Message("Pay as bid"),
    "listing": Message("Posted offers"),
    "muda": Message("Truthful double auction"),
    "continuous": Message("Continuous trading"),
    "bilateral": Message("Contracts between two members"),
    "requests": Message("Requests and offers"),
    "blocks": Message("Day-ahead auction with block orders"),
    "microgrid": Message("Bargaining between microgrids"),
}
CERTIFICATES = Field(
    "certificates",
    Message("Green certificates"),
    Choice(
        {
            "": Message("None", context="certificates"),
            "granular": Message("Granular certificates"),
            "eu-go": Message("As European guarantees of origin"),
            "cn-gec": Message("As Chinese green certificates"),
        }
    ),
    Message("A scheme cannot change once it is chosen."),
)
SHARING_FROM = Field(
    "sharing_from",
    Message("Share energy from"),
    Day(),
    Message("Optional. Days before the market's first day are then shared by consumption."),
)
SHARING_UNTIL = Field("sharing_until", Message("Last day before the move to the market"), Day())
READINGS = Field(
    "readings",
    Message("Readings that are billed"),
    Choice(
        {"files": Message("The grid operator's files"), "devices": Message("Members' own devices")}
    ),
)


def _normalize_duration(text: str) -> str | None:
    return text.replace(" ", "") if re.fullmatch(r"[0-9]{1,7} ?(d|h|min|s)", text) else None


_NO_DURATION = Message("Enter a duration such as 3d, 12h, 15min or 30s.")
_DURATION = Text(required=True, normalize=_normalize_duration, error=_NO_DURATION)
_WAIT = Text(
    required=True,
    normalize=lambda text: text if text == "files" else _normalize_duration(text),
    error=_NO_DURATION,
)
TIMETABLE = Group(
    Message("Timetable"),
    (
        Field("opening", Message("Orders open"), _DURATION, Message("Before the day starts.")),
        Field("gate", Message("Orders close"), _DURATION, Message("Before delivery starts.")),
        Field("clearing", Message("Time for clearing"), _DURATION, Message("After orders close.")),
        Field(
            "wait",
            Message("Waiting time for readings"),
            _WAIT,
            Message(
                "Then gaps are estimated. If you import monthly, write “files”: each day then "
                "waits for its files, for up to 50 days."
            ),
        ),
        READINGS,
        CORRECTION_DAYS,
    ),
    Message("Write durations with d, h, min or s, such as 15min."),
)
QUOTES = Group(
    Message("Prices in the market"),
    (
        Field(
            "quotes",
            Message("Default quotes"),
            Choice(
                {
                    "scarcity": Message("By supply and demand"),
                    "limits": Message("At each member's price limit"),
                }
            ),
            Message(
                "By supply and demand, energy is cheaper when there is a surplus. At each "
                "member's price limit (quotes=limits), members with a cheap supplier can trade too."
            ),
        ),
    ),
)
SUPPLIER_PRICES = Group(
    Message("Members' own suppliers"),
    (
        Field(
            "supplier_prices",
            Message("Supplier's prices that apply to trades"),
            Choice(
                {"own": Message("Each member's own"), "common": Message("The common ones above")}
            ),
            Message(
                "With their own supplier's prices, members trade only where they beat their "
                "supplier."
            ),
        ),
    ),
)
TIME_OF_DAY = Field("time_of_day", Message("Prices by time of day"), Text())
"""The windows as one value, for the list of changes."""
CARBON = Group(
    Message("Carbon"),
    (
        Field(
            "carbon",
            LABELS["carbon"],
            Number(0, CO2_MAX, 3, "g/kWh"),
            Message("Suppliers print it on their bills."),
        ),
    ),
)


def build_band_group(profile: TaxProfile) -> Group:
    """Return the fields that bound market prices: retail price, feed-in tariff and network fee."""
    control = build_price_control(profile)
    fields = (
        Field(
            "retail",
            RETAIL,
            control,
            Message("Without VAT. No buyer pays more before VAT, with the network fee."),
        ),
        Field("feed_in", FEED_IN, control, Message("No seller receives less.")),
        Field("network_fee", NETWORK_FEE, control, Message("For energy from the community.")),
    )
    note = Message("If the community charges VAT, enter these prices without it.")
    return Group(Message("Prices outside the market"), fields, note)


def read_terms(groups: Iterable[Group], form: Form) -> dict[str, str]:
    """Return the submitted market terms in the form that `change_terms` reads."""
    values = read_values(list_fields(groups), form)
    terms = {key: str(value) for key, value in values.items() if key in KEYS}
    if form.is_valid:
        retail, *others = (Decimal(terms[key]) for key in ("retail", "feed_in", "network_fee"))
        if retail <= sum(others):
            message = Message(
                "This must exceed the feed-in tariff plus the network fee, or nobody can trade."
            )
            form.reject("retail", message)
    return terms


def reject_terms(form: Form, error: InputError, **fields: str) -> None:
    """Show the problems of `change_terms` at their fields.

    Args:
        fields: further fields by the command's option that the problem names, without dashes.
    """
    for problem in error.problems:
        where = problem.where.partition("=")[0].removeprefix("--")
        if where == TIME_OF_DAY.name:  # It has many fields, and the message names the window.
            form.problems.append(Problem("", problem.message_source))
        elif name := (where if where in KEYS else fields.get(where)):
            form.reject(name, Problem("", problem.message_source))
        else:
            form.problems.append(problem)
