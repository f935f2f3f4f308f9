"""Trade limits from the rated power of a member's devices: [XIONG23], (4) and (5)."""

from __future__ import annotations

from gridpact.core.model import Side
from gridpact.core.model.certificates import PowerLimits
from gridpact.core.units import SECONDS_PER_HOUR, ceil_divide
from gridpact.ledger.kernel import Draft
from gridpact.ledger.rules.calendar import end_of_slot_s
from gridpact.ledger.rules.genesis import Market
from gridpact.ledger.rules.keys import power_key


def most_wh(limits: PowerLimits, side: Side, length_s: int) -> int | None:
    """Return the maximum export or import of the devices in a slot, or None if it is unknown.

    The result is rounded up because meters count whole Wh.
    """
    power_w = limits.gives_w if side == Side.OFFER else limits.takes_w
    return None if power_w is None else ceil_divide(power_w * length_s, SECONDS_PER_HOUR)


def can_do(
    draft: Draft, market: Market, owner: str, start_s: int, side: Side, energy_wh: int
) -> bool:
    """Return whether a member's devices can export or import this much energy in a slot."""
    limits = draft.get(power_key(owner), PowerLimits)
    if limits is None:
        return True
    limit_wh = most_wh(limits, side, end_of_slot_s(draft, market, start_s) - start_s)
    return limit_wh is None or energy_wh <= limit_wh
