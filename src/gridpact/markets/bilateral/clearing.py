"""Clearing of a bilateral slot: its deals get trade numbers, and their totals are published.

From then on the deals are contracts as in any other market, and the grid may curtail them.
"""

from collections import defaultdict

import msgspec

from gridpact.core.model import Contract, Phase, Side, SlotContracts, SlotState
from gridpact.core.units import money_nano
from gridpact.ledger.kernel import Draft, owner_of
from gridpact.ledger.rules.genesis import Market
from gridpact.ledger.rules.keys import position_group, position_key
from gridpact.ledger.rules.slots import NO_REFERENCE_PRICE
from gridpact.markets.bilateral.handling_fees import bill_due_fees
from gridpact.markets.bilateral.terms import SlotDeals


def clear_slot(draft: Draft, market: Market, start_s: int, slot: SlotState) -> SlotState:
    """Assign numbers to the deals of a slot in the order in which they took effect.

    Returns:
        The slot with its public totals, in phase `cleared`.
    """
    bill_due_fees(draft, market, start_s, slot)
    deals_by_owner = {
        owner_of(key): draft.require(key, SlotDeals).deals
        for key in draft.group(position_group("deals", market.market, start_s))
    }
    sold = [deal for deals in deals_by_owner.values() for deal in deals if deal.side == Side.OFFER]
    sold.sort(key=lambda deal: (deal.phase, deal.submitted_ms, deal.contract))
    numbers = {deal.contract: number for number, deal in enumerate(sold)}
    fee = slot.tariff.network_fee_micro_per_kwh
    contracts: dict[str, list[Contract]] = defaultdict(list)
    for owner, deals in deals_by_owner.items():
        for deal in sorted(deals, key=lambda deal: numbers[deal.contract]):
            number, price = numbers[deal.contract], deal.price_micro_per_kwh
            contracts[owner].append(
                build_contract(number, deal.side, deal.counterparty, deal.energy_wh, price, fee)
            )
    for owner, own_contracts in contracts.items():
        escrow = sum(deal.escrow_nano for deal in deals_by_owner[owner])
        key = position_key("contracts", owner, market.market, start_s)
        draft.put(key, SlotContracts(escrow, own_contracts))
    sold_wh = sum(deal.energy_wh for deal in sold)
    turnover_nano = sum(money_nano(deal.price_micro_per_kwh, deal.energy_wh) for deal in sold)
    return msgspec.structs.replace(
        slot,
        phase=Phase.CLEARED,
        orders=len(sold),
        trades=len(sold),
        traded_wh=sold_wh,
        turnover_nano=turnover_nano,
        reference_price_micro_per_kwh=(turnover_nano // sold_wh if sold_wh else NO_REFERENCE_PRICE),
    )


def build_contract(
    trade: int, side: Side, counterparty: str, energy_wh: int, price: int, fee: int
) -> Contract:
    """Return one side's copy of a contract; price and fee in micro-currency per kWh."""
    return Contract(
        trade=trade,
        side=side,
        stage=1,
        counterparty=counterparty,
        order_nonce=0,
        energy_wh=energy_wh,
        price_sum_micro_per_kwh=2 * price,
        payment_nano=money_nano(price, energy_wh),
        fee_nano=money_nano(fee, energy_wh) if side == Side.BID else 0,
        curtailed_wh=0,
        bound_by="",
    )
