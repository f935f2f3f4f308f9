"""Microgrid bargaining as a market mechanism of the ledger."""

from collections import Counter

from gridpact.core.model import Agreement, Clearing, Phase, Reading, Role, Side, SlotBid, SlotState
from gridpact.core.model.microgrids import Carry, SlotSteps
from gridpact.ledger.days.slot_settlement import RealSettlement, settles_as_real
from gridpact.ledger.kernel import Draft, Privacy
from gridpact.ledger.rules.genesis import Market
from gridpact.ledger.rules.interfaces import GENESIS3_RULES, KindRule, Mechanism, Sale
from gridpact.ledger.rules.keys import Leaf, of_slot, position_group, position_key
from gridpact.ledger.rules.metered_settlement import latest_readings, shared_residual_wh
from gridpact.ledger.rules.slots import advance, readings_of
from gridpact.ledger.rules.transactions import Kind
from gridpact.ledger.settlement import choose_readings, metered_net_wh
from gridpact.ledger.settlement.scores import Delivery
from gridpact.markets.microgrid.bargaining import (
    cancel_bid,
    clear_bargain,
    clearing_key,
    list_order_nonces,
    place_bid,
    place_stepped_bid,
    propose_clearing,
    propose_storage_clearing,
)
from gridpact.markets.microgrid.billing import (
    BargainSettlement,
    agreements_of,
    confirm_flows,
    escrow_nano,
    list_pairs,
    metered_in,
)
from gridpact.markets.microgrid.carry import CARRY, STORED_ENERGY_SINCE
from gridpact.markets.microgrid.deviations import list_shortfalls, settle_deviations
from gridpact.markets.microgrid.rules import BargainRules, rule_problems
from gridpact.markets.microgrid.settlement import charged_wh, deliver, deliver_export


def _bid_nano(bid: SlotBid, phase: Phase) -> int:
    return bid.escrow_nano if phase < Phase.CLEARED else 0


def _agreed_nano(agreement: Agreement, phase: Phase) -> int:
    return agreement.escrow_nano if phase < Phase.SETTLED else 0


def _unmetered_wh(
    draft: Draft, market: str, start_s: int, owner: str, readings: list[Reading]
) -> int:
    """Return the net injection of storage and turbine, which follow the agreement."""
    agreement = draft.get(position_key("agreements", owner, market, start_s), Agreement)
    if agreement is None:
        return 0
    charge_wh = charged_wh(agreement, sum(reading.export_wh for reading in readings))
    return agreement.discharge_wh + agreement.turbine_wh - charge_wh


def _purchases_wh(
    draft: Draft, market: Market, start_s: int, _: SlotState
) -> dict[str, tuple[int, int]]:
    """Return each microgrid's energy consumed from other microgrids and from the grid."""
    name = market.market
    chosen = {
        owner: choose_readings(stored.readings)
        for owner, stored in readings_of(draft, name, start_s).items()
    }
    net_export_wh = {
        owner: metered_net_wh(readings) + _unmetered_wh(draft, name, start_s, owner, readings)
        for owner, readings in chosen.items()
    }
    received_wh = dict.fromkeys(chosen, 0)
    for seller, agreement in agreements_of(draft, name, start_s).items():
        delivery = deliver(agreement, metered_in(chosen[seller]))
        for flow, wh in zip(agreement.sales, delivery.sent_wh, strict=True):
            received_wh[flow.counterparty] += wh
            net_export_wh[flow.counterparty] += wh
            net_export_wh[seller] -= wh
    return {
        owner: (
            received - min(received, max(0, net_export_wh[owner])),
            max(0, -net_export_wh[owner]),
        )
        for owner, received in received_wh.items()
    }


def _sales(draft: Draft, market: Market, start_s: int, _: SlotState) -> list[Sale]:
    """Return the delivered flows between microgrids; a bargain has no numbered trades."""
    chosen = latest_readings(draft, market, start_s)
    return [
        Sale(None, seller, flow.counterparty, sent_wh)
        for seller, agreement in agreements_of(draft, market.market, start_s).items()
        for flow, sent_wh in zip(
            agreement.sales, deliver(agreement, metered_in(chosen[seller])).sent_wh, strict=True
        )
        if sent_wh
    ]


def _deliveries(draft: Draft, market: Market, start_s: int, slot: SlotState) -> list[Delivery]:
    """Return the delivered energy of each sale; buyers default only under deviation settlement."""
    chosen = latest_readings(draft, market, start_s)
    agreements = agreements_of(draft, market.market, start_s)
    unused_wh: Counter[tuple[str, str]] = Counter()
    if market.deviations is not None:
        for shortfall in list_shortfalls(start_s, slot.tariff, agreements, chosen):
            if shortfall.side == Side.BID:
                unused_wh[shortfall.creditor, shortfall.debtor] = shortfall.missing_wh
    send = deliver_export if settles_as_real(draft, market, start_s) else deliver
    return [
        Delivery(
            seller,
            flow.counterparty,
            flow.energy_wh,
            sent_wh,
            flow.energy_wh - unused_wh[seller, flow.counterparty],
        )
        for seller, agreement in agreements.items()
        for flow, sent_wh in zip(
            agreement.sales, send(agreement, metered_in(chosen[seller])).sent_wh, strict=True
        )
    ]


def _residual_wh(draft: Draft, market: str, start_s: int, slot: SlotState) -> int:
    """Return a slot's total imbalance of agreed energy and of transfers, which must be zero."""
    sold = bought = transferred = 0
    for key in draft.group(position_group("agreements", market, start_s)):
        agreement = draft.require(key, Agreement)
        sold += sum(flow.energy_wh for flow in agreement.sales)
        bought += sum(flow.energy_wh for flow in agreement.purchases)
        transferred += agreement.transfer_nano
    agreed_wh = abs(sold - bought) + abs(sold - slot.traded_wh) + abs(transferred)
    return agreed_wh + shared_residual_wh(draft, market, start_s, slot)


_SETTLEMENT = BargainSettlement(
    archived=("readings", "bids", "agreements", "parts", "steps"), held_nano=escrow_nano
)
_STEPS = _SETTLEMENT.steps(
    (Phase.CLOSED, advance(Phase.CLOSED)),
    (Phase.CLEARED, clear_bargain),
)
_MECHANISM = Mechanism(
    name="microgrid",
    rules=BargainRules,
    steps=lambda _: _STEPS,
    cancel=cancel_bid,
    list_order_nonces=list_order_nonces,
    residual_wh=_residual_wh,
    purchases_wh=_purchases_wh,
    sales=_sales,
    unmetered_wh=_unmetered_wh,
    deliveries=_deliveries,
    needs_clearing_window=True,
    window_key=clearing_key,
    negative_retail=False,  # Undelivered energy is compensated at retail or more.
    problems=rule_problems,
    kinds={
        Kind.BID: KindRule(Role.MEMBER, place_bid),
        Kind.STEPPED_BID: KindRule(Role.MEMBER, place_stepped_bid, since=5),
        Kind.CLEARING: KindRule(Role.OPERATOR | Role.VALIDATOR, propose_clearing),
        Kind.STORAGE_CLEARING: KindRule(
            Role.OPERATOR | Role.VALIDATOR, propose_storage_clearing, since=STORED_ENERGY_SINCE
        ),
    },
    leaves=(
        Leaf("bids", SlotBid, Privacy.OWNED, of_slot, of_a_slot=True, held_nano=_bid_nano),
        Leaf(
            "agreements", Agreement, Privacy.OWNED, of_slot, of_a_slot=True, held_nano=_agreed_nano
        ),
        Leaf("clearing", Clearing, Privacy.SEALED),
        Leaf("steps", SlotSteps, Privacy.OWNED, of_slot, of_a_slot=True),
        Leaf(CARRY, Carry, Privacy.OWNED),
    ),
    since=GENESIS3_RULES,
)
MICROGRID = RealSettlement(
    _SETTLEMENT,
    confirm_flows,
    on_readings=settle_deviations,
    list_pairs=list_pairs,
    has_fixed_trades=True,
).extend(_MECHANISM)
