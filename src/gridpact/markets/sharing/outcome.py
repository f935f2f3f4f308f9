"""What a run of a community came to beyond what every market has."""

from __future__ import annotations

from dataclasses import dataclass
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from gridpact.core.quantize import FloatArray


@dataclass(frozen=True, slots=True, eq=False)
class SharingOutcome:
    """A whole run, by participant in the scenario's order."""

    given_wh: FloatArray
    """Shape (members, members): what each row gave to each column. A meter cannot tell where its
    energy is from, so who gets a part of a mixture gets that part of all that is in it."""
    surplus_wh: tuple[int, ...]
    """What each fed in and nobody in the community got."""
    slots: int
    """In which something was shared."""
