"""The carbon intensity of the power that each street drew on a final day."""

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

PUBLIC_STEP_G = 10
"""Precision of a real community's figures, from which the map's sums cannot usefully be taken."""


class Street(NamedTuple):
    """The intensity that a street drew. Its energy would reveal the slots that the map hides."""

    name: str
    g_per_kwh: int


class StreetCarbon(NamedTuple):
    """The streets of one day, the cleanest first."""

    day: date
    streets: Sequence[Street]
    grid_g_per_kwh: int
    """The public grid's intensity at the times at which the members drew power."""
    sources: GridSources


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
    # The energy that members drew, by the grid's factor in mg/kWh at that time.
    drawn_wh: dict[int, int] = defaultdict(int)
    for member in statements:
        for document in view.store.documents(carbon_key(member, name)):
            line = decode(CarbonLine, document.data)
            slot = view.get(slot_carbon_key(market, line.slot_start_s), SlotCarbon)
            if slot is None or not line.physical.load_wh:
                continue
            share = _estimate_local_share(line.physical, slot, has_fuel=bool(fuels))
            local_wh[member] += share * line.physical.load_wh
            drawn_wh[slot.import_mg_per_kwh] += line.physical.load_wh
    rows = sum_street_carbon(statements, streets, local_wh, is_complete=is_complete)
    if not drawn_wh or not any(row.name for row in rows):
        return None
    # A fixed factor says nothing about anybody's energy.
    step_g = 1 if is_complete or len(drawn_wh) == 1 else PUBLIC_STEP_G
    grid_ug = sum(factor * energy_wh for factor, energy_wh in drawn_wh.items())
    grid_g_per_kwh = _round_to(grid_ug / sum(drawn_wh.values()) / MG_PER_G, step_g)
    sources = read_grid_sources(view, market, next(iter(statements)), [name])
    return StreetCarbon(day, rows, grid_g_per_kwh, sources)


def _estimate_local_share(part: MemberCarbon, slot: SlotCarbon, *, has_fuel: bool) -> float:
    """Return the share of a member's load in a slot that came from members' plants.

    It only decides which streets are large enough. With a fuel, it is too rough to be shown.
    """
    local_wh = slot.generated_wh + slot.discharged_wh
    if not local_wh:
        return 0
    spread = slot.import_mg_per_kwh - (slot.generated_ug + slot.discharged_ug) // local_wh
    if has_fuel or not spread:
        # The ledger stores no member's sources, so the mix of the whole slot stands for them.
        return local_wh / (local_wh + slot.imported_wh)
    # With two factors, the intensity that was traced to this member determines its mix.
    return min(1, max(0, (slot.import_mg_per_kwh - part.load_ug / part.load_wh) / spread))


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
    rows = []
    for name, members in groups.items():
        if load_wh := sum(statements[member].load_wh for member in members):
            grams = sum(statements[member].load_ug for member in members) / load_wh / MG_PER_G
            rows.append(Street(name, _round_to(grams, step_g)))
    return sorted(rows, key=lambda street: (street.g_per_kwh, street.name))
