"""Random request intervals, which keep members from all requesting at the same time."""

from random import Random


class RequestSchedule:
    """The gates at which one member requests energy, separated by random intervals.

    An interval that goes beyond its slot delays the member's first request in the next one, which
    then covers that slot from its start.

    Source: [CESDT23], (14). Ours: the uniform distribution of the intervals, which last 5 to 60
    minutes with 12 gates in a slot of an hour.
    """

    def __init__(self, seed: int, participant_id: str, gates: int) -> None:
        self._random = Random(f"{seed}/{participant_id}/turns")
        self._gates = gates
        self._next = self._random.randrange(gates)
        self._covered = 0

    def part_wh(self, gate: int, slot_wh: int) -> int:
        """Return the energy that the member requests at a gate, given its demand in the slot.

        Call it for each gate in order. The parts of a slot sum to the demand, because each is the
        difference of two cumulative sums that are rounded down.
        """
        if gate == 0:
            self._covered = 0
        part_wh = 0
        if gate >= self._next:
            self._next = gate + self._random.randint(1, self._gates)
            until = min(self._next, self._gates)
            part_wh = slot_wh * until // self._gates - slot_wh * self._covered // self._gates
            self._covered = until
        if gate == self._gates - 1:
            self._next -= self._gates
        return part_wh
