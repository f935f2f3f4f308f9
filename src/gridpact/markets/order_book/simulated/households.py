"""Household agents in an order-book market: one order per slot, for the forecast net energy."""

import asyncio
from typing import TYPE_CHECKING

from gridpact.core.errors import InvariantError
from gridpact.core.model import Phase, PlacedOrder, Settlement, Side, SlotState
from gridpact.ledger.orderbook.rules import book_market
from gridpact.ledger.rules.genesis import Market
from gridpact.ledger.rules.keys import slot_key
from gridpact.markets.order_book.simulated.book_totals import BookSums
from gridpact.markets.order_book.simulated.orders import OrderSender
from gridpact.markets.order_book.simulated.strategies import UserStrategies
from gridpact.simulation.runner.contract_totals import contracted_trades
from gridpact.simulation.runner.household_agents import HouseholdAgents
from gridpact.simulation.runner.market_agents import (
    AgentResults,
    AgreedTrades,
    PhysicalFlows,
    Trade,
)
from gridpact.simulation.runner.population import Positions

if TYPE_CHECKING:
    from collections.abc import Sequence

    from gridpact.core.model import Profiles, Scenario, SlotPrices, TradeCut
    from gridpact.simulation.runner.outbox import Outbox
    from gridpact.simulation.runner.standing_limits import LimitSource


class OrderBookAgents(HouseholdAgents):
    """Agents that forecast, schedule their households and submit quotes."""

    def __init__(
        self, scenario: Scenario, profiles: Profiles, prices: Sequence[SlotPrices], outbox: Outbox
    ) -> None:
        super().__init__(scenario, profiles, prices, outbox)
        self._shared = scenario.settlement is Settlement.METERED
        self._orders = OrderSender(scenario, profiles, outbox)
        self._orders.metered_wh = self._population.metered_wh
        self._strategies = UserStrategies(scenario, profiles, self._population, self._orders)
        self._orders.reprice = self._strategies.reprice
        self._trades: list[Trade] = []
        self._ordered_wh: list[int] = []
        """Energy that each member ordered in the current slot; positive is offered."""
        self._traded_wh: list[int] = []
        self._books = BookSums(self._orders.gates)

    @property
    def standing(self) -> LimitSource | None:
        """Standing price limits set by the members themselves."""
        return self._orders.standing

    @standing.setter
    def standing(self, standing: LimitSource | None) -> None:
        self._orders.standing = standing

    @staticmethod
    def market(scenario: Scenario) -> Market:
        """Return the market definition for the genesis file."""
        return book_market(
            scenario.market_id,
            scenario.slot_length_s,
            mechanism=scenario.mechanism,
            tie=scenario.tie,
            orders_per_slot=scenario.orders_per_slot,
            sealed_deposit_nano=scenario.sealed_deposit_micro * 1000,
            settlement=scenario.settlement,
            fee_payer=scenario.fee_payer,
        )

    async def trade(self, index: int) -> AgreedTrades:
        """Run all gates of a slot; the unfilled part of an order rests until the last gate."""
        slot = self._slots[index]
        self._expected_wh = self._population.orders_wh(index)
        wanted_wh = self._strategies.choose_orders(index, self._prices[index], self._expected_wh)
        wanted_wh = self._overstate_demand(wanted_wh)
        self._traded_wh = [0] * len(self._members)
        trades: list[Trade] = []
        for gate in range(self._orders.gates):
            if gate:
                await self._outbox.move([slot], Phase.OPEN)
            unfilled_wh = _add(wanted_wh, self._traded_wh, -1)
            placed = await self._orders.place(index, unfilled_wh, self._prices[index], gate)
            if self._orders.sealed:
                await self._orders.reveal(index)
            sellers = {order.participant_id for order in placed if order.side == Side.OFFER}
            engine, market = self._outbox.engine, self._outbox.market
            # Concurrent reads wait for a remote engine only once.
            contracted, (state,) = await asyncio.gather(
                contracted_trades(engine, market, slot.start_s, self._rows, sorted(sellers)),
                engine.values([slot_key(market, slot.start_s)]),
            )
            new = [trade for trade in contracted if trade.number >= len(trades)]
            trades += new
            if not isinstance(state, SlotState):
                raise InvariantError("a slot that is traded has no state")
            self._books.add(slot, gate, placed, state)
            self._population.shares.record_clearing(index, state)
            self._ordered_wh = _add(self._traded_wh, self._ordered_by_member(placed))
            self._traded_wh = _add(self._traded_wh, self._traded_by_member(new))
        self._orders.learn(self._ordered_wh, self._traded_wh)
        self._trades = trades
        return AgreedTrades(self._expected_wh, trades)

    def deliver(self, index: int, cuts: Sequence[TradeCut]) -> PhysicalFlows:
        """Execute the households' schedules, as far as their trades and the line limits allow."""
        # Under metered settlement, sharing needs no trade, so households deliver as scheduled.
        matched_wh = self._ordered_wh if self._shared else self._traded_wh
        firm_wh = None if self._shared else matched_wh
        positions = Positions(self._ordered_wh, matched_wh, self._cut_wh(cuts), firm_wh)
        caps_wh = self._cap_deliveries(self._traded_wh)
        delivered = self._population.deliver(index, self._expected_wh, positions, caps_wh)
        self._strategies.record_slot(self._ordered_wh, self._trades, delivered.net_wh)
        return delivered

    def outcome(self) -> AgentResults:
        """Return the busiest order book, the households' results and the forecast accuracy."""
        warnings = list(self._strategies.list_warnings())
        if self._population.unlearned_days:
            warnings.append(
                f"{self._population.unlearned_days} of {self._population.days} days were "
                "forecast from the previous week: learning needs 14 days of history; set "
                "season_days to 14 or more"
            )
        return self._outcome(self._books.outcome(), warnings)

    def _ordered_by_member(self, placed: Sequence[PlacedOrder]) -> list[int]:
        """Return each member's ordered energy; positive is offered, negative is bid."""
        by_name = {
            order.participant_id: order.energy_wh if order.side == Side.OFFER else -order.energy_wh
            for order in placed
        }
        return [by_name.get(member.participant_id, 0) for member in self._members]

    def _traded_by_member(self, trades: Sequence[Trade]) -> list[int]:
        """Return each member's traded energy; positive is sold."""
        traded_wh = [0] * len(self._members)
        for trade in trades:
            traded_wh[trade.seller] += trade.energy_wh
            traded_wh[trade.buyer] -= trade.energy_wh
        return traded_wh


def _add(some_wh: Sequence[int], others_wh: Sequence[int], sign: int = 1) -> list[int]:
    """Add two vectors of energy by member, or subtract the second if `sign` is -1."""
    return [
        energy_wh + sign * other_wh for energy_wh, other_wh in zip(some_wh, others_wh, strict=True)
    ]
