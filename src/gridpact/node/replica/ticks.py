"""The pace of an engine's periodic work: twice a second while there is any, otherwise none."""

import asyncio
import contextlib
from collections.abc import Callable

from gridpact.core.log import get_logger
from gridpact.node.engine.local import LocalEngine
from gridpact.node.replica.proposals import Proposals

TICK_S = 0.5
"""Interval at which pending transactions are rechecked and forwarded again."""
IDLE_TICK_S = 60.0
"""Interval at which the clock is checked while there is no work."""
LEADERLESS_TICKS = 20
"""Number of ticks without a leader after which a warning is logged."""

_log = get_logger(__name__)


class Ticks:
    """Times the ticks of one engine, and warns of a missing leader and of a wrong clock."""

    def __init__(self, engine: LocalEngine, proposals: Proposals, wake: Callable[[], None]) -> None:
        """Start in the busy state, so that ticks run until a leader is known.

        Args:
            wake: keeps the replica's timers running, so that it notices a dead leader.
        """
        self._engine, self._proposals, self._wake = engine, proposals, wake
        self._work_arrived = asyncio.Event()
        self._height = -1
        """Height at the previous tick."""
        self._leaderless = 0
        """Number of ticks since a leader was last known."""
        self._has_clock_problem = False

    def notify(self) -> None:
        """Wake the idle tick loop, because a transaction, a block or a new leader has arrived."""
        self._work_arrived.set()

    async def wait(self) -> bool:
        """Wait for the next tick; return whether no block was committed since the previous one."""
        while not self._has_work():
            self._work_arrived.clear()
            with contextlib.suppress(TimeoutError):
                async with asyncio.timeout(IDLE_TICK_S):
                    await self._work_arrived.wait()
            self._check_clock()
        self._wake()
        await asyncio.sleep(TICK_S)
        self._check_clock()
        before, self._height = self._height, self._engine.application.height
        self._leaderless = 0 if self._engine.leadership.leader else self._leaderless + 1
        if self._leaderless == LEADERLESS_TICKS:
            _log.warning("no leader is known", height=self._height)
        return before == self._height

    def _has_work(self) -> bool:
        engine = self._engine
        if not engine.leadership.leader:
            return bool(engine.waiting) or self._leaderless < LEADERLESS_TICKS
        has_changed = self._leaderless or engine.application.height != self._height
        return bool(has_changed or engine.waiting or self._proposals.has_work)

    def _check_clock(self) -> None:
        """Notify the peers if the local clock has jumped, and warn once if it is wrong."""
        self._proposals.clocks.statuses.report_clock_jump()
        problem = self._engine.describe_clock_problem()
        if problem and not self._has_clock_problem:
            _log.warning("clock is wrong", reason=problem)
        self._has_clock_problem = bool(problem)
