"""Results of a run that are specific to the block auction."""

from dataclasses import dataclass

from gridpact.core.model import Side


@dataclass(frozen=True, slots=True)
class BlockResult:
    """Clearing result of one block."""

    participant_id: str
    side: Side
    price_micro_per_kwh: int
    """Limit price."""
    energy_wh: int
    earliest_s: int
    """Start of the first slot in which the block could begin."""
    latest_s: int
    """Start of the last slot in which the block could begin."""
    accepted_s: int | None
    """Start of the slot in which the block begins; None if it was rejected."""
    paid_nano: int
    """Value of the block's energy at the clearing prices, without fees; 0 if rejected."""
    regretted: bool
    """Whether the block was paradoxically rejected, that is, despite being in the money."""


@dataclass(frozen=True, slots=True)
class DayResult:
    """Result of the slots that cleared jointly."""

    start_s: int
    gain_nano: int
    """Social welfare: the buyers' willingness to pay minus the sellers' asking prices."""
    gap_nano: int
    """Upper bound on the extra welfare of any other selection; 0 if optimal."""
    blocks: tuple[BlockResult, ...]


@dataclass(frozen=True, slots=True)
class BlockOutcome:
    """Daily results of a whole run."""

    days: tuple[DayResult, ...]
