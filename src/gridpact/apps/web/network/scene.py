"""Geometry of the picture in which the validators stand around the gauge of their votes."""

import math
from collections.abc import Mapping, Sequence
from typing import NamedTuple

from gridpact.apps.web.network.validators import ValidatorSet, ValidatorState

GAP_PX = 3.5
"""Distance between two segments of the gauge."""
Point = tuple[float, float]


class Canvas(NamedTuple):
    """The measures of the picture for one range of screen widths, in pixels."""

    width: int
    height: int
    centre: Point
    inner_radius: int
    outer_radius: int
    places: Mapping[int, Sequence[Point]]
    """For each number of validators that fits, the top centres of the left and middle signs."""
    letters_max: tuple[int, int]
    """Longest name on the two signs beside the gauge, and on the others."""


WIDE = Canvas(
    816,
    440,
    (408, 386),
    124,
    178,
    {
        2: [(178, 170)],
        3: [(128, 240), (408, 84)],
        4: [(104, 290), (258, 110)],
        5: [(98, 310), (178, 142), (408, 84)],
        6: [(98, 335), (128, 165), (318, 90)],
        7: [(88, 345), (88, 180), (246, 104), (408, 80)],
    },
    (14, 14),
)
NARROW = Canvas(
    356,
    288,
    (178, 246),
    66,
    94,
    {
        2: [(70, 84)],
        3: [(60, 104), (178, 54)],
        4: [(39, 222), (84, 76)],
        5: [(39, 222), (60, 96), (178, 50)],
    },
    (8, 14),
)


class Segment(NamedTuple):
    """A validator's part of the gauge, and its place in the landscape."""

    member: ValidatorState
    outline: str
    """SVG path data."""
    middle: Point
    length_px: float
    """Length of the arc through its middle, which decides whether its figure fits."""
    rim: Point
    """The point at which the validator's wire meets it."""
    place: Point | None
    """Top centre of the validator's sign; None if the validators are listed below the picture."""


class Scene(NamedTuple):
    """The picture for one canvas."""

    canvas: Canvas
    segments: list[Segment]
    mark: str
    """SVG path data of the line at the weight that a block needs."""
    mark_label: Point
    has_buildings: bool


def draw_scene(validators: ValidatorSet, labels: Sequence[str], canvas: Canvas) -> Scene:
    """Lay out the voters from left to right, given their names in the reader's language."""
    total, places = validators.total_weight, _choose_places(labels, canvas)
    inner, outer = canvas.inner_radius, canvas.outer_radius
    radius, segments, start = (inner + outer) / 2, [], 0.0
    needed, is_figure_crossed = validators.votes_needed / total, False
    for index, member in enumerate(validators.members):
        end = start + member.weight / total
        middle = (start + end) / 2
        is_figure_crossed |= abs(needed - middle) * math.pi * radius < (outer - inner) / 2
        segment = Segment(
            member,
            _outline_segment(canvas, start, end),
            _locate(canvas, middle, radius),
            (end - start) * math.pi * radius,
            _locate(canvas, middle, outer),
            places[index] if places else None,
        )
        segments.append(segment)
        start = end
    # The mark leaves a gap where it would strike through a validator's figure.
    spans = (
        [(inner - 5, inner + 5), (outer - 5, outer + 18)]
        if is_figure_crossed
        else [(inner - 5, outer + 18)]
    )
    mark = "".join(
        f"M{_format(canvas, needed, first)}L{_format(canvas, needed, last)}"
        for first, last in spans
    )
    return Scene(canvas, segments, mark, _locate(canvas, needed, outer + 20), bool(places))


def _choose_places(labels: Sequence[str], canvas: Canvas) -> list[Point]:
    """Return a place for each sign, or none if they are too many or their names too long."""
    left = canvas.places.get(len(labels), ())
    mirrored = [(canvas.width - x, y) for x, y in reversed(left[: len(labels) // 2])]
    places = [*left, *mirrored]
    gauge_top = canvas.centre[1] - canvas.outer_radius
    beside, above = canvas.letters_max
    fits = all(
        len(label) <= (beside if y > gauge_top else above)
        for label, (_, y) in zip(labels, places, strict=False)
    )
    return places if fits else []


def _outline_segment(canvas: Canvas, start: float, end: float) -> str:
    inner, outer = canvas.inner_radius, canvas.outer_radius
    gap = min(GAP_PX / 2 / (math.pi * outer), (end - start) / 4)
    start, end = start + gap, end - gap
    return (
        f"M{_format(canvas, start, outer)}A{outer} {outer} 0 0 1 {_format(canvas, end, outer)}"
        f"L{_format(canvas, end, inner)}A{inner} {inner} 0 0 0 {_format(canvas, start, inner)}z"
    )


def _locate(canvas: Canvas, share: float, radius: float) -> Point:
    """Return the point of the half circle at a share of all votes."""
    (x, y), angle = canvas.centre, math.pi * share
    return round(x - radius * math.cos(angle), 1), round(y - radius * math.sin(angle), 1)


def _format(canvas: Canvas, share: float, radius: float) -> str:
    return "{} {}".format(*_locate(canvas, share, radius))
