"""Placement of a chart's labels, so that none covers another at any width.

The server does not know how wide a chart will be. It therefore solves the placement for a few
ranges of widths, and `charts.css` hides each label in the ranges in which it has no room.
"""

from collections.abc import Sequence
from itertools import pairwise
from typing import Literal, NamedTuple

Anchor = Literal["start", "middle", "end"]

RANGES = tuple(pairwise((180, 220, 260, 300, 360, 440, 560, 760, 1300)))
"""Ranges of the width between a chart's axes, in pixels. `charts.css` has the same limits."""
MARGIN_PX = 10
"""Distance by which text may extend beyond a chart, into the padding of its card."""
GUTTER_PX, WIDE_GUTTER_PX = 36, 56
"""Space for the values of the vertical axis."""
_GAP_PX = 3
_ASCENT_PX, _DESCENT_PX = 10, 3
_NARROW, _WIDE = " .,:;'()/-·fijlrtI\N{NO-BREAK SPACE}\N{NARROW NO-BREAK SPACE}", "%mwMW"


class Box(NamedTuple):
    """The area of a label: pixels around a horizontal position, which is in percent."""

    x: float
    left: float
    right: float
    top: float
    bottom: float

    def shift(self, dx: float, dy: float) -> Box:
        """Return the box after a move to the right and down."""
        return Box(self.x, self.left + dx, self.right + dx, self.top + dy, self.bottom + dy)

    def overlaps(self, other: Box, widths: tuple[int, int]) -> bool:
        """Return whether two boxes touch at any width in a range."""
        if self.bottom <= other.top or other.bottom <= self.top:
            return False
        # The distance grows in proportion to the width, so the range's ends bound it.
        distances = [(other.x - self.x) * width / 100 for width in widths]
        is_right = min(distances) + other.left >= self.right + _GAP_PX
        is_left = max(distances) + other.right <= self.left - _GAP_PX
        return not (is_right or is_left)


class Placement(NamedTuple):
    """A label's move in pixels, and the classes that hide it where it has no room."""

    dx: int
    dy: int
    classes: str


def estimate_width(text: str, *, is_bold: bool = False) -> float:
    """Return the width of a text at 11 px in DejaVu Sans, the widest of the usual system fonts."""
    width = sum(
        4.2 if letter in _NARROW else 10.8 if letter in _WIDE else 8.2 if letter.isupper() else 7
        for letter in text
    )
    return width * (1.12 if is_bold else 1)


def measure_text(x: float, y: float, text: str, anchor: Anchor, *, is_bold: bool = False) -> Box:
    """Return the box of a text whose baseline is at `y`."""
    width = estimate_width(text, is_bold=is_bold)
    left = {"start": 0, "middle": -width / 2, "end": -width}[anchor]
    return Box(x, left, left + width, y - _ASCENT_PX, y + _DESCENT_PX)


def hide_if_wider(width_px: float, room_percent: float) -> str:
    """Return the classes that hide an element where a part of the chart is too narrow for it."""
    return " ".join(
        f"off-{index}"
        for index, (width, _) in enumerate(RANGES)
        if width * room_percent / 100 < width_px
    )


class Board:
    """The areas of a chart that its labels have taken so far, in each range of widths."""

    def __init__(self, gutter_px: int, bottom: float, fixed: Sequence[Box]) -> None:
        self._gutter_px, self._bottom = gutter_px, bottom
        self._taken = [list(fixed) for _ in RANGES]

    def place_ticks(self, boxes: Sequence[Box]) -> list[str]:
        """Keep every n-th label of an axis, with the smallest n that fits; return their classes."""
        classes: list[list[str]] = [[] for _ in boxes]
        for index, widths in enumerate(RANGES):
            kept = _thin_out(boxes, widths)
            self._taken[index] += (boxes[number] for number in kept)
            for number in set(range(len(boxes))) - set(kept):
                classes[number].append(f"off-{index}")
        return [" ".join(names) for names in classes]

    def place(self, box: Box, moves: Sequence[tuple[int, int]]) -> Placement:
        """Place a label with the first of the moves that has room in the most ranges."""
        blocked = {move: self._list_blocked(box.shift(*move)) for move in moves}
        move = min(moves, key=lambda move: len(blocked[move]))
        for index, taken in enumerate(self._taken):
            if index not in blocked[move]:
                taken.append(box.shift(*move))
        return Placement(*move, " ".join(f"off-{index}" for index in blocked[move]))

    def touches(self, box: Box) -> bool:
        """Return whether any label overlaps an area at some width."""
        return any(self._is_taken(box, index) for index in range(len(RANGES)))

    def _is_taken(self, box: Box, index: int) -> bool:
        return any(box.overlaps(other, RANGES[index]) for other in self._taken[index])

    def _list_blocked(self, box: Box) -> list[int]:
        return [
            index
            for index, (width, _) in enumerate(RANGES)
            if box.x * width / 100 + box.left < -self._gutter_px
            or box.x * width / 100 + box.right > width + MARGIN_PX
            or box.bottom > self._bottom
            or self._is_taken(box, index)
        ]


def _thin_out(boxes: Sequence[Box], widths: tuple[int, int]) -> list[int]:
    for step in range(1, len(boxes)):
        kept = list(range(0, len(boxes), step))
        if not boxes[-1].right:  # A label that ends with the axis may be its unit.
            kept[-1] = len(boxes) - 1
        if not any(boxes[a].overlaps(boxes[b], widths) for a, b in pairwise(kept)):
            return kept
    return [0] if boxes else []
