"""Prices, market terms, meters and validators as commands and pages read them."""

from gridpact.community.tariffs.prices import cents_text, get_price
from gridpact.community.tariffs.time_of_day import STEP_S, TIME_PRICES_MAX, Weekday
from gridpact.community.trading.connections import name_meter
from gridpact.community.trading.market_days import explain_open_days
from gridpact.community.trading.meters import plan_meter_key
from gridpact.community.trading.retail_vat import check_retail_vat
from gridpact.community.trading.terms import KEYS, format_terms, warn_of_low_prices
from gridpact.community.trading.terms_update import find_first_unopened_day
from gridpact.community.trading.validators import (
    Consortium,
    create_candidate,
    locate_local_validators,
)

__all__ = [
    "KEYS",
    "STEP_S",
    "TIME_PRICES_MAX",
    "Consortium",
    "Weekday",
    "cents_text",
    "check_retail_vat",
    "create_candidate",
    "explain_open_days",
    "find_first_unopened_day",
    "format_terms",
    "get_price",
    "locate_local_validators",
    "name_meter",
    "plan_meter_key",
    "warn_of_low_prices",
]
