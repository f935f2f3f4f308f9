"""What a run with blocks came to beyond what every market has."""

from __future__ import annotations

from dataclasses import dataclass

from gridpact.core.model import Side


@dataclass(frozen=True, slots=True)
class BlockResult:
    """One block and what became of it."""

    participant_id: str
    side: Side
    price_micro_per_kwh: int
    """Its limit."""
    energy_wh: int
    earliest_s: int
    """Start of the first slot in which it could begin."""
    latest_s: int
    """Start of the last one."""
    accepted_s: int | None
    """Start of the slot in which it begins; None when it is not accepted."""
    paid_nano: int
    """What its energy comes to at the prices of its slots, without fees; 0 when not accepted."""
    regretted: bool
    """Whether it is not accepted, although it would gain at the prices."""


@dataclass(frozen=True, slots=True)
class DayResult:
    """Slots that cleared together."""

    start_s: int
    gain_nano: int
    """What buyers would have paid at most, less what sellers would have taken at least."""
    gap_nano: int
    """How much more another choice of blocks might have gained; 0: none would."""
    blocks: tuple[BlockResult, ...]


@dataclass(frozen=True, slots=True)
class BlockOutcome:
    """A whole run."""

    days: tuple[DayResult, ...]
