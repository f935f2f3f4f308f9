"""A simulated community that trades by the clock, as a task of the loop that serves its pages."""

from __future__ import annotations

import asyncio
from collections.abc import Callable
from dataclasses import replace
from pathlib import Path

import structlog

from gridpact.core.errors import InputError, Problem
from gridpact.core.model import Reporting, Scenario, Side
from gridpact.core.registry import MARKETS, load
from gridpact.node import EnginePort
from gridpact.simulation.live.clock import LiveClock
from gridpact.simulation.live.journal import Limited, Metered
from gridpact.simulation.live.limits import check_limits
from gridpact.simulation.live.meter_registers import MeterRegisters
from gridpact.simulation.live.results import DeviceKey, MarketNow, MemberDay
from gridpact.simulation.live.run import LiveRun, open_run, put_ledger_aside
from gridpact.simulation.runner.standing_limits import StandingLimits

PATIENCE_S = 600
"""How long after its end a slot waits for devices, unless its length is nearer."""

_log = structlog.get_logger(__name__)


class LiveMarket:
    """A market while its day runs. `start` makes one; it is also the clock of its trader."""

    def __init__(
        self, folder: Path, scenario: Scenario, clock_at: Callable[[int], LiveClock], begins_s: int
    ) -> None:
        self.scenario = scenario
        self._folder, self._clock_at, self._begins_s = folder, clock_at, begins_s
        self._clock: LiveClock | None = None
        """None until the market has come to the time at which it begins to run."""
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
        """Begin to trade in the background, or go on where the folder's ledger ends.

        Args:
            folder: keeps the ledger; see `gridpact.simulation.live.run`. `put_aside` makes it begin
                anew.
            scenario: what to trade; each meter reports its own readings. After its last day a new
                ledger begins with the day after.
            clock_at: makes the clock, given the market's time at which it begins to run.
            begins_s: that time; slots before it are traded at once. 0: the first slot.
        Raises:
            InputError: the scenario's data are wrong, or the ledger is another market's.
            StoreError: the disk refused.
        """
        if scenario.metering.reporting is not Reporting.METER:
            text = "'metering_operator' reports when a day is over; allowed while it runs: 'meter'"
            raise InputError([Problem("metering.reporting", text)])
        await asyncio.to_thread(load(MARKETS[scenario.mechanism].playing).prepare)
        market = cls(folder, scenario, clock_at, begins_s)
        market._run = await open_run(folder, scenario, market, market._patience_s)
        market._task = asyncio.create_task(market._trade())
        return market

    async def stop(self) -> None:
        """Stop trading and close the ledger; all that was acknowledged is on the disk."""
        if self._task is not None:
            self._task.cancel()
            await asyncio.gather(self._task, return_exceptions=True)
        await self._run.engine.close()

    @property
    def engine(self) -> EnginePort:
        """Takes signed transactions from outside. Ask for it each time: each run has its own."""
        return self._run.engine

    async def until_trading(self) -> None:
        """Wait until the first slot is traded, or the market has stopped."""
        await self._trades.wait()

    async def until_stopped(self) -> None:
        """Wait until the market stops by itself, which it does only when something is wrong."""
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
        """Whether members may have limits of their own; False in a market without orders."""
        return self._run.takes_limits

    def now(self) -> MarketNow:
        """Return the market as everybody may see it."""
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
        later_s = run.closed_s + 1
        return replace(
            run.book.member(participant_id),
            limits=run.limits.at(later_s).get(participant_id),
            has_device=run.devices.changes.at(later_s).get(participant_id, False),
        )

    def set_limits(self, participant_id: str, limits: StandingLimits | None) -> None:
        """Let a member's own limits count from the next open gate on; None: its agent quotes.

        Raises:
            InputError: no such member, a price outside `price_range`, or a market without orders.
            StoreError: the disk refused; nothing has changed.
        """
        self._row(participant_id)
        run = self._run
        if not run.takes_limits:
            text = f"members of the market {self.scenario.mechanism!r} have no limits of their own"
            raise InputError([Problem(participant_id, text)])
        pair = None
        if limits is not None:
            check_limits(limits, run.prices, self.scenario.currency)
            pair = limits.sell_above_micro_per_kwh, limits.buy_below_micro_per_kwh
        run.decide(Limited(run.closed_s + 1, participant_id, pair))

    def connect_device(self, participant_id: str) -> DeviceKey:
        """Leave a member's readings to a device of its own, from the next slot on.

        Returns:
            What the device signs with.

        Raises:
            InputError: no such member, or carbon or certificates follow the simulated meters.
            StoreError: the disk refused; nothing has changed.
        """
        row, run = self._row(participant_id), self._run
        if self.scenario.carbon is not None or self.scenario.certificates is not None:
            text = "cannot have a device where [carbon] or [certificates] follow simulated meters"
            raise InputError([Problem(participant_id, f"{text}; leave them out of the scenario")])
        run.decide(Metered(run.closed_s + 1, participant_id, outside=True))
        meter_id = self.scenario.members[row].meter_id
        return DeviceKey(participant_id, meter_id, run.keys.pair(meter_id)[1][:32])

    def disconnect_device(self, participant_id: str) -> None:
        """Let the metering operator read a member's simulated meter, from the next slot on.

        Raises:
            InputError: no such member, or it has no device.
            StoreError: the disk refused; nothing has changed.
        """
        if not self.member(participant_id).has_device:
            raise InputError([Problem(participant_id, "has no device; nothing to disconnect")])
        run = self._run
        run.decide(Metered(run.closed_s + 1, participant_id, outside=False))

    def registers(self, participant_id: str) -> MeterRegisters:
        """Return what the meter of a simulated home shows now, for a program that is its device.

        Raises:
            InputError: no such member.
        """
        return self._run.register(self._row(participant_id), self._now_s)

    def _row(self, participant_id: str) -> int:
        """Return the row of a member."""
        if participant_id not in self._run.names:
            raise InputError([Problem(participant_id, "is no member of this market")])
        return self._run.names.index(participant_id)

    async def until(self, time_s: int) -> None:
        """Pace the day: see `MarketClock`. What is on the ledger already takes no time."""
        run = self._run
        await run.book.follow(run.port)
        if run.book.slots:
            self._trades.set()
        if time_s < self._begins_s or await run.port.is_behind():
            await asyncio.sleep(0)
        else:
            if self._clock is None:
                self._clock = self._clock_at(max(self._begins_s, self._reached_s or time_s))
            await self._clock.until(time_s)
        self._reached_s = time_s
        run.closed_s = max(run.closed_s, time_s)

    async def _trade(self) -> None:
        """Trade one run after the other, and say why when that ends."""
        try:
            while True:
                run = self._run
                await run.trader.trade()
                await run.book.follow(run.port)
                await self._begin_next()
        except Exception as error:
            self._problem = str(error) or type(error).__name__
            if self._clock is None:  # on the way to where it had stopped
                self._problem += "; the market cannot go on from this ledger: begin it anew"
            _log.exception("the live market has stopped")
            raise
        finally:
            self._trades.set()

    async def _begin_next(self) -> None:
        """Begin a new ledger with the day after the last one."""
        run = self._run
        notes, end_s = run.last_notes(), run.profiles.slots[-1].end_s
        await run.engine.close()
        await asyncio.to_thread(put_ledger_aside, self._folder)
        run.journal.begin(notes)
        run.book.end_day()
        self._run = await open_run(self._folder, self.scenario, self, self._patience_s)
        self._run.book.earlier = run.book.earlier
        if self._run.profiles.slots[0].start_s != end_s:  # the data end here: back to their start
            self._clock, self._reached_s = None, 0
