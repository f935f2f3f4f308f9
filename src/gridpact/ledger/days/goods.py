"""Members' trades of goods on a market day, which `BILL_DAY` puts on the period's bills.

A trade belongs to the day on which it is matched, because that is its date of supply. Its money is
posted at once, like that of a settled slot.
"""

from typing import NamedTuple

from gridpact.core.codec import Name, Natural, Wire
from gridpact.core.model import Clock, Side, SlotState
from gridpact.ledger.days.closure import has_day_ended
from gridpact.ledger.kernel import Draft
from gridpact.ledger.rules.interfaces import Rules
from gridpact.ledger.rules.keys import CLOCK, slot_key
from gridpact.ledger.rules.terms import StateReader, is_real_market

GOODS_DAY = "goods-day"


class GoodsSum(Wire, frozen=True):
    """The sum of a member's purchases, or of its sales, in one registry."""

    register: Name
    side: Side
    quantity_milli: Natural
    """Thousandths of the unit that prices refer to: Wh for certificates."""
    amount_nano: Natural


class GoodsDay(Wire, frozen=True):
    """A member's trades of goods on one day, sorted by registry and side."""

    sums: list[GoodsSum]


class BookingDay(NamedTuple):
    """The day of a real market on whose bills a trade appears."""

    market: str
    day: str


def goods_day_key(owner: str, market: str, day: str) -> str:
    """Return the state key of a member's `GoodsDay`, which stays until the day ends."""
    return f"{GOODS_DAY}/{owner}/{market}/{day}"


def find_real_market(rules: Rules, state: StateReader) -> str | None:
    """Return the market whose invoices show the trades of goods; None in a simulation."""
    return next((name for name in rules.markets if is_real_market(state, name)), None)


def find_booking_day(rules: Rules, draft: Draft) -> BookingDay | None:
    """Return the day of the latest closed gate, or None if there is none that can be billed."""
    if (market := find_real_market(rules, draft)) is None:
        return None
    closed_s = draft.require(CLOCK, Clock).closed_s[rules.places[market]]
    slot = draft.get(slot_key(market, closed_s), SlotState)
    if slot is None or has_day_ended(draft, market, slot.tariff.billing_day):
        return None
    return BookingDay(market, slot.tariff.billing_day)


def add_to_goods_day(draft: Draft, owner: str, booking: BookingDay, change: GoodsSum) -> None:
    """Add a trade to a member's day. A change with negative numbers takes a part of one back."""
    key = goods_day_key(owner, *booking)
    stored = draft.get(key, GoodsDay) or GoodsDay([])
    sums = {(item.register, item.side): item for item in stored.sums}
    position = change.register, change.side
    before = sums.get(position, GoodsSum(*position, 0, 0))
    sums[position] = GoodsSum(
        *position,
        before.quantity_milli + change.quantity_milli,
        before.amount_nano + change.amount_nano,
    )
    draft.put(key, GoodsDay([sums[name] for name in sorted(sums)]))
