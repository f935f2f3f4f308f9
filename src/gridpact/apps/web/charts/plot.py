"""A chart with two axes that fits any width.

Horizontal positions are percentages and vertical ones are pixels, so the chart stretches while its
text keeps its size. `labels.py` keeps the texts apart.
"""

import math
from collections.abc import Callable, Iterable, Sequence
from dataclasses import dataclass, field
from decimal import Decimal
from typing import Literal, NamedTuple

from gridpact.apps.web.charts.labels import (
    GUTTER_PX,
    MARGIN_PX,
    WIDE_GUTTER_PX,
    Anchor,
    Board,
    Box,
    Placement,
    estimate_width,
    hide_if_wider,
    measure_text,
)

Point = tuple[float, float]
_PILL_MOVES = ((0, 0), (0, 42), (0, -16), (0, 58), (0, -32))
"""Above the point or below it, and then further away."""
_CAPTION_MOVES = ((0, 0), (0, 14), (0, -14))
_VALUE_MOVES = ((0, 0), (4, 0), (-4, 0), (0, -5))
"""A value stays at its bar, or it would seem to belong to the next one."""
_ICON_PX = 15


class Mark(NamedTuple):
    """A drawn element; `kind` selects its macro."""

    kind: Literal["bar", "path", "guide", "point", "icon", "label", "pill"]
    attributes: dict[str, object]
    text: str = ""
    box: Box | None = None
    """The area of a label or a pill."""


class Layout(NamedTuple):
    """The texts of a chart with their places."""

    classes: str
    """Classes that make room for long values on the left, and for labels above the chart."""
    y_ticks: list[tuple[float, str]]
    x_ticks: list[tuple[float, str, Anchor, str]]
    """The position, text, anchor and classes of each label."""
    labels: list[tuple[Mark, Placement]]


def choose_ticks(low: float, high: float, intervals: int = 4) -> list[Decimal]:
    """Return round, evenly spaced values that cover a range in about `intervals` steps.

    >>> [f"{tick:f}" for tick in choose_ticks(-0.4, 1.3)]
    ['-0.5', '0.0', '0.5', '1.0', '1.5']
    """
    high = high if high > low else low + 1
    rough = (high - low) / intervals
    unit = Decimal(10) ** math.floor(math.log10(rough))
    step = next(factor * unit for factor in (1, 2, 5, 10) if factor * unit >= Decimal(f"{rough:g}"))
    first, last = math.floor(Decimal(str(low)) / step), math.ceil(Decimal(str(high)) / step)
    return [index * step for index in range(first, last + 1)]


@dataclass(slots=True)
class Plot:
    """Marks in data coordinates. Styles are class names of `app.css`, such as `f-community`."""

    description: str
    """Text alternative that states what the chart shows, with its main values."""
    unit: str
    x_range: tuple[float, float]
    y_ticks: Sequence[Decimal]
    """Values of the horizontal rules; by default, the outer two bound the vertical axis."""
    x_ticks: Sequence[tuple[float, str]] = ()
    height: int = 180
    """Height of the area that the vertical axis spans, in pixels."""
    is_mirrored: bool = False
    """Whether values below zero are a second direction, labelled without a minus sign."""
    y_range: tuple[float, float] | None = None
    """Bounds of the vertical axis, for a chart that needs room beyond its rules."""
    y_suffix: str = ""
    """Text after each value of the vertical axis, such as a percent sign."""
    marks: list[Mark] = field(default_factory=list)

    def scale_x(self, x: float) -> float:
        """Return a horizontal position in percent."""
        low, high = self.x_range
        return round(100 * (x - low) / (high - low), 2)

    def scale_y(self, y: float | Decimal) -> float:
        """Return a vertical position in pixels from the top."""
        low, high = self.y_range or (float(self.y_ticks[0]), float(self.y_ticks[-1]))
        return round(self.height * (high - float(y)) / (high - low), 1)

    def add_bar(self, x: Point, y: Point, style: str, title: str = "") -> None:
        """Add a rectangle that spans two ranges; `title` is its tooltip."""
        left, right = map(self.scale_x, x)
        top, bottom = sorted(map(self.scale_y, y))
        size = {"width": f"{right - left:.2f}%", "height": f"{bottom - top:.1f}"}
        self.marks.append(Mark("bar", {"class": style, "x": f"{left}%", "y": top, **size}, title))

    def add_stack(
        self, x: float, parts: Iterable[tuple[float, str]], title: str = "", width: float = 0.8
    ) -> None:
        """Add a bar of (value, style) parts, centred on `x`. Negative parts stack downwards."""
        ends = {True: 0.0, False: 0.0}
        for value, style in parts:
            if value:
                start = ends[value > 0]
                ends[value > 0] += value
                self.add_bar((x - width / 2, x + width / 2), (start, start + value), style, title)

    def add_band(self, x: Point, y: Point, colour: str, text: str, icon: str = "") -> None:
        """Add a bar in a colour such as `community`, with its icon or else its text if it fits."""
        self.add_bar(x, y, f"f-{colour}", text)
        room, centre = self.scale_x(x[1]) - self.scale_x(x[0]), (sum(x) / 2, sum(y) / 2)
        if icon:
            place = {"x": f"{self.scale_x(centre[0])}%", "y": self.scale_y(centre[1])}
            classes = f"glyph on-{colour} {hide_if_wider(_ICON_PX, room)}"
            self.marks.append(Mark("icon", {"class": classes, **place}, icon))
        else:
            hidden = hide_if_wider(estimate_width(text, is_bold=True), room)
            self.add_label(centre, text, f"on-{colour} {hidden}", offset=(0, 4))

    def add_path(self, points: Iterable[Point], style: str) -> None:
        """Add a line through points, or with a fill style the area that they enclose."""
        if steps := " ".join(f"{self.scale_x(x)},{self.scale_y(y)}" for x, y in points):
            self.marks.append(Mark("path", {"class": style, "d": f"M{steps}"}))

    def add_guide(self, start: Point, end: Point) -> None:
        """Add a dotted line, such as the mark of the current time."""
        ends = {"x1": f"{self.scale_x(start[0])}%", "x2": f"{self.scale_x(end[0])}%"}
        heights = {"y1": self.scale_y(start[1]), "y2": self.scale_y(end[1])}
        self.marks.append(Mark("guide", {"class": "guide", **ends, **heights}))

    def add_point(self, point: Point, text: str = "") -> None:
        """Add a dot, with its value in a dark label above it."""
        x, y = self.scale_x(point[0]), self.scale_y(point[1])
        self.marks.append(Mark("point", {"class": "point", "cx": f"{x}%", "cy": y, "r": 5}))
        if text:
            self.add_pill(point, text)

    def add_pill(self, point: Point, text: str) -> None:
        """Add a dark label above a point."""
        x, y = self.scale_x(point[0]), self.scale_y(point[1])
        width = round(estimate_width(text, is_bold=True)) + 12
        # The label moves inwards as the point nears an edge, so that it stays inside the chart.
        left = -round(width * (0.5 if 40 <= x <= 60 else x / 100))
        place = {"x": f"{x}%", "y": y - 32, "left": left, "width": width}
        box = Box(x, left, left + width, y - 32, y - 10)
        self.marks.append(Mark("pill", place, text, box))

    def add_label(
        self,
        point: Point,
        text: str,
        style: str = "tag",
        anchor: Anchor = "middle",
        offset: tuple[int, int] = (0, -5),
    ) -> None:
        """Add text near a point; `offset` moves it right and down, in pixels."""
        x, y = self.scale_x(point[0]), self.scale_y(point[1]) + offset[1]
        place = {"x": f"{x}%", "dx": offset[0], "y": y, "anchor": anchor}
        is_bold = any(name == "tag" or name.startswith("on-") for name in style.split())
        box = measure_text(x, y, text, anchor, is_bold=is_bold).shift(offset[0], 0)
        self.marks.append(Mark("label", {"class": style, **place}, text, box))

    def lay_out(self, format_number: Callable[[Decimal], str]) -> Layout:
        """Place all texts: first the axes' labels, then captions, pills and the values of bars."""
        values = (abs(tick) if self.is_mirrored else tick for tick in self.y_ticks)
        y_ticks = [
            (self.scale_y(tick), format_number(value) + self.y_suffix)
            for tick, value in zip(self.y_ticks, values, strict=True)
        ]
        fixed = [measure_text(0, y + 4, text, "end").shift(-7, 0) for y, text in y_ticks]
        is_wide = any(box.left < -GUTTER_PX - MARGIN_PX / 2 for box in fixed)
        gutter_px = WIDE_GUTTER_PX if is_wide else GUTTER_PX
        board = Board(gutter_px, self.height + 22, fixed)
        ticks: list[tuple[float, str, Anchor]] = [
            (x := self.scale_x(value), text, "end" if x > 99 else "middle")
            for value, text in self.x_ticks
        ]
        boxes = [measure_text(x, self.height + 18, text, anchor) for x, text, anchor in ticks]
        x_ticks = [(*tick, off) for tick, off in zip(ticks, board.place_ticks(boxes), strict=True)]
        labels = [
            (mark, board.place(mark.box, moves))
            for moves in (_CAPTION_MOVES, _PILL_MOVES, _VALUE_MOVES)
            for mark in self.marks
            if mark.box and _get_moves(mark) is moves
        ]
        unit = Box(0, -gutter_px, estimate_width(self.unit) - gutter_px, -44, -12)
        classes = {"wide": is_wide, "raised": board.touches(unit)}
        return Layout(" ".join(filter(classes.get, classes)), y_ticks, x_ticks, labels)


def _get_moves(mark: Mark) -> Sequence[tuple[int, int]]:
    if mark.kind == "pill":
        return _PILL_MOVES
    return _VALUE_MOVES if mark.attributes["anchor"] == "middle" else _CAPTION_MOVES
