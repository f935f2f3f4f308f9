"""What reports show of all order books of a run: the fullest one, and sums by gate."""

from __future__ import annotations

from dataclasses import replace

import msgspec

from gridpact.core.model import Book, Gate, PlacedOrder, Slot, SlotState


class BookSums:
    """Keeps the book of the gate with the most traded energy, then the most orders."""

    def __init__(self, gates: int) -> None:
        self._sums = [Gate(0, 0, 0, 0)] * gates
        self._before: SlotState | None = None
        """The slot's public state after its gate before."""
        self._fullest = (-1, -1)
        self._book: Book | None = None

    def add(self, slot: Slot, gate: int, placed: tuple[PlacedOrder, ...], after: SlotState) -> None:
        """Count a gate, given its orders and the slot's public state once it was cleared."""
        alone = after if gate == 0 or self._before is None else _less(after, self._before)
        self._before = after
        sums = self._sums[gate]
        self._sums[gate] = Gate(
            sums.orders + alone.orders,
            sums.trades + alone.trades,
            sums.traded_wh + alone.traded_wh,
            sums.turnover_nano + alone.turnover_nano,
        )
        fullness = (alone.traded_wh, len(placed))
        if placed and fullness > self._fullest:
            self._fullest = fullness
            self._book = Book(slot, placed, alone)

    def outcome(self) -> Book | None:
        """Return the fullest book with the sums of all gates; None when nobody ordered."""
        if self._book is None or len(self._sums) == 1:
            return self._book
        return replace(self._book, gates=tuple(self._sums))


def _less(after: SlotState, before: SlotState) -> SlotState:
    """Return a slot's state with the totals of its last gate alone."""
    return msgspec.structs.replace(
        after,
        orders=after.orders - before.orders,
        trades=after.trades - before.trades,
        traded_wh=after.traded_wh - before.traded_wh,
        second_stage_wh=after.second_stage_wh - before.second_stage_wh,
        turnover_nano=after.turnover_nano - before.turnover_nano,
    )
