"""Microgrid operators: they bid, and execute the agreements of the certified clearing.

The market has a rolling horizon. Before every slot, the rest of the day is cleared again from newer
forecasts and the actual storage contents, and only the first slot is executed.

Source: [AEPS22], sections 1 and 3.
"""

import time
from typing import TYPE_CHECKING, cast

import numpy as np

from gridpact.core.errors import InvariantError
from gridpact.core.model import OPERATOR, Agreement, MicrogridBid, MicrogridTerms, Phase
from gridpact.core.model.assets import utc_text
from gridpact.ledger.rules.genesis import Market
from gridpact.ledger.rules.keys import position_key
from gridpact.ledger.rules.transactions import PlaceBid
from gridpact.markets.microgrid.agents.bids import build_bid_transaction
from gridpact.markets.microgrid.exact import GAP_PPB_DEFAULT
from gridpact.markets.microgrid.io.default_prices import resolve_prices
from gridpact.markets.microgrid.outcome import MicrogridOutcome, MicrogridSlot
from gridpact.markets.microgrid.rules import BargainRules
from gridpact.markets.microgrid.settings import NO_STORAGE, NO_TURBINE, meters_of
from gridpact.markets.microgrid.settlement import NO_AGREEMENT, MicrogridReading, charged_wh
from gridpact.markets.microgrid.simulated.costs import compute_net_wh, slot_costs
from gridpact.markets.microgrid.simulated.days import Data, Day
from gridpact.markets.microgrid.simulated.leaders import NO_BIDS, SolvedSlot, clear_by_leaders
from gridpact.markets.microgrid.simulated.paired_run import simulate_paired_run
from gridpact.markets.microgrid.simulated.storage_targets import list_missed_targets
from gridpact.simulation.runner.market_agents import (
    NOTHING_COMPARED,
    AgentResults,
    AgreedTrades,
    MemberMeter,
    PhysicalFlows,
)
from gridpact.simulation.runner.outbox import SolverJobError
from gridpact.simulation.scenario.homes import precharge_batteries

if TYPE_CHECKING:
    from collections.abc import Sequence

    from gridpact.core.model import (
        Profiles,
        Scenario,
        Slot,
        SlotPrices,
        TradeCut,
    )
    from gridpact.markets.microgrid.solver.proposal import Proposal
    from gridpact.simulation.runner.outbox import Outbox

NO_READINGS = (
    "the first day's bids rest on a standard profile, as those of real members without readings, "
    "because the profiles have no earlier day; choose a later first_day, or set "
    "market.forecast_error_permille to bid the true day with random errors"
)


class MicrogridAgents:
    """Agents that operate microgrids with their own generation and storage."""

    def __init__(
        self, scenario: Scenario, profiles: Profiles, prices: Sequence[SlotPrices], outbox: Outbox
    ) -> None:
        self._data = Data(precharge_batteries(scenario, profiles), profiles, prices)
        self._outbox = outbox
        self._names = [member.participant_id for member in scenario.members]
        self._has_net_meters = scenario.version > 1
        """Whether one meter sits at each connection, instead of one each at plant and load."""
        self.meters = [
            MemberMeter(row, meter_id)
            for row, member in enumerate(scenario.members)
            for meter_id in ([member.meter_id] if self._has_net_meters else meters_of(member))
        ]
        traded = slice(profiles.history, None)
        gross = np.stack([profiles.pv_wh[:, traded], -profiles.load_wh[:, traded]], axis=1)
        self.metered_wh = gross.sum(axis=1) if self._has_net_meters else np.concatenate(gross)
        self.substitute_wh = np.zeros_like(self.metered_wh)
        self._days = 0
        """Number of days begun so far."""
        self._today: Day | None = None
        self._solved = SolvedSlot()
        """Result of the current slot, to which the agreements also refer."""
        self._agreements: list[Agreement] = []
        self._slots: list[MicrogridSlot] = []
        self._unbilled_nano: list[list[int]] = []
        """Each slot's costs that are on no bill, by microgrid."""

    @staticmethod
    def market(scenario: Scenario) -> Market:
        """Return the market definition for the genesis file."""
        prices = resolve_prices(scenario)
        rules = BargainRules(
            GAP_PPB_DEFAULT, prices.price_max_micro_per_kwh, prices.end_micro_per_kwh, []
        )
        return Market(
            scenario.market_id,
            scenario.slot_length_s,
            scenario.mechanism,
            rules,
        )

    @staticmethod
    def prepare() -> None:
        """Clear a window of two slots, so that loading the solvers is not counted as trading."""
        from gridpact.markets.microgrid.solver.proposal import propose

        bids = [
            MicrogridBid([1000] * 2, [0] * 2, [sun_wh] * 2, 0, NO_TURBINE, NO_STORAGE)
            for sun_wh in (0, 1000)
        ]
        propose(MicrogridTerms([2000] * 2, [1000] * 2, 0, 0), bids, [1, 1])

    def begin_day(self, first: int, end: int) -> None:
        """Begin the next window, carrying over the storage contents."""
        content_uwh = None if self._today is None else self._today.sites.content_uwh
        self._today = Day(self._data, self._days, content_uwh)
        self._days += 1

    async def trade(self, index: int) -> AgreedTrades:
        """Submit bids, wait for the clearing and read the agreements.

        There is no curtailment, because agreements are not trades that the ledger can curtail.
        """
        slot, bids = self._data.profiles.slots[index], self._day.bids(index)
        await self._bid(slot, self._day.price_bids(index, bids))
        if self._outbox.solver_homes:
            self._solved = await clear_by_leaders(self._outbox, slot)
        else:
            self._solved = await self._clear_by_operator(slot)
        keys = [
            position_key("agreements", name, self._outbox.market, slot.start_s)
            for name in self._names
        ]
        stored = await self._outbox.engine.values(keys)
        self._agreements = [
            entry if isinstance(entry, Agreement) else NO_AGREEMENT for entry in stored
        ]
        forecasts = [MicrogridReading(bid.renewable_wh[0], bid.load_wh[0], "") for bid in bids]
        self.substitute_wh[:, index] = self._measure_wh(self._agreements, forecasts)
        return AgreedTrades((), ())

    def _measure_wh(self, agreed: list[Agreement], gross: Sequence[MicrogridReading]) -> list[int]:
        """Return each meter's net energy under the slot's agreements."""
        if self._has_net_meters:
            return list(map(compute_net_wh, agreed, gross, strict=True))
        return [wh for own in gross for wh in (own.generated_wh, -own.consumed_wh)]

    async def _clear_by_operator(self, slot: Slot) -> SolvedSlot:
        try:
            proposal = cast("Proposal | None", await self._outbox.solve(slot))
            solved = SolvedSlot(proposal, OPERATOR) if proposal else SolvedSlot(refused=NO_BIDS)
        except SolverJobError as error:
            solved = SolvedSlot(refused=str(error))
        await self._outbox.advance(slot, Phase.CLEARED)
        return solved

    async def _bid(self, slot: Slot, bids: Sequence[MicrogridBid]) -> None:
        """Submit the bids of today's members, sorted by id as in a clearing."""
        rows = (row for row, is_member in enumerate(self._day.is_member) if is_member)
        order = sorted(rows, key=self._names.__getitem__)
        body = PlaceBid(self._outbox.market, slot.start_s)
        transactions = (
            self._outbox.by(
                self._names[row], *build_bid_transaction(body, bids[row]), expiry_s=slot.start_s
            )
            for row in order
        )
        await self._outbox.hold(transactions, lambda _: None)  # a bid may be rejected

    def deliver_offline(self, index: int) -> PhysicalFlows:
        """Operate every microgrid without an agreement."""
        self._solved, self._agreements = SolvedSlot(), [NO_AGREEMENT] * len(self._names)
        return self.deliver(index, ())

    def deliver(self, index: int, cuts: Sequence[TradeCut]) -> PhysicalFlows:
        """Dispatch storages and turbines by their agreements and the available green energy."""
        day, proposal = self._day, self._solved.proposal
        agreed = day.operate_batteries(index, self._agreements)
        gross = day.read_meters(index)
        self.metered_wh[:, index] = self._measure_wh(agreed, gross)
        costs = slot_costs(self._data, day, index, dict(zip(self._names, agreed, strict=True)))
        self._unbilled_nano.append([own.unbilled_nano for own in costs])
        charges_wh = list(map(charged_wh, agreed, (own.generated_wh for own in gross), strict=True))
        for row, agreement in enumerate(agreed):
            day.sites.follow(row, agreement, charges_wh[row])
        self._slots.append(
            MicrogridSlot(
                refused=self._solved.refused,
                agreements=tuple(self._agreements) if proposal is not None else (),
                window_surplus_nano=proposal.surplus_nano if proposal is not None else 0,
                first_surplus_nano=proposal.first_surplus_nano if proposal is not None else 0,
                content_uwh=tuple(day.sites.content_uwh),
                sent_wh=tuple(own.sent_wh for own in costs),
                received_wh=tuple(own.received_wh for own in costs),
                missing_wh=tuple(own.missing_wh for own in costs),
                penalty_nano=tuple(own.penalty_nano for own in costs),
                transfer_nano=tuple(own.transfer_nano for own in costs),
                cost_nano=tuple(own.cost_nano for own in costs),
                solver=self._solved.solver,
                passed_over=self._solved.passed_over,
            )
        )
        return PhysicalFlows(
            net_wh=list(map(compute_net_wh, agreed, gross, strict=True)),
            load_wh=[own.consumed_wh for own in gross],
            pv_wh=sum(own.generated_wh for own in gross),
            charged_wh=charges_wh,
            discharged_wh=[agreement.discharge_wh for agreement in agreed],
            left_uwh=list(day.sites.content_uwh),
            spilled_wh=0,
        )

    def outcome(self) -> AgentResults:
        """Return all slot results, with the costs of the same days without trade."""
        started = time.perf_counter()
        unbilled_nano = np.array(self._unbilled_nano).T
        content_uwh = self._day.sites.content_uwh
        paired, alone_nano = simulate_paired_run(self._data, unbilled_nano, content_uwh)
        starts = list(zip(self._data.profiles.slots, self._slots, strict=True))
        forecasts = self._data.forecasts
        return AgentResults(
            own=MicrogridOutcome(tuple(self._slots), tuple(map(tuple, alone_nano.T.tolist()))),
            paired=paired,
            forecast=NOTHING_COMPARED,
            remarks=(
                *([NO_READINGS] if forecasts and forecasts.lacked_readings else []),
                *list_missed_targets(self._data, self._slots),
                *(
                    f"nobody traded in the slot of {utc_text(slot.start_s)}: {result.refused}"
                    for slot, result in starts
                    if result.refused
                ),
                *(
                    f"{name} failed to solve the slot of {utc_text(slot.start_s)}: {reason}"
                    for slot, result in starts
                    for name, reason in result.passed_over
                ),
            ),
            timings_s={"alone": time.perf_counter() - started},
        )

    @property
    def _day(self) -> Day:
        if self._today is None:
            raise InvariantError("no day has begun")
        return self._today
