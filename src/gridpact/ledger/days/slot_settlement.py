"""Settlement of a real market's slots, which is the same for every mechanism.

The mechanism says which part of its trades the meters confirm. The remaining energy is shared, and
the result is kept by member and day, so that the day can be billed and corrected later. A simulated
market with `CommunityRules` gets the same bill lines, but keeps no such days.
"""

import dataclasses
from bisect import bisect_left, bisect_right
from collections.abc import Callable, Mapping
from dataclasses import dataclass
from functools import partial
from operator import attrgetter
from types import MappingProxyType
from typing import NamedTuple

import msgspec

from gridpact.core.model import (
    BillLine,
    FeePayer,
    LineKind,
    Phase,
    Quality,
    Reading,
    SharedEnergy,
    Side,
    SlotState,
    SlotTariff,
)
from gridpact.ledger.days.intervals import DayReadings
from gridpact.ledger.days.own_tariffs import (
    note_allocation,
    read_latest_tariffs,
    read_settled_tariffs,
)
from gridpact.ledger.days.pairs import PAIRS_SINCE, PairedDay, PairedSlot, paired_key
from gridpact.ledger.days.trading import (
    NO_ENERGY,
    PRO_RATA_SINCE,
    BillableEnergy,
    DayPrices,
    SlotPrice,
    TradedDay,
    TradedSlot,
    day_prices_key,
    traded_key,
)
from gridpact.ledger.kernel import Draft
from gridpact.ledger.rules.calendar import end_of_slot_s
from gridpact.ledger.rules.genesis import Market
from gridpact.ledger.rules.interfaces import Mechanism, Sale, Steps
from gridpact.ledger.rules.keys import shared_key, slot_key, tariff_key
from gridpact.ledger.rules.metered_settlement import (
    Divide,
    Division,
    MeteredMarket,
    MeteredSettlement,
    Readings,
    add_grid_lines,
    latest_readings,
    sales_of,
)
from gridpact.ledger.rules.own_prices import read_own_tariffs
from gridpact.ledger.rules.postings import SlotPostings
from gridpact.ledger.rules.preferences import standings
from gridpact.ledger.rules.slots import archive_slot, readings_of
from gridpact.ledger.rules.tariffs import leaves_room
from gridpact.ledger.rules.terms import StateReader, TermsHistory, terms_key
from gridpact.ledger.settlement import NO_BILL, add_lines, registers_of
from gridpact.ledger.settlement.network_fees import price_limits
from gridpact.ledger.settlement.remainder import match_at_price, price_remainder
from gridpact.ledger.settlement.sharing import exchange_lines, exchanged_wh, shared_id

BILLED_BY_OTHERS = (LineKind.GRID_IMPORT, LineKind.GRID_EXPORT, LineKind.NETWORK_FEE)
"""Line kinds that a member's own supplier and the grid operator bill."""
type _SlotFunction[Result] = Callable[[Draft, Market, int, SlotState], Result]


class _Settlement(NamedTuple):
    """The bill lines, members' records and totals of a slot, for one set of readings."""

    lines: dict[str, list[BillLine]]
    totals: SharedEnergy
    records: dict[str, TradedSlot]


def has_terms(draft: StateReader, market: str, start_s: int) -> bool:
    """Return whether a slot belongs to a real market, which it does from the first terms on."""
    history = draft.get(terms_key(market), TermsHistory)
    return history is not None and history.terms[0].start_s <= start_s


def settles_as_real(draft: StateReader, market: Market, start_s: int) -> bool:
    """Return whether a slot belongs to a real market, or to a simulation of one."""
    return market.community_rules is not None or has_terms(draft, market.market, start_s)


@dataclass(frozen=True, slots=True)
class RealSettlement:
    """The `settled` and `final` transitions of a mechanism in a real market."""

    positions: MeteredSettlement
    """The mechanism's default settlement, which defines the escrow and the entries to archive."""
    confirm: Divide
    """Returns the lines of the trades, as far as the readings of both sides confirm them."""
    get_payer: Callable[[Market], FeePayer] = lambda _: FeePayer.BUYER
    on_readings: _SlotFunction[None] = lambda *_: None
    """Hook for the mechanism's own records, called when a slot is settled and before `final`."""
    is_anonymous: bool = False
    """Whether members cannot choose their counterparties, so that certificates follow no trade."""
    list_pairs: Callable[[Draft, Market, int], Mapping[str, PairedSlot]] = lambda *_: {}
    """Returns what `confirm` reads from a slot's trades. Without it, corrections are pro rata."""
    has_fixed_trades: bool = False
    """Whether `confirm` reads only entries that are fixed at settlement, under all rules alike."""

    def build_simulated(self) -> MeteredMarket:
        """Return this settlement for a market with `CommunityRules`."""
        return MeteredMarket(
            self._divide_simulated,
            archived=self.positions.archived,
            held_nano=self.positions.held_nano,
            on_readings=self.on_readings,
        )

    def extend(self, mechanism: Mechanism) -> Mechanism:
        """Return the mechanism with this settlement for real markets and their simulations."""
        simulated = self.build_simulated()

        def steps(market: Market) -> Steps:
            table = dict(mechanism.steps(market))
            settled, final = (Phase.METERED, Phase.SETTLED), (Phase.SETTLED, Phase.FINAL)
            table[settled] = _choose(self.settle, simulated.settle, table[settled])
            table[final] = _choose(self.finalize, simulated.finalize, table[final])
            return table

        def unmetered_wh(
            draft: Draft, market: str, start_s: int, owner: str, readings: list[Reading]
        ) -> int:
            if has_terms(draft, market, start_s):
                return 0  # a real meter sits at the connection, so nothing bypasses it
            return mechanism.unmetered_wh(draft, market, start_s, owner, readings)

        return dataclasses.replace(
            mechanism,
            steps=steps,
            purchases_wh=_choose(
                self.compute_purchases_wh, simulated.purchases_wh, mechanism.purchases_wh
            ),
            sales=_choose(self.list_sales, simulated.sales, mechanism.sales),
            unmetered_wh=unmetered_wh,
        )

    def settle(self, draft: Draft, market: Market, start_s: int, slot: SlotState) -> SlotState:
        """Post all bill lines, and return the slot in phase `settled`."""
        day, result = self._settle_latest(draft, market, start_s, slot)
        postings = SlotPostings(draft, slot.tariff)
        for owner, lines in result.lines.items():
            escrow_nano = self.positions.held_nano(draft, owner, market.market, start_s)
            postings.enter(owner, escrow_nano, lines)
        postings.close()
        _store(draft, market.market, start_s, day, result)
        self._store_pairs(draft, market, start_s, day.prices.day)
        self.on_readings(draft, market, start_s, slot)
        return msgspec.structs.replace(
            slot,
            phase=Phase.SETTLED,
            grid_import_wh=postings.energy_wh[LineKind.GRID_IMPORT],
            grid_export_wh=postings.energy_wh[LineKind.GRID_EXPORT],
        )

    def finalize(self, draft: Draft, market: Market, start_s: int, slot: SlotState) -> SlotState:
        """Issue credit notes for late readings or allocations, then archive the final slot."""
        self.on_readings(draft, market, start_s, slot)
        day, latest, energies = self._read_latest(draft, market, start_s, slot)
        used = {
            owner: stored.settled or latest[owner]
            for owner, stored in readings_of(draft, market.market, start_s).items()
        }
        billed = {}
        for owner in used:
            stored = draft.get(traded_key(owner, market.market, day.prices.day), TradedDay)
            if stored is not None and (record := _find(stored.slots, start_s)) is not None:
                billed[owner] = record.energy
        used_tariffs = read_settled_tariffs(draft, market.market, start_s, slot.tariff)
        tariffs = read_latest_tariffs(draft, market.market, start_s, slot.tariff, day)
        divide = partial(self._divide, draft, market, start_s, slot, day.prices)
        postings = SlotPostings(draft, slot.tariff)
        if used != latest or billed != energies or used_tariffs != tariffs:
            billed = {owner: billed.get(owner, NO_ENERGY) for owner in used}
            before = divide(used, billed, used_tariffs)
            after = divide(latest, energies, tariffs)
            for owner, lines in after.lines.items():
                postings.replace(owner, before.lines[owner], lines)
            postings.close()
            _store(draft, market.market, start_s, day, after)
        elif not (billed and self.has_fixed_trades):
            _store(draft, market.market, start_s, day, divide(latest, energies, tariffs))
        self._store_pairs(draft, market, start_s, day.prices.day)
        return archive_slot(draft, market, start_s, slot, postings, self.positions.archived)

    def compute_purchases_wh(
        self, draft: Draft, market: Market, start_s: int, slot: SlotState
    ) -> Mapping[str, tuple[int, int]]:
        """Return each member's energy from other members and from the grid, by latest readings."""
        _, result = self._settle_latest(draft, market, start_s, slot)
        return {
            owner: (exchanged_wh(own, LineKind.PURCHASE), exchanged_wh(own, LineKind.GRID_IMPORT))
            for owner, own in result.lines.items()
        }

    def list_sales(self, draft: Draft, market: Market, start_s: int, slot: SlotState) -> list[Sale]:
        """Return the sales between members according to the latest readings."""
        _, result = self._settle_latest(draft, market, start_s, slot)
        sales = sales_of(result.lines, standings(draft, result.lines, slot.tariff.billing_day))
        if self.is_anonymous and draft.rules_version >= PRO_RATA_SINCE:
            return [sale._replace(trade=None) for sale in sales]
        return sales

    def _store_pairs(self, draft: Draft, market: Market, start_s: int, day: str) -> None:
        """Store a slot's pairs. `final` repeats this for slots settled before an upgrade."""
        if draft.rules_version < PAIRS_SINCE:
            return
        for owner, record in self.list_pairs(draft, market, start_s).items():
            key = paired_key(owner, market.market, day)
            stored = draft.get(key, PairedDay)
            slots = stored.slots if stored is not None else []
            if record != _find(slots, start_s):
                draft.put(key, PairedDay(_insert(slots, record)), added=record)

    def _settle_latest(
        self, draft: Draft, market: Market, start_s: int, slot: SlotState
    ) -> tuple[DayReadings, _Settlement]:
        day, readings, energies = self._read_latest(draft, market, start_s, slot)
        tariffs = read_latest_tariffs(draft, market.market, start_s, slot.tariff, day)
        return day, self._divide(
            draft, market, start_s, slot, day.prices, readings, energies, tariffs
        )

    def _read_latest(
        self, draft: Draft, market: Market, start_s: int, slot: SlotState
    ) -> tuple[DayReadings, Readings, dict[str, BillableEnergy]]:
        prices = _read_prices(draft, market, start_s, slot, self.get_payer(market))
        day = DayReadings.read(draft, market.market, prices)
        seconds = range(start_s, end_of_slot_s(draft, market, start_s))
        readings, energies = latest_readings(draft, market, start_s), {}
        for owner, own in readings.items():
            export_wh, import_wh = registers_of(own)
            estimated = 0
            by_device = 1
            for reading in own:
                estimated |= reading.quality != Quality.MEASURED
                by_device &= reading.sender == reading.meter
            metered = BillableEnergy(import_wh, export_wh, 0, 0, estimated, by_device)
            energies[owner] = day.limit(owner, seconds, metered)
        return day, readings, energies

    def _divide(
        self,
        draft: Draft,
        market: Market,
        start_s: int,
        slot: SlotState,
        prices: DayPrices,
        readings: Readings,
        energies: Mapping[str, BillableEnergy],
        own_tariffs: Mapping[str, SlotTariff],
    ) -> _Settlement:
        """Divide a slot's energy into metered trades, shared energy, and exchange with the grid."""
        limited = {
            owner: [Reading(owner, owner, 0, Quality.MEASURED, own.need_wh, own.surplus_wh)]
            for owner, own in energies.items()
        }
        trades = self.confirm(draft, market, start_s, slot, limited)
        division, records = _share_remainder(
            market.market, start_s, slot.tariff, prices.payer, trades, energies, own_tariffs
        )
        lines, totals = add_grid_lines(division, start_s, slot.tariff, readings)
        if prices.own_supplier:
            lines = {owner: list(map(_for_comparison, own)) for owner, own in lines.items()}
        return _Settlement(lines, totals, records)

    def _divide_simulated(
        self, draft: Draft, market: Market, start_s: int, slot: SlotState, readings: Readings
    ) -> Division:
        trades = self.confirm(draft, market, start_s, slot, readings)
        payer = self.get_payer(market)
        own_tariffs = read_own_tariffs(draft, market.market, start_s, slot.tariff)
        return share_simulated_remainder(
            market.market, start_s, slot.tariff, payer, trades, readings, own_tariffs
        )


def share_simulated_remainder(
    market: str,
    start_s: int,
    tariff: SlotTariff,
    payer: FeePayer,
    trades: Division,
    readings: Readings,
    own_tariffs: Mapping[str, SlotTariff] = MappingProxyType({}),
) -> Division:
    """Add the shared remainder to a simulated slot's trades; all metered energy takes part."""
    energies = {}
    for owner, own in readings.items():
        export_wh, import_wh = registers_of(own)
        energies[owner] = BillableEnergy(import_wh, export_wh, import_wh, export_wh, 0, 0)
    division, _ = _share_remainder(market, start_s, tariff, payer, trades, energies, own_tariffs)
    return division


def _share_remainder(
    market: str,
    start_s: int,
    tariff: SlotTariff,
    payer: FeePayer,
    trades: Division,
    energies: Mapping[str, BillableEnergy],
    own_tariffs: Mapping[str, SlotTariff],
) -> tuple[Division, dict[str, TradedSlot]]:
    """Add the shared remainder to the confirmed trades; also return each member's trade totals."""
    lines = {owner: list(trades.lines.get(owner, ())) for owner in energies}
    records = {}
    for owner, energy in energies.items():
        sums = add_lines(NO_BILL, lines[owner], []) if lines[owner] else NO_BILL
        amounts = sums.bought_wh, sums.purchases_nano, sums.sold_wh, sums.sales_nano
        records[owner] = TradedSlot(start_s, *energy, *amounts)
    price = None
    if leaves_room(tariff):
        demand_wh = {owner: own.need_wh - own.bought_wh for owner, own in records.items()}
        supply_wh = {owner: own.surplus_wh - own.sold_wh for owner, own in records.items()}
        paid_nano = -sum(record.bought_nano for record in records.values())
        band = price_limits(payer, tariff)
        # The price is set before anybody stays out, so that no misstated own price can move it.
        remainder_wh = min(sum(demand_wh.values()), sum(supply_wh.values()))
        price = price_remainder(band, trades.contracted_wh, paid_nano, remainder_wh)
        bought_wh, sold_wh = match_at_price(demand_wh, supply_wh, price, payer, own_tariffs)
        reference = shared_id(market, start_s)
        for side, parts_wh in ((Side.OFFER, sold_wh), (Side.BID, bought_wh)):
            for owner, energy_wh in parts_wh.items():
                lines[owner] += exchange_lines(
                    start_s, side, reference, energy_wh, 2 * price, tariff, payer
                )
    return Division(lines, trades.contracted_wh, price), records


def _choose[Result](
    real: _SlotFunction[Result], simulated: _SlotFunction[Result], other: _SlotFunction[Result]
) -> _SlotFunction[Result]:
    """Return a function that calls `real` under terms, and `simulated` under `CommunityRules`."""

    def call(draft: Draft, market: Market, start_s: int, slot: SlotState) -> Result:
        if has_terms(draft, market.market, start_s):
            return real(draft, market, start_s, slot)
        chosen = other if market.community_rules is None else simulated
        return chosen(draft, market, start_s, slot)

    return call


def _for_comparison(line: BillLine) -> BillLine:
    """Zero a bill line's amount if the member's own supplier or the grid operator bills it."""
    return msgspec.structs.replace(line, amount_nano=0) if line.kind in BILLED_BY_OTHERS else line


def _read_prices(
    draft: Draft, market: Market, start_s: int, slot: SlotState, payer: FeePayer
) -> DayPrices:
    """Return the stored prices and terms of a slot's day, or build them at its first settlement."""
    day = slot.tariff.billing_day
    stored = draft.get(day_prices_key(market.market, day), DayPrices)
    if stored is not None and stored.start_s <= start_s < stored.end_s:
        return stored

    def is_of_day(at_s: int) -> bool:
        opened = draft.get(slot_key(market.market, at_s), SlotState)
        tariff = opened.tariff if opened else draft.get(tariff_key(market.market, at_s), SlotTariff)
        return tariff is not None and tariff.billing_day == day

    first_s, last_s, length_s = start_s, start_s, market.slot_length_s
    while is_of_day(first_s - length_s):
        first_s -= length_s
    while is_of_day(last_s + length_s):
        last_s += length_s
    end_s = end_of_slot_s(draft, market, last_s)
    if stored is not None:  # without a timetable, a day's slots may get their tariffs one by one
        first_s, end_s = min(first_s, stored.start_s), max(end_s, stored.end_s)
        return msgspec.structs.replace(stored, start_s=first_s, end_s=end_s)
    history = draft.require(terms_key(market.market), TermsHistory)
    terms, is_first = history.at(start_s), int(history.terms[0].first_day == day)
    return DayPrices(day, first_s, end_s, is_first, terms.own_supplier, payer, [], b"")


def _store(draft: Draft, market: str, start_s: int, day: DayReadings, result: _Settlement) -> None:
    """Store a settled slot's totals, price and members' energy, replacing earlier values."""
    totals, prices = result.totals, day.prices
    draft.put(shared_key(market, start_s), totals)
    note_allocation(draft, market, start_s, day)
    price = SlotPrice(start_s, totals.price_micro_per_kwh, totals.shared_wh)
    if price != _find(prices.slots, start_s):
        updated = msgspec.structs.replace(prices, slots=_insert(prices.slots, price))
        added = msgspec.structs.replace(prices, slots=[price])
        draft.put(day_prices_key(market, prices.day), updated, added=added)
    for owner, record in result.records.items():
        key = traded_key(owner, market, prices.day)
        stored = draft.get(key, TradedDay)
        slots = stored.slots if stored is not None else []
        if record != _find(slots, start_s):
            traded = TradedDay(int(owner in day.percents), _insert(slots, record))
            draft.put(key, traded, added=record)


_START: Callable[[SlotPrice | TradedSlot | PairedSlot], int] = attrgetter("start_s")


def _find[Record: (SlotPrice, TradedSlot, PairedSlot)](
    records: list[Record], start_s: int
) -> Record | None:
    """Return the record of the slot at `start_s` from a list sorted by start, or None."""
    index = bisect_left(records, start_s, key=_START)
    return records[index] if index < len(records) and records[index].start_s == start_s else None


def _insert[Record: (SlotPrice, TradedSlot, PairedSlot)](
    records: list[Record], new: Record
) -> list[Record]:
    updated = records.copy()
    first = bisect_left(records, new.start_s, key=_START)
    updated[first : bisect_right(records, new.start_s, key=_START)] = [new]
    return updated
