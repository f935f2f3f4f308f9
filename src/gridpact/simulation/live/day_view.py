"""An in-memory view of the current trading day, so that web pages need not read the ledger."""

from __future__ import annotations

from collections import defaultdict, deque
from typing import TYPE_CHECKING

from gridpact.core.model import (
    Bill,
    CreditNote,
    Phase,
    SharedEnergy,
    Side,
    SlotContracts,
    SlotOrders,
    SlotReadings,
    SlotState,
)
from gridpact.core.units import money_nano
from gridpact.ledger.rules.keys import bill_key, credit_key, position_key, shared_key, slot_key
from gridpact.ledger.settlement import NO_BILL, choose_readings, registers_of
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
    from gridpact.node import EnginePort


DAYS_KEPT = 7
"""Number of past days whose amounts are kept for display."""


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
        self._bills: dict[str, Bill] = {}
        self._credits_nano: dict[str, int] = {}
        self._is_final = False

    @property
    def slots(self) -> tuple[SlotNow, ...]:
        """Slots of the day that are cleared, in time order."""
        return tuple(self._shown.values())

    @property
    def next_slot(self) -> Slot | None:
        """The first slot that is not yet cleared."""
        later = self._slots[self._settled_slots :]
        return next((slot for slot in later if slot.start_s not in self._shown), None)

    async def follow(self, engine: EnginePort) -> None:
        """Update the view with the ledger's changes since the previous call.

        Call it after every step of a day: bills hold only running totals, and each slot's amounts
        are derived from their differences.
        """
        if self._settled_slots and not self._is_final:
            await self._note_corrections(engine)
        for index in range(self._settled_slots, len(self._slots)):
            slot = self._slots[index]
            keys = [slot_key(self._market, slot.start_s), shared_key(self._market, slot.start_s)]
            state, shared = await engine.values(keys)
            if not isinstance(state, SlotState) or state.phase < Phase.CLEARED:
                return
            if state.tariff.billing_day != self.day:
                self.end_day()
                self._begin(state.tariff.billing_day)
            if slot.start_s not in self._shown:
                await self._note_orders(engine, slot.start_s)
            shared_energy = shared if isinstance(shared, SharedEnergy) else None
            self._shown[slot.start_s] = _summarize_slot(slot, state, shared_energy)
            if state.phase >= Phase.SETTLED:
                self.shared_wh += self._shown[slot.start_s].shared_wh or 0
                await self._note_bills(engine, slot.start_s, state)
                self._settled_slots += 1

    def end_day(self) -> None:
        """Add the current day's amounts to `earlier`, if a day has begun."""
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

    async def _note_bills(self, engine: EnginePort, start_s: int, state: SlotState) -> None:
        """Record each member's readings and the change of its bill in a slot."""
        readings = await self._of_members(engine, "readings", start_s)
        bills = await engine.values([bill_key(name, self.day) for name in self._names])
        for name, slot_readings, bill in zip(self._names, readings, bills, strict=True):
            if not isinstance(slot_readings, SlotReadings) or not isinstance(bill, Bill):
                continue
            chosen = choose_readings(slot_readings.readings)
            given_wh, taken_wh = registers_of(chosen)
            before = self._bills.get(name, NO_BILL)
            self._bills[name] = bill
            bought_wh, sold_wh = bill.bought_wh - before.bought_wh, bill.sold_wh - before.sold_wh
            turnover_nano = (bill.sales_nano - before.sales_nano) - (
                bill.purchases_nano - before.purchases_nano
            )
            exchanged_wh = bought_wh + sold_wh
            tariff = state.tariff
            self._settled[name].append(
                MemberSlot(
                    start_s=start_s,
                    taken_wh=taken_wh,
                    given_wh=given_wh,
                    bought_wh=bought_wh,
                    sold_wh=sold_wh,
                    price_micro_per_kwh=turnover_nano // exchanged_wh if exchanged_wh else None,
                    total_nano=bill.total_nano - before.total_nano,
                    outside_nano=money_nano(tariff.feed_in_micro_per_kwh, given_wh)
                    - money_nano(tariff.retail_micro_per_kwh, taken_wh),
                    quality=max(reading.quality for reading in chosen),
                )
            )

    async def _note_corrections(self, engine: EnginePort) -> None:
        """Record the corrections from late readings, once the day is final."""
        last = slot_key(self._market, self._slots[self._settled_slots - 1].start_s)
        (state,) = await engine.values([last])
        if not isinstance(state, SlotState) or state.phase < Phase.FINAL:
            return
        self._is_final = True
        notes = await engine.values([credit_key(name, self.day) for name in self._names])
        for name, note in zip(self._names, notes, strict=True):
            if isinstance(note, CreditNote):
                self._credits_nano[name] = note.change.total_nano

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
        corrected_nano = self._credits_nano.get(name, 0)
        return MemberMoney(
            sum(slot.total_nano for slot in settled) + corrected_nano,
            sum(slot.outside_nano for slot in settled),
        )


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
