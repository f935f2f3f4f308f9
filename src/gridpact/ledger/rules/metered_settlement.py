"""Markets whose members pay by what their meters saw: a slot is settled whole, from registers.

A mechanism says how the energy of a slot is divided; the rest is with the grid. One late reading
changes everybody's share, so at `final` the whole slot is settled again.
"""

from __future__ import annotations

from abc import ABC, abstractmethod
from collections import defaultdict
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass
from typing import NamedTuple

import msgspec

from gridpact.core.model import BillLine, LineKind, Phase, Reading, SharedEnergy, SlotState
from gridpact.core.model.preferences import SellerChoice
from gridpact.ledger.kernel import Draft
from gridpact.ledger.rules.genesis import Market
from gridpact.ledger.rules.interfaces import Sale, Step, Steps
from gridpact.ledger.rules.keys import shared_key
from gridpact.ledger.rules.postings import SlotPostings
from gridpact.ledger.rules.preferences import standings
from gridpact.ledger.rules.slots import advance, archived, readings_of
from gridpact.ledger.settlement import choose_readings, registers_of, trade_number
from gridpact.ledger.settlement.partners import partners
from gridpact.ledger.settlement.readings import reading_reference
from gridpact.ledger.settlement.sharing import exchanged_wh, with_grid

Readings = Mapping[str, Sequence[Reading]]
"""Those that count, by member in id order."""


class Division(NamedTuple):
    """How a slot's energy is divided among members."""

    lines: Mapping[str, list[BillLine]]
    """Purchases, sales and fees of each member: at most what its registers saw, each Wh with two
    sides. Who shares nothing may be missing."""
    contracted_wh: int
    """Part of it that follows from contracts."""
    price_micro_per_kwh: int | None
    """Of the rest; None where members have no room for a price."""


Divide = Callable[[Draft, Market, int, SlotState, Readings], Division]


@dataclass(frozen=True, slots=True, kw_only=True)
class Settling(ABC):
    """The steps to `settled` and `final` of a market whose bills follow from readings."""

    archived: tuple[str, ...]
    """Names of what leaves the state at `final`."""
    held_nano: Callable[[Draft, str, str, int], int] = lambda *_: 0
    """Escrow that settlement frees, given member, market and start."""

    @abstractmethod
    def bills(
        self, draft: Draft, market: Market, start_s: int, slot: SlotState, readings: Readings
    ) -> tuple[dict[str, list[BillLine]], SharedEnergy | None]:
        """Return all lines of every member, and what everybody may know of energy it shared."""

    def steps(self, *until_cleared: tuple[Phase, Step]) -> Steps:
        """Return all steps of a slot, given the first ones."""
        steps = (
            *until_cleared,
            (Phase.DELIVERED, advance(Phase.DELIVERED)),
            (Phase.METERED, advance(Phase.METERED)),
            (Phase.SETTLED, self.settle),
            (Phase.FINAL, self.finalize),
        )
        before = (Phase.OPEN, *(phase for phase, _ in steps))
        return {(one, phase): step for one, (phase, step) in zip(before, steps, strict=False)}

    def settle(self, draft: Draft, market: Market, start_s: int, slot: SlotState) -> SlotState:
        """Write everybody's lines and the public totals; return the slot in phase `settled`."""
        postings = SlotPostings(draft, slot.tariff)
        readings = latest_readings(draft, market, start_s)
        lines, shared = self.bills(draft, market, start_s, slot, readings)
        for owner, mine in lines.items():
            postings.enter(owner, self.held_nano(draft, owner, market.market, start_s), mine)
        postings.close()
        if shared is not None:
            draft.put(shared_key(market.market, start_s), shared)
        return msgspec.structs.replace(
            slot,
            phase=Phase.SETTLED,
            grid_import_wh=postings.energy_wh[LineKind.GRID_IMPORT],
            grid_export_wh=postings.energy_wh[LineKind.GRID_EXPORT],
        )

    def finalize(self, draft: Draft, market: Market, start_s: int, slot: SlotState) -> SlotState:
        """End corrections: whose lines differ after late readings gets them on a credit note."""
        postings = SlotPostings(draft, slot.tariff)
        latest = latest_readings(draft, market, start_s)
        used = {
            owner: held.settled or latest[owner]
            for owner, held in readings_of(draft, market.market, start_s).items()
        }
        if latest != used:
            before, _ = self.bills(draft, market, start_s, slot, used)
            after, shared = self.bills(draft, market, start_s, slot, latest)
            for owner, mine in before.items():
                if mine != after[owner]:
                    postings.replace(owner, mine, after[owner])
            if shared is not None:
                draft.put(shared_key(market.market, start_s), shared)
        postings.close()
        return archived(draft, market, start_s, slot, postings, self.archived)


@dataclass(frozen=True, slots=True)
class MeteredMarket(Settling):
    """Settles what members share by their registers; the rest is with the grid."""

    divide: Divide
    """Divide a slot, given its start. A function of the state and the readings alone."""

    def purchases_wh(
        self, draft: Draft, market: Market, start_s: int, slot: SlotState
    ) -> dict[str, tuple[int, int]]:
        """Return what each member took from others and from the grid, by the latest readings."""
        readings = latest_readings(draft, market, start_s)
        lines = self.divide(draft, market, start_s, slot, readings).lines
        purchases = {}
        for owner, seen in readings.items():
            from_members_wh = exchanged_wh(lines.get(owner, ()), LineKind.PURCHASE)
            purchases[owner] = from_members_wh, registers_of(seen).need_wh - from_members_wh
        return purchases

    def sales(self, draft: Draft, market: Market, start_s: int, slot: SlotState) -> list[Sale]:
        """Return what members sold to each other, by the latest readings."""
        readings = latest_readings(draft, market, start_s)
        lines = self.divide(draft, market, start_s, slot, readings).lines
        return sales_of(lines, standings(draft, lines))

    def bills(
        self, draft: Draft, market: Market, start_s: int, slot: SlotState, readings: Readings
    ) -> tuple[dict[str, list[BillLine]], SharedEnergy]:
        """Add what is with the grid to each member's part of the division."""
        division = self.divide(draft, market, start_s, slot, readings)
        lines: dict[str, list[BillLine]] = {}
        surplus_wh = need_wh = shared_wh = turnover_nano = 0
        purchase, sale = LineKind.PURCHASE, LineKind.SALE
        for owner, seen in readings.items():
            mine = division.lines.get(owner, [])
            export_wh, import_wh = registers_of(seen)
            surplus_wh += export_wh
            need_wh += import_wh
            for line in mine:
                if line.kind == purchase:
                    import_wh -= line.energy_wh
                    shared_wh += line.energy_wh
                    turnover_nano -= line.amount_nano
                elif line.kind == sale:
                    export_wh -= line.energy_wh
            reference = reading_reference(seen)
            rest = with_grid(start_s, reference, import_wh, export_wh, slot.tariff)
            lines[owner] = [*mine, *rest]
        return lines, SharedEnergy(
            surplus_wh,
            need_wh,
            shared_wh,
            division.contracted_wh,
            turnover_nano,
            division.price_micro_per_kwh,
        )


def sales_of(
    lines: Mapping[str, Sequence[BillLine]], members: Mapping[str, SellerChoice]
) -> list[Sale]:
    """Find the two sides of what a slot's bills say was sold, trades first, by number.

    A trade has one of each. Shared energy goes to `partners`, members in the order of their ids.
    """
    sides: dict[LineKind, dict[str, list[tuple[str, int]]]] = {
        LineKind.SALE: defaultdict(list),
        LineKind.PURCHASE: defaultdict(list),
    }
    for owner in sorted(lines):
        for line in lines[owner]:
            if line.kind in sides:
                sides[line.kind][line.reference].append((owner, line.energy_wh))
    found = [
        Sale(trade_number(reference), sold[seller][0], bought[buyer][0], energy_wh)
        for reference, sold in sides[LineKind.SALE].items()
        for bought in (sides[LineKind.PURCHASE][reference],)
        for seller, buyer, energy_wh in partners(sold, bought, members)
    ]
    return sorted(found, key=lambda sale: (sale.trade is None, sale.trade or 0))


def latest_readings(draft: Draft, market: Market, start_s: int) -> dict[str, list[Reading]]:
    """Return the readings of a slot that count now."""
    return {
        owner: choose_readings(held.readings)
        for owner, held in readings_of(draft, market.market, start_s).items()
    }


def shared_residual_wh(draft: Draft, market: str, start_s: int, slot: SlotState) -> int:
    """Tell how far a slot is from every shared Wh having left one meter and entered another.

    0 in a slot that is not settled, or not by meters.
    """
    shared = draft.get(shared_key(market, start_s), SharedEnergy)
    if shared is None or slot.phase != Phase.SETTLED:
        return 0
    surplus_wh = need_wh = 0
    for held in readings_of(draft, market, start_s).values():
        seen = registers_of(held.settled or choose_readings(held.readings))
        surplus_wh += seen.surplus_wh
        need_wh += seen.need_wh
    return (
        abs(surplus_wh - shared.surplus_wh)
        + abs(need_wh - shared.need_wh)
        + abs(surplus_wh - slot.grid_export_wh - shared.shared_wh)
        + abs(need_wh - slot.grid_import_wh - shared.shared_wh)
    )
