"""Admission checks of slots, prices and members for contracts and public offers."""

from collections.abc import Collection

from gridpact.core.model import Party, Role, SlotState, Verdict
from gridpact.ledger.kernel import Draft
from gridpact.ledger.rules.admission import is_gate_open
from gridpact.ledger.rules.interfaces import Call
from gridpact.ledger.rules.keys import metering_key, party_key, slot_key
from gridpact.ledger.rules.meters import active_meters
from gridpact.markets.bilateral.rules import price_band


def is_member(draft: Draft, name: str) -> bool:
    """Return whether a party is a member with an open account."""
    party = draft.get(party_key(name), Party)
    has_role = party is not None and Role.MEMBER in Role(party.roles)
    return has_role and draft.entry(metering_key(name)) is not None


def check_slot(
    call: Call,
    market: str,
    start_s: int,
    price_micro_per_kwh: int,
    members: Collection[str],
) -> set[Verdict]:
    """Return the reasons why these members cannot trade in a slot at a price, if any.

    Rejections: UNKNOWN_SLOT, GATE_CLOSED, PRICE_OUT_OF_BAND, METER_MISSING.
    """
    slot = call.draft.get(slot_key(market, start_s), SlotState)
    if slot is None:
        return {Verdict.UNKNOWN_SLOT}
    rejections = set()
    if not is_gate_open(call, market, start_s, slot):
        rejections.add(Verdict.GATE_CLOSED)
    if price_micro_per_kwh not in price_band(slot.tariff):
        rejections.add(Verdict.PRICE_OUT_OF_BAND)
    if not all(active_meters(call.draft, member, slot) for member in members):
        rejections.add(Verdict.METER_MISSING)
    return rejections
