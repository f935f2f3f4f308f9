"""Line faults during delivery; the energy lost to them is not a default of either party.

Only the grid operator can report a fault, trade by trade and before the slot is settled.
"""

import msgspec

from gridpact.core.model import Phase, Side, SlotState, Verdict
from gridpact.ledger.kernel import Draft, owner_of
from gridpact.ledger.rules.interfaces import Call, DeferredContext
from gridpact.ledger.rules.keys import position_key, slot_key
from gridpact.ledger.rules.transactions import Curtail, CurtailmentPayload
from gridpact.ledger.settlement import deliverable_wh
from gridpact.markets.bilateral.contracts import deals_of
from gridpact.markets.bilateral.rules import BilateralRules
from gridpact.markets.order_book.ledger.curtailment import copies_of, record_curtailment


def apply_fault(claimed: DeferredContext, body: Curtail, payload: CurtailmentPayload) -> Verdict:
    """Record the lost energy and the line in both contracts, and the fault in the seller's deals.

    Rejections: those of `report_fault`.
    """
    draft = claimed.draft
    verdict = report_fault(claimed, body, payload)
    if verdict != Verdict.ACCEPTED:
        return verdict
    copies = copies_of(draft, body)
    record_curtailment(draft, body, payload, copies)
    for cut in payload.trades:
        for copy in copies[cut.trade]:
            if copy.contract.side == Side.OFFER:
                _mark_failed(draft, owner_of(copy.key), body, cut.trade)
    return Verdict.ACCEPTED


def _mark_failed(draft: Draft, seller: str, body: Curtail, trade: int) -> None:
    deals = deals_of(draft, seller, body.market, body.slot_start_s)
    key = position_key("deals", seller, body.market, body.slot_start_s)
    draft.put(key, msgspec.structs.replace(deals, failed=sorted([*deals.failed, trade])))


def report_fault(
    call: Call | DeferredContext, body: Curtail, payload: CurtailmentPayload
) -> Verdict:
    """Validate a request to curtail contracts by the energy that a failed line did not carry.

    Rejections: UNKNOWN_SLOT, NOT_DELIVERED, READING_CLOSED once the slot is settled, UNKNOWN_TRADE,
    CURTAILMENT_WRONG, MECHANISM_WRONG.
    """
    draft = call.draft
    slot = draft.get(slot_key(body.market, body.slot_start_s), SlotState)
    if slot is None:
        return Verdict.UNKNOWN_SLOT
    if slot.phase < Phase.DELIVERED:
        return Verdict.NOT_DELIVERED
    if slot.phase >= Phase.SETTLED:
        return Verdict.READING_CLOSED
    copies = copies_of(draft, body)
    if any(cut.trade not in copies for cut in payload.trades):
        return Verdict.UNKNOWN_TRADE
    is_bilateral = isinstance(call.rules.markets[body.market].rules, BilateralRules)
    named = [cut.trade for cut in payload.trades]
    for cut in payload.trades:
        seller, contract = next(
            (owner_of(copy.key), copy.contract)
            for copy in copies[cut.trade]
            if copy.contract.side == Side.OFFER
        )
        failed = (
            deals_of(draft, seller, body.market, body.slot_start_s).failed if is_bilateral else []
        )
        is_duplicate = cut.trade in failed or named.count(cut.trade) > 1
        if is_duplicate or cut.curtailed_wh > deliverable_wh(contract):
            return Verdict.CURTAILMENT_WRONG
    return Verdict.ACCEPTED if is_bilateral else Verdict.MECHANISM_WRONG
