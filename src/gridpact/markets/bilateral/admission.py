"""Slots, prices and members that contracts and published offers may name."""

from __future__ import annotations

from collections.abc import Collection

from gridpact.core.model import Metering, Party, Phase, Role, SlotState, Verdict
from gridpact.ledger.kernel import Draft
from gridpact.ledger.rules.keys import metering_key, party_key, slot_key
from gridpact.markets.bilateral.rules import price_band


def metering_of(draft: Draft, name: str) -> Metering | None:
    """Return the meters of a member; None of who is none, or not any more."""
    party = draft.get(party_key(name), Party)
    if party is None or Role.MEMBER not in Role(party.roles):
        return None
    return draft.get(metering_key(name), Metering)


def slot_faults(
    draft: Draft,
    market: str,
    start_s: int,
    price_micro_per_kwh: int,
    metered: Collection[Metering | None],
) -> set[Verdict]:
    """Return why these members cannot trade in a slot at a price; nothing where they can.

    Refusals: UNKNOWN_SLOT, GATE_CLOSED, PRICE_OUT_OF_BAND, METER_MISSING.
    """
    slot = draft.get(slot_key(market, start_s), SlotState)
    if slot is None:
        return {Verdict.UNKNOWN_SLOT}
    found = set()
    if slot.phase != Phase.OPEN:
        found.add(Verdict.GATE_CLOSED)
    if price_micro_per_kwh not in price_band(slot.tariff):
        found.add(Verdict.PRICE_OUT_OF_BAND)
    if not all(held is None or _is_metered(held, slot) for held in metered):
        found.add(Verdict.METER_MISSING)
    return found


def _is_metered(metering: Metering, slot: SlotState) -> bool:
    return any(meter.since_phase <= slot.opened_phase for meter in metering.meters)
