"""Records of the certificates that changed hands, so that a corrected day can repeat its trades.

They exist only in a real market, and only until the day of production ends.
"""

from collections import Counter, defaultdict
from collections.abc import Collection, Iterable, Mapping, Sequence
from typing import NamedTuple

from msgspec.structs import replace

from gridpact.core.model import Side
from gridpact.core.model.certificates import Bundle, SlotTrade, SlotTrades
from gridpact.ledger.certificates.bundles import take
from gridpact.ledger.certificates.keys import REGISTER, slot_trades_key
from gridpact.ledger.certificates.zones import require_zone
from gridpact.ledger.days.closure import has_day_ended
from gridpact.ledger.days.goods import BookingDay, GoodsSum, add_to_goods_day, find_booking_day
from gridpact.ledger.days.memberships import takes_part
from gridpact.ledger.days.trading import PRO_RATA_SINCE
from gridpact.ledger.kernel import Draft, Leg, account_key
from gridpact.ledger.rules.interfaces import Rules, rules_version
from gridpact.ledger.settlement.remainder import match_pro_rata

TRADES_MAX = 16
"""Trades of one good that a member can make on one market day, and barriers at which it can give
away certificates of one production day. Each needs a record of its own.
"""
NO_TRADES = SlotTrades([], has_retired=0, is_absent=0)
TradesByMember = dict[str, list[SlotTrade]]


class _Round(NamedTuple):
    """The trades of a slot at one barrier and price. Their purchases equal their sales."""

    place: int
    phase: int
    booked: str
    price_nano: int


_Counts = dict[_Round, dict[Side, dict[str, int]]]
"""Numbers of certificates by round, side and member."""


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
    booking = find_booking(rules, draft)
    if booking is None or has_day_ended(draft, booking.market, day):
        return
    moved = [
        (place, count)
        for bundle in bundles
        # Only a day that is issued anew repeats its gifts.
        if price_nano is not None or require_zone(rules, draft, bundle.origin.zone).scheme.same_slot
        for place, count in enumerate(bundle.counts)
        if count
    ]
    # A gift is on no bill.
    booked = booking.day if price_nano is not None else ""
    for member, side in ((seller, Side.OFFER), (buyer, Side.BID)) if moved else ():
        key = slot_trades_key(member, booking.market, day)
        stored = draft.get(key, SlotTrades) or NO_TRADES
        rows = {(_get_round(row), row.side): row for row in stored.trades}
        for place, count in moved:
            round_ = _Round(place, draft.phase, booked, price_nano or 0)
            row = rows.get((round_, side), SlotTrade(*round_, side, 0, 0))
            rows[round_, side] = replace(row, count=row.count + count, kept=row.kept + count)
        draft.put(key, replace(stored, trades=[rows[position] for position in sorted(rows)]))


def list_barred_traders(
    rules: Rules, draft: Draft, day: str, place: int, members: Iterable[str]
) -> list[str]:
    """Return the members that cannot trade a slot's certificates on the current market day.

    They were no members on the day of production, or have made `TRADES_MAX` such trades today.
    """
    if (booking := find_booking(rules, draft)) is None:
        return []
    return [
        member
        for member in members
        for rows in (_read_trades(draft, member, booking.market, day),)
        if not takes_part(draft, booking.market, member, day)
        or sum((row.place, row.booked) == (place, booking.day) for row in rows) >= TRADES_MAX
    ]


def list_exhausted_traders(
    rules: Rules, draft: Draft, days: Sequence[str], members: Iterable[str]
) -> list[str]:
    """Return the members that have traded these days' certificates `TRADES_MAX` times today."""
    if (booking := find_booking(rules, draft)) is None:
        return []
    exhausted = []
    for member in members:
        rows = (row for day in days for row in _read_trades(draft, member, booking.market, day))
        matchings = {(row.phase, row.price_nano) for row in rows if row.booked == booking.day}
        if len(matchings) >= TRADES_MAX:
            exhausted.append(member)
    return exhausted


def may_give(rules: Rules, draft: Draft, member: str, day: str) -> bool:
    """Return whether another transfer of a member's certificates of a day can be recorded."""
    booking = find_booking(rules, draft)
    rows = _read_trades(draft, member, booking.market, day) if booking else []
    phases = {row.phase for row in rows if not row.booked and row.side == Side.OFFER}
    return len(phases) < TRADES_MAX


def replay_trades(
    trades: TradesByMember,
    held: Mapping[str, Sequence[int]],
    used_wh: Mapping[str, Sequence[int]],
    absent: Collection[str],
) -> TradesByMember:
    """Return the trades as far as sellers still have certificates and buyers still need them.

    The rounds are made again in their order, and the longer side of each is reduced pro rata. A
    round has one price, so its sellers return exactly what its buyers get back. The result depends
    on no earlier correction, so returning to the old readings or membership restores the trades.

    Args:
        held: each member's certificates per slot, before any trade.
        used_wh: the consumption per slot of the members that buy certificates to retire them.
        absent: the members whose membership does not include the day.
    """
    rounds = _group_rounds(trades, absent)
    later_sales: Counter[tuple[str, int]] = Counter()
    for member, rows in trades.items():
        for row in rows:
            if row.side == Side.OFFER and member not in absent:
                later_sales[member, row.place] += row.count
    owned = {member: list(held[member]) for member in trades}
    kept: _Counts = {}
    for round_, sides in sorted(rounds.items()):
        place, wanted = round_.place, dict(sides[Side.BID])
        for member, count in wanted.items():
            if round_.booked and member in used_wh:
                needed = used_wh[member][place] + later_sales[member, place]
                wanted[member] = min(count, max(0, needed - owned[member][place]))
        covered = {
            member: min(count, owned[member][place]) for member, count in sides[Side.OFFER].items()
        }
        bought, sold = match_pro_rata(wanted, covered)
        kept[round_] = {Side.BID: bought, Side.OFFER: sold}
        for member, count in bought.items():
            owned[member][place] += count
        for member, count in sold.items():
            owned[member][place] -= count
            later_sales[member, place] -= sides[Side.OFFER][member]
    return _set_kept(trades, kept)


def refund_sales(
    draft: Draft, market: str, trades: TradesByMember, owed: Counter[str]
) -> TradesByMember:
    """Return the trades without the latest sales of some members; their buyers follow pro rata.

    Args:
        owed: the number of certificates that each member has to refund. Refunds are deducted.
    """
    rounds = _group_rounds(trades)
    for member, rows in trades.items():
        for row in rows:  # A refund on a day that has ended is final, and must not be repeated.
            if row.side == Side.OFFER and has_day_ended(draft, market, row.booked):
                owed -= Counter({member: row.count - row.kept})
    kept: _Counts = {}
    for round_, sides in sorted(rounds.items(), key=lambda item: (-item[0].phase, item[0])):
        if has_day_ended(draft, market, round_.booked):
            continue
        offered = sides[Side.OFFER]
        covered = {member: max(0, count - owed[member]) for member, count in offered.items()}
        owed -= Counter(offered)
        bought, sold = match_pro_rata(sides[Side.BID], covered)
        kept[round_] = {Side.BID: bought, Side.OFFER: sold}
    return _set_kept(trades, kept)


def post_changes(
    draft: Draft, market: str, before: TradesByMember, after: TradesByMember, certificate_wh: int
) -> None:
    """Refund or charge the changes in the trades, on the days on which they were billed."""
    legs = []
    for member, rows in after.items():
        for old, new in zip(before[member], rows, strict=True):
            if new.booked and (count := new.kept - old.kept):
                change = GoodsSum(
                    REGISTER, new.side, count * certificate_wh, count * new.price_nano
                )
                add_to_goods_day(draft, member, BookingDay(market, new.booked), change)
                if change.amount_nano:
                    sign = 1 if new.side == Side.OFFER else -1
                    legs.append(Leg(account_key(member), sign * change.amount_nano, 0))
    if legs:
        draft.post(*legs)


def repeat_trades(
    trades: TradesByMember, holdings: Mapping[str, Sequence[Bundle]], slots: int
) -> dict[str, list[Bundle]]:
    """Return the traders' bundles after their net purchases and sales of each slot."""
    nets = {member: [0] * slots for member in trades}
    for member, rows in trades.items():
        for row in rows:
            nets[member][row.place] += row.kept if row.side == Side.BID else -row.kept
    sold, result = [], {}
    for member, net in nets.items():
        given, result[member] = take(holdings[member], None, [max(0, -count) for count in net])
        sold += [replace(bundle, transfers=bundle.transfers + 1) for bundle in given]
    for member, net in nets.items():
        bought, sold = take(sold, None, [max(0, count) for count in net])
        result[member] += bought
    return result


def find_booking(rules: Rules, draft: Draft) -> BookingDay | None:
    """Return the day on which trades are billed, or None if the ledger records none."""
    return find_booking_day(rules, draft) if rules_version(rules, draft) >= PRO_RATA_SINCE else None


def _read_trades(draft: Draft, member: str, market: str, day: str) -> list[SlotTrade]:
    return (draft.get(slot_trades_key(member, market, day), SlotTrades) or NO_TRADES).trades


def _group_rounds(trades: TradesByMember, absent: Collection[str] = ()) -> _Counts:
    """Return the counts as they were traded, but 0 for absent members."""
    rounds: _Counts = defaultdict(lambda: {Side.BID: {}, Side.OFFER: {}})
    for member, rows in trades.items():
        for row in rows:
            rounds[_get_round(row)][row.side][member] = 0 if member in absent else row.count
    return rounds


def _set_kept(trades: TradesByMember, kept: _Counts) -> TradesByMember:
    """Return the trades with new counts for the rounds in `kept`."""
    return {
        member: [
            replace(row, kept=sides[row.side][member])
            if (sides := kept.get(_get_round(row)))
            else row
            for row in rows
        ]
        for member, rows in trades.items()
    }


def _get_round(row: SlotTrade) -> _Round:
    return _Round(row.place, row.phase, row.booked, row.price_nano)
