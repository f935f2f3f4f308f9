"""A market clock that tests advance manually, so that no test waits for real time."""

import asyncio
from collections.abc import Awaitable, Callable
from pathlib import Path

from tests.support.waiting import HANG_S

from gridpact.core.model import Scenario
from gridpact.simulation.live import LiveMarket


class SteppedClock:
    """A clock that advances only when `go_to` is called."""

    speed = 0

    def __init__(self, start_s: int) -> None:
        self.now_s = start_s
        self._awaited_s = start_s
        self._changed = asyncio.Condition()

    async def until(self, time_s: int) -> None:
        """Wait until the test has advanced the clock to `time_s`."""
        async with self._changed:
            self._awaited_s = time_s
            self._changed.notify_all()
            await self._changed.wait_for(lambda: self.now_s >= time_s)

    async def go_to(self, time_s: int) -> None:
        """Advance the clock and wait until the market has done everything that is due."""
        async with self._changed:
            self.now_s = time_s
            self._changed.notify_all()
            await self._changed.wait_for(lambda: self._awaited_s > time_s)

    async def end(self) -> None:
        """Advance the clock so far that the market never waits again."""
        async with self._changed:
            self.now_s = 2**40
            self._changed.notify_all()


Clocks = asyncio.Queue[SteppedClock]
"""The clocks of a market, queued as they are created."""


def live(
    folder: Path,
    scenario: Scenario,
    watch: Callable[[LiveMarket, Clocks], Awaitable[None]],
    *,
    begins_s: int = 0,
) -> None:
    """Start a market, let a test watch it, and stop it."""

    async def main() -> None:
        clocks: Clocks = asyncio.Queue()

        def clock_at(start_s: int) -> SteppedClock:
            clock = SteppedClock(start_s)
            clocks.put_nowait(clock)
            return clock

        market = await LiveMarket.start(folder, scenario, clock_at, begins_s=begins_s)
        try:
            await watch(market, clocks)
        finally:
            await market.stop()

    asyncio.run(asyncio.wait_for(main(), HANG_S))
