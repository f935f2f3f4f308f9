"""A member's saving on the energy that it exchanges in the community, before any fees."""

from __future__ import annotations

from typing import TYPE_CHECKING

from gridpact.community.billing.bill_items import classify_line, get_day, get_energy_wh
from gridpact.community.invoicing.tax_profile import DEFAULT_STATUS
from gridpact.community.settings import get_status_on
from gridpact.core.units import floor_divide, money_nano
from gridpact.ledger.supply.bills import parse_contract

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence
    from datetime import date

    from gridpact.community.settings import Settings
    from gridpact.core.model import BillLine


def get_sales_rate(settings: Settings, member_vat: str | dict[date, str], day: date) -> int:
    """Return the VAT on a member's sales in permille, or raise InputError if there is no rate."""
    # A seller's line does not name the buyer of a contract, who is usually a household.
    buyer = DEFAULT_STATUS if settings.has_contracts else get_status_on(settings.vat, day)
    seller = get_status_on(member_vat, day)
    return settings.general_profile.get_vat(seller, buyer, day, settings.language).rate_permille


def gain_nano(
    lines: Sequence[BillLine],
    settings: Settings,
    member_vat: str | dict[date, str],
    sellers_vat: Mapping[str, str | dict[date, str]] | None = None,
) -> int:
    """Return a member's gain by the community's present comparison prices and VAT statuses.

    `MoneyView.estimate_saving` applies a member's own prices and the invoiced VAT to it.

    Args:
        sellers_vat: VAT status by member, for purchases by contract.

    Raises:
        InputError: the tax profile has no rate for a line.
        KeyError: the VAT status of a contract's seller is unknown.
    """
    gain = 0
    for line in lines:
        purpose, item = classify_line(line) or (None, None)
        if item != "energy":
            continue
        day, sold = get_day(line), purpose == "self_billed"
        price = settings.get_comparison(day).get_price(delivered=sold)
        elsewhere_nano = money_nano(price, get_energy_wh(line))
        # The feed-in tariff is without VAT like the ledger's amounts; retail prices include it.
        if sold:
            rate_permille = get_sales_rate(settings, member_vat, day)
            gain += floor_divide((line.amount_nano - elsewhere_nano) * (1000 + rate_permille), 1000)
            continue
        seller = parse_contract(line).partition(".")[0]
        status = get_status_on((sellers_vat or {})[seller] if seller else settings.vat, day)
        buyer = get_status_on(member_vat, day)
        vat = settings.general_profile.get_vat(status, buyer, day, settings.language)
        gain += elsewhere_nano + floor_divide(line.amount_nano * (1000 + vat.rate_permille), 1000)
    return gain
