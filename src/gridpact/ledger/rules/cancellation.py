"""Cancellation of orders and bids before gate closure."""

from gridpact.core.model import SlotState, Verdict
from gridpact.ledger.rules.admission import is_gate_open
from gridpact.ledger.rules.interfaces import Call
from gridpact.ledger.rules.keys import slot_key
from gridpact.ledger.rules.transactions import CancelOrder


def cancel_order(call: Call, body: CancelOrder, _: None) -> Verdict:
    """Cancel one of the sender's orders or bids and release its escrow.

    Rejections: UNKNOWN_SLOT, GATE_CLOSED, UNKNOWN_ORDER.
    """
    slot = call.draft.get(slot_key(body.market, body.slot_start_s), SlotState)
    if slot is None:
        return Verdict.UNKNOWN_SLOT
    if not is_gate_open(call, body.market, body.slot_start_s, slot):
        return Verdict.GATE_CLOSED
    cancelled = call.rules.mechanism(body.market).cancel(call, body)
    return Verdict.ACCEPTED if cancelled else Verdict.UNKNOWN_ORDER
