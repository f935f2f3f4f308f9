"""What of the bills rests on readings that were not measured.

Corrections are over when bills are added up, so only what stayed an estimate to the end counts.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from gridpact.core.model import Estimated, LineKind, Quality

if TYPE_CHECKING:
    from collections.abc import Sequence

    from gridpact.core.model import BillLine, Profiles, SlotResult

METERED = frozenset({LineKind.PURCHASE, LineKind.SALE, LineKind.GRID_IMPORT, LineKind.GRID_EXPORT})
"""Kinds whose energy follows from meters; a fee has the energy of its purchase."""


class Estimates:
    """Adds up, bill by bill, the energy that estimated readings decided."""

    def __init__(self, profiles: Profiles, slots: Sequence[SlotResult]) -> None:
        self._own = profiles.quality[:, profiles.history :] != Quality.MEASURED
        anybody = self._own.any(axis=0)
        # Members who share by meter divide one sum: one wrong reading changes everybody's part.
        self._moves_all = [
            bool(some) and slot.shared is not None and slot.shared.shared_wh > 0
            for some, slot in zip(anybody, slots, strict=True)
        ]
        self.of_bills: dict[tuple[str, str], Estimated] = {}
        """By participant and day; only bills in which something is estimated."""

    def add(self, participant: str, row: int, index: int, day: str, line: BillLine) -> None:
        """Take a line of a bill or of its credit note into account.

        A line that takes another back counts against it.
        """
        own = bool(self._own[row, index])
        if line.kind not in METERED or not (own or self._moves_all[index]):
            return
        found = self.of_bills.setdefault((participant, day), Estimated())
        energies, starts = (
            (found.own_wh, found.own_slots) if own else (found.others_wh, found.others_slots)
        )
        starts.add(line.slot_start_s)
        energy_wh = -line.energy_wh if line.correction < 0 else line.energy_wh
        energies[line.kind] = energies.get(line.kind, 0) + energy_wh
