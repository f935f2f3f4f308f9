"""Requests in an open slot, and offers once the slot's requests are known.

Neither needs escrow. A request replaces energy that its sender would buy from the grid at a higher
price, and an offer replaces energy that the grid would pay less for.
"""

import msgspec

from gridpact.core.model import FeePayer, Phase, Side, SlotState, Verdict
from gridpact.ledger.kernel import Account, account_key
from gridpact.ledger.rules.admission import admit, is_metered, is_phase_due
from gridpact.ledger.rules.device_limits import can_do
from gridpact.ledger.rules.interfaces import Call
from gridpact.ledger.rules.keys import position_key, slot_key
from gridpact.ledger.rules.order_limits import check_total
from gridpact.ledger.rules.transactions import CancelOrder
from gridpact.markets.requests.rules import RequestRules
from gridpact.markets.requests.suggested_price import band_of
from gridpact.markets.requests.terms import (
    KEY_PREFIXES,
    RequestBody,
    RequestPayload,
    SlotRequest,
    SupplyCall,
    call_key,
)


def place_request(call: Call, body: RequestBody, payload: RequestPayload) -> Verdict:
    """Request energy in an open slot, replacing the sender's earlier request.

    Rejections: UNKNOWN_MARKET, UNKNOWN_SLOT, UNKNOWN_PARTY, GATE_CLOSED, PRICE_OUT_OF_BAND,
    METER_MISSING, MECHANISM_WRONG, BEYOND_DEVICES, ENERGY_MISSING, BEYOND_GRID_LIMIT.
    """
    admitted = admit(call, body.market, body.slot_start_s)
    if isinstance(admitted, Verdict):
        return admitted
    verdict = _validate(call, body, payload, admitted.slot, Side.BID)
    if verdict == Verdict.ACCEPTED:
        _store_order(call, "requests", body, payload)
    return verdict


def place_offer(call: Call, body: RequestBody, payload: RequestPayload) -> Verdict:
    """Offer energy to the requesting members, replacing the sender's earlier offer.

    Rejections: UNKNOWN_MARKET, UNKNOWN_SLOT, UNKNOWN_PARTY, GATE_CLOSED, PRICE_OUT_OF_BAND,
    METER_MISSING, MECHANISM_WRONG, BEYOND_DEVICES, ENERGY_MISSING, NOT_CALLED, OWN_REQUEST,
    BEYOND_GRID_LIMIT.
    """
    if body.market not in call.rules.markets:
        return Verdict.UNKNOWN_MARKET
    slot = call.draft.get(slot_key(body.market, body.slot_start_s), SlotState)
    if slot is None:
        return Verdict.UNKNOWN_SLOT
    if call.draft.get(account_key(call.sender), Account) is None:
        return Verdict.UNKNOWN_PARTY
    if is_phase_due(call, body.market, body.slot_start_s, Phase.CLEARED):
        return Verdict.GATE_CLOSED
    verdict = _validate(call, body, payload, slot, Side.OFFER)
    if verdict != Verdict.ACCEPTED:
        return verdict
    if call.draft.get(call_key(body.market, body.slot_start_s), SupplyCall) is None:
        return Verdict.NOT_CALLED
    requested = call.draft.get(_key(call, "requests", body), SlotRequest)
    if requested is not None and requested.energy_wh:
        return Verdict.OWN_REQUEST
    _store_order(call, "supplies", body, payload)
    return Verdict.ACCEPTED


def list_order_nonces(call: Call, market: str, start_s: int) -> list[int]:
    """Return the nonce of the sender's request in a slot, if there is one."""
    stored = call.draft.get(position_key("requests", call.sender, market, start_s), SlotRequest)
    return [] if stored is None else [stored.nonce]


def cancel(call: Call, body: CancelOrder) -> bool:
    """Cancel a request by its nonce; return False if there is none. Offers are binding."""
    key = position_key("requests", call.sender, body.market, body.slot_start_s)
    stored = call.draft.get(key, SlotRequest)
    if stored is None or not stored.energy_wh or stored.nonce != body.order_nonce:
        return False
    closed = msgspec.structs.replace(stored, energy_wh=0) if stored.most_wh else None
    call.draft.put_or_delete(key, closed)
    return True


def _validate(
    call: Call, body: RequestBody, payload: RequestPayload, slot: SlotState, side: Side
) -> Verdict:
    """Run the checks that requests and offers share."""
    market = call.rules.markets[body.market]
    rules = market.rules
    payer = rules.fee_payer if isinstance(rules, RequestRules) else FeePayer.BUYER
    if payload.price_micro_per_kwh not in band_of(slot.tariff, payer):
        return Verdict.PRICE_OUT_OF_BAND
    if not is_metered(call, slot):
        return Verdict.METER_MISSING
    if not isinstance(rules, RequestRules):
        return Verdict.MECHANISM_WRONG
    stored = call.draft.get(_key(call, KEY_PREFIXES[side], body), SlotRequest)
    asked_wh = payload.energy_wh + (0 if stored is None else stored.agreed_wh)
    if not can_do(call.draft, market, call.sender, body.slot_start_s, side, asked_wh):
        return Verdict.BEYOND_DEVICES
    if not payload.energy_wh:
        return Verdict.ENERGY_MISSING
    return check_total(call.draft, market, call.sender, body.slot_start_s, side, asked_wh)


def _key(call: Call, prefix: str, body: RequestBody) -> str:
    return position_key(prefix, call.sender, body.market, body.slot_start_s)


def _store_order(call: Call, prefix: str, body: RequestBody, payload: RequestPayload) -> None:
    """Store the sender's order for this gate, keeping its totals from earlier gates."""
    key = _key(call, prefix, body)
    stored = call.draft.get(key, SlotRequest)
    order = SlotRequest(
        call.envelope.nonce,
        payload.energy_wh,
        payload.price_micro_per_kwh,
        payload.submitted_ms,
        0 if stored is None else stored.agreed_wh,
        0 if stored is None else stored.most_wh,
    )
    call.draft.put(key, order)
