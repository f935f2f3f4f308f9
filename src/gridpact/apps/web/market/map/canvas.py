"""A raster of the occupied parts of a map, for placing labels and landscape where there is room."""

import cmath
import math
from collections.abc import Iterable
from dataclasses import dataclass
from typing import TYPE_CHECKING, NamedTuple

import numpy as np

if TYPE_CHECKING:
    from gridpact.core.model.grid import FloatArray

CELL = 3
"""Edge of a raster cell, in pixels."""
TEXT = 1e6
"""Cost of covering a cell that has text; it is high enough to rule such a position out."""
LINE_HEIGHT = 15
NAME_LENGTH_MAX = 22


class Label(NamedTuple):
    """A box with lines of text, whose last line is its value."""

    lines: tuple[str, ...]
    centre: complex
    size: complex
    anchor: complex
    """The point that the label describes."""
    style: str


@dataclass(slots=True)
class Canvas:
    """The cost of covering each part of a frame."""

    size: complex
    costs: FloatArray

    @classmethod
    def create(cls, size: complex) -> Canvas:
        """Return an empty canvas."""
        return cls(size, np.zeros((int(size.imag / CELL) + 1, int(size.real / CELL) + 1)))

    def copy(self) -> Canvas:
        """Return a canvas that can be changed independently."""
        return Canvas(self.size, self.costs.copy())

    def occupy(self, points: Iterable[complex], size: complex, cost: float = 1) -> None:
        """Mark a box around each point."""
        for point in points:
            cells = self._select(point, size)
            np.maximum(cells, cost, out=cells)

    def measure(self, centre: complex, size: complex, *, may_leave: bool = False) -> float:
        """Return the cost of covering a box.

        Crossing the frame costs `TEXT`, unless `may_leave`.
        """
        near, far = centre - size / 2, self.size - centre - size / 2
        if not may_leave and min(near.real, near.imag, far.real, far.imag) < 2:
            return TEXT
        return float(self._select(centre, size).sum())

    def place(
        self, anchor: complex, lines: tuple[str, ...], style: str = "", *, may_cover: bool = False
    ) -> Label | None:
        """Occupy the best spot near a point with a label; None if it would cover other text."""
        size = complex(max(map(estimate_width, lines)) + 14, LINE_HEIGHT * len(lines) + 7)
        # The end of a line may carry its own label, if the label covers no other text.
        is_centred = may_cover and self.measure(anchor, size) < TEXT
        candidates = [(0.0, anchor)] if is_centred else []
        for gap in range(14, 90, 14):
            for step in range(16):
                unit = cmath.rect(1, math.tau * step / 16)
                # The distance from a box's centre to its edge, in this direction.
                reach = 0.5 / max(abs(unit.real) / size.real, abs(unit.imag) / size.imag)
                centre = anchor + unit * (gap + reach)
                candidates.append((self.measure(centre, size) + gap, centre))
        cost, centre = min(candidates, key=lambda candidate: candidate[0])
        if cost >= TEXT:
            return None
        self.occupy([centre], size + 4 + 4j, TEXT)
        return Label(lines, centre, size, anchor, style)

    def _select(self, centre: complex, size: complex) -> FloatArray:
        near, far = (centre - size / 2) / CELL, (centre + size / 2) / CELL
        rows = slice(max(0, int(near.imag)), max(0, int(far.imag) + 1))
        return self.costs[rows, max(0, int(near.real)) : max(0, int(far.real) + 1)]


def estimate_width(text: str) -> float:
    """Return the approximate width of a text in the map's font, in pixels."""
    narrow = sum(letter in " \N{NO-BREAK SPACE}.,fijlrt" for letter in text)
    wide = sum(letter in "%MWmw" or letter > "\u2dff" for letter in text)
    return 7.3 * len(text) - 3.4 * narrow + 4 * wide


def shorten(name: str) -> str:
    """Cut a name to the length that a label can hold."""
    return name if len(name) <= NAME_LENGTH_MAX else f"{name[: NAME_LENGTH_MAX - 1]}…"


def write_path(points: Iterable[complex]) -> str:
    """Return the SVG path through points.

    >>> write_path([1 + 2j, 3.14 + 0j])
    'M1,2 3.1,0'
    """
    return "M" + " ".join(f"{round(p.real, 1):g},{round(p.imag, 1):g}" for p in points)
