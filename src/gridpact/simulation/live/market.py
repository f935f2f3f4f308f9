"""A simulated community that trades in real time, as a task in the web server's event loop."""

import asyncio
from collections.abc import Callable
from dataclasses import replace
from pathlib import Path

from gridpact.core.errors import InputError, Problem
from gridpact.core.log import get_logger
from gridpact.core.model import Reporting, Scenario, Side
from gridpact.core.registry import MARKETS, load
from gridpact.node import EnginePort
from gridpact.operations.agents.quoting import StandingLimits
from gridpact.simulation.live.clock import LiveClock
from gridpact.simulation.live.journal import LimitChange, MeterChange
from gridpact.simulation.live.limits import check_limits
from gridpact.simulation.live.meter_registers import MeterRegisters
from gridpact.simulation.live.results import DeviceKey, MarketNow, MemberDay
from gridpact.simulation.live.run import LiveRun, give_up_replay, open_run, put_ledger_aside

PATIENCE_S = 600
"""Time after a slot's end for which settlement waits for devices; at most two thirds of a slot."""

_log = get_logger(__name__)


class LiveMarket:
    """A running market, created by `start`. It also serves as its trader's clock."""

    def __init__(
        self, folder: Path, scenario: Scenario, clock_at: Callable[[int], LiveClock], begins_s: int
    ) -> None:
        self.scenario = scenario
        self._folder, self._clock_at, self._begins_s = folder, clock_at, begins_s
        self._clock: LiveClock | None = None
        """None until the market has caught up to the time at which real-time pacing starts."""
        self._reached_s = 0
        self._run: LiveRun
        self._patience_s = min(PATIENCE_S, scenario.slot_length_s * 2 // 3)
        self._trades = asyncio.Event()
        self._problem = ""
        self._task: asyncio.Task[None] | None = None

    @classmethod
    async def start(
        cls,
        folder: Path,
        scenario: Scenario,
        clock_at: Callable[[int], LiveClock],
        *,
        begins_s: int = 0,
    ) -> LiveMarket:
        """Start trading in the background, after replaying the folder's ledger if it has one.

        Args:
            folder: holds the ledger; see `gridpact.simulation.live.run`. Call `put_aside` first to
                start afresh.
            scenario: the scenario to trade; each meter must report its own readings. After its last
                day, a new ledger starts with the following day.
            clock_at: creates the clock from the market time at which it starts running.
            begins_s: that start time; earlier slots are traded at once. 0 means the first slot.

        Raises:
            InputError: the scenario's data are invalid, or the ledger belongs to another market.
            StoreError: the folder could not be written.
        """
        if scenario.metering.reporting is not Reporting.METER:
            text = (
                "'metering_operator' reports only after the day has ended; a live market needs "
                "'meter'"
            )
            raise InputError([Problem("metering.reporting", text)])
        if scenario.grid_charges is not None:
            text = "are computed only after a run; remove the table for a live market"
            raise InputError([Problem("grid_charges", text)])
        await asyncio.to_thread(load(MARKETS[scenario.mechanism].playing).prepare)
        market = cls(folder, scenario, clock_at, begins_s)
        await market._launch()
        if market._run.engine.is_replaying:
            _log.warning("resuming without the households' exact state", reason=market._problem)
            await market.stop()
            give_up_replay(folder)
            market = cls(folder, scenario, clock_at, begins_s)
            await market._launch()
        return market

    async def _launch(self) -> None:
        """Open the run and start its trader; return when its replay is complete or has failed."""
        self._run = await open_run(self._folder, self.scenario, self, self._patience_s)
        self._task = asyncio.create_task(self._trade())
        if not self._run.engine.is_replaying:
            return
        caught_up = asyncio.create_task(self._run.engine.caught_up.wait())
        try:
            await asyncio.wait([self._task, caught_up], return_when=asyncio.FIRST_COMPLETED)
        except asyncio.CancelledError:
            await self.stop()
            raise
        finally:
            caught_up.cancel()

    async def stop(self) -> None:
        """Stop trading and close the ledger; every acknowledged transaction is on disk."""
        if self._task is not None:
            self._task.cancel()
            await asyncio.gather(self._task, return_exceptions=True)
        await self._run.engine.close()

    @property
    def engine(self) -> EnginePort:
        """The engine for external transactions. Do not cache it: each run has its own."""
        return self._run.engine

    async def until_trading(self) -> None:
        """Wait until the first slot is traded, or the market has stopped."""
        await self._trades.wait()

    async def until_stopped(self) -> None:
        """Wait until the market stops by itself, which happens only after an error."""
        if self._task is not None:
            await asyncio.wait([self._task])

    @property
    def members(self) -> tuple[str, ...]:
        """Ids of all members, in the scenario's order."""
        return tuple(self._run.names)

    @property
    def price_range(self) -> tuple[int, int]:
        """Lowest and highest price that a limit may have, micro-currency per kWh."""
        return self._run.prices

    @property
    def takes_limits(self) -> bool:
        """Whether members may set standing limits; False in a market without orders."""
        return self._run.takes_limits

    def now(self) -> MarketNow:
        """Return the public state of the market."""
        book, devices = self._run.book, self._run.devices
        following = book.next_slot
        return MarketNow(
            name=self.scenario.name,
            market=self.scenario.market_id,
            currency=self.scenario.currency,
            time_s=self._now_s,
            speed=self._clock.speed if self._clock is not None else 0,
            day=book.day,
            slot=book.slots[-1] if book.slots else None,
            gate_closes_s=following.start_s if following is not None else None,
            slots=book.slots,
            shared_wh=book.shared_wh,
            sellers=book.traders[Side.OFFER],
            buyers=book.traders[Side.BID],
            late_meters=devices.late,
            dead_meters=devices.dead,
            problem=self._problem,
        )

    @property
    def _now_s(self) -> int:
        return self._clock.now_s if self._clock is not None else self._reached_s

    def member(self, participant_id: str) -> MemberDay:
        """Return a member's day so far.

        Raises:
            InputError: no such member.
        """
        self._row(participant_id)
        run = self._run
        return replace(
            run.book.member(participant_id),
            limits=run.limits.latest().get(participant_id),
            has_device=run.devices.changes.latest().get(participant_id, False),
        )

    def set_limits(self, participant_id: str, limits: StandingLimits | None) -> None:
        """Set a member's limits from the next open gate on; with None, its agent quotes again.

        Raises:
            InputError: no such member, a price outside `price_range`, or a market without orders.
            StoreError: the journal could not be written; nothing has changed.
        """
        self._row(participant_id)
        run = self._run
        if not run.takes_limits:
            text = (
                f"members of the market {self.scenario.mechanism!r} cannot set their own price "
                "limits"
            )
            raise InputError([Problem(participant_id, text)])
        pair = None
        if limits is not None:
            check_limits(limits, run.prices, self.scenario.currency)
            pair = limits.sell_above_micro_per_kwh, limits.buy_below_micro_per_kwh
        run.decide(LimitChange(run.limits.from_s, participant_id, pair))

    def connect_device(self, participant_id: str) -> DeviceKey:
        """Let an external device report a member's readings, from the next slot on.

        Returns:
            The device's identity and signing key.

        Raises:
            InputError: no such member, or carbon or certificates depend on the simulated meters.
            StoreError: the journal could not be written; nothing has changed.
        """
        row, run = self._row(participant_id), self._run
        if self.scenario.carbon is not None or self.scenario.certificates is not None:
            text = (
                "cannot connect an external meter, because the scenario's [carbon] or "
                "[certificates] table needs simulated meters; remove these tables from the scenario"
            )
            raise InputError([Problem(participant_id, text)])
        run.decide(MeterChange(run.closed_s + 1, participant_id, outside=True))
        meter_id = self.scenario.members[row].meter_id
        return DeviceKey(participant_id, meter_id, run.keys.pair(meter_id)[1][:32])

    def disconnect_device(self, participant_id: str) -> None:
        """Let the metering operator read a member's simulated meter, from the next slot on.

        Raises:
            InputError: no such member, or it has no device.
            StoreError: the journal could not be written; nothing has changed.
        """
        if not self.member(participant_id).has_device:
            raise InputError([Problem(participant_id, "has no device; nothing to disconnect")])
        run = self._run
        run.decide(MeterChange(run.closed_s + 1, participant_id, outside=False))

    def registers(self, participant_id: str) -> MeterRegisters:
        """Return a simulated home's current register values, for a program that acts as its meter.

        Raises:
            InputError: no such member.
        """
        return self._run.register(self._row(participant_id), self._now_s)

    def _row(self, participant_id: str) -> int:
        """Return a member's index in the scenario; raise InputError if the id is unknown."""
        if participant_id not in self._run.names:
            raise InputError([Problem(participant_id, "is not a member of this market")])
        return self._run.names.index(participant_id)

    async def until(self, time_s: int) -> None:
        """Update the day view and wait for market time; past times do not wait."""
        run = self._run
        is_replayed = run.engine.replay_wait()
        await run.book.follow(run.engine)
        if run.book.slots and time_s >= run.resume_s and not is_replayed:
            self._trades.set()
        if is_replayed or time_s < self._begins_s or time_s <= run.resume_s:
            await asyncio.sleep(0)
        else:
            if self._clock is None:
                self._clock = self._clock_at(max(self._begins_s, self._reached_s or time_s))
            await self._clock.until(time_s)
        if not is_replayed:
            run.engine.record_wait()
        self._reached_s = time_s
        run.closed_s = max(run.closed_s, time_s)

    async def _trade(self) -> None:
        """Trade the scenario on one new ledger after another; record any error that stops it."""
        try:
            while True:
                run = self._run
                await run.trader.trade()
                run.engine.end_replay()
                await run.book.follow(run.engine)
                await self._begin_next()
        except Exception as error:
            self._problem = str(error) or type(error).__name__
            if self._run.engine.is_replaying:
                return  # `start` resumes in another way.
            if self._clock is None:  # The failure happened while catching up with the ledger.
                self._problem += "; the market cannot resume; choose a new folder"
            _log.exception("the live market has stopped")
            raise
        finally:
            self._trades.set()

    async def _begin_next(self) -> None:
        """Start a new ledger on the day after the current run's last day."""
        run = self._run
        end_s = run.profiles.slots[-1].end_s
        await run.engine.close()
        await asyncio.to_thread(put_ledger_aside, self._folder)
        run.hand_over()
        run.book.end_day()
        self._run = await open_run(self._folder, self.scenario, self, self._patience_s)
        self._run.book.earlier = run.book.earlier
        # The profile data have ended, so the run restarts at their first day.
        if self._run.profiles.slots[0].start_s != end_s:
            self._clock, self._reached_s = None, 0
