"""The warning that a market's retail price is without VAT, unlike that of the other modes."""

from decimal import Decimal
from typing import TYPE_CHECKING

from gridpact.community.findings import Finding
from gridpact.community.tariffs.prices import cents_text
from gridpact.core.errors import InputError
from gridpact.core.text.translation import Message
from gridpact.core.units import PERMILLE, floor_divide
from gridpact.energy.tables.calendar import LAST_DATE

if TYPE_CHECKING:
    from datetime import date

    from gridpact.community.settings import Settings

CODE = "retail_without_vat"
_STEP_MICRO = 100
"""The price with VAT is rounded to a hundredth of a cent."""


def check_retail_vat(
    settings: Settings, day: date = LAST_DATE, retail_micro_per_kwh: int | None = None
) -> list[Finding]:
    """Say what buyers can pay on a day, if the community adds VAT to the market's prices.

    Args:
        retail_micro_per_kwh: a new price; by default that of the day's terms.
    """
    try:
        rate_permille = 0 if settings.has_own_prices(day) else settings.get_vat_permille(day)
    except InputError:  # `close` reports a missing rate.
        return []
    if not rate_permille:
        return []
    net = retail_micro_per_kwh or settings.prices.get_comparison(day).retail
    gross_permille = PERMILLE + rate_permille
    # A move takes the VAT off 32 cents, and adding it to 26.6666 must not show 31.9999.
    scale = PERMILLE * _STEP_MICRO
    gross = _STEP_MICRO * floor_divide(net * gross_permille + scale // 2, scale)
    text = Message(
        "The market's retail price of {net} ct/kWh is without VAT, so with {rate} % VAT buyers "
        "pay up to {gross}. If their suppliers charge about {gross} with VAT, the price is right. "
        "Otherwise enter the suppliers' price without VAT in the market's terms. The network fee "
        "is without VAT too.",
        net=Decimal(cents_text(net)),
        rate=Decimal(rate_permille) / 10,
        gross=Decimal(cents_text(gross)),
    )
    return [Finding(CODE, settings.get_warning_level(CODE), text)]
