"""Fields for prices, fees, tariffs and prices by time of day."""

import re
from dataclasses import replace
from datetime import date
from functools import partial
from typing import get_args

from gridpact.apps.web.office.settings.community_fields import DAYS
from gridpact.apps.web.office.settings.controls import Choice, Choices, Day, Flag, Number, Text
from gridpact.apps.web.office.settings.fields import Dating, Field, Group
from gridpact.community.invoicing.tax_profile import TaxProfile
from gridpact.community.tariffs.prices import GRID_SUBJECTS
from gridpact.community.tariffs.time_of_day import Weekday
from gridpact.core.text.formatting import get_price_unit
from gridpact.core.text.translation import Message, Translator
from gridpact.ledger.supply.types import NOTICE_DAYS_MAX

RETAIL, FEED_IN = Message("Price at members' own suppliers"), Message("Feed-in tariff")
NETWORK_FEE = Message("Network fee")
FEE_BASES = {
    "member-month": Message("Monthly, for each member"),
    "meter-month": Message("Monthly, for each metering point"),
    "member-quarter": Message("Quarterly, for each member"),
    "meter-quarter": Message("Quarterly, for each metering point"),
    "member-year": Message("Yearly, for each member"),
    "meter-year": Message("Yearly, for each metering point"),
    "joining": Message("On joining"),
    "meter-joining": Message("Once for each new metering point"),
    "once": Message("Once, for all members"),
}
FEE_ROLES = {"": Message("All"), "consumer": Message("Consumers"), "producer": Message("Producers")}
OUTSIDE_VAT = Message("Outside VAT")
NOTICE_DAYS = Field(
    "contracts.notice_days",
    Message("Notice period"),
    Number(0, NOTICE_DAYS_MAX, unit=DAYS),
    Message("For ending a contract or changing its price. Existing offers keep their period."),
)
_LAWS = {
    "de-42c": Message("Over the public grid (§ 42c EnWG)"),
    "de-42b": Message("Within one building (§ 42b EnWG)"),
    "general": Message("General text, without a statute"),
}
_SHARED, _DELIVERED = Message("Consumers pay"), Message("Producers receive")
_TEXT = Message("Name on invoices")
_CLOCK = r"([01]?[0-9]|2[0-3]):(00|15|30|45)"


def build_price_control(profile: TaxProfile) -> Number:
    """Return the control for a price of energy."""
    return Number(0, profile.max_price, 4, get_price_unit(profile.currency))


def build_monthly_fee_field(profile: TaxProfile) -> Field:
    """Return the field for the fee that every member pays."""
    hint = Message("Without VAT. Due in full for every month of membership.")
    control = Number(0, profile.max_fee, 4, profile.currency)
    return Field("prices.fee_per_month", Message("Monthly fee"), control, hint, Dating.STARTS)


def build_price_groups(profile: TaxProfile, *, has_grid: bool = True) -> list[Group]:
    """Return the prices of a community that shares energy, with or without those of the grid."""
    build = partial(_build_price_field, profile)
    own = (
        build("shared", _SHARED, Message("Without VAT.")),
        build("delivered", _DELIVERED, Message("Without VAT. The community keeps the difference.")),
        build_monthly_fee_field(profile),
    )
    note = Message(
        "Only for a community that buys from the grid for its members, such as a Swiss ZEV. "
        "Savings are then compared with these prices, or with those below if time windows change "
        "them. The network fee is ignored."
    )
    fields = _build_grid_fields(profile, "prices", Message("Without VAT. With 0, none is billed."))
    grid = [Group(Message("Energy from and to the grid"), fields, note)] if has_grid else []
    return [Group(Message("Shared energy"), own), *grid, _build_comparison_group(profile)]


def _build_grid_fields(profile: TaxProfile, table: str, hint: Message) -> list[Field]:
    control = replace(build_price_control(profile), required=False)
    return [
        Field(f"{table}.{name}", label, control, hint, Dating.STARTS)
        for name, label in GRID_SUBJECTS.items()
    ]


def build_contract_groups(profile: TaxProfile) -> list[Group]:
    """Return the terms of an organiser's market, whose prices of energy are in its contracts."""
    note = Message("Sellers set their own prices in their offers.")
    fee = replace(
        build_monthly_fee_field(profile),
        label=Message("Organiser's monthly fee"),
        hint=Message("For each member, without VAT. With 0, the organiser issues no invoices."),
    )
    fields, laws = [NOTICE_DAYS, fee], profile.local.contract_laws
    if len(laws) > 1:
        # The settings leave out the default, which is the first law.
        choices = {"" if law == laws[0] else law: _LAWS.get(law, law) for law in (*laws, "general")}
        label = Message("Contract text for new offers")
        fields.append(Field("contracts.law", label, Choice(choices)))
    return [Group(Message("Contracts"), fields, note), _build_comparison_group(profile)]


def _build_price_field(profile: TaxProfile, name: str, label: Message, hint: Message) -> Field:
    return Field(f"prices.{name}", label, build_price_control(profile), hint, Dating.EXTENDS_BACK)


def _build_comparison_group(profile: TaxProfile) -> Group:
    build = partial(_build_price_field, profile)
    comparison = (
        build("retail", RETAIL, Message("With VAT and all fees.")),
        build("feed_in", FEED_IN, Message("What the grid pays, without VAT.")),
        build("network_fee", NETWORK_FEE, Message("For shared energy, with VAT.")),
    )
    note = Message("These are never billed. They show members what they save.")
    return Group(Message("For comparison"), comparison, note)


def build_fee_fields(profile: TaxProfile, _: Translator) -> list[Field]:
    """Return the fields of a fee."""
    control, hint = Number(0, profile.max_fee, 4, profile.currency), Message("Without VAT.")
    return [
        Field("fees.NAME.text", _TEXT, Text(required=True, max_length=100)),
        Field(
            "fees.NAME.per",
            Message("Charged"),
            Choice(FEE_BASES),
            Message(
                "A quarterly or yearly fee is due in full, also for the quarter or year of its "
                "first day."
            ),
        ),
        Field("fees.NAME.amount", Message("Amount"), control, hint, Dating.REQUIRED),
        Field("fees.NAME.role", Message("Paid by"), Choice(FEE_ROLES)),
        Field(
            "fees.NAME.group",
            Message("Fee group"),
            Text(max_length=100),
            Message("As in the member table. Empty means all members."),
        ),
        Field(
            "fees.NAME.outside_vat",
            OUTSIDE_VAT,
            Flag(),
            Message(
                "Only for a fee that is not payment for a supply, such as genuine membership dues."
            ),
        ),
    ]


def build_tariff_fields(profile: TaxProfile, _: Translator) -> list[Field]:
    """Return the fields of a tariff."""
    control, hint = build_price_control(profile), Message("Without VAT.")
    return [Field("tariffs.NAME", Message("Price"), control, hint, Dating.STARTS)]


def build_time_price_fields(profile: TaxProfile, translator: Translator) -> list[Field]:
    """Return the fields of a price by time of day."""
    price, hint = build_price_control(profile), Message("Without VAT.")
    hours, weekdays, months = build_time_fields("time_of_day.NAME.", translator)
    return [
        Field("time_of_day.NAME.text", _TEXT, Text(max_length=60), Message("Optional.")),
        hours,
        Field("time_of_day.NAME.shared", _SHARED, price, hint, Dating.REQUIRED),
        Field("time_of_day.NAME.delivered", _DELIVERED, price, hint, Dating.EXTENDS_BACK),
        *_build_grid_fields(
            profile, "time_of_day.NAME", Message("Optional. With 0, the common price applies.")
        ),
        weekdays,
        months,
        Field("time_of_day.NAME.last_day", Message("Last day"), Day(), Message("Optional.")),
    ]


def build_time_fields(prefix: str, translator: Translator, *, required: bool = True) -> list[Field]:
    """Return the fields for the hours, weekdays and months of a window, with a prefix of keys."""
    hours = Text(
        required=required,
        normalize=_normalize_hours,
        error=Message("Enter two different quarter hours, such as 10:00-16:00."),
    )
    weekdays = {
        name: translator.format_weekday(date.fromisocalendar(2026, 1, number))
        for number, name in enumerate(get_args(Weekday), 1)
    }
    months = {
        number: translator.format_month(date(2026, number, 1), year=False, short=True)
        for number in range(1, 13)
    }
    return [
        Field(f"{prefix}hours", Message("Hours"), hours, Message("Such as 10:00-16:00.")),
        Field(f"{prefix}weekdays", Message("Days of the week"), Choices(weekdays)),
        Field(f"{prefix}months", Message("Months"), Choices(months)),
    ]


def _normalize_hours(text: str) -> str | None:
    """Return a range of quarter hours as the settings write it.

    >>> _normalize_hours("9:00 - 24:00"), _normalize_hours("9:10-10:00")
    ('09:00-24:00', None)
    """
    start, _, end = text.replace(" ", "").replace("\N{EN DASH}", "-").partition("-")
    if not (re.fullmatch(_CLOCK, start) and re.fullmatch(f"{_CLOCK}|24:00", end)):
        return None
    return None if start.zfill(5) == end.zfill(5) else f"{start.zfill(5)}-{end.zfill(5)}"
