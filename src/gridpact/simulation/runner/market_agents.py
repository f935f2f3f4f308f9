"""What a mechanism's simulated members do for the trader: the one interface between the two.

`mechanisms/NAME/playing` implements it and `mechanisms.MARKETS` names the class. Rows are members
in the scenario's order, indices are traded slots. Net energy is + for export.
"""

from __future__ import annotations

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
    """As the ledger has it."""
    seller: int
    """Row of the member."""
    buyer: int
    energy_wh: int


class Agreed(NamedTuple):
    """What a slot came to before delivery, as far as the network has to know it."""

    expected_wh: Sequence[int]
    """Net energy that each member expects its meters to see."""
    trades: Sequence[Trade]
    """In the order in which they were made. Empty where the ledger curtails none, as in markets
    that know who traded with whom only after metering."""


@dataclass(frozen=True, slots=True)
class Delivered:
    """One slot behind all meters."""

    net_wh: list[int]
    """What flowed through each member's connection."""
    load_wh: list[int]
    """Gross, with loads that wait or bend and vehicles."""
    pv_wh: int
    charged_wh: list[int]
    """Into each member's battery."""
    discharged_wh: list[int]
    left_uwh: list[int]
    """Drawable in each member's battery after the slot, micro-Wh."""
    spilled_wh: int


class MemberMeter(NamedTuple):
    """A meter and the member that it belongs to."""

    row: int
    meter_id: str


class Outcome(NamedTuple):
    """What a run came to beyond what the ledger and the network show."""

    own: object
    """In the mechanism's own words, for its report."""
    forecast: ForecastErrors
    homes: tuple[HomeResult, ...] = ()
    remarks: tuple[str, ...] = ()
    """What the members went on without."""
    timings_s: Mapping[str, float] = MappingProxyType({})
    """Of what took long beside trading, by its name in `run.json`."""


class Players(Protocol):
    """All members of a run, as one market has them."""

    def __init__(
        self, scenario: Scenario, profiles: Profiles, prices: Sequence[SlotPrices], outbox: Outbox
    ) -> None:
        """Get ready; nothing is sent yet.

        Args:
            scenario: with the market's own settings.
            profiles: what will happen.
            prices: tariffs of every slot.
            outbox: sends.
        """

    @staticmethod
    def market(scenario: Scenario) -> Market:
        """Write the market's rules for the genesis file; those of carbon are added to them."""

    @staticmethod
    def prepare() -> None:
        """Load the solvers that clearing needs, before there is an engine."""

    meters: Sequence[MemberMeter]
    """By member; each reports its own readings."""
    metered_wh: IntArray
    """Shape (meters, slots): what each meter saw, + = out of the member."""
    substitute_wh: IntArray
    """The same shape: what the metering operator puts in the place of a reading that is late."""

    def begin_day(self, first: int, end: int) -> None:
        """Forecast and plan a day whose slots are open, from `first` up to but without `end`."""

    async def trade(self, index: int) -> Agreed:
        """Send everything from the open gate to phase `cleared`, phases included."""

    def deliver(self, index: int, cuts: Sequence[TradeCut]) -> Delivered:
        """Let the slot happen, less what the network could not carry."""

    def outcome(self) -> Outcome:
        """Sum up the run."""
