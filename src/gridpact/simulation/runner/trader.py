"""The sequence of a trading day in any market. Start reading the runner here.

Each slot goes through orders or bids, clearing, curtailment, delivery, readings and settlement.
Late readings follow after the day, and then its slots become final. All market rules run on the
ledger behind the engine port. This module only acts for the meters, price authority, metering
operator and market operator, in chronological order. The members act according to the scenario's
market; see `market_agents.py`.
"""

from __future__ import annotations

import dataclasses
from collections.abc import Callable, Sequence
from datetime import timedelta
from typing import TYPE_CHECKING, NamedTuple

import numpy as np

from gridpact.core.errors import InvariantError, invariant
from gridpact.core.model import (
    Phase,
    Profiles,
    RoundScores,
    Scenario,
    SharedEnergy,
    SlotGrid,
    SlotPaths,
    SlotResult,
    SlotState,
)
from gridpact.core.registry import MARKETS, load
from gridpact.ledger.rules.keys import VOTING, VotingWeights, score_key, shared_key, slot_key
from gridpact.ledger.rules.paths import PathsPayload, SetRoutes
from gridpact.ledger.rules.transactions import Curtail, CurtailedTrade, CurtailmentPayload, Kind
from gridpact.ledger.settlement.score_parts import ScoreParts, member_score_micro
from gridpact.node import EnginePort, Wallet
from gridpact.node.rpc import RemoteEngine
from gridpact.simulation.runner.allowances import AllowanceRun
from gridpact.simulation.runner.carbon import CarbonRun
from gridpact.simulation.runner.certificates import CertificateRun
from gridpact.simulation.runner.clock import BATCH, MarketClock
from gridpact.simulation.runner.genesis import (
    billing_day,
    market_of,
    preferences,
    registrations,
    tariffs,
)
from gridpact.simulation.runner.grid_operator import Carried, Lines
from gridpact.simulation.runner.market_agents import Agreed, Delivered, Players
from gridpact.simulation.runner.metering import Metering
from gridpact.simulation.runner.outbox import Outbox
from gridpact.simulation.runner.participation import report_participation
from gridpact.simulation.scenario import prices_of

if TYPE_CHECKING:
    from gridpact.core.model import Slot, TradeCut
    from gridpact.core.quantize import IntArray

Progress = Callable[[int, int, SlotResult], None]
"""Callback of (completed slots, total slots, latest slot result), whose `grid` is still None."""

CUTS_PER_TRANSACTION = 400
"""Number of curtailed trades that fit in one payload, even with the longest branch names."""


class _ClearedSlot(NamedTuple):
    """Clearing and delivery results of a slot, before metering."""

    place: int
    """Index of the slot in the run."""
    delivered: Delivered
    cuts: tuple[TradeCut, ...]
    paths: SlotPaths | None


class DayTrader:
    """Simulates the days of a scenario against an engine.

    Args:
        clock: paces gate closures and the ends of slots and days.
    """

    def __init__(
        self,
        engine: EnginePort,
        scenario: Scenario,
        profiles: Profiles,
        wallet: Wallet,
        clock: MarketClock = BATCH,
    ) -> None:
        self.scenario, self.profiles, self.clock = scenario, profiles, clock
        self.outbox = Outbox(engine, wallet, scenario.market_id)
        self.prices = prices_of(scenario, profiles)
        members: type[Players] = load(MARKETS[scenario.mechanism].playing)
        self.players = members(scenario, profiles, self.prices, self.outbox)
        self.metering = Metering(scenario, profiles, self.players, self.outbox)
        network = scenario.network
        self.lines = Lines(network, scenario.members) if network is not None else None
        self._routes = self.lines.routes() if self.lines is not None else None
        """Data with which the ledger verifies paths; None if paths are not recorded there."""
        self.carbon: CarbonRun | None = None
        if self.lines is not None and scenario.carbon is not None:
            on_ledger = market_of(scenario).carbon is not None
            lines = self.lines.network
            self.carbon = CarbonRun(
                scenario, profiles, lines, self.outbox, scenario.carbon, told=on_ledger
            )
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
        if self.carbon is not None and self.carbon.told and scenario.allowances is not None:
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
        await self.outbox.send_sound(registrations(self.scenario, self.players.meters, self.outbox))
        await self.outbox.send_sound(preferences(self.scenario, self.outbox))
        if self._routes is not None:
            body = SetRoutes(self.scenario.market_id, 0)
            routes = self.outbox.by_operator(Kind.ROUTES, body, self._routes)
            await self.outbox.send_sound([routes])
        if self.certificates is not None:
            await self.outbox.send_sound(self.certificates.opening())
        if self.allowances is not None:
            await self.outbox.send_sound(self.allowances.founding())
        results: list[SlotResult] = []
        for day in range(len(self.profiles.days)):
            results.extend(await self._day(day, progress))
        return results

    async def _day(self, number: int, progress: Progress | None) -> list[SlotResult]:
        """Run one day, from publishing its tariffs to finalizing its slots."""
        first, end = self.profiles.days[number]
        slots = self.profiles.slots[first:end]
        day_tariffs = tariffs(self.scenario, self.profiles, self.prices, self.outbox, number)
        await self.outbox.send_sound(day_tariffs)
        self.players.begin_day(first, end)
        await self.outbox.move(slots, Phase.OPEN)
        # The certificate zone is open from this point on.
        if self.certificates is not None and number == 0:
            premiums = self.certificates.premiums(billing_day(self.scenario, number))
            await self.outbox.send_sound(premiums)
        if self.allowances is not None:
            await self.allowances.begin_day(number)
        cleared: list[_ClearedSlot] = []
        day: list[SlotResult] = []
        for index in range(first, end):
            cleared.append(await self._agree(index))
            if len(day) < index - first:  # The previous slot was waiting for external meters.
                day.append(await self._settle(cleared[-2], progress))
            await self._deliver(cleared[-1])
            if not self.metering.waits_s(index):
                day.append(await self._settle(cleared[-1], progress))
        if len(day) < len(cleared):
            day.append(await self._settle(cleared[-1], progress))
        # This call also lets a clock that observes the day see its last slot.
        await self.clock.until(slots[-1].end_s)
        grids = self._observe(slots, cleared)
        if self.metering.by_day:
            await self.outbox.send_sound(self.metering.of_day(first, end))
            await self.outbox.move(slots, Phase.METERED, Phase.SETTLED)
        await self.outbox.send_sound(self.metering.late_of_day(first, end))
        if self.carbon is not None:
            await self.outbox.send_sound(self.carbon.of_day(first, end))
        if self.certificates is not None:
            await self.outbox.send_sound(self.certificates.readings(first))
        await self.outbox.move(slots, Phase.FINAL)
        if self.scenario.participation_permille and isinstance(self.outbox.engine, RemoteEngine):
            await report_participation(self.outbox.engine, self.outbox)
        if self.carbon is not None:
            await self.carbon.confirm()
        if self.certificates is not None:
            await self.certificates.of_day(slots, billing_day(self.scenario, number))
        if self.allowances is not None:
            await self.allowances.end_day(number, slots)
        if self._scoring is not None:
            gamma_permille = self._scoring.participation_permille
            self.scores.append(await self._scores(number, gamma_permille))
        final = await self._states(first, end)
        return [
            dataclasses.replace(slot, state=state, shared=shared, grid=grid)
            for slot, (state, shared), grid in zip(day, final, grids, strict=True)
        ]

    async def _agree(self, index: int) -> _ClearedSlot:
        """Close a slot's gate, clear it, and simulate the homes during the slot."""
        await self.clock.until(self.profiles.slots[index].start_s)
        agreed = await self.players.trade(index)
        cuts, paths = await self._carry(index, agreed)
        delivered = self.players.deliver(index, cuts)
        self.net_wh[:, index], self.delivered = delivered.net_wh, index + 1
        return _ClearedSlot(index, delivered, cuts, paths)

    async def _deliver(self, came: _ClearedSlot) -> None:
        """Wait for the end of a slot and record its delivery on the ledger."""
        index, paths = came.place, came.paths
        slot = self.profiles.slots[index]
        await self.clock.until(slot.end_s)
        await self._move(index, Phase.DELIVERED)
        if self._routes is not None and paths is not None:
            body = Curtail(self.scenario.market_id, slot.start_s, 0)
            payload = PathsPayload(bytes.fromhex(paths.queue_hash))
            await self.outbox.send_sound([self.outbox.by_operator(Kind.PATHS, body, payload)])
        if self.certificates is not None:
            self.certificates.observe(index, came.delivered)

    async def _settle(self, came: _ClearedSlot, progress: Progress | None) -> SlotResult:
        """Submit a slot's readings and settle it, unless readings are submitted daily."""
        index = came.place
        if not self.metering.by_day:
            await self.clock.until(self.profiles.slots[index].end_s + self.metering.waits_s(index))
            devices = await self.metering.reported(index)
            await self.outbox.send_sound(self.metering.of_slot(index, devices))
            await self._move(index, Phase.METERED, Phase.SETTLED)
        ((state, shared),) = await self._states(index, index + 1)
        result = self._result(came, state, shared)
        if progress is not None:
            progress(index + 1, len(self.profiles.slots), result)
        return result

    def _observe(
        self, slots: Sequence[Slot], came: Sequence[_ClearedSlot]
    ) -> Sequence[SlotGrid | None]:
        """Solve the power flows of a day that was delivered, and trace its carbon."""
        if self.lines is None:
            return [None] * len(slots)
        delivered, cuts = (
            [cleared.delivered for cleared in came],
            [cleared.cuts for cleared in came],
        )
        flow, grids = self.lines.observe(came[0].place, slots, delivered, cuts)
        if self.carbon is not None:
            for row, cleared in enumerate(came):
                self.carbon.trace(cleared.place, flow.snapshot(row), cleared.delivered)
        return grids

    async def _carry(self, index: int, agreed: Agreed) -> Carried:
        """Submit the curtailments of a slot, which take effect on delivery."""
        if self.lines is None or not agreed.trades:
            return Carried((), None)
        slot = self.profiles.slots[index]
        carried = self.lines.carry(slot, agreed.expected_wh, agreed.trades)
        body = Curtail(self.scenario.market_id, slot.start_s, 0)
        trades = [CurtailedTrade(cut.trade, cut.curtailed_wh, cut.bound_by) for cut in carried.cuts]
        await self.outbox.send_sound(
            self.outbox.by_operator(
                Kind.CURTAILMENT,
                body,
                CurtailmentPayload(trades[start : start + CUTS_PER_TRANSACTION]),
            )
            for start in range(0, len(trades), CUTS_PER_TRANSACTION)
        )
        return carried

    async def _move(self, index: int, *phases: Phase) -> None:
        """Advance one slot through the given phases."""
        await self.outbox.move(self.profiles.slots[index : index + 1], *phases)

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

    async def _scores(self, day: int, participation_permille: int) -> RoundScores:
        """Read the members' scores after a day, with the given weight for participation."""
        names = [member.participant_id for member in self.scenario.members]
        keys = [score_key(name, self.scenario.market_id) for name in names]
        *values, voting = await self.outbox.engine.values([*keys, VOTING])
        entries = zip(names, values, strict=True)
        parts = {name: score for name, score in entries if isinstance(score, ScoreParts)}
        return RoundScores(
            day=(self.scenario.first_day + timedelta(days=day)).isoformat(),
            credit_micro={name: score.credit_micro for name, score in parts.items()},
            score_micro={
                name: member_score_micro(score, participation_permille)
                for name, score in parts.items()
            },
            weights=dict(voting.weights) if isinstance(voting, VotingWeights) else {},
        )

    def _result(
        self, came: _ClearedSlot, state: SlotState, shared: SharedEnergy | None
    ) -> SlotResult:
        delivered = came.delivered
        cut_wh = sum(cut.curtailed_wh for cut in came.cuts)
        invariant(state.curtailed_wh == cut_wh, f"{state.curtailed_wh} of {cut_wh} Wh curtailed")
        return SlotResult(
            slot=self.profiles.slots[came.place],
            state=state,
            load_wh=sum(delivered.load_wh),
            pv_wh=delivered.pv_wh,
            metered_net_wh=sum(delivered.net_wh),
            stored_wh=sum(delivered.charged_wh) - sum(delivered.discharged_wh),
            spilled_wh=delivered.spilled_wh,
            grid=None,
            shared=shared,
            paths=came.paths,
        )
