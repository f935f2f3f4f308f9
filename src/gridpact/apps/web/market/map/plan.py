"""The parts of a map that stay the same from slot to slot: roads, homes, names and landscape."""

import cmath
import math
from collections import defaultdict
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass
from typing import NamedTuple

from gridpact.apps.web.market.map.canvas import TEXT, Canvas, estimate_width, shorten, write_path
from gridpact.apps.web.market.map.landscape import Landscape, invent_landscape
from gridpact.apps.web.market.map.layout import Road, lay_out
from gridpact.apps.web.market.map.streets import Stop, StreetTree

HOME_SIZE = 16
ROAD_WIDTH = 17
ARROW_SPACING = 85
FEEDER_LABEL = 100 + 40j


class Cable(NamedTuple):
    """The drawn course of a branch, from the substation's side."""

    branch: int | None
    direction: int
    """1 if the course starts at the branch's from-end, otherwise -1."""
    points: list[complex]
    has_arrow: bool


class Site(NamedTuple):
    """The place of a home, and the point on the street at which it is connected."""

    centre: complex
    tap: complex
    road: Road
    position: float


class StreetName(NamedTuple):
    """A name written along a street."""

    text: str
    centre: complex
    degrees: int


@dataclass(frozen=True, slots=True)
class Plan:
    """A map in one frame."""

    canvas: Canvas
    scale: float
    """Size of homes and roads; below 1 where they are crowded."""
    roads: str
    cables: list[Cable]
    station: complex
    feeder: Road
    """The line from the substation to the public grid."""
    sites: dict[str, Site]
    names: list[StreetName]
    landscape: Landscape


def draw_plan(
    tree: StreetTree, size: complex, streets: Mapping[str, str], *, shows_homes: bool
) -> Plan:
    """Lay out a map in a frame.

    Args:
        streets: street name by home, for the names that the map may show.
    """
    roads, canvas = lay_out(tree.segments, size), Canvas.create(size)
    spacing = sum(road.length for road in roads) / sum(part.length for part in tree.segments)
    scale = round(max(0.4, min(1, spacing / 15)), 2)
    station = roads[0].start
    for road in roads:
        canvas.occupy(road.sample(step=3), (1 + 1j) * ROAD_WIDTH * scale / 2, 2)
    canvas.occupy([station], 34 + 34j, TEXT)
    feeder = _lead_out(canvas, station)

    cables, sites, ends = [], dict[str, Site](), dict[Stop, complex]()
    for segment, road in zip(tree.segments, roads, strict=True):
        # Homes keep a distance from junctions, where those of other streets stand.
        lead = min(0.3, (34 if segment.parent < 0 else 14) * scale / (road.length + 1))
        step = (1 - lead) / (segment.length + (0.6 if segment.stops[-1].children else 0))
        arrows = max(1, round(road.length / ARROW_SPACING))
        first, position = 0.0, lead
        for stop in segment.stops:
            for number, home in enumerate(stop.homes, 1):
                side = 1j if len(sites) % 2 else -1j
                sites[home] = _find_site(canvas, road, position + step * number, side, scale)
                canvas.occupy([sites[home].centre] * shows_homes, (1 + 1j) * HOME_SIZE * scale, 3)
            position += step * stop.length
            last = 1 if stop is segment.stops[-1] else position
            has_arrow = round(first * arrows) != round(last * arrows)
            cables.append(Cable(stop.branch, stop.direction, road.sample(first, last), has_arrow))
            first, ends[stop] = last, road.locate(last)
    for start, end, branch in tree.ties:
        tie = Road(ends.get(start, station), ends.get(end, station), 0.12).sample()
        canvas.occupy(tie, 6 + 6j)
        cables.append(Cable(branch, 1, tie, has_arrow=True))

    by_street: dict[str, list[Site]] = defaultdict(list)
    for home, street in streets.items():
        by_street[shorten(street)].append(sites[home])
    names = list(_write_names(canvas, by_street)) if shows_homes else []
    paths = "".join(write_path(road.sample()) for road in roads)
    landscape = invent_landscape(canvas)
    return Plan(canvas, scale, paths, cables, station, feeder, sites, names, landscape)


def _lead_out(canvas: Canvas, station: complex) -> Road:
    """Draw the line to the public grid through the widest gap between streets, upwards if equal."""
    length = min(165, canvas.size.real / 3.2)
    lines = [Road(station, station + cmath.rect(length, math.tau * k / 48)) for k in range(48)]

    def rate(line: Road) -> float:
        boxes = ((0.42, 36 + 36j), (0.65, 50 + 50j), (1, FEEDER_LABEL + 20 + 24j))
        crowding = sum(canvas.measure(line.locate(at), size) for at, size in boxes)
        return crowding + line.end.imag / 2

    line = min(lines, key=rate)
    canvas.occupy(line.sample(step=3), 8 + 8j, 3)
    canvas.occupy([line.end], FEEDER_LABEL)
    return line


def _find_site(canvas: Canvas, road: Road, position: float, side: complex, scale: float) -> Site:
    """Return the first free spot beside a road, preferably on the given side."""
    tap, aside = road.locate(position), road.find_heading(position) * side * scale
    spots = [tap + aside * distance for distance in (22, 27, -22, -27, 36, -36)]
    size = (1 + 1j) * (HOME_SIZE - 5) * scale
    return Site(min(spots, key=lambda spot: canvas.measure(spot, size)), tap, road, position)


def _write_names(canvas: Canvas, by_street: Mapping[str, Sequence[Site]]) -> Iterator[StreetName]:
    """Write each name beside its homes, starting with the largest street, if there is room."""
    for name, sites in sorted(by_street.items(), key=lambda item: (-len(item[1]), item[0])):
        half = estimate_width(name) / 2 + 2
        middle = sum(site.tap for site in sites) / len(sites)
        for site in sorted(sites, key=lambda site: abs(site.tap - middle))[:12]:
            heading = site.road.find_heading(site.position)
            heading = heading if heading.real > 0 else -heading
            spots = (site.tap + heading * 1j * aside for aside in (42, -42, 50, -50, 58, -58))
            lines = (Road(spot - heading * half, spot + heading * half) for spot in spots)
            free = (
                line
                for line in lines
                if not any(canvas.measure(point, 12 + 12j) for point in line.sample(step=6))
            )
            if line := next(free, None):
                canvas.occupy(line.sample(step=4), 14 + 14j, TEXT)
                yield StreetName(name, line.locate(0.5), round(math.degrees(cmath.phase(heading))))
                break
