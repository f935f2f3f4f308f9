"""One episode in integers: the households, network and meters of a run around a `SlotMarket`."""

from __future__ import annotations

from typing import TYPE_CHECKING, NamedTuple

from gridpact.apps.learning.slot_market import SlotMarket
from gridpact.apps.learning.steering import SteeredQuoter, steer_batteries
from gridpact.core.model import Reading, Settlement
from gridpact.simulation.runner.genesis import list_tariffs
from gridpact.simulation.runner.market_agents import MemberMeter
from gridpact.simulation.runner.metering import MeterValues
from gridpact.simulation.runner.population import Population, Positions
from gridpact.simulation.scenario import prices_of

if TYPE_CHECKING:
    from collections.abc import Sequence

    from gridpact.apps.learning.steering import Decisions
    from gridpact.core.model import Profiles, Scenario
    from gridpact.ledger.rules.metered_settlement import Readings
    from gridpact.ledger.rules.transactions import SlotReading
    from gridpact.simulation.runner.grid_operator import Lines


class SlotOutcome(NamedTuple):
    """Result of a slot. Lists have one entry per member; positive energy is sold or exported."""

    amount_nano: list[int]
    """Settled amount; positive if the member receives it."""
    ordered_wh: list[int]
    traded_wh: list[int]
    metered_wh: list[int]
    price_micro_per_kwh: int
    """Mean price of all trades; 0 if there were none."""


class Episode:
    """Steps through the slots of a scenario in the same order as `DayTrader`.

    Args:
        scenario: a scenario for which `list_unsupported` is empty.
        profiles: its load and generation.
        lines: its network, if it has one.
    """

    def __init__(self, scenario: Scenario, profiles: Profiles, lines: Lines | None) -> None:
        self.scenario, self.profiles, self._lines = scenario, profiles, lines
        self.prices = prices_of(scenario, profiles)
        self.population = Population(scenario, profiles, self.prices)
        self.script: list[Decisions] = []
        """The decisions of the slots so far."""
        self.quoter = SteeredQuoter(scenario, profiles)
        self.quoter.script = self.script
        self._market = SlotMarket(scenario)
        members = scenario.members
        self.meters: Sequence[MemberMeter] = [
            MemberMeter(row, member.meter_id) for row, member in enumerate(members)
        ]
        self.metered_wh, self.substitute_wh = self.population.metered_wh, self.population.naive_wh
        self._values = MeterValues(scenario, profiles, self)
        self._rows = dict(sorted((m.participant_id, row) for row, m in enumerate(members)))
        """Rows in id order, in which settlement breaks ties."""
        zeros = [0] * len(members)
        self.last = SlotOutcome(zeros, zeros, zeros, zeros, 0)
        self.day = 0
        self.population.begin_day(*profiles.days[0])

    @property
    def index(self) -> int:
        """Index of the next slot."""
        return len(self.script)

    @property
    def is_over(self) -> bool:
        """Whether all slots are settled."""
        return self.index == len(self.profiles.slots)

    def step(self, decisions: Decisions) -> SlotOutcome:
        """Trade, deliver and settle the next slot."""
        index, slot, prices = self.index, self.profiles.slots[self.index], self.prices[self.index]
        self.script.append(decisions)
        steer_batteries(self.population, slot.start_s, decisions)
        expected_wh = self.population.orders_wh(index)
        (tariff,) = list_tariffs(self.scenario, [prices], self.day)
        quotes = self.quoter.quote(index, expected_wh, prices)
        ordered_wh, traded_wh, trades, state = self._market.clear(slot.start_s, tariff, quotes)
        self.quoter.learn(ordered_wh, traded_wh)

        cuts = self._lines.carry(slot, expected_wh, trades).cuts if self._lines and trades else ()
        cut_wh = [0] * len(expected_wh)
        for cut in cuts:
            cut_wh[self._rows[cut.seller]] += cut.curtailed_wh
            cut_wh[self._rows[cut.buyer]] += cut.curtailed_wh
        # Under metered settlement, sharing needs no trade, so households deliver as scheduled.
        matched_wh = ordered_wh if self.scenario.settlement is Settlement.METERED else traded_wh
        positions = Positions(ordered_wh, matched_wh, cut_wh)
        delivered = self.population.deliver(index, expected_wh, positions)

        actual = in_time = self._name_readings(self._values.read_actual(index))
        if self.scenario.metering.late_permille:
            in_time = self._name_readings(self._values.read_in_time(index))
        amounts_nano = self._market.settle(slot.start_s, cuts, in_time, actual)
        price = state.turnover_nano // state.traded_wh if state.traded_wh else 0
        self.last = SlotOutcome(amounts_nano, ordered_wh, traded_wh, delivered.net_wh, price)
        if self.index == self.profiles.days[self.day][1] and not self.is_over:
            self._market.end_day()
            self.day += 1
            self.population.begin_day(*self.profiles.days[self.day])
        return self.last

    def _name_readings(self, values: Sequence[SlotReading]) -> Readings:
        readings = {}
        for name, row in self._rows.items():
            meter, value = self.meters[row].meter_id, values[row]
            reading = Reading(meter, meter, 1, value.quality, value.import_wh, value.export_wh)
            readings[name] = [reading]
        return readings
