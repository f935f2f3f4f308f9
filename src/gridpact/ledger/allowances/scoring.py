"""The carbon component of members' scores."""

import msgspec

from gridpact.core.units import floor_divide
from gridpact.ledger.allowances.keys import cycle_key, scheme_key
from gridpact.ledger.allowances.types import (
    AllowanceHolding,
    AllowanceStatement,
    Cycle,
    CycleState,
    Scheme,
)
from gridpact.ledger.kernel import Draft, owner_of
from gridpact.ledger.rules.interfaces import Rules
from gridpact.ledger.settlement.score_parts import ScoreParts
from gridpact.ledger.settlement.scores import Board


def score_cycles(draft: Draft, _: Rules, board: Board) -> dict[str, ScoreParts]:
    """Return the scores with the carbon component W_ce from each scheme's last closed cycle.

    Source: [XIONG23], eq. (21), (22). Ours: a member of several schemes gets the mean.
    """
    by_owner: dict[str, list[int]] = {}
    for key in draft.group("allowance-scheme"):
        for owner, part_micro in _parts_of(draft, key.split("/")[1]).items():
            by_owner.setdefault(owner, []).append(part_micro)
    means = {owner: floor_divide(sum(parts), len(parts)) for owner, parts in by_owner.items()}
    return {
        name: msgspec.structs.replace(parts, carbon_micro=means.get(name))
        for name, parts in board.items()
    }


def _parts_of(draft: Draft, scheme: str) -> dict[str, int]:
    """Return the carbon score W_ce of each member with a quota; 0 until its first cycle closes."""
    number = draft.require(scheme_key(scheme), Scheme).cycle
    last = draft.get(cycle_key(scheme, number), Cycle)
    if last is None:
        return {}
    parts = {}
    if last.state != CycleState.CLOSED:
        holdings = {
            owner_of(key): draft.require(key, AllowanceHolding)
            for key in draft.group(f"allowances/{scheme}")
        }
        parts = {owner: 0 for owner, holding in holdings.items() if holding.duty.obliged}
        number -= 1
    for key in draft.group(f"allowance-statement/{scheme}/{number}"):
        score_micro = draft.require(key, AllowanceStatement).score_micro
        if score_micro is not None:
            parts[owner_of(key)] = score_micro
    return parts
