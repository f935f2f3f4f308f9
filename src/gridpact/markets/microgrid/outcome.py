"""What a run of microgrids came to beyond what every market has; lists by microgrid."""

from __future__ import annotations

from dataclasses import dataclass
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from gridpact.core.model import Agreement


@dataclass(frozen=True, slots=True)
class MicrogridSlot:
    """One slot after delivery; money in nano-currency."""

    refused: str
    """Why there is no clearing; empty when there is one."""
    agreements: tuple[Agreement, ...]
    """Empty without a clearing."""
    window_surplus_nano: int
    """What all gain by trade over the window, as the plan has it."""
    first_surplus_nano: int
    """The slot's part of it; negative when storage moves the gain to later slots."""
    content_uwh: tuple[int, ...]
    """Of each storage after the slot."""
    sent_wh: tuple[int, ...]
    received_wh: tuple[int, ...]
    missing_wh: tuple[int, ...]
    """Sold and not delivered."""
    penalty_nano: tuple[int, ...]
    """Paid for that."""
    cost_nano: tuple[int, ...]
    """Of the slot for each: shortage of green energy, turbine, grid, fees, transfers, penalties."""


@dataclass(frozen=True, slots=True)
class MicrogridOutcome:
    """A whole run."""

    slots: tuple[MicrogridSlot, ...]
    """As the slots of the run."""
    alone_cost_nano: tuple[tuple[int, ...], ...]
    """By slot and microgrid: what the same days cost when nobody trades, each with its own plan
    and storage."""
