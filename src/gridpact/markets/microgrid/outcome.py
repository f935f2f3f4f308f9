"""Results of a run that are specific to the microgrid market; lists are by microgrid."""

from dataclasses import dataclass
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from gridpact.core.model import Agreement


@dataclass(frozen=True, slots=True)
class MicrogridSlot:
    """One slot after delivery; money in nano-currency."""

    refused: str
    """Reason why the slot was not cleared; empty if it was."""
    agreements: tuple[Agreement, ...]
    """Each microgrid's agreement; empty if the slot was not cleared."""
    window_surplus_nano: int
    """Planned total gain from trade over the window."""
    first_surplus_nano: int
    """This slot's part of the gain; negative if storage shifts it to later slots."""
    content_uwh: tuple[int, ...]
    """Content of each storage after the slot."""
    sent_wh: tuple[int, ...]
    """Energy delivered to other microgrids; from scenario version 2 on, also by sharing."""
    received_wh: tuple[int, ...]
    missing_wh: tuple[int, ...]
    """Energy sold but not delivered."""
    penalty_nano: tuple[int, ...]
    """Compensation paid for undelivered energy."""
    transfer_nano: tuple[int, ...]
    """Payment for the energy exchanged with other microgrids; positive if received."""
    cost_nano: tuple[int, ...]
    """Realised cost: green-energy shortage, turbine, grid, fees, transfers and penalties."""
    solver: str = ""
    """The party that solved and signed the clearing; empty without one."""
    passed_over: tuple[tuple[str, str], ...] = ()
    """Validators that failed to deliver the clearing in their turn, each with the reason."""


@dataclass(frozen=True, slots=True)
class MicrogridOutcome:
    """Slot results and stand-alone costs of a whole run."""

    slots: tuple[MicrogridSlot, ...]
    """One result per slot of the run."""
    alone_cost_nano: tuple[tuple[int, ...], ...]
    """Cost by slot and microgrid in the paired run without a market."""
