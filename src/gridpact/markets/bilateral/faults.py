"""Lines that failed while energy was delivered: what they took is no side's default.

Only the grid company says so, under its signature, trade by trade and before the slot is settled.
"""

from __future__ import annotations

import msgspec

from gridpact.core.model import Phase, Side, SlotState, Verdict
from gridpact.ledger.kernel import Draft, owner_of
from gridpact.ledger.rules.interfaces import Call, Claimed
from gridpact.ledger.rules.keys import position_key, slot_key
from gridpact.ledger.rules.transactions import Curtail, CurtailmentPayload
from gridpact.ledger.settlement import deliverable_wh
from gridpact.markets.bilateral.contracts import deals_of
from gridpact.markets.bilateral.rules import BilateralRules
from gridpact.markets.order_book.ledger.curtailment import copies_of, record_curtailment


def apply_fault(claimed: Claimed, body: Curtail, payload: CurtailmentPayload) -> Verdict:
    """Note the energy and the line on both sides' contracts, and the fault with the seller.

    Refusals: as of `report_fault`.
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
                _note(draft, owner_of(copy.key), body, cut.trade)
    return Verdict.ACCEPTED


def _note(draft: Draft, seller: str, body: Curtail, trade: int) -> None:
    deals = deals_of(draft, seller, body.market, body.slot_start_s)
    key = position_key("deals", seller, body.market, body.slot_start_s)
    draft.put(key, msgspec.structs.replace(deals, failed=sorted([*deals.failed, trade])))


def report_fault(call: Call | Claimed, body: Curtail, payload: CurtailmentPayload) -> Verdict:
    """Ask to take what a line failed to carry off contracts.

    Refusals: UNKNOWN_SLOT, NOT_DELIVERED, READING_CLOSED once the slot is settled, UNKNOWN_TRADE,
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
    known = isinstance(call.rules.markets[body.market].rules, BilateralRules)
    named = [cut.trade for cut in payload.trades]
    for cut in payload.trades:
        seller, contract = next(
            (owner_of(copy.key), copy.contract)
            for copy in copies[cut.trade]
            if copy.contract.side == Side.OFFER
        )
        failed = deals_of(draft, seller, body.market, body.slot_start_s).failed if known else []
        again = cut.trade in failed or named.count(cut.trade) > 1
        if again or cut.curtailed_wh > deliverable_wh(contract):
            return Verdict.CURTAILMENT_WRONG
    return Verdict.ACCEPTED if known else Verdict.MECHANISM_WRONG
