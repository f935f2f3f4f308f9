"""Records of the certificates that changed hands, so that a corrected day can repeat its trades.

They exist only in a real market, and only until the day of production ends.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Mapping, Sequence

from msgspec.structs import replace

from gridpact.core.model import Side
from gridpact.core.model.certificates import Bundle, SlotTrade, SlotTrades
from gridpact.core.units import floor_divide
from gridpact.ledger.archive.types import has_day_ended
from gridpact.ledger.certificates.bundles import take
from gridpact.ledger.certificates.keys import REGISTER, slot_trades_key
from gridpact.ledger.certificates.pro_rata import PRO_RATA_SINCE
from gridpact.ledger.certificates.zones import require_zone
from gridpact.ledger.days.goods import BookingDay, GoodsSum, add_to_goods_day, find_booking_day
from gridpact.ledger.kernel import Draft, Leg, account_key
from gridpact.ledger.rules.interfaces import Rules, rules_version
from gridpact.ledger.settlement.remainder import match_pro_rata

TradesByMember = dict[str, list[SlotTrade]]
_NamedTrades = Mapping[str, tuple[str, SlotTrade]]
"""Trades with their members, under unique names."""


def record_trade(
    rules: Rules,
    draft: Draft,
    day: str,
    bundles: Sequence[Bundle],
    *,
    seller: str,
    buyer: str,
    price_nano: int | None,
) -> None:
    """Note that a day's bundles changed hands, at a price per certificate or as a gift."""
    if not bundles or rules_version(rules, draft) < PRO_RATA_SINCE:
        return
    booking = find_booking_day(rules, draft)
    if booking is None or has_day_ended(draft, booking.market, day):
        return
    moved = [
        (place, count)
        for bundle in bundles
        if require_zone(rules, draft, bundle.origin.zone).scheme.same_slot
        for place, count in enumerate(bundle.counts)
        if count
    ]
    # A gift is on no bill.
    booked = booking.day if price_nano is not None else ""
    for member, side in ((seller, Side.OFFER), (buyer, Side.BID)) if moved else ():
        key = slot_trades_key(member, booking.market, day)
        stored = draft.get(key, SlotTrades) or SlotTrades([])
        rows = {(row.place, row.booked, row.side): row for row in stored.trades}
        for place, count in moved:
            row = rows.get((place, booked, side), SlotTrade(place, booked, side, 0, 0))
            amount_nano = row.amount_nano + count * (price_nano or 0)
            rows[place, booked, side] = replace(
                row, count=row.count + count, amount_nano=amount_nano
            )
        draft.put(key, SlotTrades([rows[position] for position in sorted(rows)]))


def reduce_trades(
    trades: TradesByMember, held: Mapping[str, Sequence[int]], used_wh: Mapping[str, Sequence[int]]
) -> TradesByMember:
    """Return the trades as far as sellers still have certificates and buyers still need them.

    No trade grows. The other side of the same slot and booking day is reduced pro rata.

    Args:
        held: each member's certificates per slot, before any trade.
        used_wh: the consumption per slot of the members that buy certificates to retire them.
    """
    by_slot: dict[int, dict[str, tuple[str, SlotTrade]]] = defaultdict(dict)
    for member, rows in trades.items():
        for index, row in enumerate(rows):
            by_slot[row.place][f"{member}/{index}"] = member, row
    reduced: dict[str, SlotTrade] = {}
    for place, named in by_slot.items():
        owned = {member: held[member][place] for member, _ in named.values()}
        used = {member: used_wh[member][place] for member in owned if member in used_wh}
        reduced |= _reduce_slot(named, owned, used)
    return {
        member: [reduced[f"{member}/{index}"] for index in range(len(rows))]
        for member, rows in trades.items()
    }


def _reduce_slot(
    named: _NamedTrades, owned: Mapping[str, int], used_wh: Mapping[str, int]
) -> dict[str, SlotTrade]:
    """Reduce the trades of one slot, in the order of their booking days.

    Days have different prices, so one day's sellers cannot refund another day's buyers.
    """
    rows = {name: row for name, (_, row) in named.items()}
    # Gifts have no day, so only the sum shows that a gift of bought certificates is covered.
    if _reduce_together(named, owned, used_wh) == rows:
        return rows
    held = dict(owned)
    for booked in sorted({row.booked for row in rows.values()}):
        of_day = {name: pair for name, pair in named.items() if rows[name].booked == booked}
        for name, row in _reduce_together(of_day, held, used_wh).items():
            rows[name] = row
            held[named[name][0]] += _get_signed_count(row)
    return rows


def _reduce_together(
    named: _NamedTrades, owned: Mapping[str, int], used_wh: Mapping[str, int]
) -> dict[str, SlotTrade]:
    """Reduce trades of one slot as if they had been made at once."""
    rows = {name: row for name, (_, row) in named.items()}
    net, left = dict(owned), dict(owned)
    lacking = {member: max(0, energy_wh - owned[member]) for member, energy_wh in used_wh.items()}
    wanted, covered = {}, {}
    for name, (member, row) in named.items():
        net[member] += _get_signed_count(row)
        if row.side == Side.OFFER:
            covered[name] = min(row.count, left[member])
            left[member] -= covered[name]
        elif row.booked and member in lacking:
            wanted[name] = min(row.count, lacking[member])
            lacking[member] -= wanted[name]
        else:
            wanted[name] = row.count
    if min(net.values()) >= 0 and all(rows[name].count == count for name, count in wanted.items()):
        return rows
    bought, sold = match_pro_rata(wanted, covered)
    # Money goes back at each member's own price, as far as the other side's prices cover it.
    to_buyers, from_sellers = match_pro_rata(
        {name: _compute_refund_nano(rows[name], count) for name, count in bought.items()},
        {name: _compute_refund_nano(rows[name], count) for name, count in sold.items()},
    )
    counts, refunds_nano = bought | sold, to_buyers | from_sellers
    return {
        name: replace(row, count=counts[name], amount_nano=row.amount_nano - refunds_nano[name])
        for name, row in rows.items()
    }


def refund_trades(
    draft: Draft, market: str, day: str, before: TradesByMember, after: TradesByMember
) -> None:
    """Store reduced trades, and take their money back on the days on which it was billed."""
    legs = []
    for member, rows in after.items():
        for old, new in zip(before[member], rows, strict=True):
            if new != old and new.booked:
                change_nano = new.amount_nano - old.amount_nano
                change = GoodsSum(REGISTER, new.side, new.count - old.count, change_nano)
                add_to_goods_day(draft, member, BookingDay(market, new.booked), change)
                if change_nano:
                    sign = 1 if new.side == Side.OFFER else -1
                    legs.append(Leg(account_key(member), sign * change_nano, 0))
        if rows != before[member]:
            draft.put(slot_trades_key(member, market, day), SlotTrades(rows))
    if legs:
        draft.post(*legs)


def repeat_trades(
    trades: TradesByMember, holdings: Mapping[str, Sequence[Bundle]], slots: int
) -> dict[str, list[Bundle]]:
    """Return the traders' bundles after their net purchases and sales of each slot."""
    nets = {member: [0] * slots for member in trades}
    for member, rows in trades.items():
        for row in rows:
            nets[member][row.place] += _get_signed_count(row)
    sold, result = [], {}
    for member, net in nets.items():
        given, result[member] = take(holdings[member], None, [max(0, -count) for count in net])
        sold += [replace(bundle, transfers=bundle.transfers + 1) for bundle in given]
    for member, net in nets.items():
        bought, sold = take(sold, None, [max(0, count) for count in net])
        result[member] += bought
    return result


def _get_signed_count(row: SlotTrade) -> int:
    return row.count if row.side == Side.BID else -row.count


def _compute_refund_nano(row: SlotTrade, kept: int) -> int:
    if not kept:  # This includes money that an earlier reduction could not refund.
        return row.amount_nano
    return floor_divide(row.amount_nano * (row.count - kept), row.count)
