"""A member's savings from the energy that it exchanges in the community."""

from __future__ import annotations

from typing import TYPE_CHECKING

from gridpact.community.bill_items import classify_line, get_day, get_energy_wh
from gridpact.community.invoicing.tax_profile import DEFAULT_STATUS
from gridpact.community.settings import get_status_on
from gridpact.core.units import floor_divide, money_nano
from gridpact.ledger.supply.bills import parse_contract

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence

    from gridpact.community.settings import Settings
    from gridpact.core.model import BillLine


def gain_nano(
    lines: Sequence[BillLine],
    settings: Settings,
    member_vat: str,
    sellers_vat: Mapping[str, str] | None = None,
) -> int:
    """Return a member's gain from the community in lower costs or higher revenue, with VAT.

    Args:
        sellers_vat: VAT status by member, for purchases by contract.

    Raises:
        InputError: the tax profile has no rate for a line.
        KeyError: the VAT status of a contract's seller is unknown.
    """
    gain = 0
    for line in lines:
        purpose, item = classify_line(line) or (None, None)
        if item in {None, "grid-energy", "network-fee"}:  # the comparison prices include these
            continue
        day, sold = get_day(line), purpose == "self_billed"
        rate_permille = elsewhere_nano = 0
        if item != "penalty":
            other = get_status_on(settings.vat, day)
            if seller := parse_contract(line).partition(".")[0]:
                # A seller's line does not name the buyer, who is usually a household.
                other = DEFAULT_STATUS if sold else (sellers_vat or {})[seller]
            statuses = (member_vat, other) if sold else (other, member_vat)
            vat = settings.general_profile.get_vat(*statuses, day, settings.language)
            rate_permille = vat.rate_permille
        if item == "energy":
            price = settings.get_comparison(day).get_price(delivered=sold)
            elsewhere_nano = money_nano(price, get_energy_wh(line))
        # The feed-in tariff is without VAT like the ledger's amounts; retail prices include it.
        net_nano = line.amount_nano - elsewhere_nano if sold else line.amount_nano
        gain += floor_divide(net_nano * (1000 + rate_permille), 1000)
        if not sold:
            gain += elsewhere_nano
    return gain
