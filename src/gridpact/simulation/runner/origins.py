"""Local and green shares of the energy that members bought."""

from collections import Counter, defaultdict
from collections.abc import Mapping
from typing import TYPE_CHECKING

from gridpact.core.model import BillLine, LineKind, Origin
from gridpact.ledger.settlement.partners import partners

if TYPE_CHECKING:
    from gridpact.core.model.preferences import SellerChoice

EXCHANGED = (LineKind.SALE, LineKind.PURCHASE)


class Origins:
    """Accumulates bill and credit note lines, and pairs the sellers and buyers of each sale."""

    def __init__(self) -> None:
        self._sold_wh: dict[str, dict[LineKind, Counter[str]]] = defaultdict(
            lambda: {kind: Counter() for kind in EXCHANGED}
        )
        """Energy by line reference (such as a trade, unique to a slot), line kind and member."""

    def add(self, participant: str, line: BillLine) -> None:
        """Add a bill line; a reversal line is subtracted."""
        if line.kind in EXCHANGED:
            energy_wh = -line.energy_wh if line.correction < 0 else line.energy_wh
            self._sold_wh[line.reference][line.kind][participant] += energy_wh

    def result(self, members: Mapping[str, SellerChoice]) -> tuple[Origin, ...]:
        """Return the origin of each member's purchases, sorted by participant."""
        origins = {name: Origin(name) for name in sorted(members)}
        for sides in self._sold_wh.values():
            sold, bought = (sorted(sides[kind].items()) for kind in EXCHANGED)
            for seller, buyer, energy_wh in partners(sold, bought, members):
                source, origin = sold[seller][0], origins[bought[buyer][0]]
                area = members[origin.participant_id].preference.area
                is_near = bool(area) and members[source].preference.area == area
                origin.bought_wh += energy_wh
                origin.near_wh += energy_wh * is_near
                origin.green_wh += energy_wh * members[source].is_green
                origin.sellers[source] = is_near, members[source].is_green
        return tuple(origins.values())
