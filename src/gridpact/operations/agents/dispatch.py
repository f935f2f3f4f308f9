"""A member's schedule: what the clearing tells it to trade and to run."""

from __future__ import annotations

from typing import Literal

import msgspec

Action = Literal["buy", "sell", "charge", "discharge", "run load", "run generator"]


class Dispatch(msgspec.Struct, frozen=True, order=True):
    """One entry of a member's schedule in the markets `microgrid` and `blocks`."""

    start_s: int
    """Start, in Unix seconds."""
    end_s: int
    action: Action
    """`buy` and `sell` are trades with other members; the other actions are the member's to do."""
    energy_wh: int
    """Energy between start and end."""
