"""The orders by which a member's agent sells spare certificates and buys missing ones.

Offers rest in the book. A bid is placed only where an offer is cheap enough, because most slots
have no spare certificates and bids for all of them would fill the ledger.
"""

from collections import Counter
from collections.abc import Hashable, Iterator
from datetime import date, timedelta
from typing import NamedTuple

from gridpact.core.model import Side
from gridpact.core.model.certificates import FREE, DailyUse, Holding, Zone
from gridpact.ledger.certificates.bundles import count_by_slot
from gridpact.ledger.certificates.keys import (
    REGISTER,
    holding_key,
    month_of,
    own_key,
    use_key,
    zone_key,
)
from gridpact.ledger.goods.books import books_key, get_books
from gridpact.ledger.goods.types import Books
from gridpact.operations.agents.instructions import Instructions, convert_cents
from gridpact.operations.certificates import plan_retirement
from gridpact.operations.duty import Context, Request
from gridpact.operations.goods import (
    WantedOrder,
    find_market_day,
    plan_orders,
    read_standing_orders,
)
from gridpact.operations.view import LedgerView

TRADING_DAYS = 40
"""Number of final days whose certificates are traded; a month of them can become final at once."""


class _Position(NamedTuple):
    """A member's certificates of one slot or month, and its consumption that they can cover."""

    sellable: Counter[str]
    """Unlocked certificates by technology."""
    held: int
    needed: int
    """Number of certificates that its uncovered consumption could still take."""


def watch_certificates(context: Context, last_day: str) -> Hashable:
    """Return the values that change when the member may have something to retire or to order."""
    view, member = context.view, context.party
    books = view.get(books_key(REGISTER), Books)
    return (
        view.value(holding_key(member, last_day)),
        view.value(own_key(member, context.market.market)),
        books and (books.matched_s, find_market_day(context)),
    )


def plan_certificate_orders(
    context: Context, instructions: Instructions, last_day: str
) -> Iterator[Request]:
    """Yield the changes to the member's orders for the certificates of its latest final days."""
    # A community's zone has the name of its market.
    name = context.market.market
    zone = context.view.get(zone_key(name, name), Zone)
    if zone is None:
        return
    wanted: dict[str, WantedOrder] = {}
    prices = instructions.sell_certificates_above, instructions.buy_certificates_below
    if instructions.trade and prices != (None, None):
        positions = _read_positions(context.view, context.party, zone, last_day, instructions)
        wanted = _list_bids(context, instructions, positions)
        wanted |= _list_offers(context, instructions, positions)
    yield from plan_orders(context, REGISTER, wanted)


def find_usable_ask(
    view: LedgerView, member: str, zone_name: str, zone: Zone, last_day: str
) -> int | None:
    """Return the lowest price at which the member's agent could buy; None if no offer fits."""
    positions = _read_positions(view, member, zone, last_day, Instructions())
    orders = read_standing_orders(view, member, REGISTER).items()
    own = {(good, order.price_micro) for good, order in orders if order.side == Side.OFFER}
    asks = _list_usable_asks(view, zone_name, positions)
    return next((ask_micro for good, ask_micro, _ in asks if (good, ask_micro) not in own), None)


def _list_usable_asks(
    view: LedgerView, zone_name: str, positions: dict[str, _Position]
) -> Iterator[tuple[str, int, int]]:
    """Yield the good, price and missing count of each offer that fits, the cheapest first."""
    for good, ask_micro in sorted(get_books(view, REGISTER).asks, key=lambda ask: ask[1]):
        name, _, period = good.split("/")
        position = positions.get(period)
        if name == zone_name and position and position.needed > position.held:
            yield good, ask_micro, position.needed - position.held


def _list_offers(
    context: Context, instructions: Instructions, positions: dict[str, _Position]
) -> dict[str, WantedOrder]:
    if instructions.sell_certificates_above is None:
        return {}
    price_micro = convert_cents(instructions.sell_certificates_above)
    # Without this, a member that also buys would sell certificates and buy them back.
    keeps = instructions.retire_certificates or instructions.buy_certificates_below is not None
    counts = {period: Counter(position.sellable) for period, position in positions.items()}
    for good, order in read_standing_orders(context.view, context.party, REGISTER).items():
        _, technology, period = good.split("/")
        if order.side == Side.OFFER and period in counts:
            counts[period][technology] += order.quantity
    offers = {}
    for period, by_technology in counts.items():
        kept = positions[period].needed if keeps else 0
        for technology, count in sorted(by_technology.items()):
            if count > kept:
                good = f"{context.market.market}/{technology}/{period}"
                offers[good] = WantedOrder(Side.OFFER, price_micro, count - kept)
            kept = max(0, kept - count)
    return offers


def _list_bids(
    context: Context, instructions: Instructions, positions: dict[str, _Position]
) -> dict[str, WantedOrder]:
    if instructions.buy_certificates_below is None:
        return {}
    price_micro = convert_cents(instructions.buy_certificates_below)
    bids, served = {}, set()
    for good, ask_micro, count in _list_usable_asks(context.view, context.market.market, positions):
        period = good.rpartition("/")[2]
        # Goods that can cover the same consumption get one bid, or the member could buy twice.
        group = period if period.isdecimal() else "any month"
        if ask_micro <= price_micro and group not in served:
            served.add(group)
            bids[good] = WantedOrder(Side.BID, price_micro, count)
    return bids


def _read_positions(
    view: LedgerView, member: str, zone: Zone, last_day: str, instructions: Instructions
) -> dict[str, _Position]:
    last = date.fromisoformat(last_day)
    days = [str(last - timedelta(back)) for back in range(TRADING_DAYS)]
    if zone.scheme.same_slot:
        return _read_slots(view, member, zone, days)
    return _read_months(view, member, zone, days, instructions)


def _read_slots(view: LedgerView, member: str, zone: Zone, days: list[str]) -> dict[str, _Position]:
    """Return the member's position in each slot of these days, by the slot's start."""
    positions = {}
    for day in days:
        if (use := view.get(use_key(member, day), DailyUse)) is None:
            continue
        bundles = (view.get(holding_key(member, day), Holding) or Holding([])).bundles
        held = count_by_slot(bundles, len(use.starts_s))
        for place, start_s in enumerate(use.starts_s):
            sellable: Counter[str] = Counter()
            for bundle in bundles:
                if bundle.locked_by == FREE and place < len(bundle.counts):
                    sellable[bundle.origin.technology] += bundle.counts[place]
            uncovered_wh = max(0, use.used_wh[place] - use.retired_wh[place])
            needed = uncovered_wh // zone.scheme.certificate_wh
            positions[str(start_s)] = _Position(sellable, held[place], needed)
    return positions


def _read_months(
    view: LedgerView, member: str, zone: Zone, days: list[str], instructions: Instructions
) -> dict[str, _Position]:
    """Return the member's position in each month of these days.

    A certificate is retired against the consumption up to its own day. The buyer does not know
    that day, so only the consumption up to the month's first counts as needed.
    """
    holdings = view.scan_by_name(holding_key(member, ""), Holding)
    uses = view.scan_by_name(use_key(member, ""), DailyUse)
    held = sum(sum(bundle.counts) for holding in holdings.values() for bundle in holding.bundles)
    positions = {}
    for month in sorted(set(map(month_of, days))):
        sellable: Counter[str] = Counter()
        for day, holding in holdings.items():
            is_retiring = instructions.retire_certificates and plan_retirement(view, member, day)
            for bundle in holding.bundles if month_of(day) == month and not is_retiring else ():
                # Certificates that were bought are kept; some schemes allow only one sale.
                if bundle.locked_by == FREE and not bundle.transfers:
                    sellable[bundle.origin.technology] += sum(bundle.counts)
        first_day = date.fromisoformat(f"{month}-01")
        oldest = str(first_day - timedelta(zone.scheme.valid_days - 31))
        uncovered_wh = sum(
            max(0, used_wh - retired_wh)
            for day, use in uses.items()
            if oldest < day <= str(first_day)
            for used_wh, retired_wh in zip(use.used_wh, use.retired_wh, strict=True)
        )
        positions[month] = _Position(sellable, held, uncovered_wh // zone.scheme.certificate_wh)
    return positions
