"""Slot-by-slot simulation of households, grid and meters with a market that has no ledger."""

from typing import TYPE_CHECKING, NamedTuple, Protocol

import numpy as np

from gridpact.core.model import Settlement
from gridpact.simulation.runner.genesis import list_tariffs
from gridpact.simulation.runner.grid_operator import DeliverableTrades
from gridpact.simulation.runner.market_agents import MemberMeter, Trade
from gridpact.simulation.runner.metering import MeterValues
from gridpact.simulation.runner.population import Population, Positions
from gridpact.simulation.scenario import prices_of

if TYPE_CHECKING:
    from collections.abc import Sequence

    from gridpact.core.model import Profiles, Scenario, Slot, SlotState, SlotTariff, TradeCut
    from gridpact.core.quantize import IntArray
    from gridpact.ledger.orderbook.matching import Trades
    from gridpact.simulation.agents.quote_strategies import QuoteColumns
    from gridpact.simulation.runner.grid_operator import GridOperator
    from gridpact.simulation.runner.market_agents import PhysicalFlows
    from gridpact.simulation.runner.metering import ReadingColumns
    from gridpact.simulation.runner.quoter import Quoter


class SlotClearing(NamedTuple):
    """Clearing result of a slot. Arrays have one entry per member; positive energy is sold."""

    ordered_wh: IntArray
    """Energy of the accepted order; 0 if the account could not cover it."""
    traded_wh: IntArray
    trades: Trades
    """Trades in matching order; `offer` and `bid` are the members' rows."""
    state: SlotState


class SlotMarket(Protocol):
    """The members' accounts, and the clearing and billing of one slot at a time."""

    def clear(self, slot: Slot, tariff: SlotTariff, quotes: QuoteColumns) -> SlotClearing:
        """Accept the orders that the accounts cover, and match them; prices must be in the band."""

    def settle(
        self, cuts: Sequence[TradeCut], in_time: ReadingColumns, actual: ReadingColumns
    ) -> IntArray:
        """Bill the cleared slot, and return each member's amount by the actual readings, in nano.

        Args:
            cuts: the trades that the network could not carry.
            in_time: the readings at settlement, with substitutes for late ones.
            actual: the readings once the late ones have arrived; `in_time` itself if none is late.
        """

    def end_day(self) -> None:
        """Post the day's corrections to the balances."""


class SlotRecord(NamedTuple):
    """Everything that happened in one slot."""

    slot: Slot
    quotes: QuoteColumns
    cleared: SlotClearing
    carried: DeliverableTrades
    delivered: PhysicalFlows
    in_time: ReadingColumns
    """Readings at settlement, with substitutes for late ones; `actual` has the corrected ones."""
    actual: ReadingColumns
    amount_nano: IntArray
    """Each member's amount after corrections; positive if the member receives it."""


class SlotLoop:
    """Steps through the slots of an order-book scenario in the same order as `DayTrader`.

    Args:
        lines: the scenario's network, if it has one.
    """

    def __init__(
        self,
        scenario: Scenario,
        profiles: Profiles,
        lines: GridOperator | None,
        quoter: Quoter,
        market: SlotMarket,
    ) -> None:
        self.scenario, self.profiles, self.quoter = scenario, profiles, quoter
        self._lines, self._market = lines, market
        self.prices = prices_of(scenario, profiles)
        self.population = Population(scenario, profiles, self.prices)
        self.meters: Sequence[MemberMeter] = [
            MemberMeter(row, member.meter_id) for row, member in enumerate(scenario.members)
        ]
        self.metered_wh, self.substitute_wh = self.population.metered_wh, self.population.naive_wh
        quoter.metered_wh = self.metered_wh
        self._values = MeterValues(scenario, profiles, self)
        self.index = 0
        """Index of the next slot."""
        self._begin_day(0)

    @property
    def is_over(self) -> bool:
        """Whether all slots are settled."""
        return self.index == len(self.profiles.slots)

    def step(self) -> SlotRecord:
        """Trade, deliver and settle the next slot."""
        index, slot = self.index, self.profiles.slots[self.index]
        first, end = self.profiles.days[self.day]
        expected_wh = self.population.compute_orders_wh(index)
        quotes = self.quoter.quote_columns(index, expected_wh, self.prices[index])
        cleared = self._market.clear(slot, self.tariffs[index - first], quotes)
        self.quoter.learn(cleared.ordered_wh, cleared.traded_wh)
        self.population.shares.record_clearing(index, cleared.state)

        carried, cut_wh = self._carry(slot, expected_wh, cleared.trades)
        # Under metered settlement, sharing needs no trade, so households deliver as scheduled.
        is_metered = self.scenario.settlement is Settlement.METERED
        matched_wh = cleared.ordered_wh if is_metered else cleared.traded_wh
        positions = Positions(
            cleared.ordered_wh, matched_wh, cut_wh, None if is_metered else matched_wh
        )
        delivered = self.population.deliver(index, expected_wh, positions)

        in_time, actual = self._values.read_slot(index)
        amount_nano = self._market.settle(carried.cuts, in_time, actual)
        self.index += 1
        if self.index == end and not self.is_over:
            self._market.end_day()
            self._begin_day(self.day + 1)
        return SlotRecord(slot, quotes, cleared, carried, delivered, in_time, actual, amount_nano)

    def _begin_day(self, day: int) -> None:
        first, end = self.profiles.days[day]
        self.day = day
        self.tariffs = list_tariffs(self.scenario, self.prices[first:end], day)
        """Tariffs of the current day's slots."""
        self.population.begin_day(first, end)

    def _carry(
        self, slot: Slot, expected_wh: IntArray, trades: Trades
    ) -> tuple[DeliverableTrades, IntArray]:
        """Return the curtailments of a slot, and each member's curtailed energy."""
        cut_wh = np.zeros(len(expected_wh), np.int64)
        if self._lines is None or not len(trades) or self._lines.can_carry_all(slot, expected_wh):
            return DeliverableTrades((), None), cut_wh
        columns = (trades.offer.tolist(), trades.bid.tolist(), trades.energy_wh.tolist())
        listed = list(map(Trade, range(len(trades)), *columns, strict=True))
        is_shared = self.scenario.settlement is Settlement.METERED
        carried, exempt_wh = self._lines.carry(
            slot, expected_wh.tolist(), listed, is_shared=is_shared
        )
        if exempt_wh:
            self.population.exempt_wh[:, self.index] = exempt_wh
        for cut in carried.cuts:
            cut_wh[listed[cut.trade].seller] += cut.curtailed_wh
            cut_wh[listed[cut.trade].buyer] += cut.curtailed_wh
        return carried, cut_wh
