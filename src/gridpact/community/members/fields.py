"""A member's data as text fields, from which forms and exported tables are filled.

Fields have the keys of `COLUMNS`. Those of a metering point end with its index, as in `from-0`.
"""

from collections.abc import Mapping
from datetime import date
from decimal import Decimal

from gridpact.community.member_types import Holding, Member
from gridpact.community.members.fee_groups import format_groups
from gridpact.community.members.sites import Site
from gridpact.community.members.vat_statuses import format_statuses
from gridpact.core.model.carbon_allocations import FUEL_MG_PER_KWH
from gridpact.core.text.translation import Message
from gridpact.energy.tables.calendar import FIRST_DATE, LAST_DATE

Fields = Mapping[str, str]
MEMBER_LABELS = {
    "id": Message("Member number"),
    "name": Message("Name"),
    "street": Message("Street and number"),
    "postcode": Message("Postcode"),
    "town": Message("Town"),
    "country": Message("Country"),
    "email": Message("E-mail address"),
    "iban": Message("IBAN"),
    "bic": Message("BIC"),
    "holder": Message("Account holder"),
    "signed": Message("Mandate signed on"),
    "mandate": Message("Mandate reference"),
    "last_used": Message("Last direct debit before gridpact"),
    "vat": Message("VAT status"),
    "vat_id": Message("VAT id"),
    "tax_number": Message("Tax number"),
    "group": Message("Fee group"),
    "own": Message("Community-owned"),
}
SITE_LABELS = {
    "plant": Message("Power of the plant"),
    "battery": Message("Power of the battery"),
    "technology": Message("Technology"),
    "co2": Message("CO₂ of the fuel"),
    "bus": Message("Bus in the grid model"),
    "household": Message("Household"),
}
POINT_LABELS = {
    "point": Message("Metering point"),
    "direction": Message("Direction"),
    "state": Message("State"),
    "from": Message("First day"),
    "to": Message("Last day"),
    "percent": Message("Participation factor"),
    "share": Message("Fixed share"),
    "tariff": Message("Tariff"),
    "price": Message("Individual price"),
}
LABELS = MEMBER_LABELS | SITE_LABELS | POINT_LABELS
VAT_FROM, GROUP_FROM, PRICE_FROM = "vat_from", "group_from", "price_from"
"""Optional fields with the first day of a changed VAT status, fee group, and terms of a point."""
_DIRECTIONS = {(True, False): "consumption", (False, True): "generation", (True, True): "both"}


def format_member(member: Member, site: Site) -> dict[str, str]:
    """Return the fields of a member and of all its metering points."""
    points = {
        f"{key}-{index}": text
        for index, holding in enumerate(member.points)
        for key, text in format_point(member, holding).items()
    }
    return format_details(member, site) | points


def format_details(member: Member, site: Site) -> dict[str, str]:
    """Return a member's form fields, except for those of its metering points."""
    party, mandate = member.party, member.mandate
    return {
        "id": party.id,
        "name": party.name,
        "street": party.street,
        "postcode": party.post_code,
        "town": party.town,
        "country": party.country,
        "email": party.email,
        "iban": party.iban,
        "bic": party.bic,
        "holder": member.account_holder,
        "signed": _format_day(mandate.signed if mandate else None),
        "mandate": mandate.reference if mandate else "",
        "last_used": _format_day(member.mandate_last_used),
        "vat": format_statuses(member, {}),
        "vat_id": party.vat_id,
        "tax_number": party.tax_number,
        "group": format_groups(member.group_steps),
        "own": "yes" if member.is_own else "",
        "plant": _format_number(site.plant_w, 3) if site.plant_w or site.is_plant_stated else "",
        "battery": "" if site.battery_w is None else _format_number(site.battery_w, 3),
        "technology": site.technology,
        "co2": _format_factor(site),
        "bus": site.bus,
        "household": "yes" if site.is_household else "no",
    }


def format_point(member: Member, holding: Holding) -> dict[str, str]:
    """Return the fields of a metering point, with shares in percent and the price in cents."""
    price = holding.price_micro_per_kwh
    return {
        "point": "" if holding.point == member.name else holding.point,
        "direction": _DIRECTIONS[holding.takes, holding.gives],
        "state": holding.state,
        "from": _format_day(holding.first_day),
        "to": _format_day(holding.last_day),
        "percent": str(holding.percent),
        "share": _format_number(holding.share_ppm, 4) if holding.share_ppm else "",
        "tariff": holding.tariff,
        "price": "" if price is None else _format_number(price, 4),
    }


def count_points(fields: Fields) -> int:
    """Return the number of metering points that have fields."""
    count = 0
    while f"point-{count}" in fields:
        count += 1
    return count


def _format_factor(site: Site) -> str:
    # A default stays empty, so that it follows a change of the fuel.
    if site.co2_mg_per_kwh is None or site.co2_mg_per_kwh == FUEL_MG_PER_KWH.get(site.technology):
        return ""
    return _format_number(site.co2_mg_per_kwh, 3)


def _format_day(day: date | None) -> str:
    return "" if day in {None, FIRST_DATE, LAST_DATE} else str(day)


def _format_number(units: int, decimals: int) -> str:
    return f"{Decimal(units).scaleb(-decimals).normalize():f}"
