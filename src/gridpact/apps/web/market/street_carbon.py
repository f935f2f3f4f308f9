"""The carbon of a final day on its way from the plants and the public grid to each street."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Mapping, Sequence
from datetime import date
from typing import NamedTuple

from gridpact.apps.web.market.privacy import ELSEWHERE, group_by_street, is_anonymous
from gridpact.core.model import CarbonRules, CarbonStatement

PUBLIC_STEP_G = 10
"""Precision of a real street's intensity, from which the map's sums cannot usefully be taken."""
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


def sum_street_carbon(
    statements: Mapping[str, CarbonStatement],
    streets: Mapping[str, str],
    rules: CarbonRules,
    *,
    is_complete: bool,
) -> list[Street]:
    """Return the streets that may be shown, given the members' statements of a day."""
    spread = rules.supplier_mg_per_kwh - rules.generation_mg_per_kwh
    if not spread:
        return []

    def compute_local_share(mg_per_kwh: float) -> float:
        # A community has two sources with fixed factors, so an intensity determines their mix.
        return min(1, max(0, (rules.supplier_mg_per_kwh - mg_per_kwh) / spread))

    amounts = {
        member: (own.load_wh, round(own.load_wh * compute_local_share(own.load_ug / own.load_wh)))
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
            mg_per_kwh = sum(statements[member].load_ug for member in members) / load_wh
            grams = round(mg_per_kwh / 1000 / step_g) * step_g
            has_local = any(amounts[member][1] for member in members)
            percent = round(100 * compute_local_share(1000 * grams)) if has_local else 0
            rows.append(Street(name, grams, percent))
    return sorted(rows, key=lambda street: (street.g_per_kwh, street.name))
