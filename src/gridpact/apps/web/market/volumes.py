"""The energy of each cleared slot by auction stage, and as it was requested and offered."""

from collections.abc import Mapping
from typing import NamedTuple

from gridpact.apps.web.market.auction import Auction
from gridpact.apps.web.market.day import Exchange, MarketDay
from gridpact.core.model import Side, SlotState


class Stages(NamedTuple):
    """A slot's traded energy by stage of the auction."""

    slot: Exchange
    first_wh: int
    second_wh: int
    undivided_wh: int
    """All of the slot's energy if a stage had too few members to be shown, and otherwise 0."""


class Requests(NamedTuple):
    """A slot's requested and offered energy, without the parts that are hidden."""

    slot: Exchange
    requested_wh: int
    offered_wh: int


def list_stages(
    day: MarketDay, states: Mapping[int, SlotState], auctions: Mapping[int, Auction]
) -> list[Stages]:
    """Return the stages of the slots whose traded energy is public."""
    rows = []
    for slot in day.contracted:
        if not slot.energy_wh:
            continue
        if day.is_complete or auctions[slot.start_s].has_public_stages:
            second_wh = states[slot.start_s].second_stage_wh
            rows.append(Stages(slot, slot.energy_wh - second_wh, second_wh, 0))
        else:
            rows.append(Stages(slot, 0, 0, slot.energy_wh))
    return rows


def list_requests(day: MarketDay, auctions: Mapping[int, Auction]) -> list[Requests]:
    """Return the totals of each slot's public curves, so that they reveal no more than those."""
    rows = []
    for slot in day.contracted:
        steps = auctions[slot.start_s].list_steps(is_merged=not day.is_complete)
        totals_wh = {side: sum(step.energy_wh for step in steps[side]) for side in Side}
        rows.append(Requests(slot, totals_wh[Side.BID], totals_wh[Side.OFFER]))
    return rows if any(row.requested_wh or row.offered_wh for row in rows) else []
