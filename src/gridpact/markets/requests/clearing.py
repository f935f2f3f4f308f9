"""The end of a gate: accepted offers become contracts, the rest of the requests is with the grid.

A slot may have several gates. Its contracts are numbered through all of them.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import TYPE_CHECKING

import msgspec

from gridpact.core.model import Contract, Phase, Side, SlotContracts, SlotState
from gridpact.core.model.preferences import SellerChoice
from gridpact.core.units import fits_int64
from gridpact.ledger.kernel import Draft, owner_of
from gridpact.ledger.rules.genesis import Market
from gridpact.ledger.rules.keys import position_group, position_key
from gridpact.ledger.rules.preferences import standings
from gridpact.ledger.rules.slots import NO_REFERENCE_PRICE
from gridpact.markets.order_book.ledger.clearing import ContractBatch
from gridpact.markets.requests.rules import request_rules
from gridpact.markets.requests.terms import (
    NOTHING_RECENT,
    WHAT,
    Asked,
    RecentTrades,
    SupplyCall,
    call_key,
    recent_key,
)

if TYPE_CHECKING:
    from gridpact.ledger.orderbook.orders import Orders

Placed = tuple[str, Asked]
"""A member with what it asks for at a gate."""


def clear_gate(draft: Draft, market: Market, start_s: int, slot: SlotState) -> SlotState:
    """Accept offers from the cheapest until the requests are met.

    Returns:
        The slot with its public totals, in phase `cleared`.
    """
    key = call_key(market.market, start_s)
    if draft.get(key, SupplyCall) is None:
        return msgspec.structs.replace(slot, phase=Phase.CLEARED)
    draft.delete(key)
    sides = {side: _asked(draft, market, start_s, side) for side in WHAT}
    members = standings(draft, (owner for side in sides.values() for owner, _ in side))
    agreed = _accepted(market, slot, sides, members)
    for owner, new in agreed.contracts.items():
        key = position_key("contracts", owner, market.market, start_s)
        held = draft.get(key, SlotContracts)
        draft.put(key, SlotContracts(0, [*(held.contracts if held is not None else []), *new]))
    for side, asked in sides.items():
        _close(draft, market, start_s, side, asked, agreed.contracts)
    traded_wh = agreed.traded_wh - slot.traded_wh
    traded_nano = agreed.turnover_nano - slot.turnover_nano
    _remember(draft, market, traded_nano // traded_wh if traded_wh else None, sides)
    all_wh, all_nano = agreed.traded_wh, agreed.turnover_nano
    return msgspec.structs.replace(
        slot,
        phase=Phase.CLEARED,
        orders=slot.orders + sum(map(len, sides.values())),
        trades=agreed.trades,
        traded_wh=all_wh,
        turnover_nano=all_nano,
        reference_price_micro_per_kwh=all_nano // all_wh if all_wh else NO_REFERENCE_PRICE,
    )


def _accepted(
    market: Market,
    slot: SlotState,
    sides: dict[Side, list[Placed]],
    members: Mapping[str, SellerChoice],
) -> ContractBatch:
    """Match the two sides of a gate. Nobody trades where there is more than can be added up."""
    # numpy loads with the first clearing, not with what only reads a ledger
    from gridpact.ledger.orderbook.orders import ENERGY_TOTAL_MAX
    from gridpact.markets.requests.matching import accept_offers

    rules, requests, offers = request_rules(market), sides[Side.BID], sides[Side.OFFER]
    nothing, agreed = ContractBatch(slot, rules.fee_payer), ContractBatch(slot, rules.fee_payer)
    if max(map(_energy_wh, sides.values())) > ENERGY_TOTAL_MAX:
        return nothing
    matching = accept_offers(_book(requests, members), _book(offers, members), rules.tie)
    agreed.add(matching.trades, requests, offers)
    return agreed if fits_int64(agreed.turnover_nano) else nothing


def _energy_wh(asked: list[Placed]) -> int:
    return sum(one.energy_wh for _, one in asked)


def _asked(draft: Draft, market: Market, start_s: int, side: Side) -> list[Placed]:
    """Return what members ask for at this gate, by member in id order."""
    keys = sorted(draft.group(position_group(WHAT[side], market.market, start_s)), key=owner_of)
    found = ((owner_of(key), draft.require(key, Asked)) for key in keys)
    return [(owner, one) for owner, one in found if one.energy_wh]


def _book(asked: list[Placed], members: Mapping[str, SellerChoice]) -> Orders:
    """Return one side as arrays; rank is the place by member."""
    from gridpact.ledger.orderbook.orders import Orders, Senders

    return Orders.of(
        price_micro_per_kwh=[one.price_micro_per_kwh for _, one in asked],
        energy_wh=[one.energy_wh for _, one in asked],
        submitted_ms=[one.submitted_ms for _, one in asked],
        senders=Senders("", [owner for owner, _ in asked], members),
    )


def _close(
    draft: Draft,
    market: Market,
    start_s: int,
    side: Side,
    asked: list[Placed],
    contracts: Mapping[str, Sequence[Contract]],
) -> None:
    """Let what was asked for at this gate be over; what meters are held against stays."""
    for owner, one in asked:
        agreed_wh = sum(new.energy_wh for new in contracts.get(owner, ()) if new.side == side)
        over = msgspec.structs.replace(
            one,
            energy_wh=0,
            agreed_wh=one.agreed_wh + agreed_wh,
            most_wh=max(one.most_wh, one.agreed_wh + one.energy_wh),
        )
        draft.put(position_key(WHAT[side], owner, market.market, start_s), over)


def _remember(
    draft: Draft, market: Market, mean: int | None, sides: dict[Side, list[Placed]]
) -> None:
    """Keep what the next suggested price follows from."""
    recent = draft.get(recent_key(market.market), RecentTrades) or NOTHING_RECENT
    prices = [*recent.prices_micro_per_kwh, *([] if mean is None else [mean])]
    kept = prices[-request_rules(market).recent_gates :]
    draft.put(
        recent_key(market.market), RecentTrades(kept, *(_energy_wh(sides[side]) for side in WHAT))
    )
