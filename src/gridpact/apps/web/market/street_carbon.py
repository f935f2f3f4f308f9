"""The carbon of a final day on its way from the plants and the public grid to each street."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Mapping, Sequence
from datetime import date
from typing import NamedTuple

from gridpact.apps.web.market.intensity import MG_PER_G, read_fuels
from gridpact.apps.web.market.privacy import (
    ELSEWHERE,
    group_by_street,
    has_anonymous_fuels,
    is_anonymous,
)
from gridpact.community.billing.carbon_sources import GridSources, read_grid_sources
from gridpact.core.codec import decode
from gridpact.core.model import CarbonLine, CarbonStatement, MemberCarbon, SlotCarbon
from gridpact.ledger.rules.keys import carbon_key, slot_carbon_key
from gridpact.operations.view import StoreView

PUBLIC_STEP_G, PUBLIC_STEP_PERCENT = 10, 5
"""Precision of a real community's figures, from which the map's sums cannot usefully be taken."""
ROW_PX, RIBBON_PX, SOURCE_GAP_PX = 46, 22, 20


class Street(NamedTuple):
    """The mix that a street drew. Its energy would reveal the slots that the map hides."""

    name: str
    g_per_kwh: int
    local_percent: int
    """Share that came from members' plants."""


class Ribbon(NamedTuple):
    """A band of the flow diagram from a source to a street, in pixels from the top."""

    style: str
    source_y: float
    street_y: float
    width: float


class StreetCarbon(NamedTuple):
    """The streets of one day, the cleanest first."""

    day: date
    streets: Sequence[Street]
    plants_g_per_kwh: int | None
    """Mean factor of the power that members drew from their plants; None if they drew none."""
    grid_g_per_kwh: int | None
    sources: GridSources

    @property
    def height(self) -> int:
        """Height of the flow diagram, in pixels."""
        return ROW_PX * len(self.streets)

    def list_ribbons(self) -> list[Ribbon]:
        """Lay out the flow diagram. Streets are equally wide, so that small ones show their mix."""
        count = len(self.streets)
        source_y = (self.height - RIBBON_PX * count - SOURCE_GAP_PX) / 2
        streets_y = [ROW_PX * (row + 0.5) - RIBBON_PX / 2 for row in range(count)]
        local = [street.local_percent / 100 for street in self.streets]
        ribbons = []
        for style, shares in (("community", local), ("grid", [1 - share for share in local])):
            for row, share in enumerate(shares):
                if width := RIBBON_PX * share:
                    pixels = (round(value, 1) for value in (source_y, streets_y[row], width))
                    ribbons.append(Ribbon(style, *pixels))
                source_y += width
                streets_y[row] += width
            source_y += SOURCE_GAP_PX
        return ribbons


def read_street_carbon(
    view: StoreView, day: date, streets: Mapping[str, str], *, is_complete: bool
) -> StreetCarbon | None:
    """Return the streets of a final day, given each member's street; None if none may be shown."""
    market, name = view.genesis.markets[0].market, day.isoformat()
    statements = {
        member: statement
        for member in streets
        if (statement := view.get(carbon_key(member, name), CarbonStatement))
    }
    fuels = read_fuels(view, streets, name)
    sellers = [member for member, own in statements.items() if own.generated_wh]
    if not any(streets.values()) or not (is_complete or has_anonymous_fuels(fuels, sellers)):
        return None
    local_wh: dict[str, float] = defaultdict(float)
    # The energy that members drew from each source, by the source's factor in mg/kWh.
    from_plants: dict[int, float] = defaultdict(float)
    from_grid: dict[int, float] = defaultdict(float)
    for member in statements:
        for document in view.store.documents(carbon_key(member, name)):
            line = decode(CarbonLine, document.data)
            slot = view.get(slot_carbon_key(market, line.slot_start_s), SlotCarbon)
            if slot is None or not line.physical.load_wh:
                continue
            share = compute_local_share(line.physical, slot, has_fuel=bool(fuels))
            local_wh[member] += share * line.physical.load_wh
            from_plants[_compute_plants_mg_per_kwh(slot)] += share * line.physical.load_wh
            from_grid[slot.import_mg_per_kwh] += (1 - share) * line.physical.load_wh
    rows = sum_street_carbon(statements, streets, local_wh, is_complete=is_complete)
    if not any(row.name for row in rows):
        return None
    step_g = 1 if is_complete else PUBLIC_STEP_G
    sources = read_grid_sources(view, market, next(iter(statements)), [name])
    return StreetCarbon(
        day, rows, _average_g(from_plants, step_g), _average_g(from_grid, step_g), sources
    )


def compute_local_share(part: MemberCarbon, slot: SlotCarbon, *, has_fuel: bool) -> float:
    """Return the share of a member's load in a slot that came from members' plants."""
    local_wh = slot.generated_wh + slot.discharged_wh
    if not local_wh:
        return 0
    spread = slot.import_mg_per_kwh - _compute_plants_mg_per_kwh(slot)
    if has_fuel or not spread:
        # The ledger stores no member's sources, so the mix of the whole slot stands for them.
        return local_wh / (local_wh + slot.imported_wh)
    # With two factors, the intensity that was traced to this member determines its mix.
    return min(1, max(0, (slot.import_mg_per_kwh - part.load_ug / part.load_wh) / spread))


def _compute_plants_mg_per_kwh(slot: SlotCarbon) -> int:
    local_wh = slot.generated_wh + slot.discharged_wh
    return (slot.generated_ug + slot.discharged_ug) // local_wh if local_wh else 0


def _average_g(energies_wh: Mapping[int, float], step_g: int) -> int | None:
    """Return the mean in g/kWh of factors in mg/kWh, weighted by their energies."""
    drawn_wh = {factor: energy_wh for factor, energy_wh in energies_wh.items() if energy_wh >= 1}
    if not drawn_wh:
        return None
    if len(drawn_wh) == 1:  # A fixed factor says nothing about anybody's energy.
        step_g = 1
    mass_ug = sum(factor * energy_wh for factor, energy_wh in drawn_wh.items())
    return _round_to(mass_ug / sum(drawn_wh.values()) / MG_PER_G, step_g)


def _round_to(value: float, step: int) -> int:
    return round(value / step) * step


def sum_street_carbon(
    statements: Mapping[str, CarbonStatement],
    streets: Mapping[str, str],
    local_wh: Mapping[str, float],
    *,
    is_complete: bool,
) -> list[Street]:
    """Return the streets that may be shown, given members' statements and their local energy."""
    amounts = {
        member: (own.load_wh, round(local_wh.get(member, 0)))
        for member, own in statements.items()
        if own.load_wh
    }
    groups: dict[str, list[str]] = defaultdict(list)
    if is_complete:
        for member in amounts:
            groups[streets.get(member, ELSEWHERE)].append(member)
    elif is_anonymous([own for own in statements.values() if own.generated_wh]):
        groups = group_by_street(amounts, streets) or {}
    step_g = 1 if is_complete else PUBLIC_STEP_G
    step_percent = 1 if is_complete else PUBLIC_STEP_PERCENT
    rows = []
    for name, members in groups.items():
        if load_wh := sum(statements[member].load_wh for member in members):
            grams = sum(statements[member].load_ug for member in members) / load_wh / MG_PER_G
            percent = 100 * sum(amounts[member][1] for member in members) / load_wh
            rows.append(Street(name, _round_to(grams, step_g), _round_to(percent, step_percent)))
    return sorted(rows, key=lambda street: (street.g_per_kwh, street.name))
