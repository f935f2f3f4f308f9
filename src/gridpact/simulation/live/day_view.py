"""An in-memory view of the current trading day, so that web pages need not read the ledger."""

from collections import Counter, defaultdict, deque
from typing import TYPE_CHECKING

from gridpact.core.codec import decode
from gridpact.core.model import (
    Bill,
    BillLine,
    CreditNote,
    Phase,
    Quality,
    SharedEnergy,
    Side,
    SlotContracts,
    SlotOrders,
    SlotReadings,
    SlotState,
)
from gridpact.core.units import money_nano
from gridpact.ledger.rules.keys import bill_key, credit_key, position_key, shared_key, slot_key
from gridpact.ledger.rules.own_prices import OwnPriceDay, own_price_day_key
from gridpact.ledger.settlement import NO_BILL, add_lines, choose_readings, registers_of
from gridpact.simulation.live.results import (
    MemberDay,
    MemberMoney,
    MemberOrder,
    MemberSlot,
    SlotNow,
)

if TYPE_CHECKING:
    from collections.abc import Sequence

    from gridpact.core.codec import Wire
    from gridpact.core.model import Slot
    from gridpact.node import EmbeddedEngine, EnginePort


DAYS_KEPT = 7
"""Number of past days whose bill totals are kept for display."""


class DayBook:
    """Market totals and per-member data of the billing day being traded.

    Args:
        market: ID of the market on the ledger.
        names: IDs of all members.
        slots: the slots of all days, in time order.
    """

    def __init__(self, market: str, names: Sequence[str], slots: Sequence[Slot]) -> None:
        self._market, self._names, self._slots = market, names, slots
        self._settled_slots = 0
        """Number of slots settled at the last update; slots settle in time order."""
        self.earlier: deque[tuple[str, dict[str, MemberMoney]]] = deque(maxlen=DAYS_KEPT)
        """Completed days, each with the amounts of every member."""
        self._begin("")

    def _begin(self, day: str) -> None:
        self.day = day
        self.shared_wh = 0
        self.traders: dict[Side, tuple[str, ...]] = dict.fromkeys(Side, ())
        """Members with contracts in the latest cleared slot, by side."""
        self._shown: dict[int, SlotNow] = {}
        """Cleared slots, keyed by start time."""
        self._orders: dict[str, dict[int, MemberOrder]] = defaultdict(dict)
        self._settled: dict[str, list[MemberSlot]] = defaultdict(list)
        self._lines: dict[tuple[str, int], list[BillLine]] = defaultdict(list)
        """Bill lines that were read but are not shown yet, by member and slot start."""
        self._lines_read: Counter[str] = Counter()
        self._totals_nano: dict[str, int] = {}
        """Each member's bill with its corrections, once the day is final."""

    @property
    def slots(self) -> tuple[SlotNow, ...]:
        """Slots of the day that are cleared, in time order."""
        return tuple(self._shown.values())

    @property
    def next_slot(self) -> Slot | None:
        """The first slot that is not yet cleared."""
        later = self._slots[self._settled_slots :]
        return next((slot for slot in later if slot.start_s not in self._shown), None)

    async def follow(self, engine: EmbeddedEngine) -> None:
        """Update the view with the ledger's changes since the previous call, or since its start."""
        await self._note_totals(engine)
        for index in range(self._settled_slots, len(self._slots)):
            slot = self._slots[index]
            keys = [slot_key(self._market, slot.start_s), shared_key(self._market, slot.start_s)]
            state, shared = await engine.values(keys)
            if not isinstance(state, SlotState) or state.phase < Phase.CLEARED:
                return
            if state.tariff.billing_day != self.day:
                await self._note_totals(engine)
                self.end_day()
                self._begin(state.tariff.billing_day)
            if slot.start_s not in self._shown:
                await self._note_orders(engine, slot.start_s)
            shared_energy = shared if isinstance(shared, SharedEnergy) else None
            self._shown[slot.start_s] = _summarize_slot(slot, state, shared_energy)
            if state.phase >= Phase.SETTLED:
                self.shared_wh += self._shown[slot.start_s].shared_wh or 0
                await self._note_bills(engine, slot.start_s, state, shared_energy)
                self._settled_slots += 1

    def end_day(self) -> None:
        """Append the members' bill totals of the current day to `earlier`, if a day has begun."""
        if self.day:
            self.earlier.append((self.day, {name: self._money(name) for name in self._names}))

    async def _of_members(self, engine: EnginePort, what: str, start_s: int) -> list[Wire | None]:
        keys = [position_key(what, name, self._market, start_s) for name in self._names]
        return await engine.values(keys)

    async def _note_orders(self, engine: EnginePort, start_s: int) -> None:
        """Record the members' orders and contracts, which the ledger drops after the day."""
        orders = await self._of_members(engine, "orders", start_s)
        contracts = await self._of_members(engine, "contracts", start_s)
        traders: dict[Side, list[str]] = {side: [] for side in Side}
        for name, slot_orders, slot_contracts in zip(self._names, orders, contracts, strict=True):
            member_contracts = (
                slot_contracts.contracts if isinstance(slot_contracts, SlotContracts) else []
            )
            for side in {contract.side for contract in member_contracts}:
                traders[side].append(name)
            for order in slot_orders.orders if isinstance(slot_orders, SlotOrders) else []:
                filled_wh = sum(
                    fill.energy_wh for fill in member_contracts if fill.order_nonce == order.nonce
                )
                self._orders[name][start_s] = MemberOrder(
                    start_s, order.side, order.energy_wh, order.price_micro_per_kwh, filled_wh
                )
        self.traders = {side: tuple(members) for side, members in traders.items()}

    async def _note_bills(
        self, engine: EmbeddedEngine, start_s: int, state: SlotState, shared: SharedEnergy | None
    ) -> None:
        """Record each member's readings and bill lines of a settled slot."""
        readings = await self._of_members(engine, "readings", start_s)
        for name, slot_readings in zip(self._names, readings, strict=True):
            documents = engine.store.documents(bill_key(name, self.day), self._lines_read[name])
            self._lines_read[name] += len(documents)
            for document in documents:
                line = decode(BillLine, document.data)
                self._lines[name, line.slot_start_s].append(line)
            bill = add_lines(NO_BILL, self._lines.pop((name, start_s), []), [])
            chosen = []
            if isinstance(slot_readings, SlotReadings):
                chosen = choose_readings(slot_readings.readings)
            given_wh, taken_wh = (
                registers_of(chosen) if chosen else _billed_registers(bill, firm=shared is None)
            )
            exchanged_wh = bill.bought_wh + bill.sold_wh
            turnover_nano = bill.sales_nano - bill.purchases_nano
            (own,) = await engine.values([own_price_day_key(name, self._market, self.day)])
            tariff = state.tariff
            if isinstance(own, OwnPriceDay):
                tariff = own.apply(tariff, start_s)
            self._settled[name].append(
                MemberSlot(
                    start_s=start_s,
                    taken_wh=taken_wh,
                    given_wh=given_wh,
                    bought_wh=bill.bought_wh,
                    sold_wh=bill.sold_wh,
                    price_micro_per_kwh=turnover_nano // exchanged_wh if exchanged_wh else None,
                    total_nano=bill.total_nano,
                    outside_nano=money_nano(tariff.feed_in_micro_per_kwh, given_wh)
                    - money_nano(tariff.retail_micro_per_kwh, taken_wh),
                    quality=max((reading.quality for reading in chosen), default=Quality.MEASURED),
                )
            )

    async def _note_totals(self, engine: EnginePort) -> None:
        """Record the bills with the corrections from late readings, once the day is final."""
        if not self.day:
            return
        (state,) = await engine.values([slot_key(self._market, max(self._shown))])
        if not isinstance(state, SlotState) or state.phase < Phase.FINAL:
            return
        for name in self._names:
            bill, note = await engine.values([bill_key(name, self.day), credit_key(name, self.day)])
            billed_nano = bill.total_nano if isinstance(bill, Bill) else 0
            corrected_nano = note.change.total_nano if isinstance(note, CreditNote) else 0
            self._totals_nano[name] = billed_nano + corrected_nano

    def member(self, name: str) -> MemberDay:
        """Return a member's day so far."""
        return MemberDay(
            participant_id=name,
            day=self.day,
            slots=tuple(self._settled.get(name, ())),
            orders=tuple(self._orders.get(name, {}).values()),
            money=self._money(name),
            earlier=tuple((day, money[name]) for day, money in self.earlier),
        )

    def _money(self, name: str) -> MemberMoney:
        settled = self._settled.get(name, ())
        return MemberMoney(
            self._totals_nano.get(name, sum(slot.total_nano for slot in settled)),
            sum(slot.outside_nano for slot in settled),
        )


def _billed_registers(bill: Bill, *, firm: bool) -> tuple[int, int]:
    """Return a slot's export and import from its bill lines; a final slot has no readings."""
    export_wh, import_wh = bill.sold_wh + bill.grid_export_wh, bill.bought_wh + bill.grid_import_wh
    # A firm trade that was not metered is offset by the opposite exchange with the grid.
    offset_wh = min(export_wh, import_wh) if firm else 0
    return export_wh - offset_wh, import_wh - offset_wh


def _summarize_slot(slot: Slot, state: SlotState, shared: SharedEnergy | None) -> SlotNow:
    shared_wh, turnover_nano = state.traded_wh, state.turnover_nano
    if shared is not None:
        shared_wh, turnover_nano = shared.shared_wh, shared.turnover_nano
    return SlotNow(
        start_s=slot.start_s,
        end_s=slot.end_s,
        phase=state.phase,
        retail_micro_per_kwh=state.tariff.retail_micro_per_kwh,
        feed_in_micro_per_kwh=state.tariff.feed_in_micro_per_kwh,
        network_fee_micro_per_kwh=state.tariff.network_fee_micro_per_kwh,
        orders=state.orders,
        trades=state.trades,
        traded_wh=state.traded_wh,
        shared_wh=shared_wh if state.phase >= Phase.SETTLED else None,
        price_micro_per_kwh=turnover_nano // shared_wh if shared_wh else None,
    )
