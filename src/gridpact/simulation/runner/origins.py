"""How much of what members bought came from near, and how much was green."""

from __future__ import annotations

from collections import Counter, defaultdict
from collections.abc import Mapping
from typing import TYPE_CHECKING

from gridpact.core.model import BillLine, LineKind, Origin
from gridpact.ledger.settlement.partners import partners

if TYPE_CHECKING:
    from gridpact.core.model.preferences import SellerChoice

EXCHANGED = (LineKind.SALE, LineKind.PURCHASE)


class Origins:
    """Adds up the lines of all bills and credit notes, and finds both sides of each sale again."""

    def __init__(self) -> None:
        self._sold_wh: dict[str, dict[LineKind, Counter[str]]] = defaultdict(
            lambda: {kind: Counter() for kind in EXCHANGED}
        )
        """By what the energy follows from, such as a trade, which names its slot."""

    def add(self, participant: str, line: BillLine) -> None:
        """Take a line into account; one that takes another back counts against it."""
        if line.kind in EXCHANGED:
            energy_wh = -line.energy_wh if line.correction < 0 else line.energy_wh
            self._sold_wh[line.reference][line.kind][participant] += energy_wh

    def result(self, members: Mapping[str, SellerChoice]) -> tuple[Origin, ...]:
        """Return where each member's purchases came from, by participant."""
        found = {name: Origin(name) for name in sorted(members)}
        for sides in self._sold_wh.values():
            sold, bought = (sorted(sides[kind].items()) for kind in EXCHANGED)
            for seller, buyer, energy_wh in partners(sold, bought, members):
                source, origin = sold[seller][0], found[bought[buyer][0]]
                area = members[origin.participant_id].preference.area
                is_near = bool(area) and members[source].preference.area == area
                origin.bought_wh += energy_wh
                origin.near_wh += energy_wh * is_near
                origin.green_wh += energy_wh * members[source].is_green
                origin.sellers[source] = is_near, members[source].is_green
        return tuple(found.values())
