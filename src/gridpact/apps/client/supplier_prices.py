"""The prices of a member's own supplier as the member writes them, and their record on the ledger.

The member gives retail prices with VAT, as on its supplier's bill. The record has them without.
"""

from collections.abc import Mapping
from datetime import date
from typing import TYPE_CHECKING

from msgspec.structs import replace

from gridpact.community.tariffs.own_vat import convert_retail, remove_vat, restore_vat
from gridpact.community.tariffs.window_notation import (
    check_fit,
    format_time_of_day,
    get_window_prices,
    parse_price_micro,
    parse_time_of_day,
)
from gridpact.community.value_checks import check_cents
from gridpact.core.codec import decode
from gridpact.core.errors import InputError, Problem, closest
from gridpact.core.units import MICRO_PER_CENT
from gridpact.ledger.app.genesis_files import genesis_from_bytes
from gridpact.ledger.rules.own_prices import NO_OWN_PRICES, OwnPrices, own_prices_key
from gridpact.ledger.rules.terms import TermsHistory, terms_key
from gridpact.operations.agents.instructions import PRICE_CENTS_MAX

if TYPE_CHECKING:
    from gridpact.apps.client.messages import MemberState

RETAIL, FEED_IN, TIME_OF_DAY = KEYS = "supplier_retail", "supplier_feed_in", "supplier_time_of_day"


def read_supplier_prices(state: MemberState, member: str) -> dict[str, float | str]:
    """Return the prices that a member has signed; empty if the server does not know its VAT."""
    market = genesis_from_bytes(state.genesis).markets[0].market
    encoded = state.entries.get(own_prices_key(member, market))
    if encoded is None or state.vat_permille is None:
        return {}
    record = convert_retail(decode(OwnPrices, encoded), restore_vat, state.vat_permille)
    prices = {RETAIL: record.retail_micro_per_kwh, FEED_IN: record.feed_in_micro_per_kwh}
    given: dict[str, float | str] = {
        key: price / MICRO_PER_CENT for key, price in prices.items() if price is not None
    }
    if record.time_of_day is not None:
        given[TIME_OF_DAY] = format_time_of_day(record.time_of_day)
    return given


def build_own_prices(state: MemberState, given: Mapping[str, float | str]) -> OwnPrices:
    """Return the record of a member's prices.

    Raises:
        InputError: a key or value is wrong, or the server does not know the member's VAT.
    """
    market = genesis_from_bytes(state.genesis).markets[0]
    if state.vat_permille is None:
        text = "does not tell your VAT rate; use the office's own server, or ask for its upgrade"
        raise InputError([Problem("the server", text)])
    terms = decode(TermsHistory, state.entries[terms_key(market.market)]).terms[-1]
    record, problems = NO_OWN_PRICES, []
    for key, value in given.items():
        try:
            if key == RETAIL:
                record = replace(record, retail_micro_per_kwh=_parse_retail(str(value)))
            elif key == FEED_IN:
                record = replace(record, feed_in_micro_per_kwh=_parse_price(str(value)))
            elif key == TIME_OF_DAY:
                first_day = date.fromisoformat(terms.first_day)
                time_of_day = parse_time_of_day(
                    str(value), terms.time_zone, first_day, PRICE_CENTS_MAX, ("retail", "feed_in")
                )
                check_fit(time_of_day, market.slot_length_s)
                for window in time_of_day.windows if time_of_day else ():
                    _require_cents(*get_window_prices(window).values())
                record = replace(record, time_of_day=time_of_day)
            else:
                text = f"is not a supplier's price{closest(key, KEYS)}; allowed: {', '.join(KEYS)}"
                problems.append(Problem(key, text))
        except ValueError as error:
            problems.append(Problem(key, f"{value!r}: {error}"))
    if problems:
        raise InputError(problems)
    return convert_retail(record, remove_vat, state.vat_permille)


def _parse_retail(text: str) -> int:
    if not (price := _parse_price(text)):
        raise ValueError("would end all purchases; give cents per kWh, such as 32")
    return price


def _parse_price(text: str) -> int:
    price = parse_price_micro(text, PRICE_CENTS_MAX)
    _require_cents(price)
    return price


def _require_cents(*prices_micro: int) -> None:
    for doubt in filter(None, map(check_cents, prices_micro)):
        raise ValueError(doubt)
