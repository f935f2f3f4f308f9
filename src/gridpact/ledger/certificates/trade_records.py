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


def reduce_trades(trades: TradesByMember, held: Mapping[str, Sequence[int]]) -> TradesByMember:
    """Return the trades as far as the sellers' new certificates cover them; none grows.

    The buyers of a slot lose certificates pro rata. Money goes back at each member's own price, as
    far as the other side's prices cover it.

    Args:
        held: each member's certificates per slot, before any trade.
    """
    reduced = {member: list(rows) for member, rows in trades.items()}
    by_slot: dict[int, list[tuple[str, int]]] = defaultdict(list)
    for member, rows in trades.items():
        for index, row in enumerate(rows):
            by_slot[row.place].append((member, index))
    for place, positions in by_slot.items():
        rows_by_name = {f"{member}/{index}": trades[member][index] for member, index in positions}
        left = {member: held[member][place] for member, _ in positions}
        net = dict(left)
        for member, index in positions:
            net[member] += _get_signed_count(trades[member][index])
        if min(net.values()) >= 0:
            continue
        wanted, covered = {}, {}
        for (member, _), (name, row) in zip(positions, rows_by_name.items(), strict=True):
            if row.side == Side.BID:
                wanted[name] = row.count
            else:
                covered[name] = min(row.count, left[member])
                left[member] -= covered[name]
        sides = match_pro_rata(wanted, covered)
        due_nano = (
            {name: _compute_refund_nano(rows_by_name[name], count) for name, count in side.items()}
            for side in sides
        )
        refunds = match_pro_rata(*due_nano)
        counts, refunds_nano = sides[0] | sides[1], refunds[0] | refunds[1]
        for (member, index), (name, row) in zip(positions, rows_by_name.items(), strict=True):
            amount_nano = row.amount_nano - refunds_nano[name]
            reduced[member][index] = replace(row, count=counts[name], amount_nano=amount_nano)
    return reduced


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
    return floor_divide(row.amount_nano * (row.count - kept), row.count) if row.count else 0
