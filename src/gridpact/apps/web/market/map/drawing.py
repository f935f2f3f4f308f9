"""One slot on a map: cable widths, arrows, homes and labels."""

import cmath
import math
from collections import defaultdict
from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from typing import NamedTuple

from gridpact.apps.web.market.map.canvas import TEXT, Label, shorten, write_path
from gridpact.apps.web.market.map.plan import Plan
from gridpact.core.text.translation import Message, Translator

HOMES_MAX = 400
"""Number of homes beyond which only the labelled sellers are drawn."""
PIXELS_PER_LABEL = 20_000
NARROW_WIDTH = 500
"""Frame width below which a seller's label has no room for its address."""
POWER_MIN_W = 5
"""Power below which a cable carries only its own losses, and gets no arrow."""
_FUELS = {"gas": Message("Gas"), "oil": Message("Oil"), "other": Message("Fuel")}


class Place(NamedTuple):
    """A home, or a street as a whole, with its mean power in the slot; None where not shown."""

    name: str
    homes: Sequence[str]
    import_w: int | None
    export_w: int | None
    fuel: str = ""
    """The fuel of a single home's plant, as the ledger names it; empty if it burns none."""

    @property
    def spare_w(self) -> int:
        """Net export."""
        return (self.export_w or 0) - (self.import_w or 0)


class Flow(NamedTuple):
    """Results of a power flow; the lists have one entry per branch, or none if unknown."""

    loading_percent: list[float]
    """Loading of each branch; 0 if the branch has no rating."""
    p_from_mw: list[float]
    export_w: int
    """Power into the public grid; negative for an import."""
    busiest_cable_percent: float | None
    transformer_percent: float | None

    @property
    def full_scale_percent(self) -> int:
        """The loading that the widest cable stands for."""
        return next((s for s in (2, 4, 10, 20, 50) if s >= (self.busiest_cable_percent or 0)), 100)

    def compute_width(self, percent: float) -> float:
        """Return the stroke width of a cable, in steps of half a pixel."""
        return 1 + round(9 * min(1, percent / self.full_scale_percent)) / 2


class Marker(NamedTuple):
    """A house symbol."""

    centre: complex
    tap: complex
    scale: float
    style: str
    title: str


@dataclass(frozen=True, slots=True)
class MapView:
    """Everything that the map's template needs."""

    plan: Plan
    cables: dict[float, str]
    """SVG paths by stroke width."""
    overloads: str
    arrows: list[tuple[complex, int]]
    """Positions and headings in degrees."""
    markers: list[Marker]
    labels: list[Label]

    @property
    def drops(self) -> str:
        """The SVG path of the lines that connect homes."""
        return "".join(write_path([marker.tap, marker.centre]) for marker in self.markers)


def draw_slot(
    plan: Plan, places: Sequence[Place], flow: Flow | None, translator: Translator, *, by_home: bool
) -> MapView:
    """Draw single homes or whole streets, and the power flow if there is one."""
    canvas = plan.canvas.copy()
    is_wide = canvas.size.real > NARROW_WIDTH
    ranked = sorted(places, key=lambda place: -place.spare_w if by_home else -len(place.homes))
    labelled = [place for place in ranked if place.spare_w > 0 or not by_home]
    del labelled[min(12, round(canvas.size.real * canvas.size.imag / PIXELS_PER_LABEL)) :]
    markers = {}
    for place in ranked if by_home and len(places) <= HOMES_MAX else labelled:
        sites = [plan.sites[home] for home in place.homes]
        middle = sum(site.tap for site in sites) / len(sites)
        site = min(sites, key=lambda site: abs(site.tap - middle))
        if place in labelled:
            scale = max(1.1, 1.5 * plan.scale)
            canvas.occupy([site.centre], (16 + 16j) * scale, TEXT)
        else:
            scale = plan.scale * min(1.05, 0.84 + abs(place.spare_w) / 5000)
        style = "sells" if place.spare_w > 0 else "buys" if place.spare_w else "idle"
        if place.fuel and place.spare_w > 0:
            style = "burns"
        title = ", ".join([place.name, *_describe(place, translator)])
        markers[id(place)] = Marker(site.centre, site.tap, round(scale, 2), style, title)

    if flow is None:
        direction = translator.gettext("Public grid")
    elif flow.export_w > 0:
        direction = (
            translator.gettext("To the public grid")
            if is_wide
            else translator.gettext("To the grid")
        )
    else:
        direction = (
            translator.gettext("From the public grid")
            if is_wide
            else translator.gettext("From the grid")
        )
    exchange = () if flow is None else (format_power(translator, abs(flow.export_w)),)
    labels = [canvas.place(plan.feeder.end, (direction, *exchange), may_cover=True)]
    for place in labelled:
        lines: tuple[str, ...]
        if by_home:
            power = f"+{format_power(translator, place.spare_w)}"
            if place.fuel:
                power = f"{translator.render(_FUELS[place.fuel])} {power}"
            lines = (shorten(place.name), power) if is_wide else (power,)
        else:
            lines = (shorten(place.name), *_describe(place, translator))
        style = "burns" if place.fuel else "t-solar" if by_home else ""
        labels.append(canvas.place(markers[id(place)].centre, lines, style))
    if flow is not None and flow.transformer_percent is not None:
        loaded = translator.gettext(
            "{percent} loaded", percent=format_loading(translator, flow.transformer_percent)
        )
        labels.append(canvas.place(plan.station, (translator.gettext("Transformer"), loaded)))

    cables, overloads = defaultdict[float, str](str), ""
    for cable in plan.cables:
        if cable.branch is not None:
            width, percent = 1.5, 0.0
            if flow is not None and flow.loading_percent:
                width = flow.compute_width(percent := flow.loading_percent[cable.branch])
            cables[width] += write_path(cable.points)
            overloads += write_path(cable.points) if percent > 100 else ""
    arrows = [] if flow is None else list(list_arrows(plan, flow))
    # Sellers come last, so that their neighbours do not cover them.
    ordered = list(reversed(markers.values()))
    return MapView(plan, cables, overloads, arrows, ordered, [x for x in labels if x is not None])


def format_power(translator: Translator, power_w: int) -> str:
    """Write a power in kW, with one decimal."""
    return f"{translator.format_fraction(power_w, 1000, 1)}\N{NO-BREAK SPACE}kW"


def format_loading(translator: Translator, percent: float) -> str:
    """Write a loading in whole percent, rounded up so that an overload is never hidden."""
    return translator.format_percent(math.ceil(percent), 100, 0)


def _describe(place: Place, translator: Translator) -> Iterator[str]:
    if place.import_w:
        yield translator.gettext("takes {power}", power=format_power(translator, place.import_w))
    if place.export_w:
        yield translator.gettext("feeds in {power}", power=format_power(translator, place.export_w))


def list_arrows(plan: Plan, flow: Flow) -> Iterator[tuple[complex, int]]:
    """Yield the position and heading of each arrow that shows the flow."""

    def point(start: complex, end: complex, sign: float) -> tuple[complex, int]:
        return (start + end) / 2, round(math.degrees(cmath.phase((end - start) * sign)))

    if flow.export_w:
        yield point(plan.feeder.locate(0.5), plan.feeder.locate(0.7), flow.export_w)
    for branch, direction, points, has_arrow in plan.cables if flow.p_from_mw else ():
        if has_arrow and branch is not None and abs(flow.p_from_mw[branch]) * 1e6 > POWER_MIN_W:
            middle = len(points) // 2
            yield point(points[middle - 1], points[middle], direction * flow.p_from_mw[branch])
