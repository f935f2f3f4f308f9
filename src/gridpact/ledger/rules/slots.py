"""What every market does with its slots: who owes readings, and what goes into the archive."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from itertools import chain

import msgspec

from gridpact.core.model import LineKind, Metering, Phase, SlotReadings, SlotState
from gridpact.ledger.kernel import Draft, owner_of
from gridpact.ledger.rules.genesis import Market
from gridpact.ledger.rules.keys import position_group, position_key
from gridpact.ledger.rules.postings import SlotPostings

NO_REFERENCE_PRICE = -1
"""Of a slot without a trade that sets one."""


def advance(phase: Phase) -> Callable[[Draft, Market, int, SlotState], SlotState]:
    """Return a step that only says how far the slot is."""

    def step(draft: Draft, market: Market, start_s: int, slot: SlotState) -> SlotState:
        return msgspec.structs.replace(slot, phase=phase)

    return step


def metered_owners(draft: Draft, slot: SlotState) -> dict[str, set[str]]:
    """Return the meters that owe a reading for this slot, by owner in id order."""
    owners: dict[str, set[str]] = {}
    for key in sorted(draft.group("metering"), key=owner_of):
        active = {
            meter.meter
            for meter in draft.require(key, Metering).meters
            if meter.since_phase <= slot.opened_phase
        }
        if active:
            owners[owner_of(key)] = active
    return owners


def all_have_reported(draft: Draft, market: str, start_s: int, slot: SlotState) -> bool:
    """Tell whether every meter that was active when the slot opened has a reading."""
    for owner, meters in metered_owners(draft, slot).items():
        held = draft.get(position_key("readings", owner, market, start_s), SlotReadings)
        if held is None or {reading.meter for reading in held.readings} != meters:
            return False
    return True


def readings_of(draft: Draft, market: str, start_s: int) -> dict[str, SlotReadings]:
    """Return all readings of a slot, by member in id order."""
    keys = sorted(draft.group(position_group("readings", market, start_s)), key=owner_of)
    return {owner_of(key): draft.require(key, SlotReadings) for key in keys}


def archived(
    draft: Draft,
    market: Market,
    start_s: int,
    slot: SlotState,
    postings: SlotPostings,
    leaves: Sequence[str],
) -> SlotState:
    """Return the slot in phase `final`, with what its corrections exchanged with the grid.

    Takes what members held in it out of the state; a root over the commitments stays.

    Args:
        leaves: names of what is archived. Their order is in the root, so released markets keep it.
    """
    groups = [draft.group(position_group(what, market.market, start_s)) for what in leaves]
    return msgspec.structs.replace(
        slot,
        phase=Phase.FINAL,
        grid_import_wh=slot.grid_import_wh + postings.energy_wh[LineKind.GRID_IMPORT],
        grid_export_wh=slot.grid_export_wh + postings.energy_wh[LineKind.GRID_EXPORT],
        archive=draft.archive(chain.from_iterable(groups)),
    )
