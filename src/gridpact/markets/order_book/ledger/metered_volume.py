"""Metered settlement: the delivered volume of contracts, and sharing of the residual energy.

A contract is settled only as far as the meters of both sides confirm it. The residual surplus is
then shared with the residual demand at the mean price of the settled contracts. No member therefore
does worse than with the grid alone, regardless of forecast errors.
"""

from collections import defaultdict
from collections.abc import Mapping
from typing import NamedTuple

from gridpact.core.model import (
    BillLine,
    Contract,
    Side,
    SlotContracts,
    SlotState,
)
from gridpact.core.model.preferences import Preference
from gridpact.ledger.days.pairs import PairedSlot, pair_contracts
from gridpact.ledger.kernel import Draft, owner_of
from gridpact.ledger.orderbook.rules import book_rules
from gridpact.ledger.rules.genesis import Market
from gridpact.ledger.rules.keys import PREFERENCE, position_group, position_key, preference_key
from gridpact.ledger.rules.metered_settlement import Division, Readings, latest_readings
from gridpact.ledger.rules.obligations import Allocation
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
from gridpact.ledger.settlement.scores import Delivery, share_excess_wh
from gridpact.ledger.settlement.sharing import exchange_lines, in_proportion, shared_id
from gridpact.markets.order_book.ledger.gates import ordered_wh

NOTHING_SHARED = Division({}, 0, None)


def confirm_contracts(
    draft: Draft, market: Market, start_s: int, slot: SlotState, readings: Readings
) -> Division:
    """Return the bill lines of a slot's contracts, for the energy that both meters confirm."""
    return _confirm(draft, market, start_s, slot, readings).division


def list_pairs(draft: Draft, market: Market, start_s: int) -> dict[str, PairedSlot]:
    """Return a slot's contracts for corrections, but only if a buyer prefers certain sellers."""
    if not draft.group(PREFERENCE):
        return {}
    contracts = contracts_of(draft, market, start_s)
    buyers = (owner for owner, own in contracts.items() if any(c.side == Side.BID for c in own))
    preferences = (draft.get(preference_key(buyer), Preference) for buyer in buyers)
    if not any(own is not None and (own.near or own.green) for own in preferences):
        return {}

    def get_ordered_wh(owner: str, side: Side) -> int:
        return ordered_wh(draft, owner, market.market, start_s)[side]

    return pair_contracts(start_s, contracts, Allocation.SCALED, get_ordered_wh, is_anonymous=True)


class _ConfirmedVolume(NamedTuple):
    """A slot's contracts as far as meters confirm them, and the remaining metered energy."""

    division: Division
    residual_wh: dict[Side, dict[str, int]]
    doubled_nano: int
    """Twice the value of the confirmed energy."""


def _confirm(
    draft: Draft, market: Market, start_s: int, slot: SlotState, readings: Readings
) -> _ConfirmedVolume:
    offer = Side.OFFER
    surplus_wh, need_wh = {}, {}
    for owner, member_readings in readings.items():
        surplus_wh[owner], need_wh[owner] = registers_of(member_readings)
    residual_wh = {offer: surplus_wh, Side.BID: need_wh}
    contracts = contracts_of(draft, market, start_s)
    counted_wh = _counted_wh(draft, market, start_s, contracts, residual_wh)
    payer = book_rules(market).fee_payer
    lines: dict[str, list[BillLine]] = defaultdict(list)
    doubled_nano = 0
    for owner, member_contracts in contracts.items():
        for contract in member_contracts:
            wh = counted_wh[contract.trade]
            lines[owner] += contract_lines(market.market, start_s, contract, wh, slot.tariff, payer)
            residual_wh[contract.side][owner] -= wh
            if contract.side == offer:
                doubled_nano += contract.price_sum_micro_per_kwh * wh
    return _ConfirmedVolume(
        Division(lines, sum(counted_wh.values()), None), residual_wh, doubled_nano
    )


def divide(
    draft: Draft, market: Market, start_s: int, slot: SlotState, readings: Readings
) -> Division:
    """Allocate a slot's metered energy in an order book of a scenario of version 1.

    Ours.
    """
    if not leaves_room(slot.tariff):
        return NOTHING_SHARED
    confirmed, residual_wh, doubled_nano = _confirm(draft, market, start_s, slot, readings)
    lines, total_wh = defaultdict(list, confirmed.lines), confirmed.contracted_wh
    payer = book_rules(market).fee_payer
    price = (
        doubled_nano // (2 * total_wh) if total_wh else sum(price_limits(payer, slot.tariff)) // 2
    )
    reference = shared_id(market.market, start_s)
    # Share the residual surplus with the residual demand, pro rata on both sides.
    for side, other in ((Side.OFFER, Side.BID), (Side.BID, Side.OFFER)):
        for owner, wh in in_proportion(sum(residual_wh[other].values()), residual_wh[side]).items():
            if wh:
                lines[owner] += exchange_lines(
                    start_s, side, reference, wh, 2 * price, slot.tariff, payer
                )
    return Division(lines, total_wh, price)


def escrow_nano(draft: Draft, owner: str, market: str, start_s: int) -> int:
    """Return the escrow of a member's contracts."""
    stored = draft.get(position_key("contracts", owner, market, start_s), SlotContracts)
    return stored.escrow_nano if stored is not None else 0


def contracts_of(draft: Draft, market: Market, start_s: int) -> dict[str, list[Contract]]:
    """Return the contracts of a slot by member in id order."""
    keys = sorted(draft.group(position_group("contracts", market.market, start_s)), key=owner_of)
    return {owner_of(key): draft.require(key, SlotContracts).contracts for key in keys}


def deliveries(draft: Draft, market: Market, start_s: int, _: SlotState) -> list[Delivery]:
    """Return a slot's metered deliveries after netting each member's purchases and sales.

    Energy that a member bought and resold does not pass its meter: the first seller delivers it to
    the last buyer. Without netting, members could trade in circles to look reliable.
    """
    readings = latest_readings(draft, market, start_s)
    net_wh: dict[Side, list[tuple[str, int]]] = {side: [] for side in Side}
    due_wh: dict[str, int] = {}
    for owner, contracts in contracts_of(draft, market, start_s).items():
        sold_wh = contracted_net_wh(contracts)
        if sold_wh:
            side = Side.OFFER if sold_wh > 0 else Side.BID
            net_wh[side].append((owner, abs(sold_wh)))
            ordered = ordered_wh(draft, owner, market.market, start_s)
            due_wh[owner] = ordered[side] - resold_wh(contracts)

    def allowed_wh(owner: str, metered_wh: int, energy_wh: int) -> int:
        return energy_wh * min(metered_wh, due_wh[owner]) // due_wh[owner]

    result = []
    for sold, bought, energy_wh in partners(net_wh[Side.OFFER], net_wh[Side.BID], {}):
        seller, buyer = net_wh[Side.OFFER][sold][0], net_wh[Side.BID][bought][0]
        export_wh = registers_of(readings[seller]).surplus_wh
        import_wh = registers_of(readings[buyer]).need_wh
        result.append(
            Delivery(
                seller,
                buyer,
                energy_wh,
                allowed_wh(seller, export_wh, energy_wh),
                allowed_wh(buyer, import_wh, energy_wh),
                seller_excess_wh=share_excess_wh(energy_wh, export_wh, due_wh[seller]),
                buyer_excess_wh=share_excess_wh(energy_wh, import_wh, due_wh[buyer]),
            )
        )
    return result


def _counted_wh(
    draft: Draft,
    market: Market,
    start_s: int,
    contracts: Mapping[str, list[Contract]],
    metered_wh: Mapping[Side, Mapping[str, int]],
) -> dict[int, int]:
    """Return the settled volume of each trade: the lower of the volumes that both meters confirm.

    A meter confirms the ratio of metered to ordered energy. The ratio uses ordered rather than
    traded energy; otherwise it would pay to order ten times too much.
    """
    counted_wh: dict[int, int] = {}
    for owner, member_contracts in contracts.items():
        ordered = ordered_wh(draft, owner, market.market, start_s)
        for contract in member_contracts:
            due_wh = ordered[contract.side]
            confirmed_wh = min(metered_wh[contract.side][owner], due_wh)
            wh = deliverable_wh(contract) * confirmed_wh // due_wh
            counted_wh[contract.trade] = min(wh, counted_wh.get(contract.trade, wh))
    return counted_wh
