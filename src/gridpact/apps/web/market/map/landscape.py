"""Invented fields, woods and a stream, which fill the space that the streets leave."""

import cmath
from random import Random
from typing import NamedTuple

from gridpact.apps.web.market.map.canvas import Canvas, write_path
from gridpact.apps.web.market.map.layout import Road

PIXELS_PER_FIELD = 80_000
PIXELS_PER_WOOD = 30_000
FURROWS = 9
TRIES = 60


class Landscape(NamedTuple):
    """SVG paths of the background."""

    water: str
    fields: str
    furrows: str
    trees: str


def invent_landscape(occupied: Canvas) -> Landscape:
    """Return a landscape that keeps clear of everything on a canvas, the same one every time."""
    canvas, rng = occupied.copy(), Random(1)
    area = canvas.size.real * canvas.size.imag
    water = _add_stream(canvas, rng)
    fields, furrows, trees = [], [], []
    for _ in range(round(area / PIXELS_PER_FIELD)):
        size = complex(rng.uniform(70, 130), rng.uniform(44, 76))
        if (centre := _find_clearing(canvas, size + 24 + 24j, rng)) is not None:
            tilt = cmath.rect(0.5, rng.uniform(-0.16, 0.16))
            a, b, c, d = (
                centre + tilt * complex(x * size.real * rng.uniform(0.8, 1), y * size.imag)
                for x, y in ((-1, -1), (1, -1), (1, 1), (-1, 1))
            )
            fields.append(write_path([a, b, c, d]) + "z")
            steps = (index / FURROWS for index in range(1, FURROWS))
            furrows += [write_path([a + (b - a) * step, d + (c - d) * step]) for step in steps]
    open_land = canvas.copy()
    for _ in range(round(area / PIXELS_PER_WOOD)):
        if (centre := _find_clearing(canvas, 48 + 42j, rng)) is not None:
            for _ in range(rng.randint(8, 30)):
                tree, radius = (
                    centre + complex(rng.gauss(0, 16), rng.gauss(0, 11)),
                    rng.randint(4, 8),
                )
                if not open_land.measure(tree, 18 + 18j, may_leave=True):
                    arc = f"a{radius},{radius} 0 1 0 "
                    start = write_path([tree - radius])
                    trees.append(f"{start}{arc}{2 * radius},0{arc}{-2 * radius},0")
    return Landscape(water, "".join(fields), "".join(furrows), "".join(trees))


def _find_clearing(canvas: Canvas, size: complex, rng: Random) -> complex | None:
    for _ in range(TRIES):
        centre = complex(rng.uniform(0, canvas.size.real), rng.uniform(0, canvas.size.imag))
        if not canvas.measure(centre, size, may_leave=True):
            canvas.occupy([centre], size)
            return centre
    return None


def _add_stream(canvas: Canvas, rng: Random) -> str:
    """Draw the longest random stream that crosses no street; return its SVG path, or ""."""
    width, height = canvas.size.real, canvas.size.imag
    streams = []
    for _ in range(3 * TRIES):
        y, bow = rng.choice(((-14, 1), (height + 14, -1)))
        start, end = sorted(rng.uniform(-0.1, 1.1) * width for _ in range(2))
        streams.append(Road(complex(start, y), complex(end, y), bow * rng.uniform(0.18, 0.3), 0.07))
    for stream in sorted(streams, key=lambda stream: -stream.length):
        points = stream.sample()
        is_clear = not any(canvas.measure(point, 26 + 26j, may_leave=True) for point in points)
        if stream.length > 160 and is_clear:
            canvas.occupy(points, 16 + 16j)
            return write_path(points)
    return ""
