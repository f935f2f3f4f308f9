"""Homes that quote what they expect of the day, and order a block for each load that can wait."""

from __future__ import annotations

from typing import TYPE_CHECKING, NamedTuple

import numpy as np

from gridpact.core.model import Phase, Side
from gridpact.core.model.assets import SECONDS_PER_HOUR, Window, whole_slots
from gridpact.ledger.rules.keys import position_key
from gridpact.ledger.rules.transactions import Kind, PlaceOrder
from gridpact.markets.blocks.book import book_from
from gridpact.markets.blocks.clearing import Choice, regretted
from gridpact.markets.blocks.outcome import BlockOutcome, BlockResult, DayResult
from gridpact.markets.blocks.solver.branch_and_bound import choose_blocks
from gridpact.markets.blocks.solver.model import load_solver
from gridpact.markets.blocks.terms import (
    NO_PARENT,
    BlockPayload,
    PlacedOrders,
    ProposalBody,
    Quote,
    QuotesPayload,
    block_market,
)
from gridpact.markets.requests.suggested_price import band_of
from gridpact.simulation.agents import quotes
from gridpact.simulation.runner.household_agents import HomePlayers
from gridpact.simulation.runner.market_agents import Agreed, Delivered, Outcome
from gridpact.simulation.runner.population import NO_POSITION

if TYPE_CHECKING:
    from collections.abc import Sequence

    from gridpact.core.codec import Wire
    from gridpact.core.model import Profiles, Scenario, Slot, SlotPrices, TradeCut
    from gridpact.ledger.rules.genesis import Market
    from gridpact.markets.blocks.book import Book
    from gridpact.simulation.agents.home_state import Run
    from gridpact.simulation.runner.outbox import Outbox, Signed

NOTHING = Quote(Side.BID, 0, 0)


class _Wanted(NamedTuple):
    """A load that a home would like to run on its neighbours' energy."""

    row: int
    run: Run
    first: int
    """Slot of the day in which it can begin at the earliest."""
    order: BlockPayload


class BlockPlayers(HomePlayers):
    """Members that forecast and plan their homes."""

    def __init__(
        self, scenario: Scenario, profiles: Profiles, prices: Sequence[SlotPrices], outbox: Outbox
    ) -> None:
        super().__init__(scenario, profiles, prices, outbox)
        self._row = profiles.row
        homes = [member.home for member in scenario.members if member.home is not None]
        if any(not load.interruptible for home in homes for load in home.deferrable):
            load_solver()  # if it is missing, better now than after a day of orders
        self._days: list[DayResult] = []

    @staticmethod
    def market(scenario: Scenario) -> Market:
        """Write the market's rules for the genesis file."""
        return block_market(
            scenario.market_id,
            scenario.slot_length_s,
            scenario.orders_per_slot,
        )

    async def trade(self, index: int) -> Agreed:
        """Clear the whole day before its first slot."""
        if index == self._today.start:
            await self._clear_day()
        self._expected_wh = self._population.orders_wh(index)
        return Agreed(self._expected_wh, ())

    async def _clear_day(self) -> None:
        """Send all orders, propose the best choice of blocks, and move the loads to where it is."""
        today = slice(self._today.start, self._today.stop)
        slots = self._slots[today]
        wanted = self._wanted()
        placed = await self._place(wanted)
        await self._outbox.move(slots, Phase.CLOSED)
        members = list(self._rows)
        begun = {(name, 0) for name in members} | {(members[one.row], one.first) for one in wanted}
        book = await self._book(begun)
        choice = choose_blocks(book.day)
        if choice.accepted:
            body = ProposalBody(self._scenario.market_id, slots[0].start_s, choice.accepted)
            await self._outbox.send_sound([self._outbox.by_operator(Kind.BLOCK_PROPOSAL, body)])
        await self._outbox.move(slots, Phase.CLEARED)
        self._days.append(_result(slots, book, choice))
        for one in choice.accepted:
            load = placed[book.senders[one.block]]
            begin = load.first + one.later_slots
            last = begin + len(load.order.energy_wh) - 1
            load.run.window = Window(slots[begin].start_s, slots[last].end_s)
        if choice.accepted:
            self._population.plan_homes(today.start, today.stop)

    def _wanted(self) -> list[_Wanted]:
        """Return the loads that can run whole in some slots of the day, each as a block.

        Elsewhere a load runs on grid energy, so that is its limit. A little less, and it never
        takes energy from a neighbour who needs it now.
        """
        today, length_s = self._today, self._scenario.slot_length_s
        found = []
        for row, run, _ in self._population.movable_runs():
            window = whole_slots(run.window, self._row)
            rooms = [
                index
                for index in today
                if self._slots[index].length_s == length_s
                and window.start_s <= self._slots[index].start_s
                and self._slots[index].end_s <= window.end_s
            ]
            bands = [band_of(self._prices[index]) for index in rooms]
            full_wh = run.load.power_w * length_s // SECONDS_PER_HOUR
            whole, rest_wh = divmod(run.remaining_wh, full_wh)
            energy_wh = [full_wh] * whole + [rest_wh] * bool(rest_wh)
            if len(rooms) < len(energy_wh) or not all(bands):
                continue
            limit = min(band[-1] for band in bands) - 1
            later = len(rooms) - len(energy_wh)
            order = BlockPayload(Side.BID, limit, energy_wh, later, NO_PARENT)
            found.append(_Wanted(row, run, rooms[0] - today.start, order))
        return found

    async def _place(self, wanted: Sequence[_Wanted]) -> dict[tuple[str, int], _Wanted]:
        """Send quotes for what homes plan beside these loads, and a block for each of them.

        Returns:
            the loads by sender and nonce of their blocks.
        """
        members = self._members
        planned_wh = self._population.planned_wh(self._today.start, self._today.stop)
        moved = {(one.row, one.run.key) for one in wanted}
        for row, run, energy_wh in self._population.movable_runs():
            if (row, run.key) in moved and energy_wh:
                planned_wh[row] += np.array(energy_wh[: len(self._today)])
        rows = []
        for slot, index in enumerate(self._today):
            made = quotes(
                members,
                planned_wh[:, slot],
                self._prices[index],
                self._slots[index],
                self._scenario.seed,
            )
            rows.append(
                {
                    one.participant_id: Quote(one.side, one.price_micro_per_kwh, one.energy_wh)
                    for one in made
                }
            )
        signed = []
        for member in members:
            mine = [row.get(member.participant_id, NOTHING) for row in rows]
            if any(quote.energy_wh for quote in mine):
                signed.append(
                    self._write(member.participant_id, Kind.SLOT_QUOTES, 0, QuotesPayload(mine))
                )
        placed = {}
        for load in wanted:
            sender = members[load.row].participant_id
            placed[sender, self._outbox.wallet.next_nonce(sender)] = load
            signed.append(self._write(sender, Kind.BLOCK_ORDER, load.first, load.order))
        await self._outbox.send(signed)
        return placed

    def _write(self, sender: str, kind: Kind, first: int, payload: Wire) -> Signed:
        start_s = self._slots[self._today.start + first].start_s
        body = PlaceOrder(self._scenario.market_id, start_s)
        return self._outbox.by(sender, kind, body, payload, expiry_s=start_s)

    async def _book(self, begun: set[tuple[str, int]]) -> Book:
        """Read the orders as they stand on the ledger, given who placed some in which slot."""
        market, order = self._scenario.market_id, sorted(begun)
        keys = [
            position_key("placed", name, market, self._slots[self._today.start + first].start_s)
            for name, first in order
        ]
        held = zip(order, await self._outbox.engine.values(keys), strict=True)
        placed = {place: value for place, value in held if isinstance(value, PlacedOrders)}
        return book_from(placed, [band_of(self._prices[index]) for index in self._today])

    def deliver(self, index: int, cuts: Sequence[TradeCut]) -> Delivered:
        """Let homes do what they planned: meters decide what their trades come to."""
        nothing = [NO_POSITION] * len(self.meters)
        return self._population.deliver(index, self._expected_wh, nothing)

    def outcome(self) -> Outcome:
        """Give all blocks, what homes did, and how good forecasts were."""
        return self._outcome(BlockOutcome(tuple(self._days)))


def _result(slots: Sequence[Slot], book: Book, choice: Choice) -> DayResult:
    """Say what became of each block of a day."""
    prices = choice.cleared.prices_micro_per_kwh
    later = {one.block: one.later_slots for one in choice.accepted}
    missed = set(regretted(book.day, choice))
    found = []
    for place, (block, (owner, _)) in enumerate(zip(book.day.blocks, book.senders, strict=True)):
        accepted = place in later
        found.append(
            BlockResult(
                owner,
                block.side,
                block.price_micro_per_kwh,
                sum(block.energy_wh),
                slots[block.first].start_s,
                slots[block.first + block.later_slots].start_s,
                slots[block.first + later[place]].start_s if accepted else None,
                block.price_nano(prices, later[place]) if accepted else 0,
                place in missed,
            )
        )
    return DayResult(slots[0].start_s, choice.cleared.gain_nano, choice.gap_nano, tuple(found))
