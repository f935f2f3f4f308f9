"""Interface between `DayTrader` and the simulated members of a market mechanism.

Each mechanism implements `MarketAgents` in the module that its entry in `MARKETS` names. Rows are
members in scenario order and indices are traded slots. Net energy is positive for export.
"""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from types import MappingProxyType
from typing import TYPE_CHECKING, NamedTuple, Protocol

from gridpact.core.model import ForecastErrors

if TYPE_CHECKING:
    from gridpact.core.model import (
        HomeResult,
        Profiles,
        Scenario,
        SlotPrices,
        TradeCut,
    )
    from gridpact.core.quantize import IntArray
    from gridpact.ledger.rules.genesis import Market
    from gridpact.simulation.runner.outbox import Outbox


NAN = float("nan")
NOTHING_COMPARED = ForecastErrors(0, NAN, NAN, NAN, NAN, NAN, {}, {})


@dataclass(frozen=True, slots=True)
class Trade:
    """Energy that one member agreed to deliver to another."""

    number: int
    """Trade number on the ledger."""
    seller: int
    """Row of the selling member."""
    buyer: int
    energy_wh: int
    price_sum_micro_per_kwh: int = 0
    """Twice the trade price, so that the midpoint of two quotes stays an integer."""


class AgreedTrades(NamedTuple):
    """Clearing result of a slot, as needed for the network check before delivery."""

    expected_wh: Sequence[int]
    """Net energy that each member expects at its meters."""
    trades: Sequence[Trade]
    """Trades in matching order. Empty if the ledger curtails none, as in markets that pair sellers
    and buyers only after metering."""


@dataclass(frozen=True, slots=True)
class PhysicalFlows:
    """Physical energy flows behind all meters in one slot."""

    net_wh: list[int]
    """Net energy through each member's connection."""
    load_wh: list[int]
    """Gross load of each member, including deferrable loads, flexible loads and vehicles."""
    pv_wh: int
    charged_wh: list[int]
    """Energy charged into each member's battery."""
    discharged_wh: list[int]
    left_uwh: list[int]
    """Usable energy in each member's battery after the slot, in micro-Wh."""
    spilled_wh: int


class MemberMeter(NamedTuple):
    """A meter and the member that it belongs to."""

    row: int
    meter_id: str


class PairedEnergy(NamedTuple):
    """Energy of a run and of its paired run without a market, with shape (members, slots)."""

    spilled_wh: IntArray
    net_without_market_wh: IntArray
    spilled_without_market_wh: IntArray
    homes_without_market: tuple[HomeResult, ...] = ()
    saved_nano: IntArray | None = None
    """Costs outside the bills, such as fuel, that the market saved; negative if it added them."""
    more_stored_wh: Sequence[int] = ()
    """Each member's final energy less the paired run's, if the market runs the storages itself."""
    added_wh: Sequence[int] = ()
    """In that case, each member's final energy less its initial energy."""


class AgentResults(NamedTuple):
    """Results of a run that cannot be read from the ledger or the network."""

    own: object
    """Mechanism-specific result, used by the mechanism's report."""
    forecast: ForecastErrors
    homes: tuple[HomeResult, ...] = ()
    remarks: tuple[str, ...] = ()
    """Warnings about problems that did not stop the run."""
    timings_s: Mapping[str, float] = MappingProxyType({})
    """Durations of slow steps other than trading, keyed by their names in `run.json`."""
    paired: PairedEnergy | None = None
    """The paired run; None if members use the same energy without the market and spill none."""


class MarketAgents(Protocol):
    """The simulated members of a run under one market mechanism.

    Four further attributes are optional. `day_ahead = True` gives all slots of a day one gate.
    `deliver_offline(index)` simulates a slot in which nobody trades; a live market calls it after a
    restart for the slots that are past, and falls back to `deliver`.
    `list_registrations()` returns transactions to send after the members have been registered.
    `allow_feed_in(index, exempt_wh)` names the curtailed sales that sellers need not spill.
    """

    def __init__(
        self, scenario: Scenario, profiles: Profiles, prices: Sequence[SlotPrices], outbox: Outbox
    ) -> None:
        """Set up the members without submitting anything.

        Args:
            scenario: includes the settings of the market.
            profiles: actual load and generation.
            prices: tariffs of every slot.
            outbox: signs and submits transactions.
        """

    @staticmethod
    def market(scenario: Scenario) -> Market:
        """Return the market's rules for the genesis file; the caller adds the carbon rules."""

    @staticmethod
    def prepare() -> None:
        """Load the solvers that clearing needs, before the engine starts."""

    meters: Sequence[MemberMeter]
    """All meters, ordered by member; each reports its own readings."""
    metered_wh: IntArray
    """Measured net energy, shape (meters, slots); positive for export."""
    substitute_wh: IntArray
    """The metering operator's substitute for each late reading, in the same shape."""

    def begin_day(self, first: int, end: int) -> None:
        """Forecast and plan the day that consists of the slots in `range(first, end)`."""

    async def trade(self, index: int) -> AgreedTrades:
        """Submit a slot's transactions, and wait with `Outbox.advance` until it is cleared."""

    def deliver(self, index: int, cuts: Sequence[TradeCut]) -> PhysicalFlows:
        """Simulate the physical delivery of a slot, after curtailment."""

    def outcome(self) -> AgentResults:
        """Return the results of the run."""
