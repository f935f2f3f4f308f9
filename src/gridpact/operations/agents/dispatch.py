"""A member's dispatch schedule: the trades and plant operation that result from clearing."""

from typing import Literal

import msgspec

Action = Literal["buy", "sell", "charge", "discharge", "run load", "run generator"]


class Dispatch(msgspec.Struct, frozen=True, order=True):
    """One entry of a member's schedule in the markets `microgrid` and `blocks`."""

    start_s: int
    """Start, in Unix seconds."""
    end_s: int
    action: Action
    """A trade with other members (`buy`, `sell`), or an action that the member must carry out."""
    energy_wh: int
    """Energy between start and end."""
