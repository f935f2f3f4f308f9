"""Deterministic layout of a tree of streets in a frame. Points are complex numbers, in pixels.

Grid models have no coordinates that suit a map: most have none, and SimBench's are schematic.
The dead ends are therefore pinned to the frame's edge in depth-first order, and each junction lies
at the weighted mean of its neighbours. The straight form of such a drawing has no crossings
(Tutte 1963, "How to draw a graph"). A seeded search moves the pins until homes have the most room.
"""

import cmath
import math
from collections.abc import Sequence
from itertools import combinations
from random import Random
from typing import NamedTuple

from gridpact.apps.web.market.map.streets import Segment

SEARCH_STEPS = 500
ROTATIONS = 24
MARGIN = 38
"""Distance between a dead end and the frame's edge, which leaves room for its homes."""
HOME_SPACING_MAX = 36
"""Street length per home beyond which a dead end stops short of the edge."""


class Road(NamedTuple):
    """A gently bent line; positions along it run from 0 to 1."""

    start: complex
    end: complex
    bow: float = 0
    wave: float = 0

    @property
    def length(self) -> float:
        """The distance between both ends."""
        return abs(self.end - self.start)

    def locate(self, position: float) -> complex:
        """Return the point at a position."""
        angle = math.pi * position
        aside = self.bow * math.sin(angle) + self.wave * math.sin(2 * angle)
        return self.start + (self.end - self.start) * complex(position, aside)

    def find_heading(self, position: float) -> complex:
        """Return the unit vector along the road at a position."""
        step = self.locate(position + 0.01) - self.locate(position - 0.01)
        return cmath.rect(1, cmath.phase(step))

    def sample(self, first: float = 0, last: float = 1, step: float = 8) -> list[complex]:
        """Return points between two positions, about `step` pixels apart."""
        count = max(1, round(self.length * (last - first) / step))
        return [self.locate(first + (last - first) * index / count) for index in range(count + 1)]


def lay_out(segments: Sequence[Segment], size: complex) -> list[Road]:
    """Return the road of each segment, in a frame whose far corner is `size`."""
    parents = {segment.parent for segment in segments}
    dead_ends = [index for index in range(len(segments)) if index not in parents]
    rng = Random(len(segments))

    def draw(turns: list[float]) -> list[Road]:
        pins = {index: _pin(turn, size) for index, turn in zip(dead_ends, turns, strict=True)}
        return _balance(segments, pins, size)

    def rate(turns: list[float]) -> float:
        return _measure_crowding(segments, draw(turns))

    even = [index / len(dead_ends) for index in range(len(dead_ends))]
    turns = min(([turn + k / ROTATIONS for turn in even] for k in range(ROTATIONS)), key=rate)
    crowding = rate(turns)
    for _ in range(SEARCH_STEPS):
        index = rng.randrange(len(turns))
        around = [turns[-1] - 1, *turns, turns[0] + 1]
        # A pin stays between its neighbours, or streets would cross.
        moved = (
            turns[index] + (around[index + rng.choice((0, 2))] - turns[index]) * rng.random() / 4
        )
        candidate = [*turns[:index], moved, *turns[index + 1 :]]
        if (rating := rate(candidate)) < crowding:
            turns, crowding = candidate, rating

    bend = min(1.0, 10 / len(dead_ends)) ** 2  # Streets that lie close together must be straighter.
    roads = []
    for index, (segment, road) in enumerate(zip(segments, draw(turns), strict=True)):
        end = road.end
        if index in dead_ends and road.length:
            reach = max(70, HOME_SPACING_MAX * segment.length) / road.length
            end = road.start + (road.end - road.start) * min(1, reach)
        bow, wave = rng.choice((-1, 1)) * rng.uniform(0.04, 0.09), rng.uniform(0.03, 0.05)
        bent = [Road(road.start, end, sign * bend * bow, bend * wave) for sign in (1, -1)]
        roads.append(next((road for road in bent if _is_inside(road, size)), Road(road.start, end)))
    return roads


def _pin(turn: float, size: complex) -> complex:
    """Return a point on a rounded rectangle just inside the frame."""
    unit = cmath.rect(1, math.tau * turn)
    unit /= (unit.real**6 + unit.imag**6) ** (1 / 6)
    return size / 2 + complex(
        unit.real * (size.real / 2 - MARGIN), unit.imag * (size.imag / 2 - MARGIN)
    )


def _balance(segments: Sequence[Segment], pins: dict[int, complex], size: complex) -> list[Road]:
    """Treat segments as springs, and solve for the junctions by elimination from the dead ends."""
    # The last entry is the substation. A single street needs a counterweight to be stretched.
    stiffness, pull = [0.0] * (len(segments) + 1), [0j] * (len(segments) + 1)
    feeders = [segment for segment in segments if segment.parent < 0]
    if len(feeders) == 1:
        stiffness[-1], pull[-1] = 10, 10 * complex(size.real / 6, size.imag / 2)
    for index, segment in reversed(list(enumerate(segments))):
        is_pinned = index in pins
        target = pins[index] if is_pinned else pull[index] / stiffness[index]
        in_series = 1 / (segment.length + 2 + (0 if is_pinned else 1 / stiffness[index]))
        stiffness[segment.parent] += in_series
        pull[segment.parent] += in_series * target
    roads: list[Road] = []
    for index, segment in enumerate(segments):
        start = pull[-1] / stiffness[-1] if segment.parent < 0 else roads[segment.parent].end
        own = 1 / (segment.length + 2)
        end = pins.get(index, (own * start + pull[index]) / (own + stiffness[index]))
        roads.append(Road(start, end))
    return roads


def _measure_crowding(segments: Sequence[Segment], roads: Sequence[Road]) -> float:
    """Return a cost that grows as homes, and streets, come closer to each other."""
    homes = sum(
        (segment.length + 2) ** 3 / (road.length + 1) ** 2
        for segment, road in zip(segments, roads, strict=True)
    )
    points = [(road.start + 2 * road.end) / 3 for road in roads]
    closeness = sum(1 / (abs(first - second) + 1) ** 2 for first, second in combinations(points, 2))
    return homes + 500 * closeness


def _is_inside(road: Road, size: complex) -> bool:
    edge = MARGIN - 8
    return all(
        edge <= point.real <= size.real - edge and edge <= point.imag <= size.imag - edge
        for point in road.sample()
    )
