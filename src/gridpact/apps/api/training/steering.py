"""Learners' decisions, and how they replace the default strategy in an episode and on a ledger."""

from typing import TYPE_CHECKING, NamedTuple

import numpy as np

from gridpact.markets.order_book.simulated.households import OrderBookAgents
from gridpact.markets.order_book.simulated.orders import OrderSender
from gridpact.simulation.runner.quoter import Quoter

if TYPE_CHECKING:
    from collections.abc import Sequence

    from gridpact.core.model import Profiles, Scenario, SlotPrices
    from gridpact.core.quantize import IntArray
    from gridpact.simulation.agents.commands import Commands
    from gridpact.simulation.agents.quote_strategies import QuoteColumns
    from gridpact.simulation.runner.market_agents import AgreedTrades
    from gridpact.simulation.runner.outbox import Outbox
    from gridpact.simulation.runner.population import Energies, Population


class Decision(NamedTuple):
    """A member's order and setpoints for one slot."""

    price_micro_per_kwh: int
    energy_wh: int
    """Ordered energy; positive is offered, negative is bid."""
    battery_wh: int
    """Setpoint of the battery; positive for charging."""
    commands: Commands | None = None
    """Commands for cars, deferrable loads and the heat pump; None leaves them to the plan."""


class Decisions(NamedTuple):
    """The decisions of one slot. Arrays have one entry for each learner."""

    rows: IntArray
    price_micro_per_kwh: IntArray
    energy_wh: IntArray
    battery_wh: IntArray
    commands: Sequence[Commands | None] = ()
    """Each learner's commands; empty if none steers devices."""

    @classmethod
    def stack(cls, rows: IntArray, decisions: Sequence[Decision]) -> Decisions:
        """Combine the decisions of the members in `rows`."""
        *numbers, commands = zip(*decisions, strict=True)
        prices, energies_wh, batteries_wh = np.array(numbers, np.int64)
        return cls(rows, prices, energies_wh, batteries_wh, commands)


def steer_homes(population: Population, start_s: int, decisions: Decisions) -> None:
    """Replace the planned setpoints of the next slot."""
    for number, planner in population.list_planners(decisions.rows):
        planner.replace_setpoint(start_s, decisions.battery_wh.item(number))
        if decisions.commands:
            planner.state.commands = decisions.commands[number]


class SteeredQuoter(Quoter):
    """Quotes the decided price and energy for some members, and the default for the others."""

    script: Sequence[Decisions] = ()
    """The decisions by slot index."""
    prices_location_fees = False  # Rewards exclude these fees, and actions span the whole band.

    def quote_columns(self, index: int, wanted_wh: Energies, prices: SlotPrices) -> QuoteColumns:
        """Return the quotes; a decision keeps the member's limit price and submission time."""
        decisions, energies_wh = self.script[index], np.array(wanted_wh, np.int64)
        energies_wh[decisions.rows] = decisions.energy_wh
        quotes = super().quote_columns(index, energies_wh, prices)
        by_member = np.empty(len(energies_wh), np.int64)
        by_member[quotes.row] = quotes.price_micro_per_kwh
        by_member[decisions.rows] = decisions.price_micro_per_kwh
        by_member.take(quotes.row, out=quotes.price_micro_per_kwh)
        # A limit that follows scarcity lies inside the band, and a decision may go beyond it.
        quoted, limits = quotes.price_micro_per_kwh, quotes.limit_micro_per_kwh
        np.copyto(limits, quoted, where=(quoted < limits) == (quotes.energy_wh > 0))
        return quotes


class _SteeredSender(OrderSender, SteeredQuoter):
    """Submits the quotes of `SteeredQuoter` to a ledger."""


class ReplayAgents(OrderBookAgents):
    """The households of an ordinary run, some of which repeat the decisions of an episode."""

    def __init__(
        self,
        script: Sequence[Decisions],
        scenario: Scenario,
        profiles: Profiles,
        prices: Sequence[SlotPrices],
        outbox: Outbox,
    ) -> None:
        super().__init__(scenario, profiles, prices, outbox)
        sender = self._orders = _SteeredSender(scenario, profiles, outbox)
        sender.metered_wh = self._population.metered_wh
        sender.script = self._script = script

    async def trade(self, index: int) -> AgreedTrades:
        """Set the devices, then trade the slot as usual."""
        steer_homes(self._population, self._slots[index].start_s, self._script[index])
        return await super().trade(index)
