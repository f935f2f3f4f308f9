"""The step `closed -> cleared`, in which every replica turns open orders into contracts."""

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
    Slot,
    SlotContracts,
    SlotOrders,
    SlotState,
    TieRule,
)
from gridpact.core.model.preferences import SellerChoice
from gridpact.core.registry import MARKETS, load
from gridpact.core.units import fits_int64, money_nano, split_half_unit
from gridpact.ledger.kernel import Draft, Leg, account_key, owner_of
from gridpact.ledger.orderbook.rules import book_name, book_rules
from gridpact.ledger.rules.genesis import Market
from gridpact.ledger.rules.interfaces import Step
from gridpact.ledger.rules.keys import position_group, position_key
from gridpact.ledger.rules.preferences import standings
from gridpact.ledger.settlement.network_fees import fee_micro_per_kwh
from gridpact.markets.order_book.ledger.gates import earlier_gates
from gridpact.markets.order_book.ledger.orders import cut_to_limits
from gridpact.markets.order_book.ledger.terms import terms_of
from gridpact.markets.order_book.ledger.ties import always_draws_lots, break_ties

if TYPE_CHECKING:
    from gridpact.ledger.orderbook.matching import Matching, Trades
    from gridpact.ledger.orderbook.orders import BookTerms
    from gridpact.ledger.orderbook.orders import Orders as Book

    Match = Callable[[Book, Book, TieRule], Matching]
    """A matching function, from bids and offers to trades."""

SECOND_STAGE = 2
_NO_CONTRACTS = SlotContracts(0, [])

PlacedOrder = tuple[str, Order]
"""(sender, order); its id is (sender, nonce)."""


class NumberedOrder(Protocol):
    """An order of any market."""

    @property
    def nonce(self) -> int:
        """Nonce of the transaction that placed the order."""


SenderOrder = tuple[str, NumberedOrder]
"""A sender with its order."""


def clear_with(import_path: str) -> Step:
    """Return the step `closed -> cleared` for the matching function at an import path."""

    def step(draft: Draft, market: Market, start_s: int, slot: SlotState) -> SlotState:
        # Load lazily, so that commands which only read a ledger do not import numpy.
        return clear_slot(load(import_path), draft, market, start_s, slot)

    return step


def clear_slot(
    match: Match, draft: Draft, market: Market, start_s: int, slot: SlotState
) -> SlotState:
    """Match the slot's orders and turn each trade into a contract for both sides.

    Orders hold their worst-case cost in escrow until clearing, which releases the part that no
    contract needs. If the energy or money of the orders would overflow, nothing trades. Contracts
    from earlier gates of the slot remain, and the totals accumulate.

    Returns:
        The slot with its public totals, in phase `cleared`.

    Source: [WANG24], section 3.2.2, steps 2 and 3.
    """
    from gridpact.ledger.orderbook.lots import ranked_by_lot
    from gridpact.ledger.orderbook.orders import ENERGY_TOTAL_MAX, BookTerms

    placed, escrows, count = _open_orders(draft, market, start_s)
    bids, offers = placed[Side.BID], placed[Side.OFFER]
    if any(sum(order.energy_wh for _, order in side) > ENERGY_TOTAL_MAX for side in (bids, offers)):
        # The total energy would overflow, so the slot clears without trades.
        bids, offers = [], []
    name = book_name(market.market, start_s)
    members = standings(draft, escrows, slot.tariff.billing_day)
    terms = terms_of(market)
    book_terms = BookTerms(Slot(start_s, market.slot_length_s), slot.tariff, terms.payer)
    demand, supply = (_book(side, name, members, book_terms) for side in (bids, offers))
    if MARKETS[market.mechanism].timed or always_draws_lots(draft, market, start_s):
        demand, supply = ranked_by_lot(demand), ranked_by_lot(supply)
    else:
        demand, supply = break_ties(draft, market, demand, supply)
    result = match(demand, supply, book_rules(market).tie)
    batch = ContractBatch(slot, terms.payer)
    batch.add(result.trades, bids, offers)
    if not fits_int64(batch.turnover_nano) and terms.payer is not FeePayer.EACH_BUYER:
        # The turnover would overflow, so nobody trades. Released chains reject the phase instead.
        batch = ContractBatch(slot, terms.payer)
    for owner, escrow in escrows.items():
        new = batch.contracts.get(owner, [])
        needed = sum(
            terms.exposure_nano(
                contract.side, slot.tariff, contract.energy_wh, contract.payment_nano
            )
            for contract in new
        )
        if escrow != needed:
            draft.post(Leg(account_key(owner), escrow - needed, needed - escrow))
        if new:
            key = position_key("contracts", owner, market.market, start_s)
            before = draft.get(key, SlotContracts) or _NO_CONTRACTS
            draft.put(key, SlotContracts(before.escrow_nano + needed, [*before.contracts, *new]))
    traded = batch.trades > slot.trades
    reference = result.reference_price_micro_per_kwh if traded else None
    return msgspec.structs.replace(
        slot,
        phase=Phase.CLEARED,
        orders=slot.orders + count,
        trades=batch.trades,
        traded_wh=batch.traded_wh,
        second_stage_wh=batch.second_stage_wh,
        turnover_nano=batch.turnover_nano,
        reference_price_micro_per_kwh=(
            slot.reference_price_micro_per_kwh if reference is None else reference
        ),
    )


class ContractBatch:
    """Contracts of one clearing by member, and the slot's public totals including them."""

    def __init__(self, slot: SlotState, payer: FeePayer) -> None:
        self._fees = {side: fee_micro_per_kwh(payer, side, slot.tariff) for side in Side}
        self.contracts: dict[str, list[Contract]] = defaultdict(list)
        self.trades, self.traded_wh = slot.trades, slot.traded_wh
        self.second_stage_wh, self.turnover_nano = slot.second_stage_wh, slot.turnover_nano

    def add(
        self, trades: Trades, bids: Sequence[SenderOrder], offers: Sequence[SenderOrder]
    ) -> None:
        """Add a buyer's contract and a seller's contract for each trade."""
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
    """Return a slot's orders by side, each sender's escrow, and the number of new orders.

    Orders are first cut to their senders' limits.

    Each side is sorted by (sender, nonce). Orders resting from an earlier gate are not new. In a
    `timed` market, the submission time is replaced by 0 for a resting order and 1 for a new one.
    """
    timed = MARKETS[market.mechanism].timed
    placed: dict[Side, list[PlacedOrder]] = {Side.BID: [], Side.OFFER: []}
    escrows: dict[str, int] = {}
    count = 0
    keys = draft.group(position_group("orders", market.market, start_s))
    for key in sorted(keys, key=owner_of):
        owner = owner_of(key)
        stored = draft.require(key, SlotOrders).orders
        escrows[owner] = sum(order.escrow_nano for order in stored)
        orders = cut_to_limits(draft, market, owner, start_s, stored)
        if orders != stored:  # Settlement compares the readings with the stored orders.
            draft.put_or_delete(key, SlotOrders(orders) if orders else None)
        last_nonce = earlier_gates(draft, owner, market.market, start_s).last_nonce
        for order in orders:
            is_new = order.nonce > last_nonce
            count += is_new
            booked_order = (
                msgspec.structs.replace(order, submitted_ms=int(is_new)) if timed else order
            )
            placed[order.side].append((owner, booked_order))
    return placed, escrows, count


def _book(
    placed: list[PlacedOrder], name: str, members: Mapping[str, SellerChoice], terms: BookTerms
) -> Book:
    """Return the bids or the offers as arrays, ranked for tie-breaks by (sender, nonce)."""
    from gridpact.ledger.orderbook.orders import Orders as Book
    from gridpact.ledger.orderbook.orders import Senders

    senders = Senders(name, [sender for sender, _ in placed], members, terms)
    return Book.placed([order for _, order in placed], senders)
