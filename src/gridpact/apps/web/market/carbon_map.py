"""The carbon of one slot on the map: from the operator's grid through the station to each street.

A cable's intensity would reveal the homes beside it, so only a demo may show this map.
"""

import math
from bisect import bisect
from collections import defaultdict
from collections.abc import Collection, Mapping
from dataclasses import dataclass, field
from functools import lru_cache
from typing import NamedTuple

from gridpact.apps.web.market.grid import Grid, GridSlot
from gridpact.apps.web.market.intensity import MG_PER_G
from gridpact.apps.web.market.map.canvas import TEXT, Label, write_path
from gridpact.apps.web.market.map.drawing import POWER_MIN_W, Flow, Marker, list_arrows
from gridpact.apps.web.market.map.plan import Plan, draw_plan
from gridpact.community.views.energy.types import Slot
from gridpact.core.model import MemberCarbon
from gridpact.core.text.translation import Translator
from gridpact.core.units import W_PER_MW
from gridpact.energy.carbon import TracingError
from gridpact.ledger.carbon.factors import get_generation_mg_per_kwh, list_import_mg_per_kwh
from gridpact.operations.carbon import POWER_FACTOR_PERMILLE
from gridpact.operations.view import StoreView

FRAMES = {"wide": 720 + 400j, "upright": 310 + 560j}
LEVELS_G_PER_KWH = (100, 200, 300, 400)
"""The intensities at which a cable's colour and width change."""
G_PER_KG = 1000


class Drawing(NamedTuple):
    """The map in one frame."""

    plan: Plan
    cables: dict[int | None, str]
    """SVG paths by level of intensity; None for the cables without a flow."""
    arrows: list[tuple[complex, int]]
    markers: list[Marker]
    labels: list[Label]


@dataclass(frozen=True, slots=True)
class CarbonMap:
    """The traced intensities of one slot, in g/kWh."""

    grid: Grid
    slot: Slot
    flow: Flow
    members: Mapping[str, MemberCarbon]
    branches: list[float]
    feeder: float
    """Intensity of the power between the station and the operator's grid, in either direction."""
    station: float
    """Intensity at the station's busbar, where that power mixes with the streets' feed-in."""
    marked: Collection[str]
    """The members whose homes are ringed and labelled."""
    drawings: dict[Translator, dict[str, Drawing]] = field(default_factory=dict)
    levels = LEVELS_G_PER_KWH

    def sum_streets(self) -> dict[str, float]:
        """Return the intensity of the power that each street's members drew, if they drew any."""
        parts: dict[str, list[MemberCarbon]] = defaultdict(list)
        for member, part in self.members.items():
            if part.load_wh:
                parts[self.grid.homes[member].street].append(part)
        return {
            street: sum(part.load_ug for part in own) / sum(part.load_wh for part in own) / MG_PER_G
            for street, own in parts.items()
        }

    def draw(self, translator: Translator) -> dict[str, Drawing]:
        """Return the map in each frame."""
        if translator not in self.drawings:
            plans = _draw_plans(self.grid).items()
            self.drawings[translator] = {name: self._draw(plan, translator) for name, plan in plans}
        return self.drawings[translator]

    def _draw(self, plan: Plan, translator: Translator) -> Drawing:
        canvas, homes = plan.canvas.copy(), self.grid.homes
        cables: dict[int | None, str] = defaultdict(str)
        for branch, _, points, _ in plan.cables:
            if branch is not None:
                has_flow = abs(self.flow.p_from_mw[branch]) * W_PER_MW > POWER_MIN_W
                cables[_grade(self.branches[branch]) if has_flow else None] += write_path(points)
        cables[_grade(self.feeder)] += write_path([plan.feeder.start, plan.feeder.end])

        def place(anchor: complex, name: str, grams: float) -> Label | None:
            lines = (name, f"{translator.format_number(round(grams))} g/kWh")
            is_end = anchor == plan.feeder.end
            return canvas.place(anchor, lines, f"level-{_grade(grams)}", may_cover=is_end)

        labels = [
            place(plan.feeder.end, translator.gettext("Distribution grid"), self.feeder),
            place(plan.station, translator.gettext("Station"), self.station),
        ]
        rings = [plan.sites[member].centre for member in self.marked]
        canvas.occupy(rings, 28 + 28j, TEXT)
        for member, centre in zip(self.marked, rings, strict=True):
            labels.append(canvas.place(centre, (homes[member].name,), "suggested"))
        for street, grams in self.sum_streets().items():
            residents = [member for member in self.members if homes[member].street == street]
            largest = max(residents, key=lambda member: self.members[member].load_wh)
            labels.append(place(plan.sites[largest].centre, street, grams))
        markers = []
        for member, part in self.members.items():
            site, style = plan.sites[member], "sells" if part.net_wh > 0 else "buys"
            markers.append(Marker(site.centre, site.tap, plan.scale, style, homes[member].name))
        arrows = list(list_arrows(plan, self.flow))
        return Drawing(plan, cables, arrows, markers, [label for label in labels if label])


def trace_map(
    view: StoreView,
    state: GridSlot,
    day: str,
    readings: Mapping[str, Slot],
    marked: Collection[str] = (),
) -> CarbonMap | None:
    """Trace a slot as the ledger's carbon duty will; None if its power flow is unknown."""
    # Few pages need the tracing, which is slow to import.
    from gridpact.operations.carbon_tracing import Connections, SlotTracer

    grid, slot, market = state.grid, state.slot, view.genesis.markets[0]
    if slot is None or state.flow is None or market.carbon is None:
        return None
    members = [member for member in readings if member in grid.buses]
    buses = [grid.buses[member] for member in members]
    connections = Connections(grid.reference, POWER_FACTOR_PERMILLE, members, buses)
    energies = [
        MemberCarbon(readings[member].import_wh, readings[member].export_wh, 0, 0, 0, 0, 0)
        for member in members
    ]
    imports = list_import_mg_per_kwh(view, market, day, [slot.start_s])
    plants = [get_generation_mg_per_kwh(view, market, member, day) for member in members]
    tracer = SlotTracer(connections, grid.model.network, market.carbon)
    try:
        (traced,) = tracer.trace_energies(
            grid.model, [slot.end_s - slot.start_s], imports, [energies], plants
        )
    except TracingError:
        return None
    trace, first = traced.trace, grid.tree.segments[0].stops[0]
    ends = trace.flow.network.from_bus if first.direction > 0 else trace.flow.network.to_bus
    station = G_PER_KG * float(trace.bus_t_per_mwh[0, ends[first.branch]])
    if math.isnan(station):
        return None
    feeder = station if state.flow.export_w > 0 else imports[0] / MG_PER_G
    branches = (G_PER_KG * trace.branch_t_per_mwh[0]).tolist()
    parts = dict(zip(members, traced.members, strict=True))
    marked = [member for member in marked if member in grid.buses]
    return CarbonMap(grid, slot, state.flow, parts, branches, feeder, station, marked)


@lru_cache(maxsize=1)
def _draw_plans(grid: Grid) -> dict[str, Plan]:
    return {name: draw_plan(grid.tree, size, {}, shows_homes=True) for name, size in FRAMES.items()}


def _grade(g_per_kwh: float) -> int:
    return bisect(LEVELS_G_PER_KWH, g_per_kwh + 0.5)  # The labels are rounded.
