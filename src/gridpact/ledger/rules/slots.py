"""Slot operations common to all markets: required readings and archiving."""

from collections.abc import Callable, Mapping, Sequence
from itertools import chain

import msgspec

from gridpact.core.model import LineKind, Phase, SlotReadings, SlotState
from gridpact.ledger.kernel import Draft, owner_of
from gridpact.ledger.rules.genesis import Market
from gridpact.ledger.rules.keys import UNBILLED, position_group, position_key
from gridpact.ledger.rules.meters import active_meters
from gridpact.ledger.rules.postings import SlotPostings

NO_REFERENCE_PRICE = -1
"""Reference price of a slot in which no trade has set one."""


def advance(phase: Phase) -> Callable[[Draft, Market, int, SlotState], SlotState]:
    """Return a transition that changes only the slot's phase."""

    def step(draft: Draft, market: Market, start_s: int, slot: SlotState) -> SlotState:
        return msgspec.structs.replace(slot, phase=phase)

    return step


def metered_owners(draft: Draft, slot: SlotState) -> dict[str, set[str]]:
    """Return the meters that owe a reading for this slot, by owner in id order."""
    owners: dict[str, set[str]] = {}
    for key in sorted(draft.group("metering"), key=owner_of):
        owner = owner_of(key)
        if active := active_meters(draft, owner, slot):
            owners[owner] = {meter.meter for meter in active}
    return owners


def all_have_reported(draft: Draft, market: str, slots: Mapping[int, SlotState | None]) -> bool:
    """Tell whether each slot has a reading of every meter that was active when it opened."""
    owners: dict[tuple[int, str], dict[str, set[str]]] = {}
    for start_s, slot in slots.items():
        if slot is None:
            return False
        opening = (slot.opened_phase, slot.tariff.billing_day)
        if opening not in owners:
            owners[opening] = metered_owners(draft, slot)
        for owner, meters in owners[opening].items():
            stored = draft.get(position_key("readings", owner, market, start_s), SlotReadings)
            if stored is None or {reading.meter for reading in stored.readings} != meters:
                return False
    return True


def readings_of(draft: Draft, market: str, start_s: int) -> dict[str, SlotReadings]:
    """Return all readings of a slot, by member in id order."""
    keys = sorted(draft.group(position_group("readings", market, start_s)), key=owner_of)
    return {owner_of(key): draft.require(key, SlotReadings) for key in keys}


def archive_slot(
    draft: Draft,
    market: Market,
    start_s: int,
    slot: SlotState,
    postings: SlotPostings,
    leaves: Sequence[str],
) -> SlotState:
    """Archive the members' positions and return the slot in phase `final`.

    The positions are replaced by a Merkle root of their commitments, and the grid totals are
    updated with the corrections.

    Args:
        leaves: namespaces to archive. Their order affects the root, so it is fixed for released
            markets.
    """
    groups = [
        draft.group(position_group(namespace, market.market, start_s))
        for namespace in (*leaves, UNBILLED)  # empty before rules 6, so older roots are unchanged
    ]
    return msgspec.structs.replace(
        slot,
        phase=Phase.FINAL,
        grid_import_wh=slot.grid_import_wh + postings.energy_wh[LineKind.GRID_IMPORT],
        grid_export_wh=slot.grid_export_wh + postings.energy_wh[LineKind.GRID_EXPORT],
        archive=draft.archive(chain.from_iterable(groups)),
    )
