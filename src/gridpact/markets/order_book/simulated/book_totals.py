"""Order-book statistics of a run for reports: the busiest book and the totals by gate."""

from dataclasses import replace

import msgspec

from gridpact.core.model import Book, Gate, PlacedOrder, Slot, SlotState


class BookSums:
    """Totals by gate, and the book with the most traded energy (ties go to the most orders)."""

    def __init__(self, gates: int) -> None:
        self._sums = [Gate(0, 0, 0, 0)] * gates
        self._before: SlotState | None = None
        """Public state of the slot after the previous gate."""
        self._fullest = (-1, -1)
        self._book: Book | None = None

    def add(self, slot: Slot, gate: int, placed: tuple[PlacedOrder, ...], after: SlotState) -> None:
        """Record a gate from its orders and the slot's public state after clearing."""
        increment = (
            after if gate == 0 or self._before is None else _subtract_totals(after, self._before)
        )
        self._before = after
        sums = self._sums[gate]
        self._sums[gate] = Gate(
            sums.orders + increment.orders,
            sums.trades + increment.trades,
            sums.traded_wh + increment.traded_wh,
            sums.turnover_nano + increment.turnover_nano,
        )
        fullness = (increment.traded_wh, len(placed))
        if placed and fullness > self._fullest:
            self._fullest = fullness
            self._book = Book(slot, placed, increment)

    def outcome(self) -> Book | None:
        """Return the busiest book with the totals of all gates, or None if there were no orders."""
        if self._book is None or len(self._sums) == 1:
            return self._book
        return replace(self._book, gates=tuple(self._sums))


def _subtract_totals(after: SlotState, before: SlotState) -> SlotState:
    """Return the slot state with the totals of its last gate only."""
    return msgspec.structs.replace(
        after,
        orders=after.orders - before.orders,
        trades=after.trades - before.trades,
        traded_wh=after.traded_wh - before.traded_wh,
        second_stage_wh=after.second_stage_wh - before.second_stage_wh,
        turnover_nano=after.turnover_nano - before.turnover_nano,
    )
