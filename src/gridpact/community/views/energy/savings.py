"""A member's saving on the energy that it exchanges in the community, before any fees."""

from typing import TYPE_CHECKING

from msgspec.structs import replace

from gridpact.community.billing.bill_items import classify_line, get_day, get_energy_wh
from gridpact.community.billing.comparisons import get_line_comparison
from gridpact.community.invoicing.tax_profile import DEFAULT_STATUS
from gridpact.community.settings import get_status_on
from gridpact.core.units import floor_divide, money_nano
from gridpact.ledger.billing.line_details import parse_supplier_price
from gridpact.ledger.supply.bills import parse_contract

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence
    from datetime import date

    from gridpact.community.settings import Settings
    from gridpact.community.views.energy.types import Totals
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
    """Return a member's gain by the present VAT statuses and the prices of `get_line_comparison`.

    `MoneyView.estimate_saving` applies own prices that do not bind and the invoiced VAT to it.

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
        price = get_line_comparison(settings, line, member_vat).get_price(delivered=sold)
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


def add_slot_prices(
    totals: Totals, lines: Sequence[BillLine], settings: Settings, member_vat: str | dict[date, str]
) -> Totals:
    """Return a day's totals with the effect of the supplier's prices that its lines name.

    Raises:
        InputError: the tax profile has no rate for the day.
    """
    for line in lines:
        if (supplier := parse_supplier_price(line)) is None:
            continue
        prices = get_line_comparison(settings, line, member_vat)
        standing = settings.get_comparison(get_day(line))
        retail_nano, feed_in_nano, fee_nano = (
            money_nano(price - standing_price, get_energy_wh(line))
            for price, standing_price in zip(prices, standing, strict=True)
        )
        totals = replace(
            totals,
            retail_excess_nano=totals.retail_excess_nano + retail_nano,
            network_fee_excess_nano=totals.network_fee_excess_nano + fee_nano,
            feed_in_excess_nano=totals.feed_in_excess_nano + feed_in_nano,
            own_price_days=int(supplier.source == "own"),
        )
    return totals
