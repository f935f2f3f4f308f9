"""Billed energy that depends on estimated readings.

Bills are totalled after all corrections, so only readings that were never corrected count.
"""

from typing import TYPE_CHECKING

from gridpact.core.model import Estimated, LineKind, Quality

if TYPE_CHECKING:
    from collections.abc import Sequence

    from gridpact.core.model import BillLine, Profiles, SlotResult

METERED = frozenset({LineKind.PURCHASE, LineKind.SALE, LineKind.GRID_IMPORT, LineKind.GRID_EXPORT})
"""Line kinds whose energy comes from meter readings. A fee repeats the energy of its purchase."""


class Estimates:
    """Accumulates, for each bill, the energy that depends on estimated readings."""

    def __init__(self, profiles: Profiles, slots: Sequence[SlotResult]) -> None:
        self._own = profiles.quality[:, profiles.history :] != Quality.MEASURED
        any_estimated = self._own.any(axis=0)
        # Metered sharing divides a common total, so one estimate affects every member's share.
        self._moves_all = [
            bool(has_estimate) and slot.shared is not None and slot.shared.shared_wh > 0
            for has_estimate, slot in zip(any_estimated, slots, strict=True)
        ]
        self.of_bills: dict[tuple[str, str], Estimated] = {}
        """Estimated energy by (participant, day); bills without estimates are absent."""

    def add(self, participant: str, row: int, index: int, day: str, line: BillLine) -> None:
        """Add a line of a bill or credit note; a reversal line is subtracted."""
        own = bool(self._own[row, index])
        if line.kind not in METERED or not (own or self._moves_all[index]):
            return
        estimated = self.of_bills.setdefault((participant, day), Estimated())
        energies, starts = (
            (estimated.own_wh, estimated.own_slots)
            if own
            else (estimated.others_wh, estimated.others_slots)
        )
        starts.add(line.slot_start_s)
        energy_wh = -line.energy_wh if line.correction < 0 else line.energy_wh
        energies[line.kind] = energies.get(line.kind, 0) + energy_wh
