"""The simulated world of a trading day in any market. Start reading the runner here.

Households order, deliver and report their readings, slot by slot. In between, the clock jumps and
the duties of `gridpact.operations` set tariffs, run solvers and move phases, as they do in a real
market; see `duties.py`. The households act according to the scenario's market; see
`market_agents.py`.
"""

import dataclasses
from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager
from functools import partial
from itertools import batched
from typing import TYPE_CHECKING, NamedTuple

import numpy as np

from gridpact.consensus.engines import REPLICA_ENGINES
from gridpact.core.errors import InvariantError, invariant
from gridpact.core.log import get_logger
from gridpact.core.model import (
    Phase,
    Profiles,
    RoundScores,
    Scenario,
    Settlement,
    SharedEnergy,
    SlotGrid,
    SlotPaths,
    SlotResult,
    SlotState,
)
from gridpact.core.registry import MARKETS, Feature, load
from gridpact.ledger.rules.keys import shared_key, slot_key
from gridpact.ledger.rules.own_prices import SetOwnPrices
from gridpact.ledger.rules.paths import PathsPayload, SetRoutes
from gridpact.ledger.rules.transactions import (
    Barrier,
    Curtail,
    CurtailedTrade,
    CurtailmentPayload,
    Kind,
)
from gridpact.node import EnginePort, Wallet
from gridpact.node.rpc import RemoteEngine
from gridpact.simulation.runner.allowances import AllowanceRun
from gridpact.simulation.runner.carbon import CarbonRun
from gridpact.simulation.runner.carbon_checks import CarbonCheckRun
from gridpact.simulation.runner.certificates import CertificateRun
from gridpact.simulation.runner.clock import BATCH, MarketClock
from gridpact.simulation.runner.duties import SimulatedDuties
from gridpact.simulation.runner.genesis import (
    billing_day,
    has_community_rules,
    list_fuel_transactions,
    list_preferences,
    list_tariffs,
    market_of,
    registrations,
)
from gridpact.simulation.runner.grid_operator import DeliverableTrades, GridOperator
from gridpact.simulation.runner.household_agents import HouseholdAgents
from gridpact.simulation.runner.market_agents import AgreedTrades, MarketAgents, PhysicalFlows
from gridpact.simulation.runner.metering import Metering
from gridpact.simulation.runner.outbox import Outbox
from gridpact.simulation.runner.own_prices import list_own_prices
from gridpact.simulation.runner.participation import report_participation
from gridpact.simulation.runner.scores import read_delegates, read_scores
from gridpact.simulation.runner.simulated_voters import SimulatedVoters
from gridpact.simulation.scenario import prices_of
from gridpact.simulation.scenario.own_tariffs import price_members
from gridpact.simulation.scenario.sources import list_sources

if TYPE_CHECKING:
    from gridpact.core.model import Slot, TradeCut
    from gridpact.core.model.device_series import HomeSeries
    from gridpact.core.quantize import IntArray

Progress = Callable[[int, int, SlotResult], None]
"""Callback of (completed slots, total slots, latest slot result), whose `grid` is still None."""

CUTS_PER_TRANSACTION = 400
"""Number of curtailed trades that fit in one payload, even with the longest branch names."""

_log = get_logger(__name__)


class _ClearedSlot(NamedTuple):
    """Clearing and delivery results of a slot, before metering."""

    place: int
    """Index of the slot in the run."""
    delivered: PhysicalFlows
    cuts: tuple[TradeCut, ...]
    paths: SlotPaths | None


class DayTrader:
    """Simulates the days of a scenario against an engine.

    Args:
        clock: paces gate closures and the ends of slots and days.
        players: builds the simulated members; by default those of the scenario's market.
        keeps_series: whether `home_series` records the homes' flows in every slot.
        voters: members that commit each submission before the engine executes it.
    """

    def __init__(
        self,
        engine: EnginePort,
        scenario: Scenario,
        profiles: Profiles,
        wallet: Wallet,
        clock: MarketClock = BATCH,
        players: Callable[..., MarketAgents] | None = None,
        *,
        keeps_series: bool = False,
        voters: SimulatedVoters | None = None,
    ) -> None:
        self.scenario, self.profiles, self.clock = scenario, profiles, clock
        self.sources = list_sources(scenario, profiles.sources)
        """The input files, hashed at the start because they may be edited during a long run."""
        self.outbox = Outbox(engine, wallet, scenario.market_id)
        self.outbox.voters = voters
        self.prices = prices_of(scenario, profiles)
        self._own_prices = price_members(scenario, profiles)
        members = players or load(MARKETS[scenario.mechanism].playing)
        self.players: MarketAgents = members(scenario, profiles, self.prices, self.outbox)
        self.metering = Metering(scenario, profiles, self.players, self.outbox)
        day_ahead = getattr(self.players, "day_ahead", False)
        self.duties = SimulatedDuties(scenario, self.outbox, day_ahead=day_ahead)
        self.outbox.advance, self.outbox.solve = self.duties.advance, self.duties.solve
        self.home_series: HomeSeries | None = None
        if keeps_series and isinstance(self.players, HouseholdAgents):
            self.home_series = self.players.record_series()
        self.resume_index: int | None = None
        """First slot in which the households trade, if the ledger has traded before."""
        network = scenario.network
        self.lines = GridOperator(network, scenario.members) if network is not None else None
        has_book = Feature.ORDER_BOOK not in MARKETS[scenario.mechanism].lacks
        is_metered_book = has_book and scenario.settlement is Settlement.METERED
        self._is_shared = is_metered_book or has_community_rules(scenario)
        """Whether settlement also shares feed-in that has no contract."""
        self._routes = self.lines.routes() if self.lines is not None else None
        """Data with which the ledger verifies paths; None if paths are not recorded there."""
        self.carbon: CarbonRun | None = None
        if self.lines is not None and scenario.carbon is not None:
            on_ledger = market_of(scenario).carbon is not None
            lines = self.lines.network
            self.carbon = CarbonRun(scenario, profiles, lines, scenario.carbon, on_ledger=on_ledger)
        self.carbon_checks: CarbonCheckRun | None = None
        """Set by the run if its validators trace the carbon too."""
        self.certificates: CertificateRun | None = None
        if scenario.certificates is not None:
            self.certificates = CertificateRun(
                scenario,
                profiles,
                self.players.meters,
                self.players.metered_wh,
                self.outbox,
                scenario.certificates,
            )
        self.allowances: AllowanceRun | None = None
        if self.carbon is not None and self.carbon.on_ledger and scenario.allowances is not None:
            self.allowances = AllowanceRun(scenario, scenario.allowances, self.outbox)
        shape = (len(scenario.members), len(profiles.slots))
        self.net_wh: IntArray = np.zeros(shape, dtype=np.int64)
        """Net energy through each member's connection; positive for export."""
        self.delivered = 0
        """Number of slots for which `net_wh` is known; a slot is simulated when it starts."""
        self.scores: list[RoundScores] = []
        """Member scores after each completed day, if the market has scores."""
        self._scoring = market_of(scenario).scores

    async def trade(self, progress: Progress | None = None) -> list[SlotResult]:
        """Run all days of the scenario.

        Returns:
            The result of each slot, in time order.
        """
        if self.outbox.voters is not None:
            await self.outbox.voters.begin(self.outbox.engine)
        if self.resume_index is None:
            await self._register()
            engine = self.outbox.engine
            if isinstance(engine, RemoteEngine) and self.clock is BATCH:
                # CometBFT gossips transactions one by one, and promises no order between senders.
                self.outbox.joins_phases = (await engine.status()).engine in REPLICA_ENGINES
            elif self.outbox.voters is not None:
                # The wallet knows the nonces of held transactions, which the ledger has not seen.
                self.outbox.joins_phases = self.outbox.trusts_wallet = True
        results: list[SlotResult] = []
        for day in range(len(self.profiles.days)):
            results.extend(await self._day(day, progress))
            if self.outbox.voters is not None:
                await self.outbox.voters.end_day()
        return results

    async def open_day(self, number: int) -> None:
        """Set a day's tariffs and open its slots for orders; the first day is 0."""
        first, end = self.profiles.days[number]
        tariffs = list_tariffs(self.scenario, self.prices[first:end], number)
        slots, members = self.profiles.slots[first:end], self.scenario.members
        body = SetOwnPrices(self.scenario.market_id)
        records = [
            self.outbox.by(members[row].participant_id, Kind.OWN_PRICES, body, record)
            for row, record in list_own_prices(self.scenario, self._own_prices, first, slots)
        ]
        await self.outbox.submit_checked(records)
        await self.duties.open_day(slots, tariffs)

    async def _register(self) -> None:
        """Register the members, and set up the scenario for its first day."""
        await self.outbox.submit_checked(
            registrations(self.scenario, self.players.meters, self.outbox)
        )
        stated = list_preferences(self.scenario) + list_fuel_transactions(self.scenario)
        await self.outbox.submit_checked(self.outbox.by_operator(*fields) for fields in stated)
        if list_registrations := getattr(self.players, "list_registrations", None):
            await self.outbox.submit_checked(list_registrations())
        if self._routes is not None:
            body = SetRoutes(self.scenario.market_id, 0)
            routes = self.outbox.by_operator(Kind.ROUTES, body, self._routes)
            await self.outbox.submit_checked([routes])
        if self.certificates is not None:
            await self.outbox.submit_checked(self.certificates.opening())
        if self.allowances is not None:
            await self.outbox.submit_checked(self.allowances.founding())
        if self._own_prices is not None:
            # Members state their prices before the first day opens, so they must exist by then.
            await self.outbox.submit_checked([self.outbox.by_operator(Kind.BARRIER, Barrier(0))])

    async def _day(self, number: int, progress: Progress | None) -> list[SlotResult]:
        """Simulate one day, from its opening until its slots are final."""
        first, end = self.profiles.days[number]
        slots = self.profiles.slots[first:end]
        self.players.begin_day(first, end)
        if await self._is_over(number):
            self._observe(slots, [self._deliver_offline(index) for index in range(first, end)])
            return []
        await self.open_day(number)
        if self.certificates is not None:
            self.certificates.begin_day()
        if not self._is_past(first):
            with self._allow_repeats(first):
                await self._begin_day(number)
        cleared: list[_ClearedSlot] = []
        day: list[SlotResult] = []
        for index in range(first, end):
            cleared.append(await self._trade_slot(index))
            if len(day) < index - first:  # The previous slot was waiting for external meters.
                day.append(await self._settle(cleared[-2], progress))
            await self._end_slot(cleared[-1])
            if not self.metering.waits_s(self.profiles.slots[index].start_s):
                day.append(await self._settle(cleared[-1], progress))
        if len(day) < len(cleared):
            day.append(await self._settle(cleared[-1], progress))
        # This call also lets a clock that observes the day see its last slot.
        await self.clock.until(slots[-1].end_s)
        if self.resume_index is not None and self.carbon is not None and self.carbon.on_ledger:
            # Without a replay, the simulation's earlier days can differ from the ledger's.
            await self.carbon.restore_storage(self.outbox.engine)
        grids = self._observe(slots, cleared)
        delegates = await read_delegates(self.outbox.engine, self.scenario)  # before the election
        await self._end_day(number)
        if self._scoring is not None:
            self.scores.append(
                await read_scores(self.outbox.engine, self.scenario, number, delegates)
            )
        final = await self._states(first, end)
        invariant(final[-1][0].phase == Phase.FINAL, f"day {number + 1} has not become final")
        return [
            dataclasses.replace(slot, state=state, shared=shared, grid=grid)
            for slot, (state, shared), grid in zip(day, final, grids, strict=True)
        ]

    async def _begin_day(self, number: int) -> None:
        """Submit the transactions that need an open day."""
        if self.certificates is not None and number == 0:
            premiums = self.certificates.premiums(billing_day(self.scenario, number))
            await self.outbox.submit_checked(premiums)
        if self.allowances is not None:
            await self.allowances.begin_day(number)

    async def _end_day(self, number: int) -> None:
        """Submit a day's remaining readings and carbon, finalize it, and settle certificates."""
        first, end = self.profiles.days[number]
        slots = self.profiles.slots[first:end]
        if self.metering.by_day:
            await self.outbox.submit_checked(self.metering.of_day(first, end))
            await self.duties.advance(slots[-1], Phase.SETTLED)
        with self._allow_repeats(first):
            await self.outbox.submit_checked(self.metering.late_of_day(first, end))
        if self.carbon is not None:
            with self._allow_repeats(first):
                await self.outbox.submit_checked(
                    self.outbox.by_operator(request.kind, request.body, request.payload)
                    for request in self.carbon.list_allotments(first, end)
                )
        if self.carbon_checks is not None:
            await self.carbon_checks.collect(billing_day(self.scenario, number))
        if self.certificates is not None:
            ceilings = self.certificates.ceilings(first, end, billing_day(self.scenario, number))
            with self._allow_repeats(first):
                await self.outbox.submit_checked([*self.certificates.readings(first), *ceilings])
        await self.duties.advance(slots[-1], Phase.FINAL)
        if self.scenario.participation_permille:
            if isinstance(self.outbox.engine, RemoteEngine):
                await report_participation(self.outbox.engine, self.outbox)
            elif self.outbox.voters is not None:
                await report_participation(self.outbox.voters, self.outbox)
        if self.carbon is not None:
            with self._allow_repeats(first):
                await self.carbon.confirm(self.outbox.engine)
        if self.carbon_checks is not None:
            await self.carbon_checks.review(billing_day(self.scenario, number))
        if self.certificates is not None:
            with self._allow_repeats(first):
                await self.certificates.of_day(slots, billing_day(self.scenario, number))
        if self.allowances is not None:
            with self._allow_repeats(first):
                await self.allowances.end_day(number, slots)

    def _is_past(self, index: int) -> bool:
        """Return whether a slot precedes the one at which trading resumes after a restart."""
        return index < (self.resume_index or 0)

    async def _is_over(self, number: int) -> bool:
        """Return whether the following day was opened before a restart."""
        _, end = self.profiles.days[number]
        if not self._is_past(end - 1) or end == len(self.profiles.slots):
            return False
        key = slot_key(self.scenario.market_id, self.profiles.slots[end].start_s)
        return await self.outbox.engine.values([key]) != [None]

    @contextmanager
    def _allow_repeats(self, first: int) -> Iterator[None]:
        """Tolerate rejections on a day whose work may have been done before a restart."""
        try:
            yield
        except InvariantError as error:
            if self.resume_index is None or first > self.resume_index:
                raise
            _log.warning("skipped a step of the interrupted day", reason=str(error))

    async def _trade_slot(self, index: int) -> _ClearedSlot:
        """Let the households trade a slot, and simulate their homes during it."""
        slot = self.profiles.slots[index]
        await self.clock.until(slot.start_s)
        if self._is_past(index):
            await self.duties.advance(slot, Phase.CLEARED)
            return self._deliver_offline(index)
        agreed = await self.players.trade(index)
        cuts, paths = await self._carry(index, agreed)
        if self.outbox.trade_log is not None:
            self.outbox.trade_log.add_trades(slot, map(dataclasses.astuple, agreed.trades), cuts)
        return self._record(_ClearedSlot(index, self.players.deliver(index, cuts), cuts, paths))

    def _deliver_offline(self, index: int) -> _ClearedSlot:
        """Simulate the homes in a past slot, which restores their batteries and meters."""
        deliver = getattr(self.players, "deliver_offline", partial(self.players.deliver, cuts=()))
        return self._record(_ClearedSlot(index, deliver(index), (), None))

    def _record(self, cleared: _ClearedSlot) -> _ClearedSlot:
        self.net_wh[:, cleared.place], self.delivered = cleared.delivered.net_wh, cleared.place + 1
        return cleared

    async def _end_slot(self, cleared: _ClearedSlot) -> None:
        """Wait until a slot is delivered, and record the paths of its trades."""
        index, paths = cleared.place, cleared.paths
        slot = self.profiles.slots[index]
        await self.clock.until(slot.end_s)
        await self.duties.deliver(slot)
        if self._routes is not None and paths is not None:
            await self.outbox.flush()  # Validators check paths against the last block's state.
            body = Curtail(self.scenario.market_id, slot.start_s, 0)
            payload = PathsPayload(bytes.fromhex(paths.queue_hash))
            await self.outbox.hold([self.outbox.by_operator(Kind.PATHS, body, payload)])
        if self.certificates is not None:
            self.certificates.observe(index, cleared.delivered)

    async def _settle(self, cleared: _ClearedSlot, progress: Progress | None) -> SlotResult:
        """Submit a slot's readings and wait for its settlement, unless readings come daily."""
        index = cleared.place
        slot = self.profiles.slots[index]
        if not self.metering.by_day:
            await self.clock.until(slot.end_s + self.metering.waits_s(slot.start_s))
            readings = await self.metering.of_slot(index, after_restart=self._is_past(index))
            await self.outbox.hold(readings)
            if self.outbox.joins_phases:  # The duty would first wait for the readings' block.
                await self.outbox.move([slot], Phase.METERED, Phase.SETTLED)
            else:
                await self.duties.advance(slot, Phase.SETTLED)
        await self.outbox.flush()
        ((state, shared),) = await self._states(index, index + 1)
        result = self._result(cleared, state, shared)
        if progress is not None:
            progress(index + 1, len(self.profiles.slots), result)
        return result

    def _observe(
        self, slots: Sequence[Slot], day: Sequence[_ClearedSlot]
    ) -> Sequence[SlotGrid | None]:
        """Solve the power flows of a day that was delivered, and trace its carbon."""
        if self.lines is None:
            return [None] * len(slots)
        delivered, cuts = (
            [cleared.delivered for cleared in day],
            [cleared.cuts for cleared in day],
        )
        flow, grids = self.lines.observe(day[0].place, slots, delivered, cuts)
        if self.carbon is not None:
            self.carbon.trace(day[0].place, flow, delivered)
        return grids

    async def _carry(self, index: int, agreed: AgreedTrades) -> DeliverableTrades:
        """Submit the curtailments of a slot, which take effect on delivery."""
        if self.lines is None or not agreed.trades:
            return DeliverableTrades((), None)
        slot = self.profiles.slots[index]
        carried, exempt_wh = self.lines.carry(
            slot, agreed.expected_wh, agreed.trades, is_shared=self._is_shared
        )
        if exempt_wh and (allow_feed_in := getattr(self.players, "allow_feed_in", None)):
            allow_feed_in(index, exempt_wh)
        body = Curtail(self.scenario.market_id, slot.start_s, 0)
        await self.outbox.hold(
            self.outbox.by_operator(Kind.CURTAILMENT, body, payload)
            for payload in list_curtailments(carried.cuts)
        )
        return carried

    async def _states(self, first: int, end: int) -> list[tuple[SlotState, SharedEnergy | None]]:
        """Read the state and the metered shared energy of each slot in a range."""
        market, slots = self.scenario.market_id, self.profiles.slots[first:end]
        keys = [slot_key(market, slot.start_s) for slot in slots]
        shared_keys = [shared_key(market, slot.start_s) for slot in slots]
        values = await self.outbox.engine.values([*keys, *shared_keys])
        states = []
        for key, state, shared in zip(keys, values[: len(keys)], values[len(keys) :], strict=True):
            if not isinstance(state, SlotState):
                raise InvariantError(f"{key} is not on the ledger")
            states.append((state, shared if isinstance(shared, SharedEnergy) else None))
        return states

    def _result(
        self, cleared: _ClearedSlot, state: SlotState, shared: SharedEnergy | None
    ) -> SlotResult:
        cut_wh = sum(cut.curtailed_wh for cut in cleared.cuts)
        is_curtailed = state.curtailed_wh == cut_wh or self._is_past(cleared.place)
        invariant(is_curtailed, f"the ledger curtailed {state.curtailed_wh} Wh, not {cut_wh} Wh")
        slot = self.profiles.slots[cleared.place]
        return summarize_slot(slot, state, cleared.delivered, shared, cleared.paths)


def list_curtailments(cuts: Sequence[TradeCut]) -> list[CurtailmentPayload]:
    """Return the payloads that record the curtailments of a slot."""
    trades = [CurtailedTrade(cut.trade, cut.curtailed_wh, cut.bound_by) for cut in cuts]
    return [CurtailmentPayload(list(batch)) for batch in batched(trades, CUTS_PER_TRANSACTION)]


def summarize_slot(
    slot: Slot,
    state: SlotState,
    delivered: PhysicalFlows,
    shared: SharedEnergy | None,
    paths: SlotPaths | None,
) -> SlotResult:
    """Return the result of a settled slot, still without its power flow."""
    return SlotResult(
        slot=slot,
        state=state,
        load_wh=sum(delivered.load_wh),
        pv_wh=delivered.pv_wh,
        metered_net_wh=sum(delivered.net_wh),
        stored_wh=sum(delivered.charged_wh) - sum(delivered.discharged_wh),
        spilled_wh=delivered.spilled_wh,
        grid=None,
        shared=shared,
        paths=paths,
    )
