"""Waiting in tests, without depending on the speed or load of the machine."""

import asyncio
import selectors
import time
from collections.abc import Callable, Coroutine, Iterator
from contextlib import contextmanager
from types import ModuleType
from typing import Any

import pytest

HANG_S = 240.0
"""Timeout of every wait for something that must happen. It only ends a test that hangs."""


@contextmanager
def extend_deadlines(*deadlines: tuple[ModuleType, str]) -> Iterator[None]:
    """Set timeouts of the product, given as module and constant, to `HANG_S`.

    A test of the timeout itself shortens it again.
    """
    with pytest.MonkeyPatch.context() as patch:
        for module, name in deadlines:
            patch.setattr(module, name, HANG_S)
        yield


class _IdleSelector(selectors.DefaultSelector):
    """A selector that counts only the waits during which nothing happened."""

    def __init__(self) -> None:
        super().__init__()
        self.idle_s = 0.0
        self.running_jobs = 0
        self._hang_at_s = time.monotonic() + HANG_S

    def select(self, timeout: float | None = None) -> list[tuple[selectors.SelectorKey, int]]:
        # A busy loop or a blocked job stops the idle clock, so this guard needs the real one.
        if time.monotonic() > self._hang_at_s:
            self._hang_at_s += HANG_S  # The loop still has to cancel its tasks.
            pytest.fail(f"The event loop is still running after {HANG_S:g} s.")
        wait_s = HANG_S if timeout is None else min(timeout, HANG_S)
        events = super().select(wait_s)
        if not events and not self.running_jobs:
            self.idle_s += wait_s
        return events


class IdleClockLoop(asyncio.SelectorEventLoop):
    """An event loop whose clock stands still while a task, socket or executor job has work.

    If all parties of a protocol run on this loop, a timeout expires only when the other party is
    really silent, and timers fire in the same order on every machine.
    """

    def __init__(self) -> None:
        self._idle = _IdleSelector()
        super().__init__(self._idle)

    def time(self) -> float:
        return self._idle.idle_s

    def advance(self, seconds: float) -> None:
        """Move the clock forward, even while an executor job runs."""
        self._idle.idle_s += seconds

    def run_in_executor(self, executor: Any, func: Callable[..., Any], *args: Any) -> Any:
        job = super().run_in_executor(executor, func, *args)
        self._idle.running_jobs += 1
        job.add_done_callback(self._finish_job)
        return job

    def _finish_job(self, _job: asyncio.Future[Any]) -> None:
        self._idle.running_jobs -= 1


def run_on_idle_clock[Result](main: Coroutine[Any, Any, Result]) -> Result:
    """Run a coroutine like `asyncio.run`, on an `IdleClockLoop`."""
    with asyncio.Runner(loop_factory=IdleClockLoop) as runner:
        return runner.run(main)
