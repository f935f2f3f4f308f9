"""Clearing of a gate: accepted offers become contracts, and the grid serves unmet requests.

A slot may have several gates. Its contracts are numbered consecutively across them.
"""

from collections.abc import Mapping, Sequence
from typing import TYPE_CHECKING

import msgspec

from gridpact.core.model import Contract, Phase, Side, SlotContracts, SlotState
from gridpact.core.model.preferences import SellerChoice
from gridpact.core.units import fits_int64
from gridpact.ledger.kernel import Draft, owner_of
from gridpact.ledger.orderbook.rules import book_name
from gridpact.ledger.rules.genesis import Market
from gridpact.ledger.rules.keys import position_group, position_key
from gridpact.ledger.rules.preferences import standings
from gridpact.ledger.rules.slots import NO_REFERENCE_PRICE
from gridpact.markets.order_book.ledger.clearing import ContractBatch
from gridpact.markets.order_book.ledger.ties import break_ties
from gridpact.markets.requests.rules import request_rules
from gridpact.markets.requests.terms import (
    KEY_PREFIXES,
    NOTHING_RECENT,
    RecentTrades,
    SlotRequest,
    SupplyCall,
    call_key,
    recent_key,
)

if TYPE_CHECKING:
    from gridpact.ledger.orderbook.orders import Orders

MemberOrder = tuple[str, SlotRequest]
"""A member with its request or offer at a gate."""


def clear_gate(draft: Draft, market: Market, start_s: int, slot: SlotState) -> SlotState:
    """Accept offers from the cheapest until the requests are met.

    Returns:
        The slot with its public totals, in phase `cleared`.
    """
    key = call_key(market.market, start_s)
    if draft.get(key, SupplyCall) is None:
        return msgspec.structs.replace(slot, phase=Phase.CLEARED)
    draft.delete(key)
    sides = {side: _read_orders(draft, market, start_s, side) for side in KEY_PREFIXES}
    owners = (owner for side in sides.values() for owner, _ in side)
    members = standings(draft, owners, slot.tariff.billing_day)
    batch = _match_gate(draft, market, start_s, slot, sides, members)
    for owner, new in batch.contracts.items():
        key = position_key("contracts", owner, market.market, start_s)
        stored = draft.get(key, SlotContracts)
        draft.put(key, SlotContracts(0, [*(stored.contracts if stored is not None else []), *new]))
    for side, orders in sides.items():
        _close(draft, market, start_s, side, orders, batch.contracts)
    traded_wh = batch.traded_wh - slot.traded_wh
    traded_nano = batch.turnover_nano - slot.turnover_nano
    _record_recent_trades(draft, market, traded_nano // traded_wh if traded_wh else None, sides)
    all_wh, all_nano = batch.traded_wh, batch.turnover_nano
    return msgspec.structs.replace(
        slot,
        phase=Phase.CLEARED,
        orders=slot.orders + sum(map(len, sides.values())),
        trades=batch.trades,
        traded_wh=all_wh,
        turnover_nano=all_nano,
        reference_price_micro_per_kwh=all_nano // all_wh if all_wh else NO_REFERENCE_PRICE,
    )


def _match_gate(
    draft: Draft,
    market: Market,
    start_s: int,
    slot: SlotState,
    sides: dict[Side, list[MemberOrder]],
    members: Mapping[str, SellerChoice],
) -> ContractBatch:
    """Match the two sides of a gate; nothing trades if energy or money would overflow."""
    # Import lazily, so that commands which only read a ledger do not load numpy.
    from gridpact.ledger.orderbook.orders import ENERGY_TOTAL_MAX
    from gridpact.markets.requests.matching import accept_offers

    rules, requests, offers = request_rules(market), sides[Side.BID], sides[Side.OFFER]
    nothing, batch = ContractBatch(slot, rules.fee_payer), ContractBatch(slot, rules.fee_payer)
    if max(map(_energy_wh, sides.values())) > ENERGY_TOTAL_MAX:
        return nothing
    name = book_name(market.market, start_s)
    demand, supply = (_book(side, name, members) for side in (requests, offers))
    matching = accept_offers(*break_ties(draft, market, demand, supply), rules.tie)
    batch.add(matching.trades, requests, offers)
    return batch if fits_int64(batch.turnover_nano) else nothing


def _energy_wh(orders: list[MemberOrder]) -> int:
    return sum(order.energy_wh for _, order in orders)


def _read_orders(draft: Draft, market: Market, start_s: int, side: Side) -> list[MemberOrder]:
    """Return one side's open orders at this gate, by member in id order."""
    keys = sorted(
        draft.group(position_group(KEY_PREFIXES[side], market.market, start_s)), key=owner_of
    )
    stored = ((owner_of(key), draft.require(key, SlotRequest)) for key in keys)
    return [(owner, order) for owner, order in stored if order.energy_wh]


def _book(orders: list[MemberOrder], name: str, members: Mapping[str, SellerChoice]) -> Orders:
    """Return the requests or the offers as arrays, ranked for tie-breaks by member id."""
    from gridpact.ledger.orderbook.orders import Orders, Senders

    return Orders.of(
        price_micro_per_kwh=[order.price_micro_per_kwh for _, order in orders],
        energy_wh=[order.energy_wh for _, order in orders],
        submitted_ms=[order.submitted_ms for _, order in orders],
        senders=Senders(name, [owner for owner, _ in orders], members),
    )


def _close(
    draft: Draft,
    market: Market,
    start_s: int,
    side: Side,
    orders: list[MemberOrder],
    contracts: Mapping[str, Sequence[Contract]],
) -> None:
    """Close this gate's orders, keeping the totals that settlement compares with the meters."""
    for owner, order in orders:
        agreed_wh = sum(new.energy_wh for new in contracts.get(owner, ()) if new.side == side)
        closed = msgspec.structs.replace(
            order,
            energy_wh=0,
            agreed_wh=order.agreed_wh + agreed_wh,
            most_wh=max(order.most_wh, order.agreed_wh + order.energy_wh),
        )
        draft.put(position_key(KEY_PREFIXES[side], owner, market.market, start_s), closed)


def _record_recent_trades(
    draft: Draft, market: Market, mean: int | None, sides: dict[Side, list[MemberOrder]]
) -> None:
    """Store the inputs of the next suggested price."""
    recent = draft.get(recent_key(market.market), RecentTrades) or NOTHING_RECENT
    prices = [*recent.prices_micro_per_kwh, *([] if mean is None else [mean])]
    kept = prices[-request_rules(market).recent_gates :]
    draft.put(
        recent_key(market.market),
        RecentTrades(kept, *(_energy_wh(sides[side]) for side in KEY_PREFIXES)),
    )
