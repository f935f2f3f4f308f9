"""One trading day, top to bottom, in any market. The file to read first.

Per slot: orders or bids -> clearing -> what the lines can carry -> delivery -> readings ->
settlement; after the day late readings, then the closing date. Everything that counts happens on
the ledger behind the engine port; this file only plays the parts of meters, price authority,
metering operator and operator, in the order in which a day happens. The members play theirs by the
rules of the scenario's market: see `players.py`.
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
"""Told (slots done, slots in all, the slot that was just done); its `grid` comes after the day."""

CUTS_PER_TRANSACTION = 400
"""Curtailed trades that fit one payload, whatever their branches are called."""


class _Came(NamedTuple):
    """What a slot came to before its meters are read."""

    place: int
    """Which slot of the run."""
    delivered: Delivered
    cuts: tuple[TradeCut, ...]
    paths: SlotPaths | None


class DayTrader:
    """Plays a scenario's days against an engine.

    Args:
        clock: says when gates close, slots end and days end.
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
        """What the ledger checks paths with; None where they are not stated there."""
        self.carbon: CarbonRun | None = None
        if self.lines is not None and scenario.carbon is not None:
            told = market_of(scenario).carbon is not None
            lines = self.lines.network
            self.carbon = CarbonRun(
                scenario, profiles, lines, self.outbox, scenario.carbon, told=told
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
        """What flowed through each member's connection, + = export."""
        self.delivered = 0
        """Slots for which `net_wh` is known: homes do at once what they do in a slot."""
        self.scores: list[RoundScores] = []
        """Of each day that is over, where members have scores."""
        self._scoring = market_of(scenario).scores

    async def trade(self, progress: Progress | None = None) -> list[SlotResult]:
        """Run all days of the scenario.

        Returns:
            What each slot came to, in time order.
        """
        await self.outbox.send_sound(
            registrations(self.scenario, self.players.meters, self.outbox.wallet)
        )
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
        """Run one day from its tariffs to its closing date."""
        first, end = self.profiles.days[number]
        slots = self.profiles.slots[first:end]
        priced = tariffs(self.scenario, self.profiles, self.prices, self.outbox, number)
        await self.outbox.send_sound(priced)
        self.players.begin_day(first, end)
        await self.outbox.move(slots, Phase.OPEN)
        if self.certificates is not None and number == 0:  # their zone is open from here on
            premiums = self.certificates.premiums(billing_day(self.scenario, number))
            await self.outbox.send_sound(premiums)
        if self.allowances is not None:
            await self.allowances.begin_day(number)
        came: list[_Came] = []
        day: list[SlotResult] = []
        for index in range(first, end):
            came.append(await self._agree(index))
            if len(day) < index - first:  # its meters were waited for
                day.append(await self._settle(came[-2], progress))
            await self._deliver(came[-1])
            if not self.metering.waits_s(index):
                day.append(await self._settle(came[-1], progress))
        if len(day) < len(came):
            day.append(await self._settle(came[-1], progress))
        await self.clock.until(slots[-1].end_s)  # also who follows the day has seen its last slot
        grids = self._observe(slots, came)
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

    async def _agree(self, index: int) -> _Came:
        """Close a slot's gate, clear it, and let homes do what they do in it."""
        await self.clock.until(self.profiles.slots[index].start_s)
        agreed = await self.players.trade(index)
        cuts, paths = await self._carry(index, agreed)
        delivered = self.players.deliver(index, cuts)
        self.net_wh[:, index], self.delivered = delivered.net_wh, index + 1
        return _Came(index, delivered, cuts, paths)

    async def _deliver(self, came: _Came) -> None:
        """Tell the ledger that a slot is over."""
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

    async def _settle(self, came: _Came, progress: Progress | None) -> SlotResult:
        """Send a slot's readings and settle it, unless readings come by the day."""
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

    def _observe(self, slots: Sequence[Slot], came: Sequence[_Came]) -> Sequence[SlotGrid | None]:
        """Solve the power flows of a day that was delivered, and trace its carbon."""
        if self.lines is None:
            return [None] * len(slots)
        delivered, cuts = [one.delivered for one in came], [one.cuts for one in came]
        flow, grids = self.lines.observe(came[0].place, slots, delivered, cuts)
        if self.carbon is not None:
            for row, one in enumerate(came):
                self.carbon.trace(one.place, flow.snapshot(row), one.delivered)
        return grids

    async def _carry(self, index: int, agreed: Agreed) -> Carried:
        """Tell the ledger which trades the lines cannot carry; in force with the delivery."""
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
        """Walk one slot through phases."""
        await self.outbox.move(self.profiles.slots[index : index + 1], *phases)

    async def _states(self, first: int, end: int) -> list[tuple[SlotState, SharedEnergy | None]]:
        """Read the states of a range of slots, and what their members shared by meter."""
        market, slots = self.scenario.market_id, self.profiles.slots[first:end]
        keys = [slot_key(market, slot.start_s) for slot in slots]
        shared_keys = [shared_key(market, slot.start_s) for slot in slots]
        values = await self.outbox.engine.values([*keys, *shared_keys])
        found = []
        for key, state, shared in zip(keys, values[: len(keys)], values[len(keys) :], strict=True):
            if not isinstance(state, SlotState):
                raise InvariantError(f"{key} is not on the ledger")
            found.append((state, shared if isinstance(shared, SharedEnergy) else None))
        return found

    async def _scores(self, day: int, participation_permille: int) -> RoundScores:
        """Read the scores that a day left, in which taking part in decisions counts so much."""
        names = [member.participant_id for member in self.scenario.members]
        keys = [score_key(name, self.scenario.market_id) for name in names]
        *values, voting = await self.outbox.engine.values([*keys, VOTING])
        found = zip(names, values, strict=True)
        parts = {name: one for name, one in found if isinstance(one, ScoreParts)}
        return RoundScores(
            day=(self.scenario.first_day + timedelta(days=day)).isoformat(),
            credit_micro={name: one.credit_micro for name, one in parts.items()},
            score_micro={
                name: member_score_micro(one, participation_permille) for name, one in parts.items()
            },
            weights=dict(voting.weights) if isinstance(voting, VotingWeights) else {},
        )

    def _result(self, came: _Came, state: SlotState, shared: SharedEnergy | None) -> SlotResult:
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
