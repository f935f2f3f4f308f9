"""Trades within what the registered devices of a member can do: [XIONG23], (4) and (5)."""

from __future__ import annotations

from gridpact.core.model import Side
from gridpact.core.model.certificates import PowerLimits
from gridpact.core.units import ceil_divide
from gridpact.ledger.kernel import Draft
from gridpact.ledger.rules.calendar import end_of_slot_s
from gridpact.ledger.rules.genesis import Market
from gridpact.ledger.rules.keys import power_key

SECONDS_PER_HOUR = 3600


def most_wh(limits: PowerLimits, side: Side, length_s: int) -> int | None:
    """Return the most that devices can give or take in a slot; None where nothing is known.

    A meter counts whole Wh, so one that has begun counts.
    """
    power_w = limits.gives_w if side == Side.OFFER else limits.takes_w
    return None if power_w is None else ceil_divide(power_w * length_s, SECONDS_PER_HOUR)


def can_do(
    draft: Draft, market: Market, owner: str, start_s: int, side: Side, energy_wh: int
) -> bool:
    """Tell whether a member's devices can give, or take, so much energy in a slot."""
    limits = draft.get(power_key(owner), PowerLimits)
    if limits is None:
        return True
    most = most_wh(limits, side, end_of_slot_s(draft, market, start_s) - start_s)
    return most is None or energy_wh <= most
