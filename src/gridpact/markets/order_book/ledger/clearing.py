"""From open orders to contracts: the step `closed -> cleared`, computed by every replica."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Callable, Mapping, Sequence
from typing import TYPE_CHECKING, Protocol

import msgspec

from gridpact.core.model import (
    Contract,
    FeePayer,
    Order,
    Phase,
    Side,
    SlotContracts,
    SlotOrders,
    SlotState,
    TieRule,
)
from gridpact.core.model.preferences import SellerChoice
from gridpact.core.registry import MARKETS, load
from gridpact.core.units import fits_int64, money_nano, split_half_unit
from gridpact.ledger.kernel import Draft, Leg, account_key, owner_of
from gridpact.ledger.orderbook.rules import book_rules
from gridpact.ledger.rules.genesis import Market
from gridpact.ledger.rules.interfaces import Step
from gridpact.ledger.rules.keys import position_group, position_key
from gridpact.ledger.rules.preferences import standings
from gridpact.ledger.settlement.network_fees import fee_micro_per_kwh
from gridpact.markets.order_book.ledger.gates import earlier_gates
from gridpact.markets.order_book.ledger.terms import terms_of

if TYPE_CHECKING:
    from gridpact.ledger.orderbook.matching import Matching, Trades
    from gridpact.ledger.orderbook.orders import Orders as Book

    Match = Callable[[Book, Book, TieRule], Matching]
    """Bids and offers to trades."""

SECOND_STAGE = 2
_NO_CONTRACTS = SlotContracts(0, [])

PlacedOrder = tuple[str, Order]
"""(sender, order); its id is (sender, nonce)."""


class Numbered(Protocol):
    """An order of any market."""

    @property
    def nonce(self) -> int:
        """Of the transaction that placed it."""


Placed = tuple[str, Numbered]
"""A sender with its order."""


def clear_with(place: str) -> Step:
    """Return the step `closed -> cleared` of a market whose function to match is at this place."""

    def step(draft: Draft, market: Market, start_s: int, slot: SlotState) -> SlotState:
        # numpy loads with the first clearing, not with what only reads a ledger
        return clear_slot(load(place), draft, market, start_s, slot)

    return step


def clear_slot(
    match: Match, draft: Draft, market: Market, start_s: int, slot: SlotState
) -> SlotState:
    """Match the slot's orders and turn trades into contracts of both sides.

    Orders keep their worst case in escrow until here; what no contract needs is freed. A slot with
    more energy or money in its orders than can be added up trades nothing. What was agreed at
    earlier gates of the slot stays, and totals add up.

    Returns:
        The slot with its public totals, in phase `cleared`.

    Source: [WANG24], section 3.2.2, steps 2 and 3.
    """
    from gridpact.ledger.orderbook.lots import ranked_by_lot
    from gridpact.ledger.orderbook.orders import ENERGY_TOTAL_MAX

    placed, held, count = _open_orders(draft, market, start_s)
    bids, offers = placed[Side.BID], placed[Side.OFFER]
    if any(sum(order.energy_wh for _, order in side) > ENERGY_TOTAL_MAX for side in (bids, offers)):
        bids, offers = [], []  # more than a clearing can add up: nobody trades, the slot goes on
    name, members = book_name(market.market, start_s), standings(draft, held)
    demand, supply = (_book(side, name, members) for side in (bids, offers))
    if MARKETS[market.mechanism].timed:
        demand, supply = ranked_by_lot(demand), ranked_by_lot(supply)
    result = match(demand, supply, book_rules(market).tie)
    terms = terms_of(market)
    agreed = Agreed(slot, terms.payer)
    agreed.add(result.trades, bids, offers)
    if not fits_int64(agreed.turnover_nano) and terms.payer is not FeePayer.EACH_BUYER:
        agreed = Agreed(slot, terms.payer)  # nobody trades; released chains refuse the phase
    for owner, escrow in held.items():
        new = agreed.contracts.get(owner, [])
        needed = sum(
            terms.exposure_nano(one.side, slot.tariff, one.energy_wh, one.payment_nano)
            for one in new
        )
        if escrow != needed:
            draft.post(Leg(account_key(owner), escrow - needed, needed - escrow))
        if new:
            key = position_key("contracts", owner, market.market, start_s)
            before = draft.get(key, SlotContracts) or _NO_CONTRACTS
            draft.put(key, SlotContracts(before.escrow_nano + needed, [*before.contracts, *new]))
    traded = agreed.trades > slot.trades
    reference = result.reference_price_micro_per_kwh if traded else None
    return msgspec.structs.replace(
        slot,
        phase=Phase.CLEARED,
        orders=slot.orders + count,
        trades=agreed.trades,
        traded_wh=agreed.traded_wh,
        second_stage_wh=agreed.second_stage_wh,
        turnover_nano=agreed.turnover_nano,
        reference_price_micro_per_kwh=(
            slot.reference_price_micro_per_kwh if reference is None else reference
        ),
    )


class Agreed:
    """Contracts of one clearing by member, and the public totals of the slot with them."""

    def __init__(self, slot: SlotState, payer: FeePayer) -> None:
        self._fees = {side: fee_micro_per_kwh(payer, side, slot.tariff) for side in Side}
        self.contracts: dict[str, list[Contract]] = defaultdict(list)
        self.trades, self.traded_wh = slot.trades, slot.traded_wh
        self.second_stage_wh, self.turnover_nano = slot.second_stage_wh, slot.turnover_nano

    def add(self, trades: Trades, bids: Sequence[Placed], offers: Sequence[Placed]) -> None:
        """Make each trade a contract of its buyer and one of its seller."""
        rows = zip(
            trades.stage.tolist(),
            trades.bid.tolist(),
            trades.offer.tolist(),
            trades.energy_wh.tolist(),
            trades.price_sum_micro_per_kwh.tolist(),
            strict=True,
        )
        for number, (stage, bid, offer, energy_wh, price_sum) in enumerate(rows, self.trades):
            (buyer, wanted), (seller, offered) = bids[bid], offers[offer]
            paid, received, _ = split_half_unit(price_sum, energy_wh)
            for owner, side, other, order, payment in (
                (buyer, Side.BID, seller, wanted, paid),
                (seller, Side.OFFER, buyer, offered, received),
            ):
                self.contracts[owner].append(
                    Contract(
                        trade=number,
                        side=side,
                        stage=stage,
                        counterparty=other,
                        order_nonce=order.nonce,
                        energy_wh=energy_wh,
                        price_sum_micro_per_kwh=price_sum,
                        payment_nano=payment,
                        fee_nano=money_nano(self._fees[side], energy_wh),
                        curtailed_wh=0,
                        bound_by="",
                    )
                )
            self.traded_wh += energy_wh
            self.second_stage_wh += energy_wh if stage == SECOND_STAGE else 0
            self.turnover_nano += paid
        self.trades += len(trades)


def _open_orders(
    draft: Draft, market: Market, start_s: int
) -> tuple[dict[Side, list[PlacedOrder]], dict[str, int], int]:
    """Return the orders of a slot by side, the escrow of each sender, and how many are new.

    Each side is in the order of (sender, nonce). Those that rest from an earlier gate are not new,
    and where the market is `timed` that is all that their times say.
    """
    timed = MARKETS[market.mechanism].timed
    placed: dict[Side, list[PlacedOrder]] = {Side.BID: [], Side.OFFER: []}
    held: dict[str, int] = {}
    count = 0
    keys = draft.group(position_group("orders", market.market, start_s))
    for key in sorted(keys, key=owner_of):
        owner = owner_of(key)
        orders = draft.require(key, SlotOrders).orders
        held[owner] = sum(order.escrow_nano for order in orders)
        last_nonce = earlier_gates(draft, owner, market.market, start_s).last_nonce
        for order in orders:
            is_new = order.nonce > last_nonce
            count += is_new
            came = msgspec.structs.replace(order, submitted_ms=int(is_new)) if timed else order
            placed[order.side].append((owner, came))
    return placed, held, count


def book_name(market: str, start_s: int) -> str:
    """Name the order book of a slot, for markets that draw lots."""
    return f"{market}/{start_s}"


def _book(placed: list[PlacedOrder], name: str, members: Mapping[str, SellerChoice]) -> Book:
    """Return one side as arrays; rank is the position by (sender, nonce), the order's id."""
    from gridpact.ledger.orderbook.orders import Orders as Book
    from gridpact.ledger.orderbook.orders import Senders

    senders = Senders(name, [sender for sender, _ in placed], members)
    return Book.placed([order for _, order in placed], senders)
