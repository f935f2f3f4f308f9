"""What counts of contracts where meters decide, and who shares the rest.

A contract counts as far as the meters of both sides bear it out. Surplus that is left then meets
need that is left, at the mean price of what counted. So nobody does worse than with the grid alone,
whatever was forecast.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Mapping

from gridpact.core.model import (
    BillLine,
    Contract,
    Side,
    SlotContracts,
    SlotState,
)
from gridpact.ledger.kernel import Draft, owner_of
from gridpact.ledger.orderbook.rules import book_rules
from gridpact.ledger.rules.genesis import Market
from gridpact.ledger.rules.keys import position_group, position_key
from gridpact.ledger.rules.metered_settlement import Division, Readings, latest_readings
from gridpact.ledger.rules.tariffs import leaves_room
from gridpact.ledger.settlement import (
    contract_lines,
    contracted_net_wh,
    deliverable_wh,
    registers_of,
    resold_wh,
)
from gridpact.ledger.settlement.network_fees import price_limits
from gridpact.ledger.settlement.partners import partners
from gridpact.ledger.settlement.scores import Delivery
from gridpact.ledger.settlement.sharing import exchange_lines, in_proportion, shared_id
from gridpact.markets.order_book.ledger.gates import ordered_wh

NOTHING_SHARED = Division({}, 0, None)


def divide(
    draft: Draft, market: Market, start_s: int, slot: SlotState, readings: Readings
) -> Division:
    """Divide a slot among the members of a market with an order book.

    Ours.
    """
    if not leaves_room(slot.tariff):
        return NOTHING_SHARED
    offer = Side.OFFER
    surplus_wh, need_wh = {}, {}
    for owner, seen in readings.items():
        surplus_wh[owner], need_wh[owner] = registers_of(seen)
    left_wh = {offer: surplus_wh, Side.BID: need_wh}
    contracts = contracts_of(draft, market, start_s)
    counted_wh = _counted_wh(draft, market, start_s, contracts, left_wh)
    payer = book_rules(market).fee_payer
    lines: dict[str, list[BillLine]] = defaultdict(list)
    doubled_nano = 0
    for owner, held in contracts.items():
        for contract in held:
            wh = counted_wh[contract.trade]
            lines[owner] += contract_lines(market.market, start_s, contract, wh, slot.tariff, payer)
            left_wh[contract.side][owner] -= wh
            if contract.side == offer:
                doubled_nano += contract.price_sum_micro_per_kwh * wh
    total_wh = sum(counted_wh.values())
    price = (
        doubled_nano // (2 * total_wh) if total_wh else sum(price_limits(payer, slot.tariff)) // 2
    )
    reference = shared_id(market.market, start_s)
    # Surplus that is left meets need that is left, on both sides in proportion.
    for side, others_wh in ((offer, need_wh), (Side.BID, surplus_wh)):
        for owner, wh in in_proportion(sum(others_wh.values()), left_wh[side]).items():
            if wh:
                lines[owner] += exchange_lines(
                    start_s, side, reference, wh, 2 * price, slot.tariff, payer
                )
    return Division(lines, total_wh, price)


def escrow_nano(draft: Draft, owner: str, market: str, start_s: int) -> int:
    """Return what is held for a member's contracts."""
    held = draft.get(position_key("contracts", owner, market, start_s), SlotContracts)
    return held.escrow_nano if held is not None else 0


def contracts_of(draft: Draft, market: Market, start_s: int) -> dict[str, list[Contract]]:
    """Return the contracts of a slot by member in id order."""
    keys = sorted(draft.group(position_group("contracts", market.market, start_s)), key=owner_of)
    return {owner_of(key): draft.require(key, SlotContracts).contracts for key in keys}


def deliveries(draft: Draft, market: Market, start_s: int, _: SlotState) -> list[Delivery]:
    """Return what meters allow of what members sold, or bought, beyond what they traded back.

    Energy that a member bought and sold again passes no meter of its own: its first seller delivers
    it to its last buyer. Else members could trade in circles to look reliable.
    """
    readings = latest_readings(draft, market, start_s)
    net_wh: dict[Side, list[tuple[str, int]]] = {side: [] for side in Side}
    due_wh: dict[str, int] = {}
    for owner, held in contracts_of(draft, market, start_s).items():
        sold_wh = contracted_net_wh(held)
        if sold_wh:
            side = Side.OFFER if sold_wh > 0 else Side.BID
            net_wh[side].append((owner, abs(sold_wh)))
            ordered = ordered_wh(draft, owner, market.market, start_s)
            due_wh[owner] = ordered[side] - resold_wh(held)

    def allowed_wh(owner: str, seen_wh: int, energy_wh: int) -> int:
        return energy_wh * min(seen_wh, due_wh[owner]) // due_wh[owner]

    found = []
    for sold, bought, energy_wh in partners(net_wh[Side.OFFER], net_wh[Side.BID], {}):
        seller, buyer = net_wh[Side.OFFER][sold][0], net_wh[Side.BID][bought][0]
        given_wh = allowed_wh(seller, registers_of(readings[seller]).surplus_wh, energy_wh)
        taken_wh = allowed_wh(buyer, registers_of(readings[buyer]).need_wh, energy_wh)
        found.append(Delivery(seller, buyer, energy_wh, given_wh, taken_wh))
    return found


def _counted_wh(
    draft: Draft,
    market: Market,
    start_s: int,
    contracts: Mapping[str, list[Contract]],
    metered_wh: Mapping[Side, Mapping[str, int]],
) -> dict[int, int]:
    """Return what counts of each trade: the least that the meters of its two sides allow.

    A meter allows the part of all that its member ordered. By what was ordered, not by what was
    traded: else ordering ten times too much would pay.
    """
    counted_wh: dict[int, int] = {}
    for owner, held in contracts.items():
        ordered = ordered_wh(draft, owner, market.market, start_s)
        for contract in held:
            due_wh = ordered[contract.side]
            seen_wh = min(metered_wh[contract.side][owner], due_wh)
            wh = deliverable_wh(contract) * seen_wh // due_wh
            counted_wh[contract.trade] = min(wh, counted_wh.get(contract.trade, wh))
    return counted_wh
