"""Admission checks of slots, prices and members for contracts and public offers."""

from __future__ import annotations

from collections.abc import Collection

from gridpact.core.model import Metering, Party, Phase, Role, SlotState, Verdict
from gridpact.ledger.kernel import Draft
from gridpact.ledger.rules.keys import metering_key, party_key, slot_key
from gridpact.markets.bilateral.rules import price_band


def metering_of(draft: Draft, name: str) -> Metering | None:
    """Return a member's meters, or None if the party is not, or no longer, a member."""
    party = draft.get(party_key(name), Party)
    if party is None or Role.MEMBER not in Role(party.roles):
        return None
    return draft.get(metering_key(name), Metering)


def check_slot(
    draft: Draft,
    market: str,
    start_s: int,
    price_micro_per_kwh: int,
    metered: Collection[Metering | None],
) -> set[Verdict]:
    """Return the reasons why these members cannot trade in a slot at a price, if any.

    Rejections: UNKNOWN_SLOT, GATE_CLOSED, PRICE_OUT_OF_BAND, METER_MISSING.
    """
    slot = draft.get(slot_key(market, start_s), SlotState)
    if slot is None:
        return {Verdict.UNKNOWN_SLOT}
    rejections = set()
    if slot.phase != Phase.OPEN:
        rejections.add(Verdict.GATE_CLOSED)
    if price_micro_per_kwh not in price_band(slot.tariff):
        rejections.add(Verdict.PRICE_OUT_OF_BAND)
    if not all(metering is None or _is_metered(metering, slot) for metering in metered):
        rejections.add(Verdict.METER_MISSING)
    return rejections


def _is_metered(metering: Metering, slot: SlotState) -> bool:
    return any(meter.since_phase <= slot.opened_phase for meter in metering.meters)
