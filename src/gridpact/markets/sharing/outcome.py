"""Results of a run that are specific to energy sharing."""

from dataclasses import dataclass
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from gridpact.core.quantize import FloatArray


@dataclass(frozen=True, slots=True, eq=False)
class SharingOutcome:
    """Shared energy of a whole run, by participant in the scenario's order."""

    given_wh: FloatArray
    """Energy from each row member to each column member, shape (members, members).

    Meters cannot trace the origin of energy, so pooled energy is attributed to all plants pro rata.
    """
    surplus_wh: tuple[int, ...]
    """Each member's feed-in that was not allocated within the community."""
    slots: int
    """Number of slots in which energy was shared."""
