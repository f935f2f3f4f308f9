"""Household agents that quote their daily forecast and place a block per deferrable load."""

from typing import TYPE_CHECKING, NamedTuple, cast

import numpy as np

from gridpact.core.model import Phase, Side
from gridpact.core.model.assets import Window, whole_slots
from gridpact.ledger.rules.transactions import Kind, PlaceOrder
from gridpact.markets.blocks.agents.block_orders import build_block
from gridpact.markets.blocks.clearing import Choice, find_paradoxically_rejected
from gridpact.markets.blocks.outcome import BlockOutcome, BlockResult, DayResult
from gridpact.markets.blocks.solver.model import load_solver
from gridpact.markets.blocks.terms import (
    NO_QUOTE,
    BlockPayload,
    Quote,
    QuotesPayload,
    block_market,
)
from gridpact.markets.requests.suggested_price import band_of
from gridpact.simulation.agents import quotes
from gridpact.simulation.runner.household_agents import HouseholdAgents
from gridpact.simulation.runner.market_agents import AgentResults, AgreedTrades, PhysicalFlows

if TYPE_CHECKING:
    from collections.abc import Sequence

    from gridpact.core.codec import Wire
    from gridpact.core.model import Profiles, Scenario, Slot, SlotPrices, TradeCut
    from gridpact.ledger.rules.genesis import Market
    from gridpact.markets.blocks.book import Book
    from gridpact.node.client.submitter import SubmissionOutcome, TransactionRequest
    from gridpact.simulation.agents.home_state import Run
    from gridpact.simulation.runner.outbox import Outbox


class _BlockLoad(NamedTuple):
    """A deferrable load with the block order that would run it on local energy."""

    row: int
    run: Run
    first: int
    """Index, within the day, of the earliest slot in which the load can start."""
    order: BlockPayload


class BlockAgents(HouseholdAgents):
    """Agents that forecast and schedule their households, then place quotes and blocks."""

    def __init__(
        self, scenario: Scenario, profiles: Profiles, prices: Sequence[SlotPrices], outbox: Outbox
    ) -> None:
        super().__init__(scenario, profiles, prices, outbox)
        self._row = profiles.row
        homes = [member.home for member in scenario.members if member.home is not None]
        if any(not load.interruptible for home in homes for load in home.deferrable):
            load_solver()  # fail before any order is placed if the solver is missing
        self._days: list[DayResult] = []

    @staticmethod
    def market(scenario: Scenario) -> Market:
        """Return the market definition for the genesis file."""
        return block_market(
            scenario.market_id,
            scenario.slot_length_s,
            scenario.orders_per_slot,
        )

    async def trade(self, index: int) -> AgreedTrades:
        """Clear the whole day before its first slot."""
        if index == self._today.start:
            await self._clear_day()
        self._expected_wh = self._population.orders_wh(index)
        return AgreedTrades(self._expected_wh, ())

    async def _clear_day(self) -> None:
        """Submit all orders, and move the loads of the accepted blocks to their slots."""
        today = slice(self._today.start, self._today.stop)
        slots = self._slots[today]
        loads = self._list_block_loads()
        outcomes = await self._place(loads)
        book, choice = cast("tuple[Book, Choice]", await self._outbox.solve(slots[0]))
        await self._outbox.advance(slots[0], Phase.CLEARED)
        self._days.append(_result(slots, book, choice))
        placed = {
            (self._members[load.row].participant_id, outcome.nonce): load
            for load, outcome in zip(loads, outcomes, strict=True)
        }
        for entry in choice.accepted:
            load = placed[book.senders[entry.block]]
            begin = load.first + entry.later_slots
            last = begin + len(load.order.energy_wh) - 1
            load.run.window = Window(slots[begin].start_s, slots[last].end_s)
        if choice.accepted:
            self._population.plan_homes(today.start, today.stop)

    def _list_block_loads(self) -> list[_BlockLoad]:
        """Return a block for each load that can run uninterrupted within the day."""
        today, length_s = self._today, self._scenario.slot_length_s
        limits = {index: self._compute_own_limits(index) for index in today}
        loads = []
        for row, run, _ in self._population.movable_runs():
            window = whole_slots(run.window, self._row)
            candidate_slots = [
                index
                for index in today
                if self._slots[index].length_s == length_s
                and window.start_s <= self._slots[index].start_s
                and self._slots[index].end_s <= window.end_s
            ]
            fee = self._population.shares.fees_micro_per_kwh.item(row)
            bands = []
            for index in candidate_slots:
                band = band_of(self._prices[index])
                highest = limits[index].highest_micro_per_kwh.item(row) - fee
                bands.append(range(band.start, min(band.stop, highest + 1)))
            if order := build_block(Side.BID, run.load.power_w, run.remaining_wh, length_s, bands):
                loads.append(_BlockLoad(row, run, candidate_slots[0] - today.start, order))
        return loads

    async def _place(self, loads: Sequence[_BlockLoad]) -> list[SubmissionOutcome]:
        """Submit a block order per deferrable load, and quotes for the homes' other net energy.

        Returns:
            A list that has the outcome of each block once the gate has closed.
        """
        members = self._members
        planned_wh = self._population.planned_wh(self._today.start, self._today.stop)
        moved = {(entry.row, entry.run.key) for entry in loads}
        for row, run, energy_wh in self._population.movable_runs():
            if (row, run.key) in moved and energy_wh:
                planned_wh[row] += np.array(energy_wh[: len(self._today)])
        rows = []
        for slot, index in enumerate(self._today):
            slot_quotes = quotes(
                members,
                planned_wh[:, slot],
                self._prices[index],
                self._slots[index],
                self._scenario.seed,
                fees_micro_per_kwh=self._population.shares.fees_micro_per_kwh,
                suppliers=self._get_suppliers(index),
            )
            rows.append(
                {
                    entry.participant_id: Quote(
                        entry.side, entry.price_micro_per_kwh, entry.energy_wh
                    )
                    for entry in slot_quotes
                }
            )
        signed = []
        for member in members:
            own_quotes = [row.get(member.participant_id, NO_QUOTE) for row in rows]
            if any(quote.energy_wh for quote in own_quotes):
                signed.append(
                    self._write(
                        member.participant_id, Kind.SLOT_QUOTES, 0, QuotesPayload(own_quotes)
                    )
                )
        senders = [members[load.row].participant_id for load in loads]
        blocks = [
            self._write(sender, Kind.BLOCK_ORDER, load.first, load.order)
            for sender, load in zip(senders, loads, strict=True)
        ]
        outcomes: list[SubmissionOutcome] = []
        await self._outbox.hold(signed, lambda _: None)  # Quotes may be rejected.
        await self._outbox.hold(blocks, outcomes.append)
        return outcomes

    def _write(self, sender: str, kind: Kind, first: int, payload: Wire) -> TransactionRequest:
        start_s = self._slots[self._today.start + first].start_s
        body = PlaceOrder(self._scenario.market_id, start_s)
        return self._outbox.by(sender, kind, body, payload, expiry_s=start_s)

    def deliver(self, index: int, cuts: Sequence[TradeCut]) -> PhysicalFlows:
        """Execute the households' schedules; the meters determine the settled volumes."""
        return self._population.deliver(index, self._expected_wh)

    def outcome(self) -> AgentResults:
        """Return the block results, the households' results and the forecast accuracy."""
        return self._outcome(BlockOutcome(tuple(self._days)))


def _result(slots: Sequence[Slot], book: Book, choice: Choice) -> DayResult:
    """Return the result of each block of a day."""
    prices = choice.cleared.prices_micro_per_kwh
    later = {entry.block: entry.later_slots for entry in choice.accepted}
    missed = set(find_paradoxically_rejected(book.day, choice))
    results = []
    for index, (block, (owner, _)) in enumerate(zip(book.day.blocks, book.senders, strict=True)):
        accepted = index in later
        results.append(
            BlockResult(
                owner,
                block.side,
                block.price_micro_per_kwh,
                sum(block.energy_wh),
                slots[block.first].start_s,
                slots[block.first + block.later_slots].start_s,
                slots[block.first + later[index]].start_s if accepted else None,
                block.price_nano(prices, later[index]) if accepted else 0,
                index in missed,
            )
        )
    return DayResult(slots[0].start_s, choice.cleared.gain_nano, choice.gap_nano, tuple(results))
