"""Details in the references of a day's summary lines, if its prices are not the standing ones.

A period's bill has only daily sums, and a day's slots leave the state when it ends. With price
windows or a member's own prices, the day therefore has a line for each price, such as
`MARKET.DAY.own_237500_50000.shared` or `MARKET.DAY.17:00-21:00.grid`. A reversal repeats the
reference, so savings stay exact after corrections. Both kinds of price need rules 10.
"""

import re
from typing import TYPE_CHECKING, Literal, NamedTuple

from gridpact.ledger.rules.own_prices import OwnPriceDay, own_price_day_key
from gridpact.ledger.rules.terms import StateReader, get_terms_on

if TYPE_CHECKING:
    from collections.abc import Iterable

    from gridpact.core.model import BillLine
    from gridpact.ledger.days.corrections import SlotShare
    from gridpact.ledger.rules.time_of_day import Window

_PRICE = re.compile(r"\.(own|common)_(-?[0-9]+)_([0-9]+)\.[a-z]+\Z")
_HOURS = re.compile(r"\.([0-9:]{5}-[0-9:]{5})\.[a-z]+\Z")


class SlotDetails(NamedTuple):
    """The details that a slot adds to each kind of line; one that is not empty ends with a dot."""

    purchase: str = ""
    sale: str = ""
    grid_import: str = ""
    grid_export: str = ""
    network_fee: str = ""


class SupplierPrice(NamedTuple):
    """The price that a line's energy would have had at the member's supplier, without VAT."""

    source: Literal["own", "common"]
    """`own` if the member's own prices bound on that day."""
    price_micro_per_kwh: int
    """The retail price for a purchase, and the feed-in price for a sale."""
    network_fee_micro_per_kwh: int
    """The part of a retail price that is due on neighbours' energy too."""


def list_slot_details(
    state: StateReader,
    market: str,
    member: str,
    day: str,
    starts_s: Iterable[int],
    shares: Iterable[SlotShare],
) -> list[SlotDetails]:
    """Return the details of a member's slots of a day; none if it has only the standing prices."""
    terms = get_terms_on(state, market, day)
    time_of_day = terms.time_of_day if terms else None
    own_day = state.get(own_price_day_key(member, market, day), OwnPriceDay)
    if time_of_day is None and own_day is None:
        return []
    source = "common" if own_day is None else "own"
    details = []
    for start_s, share in zip(starts_s, shares, strict=False):  # A non-member has no shares.
        own = share.tariff if own_day is None else own_day.apply(share.tariff, start_s)
        purchase = f"{source}_{own.retail_micro_per_kwh}_{own.network_fee_micro_per_kwh}."
        sale = f"{source}_{own.feed_in_micro_per_kwh}_0."
        window = time_of_day.find_window(start_s) if time_of_day else None
        details.append(SlotDetails(purchase, sale, *(_name_hours(window) if window else ())))
    return details


def _name_hours(window: Window) -> list[str]:
    """Return the details of grid import, grid export and network fee in a window."""
    times_s = window.start_s, window.end_s
    hours = "-".join(f"{at_s // 3600:02}:{at_s // 60 % 60:02}" for at_s in times_s)
    prices = (
        window.retail_micro_per_kwh,
        window.feed_in_micro_per_kwh,
        window.network_fee_micro_per_kwh,
    )
    return ["" if price is None else f"{hours}." for price in prices]


def parse_supplier_price(line: BillLine) -> SupplierPrice | None:
    """Return the supplier's price of a purchase or sale; None if the standing prices apply."""
    if (match := _PRICE.search(line.reference)) is None:
        return None
    return SupplierPrice("own" if match[1] == "own" else "common", int(match[2]), int(match[3]))


def parse_hours(line: BillLine) -> str:
    """Return the window of a line of grid energy or network fees, such as `17:00-21:00`, or ""."""
    match = _HOURS.search(line.reference)
    return match[1] if match else ""
