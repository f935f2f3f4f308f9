"""Settlement of markets that bill by metered energy, one whole slot at a time.

A mechanism divides a slot's energy among members, and the remainder is settled with the grid. One
late reading changes every member's share, so the whole slot is settled again at `final`.
"""

from abc import ABC, abstractmethod
from collections import defaultdict
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass
from types import MappingProxyType
from typing import NamedTuple

import msgspec

from gridpact.core.model import (
    BillLine,
    LineKind,
    Phase,
    Reading,
    SharedEnergy,
    SlotState,
    SlotTariff,
)
from gridpact.core.model.preferences import SellerChoice
from gridpact.ledger.kernel import Draft
from gridpact.ledger.rules.genesis import Market
from gridpact.ledger.rules.interfaces import Sale, Step, Steps
from gridpact.ledger.rules.keys import shared_key
from gridpact.ledger.rules.own_prices import read_own_tariffs
from gridpact.ledger.rules.postings import SlotPostings
from gridpact.ledger.rules.preferences import standings
from gridpact.ledger.rules.slots import advance, archive_slot, readings_of
from gridpact.ledger.settlement import choose_readings, registers_of, trade_number
from gridpact.ledger.settlement.partners import partners
from gridpact.ledger.settlement.readings import reading_reference
from gridpact.ledger.settlement.sharing import exchanged_wh, with_grid

Readings = Mapping[str, Sequence[Reading]]
"""Effective readings of each member, in id order."""


class Division(NamedTuple):
    """How a slot's energy is divided among members."""

    lines: Mapping[str, list[BillLine]]
    """Purchases, sales and fees of each member. They never exceed its metered energy, and every Wh
    has a buyer and a seller. Members that share nothing may be omitted.
    """
    contracted_wh: int
    """Part of the shared energy that is covered by contracts."""
    price_micro_per_kwh: int | None
    """Price of the remaining shared energy; None if the tariff leaves no price spread."""


Divide = Callable[[Draft, Market, int, SlotState, Readings], Division]


@dataclass(frozen=True, slots=True, kw_only=True)
class MeteredSettlement(ABC):
    """Base class for the `settled` and `final` transitions of markets billed by readings."""

    archived: tuple[str, ...]
    """Namespaces that are archived at `final`."""
    held_nano: Callable[[Draft, str, str, int], int] = lambda *_: 0
    """Returns the escrow that settlement releases, given member, market and slot start."""
    on_readings: Callable[[Draft, Market, int, SlotState], None] = lambda *_: None
    """Hook for the mechanism's own records, called when a slot is settled and before `final`."""

    @abstractmethod
    def bills(
        self, draft: Draft, market: Market, start_s: int, slot: SlotState, readings: Readings
    ) -> tuple[dict[str, list[BillLine]], SharedEnergy | None]:
        """Return every member's bill lines and the public totals of shared energy."""

    def steps(self, *until_cleared: tuple[Phase, Step]) -> Steps:
        """Return all phase transitions, given those up to `cleared`."""
        steps = (
            *until_cleared,
            (Phase.DELIVERED, advance(Phase.DELIVERED)),
            (Phase.METERED, advance(Phase.METERED)),
            (Phase.SETTLED, self.settle),
            (Phase.FINAL, self.finalize),
        )
        before = (Phase.OPEN, *(phase for phase, _ in steps))
        return {
            (previous, phase): step for previous, (phase, step) in zip(before, steps, strict=False)
        }

    def settle(self, draft: Draft, market: Market, start_s: int, slot: SlotState) -> SlotState:
        """Post all bill lines and the public totals, and return the slot in phase `settled`."""
        postings = SlotPostings(draft, slot.tariff)
        readings = latest_readings(draft, market, start_s)
        lines, shared = self.bills(draft, market, start_s, slot, readings)
        for owner, member_lines in lines.items():
            postings.enter(
                owner, self.held_nano(draft, owner, market.market, start_s), member_lines
            )
        postings.close()
        if shared is not None:
            draft.put(shared_key(market.market, start_s), shared)
        self.on_readings(draft, market, start_s, slot)
        return msgspec.structs.replace(
            slot,
            phase=Phase.SETTLED,
            grid_import_wh=postings.energy_wh[LineKind.GRID_IMPORT],
            grid_export_wh=postings.energy_wh[LineKind.GRID_EXPORT],
        )

    def finalize(self, draft: Draft, market: Market, start_s: int, slot: SlotState) -> SlotState:
        """Finalize the slot and issue credit notes for lines that late readings have changed."""
        self.on_readings(draft, market, start_s, slot)
        postings = SlotPostings(draft, slot.tariff)
        latest = latest_readings(draft, market, start_s)
        used = {
            owner: stored.settled or latest[owner]
            for owner, stored in readings_of(draft, market.market, start_s).items()
        }
        if latest != used:
            before, _ = self.bills(draft, market, start_s, slot, used)
            after, shared = self.bills(draft, market, start_s, slot, latest)
            for owner, member_lines in before.items():
                if member_lines != after[owner]:
                    postings.replace(owner, member_lines, after[owner])
            if shared is not None:
                draft.put(shared_key(market.market, start_s), shared)
        postings.close()
        return archive_slot(draft, market, start_s, slot, postings, self.archived)


@dataclass(frozen=True, slots=True)
class MeteredMarket(MeteredSettlement):
    """Settlement that shares metered energy among members and settles the rest with the grid."""

    divide: Divide
    """Divides a slot's energy. It must depend only on the state and the readings."""

    def purchases_wh(
        self, draft: Draft, market: Market, start_s: int, slot: SlotState
    ) -> dict[str, tuple[int, int]]:
        """Return each member's energy from other members and from the grid, by latest readings."""
        readings = latest_readings(draft, market, start_s)
        lines = self.divide(draft, market, start_s, slot, readings).lines
        purchases = {}
        for owner, member_readings in readings.items():
            from_members_wh = exchanged_wh(lines.get(owner, ()), LineKind.PURCHASE)
            purchases[owner] = (
                from_members_wh,
                registers_of(member_readings).need_wh - from_members_wh,
            )
        return purchases

    def sales(self, draft: Draft, market: Market, start_s: int, slot: SlotState) -> list[Sale]:
        """Return the sales between members according to the latest readings."""
        readings = latest_readings(draft, market, start_s)
        lines = self.divide(draft, market, start_s, slot, readings).lines
        return sales_of(lines, standings(draft, lines, slot.tariff.billing_day))

    def bills(
        self, draft: Draft, market: Market, start_s: int, slot: SlotState, readings: Readings
    ) -> tuple[dict[str, list[BillLine]], SharedEnergy]:
        """Return each member's bill lines for shared and grid energy, and the slot's totals."""
        division = self.divide(draft, market, start_s, slot, readings)
        own_tariffs = read_own_tariffs(draft, market.market, start_s, slot.tariff)
        return add_grid_lines(division, start_s, slot.tariff, readings, own_tariffs)


def add_grid_lines(
    division: Division,
    start_s: int,
    tariff: SlotTariff,
    readings: Readings,
    own_tariffs: Mapping[str, SlotTariff] = MappingProxyType({}),
) -> tuple[dict[str, list[BillLine]], SharedEnergy]:
    """Return each member's lines including its grid import and export, and the public totals.

    Args:
        own_tariffs: the members of a simulation whose grid energy has other prices than `tariff`.
    """
    lines: dict[str, list[BillLine]] = {}
    surplus_wh = need_wh = shared_wh = turnover_nano = 0
    purchase, sale = LineKind.PURCHASE, LineKind.SALE
    for owner, member_readings in readings.items():
        member_lines = division.lines.get(owner, [])
        export_wh, import_wh = registers_of(member_readings)
        surplus_wh += export_wh
        need_wh += import_wh
        for line in member_lines:
            if line.kind == purchase:
                import_wh -= line.energy_wh
                shared_wh += line.energy_wh
                turnover_nano -= line.amount_nano
            elif line.kind == sale:
                export_wh -= line.energy_wh
        reference = reading_reference(member_readings)
        grid_lines = with_grid(
            start_s, reference, import_wh, export_wh, own_tariffs.get(owner, tariff)
        )
        lines[owner] = [*member_lines, *grid_lines]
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
    """Pair the sale and purchase lines of a slot; trades come first, ordered by number.

    A trade has one seller and one buyer. Shared energy is paired by `partners`, in member id order.
    """
    sides: dict[LineKind, dict[str, list[tuple[str, int]]]] = {
        LineKind.SALE: defaultdict(list),
        LineKind.PURCHASE: defaultdict(list),
    }
    for owner in sorted(lines):
        for line in lines[owner]:
            if line.kind in sides:
                sides[line.kind][line.reference].append((owner, line.energy_wh))
    sales = [
        Sale(trade_number(reference), sold[seller][0], bought[buyer][0], energy_wh)
        for reference, sold in sides[LineKind.SALE].items()
        for bought in (sides[LineKind.PURCHASE][reference],)
        for seller, buyer, energy_wh in partners(sold, bought, members)
    ]
    return sorted(sales, key=lambda sale: (sale.trade is None, sale.trade or 0))


def latest_readings(draft: Draft, market: Market, start_s: int) -> dict[str, list[Reading]]:
    """Return the currently effective readings of a slot."""
    return {
        owner: choose_readings(stored.readings)
        for owner, stored in readings_of(draft, market.market, start_s).items()
    }


def shared_residual_wh(draft: Draft, market: str, start_s: int, slot: SlotState) -> int:
    """Return the mismatch between a slot's metered, shared and grid energy; 0 if it balances.

    The result is also 0 unless the slot is in phase `settled` and was settled by meter.
    """
    shared = draft.get(shared_key(market, start_s), SharedEnergy)
    if shared is None or slot.phase != Phase.SETTLED:
        return 0
    surplus_wh = need_wh = 0
    for stored in readings_of(draft, market, start_s).values():
        registers = registers_of(stored.settled or choose_readings(stored.readings))
        surplus_wh += registers.surplus_wh
        need_wh += registers.need_wh
    return (
        abs(surplus_wh - shared.surplus_wh)
        + abs(need_wh - shared.need_wh)
        + abs(surplus_wh - slot.grid_export_wh - shared.shared_wh)
        + abs(need_wh - slot.grid_import_wh - shared.shared_wh)
    )
