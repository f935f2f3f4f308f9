"""A chart with two axes that fits any width.

Horizontal positions are percentages and vertical ones are pixels, so the chart stretches while its
text keeps its size.
"""

from __future__ import annotations

import math
from collections.abc import Iterable, Sequence
from dataclasses import dataclass, field
from decimal import Decimal
from typing import Literal, NamedTuple

Anchor = Literal["start", "middle", "end"]
Point = tuple[float, float]


class Mark(NamedTuple):
    """A drawn element; `kind` selects its macro."""

    kind: Literal["bar", "path", "guide", "point", "label", "pill"]
    attributes: dict[str, object]
    text: str = ""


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
    """Values of the horizontal rules; the first and the last bound the vertical axis."""
    x_ticks: Sequence[tuple[float, str]] = ()
    height: int = 180
    """Height of the area between the first and the last rule, in pixels."""
    is_mirrored: bool = False
    """Whether values below zero are a second direction, labelled without a minus sign."""
    marks: list[Mark] = field(default_factory=list)

    def scale_x(self, x: float) -> float:
        """Return a horizontal position in percent."""
        low, high = self.x_range
        return round(100 * (x - low) / (high - low), 2)

    def scale_y(self, y: float | Decimal) -> float:
        """Return a vertical position in pixels from the top."""
        low, high = float(self.y_ticks[0]), float(self.y_ticks[-1])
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
        x, y, width = self.scale_x(point[0]), self.scale_y(point[1]), 7 * len(text) + 14
        # The label moves inwards as the point nears an edge, so that it stays inside the chart.
        shift = 0.5 if 25 <= x <= 75 else x / 100
        place = {"x": f"{x}%", "y": y - 32, "left": -round(width * shift), "width": width}
        self.marks.append(Mark("pill", place, text))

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
        place = {"x": f"{x}%", "dx": offset[0], "y": y, "text-anchor": anchor}
        self.marks.append(Mark("label", {"class": style, **place}, text))
