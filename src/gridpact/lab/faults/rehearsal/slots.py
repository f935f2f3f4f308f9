"""A second implementation of the auction and of a slot's settlement, from the manual's rules.

It checks the ledger's results, so it must import nothing from gridpact. Sources: `orders-csv.md`,
`real-settlement.md` and `docs/adr/markets.md`. It covers members with one order a slot, without
preferences or own prices, and with a participation factor of 100 %.
"""

from collections import Counter
from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from hashlib import sha256
from typing import NamedTuple

BUY, SELL = 0, 1
SIDES = (BUY, SELL)
Readings = Mapping[str, tuple[int, int]]
"""Import and export in Wh, by member; `BUY` and `SELL` index the pair."""
_LOT_TAG = b"gridpact/muda/v1"


class Order(NamedTuple):
    """A member's bid or offer."""

    member: str
    side: int
    price_micro_per_kwh: int
    limit_micro_per_kwh: int
    energy_wh: int


class Trade(NamedTuple):
    """Energy that a bid and an offer have matched."""

    bid: Order
    offer: Order
    energy_wh: int
    twice_price_micro_per_kwh: int


class Item(NamedTuple):
    """Key of a settled amount: member, side (buy or sell), and `traded` or `shared` energy."""

    member: str
    side: int
    part: str


@dataclass(frozen=True, slots=True)
class Settlement:
    """A slot's settled energy and money, by member, side and `traded` or `shared` energy."""

    energy_wh: Counter[Item]
    money_nano: Counter[Item]
    remainder_price_micro_per_kwh: int

    @property
    def has_trades(self) -> bool:
        """Whether the meters have confirmed any trade."""
        return any(item.part == "traded" for item in self.energy_wh)


def split_pro_rata[Key: (str, int)](total: int, weights: Mapping[Key, int]) -> dict[Key, int]:
    """Split a total by largest remainder; equal remainders go in the order of the keys."""
    divisor = sum(weights.values()) or 1
    parts = {key: total * weight // divisor for key, weight in weights.items()}
    ranking = sorted(weights, key=lambda key: (-(total * weights[key] % divisor), key))
    for key in ranking[: total - sum(parts.values())]:
        parts[key] += 1
    return parts


def rank_orders(orders: Sequence[Order], market: str, start_s: int) -> list[Order]:
    """Sort the orders by lot, as a market with the term `quotes=scarcity` does."""
    seed = sha256(bytes([len(_LOT_TAG)]) + _LOT_TAG + f"{market}/{start_s}".encode()).digest()
    return sorted(orders, key=lambda order: sha256(seed + order.member.encode()).digest()[:7])


def clear_auction(orders: Sequence[Order]) -> list[Trade]:
    """Match ranked orders at their quotes, then unfilled ones at the mean price, within limits."""
    trades = _match_quotes(orders)
    if not trades:
        return []
    mean = sum(trade.twice_price_micro_per_kwh for trade in trades) // (2 * len(trades))
    unfilled_wh = {order: order.energy_wh for order in orders}
    for trade in trades:
        unfilled_wh[trade.bid] -= trade.energy_wh
        unfilled_wh[trade.offer] -= trade.energy_wh
    requoted = {
        order._replace(price_micro_per_kwh=mean, energy_wh=energy_wh): order
        for order, energy_wh in unfilled_wh.items()
        if energy_wh and _accepts(order.side, order.limit_micro_per_kwh, mean)
    }
    return trades + [
        trade._replace(bid=requoted[trade.bid], offer=requoted[trade.offer])
        for trade in _match_quotes(list(requoted))
    ]


def _accepts(side: int, own_price: int, price: int) -> bool:
    return own_price >= price if side == BUY else own_price <= price


def _match_quotes(orders: Sequence[Order]) -> list[Trade]:
    """Pair the highest bids with the cheapest offers, each at the midpoint of its quotes."""

    def sum_accepting_wh(side: int, price: int) -> int:
        own = (order for order in orders if order.side == side)
        return sum(o.energy_wh for o in own if _accepts(side, o.price_micro_per_kwh, price))

    prices = {order.price_micro_per_kwh for order in orders}
    volumes = (min(sum_accepting_wh(side, price) for side in SIDES) for price in prices)
    volume_wh = max(volumes, default=0)
    bids, offers = (_fill(orders, side, volume_wh) for side in SIDES)
    trades = []
    while bids:
        bid, offer = next(iter(bids)), next(iter(offers))
        energy_wh = min(bids[bid], offers[offer])
        twice_price = bid.price_micro_per_kwh + offer.price_micro_per_kwh
        trades.append(Trade(bid, offer, energy_wh, twice_price))
        for queue, order in ((bids, bid), (offers, offer)):
            queue[order] -= energy_wh
            if not queue[order]:
                del queue[order]
    return trades


def _fill(orders: Sequence[Order], side: int, volume_wh: int) -> dict[Order, int]:
    """Return the filled energy of a side's orders, best price first and then by rank."""
    own = [order for order in orders if order.side == side]
    filled_wh: dict[Order, int] = {}
    for price in sorted({order.price_micro_per_kwh for order in own}, reverse=side == BUY):
        level = [order for order in own if order.price_micro_per_kwh == price]
        weights = {rank: order.energy_wh for rank, order in enumerate(level)}
        parts = split_pro_rata(min(volume_wh, sum(weights.values())), weights)
        filled_wh |= {level[rank]: part for rank, part in parts.items() if part}
        volume_wh -= sum(parts.values())
    return filled_wh


def settle_slot(trades: Sequence[Trade], readings: Readings, middle_price: int) -> Settlement:
    """Settle trades as far as both meters confirm them, and share untraded energy pro rata."""
    energy_wh, money_nano = Counter[Item](), Counter[Item]()
    for trade in trades:
        confirmed_wh = min(
            trade.energy_wh * min(readings[o.member][o.side], o.energy_wh) // o.energy_wh
            for o in (trade.bid, trade.offer)
        )
        for order, rounding in ((trade.bid, 1), (trade.offer, 0)):
            item = Item(order.member, order.side, "traded")
            energy_wh[item] += confirmed_wh
            money_nano[item] += (confirmed_wh * trade.twice_price_micro_per_kwh + rounding) // 2
    traded_wh = energy_wh.total() // 2
    paid_nano = sum(nano for item, nano in money_nano.items() if item.side == BUY)
    shared_wh = _share_remainder(energy_wh, readings)
    price = middle_price
    if traded_wh:
        price = (paid_nano + middle_price * shared_wh) // (traded_wh + shared_wh)
    return _price_remainder(energy_wh, money_nano, price)


def correct_slot(first: Settlement, readings: Readings, middle_price: int) -> Settlement:
    """Settle a final slot again with corrected readings, starting from its first settlement."""
    confirmed = [
        {m: min(first.energy_wh[Item(m, side, "traded")], readings[m][side]) for m in readings}
        for side in SIDES
    ]
    energy_wh, money_nano = Counter[Item](), Counter[Item]()
    _balance_sides(energy_wh, confirmed, "traded")
    for item, kept_wh in (+energy_wh).items():
        money_nano[item] = first.money_nano[item] * kept_wh // first.energy_wh[item]
    return share_again(first, energy_wh, money_nano, readings, middle_price)


def share_again(
    first: Settlement,
    energy_wh: Counter[Item],
    money_nano: Counter[Item],
    readings: Readings,
    middle_price: int,
) -> Settlement:
    """Add the remainder to a corrected slot's trades, at the price of its first settlement."""
    shared_wh = _share_remainder(energy_wh, readings)
    price, exchanged_wh = first.remainder_price_micro_per_kwh, first.energy_wh.total() // 2
    if shared_wh > exchanged_wh:
        price = (price * exchanged_wh + middle_price * (shared_wh - exchanged_wh)) // shared_wh
    return _price_remainder(energy_wh, money_nano, price)


def _share_remainder(energy_wh: Counter[Item], readings: Readings) -> int:
    """Share the untraded imports and exports pro rata in `energy_wh`; return the shared Wh."""
    left = [
        {m: readings[m][side] - energy_wh[Item(m, side, "traded")] for m in readings}
        for side in SIDES
    ]
    return _balance_sides(energy_wh, left, "shared")


def _balance_sides(energy_wh: Counter[Item], sides: Sequence[Mapping[str, int]], part: str) -> int:
    """Scale purchases and sales pro rata to the smaller total, store them, and return the total."""
    total_wh = min(sum(weights.values()) for weights in sides)
    for side, weights in zip(SIDES, sides, strict=True):
        for member, part_wh in split_pro_rata(total_wh, weights).items():
            energy_wh[Item(member, side, part)] = part_wh
    return total_wh


def _price_remainder(energy_wh: Counter[Item], money_nano: Counter[Item], price: int) -> Settlement:
    for item, item_wh in energy_wh.items():
        if item.part == "shared":
            money_nano[item] = item_wh * price
    return Settlement(+energy_wh, +money_nano, price)
